/**
 * Derives from the topology the datapath's peers, next hops and broadcast trees, and the present peers for address
 * management. A peer is present if it is reachable over any number of links: a sparse mesh has fewer control
 * connections than peers, and frames still go directly. Broadcasts follow the links, so that no host sends more copies
 * than it has connections. This file does no I/O. It computes O(peers) hops, and one broadcast tree per source.
 */

import { type Endpoint, parseHostPort } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isIp } from "../../base/ip.ts";
import { isDatagramLink, isTunnelLinkAddress } from "../../base/link-address.ts";
import type { DatapathInput, OverlayPeer } from "../../datapath/datapath-types.ts";
import type { GrantedNetwork } from "../../mesh/members/terms.ts";
import type { MeshPeerView, TopologyView } from "../../mesh/mesh-types.ts";
import { isPresent } from "../../mesh/topology-view.ts";

export type OverlayInput = Extract<DatapathInput, { readonly kind: "overlay" }>;

/**
 * Returns the datapath's view of the mesh: the peers that are reachable or stale, with their next hops, and for each
 * source the peers to which this host forwards its broadcasts. Undefined until the topology contains this host.
 */
export function overlayOf(
  view: TopologyView,
  confinementOf: (host: PeerKey) => readonly GrantedNetwork[] | undefined,
): OverlayInput | undefined {
  const self = view.peers.get(view.self);
  if (!self) return undefined;
  const links = new Map(self.connections.map((link) => [link.peer, link]));
  const peers: OverlayPeer[] = [];
  const floods = new Map<PeerKey, readonly PeerKey[]>();
  for (const peer of view.peers.values()) {
    if (!isPresent(peer)) continue;
    floods.set(peer.key, view.routes.broadcastHops(peer.key));
    if (peer.key === view.self) continue;
    const networks = confinementOf(peer.key)?.map(({ number }) => number);
    peers.push(overlayPeer(peer, view.routes.nextHops(peer.key), networks, links.get(peer.key)));
  }
  return { kind: "overlay", self: overlayPeer(self, []), peers, floods };
}

/** The present peers, always including this host. Empty before there is a view. */
export function presentIn(view: TopologyView | undefined): ReadonlySet<PeerKey> {
  return new Set(view && [view.self, ...[...view.peers.values()].filter(isPresent).map(({ key }) => key)]);
}

/**
 * Where hosts listen for control connections: addresses that this host has connected to, or was called from. Addresses
 * that other hosts report are left out: a member could name any server.
 */
export function controlEndpoints(view: TopologyView): readonly Endpoint[] {
  return (view.peers.get(view.self)?.connections ?? []).flatMap(({ peer, remote }) => {
    const port = view.peers.get(peer)?.underlay?.port;
    const endpoint = port === undefined ? undefined : parseHostPort(remote, port);
    return endpoint && isIp(endpoint.host) ? [endpoint] : [];
  });
}

/**
 * Returns the peers that are connected only through tunnels (an HTTP proxy or a `tls://` address), so that their IP
 * address is only a guess. In this host's network the same address may belong to another machine.
 */
export function tunnelledPeers({ peers, self }: TopologyView): ReadonlySet<PeerKey> {
  const own = new Map(peers.get(self)?.connections.map((link) => [link.peer, [link]]));
  const isGuessed = (peer: MeshPeerView) =>
    (own.get(peer.key) ?? peer.connections).every(({ remote }) => isTunnelLinkAddress(remote));
  return new Set([...peers.values()].filter(isGuessed).map(({ key }) => key));
}

/**
 * Builds the datapath's entry for a peer. `routes` are the next hops along control connections. The peer itself is put
 * first, so that frames go directly as soon as it answers at its address in the topology.
 */
function overlayPeer(
  peer: MeshPeerView,
  routes: readonly PeerKey[],
  networks?: readonly number[],
  link?: MeshPeerView["connections"][number],
): OverlayPeer {
  const { key, id, shortId, underlay, stale, isSelective } = peer;
  const isFirst = routes[0] === key;
  // Unlike a spread, `concat` allocates no spare capacity.
  const hops = isFirst || underlay === undefined ? routes : [key].concat(routes);
  const byDatagrams = link !== undefined && isDatagramLink(link.remote);
  return {
    key,
    id,
    shortId,
    underlay,
    hops,
    linked: isFirst && !stale,
    outbound: link?.outbound,
    byDatagrams,
    isSelective,
    networks,
  };
}
