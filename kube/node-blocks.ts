/**
 * Extends the `ipBlock`s of a policy that match a node. A node's packets to pods of other nodes have its mesh address
 * as their source, while a policy names the node by the address that `kubectl get nodes -o wide` shows. So where a
 * block matches a node, the node's addresses on the mesh are added to the rule. Where `except` matches the node, they
 * are excepted, too. This file does no I/O.
 */

import { anonymousClient, type PeerObject, type PolicyObject } from "../api/policy-types.ts";
import { parseIpOrPrefix, parsePrefix, prefixContains } from "../base/ip.ts";
import { pushAll } from "../base/lists.ts";
import type { NodeAddresses } from "./nodes.ts";

function hasBlock({ spec: { ingress = [], egress = [] } }: PolicyObject): boolean {
  const peers = [...ingress.flatMap(({ from = [] }) => from), ...egress.flatMap(({ to = [] }) => to)];
  return peers.some(({ ipBlock }) => ipBlock !== undefined);
}

/** The policy with the nodes' addresses on the mesh in each `ipBlock` that matches a node. */
export function withNodes({ metadata, spec }: PolicyObject, nodes: readonly NodeAddresses[]): PolicyObject {
  if (!hasBlock({ metadata, spec })) return { metadata, spec };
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

/**
 * Returns the policy peers that replace `peer`, with the mesh addresses of the nodes that its `ipBlock` matches. An
 * invalid block matches no node and is passed on, so that the router can refuse it with the reason.
 */
function peersFor(peer: PeerObject, nodes: readonly NodeAddresses[]): readonly PeerObject[] {
  const { ipBlock } = peer;
  if (ipBlock === undefined) return [peer];
  const { cidr, except = [] } = ipBlock;
  const isNamed = (address: string) => blockHas(cidr, address);
  const isExcepted = (address: string) => except.some((block) => blockHas(block, address));
  const added: string[] = [];
  const removed: string[] = [];
  for (const { underlay, mesh } of nodes) {
    if ([...underlay, ...mesh].some(isExcepted))
      pushAll(
        removed,
        mesh.filter((address) => isNamed(address) && !isExcepted(address)),
      );
    else if (underlay.some(isNamed))
      pushAll(
        added,
        mesh.filter((address) => !isNamed(address)),
      );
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
