/**
 * The cluster's nodes as the agent needs them, kept by a watch. It also selects the nodes that this host's router
 * dials. In a small cluster these are all other nodes. In a large one they are the next ones in a circle of all names,
 * so that the hosts stay connected when many are gone. The mesh finds the rest by itself.
 */
import type { Labels } from "../api/policy-types.ts";
import { isAddress } from "../base/address.ts";
import { type PeerKey, parsePeerKey } from "../base/peer-name.ts";
import type { Listener } from "./collection.ts";
import type { Condition, Node } from "./objects.ts";

export interface NodeAddresses {
  /** Those of the Node object. */
  readonly underlay: readonly string[];
  /** Those that its agent reported. */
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
  /** Of its router; undefined: its agent has written no valid one. */
  readonly key: PeerKey | undefined;
  readonly hasRing: boolean;
  /** Where its router is dialled; undefined: it says no address. */
  readonly address: string | undefined;
  /** Its kubelet reports. */
  readonly isReady: boolean;
  /** `NetworkUnavailable`, as it stands. */
  readonly network: Condition | undefined;
}

const dialledMax = 20;
/** Enough for a gateway and some exposed addresses, in both families. */
export const meshAddressesMax = 32;

export class Nodes implements Listener<Node> {
  /** By name; undefined before the first list. */
  #byName: Map<string, NodeFacts> | undefined;
  #noted: () => void = () => {};

  /** `noted` is called when nodes were listed, and when their addresses or labels changed since. */
  onChange(noted: () => void): void {
    this.#noted = noted;
  }

  replace(nodes: readonly Node[]): void {
    this.#byName = new Map(nodes.map((node) => [node.metadata.name, factsOf(node)]));
    this.#noted();
  }

  set(node: Node): void {
    const { name } = node.metadata;
    const [before, facts] = [this.get(name), factsOf(node)];
    this.#byName?.set(name, facts);
    if (before === undefined || textOf(before) !== textOf(facts)) this.#noted();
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

  /** The addresses that the router of the node `self` shall dial. */
  dialledBy(self: string): readonly string[] {
    const names = [...(this.#byName?.keys() ?? [])].filter((name) => name !== self).toSorted();
    const after = names.findIndex((name) => name > self);
    const circle = after < 0 ? names : [...names.slice(after), ...names.slice(0, after)];
    return circle.slice(0, dialledMax).flatMap((name) => this.get(name)?.address ?? []);
  }
}

function textOf({ underlay, mesh, labels }: NodeFacts): string {
  return JSON.stringify([underlay, mesh, labels]);
}

export function factsOf({ metadata, status }: Node): NodeFacts {
  const addressOf = (kind: string) => status?.addresses?.find(({ type }) => type === kind)?.address;
  const condition = (kind: string) => status?.conditions?.find(({ type }) => type === kind);
  return {
    name: metadata.name,
    labels: metadata.labels ?? {},
    key: parsePeerKey(metadata.annotations?.[routerKeyAnnotation] ?? ""),
    hasRing: Boolean(metadata.annotations?.[meshIdAnnotation]),
    address: addressOf("InternalIP") ?? addressOf("ExternalIP"),
    underlay: (status?.addresses ?? []).map(({ address }) => address).filter(isAddress),
    mesh: (metadata.annotations?.[meshAddresses] ?? "").split(",", meshAddressesMax).filter(isAddress),
    isReady: condition("Ready")?.status === "True",
    network: condition("NetworkUnavailable"),
  };
}
