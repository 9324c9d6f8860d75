/**
 * Explains an address or a peer to the user, from this router's records. For an address: which host owns it, how that
 * host got it, and which container has it. For a peer: what it owns, disputes and sent. The results identify peers by
 * key; the code that displays them adds the names. Cost: O(claims + hosts) per address, O(claims + records) per peer.
 */
import type { Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import { usedByOwner } from "./allocator.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import type { AddressExplanation, AddressState, ClaimExplanation, PeerExplanation } from "./ipam-types.ts";
import type { RangeClaim } from "./ownership.ts";
import { contains, sizeOf } from "./range.ts";
import { usedIn, versionStep } from "./record.ts";
import type { Replica } from "./replica.ts";

export interface ExplanationParts {
  /** The time of the last step. */
  readonly now: Millis;
  readonly replica: Replica;
  readonly assigned: AssignedAddresses;
}

export function explainAddress(parts: ExplanationParts, address: Ipv4): AddressExplanation {
  const { ring } = parts.replica;
  const claim = ring?.ownership.claims.find((candidate) => contains(candidate, address));
  return {
    address,
    inRange: ring !== undefined && contains(ring.genesis.range, address),
    claims: claim ? claimsExplained(claim) : [],
    state: stateOf(parts, address),
  };
}

function stateOf({ now, replica, assigned }: ExplanationParts, address: Ipv4): AddressState {
  const owner = assigned.holder(address);
  if (owner) return { kind: "here", owner };
  if (assigned.isWithheld(address)) return { kind: "withheld" };
  const peers = [...(replica.ring?.usages() ?? [])]
    .filter(([key, { blocks }]) => key !== replica.identity.key && blocks.flatMap(usedIn).includes(address))
    .map(([key]) => key)
    // Skip hosts that own nothing. A removed host's record of used addresses stays in the ring until an admin next
    // takes over addresses.
    .filter((key) => replica.ownership?.claims.some(({ owners }) => owners.includes(key)));
  if (peers.length > 0) return { kind: "elsewhere", peers };
  const leftMs = assigned.quarantineLeftMs(address, now);
  return leftMs > 0 ? { kind: "quarantined", leftMs } : { kind: "free" };
}

export function explainPeer({ replica }: ExplanationParts, key: PeerKey): PeerExplanation {
  const { ring } = replica;
  const ranges = ring?.ownership.owned.get(key) ?? [];
  const disputes = ring?.ownership.disputes.filter(({ owners }) => owners.includes(key)) ?? [];
  const reasons = new Map<string, number>();
  for (const { source, reason } of replica.refused())
    if (source === key) reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
  return {
    key,
    ranges,
    addresses: sizeOf(ranges),
    used: (ring && usedByOwner(replica, ring.genesis.range).get(key)) ?? 0,
    disputed: disputes.map((claim) => ({ range: claim, claims: claimsExplained(claim) })),
    records: [...(ring?.records.records() ?? [])].filter(({ author }) => author === key).length,
    quarantined: [...reasons].map(([reason, count]) => ({ reason, count })),
  };
}

function claimsExplained({
  owners,
  start,
  end,
  epoch,
  version,
  author,
  transfer,
}: RangeClaim): readonly ClaimExplanation[] {
  return owners.map((peer) => {
    const isTaken = epoch > 0 && version === 1;
    const tokenKind = version % versionStep === 0 ? "transfer" : "confirmed";
    const kind = transfer ? "unconfirmed" : tokenKind;
    const parties = author === undefined ? undefined : ({ kind, from: author, peer } as const);
    const origin = isTaken
      ? ({ kind: "decision", number: epoch, peer } as const)
      : (parties ?? ({ kind: "founder", peer } as const));
    return { owner: peer, range: { start, end }, origin };
  });
}
