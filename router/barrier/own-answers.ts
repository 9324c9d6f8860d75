/**
 * Decides at once whether this host has applied given records.
 *
 * An idle router has applied all records that it has. A router under continuous changes is never idle. So when it is
 * first asked about records that it has, it starts a pass of the local barrier in the background, and remembers the
 * question. Once that pass has ended, a repetition of the question gets its result. All requesters share the passes.
 *
 * Asking the barrier makes it skip the pauses that limit the cost of frequent changes. A hostile member could cause such
 * changes and keep asking, so members that are not admins have a budget for that.
 */
import type { RecordVersionView } from "../../api/barrier.ts";
import { type Barrier, barrierFailureText } from "../../base/barrier.ts";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { setLatest } from "../../base/maps.ts";
import { type RestrictionKind, restrictionKinds } from "../../base/restriction-kinds.ts";
import type { Clock, Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { AppliedOutcome, AppliedRequest } from "../../gossip/survey/survey-types.ts";

interface OwnAnswersDeps {
  readonly barrier: Barrier;
  readonly clock: Pick<Clock, "now">;
  readonly crypto: Pick<Crypto, "sha256">;
  readonly has: (record: RecordVersionView) => boolean;
  /** Whether the requester may skip pauses without a limit. */
  readonly isTrusted: (requester: PeerKey) => boolean;
  readonly present: () => ReadonlySet<PeerKey>;
}

/** How many questions of each requester are remembered. A forgotten question only needs one more pass. */
const rememberedMax = 64;
const passMsMax: Millis = 60_000;
/** How often an untrusted requester may skip pauses: `burst` times at once, and then once in `everyMs`. */
const skips = { burst: 30, everyMs: 5_000 } as const;

export class OwnAnswers {
  readonly #deps: OwnAnswersDeps;
  /** By requester and by the hash of a question: the number of the first pass that covers its records. */
  readonly #passesNeeded = new Map<PeerKey, Map<string, number>>();
  /** The numbers of the latest pass that has begun, and of the latest that has ended in time. */
  readonly #passes = { begun: 0, ended: 0 };
  /** The number of the latest pass that has also found no failure: of a kind of restriction, or of any part. */
  readonly #succeeded = new Map<RestrictionKind | undefined, number>();
  /** By untrusted requester: the time at which its budget of skips is full again. */
  readonly #refilledAt = new Map<PeerKey, Millis>();
  #isPassRunning = false;

  constructor(deps: OwnAnswersDeps) {
    this.#deps = deps;
  }

  /** Call this between two steps of the router's core, when the controllers' inputs match its records. */
  answer(requester: PeerKey, { records, restriction, isComplete }: AppliedRequest): AppliedOutcome {
    const { barrier, has, isTrusted } = this.#deps;
    const missing = records.find((record) => !has(record));
    if (missing !== undefined) {
      const reason = `it has not received the record "${missing.key}", or does not accept its author`;
      return { state: "pending", reasons: [reason], cause: isTrusted(requester) ? "missing-record" : "not-admin" };
    }
    if (isComplete && isTrusted(requester)) barrier.endPauses();
    const busy = this.#findBusy(requester, restriction);
    const failures = barrier.failures(restriction).map(barrierFailureText);
    const needed = busy?.length === 0 ? 0 : this.#passNeeded(requester, records);
    if (failures.length > 0 && needed <= this.#passes.ended) return { state: "failed", reasons: failures };
    // After a pass with a failure, the successful retry may have caused more work, so that pass does not count here.
    if (needed <= (this.#succeeded.get(restriction) ?? 0)) return { state: "applied", reasons: [] };
    // The work in progress may still end the failure. Until then, the requester must not rely on an earlier answer.
    const pending = { state: "pending", ...(failures.length > 0 && { cause: "failing" as const }) } as const;
    if (busy === undefined) return { ...pending, reasons: [] };
    if (!this.#isPassRunning) void this.#runPass();
    return { ...pending, reasons: [...busy.map((name) => `it is still updating ${name}`), ...failures] };
  }

  /** Returns the names of the activities that have work, or undefined if the requester may not skip their pauses now. */
  #findBusy(requester: PeerKey, kind: RestrictionKind | undefined): readonly string[] | undefined {
    const { barrier, clock, isTrusted } = this.#deps;
    if (isTrusted(requester)) return barrier.busy(kind);
    const now = clock.now();
    const refilledAt = Math.max(now, this.#refilledAt.get(requester) ?? now) + skips.everyMs;
    // A running pass shows that the router is busy, so a caller that waits for it spends nothing.
    if (this.#isPassRunning || refilledAt - now > skips.burst * skips.everyMs) return undefined;
    const busy = barrier.busy(kind);
    if (busy.length > 0) this.#refilledAt.set(requester, refilledAt);
    return busy;
  }

  #passNeeded(requester: PeerKey, records: readonly RecordVersionView[]): number {
    const queries = this.#passesNeeded.getOrInsertComputed(requester, () => new Map<string, number>());
    const hash = toHex(this.#deps.crypto.sha256(utf8Encode(JSON.stringify(records))));
    const needed = queries.get(hash) ?? this.#passes.begun + 1;
    setLatest(queries, hash, needed, rememberedMax);
    return needed;
  }

  async #runPass(): Promise<void> {
    this.#isPassRunning = true;
    const pass = ++this.#passes.begun;
    const { barrier } = this.#deps;
    const { pending } = await barrier.settled(passMsMax);
    this.#isPassRunning = false;
    if (pending.length === 0) this.#passes.ended = pass;
    for (const kind of [undefined, ...restrictionKinds])
      if (pending.length + barrier.failures(kind).length === 0) this.#succeeded.set(kind, pass);
    const present = this.#deps.present();
    for (const requester of this.#passesNeeded.keys())
      if (!present.has(requester)) this.#passesNeeded.delete(requester);
    const now = this.#deps.clock.now();
    for (const [requester, at] of this.#refilledAt) if (at <= now) this.#refilledAt.delete(requester);
  }
}
