/**
 * Chooses one gateway for each network (features/subnet-routes/README.md#gateways-and-failover). All hosts rank the
 * gateways in the same order, and each takes the first one that answers. The rank depends on a counter that each
 * gateway announces, its *term*. A gateway that takes over raises its term, so the former gateway returns as a standby.
 * That avoids a second change of gateway, which would break masqueraded connections again. Pure.
 */
import { type Cidr, formatCidr, type Ipv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { abridged, maxOf } from "../../base/lists.ts";
import { type AnnouncedRoute, termMax } from "./announcement.ts";
import type { EvaluatedOffer } from "./offers.ts";

/** An announced route that is approved. */
export interface Candidate extends AnnouncedRoute {
  readonly host: PeerKey;
  readonly address: Ipv4;
  readonly offer?: EvaluatedOffer;
}

export interface GatewayElection {
  readonly network: Cidr;
  /** All gateways of the network, best first. */
  readonly candidates: readonly Candidate[];
  /** The best candidate that answers probes, or simply the best candidate if none answers. */
  readonly gateway: Candidate;
}

/**
 * The most networks to which a host uses routes. Approvals alone set no limit, because in a mesh with a password each
 * host can approve its own routes.
 */
const networksMax = 1_024;
/** The most gateways that a host probes. Each probed gateway costs every host two packets a second. */
export const probedMax = 64;

/** Elects a gateway for each network. The results are sorted by network. */
export function elect(
  all: readonly Candidate[],
  answers: (candidate: Candidate) => boolean,
): readonly GatewayElection[] {
  const byNetwork = Map.groupBy(all.toSorted(compareCandidates), ({ network }) => formatCidr(network));
  return [...byNetwork.values()].slice(0, networksMax).map((candidates) => {
    const gateway = candidates.find(answers) ?? (candidates[0] as Candidate);
    return { network: gateway.network, candidates, gateway };
  });
}

/** Returns warnings if the mesh has more routes than `elect` handles, or more gateways than the host `self` probes. */
export function limitWarnings(all: readonly Candidate[], self: PeerKey): readonly string[] {
  const byNetwork = Map.groupBy(all.toSorted(compareCandidates), ({ network }) => formatCidr(network));
  const unused = [...byNetwork.keys()].slice(networksMax);
  const rivals = [...byNetwork.values()].filter((candidates) => candidates.length > 1).flat();
  const gateways = new Set(rivals.map(({ host }) => host).filter((host) => host !== self));
  const warnings: string[] = [];
  if (unused.length > 0)
    warnings.push(
      `the mesh has routes to more than ${networksMax} subnets, so this host is not using ${abridged(unused, 3)}. Combine some routes into a larger range`,
    );
  if (gateways.size > probedMax)
    warnings.push(
      `${gateways.size} gateways share a route with another gateway, but this host probes only ${probedMax}, so some routes will not fail over. Remove some standby gateways`,
    );
  return warnings;
}

type Ranked = Pick<Candidate, "network" | "term" | "host">;

/** Sorts by network, and within a network puts the best gateway first: the highest term, then the lowest host key. */
export function compareCandidates(a: Ranked, b: Ranked): number {
  const byNetwork = a.network.address - b.network.address || a.network.prefixLength - b.network.prefixLength;
  return byNetwork || b.term - a.term || (a.host < b.host ? -1 : 1);
}

/**
 * Returns the term that the host `self` should announce in order to remain the gateway. Returns undefined if `self` is
 * not the gateway, if its term is the highest already, or if a better candidate is still connected to the mesh. Without
 * the last condition, two gateways that only miss each other's probes would keep raising their terms.
 */
export function termToClaim(
  { candidates, gateway }: GatewayElection,
  self: PeerKey,
  isConnected: (host: PeerKey) => boolean,
): number | undefined {
  const better = candidates.slice(0, candidates.indexOf(gateway));
  if (gateway.host !== self || better.some(({ host }) => isConnected(host))) return undefined;
  const rivals = candidates.filter(({ host }) => host !== self).map(({ term }) => term);
  // The term is at least 1, so that it outranks a host that announces the network later, which starts with term 0.
  const term = Math.min(termMax, maxOf(rivals, 0) + 1);
  return term > gateway.term ? term : undefined;
}
