/**
 * Handles the IPAM messages of other hosts, and answers them: records of the ring, requests for space, requests for
 * records, and hand-overs. Each message is passed to the component that it concerns.
 *
 * This host donates addresses only after the check of its store (store-check.ts). Until then it answers "busy".
 * Messages of another mesh are ignored. Cost: O(records) per request for records, else O(size of the message).
 */
import { formatIpv4 } from "../base/address.ts";
import { bytesEqual } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import { holderText } from "./address-checks.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import { cautiousBlock, donatedBlock, ephemeralDonationMax, reusedBlock } from "./donation.ts";
import { spareForConfined } from "./future-subnets.ts";
import { decodeGenesis, type Genesis } from "./genesis.ts";
import type { GracefulLeave } from "./graceful-leave.ts";
import type { IpamOutbox } from "./outbox.ts";
import { alignedBlocks, mergeRanges, overlaps, type Range, rangeOfCidr, within, without } from "./range.ts";
import type { Replica } from "./replica.ts";
import type { SpaceRequests } from "./space-request.ts";
import type { StoreCheck } from "./store-check.ts";
import { decodeIpamMessage, decodeRingDelta, type IpamMessage, type KnownMessage } from "./wire.ts";

/** A peer gets at most two answers about records in this time: one to find where the rings differ, one with records. */
const answerSpacingMs: Millis = 200;
/** How long the record of a donation is assumed to take to reach all hosts, in addition to a round trip. */
const donationSpreadsMs: Millis = 500;
const foreignPeersMax = 256;
const none = new Uint8Array(0);
const emptyAnswer = { kind: "record-answer", records: none, digest: none, part: 0, more: false } as const;

export interface MessagesParts {
  readonly replica: Replica;
  readonly assigned: AssignedAddresses;
  readonly outbox: IpamOutbox;
  readonly storeCheck: StoreCheck;
  readonly spaceRequests: SpaceRequests;
  readonly gracefulLeave: GracefulLeave;
  readonly random: Random;
  /** The ring's gossip state, whose digests are used to compare this host's ring with another host's. */
  readonly channel: ChannelState;
  /** Adopts the ring of another host. Returns false if this host's options do not allow that ring. */
  adopt(genesis: Genesis): boolean;
}

type Of<K extends IpamMessage["kind"]> = Extract<IpamMessage, { readonly kind: K }>;

export class Messages {
  /**
   * The mesh ids of present peers that belong to other meshes. Two meshes refuse each other at the handshake, but a
   * router without a ring may be connected to both when it adopts the ring of one. The status lists these peers, so
   * that a person can decide what to do. They get no address space.
   */
  readonly foreignPeers = new Map<PeerKey, Uint8Array>();
  readonly #parts: MessagesParts;
  #present: ReadonlySet<PeerKey> = new Set();
  /** The times of the last two answers to each peer. Peers that are not present share one entry. */
  readonly #answeredAt = new Map<PeerKey | undefined, readonly [Millis, Millis]>();
  /**
   * Recent donations that other hosts may not know yet. The list is bounded, because each donation is also a record of
   * the ring, whose size is limited.
   */
  #recentDonations: readonly { readonly block: Range; readonly to: PeerKey; readonly knownAt: Millis }[] = [];
  /** The addresses that ephemeral hosts have offered to hand over since the launch, sorted and disjoint. */
  #returned: readonly Range[] = [];

  constructor(parts: MessagesParts) {
    this.#parts = parts;
  }

  setPresent(present: ReadonlySet<PeerKey>): void {
    this.#present = present;
    for (const key of this.#answeredAt.keys()) if (key && !present.has(key)) this.#answeredAt.delete(key);
    // A peer that is gone may come back as a member of our mesh.
    for (const key of this.foreignPeers.keys()) if (!present.has(key)) this.foreignPeers.delete(key);
  }

  /** Handles a payload that gossip delivered on the channel `ring`. `source` is set only if it is authenticated. */
  ringDelta(now: Millis, source: PeerKey | undefined, payload: Uint8Array): void {
    const delta = decodeRingDelta(payload);
    if (!delta.ok) {
      this.#parts.outbox.event("warn", "delta-malformed", { source: source ?? "unknown", reason: delta.error });
      return;
    }
    const { meshId, genesis, records } = delta.value;
    // A peer omits the genesis (the mesh's founding values) if it answers a digest of our own ring. The mesh id then
    // shows whether the records are for this mesh.
    if (genesis.length > 0) this.#mergeFrom(now, source, genesis, records);
    else if (this.#parts.replica.isSameMesh(meshId)) this.#mergeOurs(source, records);
  }

  /** Handles a unicast that gossip delivered on the channel `ipam`. */
  unicast(now: Millis, from: PeerKey, payload: Uint8Array): void {
    const { replica, outbox } = this.#parts;
    const decoded = decodeIpamMessage(payload);
    if (!decoded.ok) {
      outbox.event("warn", "message-malformed", { source: from, reason: decoded.error });
      return;
    }
    const { meshId, message } = decoded.value;
    const elsewhere = replica.ring && meshId.length > 0 && !replica.isSameMesh(meshId);
    if (!elsewhere) this.#message(now, from, message);
  }

  /** Asks other hosts for the records that our ring lacks. */
  askForRecords(now: Millis, self: PeerKey): void {
    const { channel, storeCheck } = this.#parts;
    for (const { to, number } of storeCheck.queries(now, this.#present, self)) {
      this.#tell(to, { kind: "record-query", number, digest: channel.digest() });
    }
  }

  /**
   * Merges records that came with a genesis (the mesh's founding values). Returns false if the genesis is malformed, is
   * not backed by a known admin's signature, or belongs to another mesh.
   */
  #mergeFrom(now: Millis, source: PeerKey | undefined, genesisBytes: Uint8Array, records: Uint8Array): boolean {
    const { replica, outbox, storeCheck } = this.#parts;
    if (replica.ring && bytesEqual(genesisBytes, replica.ring.genesis.bytes)) {
      this.#mergeOurs(source, records);
      return true;
    }
    const genesis = decodeGenesis(replica.crypto, genesisBytes);
    if (!genesis.ok) {
      outbox.event("warn", "genesis-malformed", { source: source ?? "unknown", reason: genesis.error });
      return false;
    }
    if (!replica.ring && !replica.isAuthentic(genesis.value, records)) return false;
    if (!replica.ring && this.#parts.adopt(genesis.value)) storeCheck.begin(now);
    else if (!replica.isSameMesh(genesis.value.meshId)) {
      if (source === undefined) return false;
      const isNews = !this.foreignPeers.has(source);
      if (isNews && this.foreignPeers.size >= foreignPeersMax) return false;
      this.foreignPeers.set(source, genesis.value.meshId);
      if (isNews) outbox.event("warn", "other-mesh", { source, mode: genesis.value.mode });
      return false;
    }
    this.#mergeOurs(source, records);
    return true;
  }

  #mergeOurs(source: PeerKey | undefined, records: Uint8Array): void {
    if (source !== undefined) this.foreignPeers.delete(source);
    this.#parts.replica.merge(source, records);
  }

  #message(now: Millis, from: PeerKey, message: IpamMessage): void {
    const { replica, spaceRequests, gracefulLeave } = this.#parts;
    switch (message.kind) {
      case "space-request":
        this.#tell(from, this.#donate(now, from, message));
        return;
      case "space-answer":
        if (spaceRequests.answered(from, message.number, { ...message, gave: message.records.length > 0 })) {
          replica.merge(from, message.records);
        }
        return;
      case "record-query":
        this.#recordQuery(now, from, message);
        return;
      case "record-answer":
        this.#recordAnswer(now, from, message);
        return;
      case "hand-over":
        if (!replica.ring) return;
        if (replica.authority.termsOf(from).ephemeralSeconds !== undefined)
          this.#noteReturned(replica.ownership?.owned.get(from) ?? []);
        replica.merge(from, message.records);
        this.#tell(from, { kind: "merged", number: message.number, leaves: gracefulLeave.leaves });
        gracefulLeave.inherits(now);
        return;
      case "merged":
        gracefulLeave.merged(from, message.number, message.leaves);
        return;
      case "unknown":
        return;
    }
  }

  /** Handles a request for space: donates a block if possible, and returns the answer. */
  #donate(now: Millis, from: PeerKey, message: Of<"space-request">): Of<"space-answer"> {
    const { replica, assigned, outbox, storeCheck, gracefulLeave, random } = this.#parts;
    const { number, address, prefixLength } = message;
    const answer = { kind: "space-answer", number, records: none, inUse: false, busy: false, holder: "" } as const;
    const mayGive = storeCheck.mayGive && replica.mayGiveMore && this.#present.has(from);
    if (!replica.ring || !mayGive) return { ...answer, busy: true };
    const wanted = rangeOfCidr({ address, prefixLength });
    const terms = replica.authority.termsOf(from);
    const allowed = replica.usableParts(from, [wanted]);
    if (gracefulLeave.left || allowed.length === 0) return answer;
    const single = prefixLength === 32;
    const settling = single ? [] : within(replica.settling, wanted);
    const offered = this.#offeredTo(from, allowed, replica.ring.genesis).flatMap((range) => without(range, settling));
    if (single && assigned.isUsed(address)) {
      const holder = assigned.holder(address);
      return { ...answer, inUse: true, holder: holder ? holderText(holder) : "" };
    }
    const isEphemeral = terms.ephemeralSeconds !== undefined;
    const most = isEphemeral ? ephemeralDonationMax(replica.ownership?.owned.get(from) ?? [], wanted) : undefined;
    const returned = this.#returned.flatMap((range) => within(offered, range));
    const blockOf = (keepsLeases: boolean) => {
      const busy = single ? [] : assigned.busyRanges(now, keepsLeases);
      const reused = most && reusedBlock(returned, busy, { address, prefixLength }, random, most);
      if (reused) return reused;
      if (storeCheck.givesSmallBlocks) return cautiousBlock(offered, busy, { address, prefixLength }, random, most);
      return donatedBlock(offered, busy, { address, prefixLength }, most);
    };
    const block = blockOf(true) ?? (message.sparesLeases ? undefined : blockOf(false));
    this.#recentDonations = this.#recentDonations.filter(({ knownAt }) => now < knownAt);
    if (!block && settling.length > 0) return { ...answer, busy: true };
    // If the space has just gone to a third host, answer "busy". A refusal would end the requester's search before
    // the requester learns that it must ask the new owner.
    if (!block)
      return {
        ...answer,
        busy: this.#recentDonations.some((transfer) => transfer.to !== from && overlaps(transfer.block, wanted)),
      };
    if (!alignedBlocks(block).every((prefix) => replica.hasRoomFor(prefix))) return { ...answer, busy: true };
    const records = replica.assign([block], from);
    this.#recentDonations = [
      ...this.#recentDonations,
      { block, to: from, knownAt: now + donationSpreadsMs + outbox.roundTripMs },
    ];
    outbox.event("info", "space-donated", { to: from, first: formatIpv4(block.start), size: block.end - block.start });
    return { ...answer, records };
  }

  /** Returns this host's addresses in `allowed` from which it may donate to the requester. */
  #offeredTo(requester: PeerKey, allowed: readonly Range[], { cidr }: Genesis): readonly Range[] {
    const { replica } = this.#parts;
    const ours = allowed.flatMap((range) => within(replica.owned(), range));
    const { networks } = replica.authority.termsOf(requester);
    if (networks === undefined || replica.usableBy(replica.identity.key) !== undefined) return ours;
    return spareForConfined(ours, replica.owned(), cidr, networks);
  }

  #noteReturned(ranges: readonly Range[]): void {
    const added = ranges.flatMap((range) => without(range, this.#returned));
    this.#returned = mergeRanges([...this.#returned, ...added]);
  }

  #recordQuery(now: Millis, from: PeerKey, { number, digest }: Of<"record-query">): void {
    const requester = this.#present.has(from) ? from : undefined;
    const [before = -answerSpacingMs, last = -answerSpacingMs] = this.#answeredAt.get(requester) ?? [];
    if (now < before + answerSpacingMs) return;
    this.#answeredAt.set(requester, [last, now]);
    const { channel, replica } = this.#parts;
    const answer = { ...emptyAnswer, number, genesis: replica.ring?.genesis.bytes ?? none };
    const deltas = [...channel.diff(digest)].flatMap((payload) => {
      const delta = decodeRingDelta(payload);
      return delta.ok ? [delta.value.records] : [];
    });
    const where = deltas.length === 0 ? channel.refine?.(digest) : undefined;
    if (deltas.length === 0) this.#tell(from, { ...answer, digest: where ?? none });
    deltas.forEach((records, part) => {
      this.#tell(from, { ...answer, records, part, more: part < deltas.length - 1 });
    });
  }

  #recordAnswer(now: Millis, from: PeerKey, message: Of<"record-answer">): void {
    const { channel, storeCheck } = this.#parts;
    const { number, digest, genesis, records } = message;
    if (genesis.length > 0 && !this.#mergeFrom(now, from, genesis, records)) return;
    const query = digest.length > 0 ? channel.refine?.(digest) : undefined;
    if (query) this.#tell(from, { kind: "record-query", number, digest: query });
    else storeCheck.answered(now, from, message, genesis.length > 0);
  }

  #tell(to: PeerKey, message: KnownMessage): void {
    const { replica, outbox } = this.#parts;
    outbox.message(to, replica.meshId, message);
  }
}
