/**
 * Checks DNS queries, and normalizes them for forwarding. A forwarded query keeps only the header, the question
 * section, and the UDP payload size and DNSSEC OK bit of EDNS (RFC 6891). So equal queries are forwarded as equal bytes
 * and can share a response, and no client receives another client's cookie (RFC 7873).
 */

const headerLength = 12;
const optionsLength = 11;
const labelLengthMax = 63;
const nameBytesMax = 255;
/** The size limit of a query. The longest name plus EDNS with cookies and padding (RFC 8467) needs less than half. */
const queryBytesMax = 1_232;
export const optionsType = 41;
/** The DNSSEC OK bit among the 16 flags of an OPT record (RFC 3225). */
const dnssecOk = 0x8000;

/**
 * Whether a message has exactly one question and no records except an EDNS OPT record. Check this before decoding: the
 * names in other records may be chains of compression pointers, which take a third of a second per message to decode.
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
  const hasOptions = query.readUInt16BE(10) === 1;
  const forwarded = Buffer.from(query.subarray(0, hasOptions ? end + optionsLength : end));
  if (hasOptions) {
    // After the name, the type and the payload size come the extended code and the version, the flags, and the length
    // of the options.
    forwarded.writeUInt16BE(0, end + 5);
    forwarded.writeUInt16BE(query.readUInt16BE(end + 7) & dnssecOk, end + 7);
    forwarded.writeUInt16BE(0, end + 9);
  }
  return forwarded;
}

/** Returns a copy of the response with the transaction id of `query`, so that several clients can share a response. */
export function numberedAs(query: Buffer, response: Uint8Array): Buffer {
  const copy = Buffer.from(response);
  copy.writeUInt16BE(query.readUInt16BE());
  return copy;
}

/**
 * Returns the offset after the first question, which consists of a name, a type and a class. The offset lies beyond the
 * end of the message if the question is invalid.
 */
export function questionEnd(query: Buffer): number {
  let at = headerLength;
  for (let length = query[at]; length !== 0; length = query[at]) {
    // The message is truncated, or has a compression pointer, which is useless in the first name (RFC 1035, 4.1.4).
    if (length === undefined || length > labelLengthMax) return Number.POSITIVE_INFINITY;
    at += 1 + length;
    if (at - headerLength >= nameBytesMax) return Number.POSITIVE_INFINITY;
  }
  return at + 5;
}

/** Returns the queried name in lower case. The query must have passed `isPlainQuery`. */
export function queriedName(query: Buffer): string {
  return labelsOf(query).join(".").toLowerCase();
}

/**
 * Returns the queried name in lower case, or undefined if a label has a character that host names do not have. With a
 * dot inside a label, a name from any zone could otherwise look like a name that an allowlist permits.
 */
export function queriedHostName(query: Buffer): string | undefined {
  const labels = labelsOf(query);
  return /^[\w-]+$/.test(labels.join("")) ? labels.join(".").toLowerCase() : undefined;
}

function labelsOf(query: Buffer): readonly string[] {
  const text = query.toString("latin1");
  const labels: string[] = [];
  for (let at = headerLength, length = query[at]; length; at += 1 + length, length = query[at])
    labels.push(text.slice(at + 1, at + 1 + length));
  return labels;
}
