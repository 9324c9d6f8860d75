/** Finds the feature levels of policy manifests with the router's own reader, for `weave policy apply`. */
import type { Need } from "../../api/feature-level.ts";
import { sharedValuesOf } from "../../features/policy/mesh-objects.ts";

/** @throws POLICY_INVALID */
export function policyNeeds(manifests: readonly unknown[]): readonly Need[] {
  return sharedValuesOf(manifests).needs;
}
