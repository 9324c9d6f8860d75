/** NetworkPolicy, and the API's handlers for `weave policy`. */

import { policyNameOf } from "../../api/policy-types.ts";
import type { Handlers } from "../../api/routes.ts";
import { withReading } from "../../base/metric.ts";
import type { Feature } from "../feature.ts";
import type { PolicyDeps } from "./deps.ts";
import { HostPolicy } from "./host-policy.ts";
import { policyMetrics } from "./metrics.ts";
import { readObjects } from "./objects/read-objects.ts";

/**
 * Creates the policy feature. The callback `rest` is called after a burst of changes, as a good time for garbage
 * collection.
 */
export function policyFeature(
  context: PolicyDeps,
  config: { readonly expectPolicy: boolean },
  rest: () => void,
): HostPolicy & Feature {
  const policy = new HostPolicy({ isExpected: config.expectPolicy, rest }, context);
  return Object.assign(policy, {
    handlers: policyHandlers(policy),
    metrics: async () => withReading(policyMetrics, { policy: await policy.status() }),
  });
}

/** The API routes of this feature. The excluded route needs recorded flows, and `features/suggest` serves it. */
type PolicyRoute = Exclude<Extract<keyof Handlers, `${string} /v1/policy${string}`>, "GET /v1/policy/suggestion">;

function policyHandlers(policy: HostPolicy): Pick<Handlers, PolicyRoute> {
  return {
    "GET /v1/policy": (request) => policy.status(request.policy),
    "GET /v1/policy/ends": ({ from, to }) => policy.ends(from, to),
    "POST /v1/policy/objects": ({ manifests, removed, allowOutdated, approveHosts }) => {
      if (!allowOutdated) policy.refuseOutdated(manifests);
      return policy.apply(manifests, approveHosts, removed.map(policyNameOf));
    },
    "POST /v1/policy/changes": ({ manifests, removed }) => ({
      changes: policy.changes(manifests, removed.map(policyNameOf)),
    }),
    "DELETE /v1/policy/objects/{namespace}/{name}": async (id) => ({ changed: await policy.withdraw(id) }),
    "DELETE /v1/policy/cluster-policies/{name}": async ({ name }) => ({ changed: await policy.withdraw({ name }) }),
    "PUT /v1/policy/kubernetes": (objects) => policy.replace(readObjects(objects)),
    "PATCH /v1/policy/kubernetes": ({ set, removed }) => {
      const { objects, refused } = readObjects(set);
      return policy.change({ set: objects, removed }, refused);
    },
  };
}
