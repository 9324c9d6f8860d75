/**
 * `ipBlock`s that name a node. A node's packets to pods of other nodes have its mesh address as their source, while a
 * policy names the node by the address that `kubectl get nodes -o wide` shows. So where a block matches a node, the
 * node's addresses on the mesh are added to the rule; where `except` matches it, they are excepted, too. Pure.
 */

import { anonymousClient, type PeerObject, type PolicyObject } from "../api/policy-types.ts";
import { parseIpOrPrefix, parsePrefix, prefixContains } from "../base/ip.ts";
import type { Listener } from "./collection.ts";
import type { NodeAddresses } from "./nodes.ts";
import type { Named } from "./policy-objects.ts";

/** Policies on their way to `next`, with their blocks extended. */
export class NodeBlocks implements Listener<Named<PolicyObject>> {
  readonly #next: Listener<Named<PolicyObject>>;
  readonly #nodes: () => readonly NodeAddresses[];
  /** Policies with blocks, as the API server has them. */
  readonly #withBlocks = new Map<string, Named<PolicyObject>>();

  constructor(next: Listener<Named<PolicyObject>>, nodes: () => readonly NodeAddresses[]) {
    this.#next = next;
    this.#nodes = nodes;
  }

  replace(listed: readonly Named<PolicyObject>[]): void {
    this.#withBlocks.clear();
    this.#next.replace(listed.map((one) => this.#extended(one)));
  }

  set(one: Named<PolicyObject>): void {
    this.#next.set(this.#extended(one));
  }

  remove(one: Named<PolicyObject>): void {
    this.#withBlocks.delete(one.name);
    this.#next.remove(one);
  }

  /** Call it when nodes were added or removed, or their addresses changed. */
  renew(): void {
    for (const one of this.#withBlocks.values()) this.set(one);
  }

  #extended(one: Named<PolicyObject>): Named<PolicyObject> {
    if (one.object === undefined || !hasBlock(one.object)) {
      this.#withBlocks.delete(one.name);
      return one;
    }
    this.#withBlocks.set(one.name, one);
    return { name: one.name, object: withNodes(one.object, this.#nodes()) };
  }
}

function hasBlock({ spec: { ingress = [], egress = [] } }: PolicyObject): boolean {
  const peers = [...ingress.flatMap(({ from = [] }) => from), ...egress.flatMap(({ to = [] }) => to)];
  return peers.some(({ ipBlock }) => ipBlock !== undefined);
}

/** The policy with the nodes' addresses on the mesh in each `ipBlock` that matches a node. */
export function withNodes({ metadata, spec }: PolicyObject, nodes: readonly NodeAddresses[]): PolicyObject {
  const clients = nodes.flatMap(({ serviceClient }) =>
    serviceClient ? { underlay: [anonymousClient], mesh: [serviceClient] } : [],
  );
  const extend = (peers: readonly PeerObject[]) => peers.flatMap((peer) => peersFor(peer, [...nodes, ...clients]));
  const { ingress, egress } = spec;
  return {
    metadata,
    spec: {
      ...spec,
      ...(ingress && { ingress: ingress.map((rule) => (rule.from ? { ...rule, from: extend(rule.from) } : rule)) }),
      ...(egress && { egress: egress.map((rule) => (rule.to ? { ...rule, to: extend(rule.to) } : rule)) }),
    },
  };
}

/** A block that is not valid matches no node: the router refuses it with the reason. */
function peersFor(peer: PeerObject, nodes: readonly NodeAddresses[]): readonly PeerObject[] {
  const { ipBlock } = peer;
  if (ipBlock === undefined) return [peer];
  const { cidr, except = [] } = ipBlock;
  const isNamed = (address: string) => blockHas(cidr, address);
  const isExcepted = (address: string) => except.some((one) => blockHas(one, address));
  const added: string[] = [];
  const removed: string[] = [];
  for (const { underlay, mesh } of nodes) {
    if ([...underlay, ...mesh].some(isExcepted))
      removed.push(...mesh.filter((address) => isNamed(address) && !isExcepted(address)));
    else if (underlay.some(isNamed)) added.push(...mesh.filter((address) => !isNamed(address)));
  }
  const same = removed.length === 0 ? peer : { ipBlock: { cidr, except: [...except, ...removed.map(blockOf)] } };
  return [same, ...added.map((address) => ({ ipBlock: { cidr: blockOf(address) } }))];
}

function blockHas(block: string, address: string): boolean {
  const prefix = parsePrefix(block);
  return prefix !== undefined && prefixContains(prefix, address);
}

function blockOf(address: string): string {
  return parseIpOrPrefix(address) ?? address;
}
