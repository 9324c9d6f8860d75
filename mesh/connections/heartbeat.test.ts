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
