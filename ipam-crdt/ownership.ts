/**
 * The owner of each address: a pure function of the ring's records, so hosts with the same records agree.
 *
 * An address belongs to the founder, until a token names another owner. A token is newer
 * by its epoch, the number of the decision that last moved the address, then by its version. Only the owner gives
 * addresses away, with the next higher step of the version. Two tokens of one age come from a host that gave the same
 * addresses twice, because its disk was put back to an older copy. Then both owners claim them, and neither gives out
 * more.
 *
 * A gift changes only those addresses whose owner, by all older records, is its author. So it proves itself, and a
 * member cannot take the addresses of another. Until an admin confirms the gift by a token
 * (ring-admin.ts), which is newer than the gift and older than the next one, the giver can contradict or replace it.
 *
 * A token removes the records that led to it, so by the older ones that remain a former owner still has the addresses.
 * That is why a gift never competes with a token of its own step of the version.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Genesis } from "./genesis.ts";
import { firstEndingAfter, joined, overlapping, type Range, rangeOf, sizeOf, within, without } from "./range.ts";
import { type Gift, isTransfer, type RingRecord, versionStep } from "./record.ts";

export interface Claim extends Range {
  /** More than one: they dispute the addresses. */
  readonly owners: readonly PeerKey[];
  readonly epoch: number;
  readonly version: number;
  /** The peer that signed the token; undefined: the founder has had them from the start. */
  readonly author: PeerKey | undefined;
  /** Undefined: a token or the genesis gave them. */
  readonly gift: RingRecord | undefined;
}

export interface Ownership {
  /** Sorted and apart. They cover the range. */
  readonly claims: readonly Claim[];
  readonly disputes: readonly Claim[];
  /** Undisputed ranges by owner, sorted and joined. */
  readonly owned: ReadonlyMap<PeerKey, readonly Range[]>;
  /** Gifts whose author owned all that they give, and gave it once: a token may confirm their whole prefix. */
  readonly provenGifts: readonly RingRecord[];
}

export function ownershipOf({ range, founder }: Genesis, tokens: readonly RingRecord[]): Ownership {
  const claims: Claim[] = [{ ...range, owners: [founder], epoch: 0, version: 0, author: undefined, gift: undefined }];
  // Among records of equal age, tokens come first and the longest prefix last. So a token meets at most one claim of
  // its age.
  const prefixLength = ({ value }: RingRecord) => (isTransfer(value) ? value.prefix.prefixLength : 0);
  const rank = ({ value }: RingRecord) => (value.kind === "token" ? 0 : 1);
  const byAge = tokens.toSorted(
    (a, b) => compareAge(a, b) || rank(a) - rank(b) || prefixLength(a) - prefixLength(b) || (a.id < b.id ? -1 : 1),
  );
  const provenGifts = new Set<RingRecord>();
  for (const record of byAge) {
    const { value, epoch, version, author } = record;
    if (value.kind === "gift") give(claims, record, value, provenGifts);
    if (value.kind !== "token") continue;
    const claim = { ...rangeOf(value.prefix), owners: [value.owner], epoch, version, author, gift: undefined };
    for (const gift of contradictedGifts(claims, claim)) provenGifts.delete(gift);
    overlay(claims, claim);
  }
  const disputes = claims.filter(({ owners }) => owners.length > 1);
  const undisputed = claims.filter(({ owners }) => owners.length === 1);
  const owned = new Map<PeerKey, readonly Range[]>();
  for (const [owner, parts] of Map.groupBy(undisputed, ({ owners }) => owners[0] as PeerKey))
    owned.set(owner, joined(parts.map(({ start, end }) => ({ start, end }))));
  return { claims, disputes, owned, provenGifts: [...provenGifts] };
}

/** Moves those addresses that the giver owns. Those that it has given already have two owners then. */
function give(claims: Claim[], gift: RingRecord, { prefix, owner }: Gift, provenGifts: Set<RingRecord>): void {
  const { epoch, version, author } = gift;
  const given = rangeOf(prefix);
  const below = overlapping(claims, given);
  let proven = 0;
  const parts = below.flatMap((old) => {
    const isOwner = old.owners.includes(author) && compareAge(old, gift) < 0;
    if (!isOwner && old.gift?.author !== author) return [old];
    if (!isOwner && old.gift) provenGifts.delete(old.gift);
    const owners = [...new Set([...old.owners.filter((key) => key !== author), owner])].toSorted();
    const moved = within([old], given).map((part) => ({ ...part, owners, epoch, version, author, gift }));
    if (isOwner && owners.length === 1) proven += sizeOf(moved);
    return [...without(old, [given]).map((part) => ({ ...old, ...part })), ...moved];
  });
  if (proven === sizeOf([given])) provenGifts.add(gift);
  claims.splice(firstEndingAfter(claims, given.start), below.length, ...parts.toSorted(inOrder));
}

/** Gifts to another owner in the token's step of the version: their confirmation would be its rival. */
function contradictedGifts(claims: readonly Claim[], token: Claim): readonly RingRecord[] {
  return overlapping(claims, token).flatMap(({ gift, epoch, version, owners }) => {
    const isSameStep = epoch === token.epoch && token.version - version < versionStep;
    return gift && isSameStep && owners[0] !== token.owners[0] ? [gift] : [];
  });
}

function inOrder(a: Range, b: Range): number {
  return a.start - b.start;
}

/** Negative, zero or positive: by epoch, then by version. */
export function compareAge(a: Pick<Claim, "epoch" | "version">, b: Pick<Claim, "epoch" | "version">): number {
  return a.epoch - b.epoch || a.version - b.version;
}

/** Puts `next` over `claims`, none of which is newer. */
function overlay(claims: Claim[], next: Claim): void {
  const below = overlapping(claims, next);
  const outside = below.flatMap((old) => without(old, [next]).map((part) => ({ ...old, ...part })));
  const disputed = below.flatMap((old) => {
    const isRival = compareAge(old, next) === 0 && old.owners.some((owner) => !next.owners.includes(owner));
    const owners = [...new Set([...old.owners, ...next.owners])].toSorted();
    return isRival ? within([old], next).map((part) => ({ ...next, ...part, owners })) : [];
  });
  const inside = without(next, disputed).map((part) => ({ ...next, ...part }));
  claims.splice(
    firstEndingAfter(claims, next.start),
    below.length,
    ...[...outside, ...disputed, ...inside].toSorted(inOrder),
  );
}

/**
 * The host that gets packets for an address, in a mesh that routes: its owner. Containers of both claimants may have a
 * disputed address. A claimant keeps to its own; all others send to the first claimant. Sorted and joined ranges by holder.
 */
export function holdersOf(
  { owned, disputes }: Pick<Ownership, "owned" | "disputes">,
  self: PeerKey,
): Ownership["owned"] {
  if (disputes.length === 0) return owned;
  const held = new Map([...owned].map(([key, ranges]): [PeerKey, Range[]] => [key, [...ranges]]));
  for (const { start, end, owners } of disputes) {
    const holder = owners.includes(self) ? self : (owners[0] as PeerKey);
    held.set(holder, [...(held.get(holder) ?? []), { start, end }]);
  }
  return new Map([...held].map(([key, ranges]) => [key, joined(ranges)]));
}
