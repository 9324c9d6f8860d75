/**
 * A roll call makes every host check all its control connections. A dead host counts as unreachable only when all its
 * neighbours have dropped it, which takes long on idle connections, and other hosts may have failed with it. So the
 * first host that misses an answer starts a roll call (mesh/README.md#pings-and-roll-calls).
 *
 * Pings carry the call from neighbour to neighbour. A host that has forwarded a call ignores further calls for five
 * seconds, and repeats its checks instead. So no member can cause more than three pings on a connection in that time.
 *
 * A bad link raises false alarms without end. So a host starts a call on a suspicion only if there were few calls
 * lately. Every host sees every call, so this budget holds for the whole mesh, whatever its size.
 *
 * Among hosts with many neighbours, a call's own pings can make answers late, which would start the next call. So there
 * a call lasts longer, and only a connection that has timed out starts one.
 */
import { allPairsWaitMs } from "../../base/pacing.ts";
import { type Millis, never } from "../../base/time.ts";

/** The hop limit of a roll call. It ends a call that circles over slow links. */
export const rollCallHopsMax = 12;
const repeatEveryMsMin: Millis = 2_500;
const repeats = 2;
/**
 * For each kind of suspicion, a budget: the suspicion starts a roll call only if there were fewer recent calls than
 * this. `path-died` is weak evidence of a dead host, so it has the lower budget and cannot use up that of `overdue`,
 * which is strong evidence.
 */
const budgets = { "path-died": 5, overdue: 20 } as const;
/** The count of recent roll calls decreases by one in this time. */
const refillMs: Millis = 300_000;

export type Suspicion = keyof typeof budgets;

/** Whether a host has so many neighbours (more than 28) that a mere suspicion does not justify a roll call. */
export function isRollCallCostly(neighbours: number): boolean {
  return allPairsWaitMs(neighbours) > repeatEveryMsMin;
}

export class RollCall {
  begunAt: Millis = -never;
  #repeatAt: Millis = never;
  #repeatEveryMs = repeatEveryMsMin;
  #repeatsLeft = 0;
  /** The time at which the count of recent roll calls is back at zero. */
  #refilledAt: Millis = -never;

  hasBudgetFor(now: Millis, suspicion: Suspicion): boolean {
    return Math.ceil((this.#refilledAt - now) / refillMs) < budgets[suspicion];
  }

  /** Begins a roll call. Returns false if a roll call is already under way. */
  begin(now: Millis, neighbours: number): boolean {
    if (this.#repeatsLeft > 0) return false;
    this.begunAt = now;
    this.#refilledAt = Math.min(Math.max(now, this.#refilledAt) + refillMs, now + budgets.overdue * refillMs);
    this.#repeatsLeft = repeats;
    this.#repeatEveryMs = Math.max(repeatEveryMsMin, allPairsWaitMs(neighbours));
    this.#repeatAt = now + this.#repeatEveryMs;
    return true;
  }

  wakeAt(): Millis {
    return this.#repeatAt;
  }

  /** Returns whether the liveness checks of the current roll call must be repeated now. */
  wake(now: Millis): boolean {
    if (now < this.#repeatAt) return false;
    this.#repeatsLeft--;
    this.#repeatAt = this.#repeatsLeft > 0 ? now + this.#repeatEveryMs : never;
    return true;
  }
}
