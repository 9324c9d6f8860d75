/** A neighbour keeps its place in the routes while one of its connections replaces another. */
import { expect, test } from "vitest";
import { stalenessAfter } from "./stale-neighbours.ts";

test.each([true, false])("a replaced connection leaves the link stale, with byRemote %s", (byRemote) => {
  expect(stalenessAfter({ code: "duplicate-connection", message: "", byRemote }, 60_000, true).stale).toBe(true);
});
