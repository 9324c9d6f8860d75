/** A pause of this router must not count as a slow link, or a dead peer is noticed late. */
import { expect, test } from "vitest";
import { Heartbeat } from "./heartbeat.ts";

test("a pause is taken off the first round trip, and voids a later one", () => {
  const heartbeat = new Heartbeat(true);
  const first = heartbeat.ping(1_000);
  heartbeat.extend(20_000);
  expect(heartbeat.ponged(21_030, first)).toBe(true);
  expect(heartbeat.roundTrip.expectedMs).toBe(30);

  const second = heartbeat.ping(30_000);
  heartbeat.extend(20_000);
  expect(heartbeat.ponged(50_030, second)).toBe(false);
});

test("a late answer is measured again at once, but a link that stays slow is not pinged without end", () => {
  const heartbeat = new Heartbeat(true);
  const answer = (at: number, afterMs: number) => {
    const number = heartbeat.ping(at);
    heartbeat.heard(at + afterMs);
    heartbeat.ponged(at + afterMs, number);
    return heartbeat.wake(at + afterMs);
  };
  expect([answer(0, 20), answer(30_000, 4_000), answer(34_000, 4_000)]).toEqual([undefined, "ping", undefined]);
});
