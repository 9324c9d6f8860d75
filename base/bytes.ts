/** Compares, joins and formats bytes. All functions use `Uint8Array`; only code that does I/O uses Node's `Buffer`. */
import { failed, ok, type Result } from "./error.ts";

export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Compares message authentication codes or proofs in constant time, so that timing does not show where they differ. */
export function secretsEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.reduce((bits, byte, at) => bits | (byte ^ (b[at] as number)), 0) === 0;
}

/** Compares lexicographically. Returns a negative number if `a` sorts first, zero if equal, and else a positive one. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  return joinBytes(parts);
}

/** Like `concatBytes`, for a list of any length. */
export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    joined.set(part, offset);
    offset += part.length;
  }
  return joined;
}

/** Copies to a plain Uint8Array. Codec libraries return a Buffer, whose `slice` would share memory. */
export function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** Calls `decode`, and turns an exception into a failed result. Only this function catches protobuf's exceptions. */
export function decodeSafely<T>(bytes: Uint8Array, decode: (bytes: Uint8Array) => T, reason = "malformed"): Result<T> {
  try {
    return ok(decode(bytes));
  } catch {
    return failed(reason);
  }
}

/** Returns the bytes as lower-case hex. */
export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

/**
 * Decodes hex. Returns undefined unless `text` is an even number of hex digits. `Uint8Array.fromHex` would take three
 * times as long for a key.
 */
export function fromHex(text: string): Uint8Array | undefined {
  if (text.length % 2 !== 0 || !/^[0-9a-fA-F]*$/.test(text)) return undefined;
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = 16 * hexDigitAt(text, 2 * i) + hexDigitAt(text, 2 * i + 1);
  return bytes;
}

function hexDigitAt(text: string, at: number): number {
  const code = text.charCodeAt(at);
  // The low four bits of the character codes of `a` and `A` are 1, so a letter's value is these bits plus 9.
  return (code & 15) + (code > 0x39 ? 9 : 0);
}

/** Every JavaScript runtime has TextEncoder, but this folder is type-checked without any runtime's declarations. */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
const encoder = new TextEncoder();

export function utf8Encode(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Returns the text that has one character for each byte (ISO 8859-1). */
export function latin1Decode(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

/** Returns the 32-bit FNV-1a hash of the text's UTF-16 units. Never use it where an attacker may seek collisions. */
export function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
