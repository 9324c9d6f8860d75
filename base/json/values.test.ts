/** `isSameJson` against the comparison of parsed copies, and the nesting limit of `parseJson`. */
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isSameJson, parseJson } from "./values.ts";

/** Few keys and leaves, so that equal and almost equal values are frequent. */
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom(0, "0", null),
    fc.array(tie("value"), { maxLength: 2 }),
    tie("object"),
  ),
  object: fc.dictionary(fc.constantFrom("a", "constructor"), fc.option(tie("value"), { nil: undefined })),
}));
const copyOf = (given: unknown): unknown => JSON.parse(JSON.stringify(given));

test("two values are the same exactly if their parsed copies are", async () => {
  await fc.assert(
    fc.property(value, value, (a, b) => {
      expect(isSameJson(a, copyOf(a)) && isSameJson(copyOf(a), a)).toBe(true);
      expect(isSameJson(a, b)).toBe(isDeepStrictEqual(copyOf(a), copyOf(b)));
    }),
    { numRuns: 2_000 },
  );
});

test.each([
  ["[", "]"],
  ['{"a":', "}"],
])("text that nests %s too deeply for recursive code is not parsed", (open, close) => {
  const isParsed = (depth: number) => parseJson(`${open.repeat(depth)}0${close.repeat(depth)}`) !== undefined;
  expect([128, 129, 50_000].map(isParsed)).toEqual([true, false, false]);
});
