/** DNS messages on a TCP connection. */
import { expect, test } from "vitest";
import { DnsFrameReader } from "./stream.ts";

test("connections full of empty messages take little memory while they wait in the queue", () => {
  const before = process.memoryUsage().heapUsed;
  const waiting = Array.from({ length: 128 }, () => new DnsFrameReader().take(Buffer.alloc(65_536))[Symbol.iterator]());
  for (const messages of waiting) expect(messages.next().value).toHaveLength(0);
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(20e6);
  expect([...(waiting[0] ?? [])]).toHaveLength(32_767);
});
