/** The order of queued bytes, and the cost of tiny chunks. */
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { ByteQueue } from "./byte-queue.ts";

test("bytes leave in order, and later pushes change neither a taken view nor a pushed chunk", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.uint8Array({ maxLength: 20 }), fc.nat(20))), (steps) => {
      const sent = steps.flatMap(([chunk]) => [...chunk]);
      const queue = new ByteQueue();
      const taken = steps.map(([chunk, count]) => {
        queue.push(chunk);
        return queue.take(Math.min(count, queue.length));
      });
      taken.push(queue.take(queue.length));
      expect(taken.flatMap((view) => [...view])).toEqual(sent);
      expect(steps.flatMap(([chunk]) => [...chunk])).toEqual(sent);
    }),
  );
});

test("bytes that arrive one at a time are copied a few times each, into a buffer of at most twice their size", () => {
  const count = 10_000;
  const set = vi.spyOn(Uint8Array.prototype, "set");
  onTestFinished(() => set.mockRestore());
  const queue = new ByteQueue();
  for (let at = 0; at < count; at++) queue.push(Uint8Array.of(at));
  expect(set.mock.calls.reduce((sum, [copied]) => sum + copied.length, 0)).toBeLessThan(4 * count);
  expect(queue.take(count).buffer.byteLength).toBeLessThanOrEqual(2 * count);
});
