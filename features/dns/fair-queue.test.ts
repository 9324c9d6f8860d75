/** The limit of work in each turn, with a simulated clock. */
import { afterEach, expect, test, vi } from "vitest";
import { FairQueue } from "./fair-queue.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

test("a flood of slow queries leaves each turn short, and another client its response", () => {
  const answered: string[] = [];
  const turns: (() => void)[] = [];
  // Each response takes a millisecond.
  vi.spyOn(performance, "now").mockImplementation(() => answered.length);
  vi.stubGlobal("setImmediate", (turn: () => void) => turns.push(turn));
  const queue = new FairQueue();
  for (const client of [...Array<string>(5_000).fill("flood"), "neighbour"]) {
    if (queue.hasTime()) answered.push(client);
    else queue.add(client, () => answered.push(client));
  }
  expect(answered).toHaveLength(2);
  for (const turn of turns) {
    const before = answered.length;
    expect(queue.hasTime()).toBe(false);
    turn();
    expect(answered.length - before).toBeLessThanOrEqual(2);
  }
  expect(answered.indexOf("neighbour")).toBe(3);
  expect(answered).toHaveLength(2 + 512 + 1);
  expect(queue.hasTime()).toBe(true);
});
