/**
 * The byte stream between router and datapath process, in both directions. A message is a line of JSON, or a batch of
 * the TCP fallback: a zero byte, the peer's short id and the batch's length (4 bytes each, big-endian), then the batch.
 * native/process/router_socket.cc is the process's side.
 */

export interface Batch {
  readonly peer: number;
  readonly datagrams: Uint8Array;
}

const batchMark = 0;
const headerBytes = 9;
const batchBytesMax = 66_000;
const newline = 10;

export function encodeBatch({ peer, datagrams }: Batch): Uint8Array {
  const bytes = Buffer.allocUnsafe(headerBytes + datagrams.length);
  bytes[0] = batchMark;
  bytes.writeUInt32BE(peer, 1);
  bytes.writeUInt32BE(datagrams.length, 5);
  bytes.set(datagrams, headerBytes);
  return bytes;
}

export class MessageReader {
  readonly #lineBytesMax: number;
  /** The parts of an unfinished line. */
  #line: Buffer[] = [];
  #lineBytes = 0;
  /** Bytes that are not read yet. */
  #rest: Buffer = Buffer.alloc(0);

  constructor(lineBytesMax: number) {
    this.#lineBytesMax = lineBytesMax;
  }

  push(chunk: Buffer): void {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
  }

  /**
   * Returns the next message: a line of JSON, or a batch of datagrams.
   * @returns undefined until a message is complete
   * @throws RangeError for a message that is too long
   */
  next(): string | Batch | undefined {
    if (this.#rest.length === 0) return undefined;
    return this.#lineBytes === 0 && this.#rest[0] === batchMark ? this.#nextBatch() : this.#nextLine();
  }

  #nextBatch() {
    if (this.#rest.length < headerBytes) return undefined;
    const length = this.#rest.readUInt32BE(5);
    if (length > batchBytesMax) throw new RangeError("a batch of datagrams is too long");
    if (this.#rest.length < headerBytes + length) return undefined;
    return { peer: this.#take(headerBytes).readUInt32BE(1), datagrams: this.#take(length) };
  }

  #nextLine() {
    const end = this.#rest.indexOf(newline);
    const part = this.#take(end < 0 ? this.#rest.length : end + 1);
    this.#line.push(part);
    this.#lineBytes += part.length;
    if (this.#lineBytes > this.#lineBytesMax) throw new RangeError("a line is too long");
    if (end < 0) return undefined;
    const line = Buffer.concat(this.#line).toString("utf8", 0, this.#lineBytes - 1);
    this.#line = [];
    this.#lineBytes = 0;
    return line;
  }

  #take(length: number) {
    const taken = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return taken;
  }
}
