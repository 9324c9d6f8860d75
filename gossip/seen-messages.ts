/**
 * Remembers which messages were received, so that each is handled once. A message is identified by a hash or signature
 * of all its bytes, so a forged message is never mistaken for an authentic one that is still to come.
 *
 * Only 48 bits of the hash are kept: among the messages that are remembered, two are equal by accident with a
 * probability of 1 in 100,000. An attacker would have to find a collision while the authentic message is in flight.
 *
 * A message is remembered for at least `rememberMs`, or until `generationMax` other messages came after it. Memory: at
 * most twice `generationMax` entries of about 40 bytes. Cost: O(1) per message.
 */
import type { Millis } from "../base/time.ts";

export const generationMax = 32_768;

export class SeenMessages {
  readonly #rememberMs: Millis;
  #recent = new Set<number>();
  #older: ReadonlySet<number> = new Set();
  #recentUntil: Millis = Number.NEGATIVE_INFINITY;

  constructor(rememberMs: Millis) {
    this.#rememberMs = rememberMs;
  }

  get size(): number {
    return this.#recent.size + this.#older.size;
  }

  /** Remembers a message, and returns true if it is new. `hash` identifies it, and must have at least 6 bytes. */
  admit(now: Millis, hash: Uint8Array): boolean {
    if (now >= this.#recentUntil || this.#recent.size >= generationMax) {
      this.#older = this.#recent;
      this.#recent = new Set();
      this.#recentUntil = now + this.#rememberMs;
    }
    const id = numberOf(hash);
    if (this.#recent.has(id) || this.#older.has(id)) return false;
    this.#recent.add(id);
    return true;
  }
}

function numberOf(hash: Uint8Array): number {
  let number = 0;
  for (let at = 0; at < 6; at++) number = 256 * number + (hash[at] as number);
  return number;
}
