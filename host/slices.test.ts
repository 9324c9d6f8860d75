/** The budget of a slice. */
import { expect, test } from "vitest";
import { entriesPerSlice, mapInSlices } from "./slices.ts";

test("a long list is mapped in order, at most 256 entries in each turn of the event loop", async () => {
  const items = Array.from({ length: 2 * entriesPerSlice + 1 }, (_, at) => at);
  const perTurn: number[] = [];
  let inTurn = 0;
  const mapped = await mapInSlices(items, (item) => {
    if (inTurn++ === 0)
      setImmediate(() => {
        perTurn.push(inTurn);
        inTurn = 0;
      });
    return item;
  });
  await new Promise(setImmediate);
  expect(mapped).toEqual(items);
  expect(perTurn).toEqual([256, 256, 1]);
});
