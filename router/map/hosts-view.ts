/** The rows of `weave status`: what this host measures, and what the others report about themselves. No I/O. */

import { type HostPath, pathTo, unmeasured } from "../../api/host-path.ts";
import { type HostView, shownVersion } from "../../api/hosts.ts";
import { formatIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import type { Overview, OverviewHost } from "../status/overview.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { datapathPeerView, hostNamesIn } from "../status/status-view.ts";
import { dependentPairs } from "./dependent-pairs.ts";

/** Returns a function that gives the path to a peer of the datapath. */
export function pathsIn(status: RouterStatus): (peer: RouterStatus["datapath"]["peers"][number]) => HostPath {
  const { datapath } = status;
  const named = hostNamesIn(status);
  return (peer) => pathTo(datapathPeerView(peer, datapath, { now: datapath.asOf, fastPath: null }, named));
}

/**
 * Returns a row for each host. `silent` lists the hosts that did not answer a query. The router of such a host may have
 * ended although the topology still shows it, because its neighbours keep announcing their links to it while its
 * datapath passes packets. `unproven` lists the hosts whose path did not answer the probes.
 */
export function hostsView(
  status: RouterStatus,
  descriptionOf: (host: PeerKey) => HostDescription | undefined,
  overview: Pick<Overview, "hosts" | "containers">,
  { silent, unproven }: Readonly<Record<"silent" | "unproven", readonly PeerKey[]>>,
): readonly HostView[] {
  const peers = new Map(status.datapath.peers.map((peer) => [peer.key, peer]));
  const pathOf = pathsIn(status);
  const hosts = overview.hosts();
  const answering = new Set(hosts.filter(({ key, downSince }) => downSince === null && !silent.includes(key)));
  const dependentsOf = dependentsIn(status, descriptionOf, [...answering]);
  return hosts.map((host) => {
    const { key, ...named } = host;
    const peer = peers.get(key);
    const measured = peer && pathOf(peer);
    const connected = answering.has(host);
    const hasPath = measured !== undefined && measured.path !== "idle" && measured.path !== "unreachable";
    // Only a current measurement proves that the host runs: not an unmeasured relay, nor a round-trip time from before
    // the path was lost.
    const isProven =
      measured?.path === "relayed"
        ? measured.rttMicros !== null
        : measured?.rttMicros !== null && !unproven.includes(key);
    const works = hasPath && (connected || isProven);
    const said = connected ? descriptionOf(key) : undefined;
    return {
      ...named,
      ...(works ? measured : { path: connected ? withoutPath(status, key, measured) : "down", ...unmeasured }),
      encrypted: works ? status.datapath.encrypted && peer?.path.kind !== "fast" : null,
      connected,
      address: verifiedAddressOf(status, key, said),
      exposed: said?.exposed ?? null,
      ready: said?.ready ?? null,
      version: shownVersion(said?.version),
      containers: overview.containers(host).length,
      dependents: dependentsOf(key),
    };
  });
}

/** Returns the address that a host reports, unless the ring says that it belongs to another host or to none. */
function verifiedAddressOf({ ipam }: RouterStatus, host: PeerKey, said: HostDescription | undefined): string | null {
  const address = said?.address ? formatIpv4(said.address) : null;
  return address !== null && ipam.addressOwners?.isOwner(host, address) ? address : null;
}

/**
 * Returns a lookup of the pairs of hosts that depend on a given host to reach each other. Two hosts are directly linked
 * if they have a control connection, which can also carry packets, or if either reports a working direct path. Only
 * hosts that have described their paths are named as dependent.
 */
function dependentsIn(
  status: RouterStatus,
  descriptionOf: (host: PeerKey) => HostDescription | undefined,
  hosts: readonly OverviewHost[],
): (host: PeerKey) => HostView["dependents"] {
  const { peers, key: self } = status.mesh;
  const neighbours = new Map(hosts.map(({ key }) => [key, new Set<PeerKey>()]));
  const join = (host: PeerKey, peer: PeerKey | undefined) => {
    if (peer === undefined || !neighbours.has(host) || !neighbours.has(peer)) return;
    neighbours.get(host)?.add(peer);
    neighbours.get(peer)?.add(host);
  };
  const keys = new Map<string, PeerKey>(hosts.map(({ key, id }) => [id, key]));
  for (const { key } of hosts) {
    for (const { peer } of peers.get(key)?.connections ?? []) join(key, peer);
    for (const { to, path } of descriptionOf(key)?.paths ?? [])
      if (path === "sleeve" || path === "fast") join(key, keys.get(to));
  }
  // Add all of this host's own direct paths, because a description lists only the busiest.
  const pathOf = pathsIn(status);
  for (const peer of status.datapath.peers) if (pathOf(peer).path === "direct") join(self, peer.key);
  const described = [...neighbours.keys()].filter((key) => descriptionOf(key) !== undefined);
  const found = dependentPairs({ neighbours, relays: (key) => !peers.get(key)?.isStub }, described);
  const named = hostNamesIn(status);
  return (host) => {
    const { count = 0, pairs = [] } = found.get(host) ?? {};
    return { count, pairs: pairs.map((pair) => pair.map((key) => named(key).id)) };
  };
}

function withoutPath(status: RouterStatus, key: PeerKey, measured: HostPath | undefined): HostView["path"] {
  if (key === status.mesh.key) return "self";
  return measured?.path ?? "idle";
}
