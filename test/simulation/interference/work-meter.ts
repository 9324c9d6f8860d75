/**
 * Counts work without a clock, so that a seed costs the same on every machine. A unit is one list element that an array
 * method may visit. Parsing and signatures have rough prices in that unit. Plain `for` loops are not seen.
 */
import type { Crypto } from "../../../crypto/crypto.ts";

const scanningMethods = [
  "includes",
  "indexOf",
  "find",
  "findIndex",
  "some",
  "every",
  "filter",
  "map",
  "flatMap",
  "toSorted",
];
const unitsPerJsonByte = 10;
const unitsPerSignature = 10_000;

/** Runs the synchronous `body`, and calls `charge` before each piece of work in it. */
export function metered(crypto: Crypto, charge: (units: number) => void, body: () => void): void {
  const restorers: (() => void)[] = [];
  const meter = (owner: object, name: string, priceOf: (self: ArrayLike<unknown>, argument: unknown) => number) => {
    const original = Reflect.get(owner, name);
    Reflect.set(owner, name, function (this: ArrayLike<unknown>, ...args: unknown[]) {
      charge(priceOf(this, args[0]));
      return Reflect.apply(original, this, args);
    });
    restorers.push(() => Reflect.set(owner, name, original));
  };
  for (const name of scanningMethods) meter(Array.prototype, name, (list) => list.length);
  meter(JSON, "parse", (_, text) => unitsPerJsonByte * String(text).length);
  for (const name of ["sign", "verify"]) meter(crypto, name, () => unitsPerSignature);
  try {
    body();
  } finally {
    for (const restore of restorers) restore();
  }
}
