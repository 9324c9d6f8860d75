/** The framing of DNS over TCP: each message is preceded by its length in two bytes (RFC 1035, 4.2.2). */
import { ByteQueue } from "../../base/byte-queue.ts";

export function framed(message: Uint8Array): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
}

export class DnsFrameReader {
  readonly #unread = new ByteQueue();

  /**
   * Appends received bytes, and yields the messages that are now complete. It is a generator because an array of tiny
   * messages would take 50 times as much memory as their bytes.
   */
  *take(data: Buffer): Generator<Buffer> {
    this.#unread.push(data);
    while (this.#unread.length >= 2) {
      const length = this.#unread.peekNumber(2);
      if (this.#unread.length < 2 + length) break;
      const { buffer, byteOffset } = this.#unread.take(2 + length);
      yield Buffer.from(buffer, byteOffset + 2, length);
    }
  }
}
