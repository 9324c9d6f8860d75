/**
 * The registers of nftables (nf_tables.h, NFT_REG_*) while a rule looks at a packet of which we know only a part. Each bit is known
 * or not, so a comparison may have no answer.
 */

export type Match = "yes" | "no" | "maybe";

export const not = (match: Match): Match => (match === "yes" ? "no" : match === "no" ? "yes" : "maybe");

/** A partly known value: the bits in `known` (default: all), or only that it does not begin with `never`. */
export type Field = { readonly value: Uint8Array; readonly known?: Uint8Array } | { readonly never: Uint8Array };

const bytesOfAll = 64;

export class Registers {
  /** Unknown bits are 0. */
  readonly #value = new Uint8Array(bytesOfAll);
  readonly #known = new Uint8Array(bytesOfAll);
  readonly #never = new Map<number, Uint8Array>();

  /** Undefined: a value of which nothing is known, and not even its length. */
  load(register: number | undefined, field: Field | undefined): void {
    const start = offsetOf(register);
    // Parts of a concatenation are loaded in their sequence, so this takes away nothing that counts.
    this.#known.fill(0, start);
    this.#value.fill(0, start);
    for (const at of this.#never.keys()) if (at >= start) this.#never.delete(at);
    if (field === undefined) return;
    if ("never" in field) this.#never.set(start, field.never);
    else
      for (const [at, byte] of field.value.entries()) {
        const known = field.known?.[at] ?? (field.known === undefined ? 255 : 0);
        if (start + at >= bytesOfAll) return;
        this.#known[start + at] = known;
        this.#value[start + at] = byte & known;
      }
  }

  /** `(source & mask) ^ xor`, to another register or the same. */
  mask(source: number | undefined, target: number | undefined, mask: Uint8Array, xor: Uint8Array): void {
    const start = offsetOf(source);
    const value = mask.map((bits, at) => ((this.#value[start + at] ?? 0) & bits) ^ (xor[at] ?? 0));
    this.load(target, { value, known: mask.map((bits, at) => (this.#known[start + at] ?? 0) | (~bits & 255)) });
  }

  /** Whether the value is between `from` and `to`, inclusive. `skip`: the bytes of the key before this part of it. */
  isWithin(register: number | undefined, from: Uint8Array, to: Uint8Array, skip = 0): Match {
    const start = offsetOf(register) + skip;
    const known = this.#known.subarray(start, start + from.length);
    const low = this.#value.subarray(start, start + from.length);
    if (low.length < from.length) return "maybe";
    if (Buffer.compare(from, to) === 0) {
      const never = this.#never.get(start);
      if (never?.every((byte, at) => byte === from[at])) return "no";
      if (low.some((byte, at) => ((byte ^ (from[at] ?? 0)) & (known[at] ?? 0)) !== 0)) return "no";
      return known.every((bits) => bits === 255) ? "yes" : "maybe";
    }
    const high = low.map((byte, at) => byte | (~(known[at] ?? 0) & 255));
    if (Buffer.compare(high, from) < 0 || Buffer.compare(low, to) > 0) return "no";
    return Buffer.compare(low, from) >= 0 && Buffer.compare(high, to) <= 0 ? "yes" : "maybe";
  }
}

/** In bytes: there are 4 registers of 16 bytes from number 1 on, which are the same as 16 of 4 bytes from number 8 on. */
function offsetOf(register = 1): number {
  return register < 8 ? (register - 1) * 16 : (register - 8) * 4;
}
