/**
 * This host's replica of the ring: opened from the store, merged with the records of other hosts, and written. A change is
 * persisted in the same step (outbox.ts). A record that we signed and do not know shows that our store is an old copy:
 * `takeNewerUsage` reports it (store-check.ts).
 */
import type { Cidr } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import { bytesEqual } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { DurableState } from "../base/machine.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { DecodeCache } from "../gossip/decode-cache.ts";
import type { RecordChanges } from "../gossip/record-set.ts";
import { authorOf, decodeRecords, encodeRecords, isSigned } from "../gossip/signed-record.ts";
import { decodeGenesis, type Genesis } from "./genesis.ts";
import type { Authority } from "./ipam-types.ts";
import type { Outbox } from "./outbox.ts";
import { type Claim, compareAge, type Ownership } from "./ownership.ts";
import { alignedBlocks, joined, overlapping, overlaps, type Range, rangeOf, sizeOf, without } from "./range.ts";
import {
  crowdedRecords,
  encodeContent,
  isTransfer,
  keyOf,
  type RingContent,
  type RingRecord,
  ringKindName,
  tokensMax,
  type Usage,
  versionStep,
} from "./record.ts";
import { type RecordOrder, Ring } from "./ring.ts";

/** Refused records that are listed; all are counted. */
const refusedListMax = 64;
/** Gifts of former owners that go with a new one. */
const proofMax = 64;
/** A block is large if the range has at most this many of its size. So fewer than twice as many large prefixes exist. */
const largeBlocksMax = 8_192;
export const genesisKey = "ipam/mesh";

export interface RefusedRecord {
  readonly source: PeerKey;
  readonly reason: string;
}

export interface ReplicaDeps {
  readonly crypto: Crypto;
  readonly durable: DurableState;
  readonly decodeCache?: DecodeCache | undefined;
  readonly authority: Authority;
}

export class Replica {
  readonly crypto: Crypto;
  readonly identity: Identity;
  readonly authority: Authority;
  readonly #durable: DurableState;
  readonly #decodeCache: DecodeCache | undefined;
  readonly #outbox: Outbox;
  ring: Ring | undefined;
  /** Records merged since launch. */
  merges = 0;
  /** The owners by tokens that a seal has made void since launch, until we have given the addresses again. */
  voided: readonly Claim[] = [];
  readonly #refused: RefusedRecord[] = [];
  #newerUsage: Usage | undefined;
  #unixMs = 0;
  #wasCrowded = false;
  #confirmed: { readonly ownership: Ownership; readonly ranges: readonly Range[] } | undefined;

  constructor({ crypto, durable, decodeCache, authority }: ReplicaDeps, identity: Identity, outbox: Outbox) {
    this.crypto = crypto;
    this.authority = authority;
    this.identity = identity;
    this.#durable = durable;
    this.#decodeCache = decodeCache;
    this.#outbox = outbox;
    const stored = durable.get(genesisKey);
    const genesis = stored && decodeGenesis(crypto, stored);
    if (genesis?.ok) this.ring = this.#ringOf(genesis.value);
  }

  #ringOf(genesis: Genesis): Ring {
    const deps = {
      crypto: this.crypto,
      identity: this.identity,
      durable: this.#durable,
      decodeCache: this.#decodeCache,
    };
    const ring = new Ring(genesis, deps, this.authority);
    ring.records.setTime(this.#unixMs);
    return ring;
  }

  /** `unixMs`: see `RecordSet.setTime`. */
  setTime(unixMs: number): void {
    this.#unixMs = unixMs;
    this.ring?.records.setTime(unixMs);
  }

  get meshId(): Uint8Array | undefined {
    return this.ring?.genesis.meshId;
  }

  /** Any host can invent a genesis. So it must come with a record that one of our admins signed for it. */
  isAuthentic({ meshId }: Genesis, records: Uint8Array): boolean {
    const domain = { kind: ringKindName, context: meshId };
    return (decodeRecords(records) ?? []).some(
      (bytes) => this.authority.isAdmin(authorOf(bytes)) && isSigned(this.crypto, domain, { bytes }),
    );
  }

  isSameMesh(meshId: Uint8Array): boolean {
    return this.ring !== undefined && bytesEqual(this.ring.genesis.meshId, meshId);
  }

  /** Takes a first ring: our own or another host's. */
  adopt(genesis: Genesis): void {
    assert(!this.ring, "a ring is adopted once");
    this.ring = this.#ringOf(genesis);
    this.#outbox.persist(genesisKey, genesis.bytes);
  }

  /** Merges the records that `source` sent. */
  merge(source: PeerKey, payload: Uint8Array): void {
    if (payload.length > 0) this.#take(source, (ring) => ring.merge(payload));
  }

  /** The authority answers differently: records that waited may count now. */
  reviewAuthors(): void {
    this.#take(this.identity.key, (ring) => {
      const { claims } = ring.ownership;
      const changes = ring.reviewAuthors();
      const lost = joined(
        changes.removed.flatMap(({ value }) => (value.kind === "token" ? rangeOf(value.prefix) : [])),
      );
      if (lost.length > 0)
        this.voided = [...claims.filter((claim) => overlapping(lost, claim).length > 0), ...this.voided];
      return changes;
    });
  }

  #take(source: PeerKey, merge: (ring: Ring) => RecordChanges<RingContent>): void {
    if (!this.ring) return;
    const before = this.owned();
    const changes = merge(this.ring);
    this.#persist(changes);
    this.merges += changes.added.length;
    for (const { reason } of changes.refused) {
      if (this.#refused.length >= refusedListMax) this.#refused.shift();
      this.#refused.push({ source, reason });
      this.#outbox.event("warn", "record-quarantined", { source, reason });
    }
    for (const { author, value } of changes.added)
      if (author === this.identity.key && value.kind === "usage") this.#newerUsage = value;
    const lost = before.flatMap((range) => without(range, this.owned()));
    const by = lost[0] && overlapping(this.ownership?.claims ?? [], lost[0])[0]?.author;
    if (by !== undefined) this.#outbox.event("warn", "own-space-lost", { addresses: sizeOf(lost), by });
    if (changes.added.some(({ value }) => value.kind === "seal")) this.reviewAuthors();
  }

  /** Returns our usage record that is newer than our store, once. */
  takeNewerUsage(): Usage | undefined {
    const usage = this.#newerUsage;
    this.#newerUsage = undefined;
    return usage;
  }

  /** Signs, persists and publishes. Empty: there is no room for it. */
  write(content: RingContent, order: RecordOrder = {}): readonly RingRecord[] {
    assert(this.ring, "records are written to a ring");
    const changes = this.ring.write(content, order);
    this.#persist(changes);
    this.#outbox.publish(changes.added);
    return changes.added;
  }

  /** Skips the write if nothing changed. Even an empty record counts: see `isAuthentic` and `Reconciler.knowsOthers`. */
  writeUsage(usage: Usage): void {
    const known = this.ring?.records.at(`usage/${this.identity.key}`)[0];
    if (known && bytesEqual(known.content, encodeContent(usage))) return;
    // A seal may have removed the decision under which we wrote last.
    this.write(usage, { epoch: Math.max(this.ring?.epoch ?? 0, known?.epoch ?? 0) });
  }

  /**
   * Gives our `ranges` to `owner`. For ranges of a removed peer, `epoch` is the number of the decision that removed it.
   * Returns the published records, and the gifts that prove them. Pass the earlier `claims` if several calls follow
   * each other, or they are computed again after each record.
   */
  assign(
    ranges: readonly Range[],
    owner: PeerKey,
    epoch = 0,
    claims: Ownership["claims"] = this.ring?.ownership.claims ?? [],
  ): Uint8Array {
    const proof = (this.ownership?.provenGifts ?? []).filter(
      ({ value }) => isTransfer(value) && ranges.some((range) => overlaps(range, rangeOf(value.prefix))),
    );
    const kind = this.#isAdmin ? "token" : "gift";
    const records = ranges.flatMap(alignedBlocks).flatMap((prefix) => {
      const before = overlapping(claims, rangeOf(prefix)).toSorted(compareAge).at(-1);
      const order =
        before === undefined || before.epoch < epoch
          ? { epoch, version: 1 }
          : { epoch: before.epoch, version: before.version - (before.version % versionStep) + versionStep };
      return this.write({ kind, prefix, owner }, order);
    });
    return encodeRecords(records.length > 0 ? [...proof.slice(-proofMax), ...records] : []);
  }

  get #isAdmin(): boolean {
    return this.authority.isAdmin(this.identity.key);
  }

  /** Whether other hosts have room for the tokens of more gifts. */
  get mayGiveMore(): boolean {
    if (this.#isAdmin) return true;
    return (this.ring?.records.usage(this.identity.key).records ?? 0) < tokensMax / 2;
  }

  /**
   * Whether we may sign a transfer that another host causes: by a request, a dispute, or a gift to confirm. A crowded ring gets
   * new tokens for large blocks only, so a member cannot make it reach its limit and lose records. A quota for each host would
   * not do: a member can make honest hosts the givers and the owners of its small blocks.
   */
  hasRoomFor(prefix: Cidr): boolean {
    if (!this.ring) return true;
    if (!this.mayGiveMore) return false;
    const { records, genesis } = this.ring;
    if (records.size < crowdedRecords) return true;
    const { key } = this.identity;
    const replacesToken = records.at(keyOf(key, { kind: "token", prefix, owner: key })).length > 0;
    return replacesToken || sizeOf([rangeOf(prefix)]) * largeBlocksMax >= sizeOf([genesis.range]);
  }

  #persist({ writes }: RecordChanges<RingContent>): void {
    for (const { key, value } of writes) this.#outbox.persist(key, value);
    const records = this.ring?.records.size ?? 0;
    if (this.#wasCrowded || records < crowdedRecords) return;
    this.#wasCrowded = true;
    this.#outbox.event("warn", "ring-crowded", { records });
  }

  get ownership(): Ownership | undefined {
    return this.ring?.ownership;
  }

  /** Ranges that are ours and undisputed. */
  owned(): readonly Range[] {
    return this.ownership?.owned.get(this.identity.key) ?? [];
  }

  /** The part of `owned` that does not depend on a gift, which its giver could still take back (ownership.ts). */
  confirmed(): readonly Range[] {
    const { ownership, identity } = this;
    if (!ownership) return [];
    if (this.#confirmed?.ownership !== ownership) {
      const claims = ownership.claims.filter(
        ({ owners, gift }) => !gift && owners.length === 1 && owners[0] === identity.key,
      );
      this.#confirmed = { ownership, ranges: joined(claims.map(({ start, end }) => ({ start, end }))) };
    }
    return this.#confirmed.ranges;
  }

  refused(): readonly RefusedRecord[] {
    return this.#refused;
  }
}
