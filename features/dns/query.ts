/**
 * A query as it is forwarded: the header, the question section, and of EDNS the size and whether signatures are wanted (RFC
 * 6891). So equal queries are forwarded as equal bytes and can share a response, and no client gets another client's
 * cookie (RFC 7873).
 */
import { decode, type OptAnswer } from "dns-packet";

const headerLength = 12;
const optionsLength = 11;
const labelLengthMax = 63;
const nameBytesMax = 255;
/** The longest name, and EDNS with cookies and padding (RFC 8467), need less than half of it. */
const queryBytesMax = 1_232;
export const optionsType = 41;

/**
 * Whether a message has one question, and at most the record of EDNS besides. Check this before decoding: the names of other
 * records may be chains of compression pointers, and one message of them takes a third of a second to decode.
 */
export function isPlainQuery(query: Buffer): boolean {
  if (query.length > queryBytesMax) return false;
  const end = questionEnd(query);
  if (end > query.length || query.readUInt16BE(4) !== 1 || query.readUInt32BE(6) !== 0) return false;
  const additionals = query.readUInt16BE(10);
  if (additionals !== 1) return additionals === 0;
  return end + optionsLength <= query.length && query[end] === 0 && query.readUInt16BE(end + 1) === optionsType;
}

/** The query to forward; undefined if the message is not a valid query. */
export function passedOn(query: Buffer): Buffer | undefined {
  if (!isPlainQuery(query)) return undefined;
  const end = questionEnd(query);
  let options: OptAnswer | undefined;
  try {
    options = decode(query).additionals?.find(({ type }) => type === "OPT") as OptAnswer | undefined;
  } catch {
    return undefined;
  }
  const forwarded = Buffer.concat([query.subarray(0, end), Buffer.alloc(options === undefined ? 0 : optionsLength)]);
  forwarded.writeUInt16BE(1, 4);
  forwarded.fill(0, 6, 10);
  forwarded.writeUInt16BE(options === undefined ? 0 : 1, 10);
  if (options !== undefined) {
    forwarded.writeUInt16BE(optionsType, end + 1);
    forwarded.writeUInt16BE(options.udpPayloadSize, end + 3);
    forwarded.writeUInt16BE(options.flag_do ? 0x8000 : 0, end + 7);
  }
  return forwarded;
}

/** The same response with the id of another client's query. */
export function numberedAs(query: Buffer, response: Uint8Array): Buffer {
  const copy = Buffer.from(response);
  copy.writeUInt16BE(query.readUInt16BE());
  return copy;
}

/** Where the first question ends: after its name's labels come type and class. Beyond the message when it is not a valid question. */
export function questionEnd(query: Buffer): number {
  let at = headerLength;
  for (let length = query[at]; length !== 0; length = query[at]) {
    // No more bytes, or a pointer, which a first name has no use for (RFC 1035, 4.1.4).
    if (length === undefined || length > labelLengthMax) return Number.POSITIVE_INFINITY;
    at += 1 + length;
    if (at - headerLength >= nameBytesMax) return Number.POSITIVE_INFINITY;
  }
  return at + 5;
}

/** The name of a plain query's question, in lower case. */
export function queriedName(query: Buffer): string {
  return labelsOf(query).join(".").toLowerCase();
}

/**
 * As `queriedName`. Undefined if a label has other bytes than those of host names. With a dot inside a label, the text of a name in any
 * zone could look like that of a permitted name.
 */
export function queriedHostName(query: Buffer): string | undefined {
  const labels = labelsOf(query);
  return labels.length > 0 && labels.every((label) => /^[\w-]+$/.test(label))
    ? labels.join(".").toLowerCase()
    : undefined;
}

function labelsOf(query: Buffer): readonly string[] {
  const labels: string[] = [];
  for (let at = headerLength, length = query[at]; length; at += 1 + length, length = query[at])
    labels.push(query.toString("latin1", at + 1, at + 1 + length));
  return labels;
}
