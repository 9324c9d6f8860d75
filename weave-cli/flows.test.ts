/** The table of flows. */
import { expect, test } from "vitest";
import type { FlowView } from "../api/mesh-map.ts";
import { flowsText } from "./flows.ts";

const hour = 3_600_000;
const flow: FlowView = {
  from: { address: "10.32.0.1", name: "web.weave.internal", host: "n" },
  to: { address: "192.0.2.1", name: null, host: null },
  protocol: "tcp",
  port: 80,
  bytesOut: 2_048,
  bytesIn: 900,
  packetsOut: 2,
  packetsIn: 1,
  firstMs: 9_000,
  lastMs: 3_000,
  verdict: "unjudged",
  policies: [],
};

test("names where there are some, addresses elsewhere, and verdicts where policies judge", () => {
  expect(flowsText({ flows: [flow], missed: 0, countedMs: hour }).split("\n")).toEqual([
    "FROM                TO         SERVICE  SENT  RETURNED  LAST",
    "web.weave.internal  192.0.2.1  tcp/80   2.0K  900       3s",
  ]);
  const ping: FlowView = { ...flow, protocol: "icmp", port: null, verdict: "denied", policies: ["shop/db"] };
  expect(flowsText({ flows: [flow, ping], missed: 5, countedMs: hour }).split("\n")).toEqual([
    "FROM                TO         SERVICE  SENT  RETURNED  LAST  POLICY",
    "web.weave.internal  192.0.2.1  tcp/80   2.0K  900       3s    -",
    "web.weave.internal  192.0.2.1  icmp     2.0K  900       3s    denied by shop/db",
    "5 packets were not counted, because there were too many connections",
  ]);
  expect(flowsText({ flows: [], missed: 0, countedMs: hour })).toMatch(/no connections in the last hour$/);
});

test("a router that has counted for less than an hour says since when", () => {
  const since = "since the router began to count 8s ago";
  expect(flowsText({ flows: [], missed: 0, countedMs: 8_000 })).toMatch(new RegExp(`no connections ${since}$`));
  expect(flowsText({ flows: [flow], missed: 0, countedMs: 8_000 })).toContain(since);
});
