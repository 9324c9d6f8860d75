/**
 * Messages of other hosts, and our answers: records of the ring, requests for space, questions about records,
 * hand-overs. Each message goes to the part that it concerns.
 *
 * We give addresses only while our store is confirmed (store-check.ts); before, the answer is that we are busy.
 * Messages of another mesh are ignored. Cost: O(records) a question, else O(message).
 */
import { bytesEqual } from "../base/bytes.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import { holderText, mayOwn } from "./address-checks.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import { cautiousBlock, donatedBlock, ephemeralGiftMax } from "./donation.ts";
import { decodeGenesis, type Genesis } from "./genesis.ts";
import type { GracefulLeave } from "./graceful-leave.ts";
import type { Outbox } from "./outbox.ts";
import { alignedBlocks, overlaps, type Range, rangeOf } from "./range.ts";
import type { Replica } from "./replica.ts";
import type { SpaceRequests } from "./space-request.ts";
import type { StoreCheck } from "./store-check.ts";
import { decodeMessage, decodeRingDelta, type KnownMessage, type Message } from "./wire.ts";

/** A peer gets two answers in this time: one to find where the rings differ, and one with the records. */
const answerSpacingMs: Millis = 200;
/** The time in which a gift's record reaches all hosts, besides a round trip. */
const giftSpreadsMs: Millis = 500;
const foreignPeersMax = 256;
const none = new Uint8Array(0);
const emptyAnswer = { kind: "record-answer", records: none, digest: none, part: 0, more: false } as const;

export interface MessagesParts {
  readonly replica: Replica;
  readonly assigned: AssignedAddresses;
  readonly outbox: Outbox;
  readonly storeCheck: StoreCheck;
  readonly spaceRequests: SpaceRequests;
  readonly gracefulLeave: GracefulLeave;
  readonly random: Random;
  /** How rings are compared. */
  readonly channel: ChannelState;
  /** Takes over the ring of another host; false when it is not for this host. */
  adopt(genesis: Genesis): boolean;
}

type Of<K extends Message["kind"]> = Extract<Message, { readonly kind: K }>;

export class Messages {
  /**
   * The mesh ids of present peers of other meshes. Two meshes refuse each other at the handshake, but a router without a ring may be
   * connected to both when it takes over the ring of one. The status lists these peers, so that a person can decide, and no space is
   * handed to them.
   */
  readonly foreignPeers = new Map<PeerKey, Uint8Array>();
  readonly #parts: MessagesParts;
  #present: ReadonlySet<PeerKey> = new Set();
  /** The times of the last two answers to each peer. Peers that are not present share one entry. */
  readonly #answeredAt = new Map<PeerKey | undefined, readonly [Millis, Millis]>();
  /** The gifts that other hosts may not know yet. Each is a record of the ring too, which limits their number. */
  #recentGifts: readonly { readonly block: Range; readonly to: PeerKey; readonly knownAt: Millis }[] = [];

  constructor(parts: MessagesParts) {
    this.#parts = parts;
  }

  setPresent(present: ReadonlySet<PeerKey>): void {
    this.#present = present;
    for (const key of this.#answeredAt.keys()) if (key && !present.has(key)) this.#answeredAt.delete(key);
    // A peer that is gone may come back as a member of our mesh.
    for (const key of this.foreignPeers.keys()) if (!present.has(key)) this.foreignPeers.delete(key);
  }

  /** A payload of the channel `ring`. */
  ringDelta(now: Millis, source: PeerKey, payload: Uint8Array): void {
    const delta = decodeRingDelta(payload);
    if (!delta.ok) {
      this.#parts.outbox.event("warn", "delta-malformed", { source, reason: delta.error });
      return;
    }
    const { meshId, genesis, records } = delta.value;
    // Without a genesis it answers a question about our ring.
    if (genesis.length > 0) this.#mergeFrom(now, source, genesis, records);
    else if (this.#parts.replica.isSameMesh(meshId)) this.#mergeOurs(source, records);
  }

  /** A payload of the channel `ipam`. */
  unicast(now: Millis, from: PeerKey, payload: Uint8Array): void {
    const { replica, outbox } = this.#parts;
    const decoded = decodeMessage(payload);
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
    for (const { to, number } of storeCheck.questions(now, this.#present, self)) {
      this.#tell(to, { kind: "record-question", number, digest: channel.digest() });
    }
  }

  /** False when it is of another mesh or malformed. */
  #mergeFrom(now: Millis, source: PeerKey, genesisBytes: Uint8Array, records: Uint8Array): boolean {
    const { replica, outbox, storeCheck } = this.#parts;
    if (replica.ring && bytesEqual(genesisBytes, replica.ring.genesis.bytes)) {
      this.#mergeOurs(source, records);
      return true;
    }
    const genesis = decodeGenesis(replica.crypto, genesisBytes);
    if (!genesis.ok) {
      outbox.event("warn", "genesis-malformed", { source, reason: genesis.error });
      return false;
    }
    if (!replica.ring && !replica.isAuthentic(genesis.value, records)) return false;
    if (!replica.ring && this.#parts.adopt(genesis.value)) storeCheck.begin(now);
    else if (!replica.isSameMesh(genesis.value.meshId)) {
      const isNews = !this.foreignPeers.has(source);
      if (isNews && this.foreignPeers.size >= foreignPeersMax) return false;
      this.foreignPeers.set(source, genesis.value.meshId);
      if (isNews) outbox.event("warn", "other-mesh", { source, mode: genesis.value.mode });
      return false;
    }
    this.#mergeOurs(source, records);
    return true;
  }

  #mergeOurs(source: PeerKey, records: Uint8Array): void {
    this.foreignPeers.delete(source);
    this.#parts.replica.merge(source, records);
  }

  #message(now: Millis, from: PeerKey, message: Message): void {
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
      case "record-question":
        this.#recordQuestion(now, from, message);
        return;
      case "record-answer":
        this.#recordAnswer(now, from, message);
        return;
      case "hand-over":
        if (!replica.ring) return;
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

  /** Gives space if it can, and returns the answer. */
  #donate(now: Millis, from: PeerKey, message: Of<"space-request">): Of<"space-answer"> {
    const { replica, assigned, outbox, storeCheck, gracefulLeave, random } = this.#parts;
    const { number, address, prefixLength } = message;
    const answer = { kind: "space-answer", number, records: none, inUse: false, busy: false, holder: "" } as const;
    const mayGive = storeCheck.mayGive && replica.mayGiveMore && this.#present.has(from);
    if (!replica.ring || !mayGive) return { ...answer, busy: true };
    const wanted = rangeOf({ address, prefixLength });
    const terms = replica.authority.termsOf(from);
    if (gracefulLeave.left || !mayOwn(terms, wanted)) return answer;
    const single = prefixLength === 32;
    if (single && assigned.isUsed(address)) {
      const holder = assigned.holder(address);
      return { ...answer, inUse: true, holder: holder ? holderText(holder) : "" };
    }
    const isEphemeral = terms.ephemeralSeconds !== undefined;
    const most = isEphemeral ? ephemeralGiftMax(replica.ownership?.owned.get(from) ?? [], wanted) : undefined;
    const blockOf = (keepsLeases: boolean) => {
      const busy = single ? [] : assigned.busyRanges(now, keepsLeases);
      if (storeCheck.givesSmallBlocks)
        return cautiousBlock(replica.owned(), busy, { address, prefixLength }, random, most);
      return donatedBlock(replica.owned(), busy, { address, prefixLength }, most);
    };
    const block = blockOf(true) ?? (message.sparesLeases ? undefined : blockOf(false));
    this.#recentGifts = this.#recentGifts.filter(({ knownAt }) => now < knownAt);
    // A refusal would end the search before the requester knows that it must ask the gift's receiver.
    if (!block)
      return { ...answer, busy: this.#recentGifts.some((gift) => gift.to !== from && overlaps(gift.block, wanted)) };
    if (!alignedBlocks(block).every((prefix) => replica.hasRoomFor(prefix))) return { ...answer, busy: true };
    const records = replica.assign([block], from);
    this.#recentGifts = [...this.#recentGifts, { block, to: from, knownAt: now + giftSpreadsMs + outbox.roundTripMs }];
    outbox.event("info", "space-donated", { to: from, first: block.start, size: block.end - block.start });
    return { ...answer, records };
  }

  #recordQuestion(now: Millis, from: PeerKey, { number, digest }: Of<"record-question">): void {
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
    const question = digest.length > 0 ? channel.refine?.(digest) : undefined;
    if (question) this.#tell(from, { kind: "record-question", number, digest: question });
    else storeCheck.answered(now, from, message, genesis.length > 0);
  }

  #tell(to: PeerKey, message: KnownMessage): void {
    const { replica, outbox } = this.#parts;
    outbox.message(to, replica.meshId, message);
  }
}
