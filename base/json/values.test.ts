/** `isSameJson` against the comparison of parsed copies. */
import { isDeepStrictEqual } from "node:util";
import fc from "fast-check";
import { expect, test } from "vitest";
import { isSameJson } from "./values.ts";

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

test("two values are the same exactly if their parsed copies are", () => {
  fc.assert(
    fc.property(value, value, (a, b) => {
      expect(isSameJson(a, copyOf(a)) && isSameJson(copyOf(a), a)).toBe(true);
      expect(isSameJson(a, b)).toBe(isDeepStrictEqual(copyOf(a), copyOf(b)));
    }),
    { numRuns: 2_000 },
  );
});
