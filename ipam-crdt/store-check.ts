/**
 * Checks after a launch whether this host's store is current, or was restored from a backup. Before it assigns an
 * address, the router asks up to `askedMax` peers for the records that its ring lacks. A record that this host signed
 * and that its store does not know proves that the store is outdated. The state is then `quarantined` until all records
 * have arrived.
 *
 * One answer from a peer with a ring is enough, once all other asked peers have answered or `stragglersMs` has passed.
 * Without an answer in `timeoutMs` the router continues as `unconfirmed`, and still asks peers that come later. A
 * router that knows no other host does not ask. So the check needs one reachable neighbour that has the newer records.
 *
 * The only host with the newer records may be down, and the check does not wait for it. So a router that was launched
 * with a ring stays *cautious* until every member has answered, asking `askedMax` at a time. A cautious router donates
 * only small, randomly placed blocks
 * (ipam-crdt/README.md#caution-after-a-launch), and takes no addresses from ejected hosts (ipam-crdt/README.md#takeovers).
 *
 * An admin from `weave prepare` with an empty disk asks in the same way, but assigns nothing until it has the other
 * hosts' records (mesh/members/prepared-wait.ts).
 *
 * A router is fenced while a clone with its identity runs. It gives no addresses until the fence is lifted, and then
 * checks its store again.
 */

import type { PeerKey } from "../base/host-id.ts";
import { minOf } from "../base/lists.ts";
import { setLatest } from "../base/maps.ts";
import type { Random } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";

const timeoutMs: Millis = 10_000;
const stragglersMs: Millis = 2_000;
const askedMax = 8;
/**
 * The shortest and the longest pause before a request for records (a question) is repeated. Questions and answers can
 * get lost, and a peer without a ring may have one later.
 */
const pauseMinMs: Millis = 250;
const pauseMaxMs: Millis = 16_000;

export type StoreState = "confirming" | "quarantined" | "unconfirmed" | "confirmed";

/** A late answer still counts if it belongs to one of this many latest repeats of a question. */
const repeatsMax = 8;

/** One part of the answer to the request for records that had the sequence number `number`. */
export interface AnswerPart {
  readonly number: number;
  /** The index of this part within the answer, from 0. */
  readonly part: number;
  readonly more: boolean;
}

/** The received parts of one answer. An answer counts when none is missing. */
interface Parts {
  readonly came: Set<number>;
  count: number | undefined;
}

interface Query {
  /**
   * The answers by the request's sequence number. Each repeated request has a new number, because it carries a newer
   * digest of our ring, so that the parts of its answer differ.
   */
  readonly answers: Map<number, Parts>;
  againAt: Millis;
  pause: Millis;
  answer: "none" | "no-ring" | "ring";
}

export class StoreCheck {
  /** How long any host may take to answer a message. It is added to timeouts. */
  roundTripMs: Millis = 0;
  /** Whether this host is an admin from `weave prepare` that still waits for the other hosts' records. */
  isCatchingUp = false;
  #state: StoreState = "confirmed";
  #fenced = false;
  #wasFenced = false;
  #startedAt: Millis = 0;
  #firstAnswerAt: Millis | undefined;
  /** The last question's number. It starts at random, so that a replayed answer to an earlier launch does not count. */
  #number: number;
  /** The question to each peer; answered ones are kept until the store is confirmed, so that no peer is asked twice. */
  #asked = new Map<PeerKey, Query>();

  /** The peers that have answered since the check last started, even if they are absent now. */
  #answered = new Set<PeerKey>();
  /** The members that have not answered. Undefined once all have answered, or if the ring began with this launch. */
  #awaited: Set<PeerKey> | undefined;
  #wasAlone = false;
  readonly #otherMembers: () => readonly PeerKey[];

  constructor(random: Random, otherMembers: () => readonly PeerKey[]) {
    this.#otherMembers = otherMembers;
    this.#number = random.uint32() >>> 1;
  }

  get state(): StoreState {
    return this.#state;
  }

  /** Whether this host may write records and assign addresses now. */
  get mayGive(): boolean {
    return !this.#fenced && !this.isCatchingUp && this.#isOver;
  }

  get #isOver(): boolean {
    return this.#state === "confirmed" || this.#state === "unconfirmed";
  }

  /** Whether the peer has sent all its records since the check last started. */
  hasAnswered(peer: PeerKey): boolean {
    return this.#answered.has(peer);
  }

  /** Whether some member has not answered yet. That member may own addresses that the store lists as this host's. */
  get isCautious(): boolean {
    return this.#awaited !== undefined && this.#awaited.size > 0;
  }

  /** The members that have not yet answered this host's request for missing records. */
  get awaited(): readonly PeerKey[] {
    return [...(this.#awaited ?? [])];
  }

  /**
   * Whether this host donates only small blocks. It does so until every member has sent its records. If its store knew
   * no other member, it does so for the whole launch: the store may have forgotten all members that could answer.
   */
  get givesSmallBlocks(): boolean {
    return this.#awaited !== undefined;
  }

  /**
   * Starts waiting for the answer of every member, because the ring may lack records that only some members have. Call
   * it after `begin`.
   */
  beCautious(): void {
    this.#wasAlone = this.#otherMembers().length === 0;
    this.#awaited = this.#unanswered();
  }

  /** Updates the awaited members: new members must answer too, and ejected hosts no longer need to. */
  membersChanged(): void {
    this.#awaited &&= this.#unanswered();
  }

  #unanswered(): Set<PeerKey> {
    return new Set(this.#otherMembers().filter((member) => !this.#answered.has(member)));
  }

  /**
   * Whether this launch may have assigned addresses already. If so, a local container may have an address that is free
   * according to a newer record signed with this host's key.
   */
  get mayHaveGiven(): boolean {
    return this.mayGive || this.#wasFenced;
  }

  /** Stops this host from assigning addresses and writing records, because another host uses its identity. */
  fence(): void {
    this.#fenced = true;
    this.#wasFenced = true;
  }

  liftFence(): void {
    this.#fenced = false;
  }

  get isFenced(): boolean {
    return this.#fenced;
  }

  wakeAt(): Millis {
    if (this.#fenced) return never;
    const open = [...this.#asked.values()].filter(({ answer }) => answer !== "ring");
    const again = minOf(open.map(({ againAt }) => againAt));
    if (this.#isOver) return again;
    const last = this.#firstAnswerAt === undefined ? never : this.#firstAnswerAt + this.#stragglersMs;
    return Math.min(this.#startedAt + this.#timeoutMs, last, again);
  }

  begin(now: Millis): void {
    this.#state = "confirming";
    this.#startNewRound(now);
  }

  /**
   * Enters the state `quarantined`. Call this when records of this host arrive that its store does not know.
   * Returns false if the state was `quarantined` already.
   */
  quarantine(now: Millis): boolean {
    if (this.#state === "quarantined") return false;
    const wasAsking = this.#state === "confirming";
    this.#state = "quarantined";
    if (!wasAsking) this.#startNewRound(now);
    this.beCautious();
    return true;
  }

  #startNewRound(now: Millis): void {
    this.#startedAt = now;
    this.#firstAnswerAt = undefined;
    this.#asked = new Map();
    this.#answered = new Set();
  }

  /** The peers to ask now, with the number of the question. */
  queries(
    now: Millis,
    present: ReadonlySet<PeerKey>,
    self: PeerKey,
  ): readonly { readonly to: PeerKey; readonly number: number }[] {
    const toAsk = this.#state === "confirmed" ? this.#awaited : present;
    for (const key of this.#asked.keys()) if (!present.has(key) || !toAsk?.has(key)) this.#asked.delete(key);
    if (this.#fenced || !toAsk) return [];
    const queries: { to: PeerKey; number: number }[] = [];
    let unvisited = this.#asked.size;
    for (const to of toAsk) {
      // Stop early. This method runs after each answer, so walking through all members each time would cost O(members²)
      // for a launch.
      if (unvisited === 0 && this.#asked.size >= askedMax) break;
      if (this.#asked.has(to)) unvisited--;
      if (to === self || !present.has(to)) continue;
      const query = this.#asked.get(to) ?? this.#newQuery(now);
      if (!query || query.answer === "ring" || now < query.againAt) continue;
      this.#asked.set(to, query);
      query.againAt = now + query.pause;
      query.pause = Math.min(2 * query.pause, pauseMaxMs);
      queries.push({ to, number: this.#repeat(query) });
    }
    return queries;
  }

  /** How long to wait for the first answer. It allows extra round trips for the connection and the topology. */
  get #timeoutMs(): Millis {
    return timeoutMs + 3 * this.roundTripMs;
  }

  get #stragglersMs(): Millis {
    return stragglersMs + this.roundTripMs;
  }

  #newQuery(now: Millis): Query | undefined {
    if (this.#asked.size >= askedMax) return undefined;
    return { answers: new Map(), againAt: now, pause: pauseMinMs, answer: "none" };
  }

  #repeat(query: Query): number {
    this.#number++;
    setLatest(query.answers, this.#number, { came: new Set<number>(), count: undefined }, repeatsMax);
    return this.#number;
  }

  /** Records one part of a peer's answer, after its records were merged. A peer without a ring confirms nothing. */
  answered(now: Millis, from: PeerKey, { number, part, more }: AnswerPart, hasRing: boolean): void {
    const asked = this.#asked.get(from);
    const parts = asked?.answers.get(number);
    if (!asked || !parts) return;
    parts.came.add(part);
    if (!more) parts.count = part + 1;
    if (parts.came.size !== parts.count) return;
    asked.answer = hasRing ? "ring" : "no-ring";
    this.#answered.add(from);
    this.#awaited?.delete(from);
    if (hasRing) this.#firstAnswerAt ??= now;
  }

  /** Ends the check when enough peers have answered or the time is up. Returns true if the state changed. */
  advance(now: Millis): boolean {
    if (this.#fenced) return false;
    const before = this.#state;
    const answered = this.#firstAnswerAt !== undefined;
    if (this.#state === "unconfirmed") {
      if (answered) this.#state = "confirmed";
    } else if (!this.#isOver) {
      const waits = [...this.#asked.values()].some(({ answer }) => answer === "none");
      if (answered && (!waits || now >= (this.#firstAnswerAt as Millis) + this.#stragglersMs))
        this.#state = "confirmed";
      else if (now >= this.#startedAt + this.#timeoutMs) this.#state = answered ? "confirmed" : "unconfirmed";
    }
    if (this.mayGive && this.#awaited?.size === 0 && !this.#wasAlone) this.#awaited = undefined;
    return this.#state !== before;
  }
}
