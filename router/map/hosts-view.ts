/** The rows of `weave status`: what this host measures, and what the others report about themselves. Pure. */

import { type HostPath, pathTo, unmeasured } from "../../api/host-path.ts";
import { type HostView, shownVersion } from "../../api/hosts.ts";
import { formatIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Description } from "../../gossip/survey/description.ts";
import type { Overview, OverviewHost } from "../status/overview.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { datapathPeerView, namesIn } from "../status/status-view.ts";
import { dependentPairs } from "./dependent-pairs.ts";

/** Returns a function that gives the path to a peer of the datapath. */
export function pathsIn(status: RouterStatus): (peer: RouterStatus["datapath"]["peers"][number]) => HostPath {
  const { datapath } = status;
  const named = namesIn(status);
  return (peer) => pathTo(datapathPeerView(peer, datapath, { now: datapath.asOf, fastPath: null }, named));
}

/**
 * `silent`: hosts that did not answer. Only its neighbours know that a router has ended: they keep its links while packets pass.
 * `unproven`: hosts whose path did not answer its probes.
 */
export function hostsView(
  status: RouterStatus,
  descriptionOf: (host: PeerKey) => Description | undefined,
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
    // A relay that was not measured does not prove that the host runs, nor does a round trip from before it was lost.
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
      address: said?.address ? formatIpv4(said.address) : null,
      exposed: said?.exposed ?? null,
      ready: said?.ready ?? null,
      version: shownVersion(said?.version),
      containers: overview.containers(host).length,
      dependents: dependentsOf(key),
    };
  });
}

/**
 * A direct path is a control connection, which can also carry packets, or a path that answers one of its ends. Only hosts that have
 * described their paths are named as dependent.
 */
function dependentsIn(
  status: RouterStatus,
  descriptionOf: (host: PeerKey) => Description | undefined,
  hosts: readonly OverviewHost[],
): (host: PeerKey) => HostView["dependents"] {
  const { peers, key: self } = status.mesh;
  const neighbours = new Map(hosts.map(({ key }) => [key, new Set<PeerKey>()]));
  const join = (one: PeerKey, other: PeerKey | undefined) => {
    if (other === undefined || !neighbours.has(one) || !neighbours.has(other)) return;
    neighbours.get(one)?.add(other);
    neighbours.get(other)?.add(one);
  };
  const keys = new Map<string, PeerKey>(hosts.map(({ key, id }) => [id, key]));
  for (const { key } of hosts) {
    for (const { peer } of peers.get(key)?.connections ?? []) join(key, peer);
    for (const { to, path } of descriptionOf(key)?.paths ?? [])
      if (path === "sleeve" || path === "fast") join(key, keys.get(to));
  }
  // A description has only the busiest paths.
  const pathOf = pathsIn(status);
  for (const peer of status.datapath.peers) if (pathOf(peer).path === "direct") join(self, peer.key);
  const described = [...neighbours.keys()].filter((key) => descriptionOf(key) !== undefined);
  const found = dependentPairs({ neighbours, relays: (key) => !peers.get(key)?.isStub }, described);
  const named = namesIn(status);
  return (host) => {
    const { count = 0, pairs = [] } = found.get(host) ?? {};
    return { count, pairs: pairs.map((pair) => pair.map((key) => named(key).id)) };
  };
}

function withoutPath(status: RouterStatus, key: PeerKey, measured: HostPath | undefined): HostView["path"] {
  if (key === status.mesh.key) return "self";
  return measured?.path ?? "idle";
}
