/**
 * Membership of meshes that are not closed (ring-admin.ts): votes that remove peers and change the list of voters. Vote n is instance n of Paxos among the voters that decision n - 1
 * names, so the majorities of one vote always overlap. The heir of a removed peer takes over its addresses with the decision.
 *
 * A user proposes with `weave host rm`. By itself the clerk, which is the present voter of the lowest key, proposes to add
 * owners that do not vote and to drop voters that are gone and own nothing. A voter answers for the next vote only, while
 * its own store is confirmed, and not against a peer that it sees.
 */
import type { PeerKey } from "../base/host-id.ts";
import { type Random, randomBelow } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import type { Outbox } from "./outbox.ts";
import type { Paxos, PaxosOutcome } from "./paxos.ts";
import { sizeOf } from "./range.ts";
import { type Decision, decodeContent, encodeContent, ownerId, votersMax } from "./record.ts";
import type { Replica } from "./replica.ts";
import type { Voters } from "./ring.ts";
import type { Message } from "./wire.ts";

/** The request checks the host, so its neighbours drop a dead one within 10 s. */
const ifGone = "If it runs, stop it first; if it is gone for good, try again in 15 s";
const clerkEveryMs: Millis = 5_000;
/** A removal that found no majority by then is given up. */
const removalMs: Millis = 15_000;
const removalsMax = 64;
/** Owners that a decision names: a vote's value has room for them. The usage records of others are written again. */
const ownersMax = 4_096;
const closed = ["IPAM_CLOSED_MESH", "the admins decide about members of this mesh: use `weave host rm`"] as const;
const noVote = "this router has no vote: run it on a host that has owned addresses for a while";

interface Removal {
  readonly request: number;
  readonly peer: PeerKey;
  readonly deadline: Millis;
  /** Addresses that it owned when we last looked before the decision. */
  owned: number;
  reason: string;
}

/** Takes the addresses of a peer that was removed by the decision of this number. */
type TakeOver = (now: Millis, removed: PeerKey, number: number) => void;

export class MembershipVote {
  readonly #replica: Replica;
  readonly #paxos: Paxos;
  readonly #outbox: Outbox;
  readonly #random: Random;
  readonly #takeOver: TakeOver;
  #removals: Removal[] = [];
  #clerkAt: Millis = 0;
  #mayVote = false;
  #attemptAt: Millis = 0;
  #present: ReadonlySet<PeerKey> = new Set();

  constructor(replica: Replica, paxos: Paxos, outbox: Outbox, random: Random, takeOver: TakeOver) {
    this.#replica = replica;
    this.#paxos = paxos;
    this.#outbox = outbox;
    this.#random = random;
    this.#takeOver = takeOver;
  }

  wakeAt(): Millis {
    if (!this.#replica.ring || this.#isClosed) return never;
    const removal = Math.min(...this.#removals.map((pending) => pending.deadline));
    if (this.#paxos.running || !this.#mayVote) return removal;
    if (this.#removals.length > 0) return Math.min(removal, this.#attemptAt);
    return this.#isClerk() ? this.#clerkAt : never;
  }

  setPresent(present: ReadonlySet<PeerKey>): void {
    this.#present = present;
  }

  /** `weave host rm`. Replies when the peer is removed, or with the reason why not. */
  remove(now: Millis, request: number, peer: PeerKey, force: boolean): void {
    const refused = this.#refusal(peer, force);
    if (refused) {
      this.#refuse(request, ...refused);
      return;
    }
    const owned = this.#ownedBy(peer);
    if (force && !this.#isRemoved(peer)) {
      this.#force(now, request, peer, owned);
      return;
    }
    if (this.#removals.length >= removalsMax) {
      this.#refuse(request, "IPAM_BUSY", "too many removals are under way; try again");
      return;
    }
    this.#removals.push({ request, peer, deadline: now + removalMs + 2 * this.#outbox.roundTripMs, owned, reason: "" });
    this.#attemptAt = now;
  }

  get #isClosed(): boolean {
    return this.#replica.authority.isClosed();
  }

  #refusal(peer: PeerKey, force: boolean): readonly [string, string] | undefined {
    if (this.#isClosed) return closed;
    if (!this.#replica.ring) return ["IPAM_NO_RING", "no ring exists yet, so no peer owns addresses"];
    if (peer === this.#replica.identity.key) {
      return ["IPAM_REMOVE_SELF", "a router cannot remove itself: use `weave reset`"];
    }
    if (this.#present.has(peer) && !force) {
      return ["IPAM_PEER_SEEN", `the peer still counts as connected. ${ifGone}`];
    }
    if (force && !this.#votes(this.#replica.identity.key)) {
      return ["IPAM_NO_VOTER", noVote];
    }
    return undefined;
  }

  cancel(request: number): void {
    this.#removals = this.#removals.filter((removal) => removal.request !== request);
  }

  pending(): readonly number[] {
    return this.#removals.map((removal) => removal.request);
  }

  #force(now: Millis, request: number, peer: PeerKey, owned: number): void {
    const number = this.#nextNumber();
    this.#record(now, number, { ...this.#decisionOn(peer), forced: true });
    if (this.#nextNumber() === number) {
      this.#refuse(request, "IPAM_BUSY", "the decision could not be recorded; try again");
      return;
    }
    this.#outbox.event("warn", "peer-removed-by-force", { peer, addresses: owned });
    this.#outbox.reply(request, { ok: true, takenOver: owned });
  }

  /** Makes the proposals that are due. `mayVote` is true once our own record is confirmed. */
  advance(now: Millis, mayVote: boolean): void {
    if (this.#isClosed) {
      for (const { request } of this.#removals) this.#refuse(request, ...closed);
      this.#removals = [];
      return;
    }
    this.#mayVote = mayVote;
    this.#paxos.forgetUpTo(this.#nextNumber() - 1);
    this.#settleRemovals(now);
    if (!mayVote || this.#paxos.running) return;
    const [removal] = this.#removals;
    if (removal && now >= this.#attemptAt) {
      this.#proposeRemoval(now, removal);
      return;
    }
    if (!removal && now >= this.#clerkAt && this.#isClerk()) this.#proposeVoters(now);
  }

  /** Until our store is confirmed, we may not know which addresses the peer owns, or which we own. */
  #settleRemovals(now: Millis): void {
    const open: Removal[] = [];
    for (const removal of this.#removals) {
      const { request, peer, owned } = removal;
      if (this.#mayVote && this.#isRemoved(peer)) this.#outbox.reply(request, { ok: true, takenOver: owned });
      else if (this.#mayVote && this.#neverVotes) this.#refuse(request, "IPAM_NO_VOTER", noVote);
      else if (now >= removal.deadline) this.#giveUp(removal);
      else open.push(removal);
    }
    this.#removals = open;
  }

  /** We neither vote nor own addresses, which would soon give us a vote: no voter answers our proposals. */
  get #neverVotes(): boolean {
    const self = this.#replica.identity.key;
    return !this.#votes(self) && this.#ownedBy(self) === 0;
  }

  #isRemoved(peer: PeerKey): boolean {
    return this.#ownedBy(peer) === 0 && !this.#votes(peer);
  }

  #giveUp({ request, reason }: Removal): void {
    if (reason === "seen") {
      this.#refuse(request, "IPAM_PEER_SEEN", `another peer still reaches it. ${ifGone}`);
    } else if (!this.#votes(this.#replica.identity.key)) {
      this.#refuse(request, "IPAM_NO_VOTER", noVote);
    } else {
      const { majority } = this.#voters();
      const message = `no majority of voters (${majority}) could be reached: bring them back, or use --force`;
      this.#refuse(request, "IPAM_NO_MAJORITY", message);
    }
  }

  #proposeRemoval(now: Millis, removal: Removal): void {
    removal.owned = Math.max(removal.owned, this.#ownedBy(removal.peer));
    this.#propose(now, this.#decisionOn(removal.peer));
  }

  #proposeVoters(now: Millis): void {
    this.#clerkAt = now + clerkEveryMs;
    const { keys } = this.#voters();
    const owners = [...(this.#replica.ownership?.owned.keys() ?? [])];
    const added = owners
      .filter((key) => this.#present.has(key) && !keys.has(key))
      .slice(0, Math.max(0, votersMax - keys.size));
    const gone = [...keys].find((key) => !this.#present.has(key) && this.#ownedBy(key) === 0);
    if (added.length > 0 || gone) this.#propose(now, this.#decisionOn(gone, added));
  }

  #decisionOn(removed: PeerKey | undefined, added: readonly PeerKey[] = []): Decision {
    return nextDecision(this.#replica, this.#present, new Set([...this.#voters().keys, ...added]), removed);
  }

  #propose(now: Millis, value: Decision): void {
    const voters = this.#voters();
    this.#paxos.start(now, {
      instance: this.#nextNumber(),
      invited: [...voters.keys].filter((key) => this.#present.has(key)),
      removes: value.removed,
      quorum: () => voters.majority,
      build: () => encodeContent(value),
    });
  }

  /** The attempt of a vote ended. */
  ended(now: Millis, outcome: PaxosOutcome): void {
    if (this.#isClosed) return;
    this.#attemptAt = now + 500 + randomBelow(this.#random, 1_500);
    const { proposal } = outcome;
    if (outcome.kind === "chosen") {
      const value = decodeContent(outcome.value);
      if (value?.kind === "decision") this.#record(now, proposal.instance, value);
      const waiting = this.#removals.length;
      this.#settleRemovals(now);
      // The next one at once; the same one again after a pause.
      if (this.#removals.length < waiting) this.#attemptAt = now;
      return;
    }
    const reason = [...proposal.refusals.values()].find((said) => said === "seen") ?? "";
    for (const removal of this.#removals) removal.reason = reason;
  }

  /** Answers a ballot as a voter. A proposer that lacks the newest decisions gets them by anti-entropy. */
  received(from: PeerKey, message: Extract<Message, { readonly kind: "prepare" | "accept" }>, mayVote: boolean): void {
    const { keys } = this.#voters();
    if (!mayVote) this.#paxos.refuse(from, message, "unconfirmed");
    else if (message.instance !== this.#nextNumber()) this.#paxos.refuse(from, message, "outdated");
    else if (this.#isClosed || !keys.has(this.#replica.identity.key) || !keys.has(from))
      this.#paxos.refuse(from, message, "no-voter");
    else if (message.kind === "prepare" && message.removes && this.#present.has(message.removes)) {
      this.#paxos.refuse(from, message, "seen");
    } else this.#paxos.answer(from, message);
  }

  #record(now: Millis, number: number, value: Decision): void {
    if (value.removed && value.heir === this.#replica.identity.key) this.#takeOver(now, value.removed, number);
    this.#replica.write(value, { epoch: number, version: 1 });
  }

  #refuse(request: number, code: string, message: string): void {
    this.#outbox.reply(request, { ok: false, code, message });
  }

  #voters(): Voters {
    return this.#replica.ring?.voters ?? { keys: new Set(), majority: 1 };
  }

  #votes(peer: PeerKey): boolean {
    return this.#voters().keys.has(peer);
  }

  #nextNumber(): number {
    return (this.#replica.ring?.decision.number ?? 0) + 1;
  }

  #ownedBy(peer: PeerKey): number {
    return sizeOf(this.#replica.ownership?.claims.filter(({ owners }) => owners.includes(peer)) ?? []);
  }

  #isClerk(): boolean {
    const { keys } = this.#voters();
    const self = this.#replica.identity.key;
    if (!keys.has(self) || !this.#present.has(self)) return false;
    for (const key of keys) if (key < self && this.#present.has(key)) return false;
    return true;
  }
}

/** The decision that follows the newest one, and removes a peer if one is `removed`. */
export function nextDecision(
  { identity, ownership, ring }: Replica,
  present: ReadonlySet<PeerKey>,
  voters: Set<PeerKey>,
  removed?: PeerKey,
): Decision {
  const owners = new Set([identity.key, ...voters]);
  const claimed = new Set(ownership?.claims.flatMap((claim) => claim.owners) ?? []);
  for (const key of claimed) {
    const hasUsage = ring?.usageOf(key) !== undefined;
    if ((hasUsage || present.has(key)) && owners.size < ownersMax) owners.add(key);
  }
  if (removed) for (const keys of [voters, owners]) keys.delete(removed);
  const { number, value } = ring?.decision ?? { number: 0, value: undefined };
  // Records that a new owner wrote since the last decision stay valid, because it knew that decision.
  const since = (id: string) => (value ? (value.owners.get(id) ?? number) : 0);
  return {
    kind: "decision",
    removed,
    heir: removed && identity.key,
    voters,
    owners: new Map([...owners].map(ownerId).map((id) => [id, since(id)])),
    forced: false,
  };
}
