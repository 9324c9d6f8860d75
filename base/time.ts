/** Monotonic time. State machines see milliseconds that only grow; wall time never enters a protocol decision. */

/** Milliseconds on a monotonic clock, with an arbitrary origin. */
export type Millis = number;

/** A deadline that never expires. */
export const never: Millis = Number.POSITIVE_INFINITY;

/** Monotonic time and timers, for code that also runs in virtual time. */
export interface Clock {
  now(): Millis;
  /**
   * Calls `run` once, after `ms`. Returns a function that cancels the call. The timer does not keep the process alive.
   */
  after(ms: Millis, run: () => void): () => void;
  sleep(ms: Millis): Promise<void>;
}
