/**
 * Estimates the round-trip time of a path from samples, as TCP does (RFC 6298). All values are 0 before the first
 * sample.
 */
import type { Millis } from "./time.ts";

export class RoundTrip {
  latestMs: Millis = 0;
  #smoothedMs: Millis | undefined;
  #variationMs: Millis = 0;

  sample(ms: Millis): void {
    const before = this.#smoothedMs;
    this.latestMs = ms;
    this.#variationMs = before === undefined ? ms / 2 : (3 * this.#variationMs + Math.abs(before - ms)) / 4;
    this.#smoothedMs = before === undefined ? ms : (7 * before + ms) / 8;
  }

  /** The expected round-trip time. It rises at once and falls slowly, because a queue can fill between two samples. */
  get expectedMs(): Millis {
    return Math.max(this.#smoothedMs ?? 0, this.latestMs);
  }

  /** The time after which an answer is probably lost (RFC 6298's RTO). The caller applies its own minimum. */
  get timeoutMs(): Millis {
    return (this.#smoothedMs ?? 0) + 4 * this.#variationMs;
  }
}
