/**
 * Builds the part of the features' context that comes from the protocols. It does no I/O, so the simulator can use it.
 */

import type { PeerKey } from "../base/host-id.ts";
import { nodeRoleOf } from "../features/cluster/node-roles.ts";
import type { MeshContext } from "../features/feature.ts";
import { isPresent } from "../mesh/topology-view.ts";
import type { RouterConfig } from "./config/config.ts";
import { controlEndpoints, presentIn, tunnelledPeers } from "./core/core-overlay.ts";
import type { RouterInput } from "./core/core-types.ts";
import type { RouterCore } from "./core.ts";
import type { Drive } from "./drive.ts";
import type { MeshChanges } from "./mesh-changes.ts";
import { resolvePeerKey } from "./status/peer-lookup.ts";

/**
 * How long `awaitRing` waits for the address ring. A new mesh with a password has none until all its hosts have met.
 */
const ringTimeoutMs = 3_600_000;

export function meshContextOf(
  core: RouterCore,
  { request, feed }: { readonly request: Drive<unknown>["request"]; readonly feed: (input: RouterInput) => void },
  config: Pick<RouterConfig, "range" | "defaultSubnet" | "mode">,
  { revisions, watchValues, watchSurvey }: MeshChanges,
): MeshContext {
  const { self, idOf, members, ipam, mesh } = core.machines;
  let last = { topology: core.topology(), present: presentIn(core.topology()) };
  /**
   * Returns the Kubernetes cluster in which the host has the node role: it is a node there, and keeps its own router. A
   * confinement or an ejection suspends the role.
   */
  const clusterByRole = (host: PeerKey) => {
    const role = nodeRoleOf(core.values, host);
    if (role?.state !== "approved" || !members.isMember(host)) return undefined;
    const { cluster, networks } = members.termsOf(host);
    return cluster === undefined && networks === undefined ? role.cluster : undefined;
  };
  return {
    self,
    revisions,
    survey: { send: feed, watch: watchSurvey },
    values: core.values,
    watchValues,
    share: (name, value) => request({ kind: "share", name, value }),
    ipam: () => core.ipamStatus(),
    settings() {
      const { range = config.range, defaultSubnet = config.defaultSubnet, mode = config.mode } = core.ipamStatus();
      return { range, defaultSubnet: defaultSubnet ?? range, isRouted: mode === "routed" };
    },
    request,
    isFenced: () => mesh.isFenced,
    awaitRing: (signal) => request({ kind: "prime" }, ringTimeoutMs, signal),
    ownership: () => ipam.ownership(),
    addressUsers: () => ipam.addressUsers(),
    peers: () => core.topology()?.peers,
    present() {
      const topology = core.topology();
      if (topology !== last.topology) last = { topology, present: presentIn(topology) };
      return last.present;
    },
    check: (hosts) => feed({ kind: "check", hosts }),
    host(key) {
      const peer = core.topology()?.peers.get(key);
      // Also ask the member list: the topology forgets a host that is away, but the member list keeps it.
      return peer || members.isMember(key)
        ? { id: idOf(key), name: members.nameOf(key), isAway: !isPresent(peer) }
        : undefined;
    },
    peerKeyOf: (text) => resolvePeerKey(core.status(), text),
    underlayPeers() {
      const { topology, datapath, mesh } = core.status();
      const guessed = topology && tunnelledPeers(topology);
      const known = [...(topology?.peers.values() ?? []), ...datapath.peers]
        .filter(({ key }) => !guessed?.has(key))
        .flatMap(({ underlay }) => underlay ?? []);
      const hosts = [...known, ...(topology ? controlEndpoints(topology) : [])].map(({ host }) => host);
      return [...hosts, ...mesh.connections.flatMap(({ through }) => through ?? [])];
    },
    members: () => members.status(),
    isAdmin: (host) => members.isAdmin(host),
    mayUseNetwork: (host, network) => members.mayUseNetwork(host, network),
    clusterOf: (host) => members.clusterOf(host) ?? clusterByRole(host),
    hasNodeRole: (host) => clusterByRole(host) !== undefined,
    confinement: () => members.termsOf(self).networks,
  };
}
