/**
 * An admin's work on the ring: it confirms transfers of addresses, and takes over the addresses of ejected hosts.
 *
 * A member gives addresses away by a transfer record (ownership.ts). The present admin with the lowest key confirms
 * each transfer by a token, an admin's record, with the same owner and a slightly higher version, which no later transfer can
 * have. So a confirmation never competes with the owner's next transfer, the giver can no longer contradict its transfer, and
 * the token replaces the transfer. Tokens of dismissed admins are confirmed in the same way.
 *
 * A dismissed admin keeps its key, and could sign more records. So its successor writes a seal, which lists the
 * dismissed admin's records that stay valid (record.ts).
 *
 * Before an admin takes the addresses of ejected hosts, it announces that in a numbered record, a decision, and waits
 * `settleMs`. It goes on only if it has seen no decision with a higher number, or with the same number from a lower
 * key. So two admins that decide at the same time take the addresses one after the other, as long as they reach each
 * other.
 */

import type { PeerKey } from "../base/host-id.ts";
import { maxOf, roundRobin } from "../base/lists.ts";
import { type Millis, never } from "../base/time.ts";
import type { IpamOutbox } from "./outbox.ts";
import { compareClaimAge, type RangeClaim, type RingOwnership } from "./ownership.ts";
import { alignedBlocks, overlapping, rangeOfCidr, sizeOf } from "./range.ts";
import {
  decisionsIn,
  firstValidEpoch,
  isAdminOnlyContent,
  isSealed,
  namesOwner,
  ownerId,
  type RingContent,
  type RingDecision,
  sealedMax,
  versionStep,
} from "./record.ts";
import type { Replica } from "./replica.ts";
import type { Ring } from "./ring.ts";

const settleMs: Millis = 2_000;
const confirmEveryMs: Millis = 2_000;
/** The maximum number of confirmations that one step signs, so that the router can do other work in between. */
const confirmedMax = 256;
/**
 * The maximum number of owners that a decision (a takeover record) lists. The decision removes the usage records of
 * unlisted hosts, which then write them again.
 */
const ownersMax = 4_096;

/** Takes over the addresses of the `removed` peers. `number` is the sequence number of this takeover. */
type TakeOver = (now: Millis, removed: ReadonlySet<PeerKey>, number: number) => void;

interface DueRecord {
  readonly content: RingContent;
  readonly epoch: number;
  readonly version: number;
}

export class RingAdmin {
  readonly #replica: Replica;
  readonly #outbox: IpamOutbox;
  readonly #takeOver: TakeOver;
  #present: ReadonlySet<PeerKey> = new Set();
  readonly #ejected = new Set<PeerKey>();
  /**
   * The sequence number under which this admin announced that it will take over the addresses of `#ejected`. Undefined
   * if no takeover is pending.
   */
  #decision: number | undefined;
  #decidesAt: Millis = 0;
  #confirmsAt: Millis = 0;
  #sealsAt: Millis = 0;
  #due: { readonly ownership: RingOwnership; readonly records: readonly DueRecord[] } | undefined;

  constructor(replica: Replica, outbox: IpamOutbox, takeOver: TakeOver) {
    this.#replica = replica;
    this.#outbox = outbox;
    this.#takeOver = takeOver;
  }

  setPresent(present: ReadonlySet<PeerKey>): void {
    this.#present = present;
    this.#due = undefined;
  }

  /** Discards the cached confirmations, because the members or admins have changed. */
  membersChanged(): void {
    this.#due = undefined;
  }

  take(peers: readonly PeerKey[]): void {
    for (const peer of peers) if (peer !== this.#replica.identity.key) this.#ejected.add(peer);
  }

  /** Ends a takeover before it has taken any address. */
  cancelTakeover(): void {
    this.#ejected.clear();
    this.#decision = undefined;
  }

  wakeAt(): Millis {
    if (!this.#replica.ring) return never;
    return Math.min(
      this.#ejected.size > 0 ? this.#decidesAt : never,
      this.#dueRecords().length > 0 ? this.#confirmsAt : never,
      this.#lacksSeal() ? this.#sealsAt : never,
    );
  }

  advance(now: Millis): void {
    if (now >= this.#sealsAt && this.#lacksSeal()) this.#seal(now);
    if (this.#ejected.size > 0 && now >= this.#decidesAt) this.#decide(now);
    if (now < this.#confirmsAt || this.#dueRecords().length === 0) return;
    this.#confirmsAt = now + confirmEveryMs;
    for (const { content, epoch, version } of this.#dueRecords().slice(0, confirmedMax).toSorted(compareClaimAge))
      this.#replica.write(content, { epoch, version });
  }

  #lacksSeal(): boolean {
    const { ring, authority, identity } = this.#replica;
    if (!ring || !authority.isAdmin(identity.key)) return false;
    return [...authority.dismissals().values()].some((id) => !isSealed(authority, ring.records, id));
  }

  /**
   * Writes a seal, which lists the records of dismissed admins that stay valid. If they are too many for one seal, it
   * tries again later, when this admin's confirmations have replaced some of them.
   */
  #seal(now: Millis): void {
    const { ring, authority } = this.#replica;
    const dismissals = authority.dismissals();
    const kept = [...(ring?.records.records() ?? [])].filter(
      ({ author, value }) => isAdminOnlyContent(value) && !authority.isAdmin(author),
    );
    const ids = new Set([...dismissals.values(), ...kept.map(({ id }) => id)]);
    if (ids.size > sealedMax || this.#replica.write({ kind: "seal", ids }).length === 0)
      this.#sealsAt = now + confirmEveryMs;
    else this.#replica.reviewAuthors();
  }

  #decide(now: Millis): void {
    const { ring, ownership, authority, identity } = this.#replica;
    const claims = ownership?.claims.filter(({ owners }) => owners.some((owner) => this.#ejected.has(owner))) ?? [];
    if (!ring || claims.length === 0 || !authority.isAdmin(identity.key)) {
      this.cancelTakeover();
      return;
    }
    const number = this.#decision;
    this.#decidesAt = now + settleMs + this.#outbox.roundTripMs;
    if (number === undefined) {
      const next = 1 + claims.reduce((newest, { epoch }) => Math.max(newest, epoch), ring.epoch);
      const written = this.#replica.write(this.#nextDecision(ring), { epoch: next, version: 1 });
      if (written.length > 0) this.#decision = next;
      return;
    }
    this.#decision = undefined;
    const newest = decisionsIn(ring.records).filter(({ epoch }) => epoch === ring.epoch);
    const isOurs = newest.every(({ epoch, author }) => epoch === number && author >= identity.key);
    // If another admin's decision wins, that admin is taking addresses now, perhaps the same ones. Try again later.
    if (!isOurs) this.#decidesAt = now + 2 * (settleMs + this.#outbox.roundTripMs);
    else this.#take(now, claims, number);
  }

  /** Builds the record that announces the next takeover. It lists the owners whose usage records stay valid. */
  #nextDecision(ring: Ring): RingDecision {
    const claimants = ring.ownership.claims.flatMap(({ owners }) => owners);
    const known = claimants.filter((key) => ring.usageOf(key) !== undefined || this.#present.has(key));
    const ids = [...new Set([this.#replica.identity.key, ...known])].slice(0, ownersMax).map(ownerId);
    // The new decision removes all usage records that the known decisions remove, and so replaces these decisions.
    // A host that became an owner after the last decision keeps the usage records that it wrote since, because it wrote
    // them knowing that decision.
    const since = (id: string) =>
      maxOf(
        decisionsIn(ring.records).map((older) => firstValidEpoch(older, id)),
        0,
      );
    return { kind: "decision", owners: new Map(ids.map((id) => [id, since(id)])) };
  }

  /** Takes the addresses of all ejected hosts in one call, because the ownership is recomputed after each change. */
  #take(now: Millis, claims: readonly RangeClaim[], number: number): void {
    this.#takeOver(now, this.#ejected, number);
    for (const from of this.#ejected) {
      const addresses = sizeOf(claims.filter(({ owners }) => owners.includes(from)));
      if (addresses > 0) this.#outbox.event("info", "space-taken-over", { from, addresses });
    }
  }

  /**
   * Returns the records by which this admin must confirm transfers of addresses. Cached until owners, members or
   * present peers change.
   */
  #dueRecords(): readonly DueRecord[] {
    const { ring, authority, identity } = this.#replica;
    if (!ring) return [];
    const { ownership } = ring;
    if (this.#due?.ownership !== ownership) {
      const records = authority.isAdmin(identity.key) ? this.#confirmations(ring) : [];
      this.#due = { ownership, records };
    }
    return this.#due.records;
  }

  #confirmations({ ownership, records }: Ring): readonly DueRecord[] {
    const { authority, identity } = this.#replica;
    for (const peer of this.#present) if (peer < identity.key && authority.isAdmin(peer)) return [];
    const tokens = [...records.records()].filter(
      ({ author, value }) =>
        value.kind === "token" &&
        !authority.isAdmin(author) &&
        overlapping(ownership.disputes, rangeOfCidr(value.prefix)).length === 0,
    );
    const confirmed = [...tokens, ...ownership.provenTransfers].flatMap(({ author, value, epoch, version }) =>
      namesOwner(value) && (version + 1) % versionStep > 0
        ? [{ content: { ...value, kind: "token" } as const, epoch, version: version + 1, author }]
        : [],
    );
    // The receiver uses the valid part of a transfer, even if the rest is void or disputed. Confirm that part, or the
    // giver could revoke it.
    const proven = new Set(ownership.provenTransfers);
    const unconfirmed = ownership.claims.filter(
      ({ owners, transfer }) => owners.length === 1 && transfer && !proven.has(transfer),
    );
    const parts = unconfirmed.flatMap((claim) =>
      alignedBlocks(claim).map((prefix) => ({
        content: { kind: "token", prefix, owner: claim.owners[0] as PeerKey } as const,
        epoch: claim.epoch,
        version: claim.version + 1,
        author: claim.author,
      })),
    );
    const due = [...confirmed, ...parts].filter(({ content }) => this.#replica.hasRoomFor(content.prefix));
    // Take the authors in turn, so that a member that signs thousands of transfers delays only its own confirmations.
    return roundRobin(due.toSorted(compareClaimAge), ({ author }) => author);
  }
}
