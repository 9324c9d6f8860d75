/**
 * The owner of each address: a pure function of the ring's records, so hosts with the same records agree.
 *
 * An address belongs to the founder, until a token (an admin's record) names another owner. Tokens are ordered by their
 * epoch, the number of the last takeover from a removed host that moved the address, and then by their version. Only
 * the owner gives addresses away, with the next higher multiple of `versionStep` as the version. Two tokens of equal
 * epoch and version come from a host that gave the same addresses twice, because its disk was restored from an older
 * copy. Then both receivers claim the addresses, and neither assigns any more of them.
 *
 * A transfer (a member's record) changes only those addresses whose owner, by all older records, is its author. So a transfer
 * proves itself, and a member cannot take the addresses of another. The giver can contradict or replace its transfer until
 * an admin confirms it by a token (ring-admin.ts), which is newer than this transfer and older than the next transfer.
 *
 * A token removes the records that led to it. By the older records that remain, a former owner therefore still has the
 * addresses, and a transfer by that former owner would look valid. That is why a transfer never competes with a token whose
 * version lies between the same two multiples of `versionStep`.
 */

import type { PeerKey } from "../base/host-id.ts";
import { replaceRange } from "../base/lists.ts";
import type { Genesis } from "./genesis.ts";
import {
  firstEndingAfter,
  mergeRanges,
  overlapping,
  type Range,
  rangeOfCidr,
  sizeOf,
  within,
  without,
} from "./range.ts";
import { namesOwner, type RingRecord, type Transfer, versionStep } from "./record.ts";

export interface RangeClaim extends Range {
  /** The hosts that own the range. If there are several, they dispute it. */
  readonly owners: readonly PeerKey[];
  readonly epoch: number;
  readonly version: number;
  /** The peer that signed the record which transferred the range. Undefined if the founder has always owned it. */
  readonly author: PeerKey | undefined;
  /**
   * The member's record that transferred the range, if no admin has confirmed it yet. Undefined if the claim rests on
   * an admin's token, or the founder has always owned the range.
   */
  readonly transfer: RingRecord | undefined;
}

export interface RingOwnership {
  /** The claims, sorted and disjoint. Together they cover the mesh's whole range. */
  readonly claims: readonly RangeClaim[];
  readonly disputes: readonly RangeClaim[];
  /** Each owner's undisputed ranges, sorted, with adjacent ranges merged. */
  readonly owned: ReadonlyMap<PeerKey, readonly Range[]>;
  /**
   * The transfers by members whose author owned the whole prefix and gave it only once, so that an admin may
   * confirm the whole prefix.
   */
  readonly provenTransfers: readonly RingRecord[];
}

export function computeOwnership({ range, founder }: Genesis, tokens: readonly RingRecord[]): RingOwnership {
  const claims: RangeClaim[] = [
    { ...range, owners: [founder], epoch: 0, version: 0, author: undefined, transfer: undefined },
  ];
  // Among records of equal epoch and version, admins' tokens come before members' transfers, and the longest prefix comes
  // last. So a token overlaps at most one claim of the same epoch and version.
  const prefixLength = ({ value }: RingRecord) => (namesOwner(value) ? value.prefix.prefixLength : 0);
  const rank = ({ value }: RingRecord) => (value.kind === "token" ? 0 : 1);
  const byAge = tokens.toSorted(
    (a, b) => compareClaimAge(a, b) || rank(a) - rank(b) || prefixLength(a) - prefixLength(b) || (a.id < b.id ? -1 : 1),
  );
  const provenTransfers = new Set<RingRecord>();
  for (const record of byAge) {
    const { value, epoch, version, author } = record;
    if (value.kind === "transfer") give(claims, record, value, provenTransfers);
    if (value.kind !== "token") continue;
    const claim = { ...rangeOfCidr(value.prefix), owners: [value.owner], epoch, version, author, transfer: undefined };
    for (const transfer of contradictedTransfers(claims, claim)) provenTransfers.delete(transfer);
    overlay(claims, claim);
  }
  const disputes = claims.filter(({ owners }) => owners.length > 1);
  const undisputed = claims.filter(({ owners }) => owners.length === 1);
  const owned = new Map<PeerKey, readonly Range[]>();
  for (const [owner, parts] of Map.groupBy(undisputed, ({ owners }) => owners[0] as PeerKey))
    owned.set(owner, mergeRanges(parts.map(({ start, end }) => ({ start, end }))));
  return { claims, disputes, owned, provenTransfers: [...provenTransfers] };
}

/**
 * Applies a member's transfer to `claims`. It moves the addresses that the transfer's author owns. Addresses that
 * the author gave twice become disputed.
 */
function give(
  claims: RangeClaim[],
  transfer: RingRecord,
  { prefix, owner }: Transfer,
  provenTransfers: Set<RingRecord>,
): void {
  const { epoch, version, author } = transfer;
  const given = rangeOfCidr(prefix);
  const below = overlapping(claims, given);
  let proven = 0;
  const parts = below.flatMap((old) => {
    const isOwner = old.owners.includes(author) && compareClaimAge(old, transfer) < 0;
    if (!isOwner && old.transfer?.author !== author) return [old];
    if (!isOwner && old.transfer) provenTransfers.delete(old.transfer);
    const owners = [...new Set([...old.owners.filter((key) => key !== author), owner])].toSorted();
    const moved = within([old], given).map((part) => ({ ...part, owners, epoch, version, author, transfer }));
    if (isOwner && owners.length === 1) proven += sizeOf(moved);
    return [...without(old, [given]).map((part) => ({ ...old, ...part })), ...moved];
  });
  if (proven === sizeOf([given])) provenTransfers.add(transfer);
  replaceRange(claims, firstEndingAfter(claims, given.start), below.length, parts.toSorted(inOrder));
}

/**
 * Returns the members' transfers that an admin's `token` contradicts: they name another owner, with a version
 * less than `versionStep` below the token's. Confirming such a transfer would create a second token that competes with this
 * one.
 */
function contradictedTransfers(claims: readonly RangeClaim[], token: RangeClaim): readonly RingRecord[] {
  return overlapping(claims, token).flatMap(({ transfer, epoch, version, owners }) => {
    const isSameStep = epoch === token.epoch && token.version - version < versionStep;
    return transfer && isSameStep && owners[0] !== token.owners[0] ? [transfer] : [];
  });
}

function inOrder(a: Range, b: Range): number {
  return a.start - b.start;
}

/** Compares by epoch, then by version. The result is positive if `a` is newer than `b`, and zero if they are equal. */
export function compareClaimAge(
  a: Pick<RangeClaim, "epoch" | "version">,
  b: Pick<RangeClaim, "epoch" | "version">,
): number {
  return a.epoch - b.epoch || a.version - b.version;
}

/**
 * Applies the claim `next`, from an admin's token, to `claims`, none of which may be newer. Where a claim of the same
 * epoch and version names another owner, the addresses become disputed.
 */
function overlay(claims: RangeClaim[], next: RangeClaim): void {
  const below = overlapping(claims, next);
  const outside = below.flatMap((old) => without(old, [next]).map((part) => ({ ...old, ...part })));
  const disputed = below.flatMap((old) => {
    const isRival = compareClaimAge(old, next) === 0 && old.owners.some((owner) => !next.owners.includes(owner));
    const owners = [...new Set([...old.owners, ...next.owners])].toSorted();
    return isRival ? within([old], next).map((part) => ({ ...next, ...part, owners })) : [];
  });
  const inside = without(next, disputed).map((part) => ({ ...next, ...part }));
  replaceRange(
    claims,
    firstEndingAfter(claims, next.start),
    below.length,
    [...outside, ...disputed, ...inside].toSorted(inOrder),
  );
}

/**
 * Returns the ranges for which each host gets the packets in a routed mesh, sorted and merged. Normally that host is
 * the owner. Containers of both claimants may have a disputed address: a claimant routes it to itself, and all other
 * hosts route it to the first claimant.
 */
export function routedRangesByHost(
  { owned, disputes }: Pick<RingOwnership, "owned" | "disputes">,
  self: PeerKey,
): RingOwnership["owned"] {
  if (disputes.length === 0) return owned;
  const held = new Map([...owned].map(([key, ranges]): [PeerKey, Range[]] => [key, [...ranges]]));
  for (const { start, end, owners } of disputes) {
    const holder = owners.includes(self) ? self : (owners[0] as PeerKey);
    held.getOrInsertComputed(holder, () => []).push({ start, end });
  }
  return new Map([...held].map(([key, ranges]) => [key, mergeRanges(ranges)]));
}
