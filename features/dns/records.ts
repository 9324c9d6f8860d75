/**
 * Finds the resource records of a response (RFC 1035, 4.1.3). It follows no compression pointers, so it is O(bytes) for
 * any message.
 */
import { type Ip, ipFromBytes } from "../../base/ip.ts";
import { maxOf } from "../../base/lists.ts";
import { questionEnd } from "./query.ts";

export interface ResourceRecord {
  readonly type: number;
  /** The offset of its TTL in the message. */
  readonly ttlAt: number;
  readonly data: Buffer;
}

const pointerBits = 0xc0;
/** The bytes between a record's name and its data: type, class, TTL and data length. */
const fixedLength = 10;
/** The length of the record data in bytes, for the record types A (1) and AAAA (28). */
const addressBytes: Readonly<Record<number, number>> = { 1: 4, 28: 16 };

/**
 * Returns the records of all sections in their order. Returns undefined if the message does not have exactly one
 * question, or is truncated within a record's header.
 */
export function recordsIn(response: Buffer): readonly ResourceRecord[] | undefined {
  if (response.readUInt16BE(4) !== 1) return undefined;
  const records: ResourceRecord[] = [];
  for (let at = questionEnd(response); at < response.length;) {
    let length = response[at];
    for (; length && length < pointerBits; length = response[at]) at += 1 + length;
    at += length ? 2 : 1;
    const dataAt = at + fixedLength;
    if (dataAt > response.length) return undefined;
    const end = dataAt + response.readUInt16BE(at + 8);
    records.push({ type: response.readUInt16BE(at), ttlAt: at + 4, data: response.subarray(dataAt, end) });
    at = end;
  }
  return records;
}

/**
 * Returns the addresses in the answer section, and their longest TTL. The records' names are not checked. They normally
 * belong to a CNAME chain, and the owner of the queried name could return any address under the queried name anyway.
 */
export function addressesIn(response: Buffer): { readonly addresses: readonly Ip[]; readonly ttlSeconds: number } {
  const answers = recordsIn(response)?.slice(0, response.readUInt16BE(6)) ?? [];
  const found = answers.filter(({ type, data }) => addressBytes[type] === data.length);
  return {
    addresses: [...new Set(found.map(({ data }) => ipFromBytes(data)))],
    ttlSeconds: maxOf(
      found.map(({ ttlAt }) => response.readUInt32BE(ttlAt)),
      0,
    ),
  };
}

/** Whether the answer section has a record. Its count is in bytes 6 and 7 of the header. */
export function hasAnswers(response: Uint8Array): boolean {
  return Boolean(response[6] || response[7]);
}
