/** The verdict of a long run, on samples of an hour in which one resource leaks. */
import { expect, test } from "vitest";
import { hostCount } from "./plan.ts";
import type { Sample, Usage } from "./records.ts";
import { failuresOf } from "./report.ts";

const level: Usage = {
  routerPid: 1,
  datapathPid: 2,
  routerKb: 40_000,
  datapathKb: 400,
  descriptors: 200,
  stateKb: 1_000,
  writeAheadKb: 4_000,
  logKb: 20,
  runFiles: 20,
  pageFiles: 15,
  routes: 50,
  rules: 700,
  sets: 100,
  elements: 150,
  expiringElements: 60,
  flows: 30,
};

function failuresWith(resource: keyof Usage, added: (minute: number) => number): readonly string[] {
  const samples = Array.from({ length: 60 }, (_, minute): Sample => {
    const usage = { ...level, [resource]: level[resource] + added(minute) };
    const hosts = Array.from({ length: hostCount }, () => usage);
    return { type: "sample", atMs: minute * 60_000, loadAverage: 1, pings: {}, hosts };
  });
  return failuresOf({ samples, outcomes: [] });
}

// The steady host runs containers at least every four minutes, so 0.25 a minute is one leaked entry for each run.
const leaks = [
  ["routerKb", 300, "router memory"],
  ["datapathKb", 150, "datapath memory"],
  ["descriptors", 0.25, "open files"],
  ["runFiles", 0.25, "files in /run/weave"],
  ["routes", 0.25, "interfaces and routes"],
  ["rules", 0.25, "nftables rules"],
  ["sets", 0.25, "nftables sets"],
  ["elements", 0.25, "permanent set elements"],
  ["expiringElements", 2, "expiring set elements"],
  ["flows", 0.25, "stored flows"],
] as const;

test.each(leaks)("a run fails if %s grows by %d a minute", (resource, perMinute, title) => {
  expect(failuresWith(resource, (minute) => minute * perMinute)).toEqual([expect.stringMatching(`^${title}.*: grew`)]);
});

test("a run fails if there are more pages than the current hosts can have", () => {
  expect(failuresWith("pageFiles", (minute) => minute * 5)).toEqual([]);
  expect(failuresWith("pageFiles", (minute) => minute * 6)).toEqual([expect.stringMatching(/^pages of.*limit 320/)]);
});

test.each(leaks)("a run passes if %s grows only in the first quarter", (resource, perMinute) => {
  expect(failuresWith(resource, (minute) => Math.min(minute, 15) * 4 * perMinute)).toEqual([]);
});
