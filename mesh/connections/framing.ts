/**
 * Frames on a byte stream: 4 bytes of length (big endian, 1 or more), then the frame. A reader buffers at most one
 * unfinished frame, and refuses a length above its limit as soon as it has read it.
 */
import { concatBytes } from "../../base/bytes.ts";

const headerLength = 4;

/** Encodes each argument as a frame with a length prefix, and returns the frames concatenated. */
export function frame(...contents: readonly Uint8Array[]): Uint8Array {
  const framed = new Uint8Array(contents.reduce((sum, { length }) => sum + headerLength + length, 0));
  let at = 0;
  for (const bytes of contents) {
    const { length } = bytes;
    framed[at] = length >>> 24;
    framed[at + 1] = length >>> 16;
    framed[at + 2] = length >>> 8;
    framed[at + 3] = length;
    framed.set(bytes, at + headerLength);
    at += headerLength + length;
  }
  return framed;
}

export type NextFrame =
  | { readonly kind: "frame"; readonly bytes: Uint8Array }
  | { readonly kind: "more" }
  | { readonly kind: "oversized" };

export class FrameReader {
  #chunks: Uint8Array[] = [];
  #held = 0;

  push(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#chunks.push(bytes);
    this.#held += bytes.length;
  }

  /**
   * Returns the next complete frame of at most `bytesMax` bytes. It is a view of pushed bytes, which must not change.
   */
  next(bytesMax: number): NextFrame {
    if (this.#held < headerLength) return { kind: "more" };
    const length = this.#peekLength();
    if (length === 0 || length > bytesMax) return { kind: "oversized" };
    if (this.#held < headerLength + length) return { kind: "more" };
    const joined = this.#joined();
    const end = headerLength + length;
    this.#chunks = joined.length > end ? [joined.subarray(end)] : [];
    this.#held -= end;
    return { kind: "frame", bytes: joined.subarray(headerLength, end) };
  }

  #peekLength(): number {
    const first = this.#chunks[0] as Uint8Array;
    const header = first.length >= headerLength ? first : this.#joined();
    const [a = 0, b = 0, c = 0, d = 0] = header;
    return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
  }

  #joined(): Uint8Array {
    if (this.#chunks.length > 1) this.#chunks = [concatBytes(...this.#chunks)];
    return this.#chunks[0] as Uint8Array;
  }
}
