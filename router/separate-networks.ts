/** Connects the module for separate networks (`features/networks/`) to the router's core. */
import type { EventOutput } from "../base/machine.ts";
import type { PeerKey } from "../base/peer-name.ts";
import { ringTimeoutMs } from "../features/containers/handlers.ts";
import { HostNetworks, type Networks, type NetworksPorts } from "../features/networks/host-networks.ts";
import type { Terms } from "../mesh/members/terms.ts";
import type { RouterConfig } from "./config/config.ts";
import type { RouterCore } from "./core.ts";
import { presentIn, standingOf } from "./core-overlay.ts";
import type { Drive } from "./drive.ts";
import type { RouterStatus } from "./status/router-status.ts";

type Request = Drive<RouterStatus>["request"];

interface NetworksParts {
  readonly config: RouterConfig;
  readonly core: RouterCore;
  readonly key: PeerKey;
  readonly request: Request;
  readonly devices: NetworksPorts["devices"];
  readonly report: (event: EventOutput) => void;
}

export function networksOf({ config, core, key, request, devices, report }: NetworksParts): HostNetworks {
  let last = { topology: core.topology(), present: presentIn(core.topology()) };
  return new HostNetworks({
    self: key,
    values: core.values,
    share: (name, value) => request({ kind: "share", name, value }),
    present() {
      const topology = core.topology();
      if (topology !== last.topology) last = { topology, present: presentIn(topology) };
      return last.present;
    },
    nicknameOf: (host) => standingOf(core.topology(), host)?.nickname || host.slice(0, 12),
    ipam: () => core.ipamStatus(),
    confinement: () => core.confinementOf(key),
    confinedTo(name) {
      const { hosts, invitations } = core.status().members;
      const isGranted = ({ terms }: { readonly terms: Terms }) => terms.networks?.some((one) => one.name === name);
      return [
        ...hosts.filter((host) => host.state === "member" && isGranted(host)).map((host) => host.nickname || host.name),
        ...invitations.filter(isGranted).map(({ invitation }) => `invitation ${invitation.slice(0, 12)}`),
      ];
    },
    awaitRing: (signal) => request({ kind: "prime" }, ringTimeoutMs, signal),
    defaultSubnet: config.defaultSubnet ?? config.range,
    devices,
    event: report,
  });
}

/**
 * Keeps allocations in a wider subnet out of the networks' subnets, so that a container can be on both. If members declared
 * the whole range, they still avoid the networks of this host.
 */
export function avoidingSubnets(request: Request, networks: () => Networks): Request {
  const avoid = () => [networks().separate(), networks().usedHere()].map((list) => list.map(({ subnet }) => subnet));
  return (body, timeoutMs, signal) =>
    request(body.kind === "allocate" ? { ...body, avoid: avoid() } : body, timeoutMs, signal);
}
