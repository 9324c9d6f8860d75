/** Alerts and dashboard speak of metrics that there are, with labels that they have. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { namesMetrics } from "../../features/dns/metrics.ts";
import { policyMetrics } from "../../features/policy/metrics.ts";
import { metrics } from "../../router/metrics/metrics.ts";

const read = (name: string) => readFileSync(new URL(`../../deploy/monitoring/${name}`, import.meta.url), "utf8");
/** A histogram's series have names and a label of their own. */
const known = new Map(
  [...metrics, ...policyMetrics, ...namesMetrics].flatMap(({ name, kind, labels }) =>
    kind === "histogram"
      ? [
          [`${name}_bucket`, [...labels, "le"]] as const,
          [`${name}_sum`, labels] as const,
          [`${name}_count`, labels] as const,
        ]
      : [[name, labels] as const],
  ),
);
/** The labels that Prometheus adds to each series. */
const everywhere = ["instance", "job"];

interface Rules {
  readonly groups: readonly { readonly rules: readonly { readonly alert: string; readonly expr: string }[] }[];
}
interface Dashboard {
  readonly panels: readonly { readonly title: string; readonly targets: readonly { readonly expr: string }[] }[];
}

const alerts = (parse(read("alerts.yaml")) as Rules).groups.flatMap(({ rules }) => rules);
const { panels } = JSON.parse(read("dashboard.json")) as Dashboard;
const asked = [
  ...alerts.map(({ alert, expr }) => [alert, expr] as const),
  ...panels.flatMap(({ title, targets }) => targets.map(({ expr }) => [title, expr] as const)),
];

test.each(asked)("%s: %s", (_title, expr) => {
  const used = [...expr.matchAll(/(weave_\w+)(?:\{([^}]*)\})?/g)];
  expect(used.length).toBeGreaterThan(0);
  for (const [, name = "", matchers = ""] of used) {
    expect(known.has(name), name).toBe(true);
    const labels = [...matchers.matchAll(/(\w+)=/g)].map(([, label]) => label as string);
    expect([...(known.get(name) ?? []), ...everywhere]).toEqual(expect.arrayContaining(labels));
  }
});
