/** Previews of the operations on policies and on confinement. */
import { type PolicyName, policyIdOf, policyNameOf } from "../../api/policy-types.ts";
import { meshState, withConfinement } from "../decision/mesh.ts";
import type { FeatureContext } from "../feature.ts";
import { type MeshPolicies, meshPolicies, withPolicies } from "../policy/decision.ts";
import type { HostPolicy } from "../policy/host-policy.ts";
import { closureId } from "../policy/objects/closure.ts";
import type { Policy } from "../policy/objects/policy.ts";
import type { Prediction, Previews, State } from "./preview.ts";

export function policyPreviews(policy: Pick<HostPolicy, "preview">, peerKeyOf: FeatureContext["peerKeyOf"]): Previews {
  return {
    "POST /v1/policy/objects": ({ manifests, removed }, { snapshot }) => {
      // Take only the manifests' own objects from the preview. The router may have applied later operations by now.
      const { applied, namespaces, objects } = policy.preview(manifests);
      const present = snapshot.get(meshPolicies);
      const only = <Value>(all: ReadonlyMap<string, Value>, keys: readonly string[]) =>
        [...all].filter(([key]) => keys.includes(key));
      // A manifest that replaces an unreadable record also ends the closure that stands in for that record.
      const kept = [...present.policies].filter(([id, { closure }]) => !closure || objects.policies.has(id));
      return {
        isOfPolicies: true,
        isIncomplete: hasUnreadable(present),
        snapshot: withPolicies(snapshot, {
          policies: without(removed.map(policyNameOf), [...kept, ...only(objects.policies, applied.map(policyIdOf))]),
          namespaces: new Map([...present.namespaces, ...only(objects.namespaces, namespaces)]),
        }),
      };
    },
    "DELETE /v1/policy/objects/{namespace}/{name}": withoutPolicy,
    "DELETE /v1/policy/cluster-policies/{name}": withoutPolicy,
    "POST /v1/members/confine": ({ peer, networks }, { snapshot }) => {
      // A network that the same change creates has no recorded connections.
      const known = snapshot.get(meshState).networks.filter(({ name }) => networks?.includes(name));
      const numbers = networks === null ? undefined : known.map(({ number }) => number);
      return { snapshot: withConfinement(snapshot, peerKeyOf(peer), numbers) };
    },
  };
}

function withoutPolicy(policy: PolicyName, { snapshot }: State): Prediction {
  const present = snapshot.get(meshPolicies);
  const policies = without([policy], present.policies);
  return {
    isOfPolicies: true,
    isIncomplete: hasUnreadable(present),
    snapshot: withPolicies(snapshot, { ...present, policies }),
  };
}

function without(removed: readonly PolicyName[], policies: Iterable<readonly [string, Policy]>): Map<string, Policy> {
  const ids = new Set(removed.map(policyIdOf));
  // A policy's closure on outdated hosts ends with it.
  return new Map(
    [...policies].filter(([id, { closure }]) => !ids.has(closure ? closureId({ ...closure, isClosedHere: true }) : id)),
  );
}

/** Policies add up, so the effect of a change is unknown while other hosts enforce one that this host cannot read. */
function hasUnreadable({ policies }: MeshPolicies): boolean {
  return [...policies.values()].some(({ closure }) => closure?.isClosedHere);
}
