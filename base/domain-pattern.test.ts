/** Which DNS names a pattern matches. */
import { expect, test } from "vitest";
import { matchesDomain } from "./domain-pattern.ts";

test.each([
  ["example.org", "example.org", true],
  ["example.org", "notexample.org", false],
  ["example.org", "www.example.org", false],
  ["*.example.org", "www.example.org", true],
  ["*.example.org", "a.b.example.org", true],
  ["*.example.org", "example.org", false],
  ["*.example.org", "notexample.org", false],
])("the pattern %s matches %s: %s", (pattern, name, isMatch) => {
  expect(matchesDomain(pattern, name)).toBe(isMatch);
});
