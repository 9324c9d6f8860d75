/**
 * Where a peer can be reached in the underlay, by the records of its neighbours. A neighbour that dialled the peer lists its address
 * and port. A neighbour that the peer dialled lists the address alone; the port is in the peer's own record. Cost: O(links of the
 * peer x log links of a neighbour).
 */
import { type Endpoint, formatEndpoint, parseHostPort } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { linkAddress } from "../base/link-address.ts";
import type { Link } from "./packed-links.ts";
import { linkTo, type PeerRecord } from "./peer-record.ts";

/** The limit of endpoints for one peer. */
export const candidatesMax = 8;

/** Distinct TCP endpoints where `peer` may listen. Those at which it was dialled come first. */
export function candidateEndpoints(
  records: ReadonlyMap<PeerKey, PeerRecord>,
  peer: PeerRecord,
  notBy: PeerKey,
): readonly Endpoint[] {
  const found = new Map<string, Endpoint>();
  const sightings = [...sightingsOf(records, peer, notBy)].sort((a, b) => Number(b.outbound) - Number(a.outbound));
  for (const sighting of sightings) {
    const endpoint = endpointOf(sighting, peer.port);
    if (endpoint && found.size < candidatesMax) found.set(formatEndpoint(endpoint), endpoint);
  }
  return [...found.values()];
}

/**
 * The endpoint of the peer's UDP port, by its neighbours' records: the address on which two of them agree. Otherwise the first one,
 * and neighbours that dialled it come first. So a single neighbour that lies, or that is behind a NAT of its own, does not decide.
 */
export function sightedUnderlay(
  records: ReadonlyMap<PeerKey, PeerRecord>,
  peer: PeerRecord,
  self: PeerKey,
): Endpoint | undefined {
  const hosts: string[] = [];
  let firstDialled: string | undefined;
  for (const sighting of sightingsOf(records, peer, self)) {
    const host = parseHostPort(sighting.remote, peer.port)?.host;
    if (host === undefined) continue;
    if (hosts.includes(host)) return { host, port: peer.port };
    if (sighting.outbound) firstDialled ??= host;
    if (hosts.push(host) >= candidatesMax) break;
  }
  const host = firstDialled ?? hosts[0];
  return host === undefined ? undefined : { host, port: peer.port };
}

/** A peer that is seen at the address of its port mapping listens at the mapping's port. */
export function throughMapping(seen: Endpoint, mapped: Endpoint | undefined): Endpoint {
  return mapped?.host === seen.host ? mapped : seen;
}

/** The links to `peer` in its neighbours' records. Links through tunnels or by datagrams count only if there is no other. */
function* sightingsOf(records: ReadonlyMap<PeerKey, PeerRecord>, peer: PeerRecord, notBy: PeerKey): Generator<Link> {
  const guesses: Link[] = [];
  let isSeen = false;
  for (const key of peer.linked) {
    if (key === notBy) continue;
    const neighbour = records.get(key);
    const sighting = neighbour && linkTo(neighbour, peer);
    if (!sighting) continue;
    const remote = linkAddress(sighting.remote);
    if (remote !== sighting.remote) guesses.push({ ...sighting, remote });
    else {
      isSeen = true;
      yield sighting;
    }
  }
  if (!isSeen) yield* guesses;
}

function endpointOf(sighting: Link, port: number): Endpoint | undefined {
  const parsed = parseHostPort(sighting.remote, port);
  return parsed && (sighting.outbound ? parsed : { host: parsed.host, port });
}
