/**
 * An admin's work on the ring: it confirms gifts, and takes the addresses of ejected hosts.
 *
 * A member writes gifts (ownership.ts). The present admin of the lowest key confirms each by a token with the same owner and a
 * slightly higher version, which no later gift can have. So confirmation never competes with the owner, the giver can no
 * longer contradict itself, and the gifts go. Tokens of admins that were dismissed are confirmed in the same way.
 *
 * A dismissed admin keeps its key. So its successor writes a seal, which lists those of its records that count (record.ts).
 *
 * An admin takes the addresses of ejected hosts after it wrote a decision and saw for `settleMs` none that is newer or of a
 * lower key. So two admins that decide at the same time take them one after the other, while they reach each other.
 */

import type { PeerKey } from "../base/host-id.ts";
import { roundRobin } from "../base/lists.ts";
import { type Millis, never } from "../base/time.ts";
import type { Outbox } from "./outbox.ts";
import { type Claim, compareAge, type Ownership } from "./ownership.ts";
import { alignedBlocks, overlapping, rangeOf, sizeOf } from "./range.ts";
import {
  type Decision,
  decisionsIn,
  firstValidEpoch,
  isSealed,
  isTransfer,
  needsAdmin,
  ownerId,
  type RingContent,
  sealedMax,
  versionStep,
} from "./record.ts";
import type { Replica } from "./replica.ts";
import type { Ring } from "./ring.ts";

const settleMs: Millis = 2_000;
const confirmEveryMs: Millis = 2_000;
/** Records that one step signs: the router does other work in between. */
const confirmedMax = 256;
/** Owners that a decision names. Other hosts write their usage records again. */
const ownersMax = 4_096;

/** Takes the addresses of these peers by the decision of this number. */
type TakeOver = (now: Millis, removed: ReadonlySet<PeerKey>, number: number) => void;

interface DueRecord {
  readonly content: RingContent;
  readonly epoch: number;
  readonly version: number;
}

export class RingAdmin {
  readonly #replica: Replica;
  readonly #outbox: Outbox;
  readonly #takeOver: TakeOver;
  #present: ReadonlySet<PeerKey> = new Set();
  readonly #ejected = new Set<PeerKey>();
  /** Number of the decision by which we want to take their addresses. */
  #decision: number | undefined;
  #decidesAt: Millis = 0;
  #confirmsAt: Millis = 0;
  #sealsAt: Millis = 0;
  #due: { readonly ownership: Ownership; readonly records: readonly DueRecord[] } | undefined;

  constructor(replica: Replica, outbox: Outbox, takeOver: TakeOver) {
    this.#replica = replica;
    this.#outbox = outbox;
    this.#takeOver = takeOver;
  }

  setPresent(present: ReadonlySet<PeerKey>): void {
    this.#present = present;
    this.#due = undefined;
  }

  /** The authority answers differently. */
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
    for (const { content, epoch, version } of this.#dueRecords().slice(0, confirmedMax).toSorted(compareAge))
      this.#replica.write(content, { epoch, version });
  }

  #lacksSeal(): boolean {
    const { ring, authority, identity } = this.#replica;
    if (!ring || !authority.isAdmin(identity.key)) return false;
    return [...authority.dismissals().values()].some((id) => !isSealed(authority, ring.records, id));
  }

  /** If the records are too many for a seal, it waits until confirmations have replaced enough of them. */
  #seal(now: Millis): void {
    const { ring, authority } = this.#replica;
    const dismissals = authority.dismissals();
    const kept = [...(ring?.records.records() ?? [])].filter(
      ({ author, value }) => needsAdmin(value) && !authority.isAdmin(author),
    );
    const ids = new Set([...dismissals.values(), ...kept.map(({ id }) => id)]);
    if (ids.size > sealedMax || this.#replica.write({ kind: "seal", ids }).length === 0)
      this.#sealsAt = now + confirmEveryMs;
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
    // Another admin takes addresses now, perhaps these.
    if (!isOurs) this.#decidesAt = now + 2 * (settleMs + this.#outbox.roundTripMs);
    else this.#take(now, claims, number);
  }

  /** Lists the owners whose usage records stay. */
  #nextDecision(ring: Ring): Decision {
    const claimants = ring.ownership.claims.flatMap(({ owners }) => owners);
    const known = claimants.filter((key) => ring.usageOf(key) !== undefined || this.#present.has(key));
    const ids = [...new Set([this.#replica.identity.key, ...known])].slice(0, ownersMax).map(ownerId);
    // The new decision removes all usage records that the known decisions remove, and so replaces these decisions.
    // Records that a new owner wrote since the last decision stay valid, because it knew that decision.
    const since = (id: string) => Math.max(0, ...decisionsIn(ring.records).map((older) => firstValidEpoch(older, id)));
    return { kind: "decision", owners: new Map(ids.map((id) => [id, since(id)])) };
  }

  /** Takes from all ejected hosts together, because the owners are computed again after each change. */
  #take(now: Millis, claims: readonly Claim[], number: number): void {
    this.#takeOver(now, this.#ejected, number);
    for (const from of this.#ejected) {
      const addresses = sizeOf(claims.filter(({ owners }) => owners.includes(from)));
      if (addresses > 0) this.#outbox.event("info", "space-taken-over", { from, addresses });
    }
  }

  /** The same list until owners, members or present peers change. */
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
        overlapping(ownership.disputes, rangeOf(value.prefix)).length === 0,
    );
    const confirmed = [...tokens, ...ownership.provenGifts].flatMap(({ author, value, epoch, version }) =>
      isTransfer(value) && (version + 1) % versionStep > 0
        ? [{ content: { ...value, kind: "token" } as const, epoch, version: version + 1, author }]
        : [],
    );
    // The receiver uses the valid part of a gift, even if the rest is void or disputed. Confirm it, or the giver could
    // revoke it.
    const proven = new Set(ownership.provenGifts);
    const unconfirmed = ownership.claims.filter(({ owners, gift }) => owners.length === 1 && gift && !proven.has(gift));
    const parts = unconfirmed.flatMap((claim) =>
      alignedBlocks(claim).map((prefix) => ({
        content: { kind: "token", prefix, owner: claim.owners[0] as PeerKey } as const,
        epoch: claim.epoch,
        version: claim.version + 1,
        author: claim.author,
      })),
    );
    const due = [...confirmed, ...parts].filter(({ content }) => this.#replica.hasRoomFor(content.prefix));
    // A member that signs thousands of gifts delays only its own.
    return roundRobin(due.toSorted(compareAge), ({ author }) => author);
  }
}
