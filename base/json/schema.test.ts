/** The properties of the building blocks that their users' tests do not show. */
import { expect, test, vi } from "vitest";
import { read } from "./read.ts";
import { optionalListOf, textThat } from "./schema.ts";

test("a list that is too long is refused before any item is checked", () => {
  const isValid = vi.fn(() => true);
  const names = optionalListOf(textThat(isValid, "a name"), 2);
  expect(() => read(names, ["a", "b", "c"], "names")).toThrow("names: has 3 items, but the maximum is 2");
  expect(isValid).not.toHaveBeenCalled();
});
