/** The parser of filters, with generated input. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { listed, listingOf, self } from "../testing/listings.ts";
import { Catalog } from "./catalog.ts";
import { compilePattern, containerTest, parseFilters, valuesMax } from "./filters.ts";
import { HttpRefusal } from "./refusal.ts";

test("both of Docker's notations yield the values that were sent", async () => {
  const values = fc.uniqueArray(fc.string(), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(fc.dictionary(fc.string(), values, { maxKeys: 4 }), (filters) => {
      const lists = Object.entries(filters);
      const sets = lists.map(([name, list]) => [name, Object.fromEntries(list.map((value) => [value, true]))]);
      for (const sent of [filters, Object.fromEntries(sets)]) {
        const parsed = parseFilters(JSON.stringify(sent));
        expect(parsed.size).toBe(lists.length);
        for (const [name, list] of lists) expect(new Set(parsed.get(name))).toEqual(new Set(list));
      }
    }),
  );
});

test("any text is either a usable filter or the client's error", async () => {
  const catalog = new Catalog("front", self);
  catalog.update(listingOf([listed("home", "web", { exposedPorts: [{ port: 80, protocol: "tcp" }] })]), 0);
  const name = fc.constantFrom("ancestor", "expose", "health", "id", "label", "name", "network", "status", "__proto__");
  const filters = fc.dictionary(name, fc.oneof(fc.array(fc.string()), fc.jsonValue()), { maxKeys: 2 });
  const texts = fc.oneof(
    fc.string(),
    fc.json(),
    filters.map((value) => JSON.stringify(value)),
  );
  await fc.assert(
    fc.property(texts, (text) => {
      try {
        [...catalog.entries.values()].filter(containerTest(parseFilters(text), catalog));
      } catch (error) {
        expect(error).toBeInstanceOf(HttpRefusal);
      }
    }),
  );
});

test("the number of values is limited", () => {
  const withValues = (count: number) => () => parseFilters(JSON.stringify({ id: Array(count).fill("a") }));
  expect(withValues(valuesMax)).not.toThrow();
  expect(withValues(valuesMax + 1)).toThrow("at most 64");
});

test("a name pattern matches as the regular expression does", async () => {
  const body = fc.string({ unit: fc.constantFrom("a", "b", ".", "\\.", ".*"), maxLength: 6 });
  const pattern = fc.tuple(fc.constantFrom("", "^"), body, fc.constantFrom("", "$")).map((parts) => parts.join(""));
  await fc.assert(
    fc.property(pattern, fc.string({ unit: fc.constantFrom("a", "b", "."), maxLength: 6 }), (source, text) => {
      expect(compilePattern(source)(text)).toBe(new RegExp(source).test(text));
    }),
    { numRuns: 2_000 },
  );
});

test("a pattern that would backtrack for years is matched at once", () => {
  expect(compilePattern(`${".*a".repeat(40)}b`)("a".repeat(100))).toBe(false);
});
