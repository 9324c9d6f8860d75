/**
 * This host's replica of the ring: opened from the store, merged with the records of other hosts, and written. A change
 * is persisted in the same step (outbox.ts). If a record arrives that this host signed but does not know, the store was
 * restored from a backup. `takeNewerUsage` reports that (store-check.ts).
 */
import type { Cidr, Ipv4 } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import { bytesEqual } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import { areSameItems } from "../base/lists.ts";
import type { DurableState } from "../base/machine.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { DecodeCache } from "../gossip/decode-cache.ts";
import type { RecordChanges } from "../gossip/record-set.ts";
import { authorOf, decodeRecords, encodeRecords, isSigned } from "../gossip/signed-record.ts";
import { type SeparateNetworks, usableRanges } from "./address-rights.ts";
import { decodeGenesis, type Genesis } from "./genesis.ts";
import type { Authority } from "./ipam-types.ts";
import type { IpamOutbox } from "./outbox.ts";
import { compareClaimAge, type RangeClaim, type RingOwnership } from "./ownership.ts";
import {
  alignedBlocks,
  mergeRanges,
  overlapping,
  overlaps,
  type Range,
  rangeOfCidr,
  sizeOf,
  within,
  without,
} from "./range.ts";
import {
  blockSize,
  crowdedRecords,
  encodeContent,
  namesOwner,
  type RingContent,
  type RingRecord,
  ringKindName,
  ringRecordKey,
  tokensMax,
  type Usage,
  usedIn,
  versionStep,
} from "./record.ts";
import { type RecordOrder, Ring } from "./ring.ts";

/** How many of the latest refused records are listed in the status. All refused records are counted. */
const refusedListMax = 64;
/**
 * The maximum number of earlier transfers that are sent with a new one, to prove that the giver owned the addresses.
 */
const proofMax = 64;
/**
 * A block counts as large if the mesh's range holds at most this many blocks of its size. Counting all sizes, there are
 * then fewer than twice as many large blocks, which bounds the records that they can add to the ring.
 */
const largeBlocksMax = 8_192;
export const genesisKey = "ipam/mesh";

export interface RefusedRingRecord {
  readonly source: PeerKey | undefined;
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
  readonly #outbox: IpamOutbox;
  ring: Ring | undefined;
  /** Records merged since launch. */
  merges = 0;
  /**
   * The claims that became void since the launch, because a dismissed admin signed them and its successor did not list
   * them as valid, or because they passed through a forgotten host.
   * Each stays here until this host has repeated the transfer.
   */
  voided: readonly RangeClaim[] = [];
  /** The mesh's separate networks. The list may be empty while no member is confined. */
  separateNetworks: SeparateNetworks = [];
  /** Addresses just taken back from a hoarder, which this admin does not use yet (hoarded-space.ts). Sorted and disjoint. */
  settling: readonly Range[] = [];
  readonly #refused: RefusedRingRecord[] = [];
  #newerUsage: Usage | undefined;
  #unixMs = 0;
  #wasCrowded = false;
  #confirmed: { readonly ownership: RingOwnership; readonly ranges: readonly Range[] } | undefined;

  constructor({ crypto, durable, decodeCache, authority }: ReplicaDeps, identity: Identity, outbox: IpamOutbox) {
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

  /** Sets the clock against which the records' versions are checked. `unixMs` is in milliseconds since 1970. */
  setTime(unixMs: number): void {
    this.#unixMs = unixMs;
    this.ring?.records.setTime(unixMs);
  }

  get meshId(): Uint8Array | undefined {
    return this.ring?.genesis.meshId;
  }

  /**
   * Whether a known admin signed one of `records` for this genesis (the mesh's founding values). Without that proof,
   * any host could invent a genesis.
   */
  isAuthentic({ meshId }: Genesis, records: Uint8Array): boolean {
    const domain = { kind: ringKindName, context: meshId };
    return (decodeRecords(records) ?? []).some(
      (bytes) => this.authority.isAdmin(authorOf(bytes)) && isSigned(this.crypto, domain, { bytes }),
    );
  }

  isSameMesh(meshId: Uint8Array): boolean {
    return this.ring !== undefined && bytesEqual(this.ring.genesis.meshId, meshId);
  }

  /** Creates and stores the ring for a genesis, which this host or another host made. There must be no ring yet. */
  adopt(genesis: Genesis): void {
    assert(!this.ring, "a ring is adopted once");
    this.ring = this.#ringOf(genesis);
    this.#outbox.persist(genesisKey, genesis.bytes);
  }

  /** Merges the records that `source` sent. It is undefined if the sender is not authenticated. */
  merge(source: PeerKey | undefined, payload: Uint8Array): void {
    if (payload.length > 0) this.#take(source, (ring) => ring.merge(payload));
  }

  /**
   * Checks the records' authors again after a change of membership. Records that waited for their author's admission
   * may count now, and accepted records may no longer count.
   */
  reviewAuthors(): void {
    this.#take(this.identity.key, (ring) => {
      const { claims } = ring.ownership;
      const changes = ring.reviewAuthors();
      const lost = mergeRanges(
        changes.removed.flatMap(({ value }) => (namesOwner(value) ? rangeOfCidr(value.prefix) : [])),
      );
      if (lost.length > 0)
        this.voided = [...claims.filter((claim) => overlapping(lost, claim).length > 0), ...this.voided];
      return changes;
    });
  }

  #take(source: PeerKey | undefined, merge: (ring: Ring) => RecordChanges<RingContent>): void {
    if (!this.ring) return;
    const before = this.owned();
    const changes = merge(this.ring);
    const lost = before.flatMap((range) => without(range, this.owned()));
    const hasGained = this.owned().some((range) => without(range, before).length > 0);
    this.#persist(changes, lost.length === 0 && !hasGained && concernsOnlyOthers(this.identity.key, changes));
    this.merges += changes.added.length;
    for (const { reason } of changes.refused) {
      if (this.#refused.length >= refusedListMax) this.#refused.shift();
      this.#refused.push({ source, reason });
      this.#outbox.event("warn", "record-quarantined", { source: source ?? "unknown", reason });
    }
    for (const { author, value } of changes.added)
      if (author === this.identity.key && value.kind === "usage") this.#newerUsage = value;
    const by = lost[0] && overlapping(this.ownership?.claims ?? [], lost[0])[0]?.author;
    if (by !== undefined) this.#outbox.event("warn", "own-space-lost", { addresses: sizeOf(lost), by });
    if (changes.added.some(({ value }) => value.kind === "seal")) this.reviewAuthors();
  }

  /** Returns a usage record of this host that came from another host and is newer than the store, and forgets it. */
  takeNewerUsage(): Usage | undefined {
    const usage = this.#newerUsage;
    this.#newerUsage = undefined;
    return usage;
  }

  /** Signs, stores and publishes a record. Returns the added records, which are none if the ring has no room. */
  write(content: RingContent, order: RecordOrder = {}): readonly RingRecord[] {
    assert(this.ring, "records are written to a ring");
    const changes = this.ring.write(content, order);
    this.#persist(changes);
    this.#outbox.publish(changes.added);
    return changes.added;
  }

  /**
   * Writes this host's usage record, unless it is unchanged. Even an empty record is written, because `isAuthentic` and
   * `RingReconciler.knowsOthers` rely on its existence.
   */
  writeUsage(usage: Usage): void {
    const known = this.ring?.records.at(`usage/${this.identity.key}`)[0];
    if (known && bytesEqual(known.content, encodeContent(usage))) return;
    // Never lower this record's epoch (the number of the latest takeover). The ring's epoch can fall, if a takeover by
    // a dismissed admin became void after this record was last written.
    this.write(usage, { epoch: Math.max(this.ring?.epoch ?? 0, known?.epoch ?? 0) });
  }

  /**
   * Gives our `ranges` to `owner`. For ranges of a removed peer, `epoch` is the sequence number of their takeover.
   * Returns the published records, and the earlier transfers that prove this host's ownership. If several calls follow
   * each other, pass the `claims` from before the first call. Otherwise the claims are computed again after each
   * record.
   */
  assign(
    ranges: readonly Range[],
    owner: PeerKey,
    epoch = 0,
    claims: RingOwnership["claims"] = this.ring?.ownership.claims ?? [],
  ): Uint8Array {
    const proof = (this.ownership?.provenTransfers ?? []).filter(
      ({ value }) => namesOwner(value) && ranges.some((range) => overlaps(range, rangeOfCidr(value.prefix))),
    );
    const kind = this.#isAdmin ? "token" : "transfer";
    const records = ranges.flatMap(alignedBlocks).flatMap((prefix) => {
      const before = overlapping(claims, rangeOfCidr(prefix)).toSorted(compareClaimAge).at(-1);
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

  /** Whether this host may sign more transfers without nearing the limit that other hosts set on its records. */
  get mayGiveMore(): boolean {
    if (this.#isAdmin) return true;
    return (this.ring?.records.usage(this.identity.key).records ?? 0) < tokensMax / 2;
  }

  /**
   * Whether this host may sign a transfer of `prefix` that another host causes: by a request, a dispute, or a transfer
   * to confirm. A ring with `crowdedRecords` records gets new ones only for large blocks, so a member cannot make the
   * ring reach its limit and lose records. A quota for each host would not be enough: a member can make honest hosts
   * the givers and the owners of its small blocks.
   */
  hasRoomFor(prefix: Cidr): boolean {
    if (!this.ring) return true;
    if (!this.mayGiveMore) return false;
    const { records, genesis } = this.ring;
    if (records.size < crowdedRecords) return true;
    const { key } = this.identity;
    const replacesToken = records.at(ringRecordKey(key, { kind: "token", prefix, owner: key })).length > 0;
    return replacesToken || sizeOf([rangeOfCidr(prefix)]) * largeBlocksMax >= sizeOf([genesis.range]);
  }

  #persist({ writes }: RecordChanges<RingContent>, isCache = false): void {
    for (const { key, value } of writes) this.#outbox.persist(key, value, isCache);
    const records = this.ring?.records.size ?? 0;
    if (this.#wasCrowded || records < crowdedRecords) return;
    this.#wasCrowded = true;
    this.#outbox.event("warn", "ring-crowded", { records });
  }

  get ownership(): RingOwnership | undefined {
    return this.ring?.ownership;
  }

  /** Returns the ranges that a confined host may use, or undefined if the host is not confined. */
  usableBy(host: PeerKey): readonly Range[] | undefined {
    return usableRanges(this.authority.termsOf(host), this.separateNetworks);
  }

  /** Returns the parts of `ranges` that the host may use. */
  usableParts(host: PeerKey, ranges: readonly Range[]): readonly Range[] {
    const usable = this.usableBy(host);
    return usable ? ranges.flatMap((range) => within(usable, range)) : ranges;
  }

  /** Returns the addresses in `window` that the host's usage record lists. */
  usedBy(host: PeerKey, window: Range): readonly Range[] {
    const blocks = this.ring?.usageOf(host)?.blocks ?? [];
    const near = blocks.filter(({ start }) => overlaps({ start, end: start + blockSize }, window));
    return within(mergeRanges(near.flatMap(usedIn).map((start) => ({ start, end: start + 1 }))), window);
  }

  /**
   * Returns the addresses in the block of `address` that other unconfined members use, by their usage records. A confined
   * host has no say about addresses that it does not own. Cost: O(blocks of all usage records).
   */
  usedByOthersNear(address: Ipv4): readonly Range[] {
    const start = address - (address % blockSize);
    const others = this.authority
      .members()
      .filter(({ peer }) => peer !== this.identity.key && this.authority.termsOf(peer).networks === undefined);
    return mergeRanges(others.flatMap(({ peer }) => this.usedBy(peer, { start, end: start + blockSize })));
  }

  /** Returns the undisputed ranges that this host owns. */
  owned(): readonly Range[] {
    return this.ownership?.owned.get(this.identity.key) ?? [];
  }

  /**
   * The part of `owned` that no member can take back, because it does not rest on an unconfirmed transfer
   * (ownership.ts).
   */
  confirmed(): readonly Range[] {
    const { ownership, identity } = this;
    if (!ownership) return [];
    if (this.#confirmed?.ownership !== ownership) {
      const claims = ownership.claims.filter(
        ({ owners, transfer }) => !transfer && owners.length === 1 && owners[0] === identity.key,
      );
      this.#confirmed = { ownership, ranges: mergeRanges(claims.map(({ start, end }) => ({ start, end }))) };
    }
    return this.#confirmed.ranges;
  }

  refused(): readonly RefusedRingRecord[] {
    return this.#refused;
  }
}

/**
 * Whether the new records only move addresses between other hosts, or list those that their containers have. The giver
 * and the receiver of a transfer store it at once, so this host can fetch it again after a power cut.
 */
function concernsOnlyOthers(self: PeerKey, { added, removed }: RecordChanges<RingContent>): boolean {
  const olderUsages = new Map(removed.filter(({ value }) => value.kind === "usage").map((old) => [old.author, old]));
  const isOfOthers = (record: RingRecord) =>
    namesOwner(record.value)
      ? record.value.owner !== self
      : differsOnlyInBlocks(record, olderUsages.get(record.author));
  return added.length > 0 && added.every((record) => record.author !== self && isOfOthers(record));
}

/**
 * Whether both are usage records of one host that differ only in the addresses that its containers have. The rest must
 * be durable: floating addresses decide who may use an address, and the record's existence shows that its host has run.
 */
function differsOnlyInBlocks(newer: RingRecord, older: RingRecord | undefined): boolean {
  if (newer.value.kind !== "usage" || older?.value.kind !== "usage") return false;
  return (
    newer.author === older.author &&
    newer.epoch === older.epoch &&
    areSameItems(newer.value.floating, older.value.floating) &&
    areSameItems(newer.value.borrowed, older.value.borrowed)
  );
}
