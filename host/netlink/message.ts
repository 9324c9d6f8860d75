/**
 * Writes and reads netlink messages and their attributes. Headers and the numbers of rtnetlink are in host byte order,
 * which is little-endian on all supported architectures. The numbers of nfnetlink are big-endian.
 */

const nlmsghdrBytes = 16;
/** The size of the headers of an nfnetlink message: struct nlmsghdr and struct nfgenmsg. */
export const headerBytes = 20;
const nested = 0x8000;
const typeMask = 0x3fff;

export class MessageWriter {
  #bytes = Buffer.alloc(4_096);
  #length = 0;
  #message = 0;
  /** The number of messages so far. It is also the last message's sequence number, which the kernel's reply repeats. */
  #count = 0;

  /**
   * Begins a message. The attributes that are written next belong to it.
   * @param flags NLM_F_* flags
   * @param header the protocol's own header, which follows struct nlmsghdr
   */
  beginWith(type: number, flags: number, header: ArrayLike<number>): void {
    this.#endMessage();
    const start = this.#take(nlmsghdrBytes + header.length);
    this.#message = start;
    this.#bytes.writeUInt16LE(type, start + 4);
    this.#bytes.writeUInt16LE(flags, start + 6);
    this.#bytes.writeUInt32LE(++this.#count, start + 8);
    this.#bytes.set(header, start + nlmsghdrBytes);
  }

  /** Begins an nfnetlink message. `resource` is the field `res_id` of struct nfgenmsg. */
  begin(type: number, flags: number, family: number, resource = 0): void {
    this.beginWith(type, flags, [family, 0, resource >> 8, resource & 0xff]);
  }

  /** Sets additional NLM_F_* flags on the current message. */
  flag(flags: number): void {
    this.#bytes.writeUInt16LE(this.#bytes.readUInt16LE(this.#message + 6) | flags, this.#message + 6);
  }

  bytes(type: number, value: Uint8Array): void {
    const start = this.#attribute(type, value.length);
    this.#bytes.set(value, start);
  }

  text(type: number, text: string): void {
    const start = this.#attribute(type, Buffer.byteLength(text) + 1);
    this.#bytes.write(text, start);
  }

  u8(type: number, value: number): void {
    const start = this.#attribute(type, 1);
    this.#bytes[start] = value;
  }

  u16(type: number, value: number): void {
    const start = this.#attribute(type, 2);
    this.#bytes.writeUInt16BE(value, start);
  }

  u32(type: number, value: number): void {
    const start = this.#attribute(type, 4);
    this.#bytes.writeUInt32BE(value >>> 0, start);
  }

  /** Writes a 32-bit attribute in host byte order, or nothing if `value` is undefined. */
  hostU32(type: number, value: number | undefined): void {
    if (value === undefined) return;
    const start = this.#attribute(type, 4);
    this.#bytes.writeUInt32LE(value, start);
  }

  /** Writes a big-endian 64-bit attribute. `value` must not exceed 2^53. */
  u64(type: number, value: number): void {
    const start = this.#attribute(type, 8);
    this.#bytes.writeBigUInt64BE(BigInt(value), start);
  }

  /** Writes a nested attribute. The callback `attributes` writes its contents. */
  nest(type: number, attributes: () => void): void {
    const start = this.#attribute(type | nested, 0) - 4;
    attributes();
    const length = this.#length - start;
    if (length > 0xffff) throw new RangeError(`a netlink attribute of ${length} bytes is too long`);
    this.#bytes.writeUInt16LE(length, start);
  }

  /** Finishes the last message, and returns the bytes of all messages. */
  end(): Buffer {
    this.#endMessage();
    return this.#bytes.subarray(0, this.#length);
  }

  #endMessage(): void {
    if (this.#count > 0) this.#bytes.writeUInt32LE(this.#length - this.#message, this.#message);
  }

  /** Writes an attribute's header, and reserves `length` bytes for its value. Returns the offset of the value. */
  #attribute(type: number, length: number): number {
    const start = this.#take(4 + length);
    // Write single bytes for speed: a large transaction has a million attributes, and `writeUInt16LE` checks each call.
    this.#bytes[start] = 4 + length;
    this.#bytes[start + 1] = (4 + length) >> 8;
    this.#bytes[start + 2] = type;
    this.#bytes[start + 3] = type >> 8;
    return start + 4;
  }

  /** Reserves `length` zeroed bytes, padded to a multiple of 4, and returns their offset. */
  #take(length: number): number {
    const start = this.#length;
    this.#length += (length + 3) & ~3;
    if (this.#length > this.#bytes.length) {
      const larger = Buffer.alloc(2 * this.#length);
      this.#bytes.copy(larger);
      this.#bytes = larger;
    }
    return start;
  }
}

export interface NetlinkMessage {
  readonly type: number;
  readonly flags: number;
  /** The sequence number of the request that this message answers. */
  readonly sequence: number;
  readonly family: number;
  /** The bytes after the netlink header. */
  readonly body: Buffer;
  /** The attributes after struct nfgenmsg. Valid only for nfnetlink; for rtnetlink use `attributesOf`. */
  readonly attributes: Attributes;
}

/** Iterates over the netlink messages in a buffer. It stops at a truncated message. */
export function* messagesIn(bytes: Buffer): Generator<NetlinkMessage> {
  for (let at = 0; at + 16 <= bytes.length;) {
    const length = bytes.readUInt32LE(at);
    if (length < 16 || at + length > bytes.length) return;
    yield {
      type: bytes.readUInt16LE(at + 4),
      flags: bytes.readUInt16LE(at + 6),
      sequence: bytes.readUInt32LE(at + 8),
      family: bytes[at + 16] ?? 0,
      body: bytes.subarray(at + 16, at + length),
      attributes: new Attributes(bytes, Math.min(at + headerBytes, at + length), at + length),
    };
    at += (length + 3) & ~3;
  }
}

/** A view of netlink attributes, which finds them by type without copying. Unknown attributes are skipped. */
export class Attributes {
  readonly #bytes: Buffer;
  readonly #start: number;
  readonly #end: number;

  constructor(bytes: Buffer, start: number, end: number) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
  }

  bytes(type: number): Buffer | undefined {
    const at = this.#find(type);
    return at === undefined ? undefined : this.#bytes.subarray(at, this.#endOf(at));
  }

  text(type: number): string | undefined {
    const at = this.#find(type);
    if (at === undefined) return undefined;
    const end = this.#bytes.indexOf(0, at);
    return this.#bytes.toString("utf8", at, end < 0 ? this.#endOf(at) : Math.min(end, this.#endOf(at)));
  }

  /** Reads an attribute as a big-endian number of any width. The result is exact up to 2^53. */
  number(type: number): number | undefined {
    const at = this.#find(type);
    if (at === undefined) return undefined;
    let value = 0;
    for (let index = at; index < this.#endOf(at); index++) value = value * 256 + (this.#bytes[index] as number);
    return value;
  }

  /** Reads a 32-bit attribute in host byte order. */
  hostU32(type: number): number | undefined {
    return this.bytes(type)?.readUInt32LE();
  }

  /** The raw bytes of this view, for an attribute whose value is a struct and not a list of attributes. */
  get whole(): Buffer {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  nested(type: number): Attributes | undefined {
    const at = this.#find(type);
    return at === undefined ? undefined : new Attributes(this.#bytes, at, this.#endOf(at));
  }

  /** Iterates over all attributes regardless of their type, for a nested list. Yields a view of each value. */
  *items(): Generator<Attributes> {
    for (let at = this.#start; at + 4 <= this.#end; at = this.#next(at)) {
      if (this.#bytes.readUInt16LE(at) < 4) return;
      yield new Attributes(this.#bytes, at + 4, this.#endOf(at + 4));
    }
  }

  #find(type: number): number | undefined {
    for (let at = this.#start; at + 4 <= this.#end; at = this.#next(at)) {
      if (this.#bytes.readUInt16LE(at) < 4) return undefined;
      if ((this.#bytes.readUInt16LE(at + 2) & typeMask) === type) return at + 4;
    }
    return undefined;
  }

  #next(at: number): number {
    return at + ((this.#bytes.readUInt16LE(at) + 3) & ~3);
  }

  /** Returns the offset at which an attribute's value ends, given the offset `at` at which the value begins. */
  #endOf(at: number): number {
    return Math.min(at - 4 + this.#bytes.readUInt16LE(at - 4), this.#end);
  }
}
