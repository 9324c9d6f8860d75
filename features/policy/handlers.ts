/** The API's handlers for NetworkPolicy. */
import { apiError } from "../../api/error.ts";
import type { Handlers } from "../../api/routes.ts";
import type { HostPolicy } from "./host-policy.ts";
import { type ObjectsRead, readObjects } from "./objects/read-objects.ts";

type PolicyRoute = Extract<keyof Handlers, `${string} /v1/policy${string}`>;

export function policyHandlers(policy: HostPolicy): Pick<Handlers, PolicyRoute> {
  return {
    "GET /v1/policy": () => policy.status(),
    "GET /v1/policy/verdict": ({ from, to, protocol, port }) => policy.verdict(from, to, { protocol, port }),
    "GET /v1/policy/openings": ({ from, to }) => policy.openings(from, to),
    "POST /v1/policy/objects": ({ manifests }) => policy.apply(manifests),
    "DELETE /v1/policy/objects/{namespace}/{name}": async (id) => {
      await policy.withdraw(id);
      return { done: true };
    },
    "DELETE /v1/policy/cluster-policies/{name}": async ({ name }) => {
      await policy.withdraw({ name });
      return { done: true };
    },
    "PUT /v1/policy/kubernetes": (objects) => policy.replace(objectsOf(objects)),
    "PATCH /v1/policy/kubernetes": ({ set, removed }) => {
      const { objects, refused } = objectsOf(set);
      return policy.change({ set: objects, removed }, refused);
    },
  };
}

function objectsOf(value: unknown): ObjectsRead {
  try {
    return readObjects(value);
  } catch (error) {
    throw apiError("API_REQUEST_INVALID", (error as Error).message);
  }
}
