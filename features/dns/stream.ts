/** Messages on a TCP connection, each after its length in two bytes (RFC 1035, 4.2.2). */

export function framed(message: Uint8Array): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
}

export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);

  /** Yields the messages that are whole now. One at a time, because a list of tiny ones would take 50 times their bytes. */
  *take(data: Buffer): Generator<Buffer> {
    this.#rest = Buffer.concat([this.#rest, data]);
    while (this.#rest.length >= 2) {
      const end = 2 + this.#rest.readUInt16BE();
      if (this.#rest.length < end) break;
      const message = this.#rest.subarray(2, end);
      this.#rest = this.#rest.subarray(end);
      yield message;
    }
  }
}
