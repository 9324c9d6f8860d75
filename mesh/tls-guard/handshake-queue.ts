/**
 * Runs the steps of handshakes within a share of the processor's time (mesh/README.md#the-handshake-queue). A step
 * reads what one peer has sent, and includes the mesh's work on it. The queue runs one step in each turn of the event
 * loop, so a DNS query waits for one step at most.
 */
import { cpuUsage } from "node:process";

export interface CpuShare {
  /** The long-term fraction of one processor, between 0 and 1. */
  readonly fraction: number;
  /** The processor time that steps may use without a pause, after the queue was idle. */
  readonly burstMs: number;
}

export const defaultCpuShare: CpuShare = { fraction: 0.15, burstMs: 500 };

/** The longest delay that `setTimeout` supports. Node fires a timer with a longer delay after 1 ms. */
const timerMsMax = 2 ** 31 - 1;

export interface QueuedHandshakeStep {
  /**
   * The lowest number runs first. Older connections have lower numbers, so they finish before their deadline under
   * overload.
   */
  readonly order: number;
  run(): void;
}

export class HandshakeQueue {
  readonly #share: CpuShare;
  readonly #onExhausted: () => void;
  /** The steps that wait to run. The set is bounded: a connection has one step at most, and the mesh limits them. */
  readonly #waiting = new Set<QueuedHandshakeStep>();
  /** A token bucket of processor time. It is negative after a step that took more than was left. */
  #creditMs: number;
  #creditAt = performance.now();
  #isScheduled = false;

  /** `onExhausted` is called whenever the queue pauses because it has used up its share of CPU time. */
  constructor(share: CpuShare, onExhausted: () => void) {
    this.#share = share;
    this.#onExhausted = onExhausted;
    this.#creditMs = share.burstMs;
  }

  /** Queues a step. Does nothing if the step is already waiting. */
  add(step: QueuedHandshakeStep): void {
    this.#waiting.add(step);
    if (!this.#isScheduled) this.#schedule();
  }

  /** Removes a step from the queue, and returns whether it was waiting. */
  delete(step: QueuedHandshakeStep): boolean {
    return this.#waiting.delete(step);
  }

  #schedule(): void {
    this.#isScheduled = this.#waiting.size > 0;
    if (!this.#isScheduled) return;
    const now = performance.now();
    this.#creditMs = Math.min(this.#share.burstMs, this.#creditMs + this.#share.fraction * (now - this.#creditAt));
    this.#creditAt = now;
    if (this.#creditMs < 0) {
      this.#onExhausted();
      const pauseMs = Math.ceil(-this.#creditMs / this.#share.fraction);
      setTimeout(() => this.#schedule(), Math.min(pauseMs, timerMsMax)).unref();
      return;
    }
    let startMs = 0;
    setImmediate(() => {
      startMs = cpuMs();
      this.#takeOldest()?.run();
    });
    // A second callback measures the step, because streams defer some of its work by `process.nextTick`, and Node runs
    // that work between the two callbacks.
    setImmediate(() => {
      this.#creditMs -= cpuMs() - startMs;
      this.#schedule();
    });
  }

  #takeOldest(): QueuedHandshakeStep | undefined {
    let oldest: QueuedHandshakeStep | undefined;
    for (const step of this.#waiting) if (!oldest || step.order < oldest.order) oldest = step;
    if (oldest) this.#waiting.delete(oldest);
    return oldest;
  }
}

/**
 * Returns the process's CPU time. If steps were measured in wall time, a router that was suspended during a step would
 * be charged for the suspension, and the queue would pause for long.
 */
function cpuMs(): number {
  const { user, system } = cpuUsage();
  return (user + system) / 1_000;
}
