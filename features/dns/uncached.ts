/**
 * A cluster may add any record to its response, such as an alias for `db.weave.internal` with an address of its own choice. systemd-resolved
 * would then give that address to all programs of the host. No cache keeps a record whose TTL is 0 (RFC 1035, 3.2.1).
 */
import { optionsType } from "./query.ts";
import { recordsIn } from "./records.ts";

/** The response with a TTL of 0 in each record; undefined if it ends within one. */
export function uncached(response: Buffer): Buffer | undefined {
  const records = recordsIn(response);
  if (records === undefined) return undefined;
  const copy = Buffer.from(response);
  // EDNS has its flags there.
  for (const { type, ttlAt } of records) if (type !== optionsType) copy.writeUInt32BE(0, ttlAt);
  return copy;
}
