/** The generated configurations cover every pair of features. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { type Configuration, features } from "./configuration.ts";
import { withoutOptionsCheck } from "./mutant.ts";
import { configurationOf, featuresOn, pairs, pathsOf } from "./seeds.ts";

/** Returns the pairs of features that meet on one path, as `FIRST + SECOND`. */
function meetingsIn(configuration: Configuration): readonly string[] {
  return pathsOf(configuration).flatMap((path) => {
    const present = [...featuresOn(configuration, path)];
    return present.flatMap((first, at) => present.slice(at + 1).map((second) => `${first} + ${second}`));
  });
}

test.each([0, 987_654_321])("in 36 seeds from %i, every two features meet on one connection", (first) => {
  expect(pairs).toHaveLength((features.length * (features.length - 1)) / 2);
  for (const [index, pair] of pairs.entries()) {
    const seed = first - (first % pairs.length) + index;
    expect(meetingsIn(configurationOf(seed)), `seed ${seed}`).toContain(pair.join(" + "));
  }
});

test("features that are set for unrelated containers do not meet", () => {
  const plain = {
    host: "h1",
    isDocker: true,
    networks: ["weave"],
    namespace: "default",
    isReplica: false,
    routes: [],
  } as const;
  const configuration = (subject: string): Configuration => ({
    containers: [
      { ...plain, name: "job", app: "red", allowlist: [] },
      { ...plain, name: "web", app: "blue" },
    ],
    policies: [{ direction: "egress", subject: { namespace: "default", app: subject }, manifest: {} }],
    exposures: [],
    routes: [],
    publications: [],
  });
  expect(meetingsIn(configuration("blue"))).toEqual([]);
  expect(new Set(meetingsIn(configuration("red")))).toEqual(new Set(["policy + allowlist"]));
});

test("the mutant quotes a line that exists", () => {
  const { file, find } = withoutOptionsCheck;
  expect(readFileSync(new URL(`../../${file}`, import.meta.url), "utf8")).toContain(find);
});

test("a seed always gives the same configuration", () => {
  expect(configurationOf(7)).toEqual(configurationOf(7));
  expect(configurationOf(7)).not.toEqual(configurationOf(7 + pairs.length));
});
