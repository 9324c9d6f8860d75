/** Rates between two looks at the datapath. */
import { expect, test } from "vitest";
import type { DatapathView } from "../api/status.ts";
import { ratesBetween, topText } from "./top.ts";

const view = (...peers: readonly object[]) => ({ peers }) as unknown as DatapathView;
const counted = (id: string, bytesIn: number, bytesOut: number, more: object = {}) => ({
  id,
  name: id,
  candidates: [],
  rttMicros: 130,
  bytesIn,
  bytesOut,
  fast: null,
  drops: {},
  ...more,
});

test("the busiest host is first, what the kernel carries counts, and a new count is no negative rate", () => {
  const before = view(
    counted("h2", 1_000, 0),
    counted("h3", 0, 0, { fast: { bytesIn: 0, bytesOut: 0 } }),
    counted("h4", 9, 9),
  );
  const now = view(
    counted("h2", 3_000, 0, { drops: { dropNoRoute: 4 } }),
    counted("h3", 0, 0, {
      fast: { bytesIn: 500_000, bytesOut: 0 },
      candidates: [{ path: "relay", state: "in-use", via: "h2", rttMicros: 130 }],
    }),
    counted("h4", 0, 0),
    counted("h5", 7, 7),
  );
  const rates = ratesBetween(before, now, 2);
  expect(rates.map(({ id, inPerSecond, dropsPerSecond }) => [id, inPerSecond, dropsPerSecond])).toEqual([
    ["h3", 250_000, 0],
    ["h2", 1_000, 2],
    ["h4", 0, 0],
  ]);
  expect(topText(rates).split("\n")[1]).toMatch(/^h3 +relayed via h2 {2}0.13ms {2}2.0 Mbit\/s {2}0 kbit\/s/);
  expect(topText([])).toBe("no other host is known");
});
