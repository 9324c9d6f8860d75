/**
 * Anti-entropy: neighbours compare their states and exchange only the differences.
 *
 *   this peer                         the neighbour
 *   summary (one hash)          ->
 *                               <-    the same hash, as an answer: all channels agree
 *
 * If that hash differs, the peer that received it starts the full exchange:
 *
 *   summary (hash per channel)  ->
 *                               <-    summary, as an answer: the channels that agree are done
 *                               <-    digest, round 1, of each channel that differs
 *   differences ... last        ->
 *   digest, round 2             ->                           (we may lack something as well)
 *                               <-    differences ... last
 *
 * An exchange starts each interval with about log2(n) random neighbours, at once with a new neighbour, and when a slow
 * neighbour's backlog has drained. An exchange that changed a state soon starts another round, so after a partition
 * heals both sides converge in log(n) quick rounds. A neighbour that has confirmed our present state is left out for
 * `agreementMs`: if its own state changes, that neighbour starts the exchange.
 *
 * Limits: a digest is answered up to round `roundsMax` (only a state with `refine` uses rounds beyond 2), at most
 * `asksMax` neighbours are asked about a channel at a time, and each neighbour's requests and the answers to them are
 * rate-limited. A channel whose exchange is postponed is marked dirty and retried. A channel that differs while
 * broadcasts arrive is also checked again later, because most of the difference is in flight. See Demers et al.,
 * "Epidemic algorithms" (1987).
 */

import { bytesEqual, utf8Encode } from "../base/bytes.ts";
import { allPairsWaitMs, Pacing } from "../base/pacing.ts";
import { randomFraction, shuffled } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import { Budgets, rates, signatureCost } from "./budgets.ts";
import type { StateChannel } from "./channel.ts";
import { digestHash } from "./channel.ts";
import type { Relay } from "./relay.ts";
import type { GossipNeighbour } from "./sender.ts";
import type { ChannelHash, GossipExchange } from "./wire.ts";

export const roundsMax = 4;
/** Delay before a postponed exchange is retried, with jitter. */
export const retryMs: Millis = 250;
/** Minimum time between two requests for data that a channel's owner reported missing. */
export const lackingSpacingMs: Millis = 1_000;
/** A channel counts as calm, with no broadcasts in flight, after this time without a broadcast. */
export const calmMs: Millis = 500;
/**
 * If a channel differs from a neighbour's while broadcasts still arrive, it is compared again after `recheckMs`, or
 * later if this host has many neighbours. After `broadcastTimeoutMs` the difference is requested anyway.
 */
export const recheckMs: Millis = 1_000;
export const broadcastTimeoutMs: Millis = 4_000;
/**
 * The wait of `broadcastTimeoutMs` is extended to this time multiplied by the number of peers, if that is longer. In a large
 * mesh more broadcasts are in flight, and for longer.
 */
export const broadcastTimeoutPerPeerMs: Millis = 20;
/** On a new connection, the peer with the higher key waits this long for the other peer to begin the exchange. */
export const greetingMs: Millis = 1_000;
/** The delay between a change and the extra round that spreads it, with jitter. */
export const newsDelayMs: Millis = 100;
/**
 * Spaces out the extra rounds that spread a change. While a large mesh forms, each exchange brings changes and would
 * start a round, although most of these changes are being broadcast already. The longest wait is 1 s with up to 12
 * peers, and grows to 8 s at 100 peers. It is capped because a lost broadcast is repaired hop by hop, and each hop may
 * add this wait.
 */
const newsPacing = { leastMs: 1_000, mostMs: 1_000, mostPerPeerMs: 80 };
const pacedPeersMax = 100;

/** Neighbours compare their states after this time even if neither has changed. */
const agreementMs: Millis = 600_000;

/** A summary with more channels takes about as long to decode as a signature to check, and its sender pays for that. */
const freeChannelsMax = 8;

type Summary = Extract<GossipExchange, { kind: "summary" }>;
type Digest = Extract<GossipExchange, { kind: "digest" }>;
type Difference = Extract<GossipExchange, { kind: "difference" }>;

/** A pseudo channel name in a summary. Its hash covers the hashes of all channels. */
const allChannels = "all";

export class AntiEntropy {
  readonly #relay: Relay;
  readonly #channels: ReadonlyMap<string, StateChannel>;
  /** The neighbours for which the exchange of at least one channel was postponed. */
  readonly #dirty = new Set<GossipNeighbour>();
  /**
   * By neighbour and channel. A tiny digest can ask for a whole state, and the connection reports its backlog too late
   * to stop a burst of them. A reconnection does not refill this budget.
   */
  readonly #answers = new Budgets<string>();
  #roundAt: Millis = never;
  #retryAt: Millis = never;
  /** When to check again a difference that was probably a broadcast in flight. */
  #recheckAt: Millis = never;
  /** When to request data that the owners of channels reported missing. */
  #lackingAt: Millis = never;
  #lackingNotBefore: Millis = 0;
  #newsAt: Millis = never;
  readonly #newsPacing = new Pacing(newsPacing);

  constructor(relay: Relay, channels: ReadonlyMap<string, StateChannel>) {
    this.#relay = relay;
    this.#channels = channels;
  }

  wakeAt(): Millis {
    return Math.min(this.#roundAt, this.#retryAt, this.#newsAt, this.#recheckAt, this.#lackingAt);
  }

  wake(now: Millis): void {
    if (now >= this.#roundAt) {
      this.#roundAt = now + this.#jittered(this.#relay.limits.intervalMs);
      this.#round(now);
    }
    if (now >= this.#newsAt) this.#spreadNews(now);
    if (now >= this.#lackingAt) this.#askForLacking(now);
    if (now >= this.#recheckAt) {
      this.#recheckAt = never;
      this.#round(now);
    }
    if (now >= this.#retryAt) this.#retry(now);
  }

  /**
   * Starts the first exchange with a new neighbour. Only the peer with the lower key begins at once, or both states
   * would be sent twice. The other peer begins after `greetingMs` if nothing has happened by then.
   */
  neighbourUp(now: Millis, neighbour: GossipNeighbour): void {
    if (this.#roundAt === never) this.#roundAt = now + this.#jittered(this.#relay.limits.intervalMs);
    if (this.#relay.self < neighbour.peer) {
      this.#begin(neighbour, this.#hashes());
      return;
    }
    for (const channel of this.#channels.values()) neighbour.dirty.add(channel.name);
    this.#retryLater(neighbour, now + greetingMs);
  }

  neighbourDown(neighbour: GossipNeighbour): void {
    this.#dirty.delete(neighbour);
    for (const channel of this.#channels.values()) channel.answered(neighbour.peer);
    if (this.#relay.sender.neighbours.size === 0) this.#roundAt = never;
  }

  /** A slow neighbour accepts messages again. The deltas that it missed were dropped, so start an exchange. */
  drained(now: Millis, neighbour: GossipNeighbour): void {
    const missed = [...neighbour.dirty];
    neighbour.dirty.clear();
    for (const name of missed) {
      const channel = this.#channels.get(name);
      if (channel) this.#ask(now, neighbour, channel, channel.state.digest(), 1);
    }
  }

  receiveSummary(now: Millis, neighbour: GossipNeighbour, summary: Summary): void {
    if (summary.channels.length > freeChannelsMax)
      this.#relay.accounting.chargeNeighbour(neighbour.peer, signatureCost);
    if (!summary.answer && !this.#mayQuery(now, neighbour)) return;
    neighbour.agreement = undefined;
    const [whole] = summary.channels;
    if (whole?.channel === allChannels) {
      this.#receiveWhole(now, neighbour, whole, summary.answer);
      return;
    }
    const ours: ChannelHash[] = [];
    const differing: StateChannel[] = [];
    for (const { channel: name, hash } of summary.channels) {
      const channel = this.#channels.get(name);
      if (!channel) continue;
      ours.push({ channel: name, hash: channel.hash() });
      if (channel.hash() === hash) {
        neighbour.differsSince.delete(name);
        neighbour.dirty.delete(name);
      } else {
        if (!neighbour.differsSince.has(name)) neighbour.differsSince.set(name, now);
        differing.push(channel);
      }
    }
    if (summary.answer) {
      // This peer began the exchange, so the neighbour sends its digests next, though possibly only later. Do not wait
      // for that if a channel has not had its initial transfer yet.
      for (const channel of differing) if (!channel.hasLearned) this.lacking(now, channel.name);
      return;
    }
    for (const { channel } of ours) neighbour.dirty.delete(channel);
    this.#relay.sender.sendExchange(neighbour, { kind: "summary", channels: ours, answer: true });
    for (const channel of differing)
      if (!neighbour.slow && this.#isInFlight(now, neighbour, channel)) this.#recheckSoon(now);
      else this.#ask(now, neighbour, channel, channel.state.digest(), 1);
  }

  #receiveWhole(now: Millis, neighbour: GossipNeighbour, theirs: ChannelHash, isAnswer: boolean): void {
    if (theirs.hash !== this.#hashOfAll().hash) {
      if (!isAnswer) this.#begin(neighbour, this.#hashes());
      return;
    }
    neighbour.dirty.clear();
    neighbour.agreement = { hash: theirs.hash, at: now };
    neighbour.differsSince.clear();
    if (!isAnswer) this.#relay.sender.sendExchange(neighbour, { kind: "summary", channels: [theirs], answer: true });
  }

  receiveDigest(now: Millis, neighbour: GossipNeighbour, { channel: name, digest, round }: Digest): void {
    const channel = this.#channels.get(name);
    if (!channel) {
      this.#relay.outbox.counts.unknownChannel++;
      return;
    }
    if (!this.#mayQuery(now, neighbour)) return;
    if (bytesEqual(digest, channel.state.digest())) {
      neighbour.differsSince.delete(name);
      this.#relay.sender.sendExchange(neighbour, { kind: "difference", channel: name, payload: undefined, last: true });
      return;
    }
    this.#answer(now, neighbour, channel, digest);
    if (round >= roundsMax) return;
    const query = nextQuery(channel, digest, round);
    if (query) this.#ask(now, neighbour, channel, query, round + 1);
  }

  receiveDifference(now: Millis, neighbour: GossipNeighbour, { channel: name, payload, last }: Difference): void {
    const channel = this.#channels.get(name);
    if (!channel) {
      this.#relay.outbox.counts.unknownChannel++;
      return;
    }
    if (last) {
      channel.answered(neighbour.peer);
      channel.hasLearned = true;
    }
    if (!payload) return;
    this.#relay.accounting.chargeRecords(neighbour.peer, channel.state.screen?.(payload, now) ?? []);
    channel.hashBeforeNews ??= channel.hash();
    this.#newsSoon(now);
    channel.exchangesDelivered++;
    this.#relay.outbox.push({ kind: "deliver", channel: name, source: neighbour.peer, mode: "exchange", payload });
  }

  /** Whether the channel's state probably differs from the neighbour's only because a broadcast is still in flight. */
  #isInFlight(now: Millis, neighbour: GossipNeighbour, channel: StateChannel): boolean {
    const differsSince = neighbour.differsSince.get(channel.name) ?? now;
    const isMoving = now - channel.broadcastAt < calmMs;
    const broadcastWaitMs = Math.max(broadcastTimeoutMs, broadcastTimeoutPerPeerMs * this.#relay.routes.peers);
    return isMoving && channel.hasLearned && now - differsSince < broadcastWaitMs;
  }

  /**
   * Schedules a request for data that the module which owns the channel has reported missing. Only one neighbour is
   * asked, because most neighbours have the data.
   */
  lacking(now: Millis, name: string): void {
    const channel = this.#channels.get(name);
    if (!channel) return;
    channel.isLacking = true;
    if (this.#lackingAt === never)
      this.#lackingAt = Math.max(now + this.#jittered(2 * newsDelayMs), this.#lackingNotBefore);
  }

  #newsSoon(now: Millis): void {
    if (this.#newsAt === never)
      this.#newsAt = Math.max(now + this.#jittered(2 * newsDelayMs), this.#newsPacing.notBefore);
  }

  #hashes(): readonly ChannelHash[] {
    return Array.from(this.#channels.values(), (channel) => ({ channel: channel.name, hash: channel.hash() }));
  }

  #hashOfAll(): ChannelHash {
    const hashes = this.#hashes().map(({ channel, hash }) => `${channel} ${hash}`);
    return { channel: allChannels, hash: digestHash(this.#relay.crypto, utf8Encode(hashes.toSorted().join())) };
  }

  /** Starts an exchange by sending a summary with the hashes in `channels`. */
  #begin(neighbour: GossipNeighbour, channels: readonly ChannelHash[]): void {
    neighbour.dirty.clear();
    this.#dirty.delete(neighbour);
    if (channels.length > 0) this.#relay.sender.sendExchange(neighbour, { kind: "summary", channels, answer: false });
  }

  /**
   * Sends `digest` to request the data that this peer lacks. The request is postponed if enough neighbours are being
   * asked already. It is also postponed if this neighbour is slow: the neighbour would reply with a request of its own,
   * and its connection has no room for that data.
   */
  #ask(now: Millis, neighbour: GossipNeighbour, channel: StateChannel, digest: Uint8Array, round: number): void {
    if (this.#relay.outbox.refusesOversized(channel.name, digest)) return;
    if (neighbour.slow || !channel.mayAsk(now, neighbour.peer)) {
      this.#putOff(now, neighbour, channel);
      return;
    }
    this.#relay.sender.sendExchange(neighbour, { kind: "digest", channel: channel.name, digest, round });
  }

  /** Sends the payloads that the sender of `digest` lacks. Any beyond the limit follow in another exchange. */
  #answer(now: Millis, neighbour: GossipNeighbour, channel: StateChannel, digest: Uint8Array): void {
    const payer = `${neighbour.peer} ${channel.name}`;
    const mustWait = neighbour.slow || this.#answers.isExceeded(now, payer);
    const payloads = mustWait ? [] : channel.state.diff(digest);
    if (mustWait) this.#putOff(now, neighbour, channel);
    const sent: Uint8Array[] = [];
    let bytes = 0;
    for (const payload of payloads) {
      if (payload.length === 0 || this.#relay.outbox.refusesOversized(channel.name, payload)) continue;
      bytes += payload.length;
      if (sent.length > 0 && bytes > this.#relay.limits.exchangeBytesMax) {
        this.#putOff(now, neighbour, channel);
        break;
      }
      sent.push(payload);
      this.#answers.charge(now, payer, payload.length, rates.answers);
    }
    const count = Math.max(sent.length, 1);
    for (let i = 0; i < count; i++) {
      const last = i === count - 1;
      this.#relay.sender.sendExchange(neighbour, { kind: "difference", channel: channel.name, payload: sent[i], last });
    }
  }

  #round(now: Millis): void {
    const whole = this.#hashOfAll();
    for (const neighbour of this.#relay.sender.neighbours.values()) {
      const { agreement } = neighbour;
      if (agreement?.hash !== whole.hash || now - agreement.at >= agreementMs) neighbour.agreement = undefined;
    }
    const open = this.#awake().filter(({ agreement }) => agreement === undefined);
    for (const neighbour of shuffled(this.#relay.random, open).slice(0, fanOut(this.#relay.sender.neighbours.size)))
      this.#begin(neighbour, [whole]);
    if (this.#dirty.size > 0) this.#retryAt = Math.min(this.#retryAt, now + this.#jittered(retryMs));
  }

  /** Starts an extra round if exchanges changed a state since the last call. */
  #spreadNews(now: Millis): void {
    this.#newsAt = never;
    let changed = false;
    for (const channel of this.#channels.values()) {
      if (channel.hashBeforeNews === undefined) continue;
      if (channel.hash() !== channel.hashBeforeNews) changed = true;
      channel.hashBeforeNews = undefined;
    }
    this.#newsPacing.took(now, Math.min(this.#relay.routes.peers, pacedPeersMax));
    if (changed) this.#round(now);
  }

  #askForLacking(now: Millis): void {
    this.#lackingAt = never;
    this.#lackingNotBefore = now + lackingSpacingMs;
    for (const channel of this.#channels.values()) {
      if (!channel.isLacking) continue;
      channel.isLacking = false;
      const [neighbour] = shuffled(this.#relay.random, this.#awake());
      if (neighbour) this.#ask(now, neighbour, channel, channel.state.digest(), 1);
    }
  }

  #awake(): GossipNeighbour[] {
    return [...this.#relay.sender.neighbours.values()].filter((neighbour) => !neighbour.slow);
  }

  #retry(now: Millis): void {
    this.#retryAt = never;
    const due = [...this.#dirty].filter((neighbour) => !neighbour.slow);
    const atOnce = fanOut(this.#relay.sender.neighbours.size);
    for (const neighbour of due.slice(0, atOnce)) {
      if (neighbour.dirty.size > 0) this.#begin(neighbour, this.#hashes());
      else this.#dirty.delete(neighbour);
    }
    if (due.length > atOnce) this.#retryAt = now + this.#jittered(retryMs);
  }

  #recheckSoon(now: Millis): void {
    if (this.#recheckAt !== never) return;
    this.#recheckAt = now + this.#jittered(Math.max(recheckMs, allPairsWaitMs(this.#relay.sender.neighbours.size)));
  }

  #putOff(now: Millis, neighbour: GossipNeighbour, channel: StateChannel): void {
    neighbour.dirty.add(channel.name);
    this.#retryLater(neighbour, now + this.#jittered(retryMs));
  }

  #retryLater(neighbour: GossipNeighbour, at: Millis): void {
    this.#dirty.add(neighbour);
    this.#retryAt = Math.min(this.#retryAt, at);
  }

  #mayQuery(now: Millis, neighbour: GossipNeighbour): boolean {
    if (neighbour.mayQuery(now)) return true;
    this.#relay.accounting.chargeNeighbour(neighbour.peer, signatureCost);
    this.#relay.outbox.report("throttled", "warn", "gossip-throttled", { peer: neighbour.peer });
    return false;
  }

  #jittered(mean: Millis): Millis {
    return mean * (0.75 + 0.5 * randomFraction(this.#relay.random));
  }
}

/**
 * Returns the digest to send in reply to a neighbour's digest, or undefined if there is none. A state with `refine`
 * computes the reply. Any other state replies with its whole digest, and only in round 1.
 */
function nextQuery(channel: StateChannel, digest: Uint8Array, round: number): Uint8Array | undefined {
  if (channel.state.refine) return channel.state.refine(digest);
  return round === 1 ? channel.state.digest() : undefined;
}

/** Returns how many neighbours take part in one round of anti-entropy: about log2 of the number of neighbours. */
export function fanOut(neighbours: number): number {
  return Math.ceil(Math.log2(neighbours + 1));
}
