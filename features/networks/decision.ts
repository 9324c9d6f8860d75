/** Describes the separation of networks (network-isolation.ts) and the confinement of hosts to `decide`. */
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { type Hop, networkAtSide } from "../decision/connection.ts";
import { interfaceFacts } from "../decision/interface-facts.ts";
import { meshState, networkName } from "../decision/mesh.ts";
import { type Contribution, type Denial, denied, type Model } from "../decision/model.ts";
import { confinementDenial, separation } from "../decision/routing.ts";
import type { Snapshot } from "../decision/snapshot.ts";

const model: Model = {
  check: (snapshot, hop) => confinedPeer(snapshot, hop) ?? betweenNetworks(snapshot, hop),
};

export const networksContribution: Contribution = { model };

/** A confined host may be hostile, so the denial is that of the host at the other end of the path. */
function confinedPeer(snapshot: Snapshot, { host, entry, exit }: Hop): Denial | undefined {
  const mesh = snapshot.get(meshState);
  for (const side of [entry, exit]) {
    const denial = side.kind === "mesh" ? confinementDenial(mesh, side.host, side.network, host) : undefined;
    if (denial !== undefined) return denial;
  }
  return undefined;
}

function betweenNetworks(snapshot: Snapshot, { host, entry, exit, packet, translatedBy }: Hop): Denial | undefined {
  const mesh = snapshot.get(meshState);
  const [from, to] = [networkAtSide(entry), networkAtSide(exit)];
  if (entry.kind === "egress" && to !== undefined && translatedBy === undefined) {
    const containers = snapshot.facts(host.key, interfaceFacts)?.containers ?? [];
    // A host without separate networks lacks these rules, and leaves the packet to its ingress guard.
    if (containers.some(({ network }) => network !== defaultNetwork))
      return separation(mesh, entry.endpoint, packet.destination);
  }
  // `weave publish` translates only the connections that it also lets pass between networks.
  if (from === undefined || to === undefined || from === to || translatedBy === "publish") return undefined;
  const sentence = `${host.name} does not route from network ${networkName(mesh, from)} to network ${networkName(mesh, to)}`;
  return denied("isolated", host, sentence, "Attach both ends to the same network");
}
