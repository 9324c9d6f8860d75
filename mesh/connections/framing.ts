/**
 * Frames on a byte stream: 4 bytes of length (big endian, 1 or more), then the frame. A reader buffers at most one
 * unfinished frame, and refuses a length above its limit as soon as it has read it.
 */
import { ByteQueue } from "../../base/byte-queue.ts";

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
  { readonly kind: "frame"; readonly bytes: Uint8Array } | { readonly kind: "more" } | { readonly kind: "oversized" };

export class FrameReader {
  readonly #unread = new ByteQueue();

  get unreadBytes(): number {
    return this.#unread.length;
  }

  push(bytes: Uint8Array): void {
    this.#unread.push(bytes);
  }

  /**
   * Returns the next complete frame of at most `bytesMax` bytes. It is a view of pushed bytes, which must not change.
   */
  next(bytesMax: number): NextFrame {
    if (this.#unread.length < headerLength) return { kind: "more" };
    const length = this.#unread.peekNumber(headerLength);
    if (length === 0 || length > bytesMax) return { kind: "oversized" };
    if (this.#unread.length < headerLength + length) return { kind: "more" };
    return { kind: "frame", bytes: this.#unread.take(headerLength + length).subarray(headerLength) };
  }
}
