/** Keeps the synthetic next release in step with the sources, without building it. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { edits } from "./additions.ts";

test("each edit of the next release finds its place in the sources", () => {
  const lost = edits.filter(({ file, find }) => !readFileSync(file, "utf8").includes(find));
  expect(lost, "adapt test/next-release/additions.ts").toEqual([]);
});
