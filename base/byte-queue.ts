/** The unread bytes of a stream, for readers of messages that arrive in chunks of any size. */

const noBytes: Uint8Array = new Uint8Array(0);

/**
 * A first-in, first-out queue of bytes. Its time and memory are linear in the number of bytes, even if a peer sends
 * them one at a time: the chunks are copied into one buffer that doubles when it is full. A chunk that arrives in an
 * empty queue is not copied, so the caller must not change it afterwards.
 */
export class ByteQueue {
  /** The unread bytes are those from `#start` up to `#end`. Earlier bytes are never overwritten: callers hold views. */
  #buffer = noBytes;
  #start = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  push(chunk: Uint8Array): void {
    const { length } = this;
    if (length === 0) {
      this.#use(chunk, chunk.length);
      return;
    }
    if (this.#end + chunk.length > this.#buffer.length) {
      const larger = new Uint8Array(2 * length + chunk.length);
      larger.set(this.#buffer.subarray(this.#start, this.#end));
      this.#use(larger, length);
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** Reads the first `count` bytes as an unsigned big-endian number, and leaves them queued. They must have arrived. */
  peekNumber(count: number): number {
    let value = 0;
    for (let at = this.#start; at < this.#start + count; at++) value = 256 * value + (this.#buffer[at] as number);
    return value;
  }

  /** Removes the first `count` bytes, which must have arrived, and returns a view of them that stays valid. */
  take(count: number): Uint8Array {
    const taken = this.#buffer.subarray(this.#start, this.#start + count);
    this.#start += count;
    if (this.length === 0) this.#use(noBytes, 0);
    return taken;
  }

  #use(buffer: Uint8Array, end: number): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = end;
  }
}
