/** The protocols' part of the features' context. It needs no I/O, so a simulator can use it too. */

import type { MeshContext } from "../features/feature.ts";
import { isPresent } from "../mesh/topology-view.ts";
import type { RouterConfig } from "./config/config.ts";
import type { RouterCore } from "./core.ts";
import { controlEndpoints, presentIn, tunnelledPeers } from "./core-overlay.ts";
import type { RouterInput } from "./core-types.ts";
import type { Drive } from "./drive.ts";
import { peerKeyOf } from "./status/peer-lookup.ts";

/** A new mesh with a password waits until all hosts have met. */
const ringTimeoutMs = 3_600_000;

export function meshContextOf(
  core: RouterCore,
  { request, feed }: { readonly request: Drive<unknown>["request"]; readonly feed: (input: RouterInput) => void },
  config: Pick<RouterConfig, "range" | "defaultSubnet" | "mode">,
): MeshContext {
  const { self, idOf, members, ipam } = core.machines;
  let last = { topology: core.topology(), present: presentIn(core.topology()) };
  return {
    self,
    values: core.values,
    share: (name, value) => request({ kind: "share", name, value }),
    ipam: () => core.ipamStatus(),
    settings() {
      const { range = config.range, defaultSubnet = config.defaultSubnet, mode = config.mode } = core.ipamStatus();
      return { range, defaultSubnet: defaultSubnet ?? range, isRouted: mode === "routed" };
    },
    request,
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
      // The topology forgets a host that is away, and the members do not.
      return peer || members.isMember(key)
        ? { id: idOf(key), name: members.nameOf(key), isAway: !isPresent(peer) }
        : undefined;
    },
    peerKeyOf: (text) => peerKeyOf(core.status(), text),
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
    clusterOf: (host) => members.clusterOf(host),
    confinement: () => members.termsOf(self).networks,
  };
}
