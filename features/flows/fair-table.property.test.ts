/** The table keeps its limit, and no owner can take the room of one that uses less. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FairTable } from "./fair-table.ts";

const capacity = 60;
const owners = ["a", "b", "c"];
const anEntry = fc.record({
  owner: fc.constantFrom(...owners, "a", "a"),
  number: fc.nat(30),
  size: fc.integer({ min: 1, max: 8 }),
  isMinor: fc.boolean(),
});

test("only an owner above its equal share loses entries, its minor and oldest ones first", async () => {
  await fc.assert(
    fc.property(fc.array(anEntry, { minLength: 50, maxLength: 200 }), (entries) => {
      const table = new FairTable<(typeof entries)[number]>(capacity);
      let model: typeof entries = [];
      const sizeOf = (some: typeof entries) => some.reduce((sum, { size }) => sum + size, 0);
      for (const entry of entries) {
        model = [...model.filter(({ owner, number }) => owner !== entry.owner || number !== entry.number), entry];
        for (const removed of table.set(`${entry.owner} ${entry.number}`, entry, entry)) {
          const share = model.filter(({ owner }) => owner === removed.owner);
          expect(sizeOf(model)).toBeGreaterThan(capacity);
          expect(sizeOf(share)).toBeGreaterThan(capacity / owners.length);
          expect(removed).toBe(share.find(({ isMinor }) => isMinor) ?? share[0]);
          model = model.filter((kept) => kept !== removed);
        }
        expect(table.size).toBe(sizeOf(model));
        expect(table.size).toBeLessThanOrEqual(capacity);
      }
      expect(table.entries().map(([, value]) => value)).toEqual(model);
    }),
  );
});
