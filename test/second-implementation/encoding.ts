/** Numbers and protocol buffers, as the texts in docs/design use them. */

export const join = (...parts: readonly (Uint8Array | string)[]): Buffer =>
  Buffer.concat(parts.map((part) => Buffer.from(part)));

export const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(" ", ""), "hex");

export function bigEndian(value: number, bytes: number): Buffer {
  return hex(value.toString(16).padStart(2 * bytes, "0"));
}

/** The bytes behind their length of 4 bytes. */
export function counted(content: Uint8Array | string): Buffer {
  return join(bigEndian(Buffer.byteLength(content), 4), content);
}

/** A field of a protocol buffer. A number is a varint, and all else is length-delimited. */
export function field(number: number, value: number | Uint8Array | string): Buffer {
  if (typeof value === "number") return join(varint(8 * number), varint(value));
  return join(varint(8 * number + 2), varint(Buffer.byteLength(value)), value);
}

export function fixed32Field(number: number, value: number): Buffer {
  return join(varint(8 * number + 5), bigEndian(value, 4).reverse());
}

/** Returns the first length-delimited field with this number. */
export function readField(message: Buffer, wanted: number): Buffer | undefined {
  let at = 0;
  const readVarint = () => {
    let value = 0;
    for (let weight = 1; ; weight *= 128) {
      const byte = message.readUInt8(at++);
      value += (byte % 128) * weight;
      if (byte < 128) return value;
    }
  };
  while (at < message.length) {
    const tag = readVarint();
    const wireType = tag % 8;
    if (wireType === 0) readVarint();
    else if (wireType !== 2) at += wireType === 1 ? 8 : 4;
    else {
      const length = readVarint();
      if (tag >>> 3 === wanted) return message.subarray(at, at + length);
      at += length;
    }
  }
  return undefined;
}

function varint(value: number): Buffer {
  return value < 128 ? Buffer.of(value) : join(Buffer.of(128 + (value % 128)), varint(Math.floor(value / 128)));
}
