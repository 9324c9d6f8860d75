/** The packet thread pauses between reads only during a fast stream that gets few answers. */
import { expect, it } from "vitest";
import { loadHooks } from "../../testing/hooks.ts";

const addon = loadHooks() as { countPauses(read: number, written: number, roundMicros: number): [number] };

it.each([
  ["a stream of 100,000 frames a second, after its first 31", 1, 0, 10, 969],
  ["that stream in batches, beside a little other traffic", 25, 1, 250, 999],
  ["no stream of 20,000 frames a second", 1, 0, 50, 0],
  ["no requests that are answered", 16, 16, 100, 0],
  ["no TCP that acknowledges every second segment", 2, 1, 10, 0],
])("pauses for %s", (_, read, written, roundMicros, pauses) => {
  expect(addon.countPauses(read, written, roundMicros)).toEqual([pauses]);
});
