/**
 * Keeps the responses of a cluster's DNS server out of caches. A cluster may add any record to its response, such as an
 * alias for `db.weave.internal` with an address of its own choice. systemd-resolved would cache that address and give
 * it to all programs of the host. No cache keeps a record whose TTL is 0 (RFC 1035, 3.2.1).
 */
import { optionsType } from "./query.ts";
import { recordsIn } from "./records.ts";

/** Returns a copy of the response with a TTL of 0 in each record, or undefined if the response is malformed. */
export function uncached(response: Buffer): Buffer | undefined {
  const records = recordsIn(response);
  if (records === undefined) return undefined;
  const copy = Buffer.from(response);
  // Skip the OPT record, in which EDNS uses the TTL field for its flags.
  for (const { type, ttlAt } of records) if (type !== optionsType) copy.writeUInt32BE(0, ttlAt);
  return copy;
}
