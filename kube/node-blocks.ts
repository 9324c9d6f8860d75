/**
 * Extends the `ipBlock`s of a policy that match a node. A node's packets to pods of other nodes have its mesh address
 * as their source, while a policy names the node by the address that `kubectl get nodes -o wide` shows. So where a
 * block matches a node, the node's addresses on the mesh are added to the rule. Where `except` matches the node, they
 * are excepted, too. This file does no I/O.
 */

import { anonymousClient, type PeerObject, type PolicyObject } from "../api/policy-types.ts";
import { type IpRange, parseIpOrPrefix, parsePrefix, rangeOf } from "../base/ip.ts";
import { IpSet } from "../base/ip-set.ts";
import { pushAll } from "../base/lists.ts";
import type { NodeAddresses } from "./nodes.ts";

/** A node's addresses, parsed once, because policies may have tens of thousands of blocks. */
interface ParsedNode {
  readonly underlay: readonly IpRange[];
  readonly mesh: readonly (IpRange & { readonly cidr: string })[];
}

export class NodeBlocks {
  readonly #nodes: readonly ParsedNode[];
  readonly #addresses: IpSet;

  constructor(nodes: readonly NodeAddresses[]) {
    const clients = nodes.flatMap(({ serviceClient }) =>
      serviceClient ? { underlay: [anonymousClient], mesh: [serviceClient] } : [],
    );
    const parse = (addresses: readonly string[]) =>
      addresses.flatMap((text) => parseIpOrPrefix(text) ?? []).map((cidr) => ({ cidr, ...rangeOf(cidr) }));
    this.#nodes = [...nodes, ...clients].map(({ underlay, mesh }) => ({
      underlay: parse(underlay),
      mesh: parse(mesh),
    }));
    this.#addresses = IpSet.of(this.#nodes.flatMap(({ underlay, mesh }) => [...underlay, ...mesh]));
  }

  /** The number of times that `extend` would compare one of the policy's blocks with a node. */
  comparisonsFor({ spec: { ingress = [], egress = [] } }: PolicyObject): number {
    const peers = [...ingress.flatMap(({ from = [] }) => from), ...egress.flatMap(({ to = [] }) => to)];
    return this.#nodes.length * peers.filter((peer) => this.#blockWithNodes(peer) !== undefined).length;
  }

  /** Returns the policy with the nodes' addresses on the mesh in each `ipBlock` that matches a node. */
  extend({ metadata, spec }: PolicyObject): PolicyObject {
    const extend = (peers: readonly PeerObject[]) => peers.flatMap((peer) => this.#peersFor(peer));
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

  /** Returns a peer's `cidr` if it is valid and contains an address of a node. */
  #blockWithNodes({ ipBlock }: PeerObject): IpSet | undefined {
    const block = setOf(ipBlock === undefined ? [] : [ipBlock.cidr]);
    return block.ranges.some((range) => this.#addresses.overlaps(range)) ? block : undefined;
  }

  /**
   * Returns the policy peers that replace `peer`, with the mesh addresses of the nodes that its `ipBlock` matches. An
   * invalid block matches no node and is passed on, so that the router can refuse it with the reason.
   */
  #peersFor(peer: PeerObject): readonly PeerObject[] {
    const block = this.#blockWithNodes(peer);
    if (peer.ipBlock === undefined || block === undefined) return [peer];
    const { cidr, except = [] } = peer.ipBlock;
    const excepted = setOf(except);
    const isNamed = (address: IpRange) => block.covers(address);
    const isExcepted = (address: IpRange) => excepted.covers(address);
    const added: string[] = [];
    const removed: string[] = [];
    for (const { underlay, mesh } of this.#nodes) {
      const those = (isMeant: (address: IpRange) => boolean) => mesh.filter(isMeant).map((address) => address.cidr);
      if (underlay.some(isExcepted) || mesh.some(isExcepted))
        pushAll(
          removed,
          those((address) => isNamed(address) && !isExcepted(address)),
        );
      else if (underlay.some(isNamed))
        pushAll(
          added,
          those((address) => !isNamed(address)),
        );
    }
    const same = removed.length === 0 ? peer : { ipBlock: { cidr, except: [...except, ...removed] } };
    return [same, ...added.map((address) => ({ ipBlock: { cidr: address } }))];
  }
}

function setOf(blocks: readonly string[]): IpSet {
  return IpSet.of(blocks.flatMap((text) => parsePrefix(text) ?? []));
}
