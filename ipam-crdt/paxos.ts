/**
 * Single-decree Paxos (Lamport, "Paxos made simple", 2001): instance 0 decides first boot, instance n the membership vote n.
 *
 * `Acceptors` is the durable half: a promise or an acceptance is persisted in the step that answers it, hence before
 * the answer leaves. `Proposal` is one attempt of one proposer; it may be forgotten at any time. Invariant: once a
 * quorum has accepted a value in some ballot, every later proposal finds it in one of its promises and proposes it again.
 * That needs quorums that overlap: the callers say how large one is, and an acceptor answers only the proposers that it may.
 *
 * `Paxos` runs one proposal at a time, to the peers that the caller invites. A proposal that finds no quorum in
 * `attemptMs` fails. The caller tries again after a random pause, so that two proposers do not overtake each other for ever.
 */

import type { PeerKey } from "../base/host-id.ts";
import type { DurableState } from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import type { Outbox } from "./outbox.ts";
import {
  type Ballot,
  decodeAcceptor,
  encodeAcceptor,
  hex8,
  type KnownMessage,
  type Message,
  roundMax,
  type StoredAcceptor,
} from "./wire.ts";

export type PromiseMessage = Extract<Message, { readonly kind: "promise" }>;

const acceptorPrefix = "ipam/acceptor/";
const nothing: StoredAcceptor = { promised: undefined, accepted: undefined };

function compareBallots(a: Ballot, b: Ballot): number {
  return a.round - b.round || (a.proposer < b.proposer ? -1 : a.proposer > b.proposer ? 1 : 0);
}

export class Acceptors {
  readonly #outbox: Outbox;
  readonly #states = new Map<number, StoredAcceptor>();

  constructor(outbox: Outbox, durable: DurableState) {
    this.#outbox = outbox;
    for (const key of durable.keys(acceptorPrefix)) {
      const stored = decodeAcceptor(durable.get(key) ?? new Uint8Array(0));
      if (stored.ok) this.#states.set(Number.parseInt(key.slice(acceptorPrefix.length), 16), stored.value);
    }
  }

  at(instance: number): StoredAcceptor {
    return this.#states.get(instance) ?? nothing;
  }

  /** Promises to reject older ballots. Returns the previous state, or the higher ballot that prevents the promise. */
  prepare(instance: number, ballot: Ballot): StoredAcceptor | { readonly refusedBy: Ballot } {
    const state = this.at(instance);
    if (state.promised && compareBallots(ballot, state.promised) < 0) return { refusedBy: state.promised };
    this.#store(instance, { ...state, promised: ballot });
    return state;
  }

  /** Accepts unless something newer was promised, which is then returned. */
  accept(instance: number, ballot: Ballot, value: Uint8Array): Ballot | undefined {
    const { promised } = this.at(instance);
    if (promised && compareBallots(ballot, promised) < 0) return promised;
    this.#store(instance, { promised: ballot, accepted: { ballot, value } });
    return undefined;
  }

  /** The outcome of these instances is known, and we answer no more questions about them. */
  forgetUpTo(instance: number): void {
    for (const known of this.#states.keys()) {
      if (known > instance) continue;
      this.#states.delete(known);
      this.#outbox.persist(acceptorPrefix + hex8(known), undefined);
    }
  }

  #store(instance: number, state: StoredAcceptor): void {
    this.#states.set(instance, state);
    this.#outbox.persist(acceptorPrefix + hex8(instance), encodeAcceptor(state));
  }
}

/** One attempt. Answers for another ballot are ignored; those of one peer count once. */
export class Proposal {
  readonly instance: number;
  readonly ballot: Ballot;
  readonly promises = new Map<PeerKey, PromiseMessage>();
  readonly accepted = new Set<PeerKey>();
  readonly refusals = new Map<PeerKey, string>();
  value: Uint8Array | undefined;
  /** The highest ballot for which an acceptor refused ours. */
  overtakenBy: Ballot | undefined;

  constructor(instance: number, ballot: Ballot) {
    this.instance = instance;
    this.ballot = ballot;
  }

  isFor(instance: number, ballot: Ballot): boolean {
    return instance === this.instance && compareBallots(ballot, this.ballot) === 0;
  }

  /** The value that must be proposed again: the one that an acceptor accepted in the highest ballot. */
  inherited(): Uint8Array | undefined {
    let best: PromiseMessage["accepted"];
    for (const { accepted } of this.promises.values()) {
      if (accepted && (!best || compareBallots(accepted.ballot, best.ballot) > 0)) best = accepted;
    }
    return best?.value;
  }

  refuse(from: PeerKey, reason: string, promised: Ballot | undefined): void {
    this.refusals.set(from, reason);
    if (promised && (!this.overtakenBy || compareBallots(promised, this.overtakenBy) > 0)) this.overtakenBy = promised;
  }
}

const attemptMs: Millis = 3_000;
/** The wait for further promises after a quorum: at first boot each peer that promised gets a share of the range. */
const stragglersMs: Millis = 500;

export interface ProposalPlan {
  readonly instance: number;
  readonly invited: readonly PeerKey[];
  readonly removes: PeerKey | undefined;
  quorum(proposal: Proposal): number;
  /** The value to propose; undefined gives up. */
  build(proposal: Proposal): Uint8Array | undefined;
}

export type PaxosOutcome =
  | { readonly kind: "chosen"; readonly value: Uint8Array; readonly proposal: Proposal }
  | { readonly kind: "failed"; readonly proposal: Proposal };

/** Local facts that an acceptor adds to its answers. */
export interface AcceptorOptions {
  readonly self: PeerKey;
  readonly meshId: () => Uint8Array | undefined;
  /** First boot: peers expected, and the range that the user set. */
  readonly expected: () => number;
  readonly range: PromiseMessage["range"];
}

export class Paxos {
  readonly #acceptors: Acceptors;
  readonly #outbox: Outbox;
  readonly #options: AcceptorOptions;
  #running: { readonly plan: ProposalPlan; readonly proposal: Proposal; readonly deadline: Millis } | undefined;
  #quorumAt: Millis | undefined;
  #roundSeen = 0;

  constructor(acceptors: Acceptors, outbox: Outbox, options: AcceptorOptions) {
    this.#acceptors = acceptors;
    this.#outbox = outbox;
    this.#options = options;
  }

  get running(): Proposal | undefined {
    return this.#running?.proposal;
  }

  wakeAt(): Millis {
    if (!this.#running) return never;
    const { deadline, proposal } = this.#running;
    const waits = this.#quorumAt !== undefined && !proposal.value;
    return waits ? Math.min(deadline, (this.#quorumAt ?? never) + stragglersMs + this.#outbox.roundTripMs) : deadline;
  }

  start(now: Millis, plan: ProposalPlan): void {
    const { instance, invited, removes } = plan;
    const round = 1 + Math.max(this.#roundSeen, this.#acceptors.at(instance).promised?.round ?? 0);
    if (round > roundMax) return;
    const ballot = { round, proposer: this.#options.self };
    this.#running = {
      plan,
      proposal: new Proposal(instance, ballot),
      deadline: now + attemptMs + 3 * this.#outbox.roundTripMs,
    };
    this.#quorumAt = undefined;
    for (const peer of invited) this.#tell(peer, { kind: "prepare", instance, ballot, removes });
  }

  /** The outcome of these instances is known. A proposal for one of them would only wait for its deadline. */
  forgetUpTo(instance: number): void {
    if (this.running && this.running.instance <= instance) this.stop();
    this.#acceptors.forgetUpTo(instance);
  }

  stop(): void {
    this.#running = undefined;
  }

  /** Advances the proposal as far as the answers allow. Returns the outcome once it has ended. */
  advance(now: Millis): PaxosOutcome | undefined {
    if (!this.#running) return undefined;
    const { plan, proposal, deadline } = this.#running;
    if (!proposal.value && !this.#propose(now, plan, proposal)) return this.#end({ kind: "failed", proposal });
    if (proposal.value && proposal.accepted.size >= plan.quorum(proposal)) {
      return this.#end({ kind: "chosen", value: proposal.value, proposal });
    }
    return now >= deadline ? this.#end({ kind: "failed", proposal }) : undefined;
  }

  /** False when there is nothing to propose. */
  #propose(now: Millis, plan: ProposalPlan, proposal: Proposal): boolean {
    if (proposal.promises.size < plan.quorum(proposal)) {
      this.#quorumAt = undefined; // more peers may be present now, so an earlier quorum may be too small
      return true;
    }
    this.#quorumAt ??= now;
    const answered = proposal.promises.size + proposal.refusals.size;
    if (answered < plan.invited.length && now < this.#quorumAt + stragglersMs + this.#outbox.roundTripMs) return true;
    const value = proposal.inherited() ?? plan.build(proposal);
    if (!value) return false;
    proposal.value = value;
    const { instance, ballot } = proposal;
    for (const peer of plan.invited) this.#tell(peer, { kind: "accept", instance, ballot, value });
    return true;
  }

  #end(outcome: PaxosOutcome): PaxosOutcome {
    this.#roundSeen = Math.max(this.#roundSeen, outcome.proposal.overtakenBy?.round ?? 0);
    this.#running = undefined;
    this.#quorumAt = undefined;
    return outcome;
  }

  /** Answers to our proposal. */
  received(from: PeerKey, message: Extract<Message, { readonly kind: "promise" | "accepted" | "refused" }>): void {
    if (!this.#running?.proposal.isFor(message.instance, message.ballot)) return;
    const { plan, proposal } = this.#running;
    if (!plan.invited.includes(from)) return;
    if (message.kind === "promise") proposal.promises.set(from, message);
    else if (message.kind === "refused") proposal.refuse(from, message.reason, message.promised);
    else if (proposal.value) proposal.accepted.add(from);
  }

  /** Answers a ballot as an acceptor. The caller has checked that we may. */
  answer(from: PeerKey, message: Extract<Message, { readonly kind: "prepare" | "accept" }>): void {
    const { instance, ballot } = message;
    this.#roundSeen = Math.max(this.#roundSeen, ballot.round);
    if (message.kind === "prepare") {
      const state = this.#acceptors.prepare(instance, ballot);
      if ("refusedBy" in state) {
        this.refuse(from, message, "promised", state.refusedBy);
        return;
      }
      const expected = this.#options.expected();
      const { accepted } = state;
      const { range } = this.#options;
      this.#tell(from, { kind: "promise", instance, ballot, accepted, expected, range });
    } else {
      const promised = this.#acceptors.accept(instance, ballot, message.value);
      if (promised) {
        this.refuse(from, message, "promised", promised);
        return;
      }
      this.#tell(from, { kind: "accepted", instance, ballot });
    }
  }

  refuse(
    from: PeerKey,
    { instance, ballot }: { readonly instance: number; readonly ballot: Ballot },
    reason: string,
    promised?: Ballot,
  ): void {
    this.#tell(from, { kind: "refused", instance, ballot, promised, reason });
  }

  /** We are our own acceptor and answer at once; the answer counts no sooner than it is durable, as all of a step. */
  #tell(to: PeerKey, message: KnownMessage): void {
    if (to !== this.#options.self) {
      this.#outbox.message(to, this.#options.meshId(), message);
      return;
    }
    if (message.kind === "prepare" || message.kind === "accept") this.answer(to, message);
    else if (message.kind === "promise" || message.kind === "accepted" || message.kind === "refused")
      this.received(to, message);
  }
}
