/** Digests of sets that a member filled to make them hard to compare. */
import { expect, test } from "vitest";
import { payloadBytesMax } from "./gossip-types.ts";
import { RecordDigest } from "./record-digest.ts";

/** `bucket`: the first byte of the key's hash. */
function recordIn(bucket: number, at: number): { readonly entry: Uint8Array } {
  const entry = new Uint8Array(34);
  entry.set([bucket, at >> 16, at >> 8, at]);
  new DataView(entry.buffer).setUint32(18, Math.imul(at + 1, 0x9e3779b1));
  return { entry };
}

test("a bucket that an attacker filled does not keep others from being compared", () => {
  const [full, few] = [new RecordDigest(), new RecordDigest()];
  const common = recordIn(3, 1);
  for (const digest of [full, few]) {
    digest.add(common);
    for (let at = 0; at < 3_000; at++) digest.add(recordIn(5, at));
  }
  for (let at = 3_000; at < 20_000; at++) full.add(recordIn(7, at));
  for (let at = 20_000; at < 23_000; at++) few.add(recordIn(9, at));
  const query = full.queryFor(few.sums());
  expect(query?.length).toBeLessThan(payloadBytesMax);
  expect([...few.lackedBy(query as Uint8Array)]).toHaveLength(3_000);
});
