/** NetworkPolicy: `weave policy`. */
import { withReading } from "../../base/metric.ts";
import type { Feature } from "../feature.ts";
import { policyHandlers } from "./handlers.ts";
import { HostPolicy, type PolicyDeps, type PolicyKernel } from "./host-policy.ts";
import { policyMetrics } from "./metrics.ts";

/** `rest` is called after a burst of changes, when memory may be collected. */
export function policyFeature(
  context: PolicyDeps,
  config: { readonly expectPolicy: boolean },
  rest: () => void,
  kernel?: PolicyKernel,
): HostPolicy & Feature {
  const policy = new HostPolicy({ isExpected: config.expectPolicy, rest }, context, kernel);
  return Object.assign(policy, {
    handlers: policyHandlers(policy),
    metrics: async () => withReading(policyMetrics, { policy: await policy.status() }),
  });
}
