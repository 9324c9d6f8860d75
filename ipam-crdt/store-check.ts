/**
 * Checks after a launch whether our store is the newest, or an old copy that was put back. Before it gives an address the
 * router asks up to `askedMax` peers for the records that its ring lacks. A record that we signed and our store does not know
 * proves that the store is old. Then the state is `quarantined` until all records are here.
 *
 * One answer from a peer with a ring is enough, after all others answered too or `stragglersMs` passed. Without an answer in
 * `patienceMs` the router goes on as `unconfirmed`, and still asks peers that come later. A router that knows no other host does not
 * ask. So the check needs one reachable neighbour that has the newer records.
 *
 * The only host that has them may be off, and nothing waits for it. So a router that was launched with a ring stays *cautious*
 * until every member has answered, `askedMax` at a time: it gives addresses only in small, randomly placed blocks (decision 0125),
 * and takes none from ejected hosts (decision 0146).
 *
 * A prepared admin with an empty disk asks in the same way, but gives nothing until it has caught up (mesh/members/prepared-wait.ts).
 *
 * A fenced router, of which a clone runs, gives no addresses until the fence lifts. Then it checks its store again.
 */

import type { PeerKey } from "../base/host-id.ts";
import { setLatest } from "../base/maps.ts";
import type { Random } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";

const patienceMs: Millis = 10_000;
const stragglersMs: Millis = 2_000;
const askedMax = 8;
/** Questions and answers get lost, and a peer without a ring may have one later: repeats come after these pauses. */
const pauseMinMs: Millis = 250;
const pauseMaxMs: Millis = 16_000;

export type StoreState = "confirming" | "quarantined" | "unconfirmed" | "confirmed";

/** Repeats of a question of which late answers still count. */
const repeatsMax = 8;

/** One part of an answer to the question `number`. */
export interface AnswerPart {
  readonly number: number;
  /** Counted from 0. */
  readonly part: number;
  readonly more: boolean;
}

/** The received parts of one answer. An answer counts when none is missing. */
interface Parts {
  readonly came: Set<number>;
  count: number | undefined;
}

interface Question {
  /** By number. Each repeat has its own, because it has a newer digest and is answered in other parts. */
  readonly answers: Map<number, Parts>;
  againAt: Millis;
  pause: Millis;
  answer: "none" | "no-ring" | "ring";
}

export class StoreCheck {
  /** As in `Outbox`. */
  roundTripMs: Millis = 0;
  /** This host is a prepared admin that has not caught up yet. */
  isCatchingUp = false;
  #state: StoreState = "confirmed";
  #fenced = false;
  #wasFenced = false;
  #startedAt: Millis = 0;
  #firstAnswerAt: Millis | undefined;
  /** Begins anywhere at each launch, so that an answer to an earlier launch does not count when it is replayed. */
  #number: number;
  /** The question to each peer; answered ones are kept until the store is confirmed, so that no peer is asked twice. */
  #asked = new Map<PeerKey, Question>();

  /** The peers that answered in this round, also if they are absent now. */
  #answered = new Set<PeerKey>();
  /** The members that have not answered. Undefined: all had, or the store began with this launch. */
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

  /** Own records may be written and addresses given. */
  get mayGive(): boolean {
    return !this.#fenced && !this.isCatchingUp && this.#isOver;
  }

  get #isOver(): boolean {
    return this.#state === "confirmed" || this.#state === "unconfirmed";
  }

  /** Whether the peer has sent all its records in this round. */
  hasAnswered(peer: PeerKey): boolean {
    return this.#answered.has(peer);
  }

  /** A member that has not answered may own addresses that our store calls ours. */
  get isCautious(): boolean {
    return this.#awaited !== undefined && this.#awaited.size > 0;
  }

  /** The members whose answers a cautious router waits for. */
  get awaited(): readonly PeerKey[] {
    return [...(this.#awaited ?? [])];
  }

  /** Also for the whole launch if the store knew no other member: it may have forgotten all that could answer. */
  get givesSmallBlocks(): boolean {
    return this.#awaited !== undefined;
  }

  /** Our ring may lack records that only some members have. Call it after `begin`. */
  beCautious(): void {
    this.#wasAlone = this.#otherMembers().length === 0;
    this.#awaited = this.#unanswered();
  }

  /** We await the answers of new members too, and no longer those of ejected ones. */
  membersChanged(): void {
    this.#awaited &&= this.#unanswered();
  }

  #unanswered(): Set<PeerKey> {
    return new Set(this.#otherMembers().filter((member) => !this.#answered.has(member)));
  }

  /** Whether containers of ours may have addresses that a newer record with our key calls free. */
  get mayHaveGiven(): boolean {
    return this.mayGive || this.#wasFenced;
  }

  /** Another host uses our identity. */
  fence(): void {
    this.#fenced = this.#wasFenced = true;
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
    const again = Math.min(...open.map(({ againAt }) => againAt));
    if (this.#isOver) return again;
    const last = this.#firstAnswerAt === undefined ? never : this.#firstAnswerAt + this.#stragglersMs;
    return Math.min(this.#startedAt + this.#patienceMs, last, again);
  }

  begin(now: Millis): void {
    this.#state = "confirming";
    this.#startNewRound(now);
  }

  /** Call it when records of ours arrive that our store does not know. Returns true the first time. */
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
  questions(
    now: Millis,
    present: ReadonlySet<PeerKey>,
    self: PeerKey,
  ): readonly { readonly to: PeerKey; readonly number: number }[] {
    const toAsk = this.#state === "confirmed" ? this.#awaited : present;
    for (const key of this.#asked.keys()) if (!present.has(key) || !toAsk?.has(key)) this.#asked.delete(key);
    if (this.#fenced || !toAsk) return [];
    const questions: { to: PeerKey; number: number }[] = [];
    let unvisited = this.#asked.size;
    for (const to of toAsk) {
      // Each answer calls this method, so a walk through all members would cost O(members²) for a launch.
      if (unvisited === 0 && this.#asked.size >= askedMax) break;
      if (this.#asked.has(to)) unvisited--;
      if (to === self || !present.has(to)) continue;
      const question = this.#asked.get(to) ?? this.#newQuestion(now);
      if (!question || question.answer === "ring" || now < question.againAt) continue;
      this.#asked.set(to, question);
      question.againAt = now + question.pause;
      question.pause = Math.min(2 * question.pause, pauseMaxMs);
      questions.push({ to, number: this.#repeat(question) });
    }
    return questions;
  }

  /** A connection and the topology come before the first answer. */
  get #patienceMs(): Millis {
    return patienceMs + 3 * this.roundTripMs;
  }

  get #stragglersMs(): Millis {
    return stragglersMs + this.roundTripMs;
  }

  #newQuestion(now: Millis): Question | undefined {
    if (this.#asked.size >= askedMax) return undefined;
    return { answers: new Map(), againAt: now, pause: pauseMinMs, answer: "none" };
  }

  #repeat(question: Question): number {
    this.#number++;
    setLatest(question.answers, this.#number, { came: new Set<number>(), count: undefined }, repeatsMax);
    return this.#number;
  }

  /** Call it after merging a part of an answer. Peers without a ring cannot confirm our store. */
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

  /** Moves on when enough is known. True when the state changed. */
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
      else if (now >= this.#startedAt + this.#patienceMs) this.#state = answered ? "confirmed" : "unconfirmed";
    }
    if (this.mayGive && this.#awaited?.size === 0 && !this.#wasAlone) this.#awaited = undefined;
    return this.#state !== before;
  }
}
