/** Encodes the values of rules and set elements as bytes: single values, intervals and prefixes. */
import { hostError } from "../error.ts";
import type { Value } from "./rules.ts";
import { encodeRegisterValue, type TypeName, types } from "./types.ts";

export interface Bounds {
  readonly from: Uint8Array;
  /** The inclusive upper bound. Undefined for a single value. */
  readonly to?: Uint8Array;
  /** The netmask, if the interval was given as a prefix. */
  readonly prefixMask?: Uint8Array;
}

export function boundsOf(type: TypeName, value: Value): Bounds {
  if (typeof value === "object")
    return { from: encodeRegisterValue(type, value.from), to: encodeRegisterValue(type, value.to) };
  const slash = typeof value === "string" && type !== "ifname" ? value.indexOf("/") : -1;
  if (slash < 0) return { from: encodeRegisterValue(type, value) };
  const text = value as string;
  const from = encodeRegisterValue(type, text.slice(0, slash));
  const bits = Number(text.slice(slash + 1));
  if (!/^\d+$/.test(text.slice(slash + 1)) || bits > 8 * types[type].bytes)
    throw hostError("HOST_INVALID_ARGUMENT", `${text} is not a valid prefix`, { type });
  if (bits === 8 * from.length) return { from };
  const prefixMask = from.map((_, at) => 0xff00 >> Math.min(8, Math.max(0, bits - 8 * at)));
  return {
    from: from.map((byte, at) => byte & (prefixMask[at] ?? 0)),
    to: from.map((byte, at) => byte | (~(prefixMask[at] ?? 0) & 255)),
    prefixMask,
  };
}

/** Adds 1 or -1 to a big-endian number. Returns undefined if the result would overflow or underflow. */
export function neighbourOf(value: Uint8Array, step: 1 | -1): Uint8Array | undefined {
  const result = Uint8Array.from(value);
  const wrapped = step === 1 ? 0 : 255;
  for (let at = result.length - 1; at >= 0; at--) {
    result[at] = (result[at] as number) + step;
    if (result[at] !== wrapped) return result;
  }
  return undefined;
}
