/** The durations that flags accept, and the remedies for those that they reject. */
import { Command } from "commander";
import { expect, test } from "vitest";
import { type DurationRules, durationOption } from "./duration-option.ts";

function parse(rules: DurationRules, ...words: string[]): unknown {
  const program = new Command().exitOverride().configureOutput({ writeErr: () => {} });
  return program
    .addOption(durationOption("--wait", "", rules))
    .parse(words, { from: "user" })
    .opts()["wait"];
}

test.each([
  ["0", 0],
  ["0s", 0],
  ["250ms", 250],
  ["30s", 30_000],
  ["5m", 300_000],
  ["1.5h", 5_400_000],
  ["1h30m", 5_400_000],
  ["7d", 604_800_000],
])("%s is %d ms", (text, ms) => {
  expect(parse({ max: "7d" }, "--wait", text)).toBe(ms);
});

test("a bare number is rejected, with examples that the flag accepts", () => {
  expect(() => parse({ max: "1h" }, "--wait", "30")).toThrow("Add a unit, for example 30s or 30m.");
  expect(() => parse({ max: "1h" }, "--wait", "300")).toThrow("Add a unit, for example 300s.");
  expect(() => parse({ min: "1m", max: "366d" }, "--wait", "30")).toThrow("Add a unit, for example 30m, 30h, or 30d.");
});

test.each(["", "0", "59s", "8d", "-5m", "5 m", "5min", "1h30", "m", "soon"])(
  "%j is rejected with the range",
  (text) => {
    expect(() => parse({ min: "1m", max: "7d" }, `--wait=${text}`)).toThrow("Use a duration from 1m to 7d.");
  },
);

test("the default and the preset are converted like any other value", () => {
  expect(parse({ max: "1h" })).toBeUndefined();
  expect(parse({ max: "1h", default: "1m" })).toBe(60_000);
  expect(parse({ max: "1h", preset: "1h" }, "--wait")).toBe(3_600_000);
});
