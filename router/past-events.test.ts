/** Past events are kept for an hour, and frequent ones do not displace the rest. */
import { expect, test } from "vitest";
import { PastEvents } from "./log.ts";

const eventAt = (time: number, name: string) => ({ time, name, level: "info", facts: {} }) as const;

test("events are told oldest first, until they are an hour old", () => {
  const past = new PastEvents();
  for (const time of [1, 2, 3]) past.take(eventAt(time * 60_000, "some"));
  expect(past.list(200_000).map(({ time }) => time)).toEqual([60_000, 120_000, 180_000]);
  expect(past.list(3_600_000 + 120_000).map(({ time }) => time)).toEqual([180_000]);
});

test("one that repeats leaves the others in peace, and all together are bounded", () => {
  const past = new PastEvents();
  past.take(eventAt(0, "rare"));
  for (let time = 1; time < 5_000; time++) past.take(eventAt(time, "often"));
  expect(past.list(5_000).map(({ name }) => name)).toContain("rare");
  expect(past.list(5_000).at(-1)?.time).toBe(4_999);
  expect(past.list(5_000).length).toBe(251);
  for (let time = 0; time < 10_000; time++) past.take(eventAt(5_000 + time, `one ${time % 100}`));
  expect(past.list(15_000).length).toBe(2_000);
});
