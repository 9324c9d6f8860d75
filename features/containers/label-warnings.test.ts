/** How long and how many warnings are kept. test/lab/policy/egress-warnings.slow.test.ts has the real runtimes. */
import { expect, test } from "vitest";
import { runPaths } from "../../api/paths.ts";
import type { EventOutput } from "../../base/machine.ts";
import { LabelWarnings, reportKeptMs, reportsMax } from "./label-warnings.ts";
import { keptAfterRemovalMs } from "./stored-containers.ts";

/** A host on which no container has run on weave. */
function newHost() {
  const values = new Map<string, Uint8Array | undefined>();
  const host = {
    nowMs: Date.parse("2027-01-04T09:30:00Z"),
    events: [] as EventOutput[],
    launch: () =>
      new LabelWarnings({
        store: {
          get: (key) => values.get(key),
          keys: () => [...values.keys()],
          write(writes) {
            for (const { key, value } of writes) values.set(key, value);
          },
        },
        event: (event) => host.events.push(event),
        endpoints: { all: () => [], get: () => undefined, watch: () => {} },
        stored: { get: () => undefined },
        allowlists: { of: () => [] },
        paths: runPaths({}),
        unixMs: () => host.nowMs,
      }),
  };
  return host;
}

test("the warning about a removed container outlasts the router, and ends after a day", () => {
  const host = newHost();
  host.launch().started("docker", { id: "1", name: "job", atMs: host.nowMs }, undefined);
  host.nowMs += reportKeptMs - 1;
  const warnings = host.launch();
  expect(warnings.warnings()).toEqual([expect.stringMatching(/^container job ran .* 2027-01-05 09:30 UTC$/)]);
  host.nowMs += 1;
  expect(warnings.warnings()).toEqual([]);
});

test("of many jobs the log has all, and the status names the latest and says that it has a limit", () => {
  const host = newHost();
  const warnings = host.launch();
  for (let job = 1; job <= reportsMax + 50; job++)
    warnings.started("docker", { id: `${job}`, name: `job${job}`, atMs: host.nowMs }, undefined);
  expect(host.events).toHaveLength(reportsMax + 50);
  expect(warnings.warnings()).toEqual([
    expect.stringMatching(/^containers job150, job149, job148, job147, job146 and 95 more ran /),
    expect.stringContaining("only the 100 most recent"),
  ]);
});

test("a new router checks the starts since the last checked one, but none from before the first router", () => {
  const host = newHost();
  const firstMs = host.nowMs;
  expect(host.launch().resume("docker")).toBe(firstMs);
  host.nowMs += 9_000;
  expect(host.launch().resume("docker")).toBe(firstMs);
  host.launch().started("docker", { id: "1", name: "job", atMs: firstMs + 5_000 }, undefined);
  expect(host.launch().resume("docker")).toBe(firstMs + 5_000);
  host.nowMs += reportKeptMs;
  expect(host.launch().resume("docker")).toBe(host.nowMs - keptAfterRemovalMs);
});
