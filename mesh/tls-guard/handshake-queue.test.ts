/** The share of processor time. Load on the machine only lengthens the wall time, so it cannot fail these tests. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { HandshakeQueue } from "./handshake-queue.ts";

function compute(ms: number): void {
  const start = process.cpuUsage();
  for (let used = process.cpuUsage(start); used.user + used.system < 1_000 * ms;) used = process.cpuUsage(start);
}

test.each([
  ["in the step", compute],
  ["in the next tick", (ms: number) => process.nextTick(compute, ms)],
])("steps that compute %s get only the queue's share", async (_, work) => {
  const [steps, stepMs, share] = [8, 10, { fraction: 0.05, burstMs: 20 }];
  let [done, pauses] = [0, 0];
  const start = performance.now();
  const queue = new HandshakeQueue(share, () => pauses++);
  const run = () => {
    work(stepMs);
    done++;
  };
  for (let order = 0; order < steps; order++) queue.add({ order, run });
  await vi.waitUntil(() => done === steps, { timeout: 20_000, interval: 5 });
  // The last step is paid for afterwards.
  expect((steps - 1) * stepMs).toBeLessThanOrEqual(share.burstMs + share.fraction * (performance.now() - start));
  expect(pauses).toBeGreaterThan(0);
});

test("a pause that is longer than a timer's range is one pause", async () => {
  let pauses = 0;
  const queue = new HandshakeQueue({ fraction: 1e-9, burstMs: 0 }, () => pauses++);
  for (const order of [0, 1]) queue.add({ order, run: () => compute(10) });
  await vi.waitUntil(() => pauses > 0, { timeout: 20_000, interval: 5 });
  // Timers fire in the order of their deadlines, so a timer that overflowed to 1 ms fires before this one.
  await sleep(20);
  expect(pauses).toBe(1);
});

test("the oldest step runs first, and other work runs between two steps", async () => {
  const queue = new HandshakeQueue({ fraction: 1, burstMs: 10_000 }, () => {});
  const ran: (number | string)[] = [];
  const stepOf = (order: number) => ({
    order,
    run() {
      ran.push(order);
      setImmediate(() => ran.push("other"));
    },
  });
  const [deleted, twice] = [stepOf(0), stepOf(2)];
  for (const step of [twice, deleted, stepOf(1), stepOf(3), twice]) queue.add(step);
  queue.delete(deleted);
  await vi.waitUntil(() => ran.length >= 6);
  expect(ran).toEqual([1, "other", 2, "other", 3, "other"]);
});
