/** The replacements for calls with spread arguments do what those calls do, and also take very long lists. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { joinBytes, latin1Decode } from "./bytes.ts";
import { maxOf, minOf, pushAll, replaceRange } from "./lists.ts";

test("`replaceRange` equals `splice`", async () => {
  const numbers = fc.array(fc.integer());
  await fc.assert(
    fc.property(numbers, numbers, numbers, numbers, (before, replaced, after, items) => {
      const list = [...before, ...replaced, ...after];
      replaceRange(list, before.length, replaced.length, items);
      expect(list).toEqual([...before, ...items, ...after]);
    }),
  );
});

test("a list that would overflow the stack as arguments is no problem", () => {
  const many = Array.from({ length: 1_000_000 }, (_, at) => at);
  expect(() => Math.max(...many)).toThrow(RangeError);
  expect([minOf(many), maxOf(many), minOf(many, -1), maxOf([], 7)]).toEqual([0, 999_999, -1, 7]);
  const list = [0];
  pushAll(list, many);
  replaceRange(list, 0, 1, many);
  expect([list.length, list.every((item, at) => item === at % many.length)]).toEqual([2 * many.length, true]);
  const letter = Uint8Array.of(0xe4);
  expect(latin1Decode(joinBytes(many.map(() => letter))) === "ä".repeat(many.length)).toBe(true);
});
