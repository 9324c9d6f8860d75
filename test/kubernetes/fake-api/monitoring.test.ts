/** The dashboard uses only metrics and labels that exist. `test/lab/commands/alerts.slow.test.ts` tests the alerts. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { namesMetrics } from "../../../features/dns/metrics.ts";
import { policyMetrics } from "../../../features/policy/metrics.ts";
import { metrics } from "../../../router/metrics/metrics.ts";

const read = (name: string) => readFileSync(new URL(`../../../deploy/monitoring/${name}`, import.meta.url), "utf8");
const known = new Map([...metrics, ...policyMetrics, ...namesMetrics].map(({ name, labels }) => [name, labels]));
/** The labels that Prometheus adds to each series. */
const everywhere = ["instance", "job"];

interface Dashboard {
  readonly panels: readonly { readonly title: string; readonly targets: readonly { readonly expr: string }[] }[];
}

const { panels } = JSON.parse(read("dashboard.json")) as Dashboard;
const asked = panels.flatMap(({ title, targets }) => targets.map(({ expr }) => [title, expr] as const));

test.each(asked)("%s: %s", (_title, expr) => {
  const used = [...expr.matchAll(/(weave_\w+)(?:\{([^}]*)\})?/g)];
  expect(used.length).toBeGreaterThan(0);
  for (const [, name = "", matchers = ""] of used) {
    expect(known.has(name), name).toBe(true);
    const labels = [...matchers.matchAll(/(\w+)=/g)].map(([, label]) => label as string);
    expect([...(known.get(name) ?? []), ...everywhere]).toEqual(expect.arrayContaining(labels));
  }
});
