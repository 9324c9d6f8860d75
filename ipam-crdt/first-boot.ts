/**
 * Makes the first ring of a mesh: by Paxos (`consensus`), from a list of members (`seed`), or alone (`found`). An
 * `observer` waits for the ring of another host, and so do all in a closed mesh but its founder. Every router takes
 * over the first ring that it meets; that of a mesh that routes only if its options allow it.
 *
 * A quorum is the majority of the largest number of peers that any host expects or sees, without observers. So a router
 * that was launched alone decides alone, when it first needs an address, and two quorums of peers that know of each
 * other overlap. When all expected peers are present, the one with the lowest key proposes at once. With a mere quorum
 * it waits for `quorumPatienceMs`. The others propose later.
 */
import { networkOf } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { type Random, randomBelow } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { decodeGenesis, type Genesis, proposeGenesis, seededGenesis } from "./genesis.ts";
import type { Authority, IpamOptions } from "./ipam-types.ts";
import type { Paxos, Proposal } from "./paxos.ts";
import type { Replica } from "./replica.ts";
import type { Message } from "./wire.ts";

const quorumPatienceMs: Millis = 5_000;
const turnMs: Millis = 2_000;
/** The longest pause between attempts that find no quorum. */
const pauseMaxMs: Millis = 30_000;

export interface Boot {
  readonly quorum: number;
  readonly known: number;
}

export class FirstBoot {
  readonly #crypto: Crypto;
  readonly #authority: Authority;
  readonly #random: Random;
  readonly #options: IpamOptions;
  readonly #paxos: Paxos;
  #present: ReadonlySet<PeerKey>;
  readonly #observers = new Set<PeerKey>();
  /** The number of peers that each acceptor expected in its last promise. */
  #expectedBy: ReadonlyMap<PeerKey, number> = new Map();
  #attemptAt: Millis = never;
  #failures = 0;
  #complete = false;

  constructor(
    { crypto, authority }: Pick<Replica, "crypto" | "authority">,
    random: Random,
    options: IpamOptions,
    paxos: Paxos,
  ) {
    this.#crypto = crypto;
    this.#authority = authority;
    this.#random = random;
    this.#options = options;
    this.#paxos = paxos;
    this.#present = new Set([options.identity.key]);
  }

  /** The ring that needs no other host: of a seed list, or of the founder of a closed mesh. Undefined: neither. */
  immediate(): Genesis | undefined {
    const { init, range, mode, identity } = this.#options;
    if (init.kind === "seed") return seededGenesis(this.#crypto, range, init.peers, mode);
    return init.kind === "found" ? proposeGenesis(this.#crypto, this.#random, range, [identity.key], mode) : undefined;
  }

  alone(range: IpamOptions["range"]): Genesis {
    return proposeGenesis(this.#crypto, this.#random, range, [this.#options.identity.key], this.#options.mode);
  }

  get isObserver(): boolean {
    return this.#options.init.kind === "observer" || this.#authority.isClosed();
  }

  wakeAt(): Millis {
    return this.#paxos.running ? never : this.#attemptAt;
  }

  /** For the status: the quorum of the last attempt, counting only acceptors that are still present. */
  boot(): Boot {
    const said = [...this.#expectedBy].filter(([key]) => this.#present.has(key)).map(([, expected]) => expected);
    return { quorum: majority(Math.max(this.expected(), ...said)), known: this.#candidates().length };
  }

  /** The number of peers that a proposer assumes. */
  expected(): number {
    return Math.max(this.#configured(), this.#candidates().length);
  }

  setPresent(now: Millis, present: ReadonlySet<PeerKey>): void {
    const changed = present.size !== this.#present.size || [...present].some((key) => !this.#present.has(key));
    this.#present = present;
    for (const key of this.#observers) if (!present.has(key)) this.#observers.delete(key);
    if (changed) this.#failures = 0;
    this.#schedule(now);
  }

  /**
   * Answers about first boot show whether a peer only observes. Acceptors learn it as proposers do, by a proposal
   * of their own: until then they count it, which delays and never divides.
   */
  heard(now: Millis, from: PeerKey, message: Message): void {
    if (!("instance" in message) || message.instance !== 0 || !this.#present.has(from)) return;
    const observes = message.kind === "refused" && message.reason === "observer";
    const counts = message.kind !== "refused" || message.reason === "promised";
    if (observes && !this.#observers.has(from)) this.#observers.add(from);
    else if (!counts || !this.#observers.delete(from)) return;
    this.#failures = 0;
    this.#schedule(now);
  }

  /** Proposes when it is time; `needed` when a container waits for an address. */
  advance(now: Millis, needed: boolean): void {
    if (this.#paxos.running) return;
    const alone = this.#configured() === 1 && this.#candidates().length === 1;
    if (!(needed && alone) && now < this.#attemptAt) return;
    // When other peers are present there is a new attempt.
    this.#attemptAt = never;
    if (this.isObserver || this.#candidates().length < majority(this.expected()) || (alone && !needed)) return;
    this.#paxos.start(now, {
      instance: 0,
      invited: [...this.#present],
      removes: undefined,
      quorum: (proposal) => this.#quorumOf(proposal),
      build: (proposal) => this.#build(proposal),
    });
  }

  /** An attempt found no quorum. Other hosts may change their expected count unnoticed, so retry with back-off. */
  failed(now: Millis, proposal: Proposal): void {
    this.#expectedBy = new Map([...proposal.promises].map(([key, { expected }]) => [key, expected]));
    const pause = Math.min(pauseMaxMs, turnMs * 2 ** this.#failures);
    this.#failures = Math.min(this.#failures + 1, 16);
    this.#attemptAt = now + randomBelow(this.#random, pause);
  }

  decode(value: Uint8Array): Genesis | undefined {
    const genesis = decodeGenesis(this.#crypto, value);
    return genesis.ok ? genesis.value : undefined;
  }

  #configured(): number {
    const { init, initialPeerCount } = this.#options;
    return Math.max(1, (init.kind === "consensus" ? init.peers : undefined) ?? initialPeerCount);
  }

  #candidates(): PeerKey[] {
    const candidates = new Set([...this.#present, this.#options.identity.key]);
    return [...candidates].filter((key) => !this.#observers.has(key)).toSorted();
  }

  #schedule(now: Millis): void {
    if (this.isObserver) return;
    const candidates = this.#candidates();
    const complete = candidates.length >= this.#configured() && candidates.length > 1;
    if (candidates.length < majority(this.expected())) this.#attemptAt = never;
    else if (this.#attemptAt === never || (complete && !this.#complete)) {
      const turn = candidates[0] === this.#options.identity.key ? 0 : turnMs + randomBelow(this.#random, turnMs);
      this.#attemptAt = now + turn + (complete ? 0 : quorumPatienceMs);
    }
    this.#complete = complete;
  }

  #quorumOf(proposal: Proposal): number {
    const said = [...proposal.promises.values()].map((promise) => promise.expected);
    return majority(Math.max(this.expected(), ...said));
  }

  #build(proposal: Proposal): Uint8Array {
    const members = [...proposal.promises.keys()];
    const { mode } = this.#options;
    return proposeGenesis(this.#crypto, this.#random, this.#rangeFor(proposal), members, mode).bytes;
  }

  /** A range that a user set takes precedence over a default. */
  #rangeFor(proposal: Proposal): IpamOptions["range"] {
    const { range, rangeExplicit } = this.#options;
    if (rangeExplicit) return range;
    const said = [...proposal.promises.values()].map((promise) => promise.range);
    return said.find((cidr) => cidr && networkOf(cidr) === cidr.address) ?? range;
  }
}

function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}
