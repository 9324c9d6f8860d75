/**
 * The figures of docs/design/scale.md are budgets. This test plays the events of the page's table, and fails if the bytes differ from
 * the page or the hosts agree later. Virtual time and bytes do not depend on the machine's load.
 */
import { describe, expect, test } from "vitest";
import { cyclesFor } from "../../mesh/connections/connection-choice.ts";
import { eventNames, MeasuredMesh, type Measurement } from "./events.ts";
import { defaultConnectionLimit } from "./large-mesh.ts";
import { differenceFrom, type Row, rowsOfPage } from "./page.ts";
import { measureMean, samplesOf, smallHostsMax } from "./samples.ts";

/** The full run plays all meshes up to the first size at which the default limit of connections takes effect. Larger ones have a nightly job. */
const hostsMax = process.env["WEAVE_TEST_FULL"] === "1" ? defaultConnectionLimit + 1 : smallHostsMax;
const timeout = 1_800_000;

const rows = rowsOfPage();
const meshes = Map.groupBy(
  rows.filter(({ hosts }) => hosts <= hostsMax),
  ({ hosts, connectionLimit }) => `--hosts ${hosts} --conn-limit ${connectionLimit}`,
);

function expectAsOnPage(row: Row, measurement: Measurement): void {
  expect(differenceFrom(row, measurement)).toBeUndefined();
}

/** Every router is in the mode that the number of its peers calls for, and is back at its limit of connections. */
function expectWithinLimit({ mesh }: MeasuredMesh, connectionLimit: number): void {
  for (const { name, router, launch } of mesh.running) {
    const { sparse: isSparse, connections } = router?.status().mesh ?? expect.fail(`${name} has no router`);
    const established = connections.filter(({ state }) => state === "established").length;
    expect(isSparse, `${name} is sparse`).toBe(mesh.running.length - 1 > connectionLimit);
    // A router never closes the connections to its targets or to its two neighbours in each cycle, even beyond a small limit.
    const kept = launch.targets.length + 2 * cyclesFor(connectionLimit);
    if (isSparse)
      expect(established, `the connections of ${name}`).toBeLessThanOrEqual(Math.max(connectionLimit, kept));
    else expect(established, `the connections of ${name}`).toBe(mesh.running.length - 1);
  }
}

test("the page has a mesh with the default limit that turns sparse when a host joins", () => {
  const size = { hosts: defaultConnectionLimit + 1, connectionLimit: defaultConnectionLimit };
  expect(rows).toContainEqual(expect.objectContaining({ ...size, event: "join" }));
});

describe.each([...meshes])("./test/scale/run %s", (_, ofMesh) => {
  let samples: readonly MeasuredMesh[] | undefined;

  test.each(ofMesh)("$event costs what the page says", { timeout }, (row) => {
    const { hosts, connectionLimit, event } = row;
    expect(event, "the rows of a mesh are in the order of the events").toBe(eventNames[ofMesh.indexOf(row)]);
    samples ??= samplesOf({ hosts, connectionLimit, seed: 1 });
    expectAsOnPage(row, measureMean(samples, event));
    // Later events leave hosts that are known but do not run.
    if (event === "idle" || event === "join" || event === "grow")
      for (const sample of samples) expectWithinLimit(sample, connectionLimit);
  });
});

// All connections ping in step after a boot, so 50 s may hold two pings although their interval has changed by a fifth.
test.each([3, 20])("%i idle hosts keep to the page's figure for ten minutes", { timeout }, (hosts) => {
  const size = { hosts, connectionLimit: defaultConnectionLimit };
  const isIdleRow = (row: Row) =>
    row.hosts === hosts && row.connectionLimit === size.connectionLimit && row.event === "idle";
  const row = rows.find(isIdleRow) ?? expect.fail(`the page has no row for ${hosts} idle hosts`);
  const mesh = new MeasuredMesh({ ...size, seed: 1 });
  mesh.measure("boot");
  const twelvePeriods = Array.from({ length: 12 }, () => mesh);
  expectAsOnPage(row, measureMean(twelvePeriods, "idle"));
});
