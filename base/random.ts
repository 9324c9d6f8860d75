/**
 * Injected randomness. State machines draw from a `Random`. The router backs it with the kernel's generator, and
 * simulations with `seededRandom`, so that a seed replays a run.
 */

export interface Random {
  /** Returns `length` random bytes. */
  bytes(length: number): Uint8Array;
  /** Returns a uniformly distributed integer in [0, 2^32). */
  uint32(): number;
}

/** Returns a uniformly distributed integer in [0, bound), for 0 < bound <= 2^32, without modulo bias. */
export function randomBelow(random: Random, bound: number): number {
  const limit = 2 ** 32 - (2 ** 32 % bound);
  for (;;) {
    const drawn = random.uint32();
    if (drawn < limit) return drawn % bound;
  }
}

/** Returns a uniformly distributed number in [0, 1). */
export function randomFraction(random: Random): number {
  return random.uint32() / 2 ** 32;
}

/** Returns a shuffled copy of the items (Fisher-Yates). */
export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i--) {
    const j = randomBelow(random, i + 1);
    const held = result[i] as T;
    result[i] = result[j] as T;
    result[j] = held;
  }
  return result;
}

/** xoshiro128** (Blackman and Vigna, 2018), seeded through splitmix32. Not for secrets. */
export function seededRandom(seed: number): Random {
  let mixing = seed >>> 0;
  const splitmix = () => {
    mixing = (mixing + 0x9e3779b9) >>> 0;
    let z = mixing;
    z = Math.imul(z ^ (z >>> 16), 0x21f0aaad);
    z = Math.imul(z ^ (z >>> 15), 0x735a2d97);
    return (z ^ (z >>> 15)) >>> 0;
  };
  let s0 = splitmix();
  let s1 = splitmix();
  let s2 = splitmix();
  let s3 = splitmix();
  const rotate = (x: number, by: number) => (x << by) | (x >>> (32 - by));
  const uint32 = () => {
    const result = Math.imul(rotate(Math.imul(s1, 5), 7), 9) >>> 0;
    const shifted = s1 << 9;
    s2 ^= s0;
    s3 ^= s1;
    s1 ^= s2;
    s0 ^= s3;
    s2 ^= shifted;
    s3 = rotate(s3, 11);
    return result;
  };
  return {
    uint32,
    bytes(length) {
      const bytes = new Uint8Array(length);
      for (let i = 0; i < length; i += 4) {
        const word = uint32();
        for (let k = 0; k < 4 && i + k < length; k++) bytes[i + k] = (word >>> (8 * k)) & 0xff;
      }
      return bytes;
    },
  };
}
