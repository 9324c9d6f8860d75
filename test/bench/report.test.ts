/** The table that is made of readings. */
import { expect, test } from "vitest";
import { mediansText, rowReports, tableText } from "./report.ts";

const rows = [
  { name: "vxlan", what: "kernel" },
  { name: "ours", what: "ours" },
  { name: "absent", what: "not here" },
];
const results = {
  readings: new Map([
    ["vxlan", [{ tcp1: 10 }, { tcp1: 20 }, { tcp1: 12 }]],
    ["ours", [{ tcp1: 5 }, { tcp1: 20 }, {}]],
  ]),
  troubles: new Map([["absent", "Go is not here"]]),
};

test("ratios are taken round by round; a round without a reading is left out", () => {
  const [vxlan, ours, absent] = rowReports(rows, results);
  expect(vxlan?.figures.tcp1).toMatchObject({ median: 12, toVxlan: 1, toWireguard: null });
  expect(ours?.figures.tcp1).toMatchObject({ median: 12.5, runs: 2, toVxlan: 0.75 });
  expect(absent).toMatchObject({ trouble: "Go is not here", figures: {} });
});

test("a row is compared with itself in another version", () => {
  const readings = new Map([...results.readings, ["ours, before", [{ tcp1: 4 }, { tcp1: 16 }, { tcp1: 1 }]] as const]);
  expect(tableText(rowReports(rows, { readings, troubles: new Map() }))).toContain("| 0.75 |  | 1.25 |");
});

test("the medians have a column for each network, and no zero for a missing figure", () => {
  expect(mediansText(rowReports(rows, results))).toContain("| TCP, one stream, Gbit/s | 12.0 | 12.5 |  |");
});

test("the table names what is missing", () => {
  const text = tableText(rowReports(rows, results));
  expect(text).toContain("| ours | 12.5 | 5.00–20.0 | 0.75 |  |");
  expect(text).toContain("absent: Go is not here");
});
