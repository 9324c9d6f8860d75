/** The line about services in `weave status`. */
import { expect, test } from "vitest";
import { ServiceTable } from "./service-table.ts";
import { statusLineOf } from "./service-views.ts";

test("a service without an address does not count as ok", () => {
  const common = { network: 0, isRetired: false, replicas: [], ready: ["10.32.0.1"], draining: [] };
  const table = new ServiceTable([
    { ...common, name: "db.weave.internal", address: "247.67.0.1", problem: undefined },
    { ...common, name: "web.weave.internal", address: undefined, problem: "the range is full" },
  ]);
  expect(statusLineOf(table, { domain: "weave.internal" })).toBe("1 of 2 ok; no service address: web");
});
