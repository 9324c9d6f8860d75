/** Selectors for containers that hide the values of their labels. test/policy/suggest.test.ts judges whole policies. */
import { expect, test } from "vitest";
import type { FlowEndView } from "../../api/mesh-map.ts";
import type { Labels } from "../../api/policy-types.ts";
import { hiddenValue } from "../../base/labels.ts";
import { workloadsOf } from "./services.ts";

const container = (labels: Labels): FlowEndView => ({
  type: "container",
  name: "web",
  host: "h1",
  namespace: "shop",
  labels: { app: "web", ...labels },
  address: "10.32.0.1",
});

test.each<[Labels, readonly string[]]>([
  [{ tier: "gold" }, []],
  [{ tier: "gold", role: "a" }, ["role"]],
])("a selector does not exclude a key whose value its own container hides, beside %o", (labels, absent) => {
  const sharing = container({ tier: hiddenValue });
  const selector = workloadsOf(new Set([sharing, container(labels)]), new Map()).get(sharing)?.selector;
  expect(selector?.matchLabels).toEqual({ app: "web" });
  expect(selector?.matchExpressions ?? []).toEqual(absent.map((key) => ({ key, operator: "DoesNotExist" })));
});
