/**
 * Finds where a peer can be reached in the underlay, from the records of its neighbours. A neighbour that dialled the
 * peer lists its address and port. A neighbour that the peer dialled lists the address alone; the port is in the peer's
 * own record. Cost: O(links of the peer x log links of a neighbour).
 */
import { type Endpoint, formatEndpoint, parseHostPort } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { isTunnelLinkAddress, linkAddress } from "../base/link-address.ts";
import type { PeerLink } from "./packed-links.ts";
import { linkTo, type PeerRecord } from "./peer-record.ts";

/** The maximum number of candidate endpoints for one peer. */
export const candidatesMax = 8;

/** Returns the distinct TCP endpoints at which `peer` may listen, first those at which a neighbour has dialled it. */
export function candidateEndpoints(
  records: ReadonlyMap<PeerKey, PeerRecord>,
  peer: PeerRecord,
  notBy: PeerKey,
): readonly Endpoint[] {
  const found = new Map<string, Endpoint>();
  const sightings = [...sightingsOf(records, peer, (key) => key !== notBy)].sort(
    (a, b) => Number(b.outbound) - Number(a.outbound),
  );
  for (const sighting of sightings) {
    const endpoint = endpointOf(sighting, peer.port);
    if (endpoint && found.size < candidatesMax) found.set(formatEndpoint(endpoint), endpoint);
  }
  return [...found.values()];
}

/**
 * Returns the endpoint of the peer's UDP port according to its neighbours' records: the address on which two neighbours
 * agree. Failing that, it is the first address, preferring neighbours that dialled the peer. So a single neighbour that
 * lies, or that is behind a NAT of its own, cannot overrule two others that count.
 *
 * Confined neighbours count only if no other neighbour sees the peer without a tunnel. They could otherwise misdirect
 * the first frames of networks that they are not in.
 */
export function sightedUnderlay(
  records: ReadonlyMap<PeerKey, PeerRecord>,
  peer: PeerRecord,
  self: PeerKey,
  isConfined: (neighbour: PeerKey) => boolean,
): Endpoint | undefined {
  const isTrusted = (key: PeerKey, { remote }: PeerLink) => !isConfined(key) && !isTunnelLinkAddress(remote);
  const trusted = sightingsOf(records, peer, (key, link) => key !== self && isTrusted(key, link));
  const all = sightingsOf(records, peer, (key) => key !== self);
  return likeliestEndpoint(trusted, peer.port) ?? likeliestEndpoint(all, peer.port);
}

function likeliestEndpoint(sightings: Iterable<PeerLink>, port: number): Endpoint | undefined {
  const hosts: string[] = [];
  let firstDialled: string | undefined;
  for (const sighting of sightings) {
    const host = parseHostPort(sighting.remote, port)?.host;
    if (host === undefined) continue;
    if (hosts.includes(host)) return { host, port };
    if (sighting.outbound) firstDialled ??= host;
    hosts.push(host);
    if (hosts.length >= candidatesMax) break;
  }
  const host = firstDialled ?? hosts[0];
  return host === undefined ? undefined : { host, port };
}

/**
 * Returns where a peer listens: at its port mapping `mapped` if the peer is seen at that mapping's IP address, and
 * otherwise at `seen`.
 */
export function throughMapping(seen: Endpoint, mapped: Endpoint | undefined): Endpoint {
  return mapped?.host === seen.host ? mapped : seen;
}

/** Yields the links to `peer` in its neighbours' records. Links through tunnels or datagrams are only a last resort. */
function* sightingsOf(
  records: ReadonlyMap<PeerKey, PeerRecord>,
  peer: PeerRecord,
  counts: (neighbour: PeerKey, link: PeerLink) => boolean,
): Generator<PeerLink> {
  const guesses: PeerLink[] = [];
  let isSeen = false;
  for (const key of peer.linked) {
    const neighbour = records.get(key);
    const sighting = neighbour && linkTo(neighbour, peer);
    if (!sighting || !counts(key, sighting)) continue;
    const remote = linkAddress(sighting.remote);
    if (remote !== sighting.remote) guesses.push({ ...sighting, remote });
    else {
      isSeen = true;
      yield sighting;
    }
  }
  if (!isSeen) yield* guesses;
}

function endpointOf(sighting: PeerLink, port: number): Endpoint | undefined {
  const parsed = parseHostPort(sighting.remote, port);
  return parsed && (sighting.outbound ? parsed : { host: parsed.host, port });
}
