/** The cluster's nodes as the agent and the controller need them, kept by a watch. */

import type { Labels } from "../api/policy-types.ts";
import { type PeerKey, parsePeerKey } from "../base/host-id.ts";
import { isIp } from "../base/ip.ts";
import type { Listener } from "./collection.ts";
import type { Condition, Node } from "./objects.ts";

export interface NodeAddresses {
  /** The addresses in the Node object. */
  readonly underlay: readonly string[];
  /** The addresses that its agent reported. */
  readonly mesh: readonly string[];
}

/** On each Node object: the addresses that the node itself has on the mesh, with commas. Its own agent writes it. */
export const meshAddresses = "weave/mesh-addresses";
/** The public key of the node's router, which the controller admits. */
export const routerKeyAnnotation = "weave/router-key";
/** The id of the address ring that the node's router has; empty: none yet. */
export const meshIdAnnotation = "weave/mesh-id";

export interface NodeFacts extends NodeAddresses {
  readonly name: string;
  readonly labels: Labels;
  /** Its router's key; undefined until its agent has written a valid one. */
  readonly key: PeerKey | undefined;
  readonly hasRing: boolean;
  /** Its first addresses of the types InternalIP and ExternalIP, where its router is dialled. */
  readonly internal: readonly string[];
  readonly external: readonly string[];
  /** Its kubelet reports that it is ready. */
  readonly isReady: boolean;
  readonly kubeletVersion: string | undefined;
  /** The current `NetworkUnavailable` condition. */
  readonly network: Condition | undefined;
}

/** The limit for each address type. Some clouds list every address of every interface. */
const addressesMax = 4;
/** Enough for a gateway and some exposed addresses, in both families. */
export const meshAddressesMax = 32;

export class Nodes implements Listener<Node> {
  /** By name; undefined before the first list. */
  #byName: Map<string, NodeFacts> | undefined;
  readonly #listeners: (() => void)[] = [];

  /** `noted` is called when nodes were listed, and when their facts changed since. */
  onChange(noted: () => void): void {
    this.#listeners.push(noted);
  }

  #noted(): void {
    for (const noted of this.#listeners) noted();
  }

  replace(nodes: readonly Node[]): void {
    this.#byName = new Map(nodes.map((node) => [node.metadata.name, factsOf(node)]));
    this.#noted();
  }

  set(node: Node): void {
    const { name } = node.metadata;
    const [before, facts] = [this.get(name), factsOf(node)];
    this.#byName?.set(name, facts);
    if (JSON.stringify(before) !== JSON.stringify(facts)) this.#noted();
  }

  remove(node: Node): void {
    if (this.#byName?.delete(node.metadata.name)) this.#noted();
  }

  all(): readonly NodeFacts[] {
    return [...(this.#byName?.values() ?? [])];
  }

  get isKnown(): boolean {
    return this.#byName !== undefined;
  }

  get(name: string): NodeFacts | undefined {
    return this.#byName?.get(name);
  }
}

export function factsOf({ metadata, status }: Node): NodeFacts {
  // Not those of the type InternalDNS: in a cluster across sites they are on the mesh, and a former one may be a pod's now.
  const addressesOf = (...kinds: string[]) =>
    (status?.addresses ?? []).flatMap(({ type, address }) => (kinds.includes(type) && isIp(address) ? [address] : []));
  const condition = (kind: string) => status?.conditions?.find(({ type }) => type === kind);
  return {
    name: metadata.name,
    labels: metadata.labels ?? {},
    key: parsePeerKey(metadata.annotations?.[routerKeyAnnotation] ?? ""),
    hasRing: Boolean(metadata.annotations?.[meshIdAnnotation]),
    internal: addressesOf("InternalIP").slice(0, addressesMax),
    external: addressesOf("ExternalIP").slice(0, addressesMax),
    underlay: addressesOf("InternalIP", "ExternalIP"),
    mesh: (metadata.annotations?.[meshAddresses] ?? "").split(",", meshAddressesMax).filter(isIp),
    isReady: condition("Ready")?.status === "True",
    kubeletVersion: status?.nodeInfo?.kubeletVersion,
    network: condition("NetworkUnavailable"),
  };
}
