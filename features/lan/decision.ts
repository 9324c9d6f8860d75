/**
 * Describes LAN ports to `decide`. No record lists the devices of a LAN, so a connection with such a device is unknown,
 * unless a rule at its other end denies it.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Side } from "../decision/connection.ts";
import { hostOf, meshState, networkName } from "../decision/mesh.ts";
import type { Contribution, Model } from "../decision/model.ts";
import { SharedState } from "../decision/snapshot.ts";
import { numberOf } from "../networks/network.ts";
import type { SharingDeps } from "../shared-value.ts";
import { lanPorts } from "./settings.ts";

interface LanPort {
  readonly host: PeerKey;
  readonly port: string;
  readonly network: number;
}

const allPorts = new SharedState<readonly LanPort[]>("LAN ports");

const lanNetworkAt = (side: Side) => (side.kind === "outside" ? side.lanNetwork : undefined);

const model: Model = {
  lanPortOn(snapshot, network) {
    const found = snapshot.get(allPorts).find((port) => port.network === network);
    if (found === undefined) return undefined;
    const side = { kind: "outside", interface: found.port, lanNetwork: network } as const;
    return { host: hostOf(snapshot.get(meshState), found.host), side };
  },

  check(snapshot, { entry, exit, packet }) {
    const network = lanNetworkAt(entry) ?? lanNetworkAt(exit);
    const port = network === undefined ? undefined : model.lanPortOn?.(snapshot, network);
    if (network === undefined || port === undefined) return undefined;
    const device = lanNetworkAt(entry) === undefined ? packet.destination : packet.source;
    const name = networkName(snapshot.get(meshState), network);
    const sentence = `${device} may be a device on a LAN that ${port.host.name} bridges to network ${name}`;
    return { verdict: "unknown", reason: "lan_port", host: port.host, sentence, remedy: undefined };
  },
};

export function lanContribution(deps: SharingDeps): Contribution {
  const shared = lanPorts.on(deps);
  const read = () =>
    shared
      .all()
      .flatMap(([{ host }, { ports }]) =>
        ports.map(({ port, network }) => ({ host, port, network: numberOf(network) })),
      );
  return { model, readings: [allPorts.from(read)] };
}
