/** Connects the module for `weave route` to the router. */

import { fromHex } from "../base/bytes.ts";
import type { EventOutput } from "../base/machine.ts";
import type { PeerKey } from "../base/peer-name.ts";
import { peerNameOf } from "../crypto/identity.ts";
import { realCrypto } from "../crypto/primitives.ts";
import { type RoutesHandlers, routesHandlers } from "../features/subnet-routes/handlers.ts";
import { MeshRoutes } from "../features/subnet-routes/mesh-routes.ts";
import { defaultNetwork } from "../host/network-devices.ts";
import type { RouterCore } from "./core.ts";
import { controlEndpoints, standingOf } from "./core-overlay.ts";
import type { requestUnlessRefused } from "./refused-allocations.ts";
import { peerKeyOf } from "./status/peer-lookup.ts";
import type { RouterStatus } from "./status/router-status.ts";

interface RoutesModuleParts {
  readonly core: RouterCore;
  readonly key: PeerKey;
  /** The control port. */
  readonly port: number;
  readonly request: ReturnType<typeof requestUnlessRefused>;
  readonly report: (event: EventOutput) => void;
  readonly guardEntrances: () => Promise<void>;
  readonly addressChanged: () => Promise<void>;
}

/** Other hosts probe each gateway twice a second, and this host gets a report of it once a second. */
const heardWithinMs = 2_500;

export function routesModule(parts: RoutesModuleParts): { routes: MeshRoutes; handlers: RoutesHandlers } {
  const { core, key, port, request } = parts;
  const common = {
    self: key,
    request,
    ipam: () => core.ipamStatus(),
    host: (peer: PeerKey) => standingOf(core.topology(), peer),
  };
  const routes = new MeshRoutes({
    ...common,
    values: core.values,
    share: (name, value) => request({ kind: "share", name, value }),
    isConnected: (peer) => core.topology()?.peers.get(peer)?.reachable === true,
    underlayPeers: () => underlayPeers(core.status()),
    hearsPeers: () =>
      core.status().datapath.peers.some(({ heardMs }) => heardMs !== undefined && heardMs < heardWithinMs),
    mayUseDefaultNetwork: () => core.confinementOf(key)?.some(({ number }) => number === defaultNetwork) ?? true,
    // The fast path and the tunnels of a routed mesh use the next two.
    hostPorts: [port, port + 1, port + 2].filter((one) => one <= 65_535),
    guardEntrances: parts.guardEntrances,
    addressChanged: parts.addressChanged,
    event: parts.report,
  });
  const handlers = routesHandlers({
    ...common,
    routes,
    canBeApproved: () => core.status().members.joinsByKey !== true,
    ownership: () => core.ownership(),
    peerKeyOf: (peer) => peerKeyOf(core.status(), peer),
    nameOf: (peer) => peerNameOf(realCrypto, fromHex(peer) as Uint8Array),
  });
  return { routes, handlers };
}

function underlayPeers({ topology, datapath }: RouterStatus): readonly string[] {
  const known = [...(topology?.peers.values() ?? []), ...datapath.peers].flatMap(({ underlay }) => underlay ?? []);
  return [...known, ...(topology ? controlEndpoints(topology) : [])].map(({ host }) => host);
}
