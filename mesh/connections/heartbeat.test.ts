/** A pause of this router must not count as a slow link, or a dead peer is noticed late. */
import { expect, test } from "vitest";
import { Heartbeat } from "./heartbeat.ts";

test("a pause voids a sample, and the first one is repeated at once", () => {
  const heartbeat = new Heartbeat(true);
  const first = heartbeat.ping(1_000);
  heartbeat.extend(20_000);
  heartbeat.heard(21_030);
  expect(heartbeat.ponged(21_030, first)).toBe(false);
  expect(heartbeat.wake(21_030)).toBe("ping");
  expect(heartbeat.ponged(25_030, heartbeat.ping(21_030))).toBe(true);
  expect(heartbeat.roundTrip.expectedMs).toBe(4_000);

  const later = heartbeat.ping(30_000);
  heartbeat.extend(20_000);
  expect(heartbeat.ponged(50_030, later)).toBe(false);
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

test("gossip is acknowledged only when there is enough of it to delay the sender's ping", () => {
  const heartbeat = new Heartbeat(true);
  heartbeat.ping(0);
  const dueAfter = (now: number, bytes: number) => {
    heartbeat.heard(now);
    heartbeat.gossipReceived(now, bytes);
    return heartbeat.wake(now + 100);
  };
  expect([dueAfter(3_000, 3_000), dueAfter(4_000, 3_000)]).toEqual([undefined, "ping"]);
  heartbeat.ping(4_100);
  expect(dueAfter(7_000, 3_000)).toBeUndefined();
});
