/** A `DecodeCache` for all routers of a mesh. It forgets nothing: a run signs only some dozens of records for each host. */
import { bytesEqual, plain } from "../../base/bytes.ts";
import type { DecodeCache } from "../../gossip/decode-cache.ts";

interface Entry {
  readonly scope: string;
  readonly bytes: Uint8Array;
  readonly decoded: unknown;
}

export function sharedDecoding(): DecodeCache {
  const buckets = new Map<number, Entry[]>();
  return <Decoded>(scope: string, bytes: Uint8Array, decode: () => Decoded): Decoded => {
    // A record begins with its signature, whose bytes are as good as a hash.
    const hash = (bytes[0] ?? 0) | ((bytes[1] ?? 0) << 8) | ((bytes[2] ?? 0) << 16);
    const bucket = buckets.getOrInsertComputed(hash, () => []);
    const known = bucket.find((entry) => entry.scope === scope && bytesEqual(entry.bytes, bytes));
    if (known) return known.decoded as Decoded;
    const decoded = decode();
    bucket.push({ scope, bytes: plain(bytes), decoded });
    return decoded;
  };
}
