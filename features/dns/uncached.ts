/**
 * A cluster may add any record to its response, such as an alias for `db.weave.internal` with an address of its own choice. systemd-resolved
 * would then give that address to all programs of the host. No cache keeps a record whose TTL is 0 (RFC 1035, 3.2.1).
 */
import { optionsType, questionEnd } from "./query.ts";

const pointerBits = 0xc0;
/** Type, class, TTL and the data's length. */
const fixedLength = 10;

/** The response with a TTL of 0 in each record; undefined if it ends within one. It follows no pointers, so it is O(bytes). */
export function uncached(response: Buffer): Buffer | undefined {
  const copy = Buffer.from(response);
  if (copy.readUInt16BE(4) !== 1) return undefined;
  for (let at = questionEnd(copy); at < copy.length; ) {
    let length = copy[at];
    for (; length && length < pointerBits; length = copy[at]) at += 1 + length;
    at += length ? 2 : 1;
    if (at + fixedLength > copy.length) return undefined;
    // EDNS has its flags there.
    if (copy.readUInt16BE(at) !== optionsType) copy.writeUInt32BE(0, at + 4);
    at += fixedLength + copy.readUInt16BE(at + 8);
  }
  return copy;
}
