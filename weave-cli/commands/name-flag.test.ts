/** Weave Net's `-h NAME` is an error, and a plain `-h` is not. */
import { expect, test } from "vitest";
import { nameFlagError } from "./name-flag.ts";

test.for([
  ["dns add 10.32.0.9 -h foo", "first argument"],
  ["dns rm -h foo 10.32.0.9", "first argument"],
  ["expose -h foo.weave.local", "--name NAME"],
] as const)("weave %s is an error", ([line, remedy]) => expect(nameFlagError(line.split(" "))).toContain(remedy));

test.for(["dns add -h", "dns -h add", "expose -h --json", "expose", "-h expose"])(
  "weave %s is left to the parser",
  (line) => {
    expect(nameFlagError(line.split(" "))).toBeUndefined();
  },
);
