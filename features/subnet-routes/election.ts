/**
 * Chooses one gateway for each network (decision 0046). All hosts rank the gateways in the same order, and each takes the
 * first one that answers. A gateway that takes over raises its term, so the former one returns as a standby: another
 * change of the gateway would break masqueraded connections again. Pure.
 */
import { type Cidr, formatCidr, type Ipv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type AnnouncedRoute, termMax } from "./announcement.ts";
import type { JudgedOffer } from "./offers.ts";

/** An announced route that is approved. */
export interface Candidate extends AnnouncedRoute {
  readonly host: PeerKey;
  readonly address: Ipv4;
  readonly offer?: JudgedOffer;
}

export interface Election {
  readonly network: Cidr;
  /** Best first. */
  readonly candidates: readonly Candidate[];
  /** The best candidate that answers. If none answers, the best one. */
  readonly gateway: Candidate;
}

/** With a password each host can approve its own routes. */
const networksMax = 1_024;

/** Sorted by network. */
export function elect(all: readonly Candidate[], answers: (candidate: Candidate) => boolean): readonly Election[] {
  const byNetwork = Map.groupBy(all.toSorted(compareCandidates), ({ network }) => formatCidr(network));
  return [...byNetwork.values()].slice(0, networksMax).map((candidates) => {
    const gateway = candidates.find(answers) ?? (candidates[0] as Candidate);
    return { network: gateway.network, candidates, gateway };
  });
}

type Ranked = Pick<Candidate, "network" | "term" | "host">;

/** By network, and then the best first. */
export function compareCandidates(a: Ranked, b: Ranked): number {
  const byNetwork = a.network.address - b.network.address || a.network.prefixLength - b.network.prefixLength;
  return byNetwork || b.term - a.term || (a.host < b.host ? -1 : 1);
}

/**
 * The term with which `self` stays the gateway. Undefined: it is not the gateway, its term is the highest already, or a
 * better candidate `isConnected` to the mesh. Two gateways that only miss each other's probes would take turns for ever.
 */
export function termToClaim(
  { candidates, gateway }: Election,
  self: PeerKey,
  isConnected: (host: PeerKey) => boolean,
): number | undefined {
  const better = candidates.slice(0, candidates.indexOf(gateway));
  if (gateway.host !== self || better.some(({ host }) => isConnected(host))) return undefined;
  const rivals = candidates.filter(({ host }) => host !== self).map(({ term }) => term);
  // Above 0, which a host has that announces the network later.
  const term = Math.min(termMax, Math.max(0, ...rivals) + 1);
  return term > gateway.term ? term : undefined;
}
