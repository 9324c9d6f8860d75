/**
 * Asks hosts whether they have applied versions of records, and answers their questions (docs/design/barrier.md). Each
 * host is followed on its own, so a silent host delays neither the other hosts nor other callers.
 */
import type { RecordVersionView } from "../../api/barrier.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Clock, Millis } from "../../base/time.ts";
import type { AskOptions, HostOutcome } from "../../features/enforcement/deps.ts";
import type { AppliedInput, AppliedOutcome, AppliedOutput, AppliedRequest } from "../../gossip/survey/survey-types.ts";
import { recordsPerQueryMax } from "../../gossip/survey/wire.ts";
import type { OwnAnswers } from "./own-answers.ts";

interface MeshBarrierDeps {
  readonly self: PeerKey;
  readonly clock: Clock;
  readonly own: OwnAnswers;
  readonly present: () => ReadonlySet<PeerKey>;
  /** How long a message to any host and its reply may take. */
  readonly roundTripMs: () => Millis;
  readonly feed: (input: AppliedInput) => void;
}

interface Wait extends Pick<AskOptions, "signal" | "onOutcome"> {
  /** After this time, no question is repeated. */
  readonly deadline: Millis;
  readonly pauseMsMax: Millis;
}

/** How long to wait for an answer, in addition to the round trip. */
const answerMsMax: Millis = 2_000;
/** The pause before a question is repeated. It doubles each time. */
const pauseMs = { first: 25, max: 500 } as const;
/** The average time between two questions of one call. Each costs a signature, so a large mesh is asked gradually. */
const spacingMs: Millis = 2;

const silent: HostOutcome = { state: "pending", reasons: ["its router has not responded"], cause: "silent" };
const unfinished: HostOutcome = { state: "pending", reasons: ["timed out before all records were checked"] };

export class MeshBarrier {
  readonly #deps: MeshBarrierDeps;
  /** The receivers of answers, by the id of the open question. */
  readonly #receivers = new Map<number, (outcome: AppliedOutcome) => void>();
  #lastId = 0;

  constructor(deps: MeshBarrierDeps) {
    this.#deps = deps;
  }

  /**
   * Asks each host until it is no longer pending, or until `timeoutMs` have passed. With 0, each host is asked once. The
   * last answer is awaited for up to 2 s more. Returns the outcomes in the order of `hosts`, and never rejects.
   *
   * An outcome is the host's own claim. So store a change before this call, and do not undo it because of the result.
   */
  ask(
    hosts: readonly PeerKey[],
    records: readonly RecordVersionView[],
    timeoutMs: Millis,
    { kind: restriction, isComplete, ...options }: AskOptions = {},
  ): Promise<readonly HostOutcome[]> {
    const { clock } = this.#deps;
    const roundMs = spacingMs * hosts.length;
    const wait = { deadline: clock.now() + timeoutMs, pauseMsMax: Math.max(pauseMs.max, roundMs), ...options };
    // Even without records one question is sent, which tells whether the host answers and has no failure.
    const pages = Array.from({ length: Math.ceil(records.length / recordsPerQueryMax) || 1 }, (_, page) =>
      records.slice(page * recordsPerQueryMax, (page + 1) * recordsPerQueryMax),
    );
    const askAll = async (host: PeerKey): Promise<HostOutcome> => {
      const askUntil = Math.max(wait.deadline, clock.now() + answerMsMax);
      for (const page of pages) {
        if (clock.now() > askUntil) return unfinished;
        // Only a host that has all pages has the complete change.
        const request = { records: page, restriction, isComplete: isComplete === true && page === pages.at(-1) };
        const outcome = await this.#follow(host, request, wait);
        if (outcome.state !== "applied") return outcome;
      }
      return { state: "applied", reasons: [] };
    };
    return Promise.all(
      hosts.map(async (host, index) => {
        await clock.sleep(spacingMs * index);
        const outcome = await askAll(host);
        wait.onOutcome?.(host, outcome);
        return outcome;
      }),
    );
  }

  /** Handles an output of the survey machine. */
  take(output: AppliedOutput): void {
    if (output.kind === "applied-received") {
      this.#receivers.get(output.id)?.(output.outcome);
      return;
    }
    const { host, query } = output;
    // The core may already have records whose notices follow this output. Answer after these have been delivered.
    void Promise.resolve().then(() =>
      this.#deps.feed({ kind: "applied", host, query, outcome: this.#deps.own.answer(host, query) }),
    );
  }

  async #follow(host: PeerKey, request: AppliedRequest, wait: Wait): Promise<HostOutcome> {
    const { self, clock, own, present, roundTripMs, feed } = this.#deps;
    const id = ++this.#lastId;
    let outcome = silent;
    let answered = Promise.withResolvers<void>();
    this.#receivers.set(id, (received) => {
      if (outcome.state === "pending") outcome = received;
      answered.resolve();
    });
    for (let pause: Millis = pauseMs.first; outcome.state === "pending"; pause = Math.min(2 * pause, wait.pauseMsMax)) {
      if (host === self) outcome = own.answer(self, request);
      else if (present().has(host)) {
        answered = Promise.withResolvers();
        const cancel = clock.after(answerMsMax + roundTripMs(), answered.resolve);
        feed({ kind: "ask-applied", id, host, ...request });
        await answered.promise;
        cancel();
      } else outcome = { state: "unreachable", reasons: [] };
      if (outcome.state !== "pending" || clock.now() >= wait.deadline || wait.signal?.aborted) break;
      wait.onOutcome?.(host, outcome);
      await clock.sleep(Math.min(pause, wait.deadline - clock.now()));
    }
    this.#receivers.delete(id);
    feed({ kind: "end-applied", id });
    return outcome;
  }
}
