/** The API's handler for `weave policy suggest`. */
import { apiError } from "../../api/error.ts";
import type { PolicySuggestionView } from "../../api/policy-suggestion.ts";
import { shown } from "../../base/json/values.ts";
import { abridged } from "../../base/lists.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { HostPolicy } from "../policy/host-policy.ts";
import type { Mesh } from "./connections.ts";
import { type RecordsDeps, readRecords } from "./records.ts";
import { suggestionOf } from "./suggestion.ts";

interface Deps extends RecordsDeps, Pick<FeatureContext, "members"> {
  readonly policy: Pick<HostPolicy, "preview">;
}

const namespacesShown = 10;

export function suggestFeature(deps: Deps): Feature {
  return {
    name: "suggest",
    handlers: {
      "GET /v1/policy/suggestion": ({ namespace }) => suggest(deps, namespace),
    },
  };
}

/** @throws POLICY_NAMESPACE_UNKNOWN, HOSTS_OUTDATED */
async function suggest(deps: Deps, namespace: string | undefined): Promise<PolicySuggestionView> {
  const recorded = await readRecords(deps, deps.policy.preview([]).objects.podRanges, confinedHostsOf(deps));
  // Fetching the records can take minutes, and a policy that has arrived meanwhile must limit the suggestion too.
  const inForce = deps.policy.preview([]).objects;
  const { hosts, running, connections } = recorded;
  const ends = [...running, ...connections.flatMap(({ from, to }) => [from, to])];
  const known = new Set(ends.flatMap((end) => end.namespace ?? []));
  if (namespace !== undefined && !known.has(namespace)) {
    const others = known.size === 0 ? "" : `. Use one of ${abridged([...known].toSorted(), namespacesShown)}`;
    const text = `no container of the namespace ${shown(namespace)} is running or was recorded${others}`;
    throw apiError("POLICY_NAMESPACE_UNKNOWN", text, { namespace });
  }
  return { hosts, ...suggestionOf({ ...recorded, namespace, inForce }) };
}

function confinedHostsOf({ members }: Deps): Mesh["confinedHosts"] {
  const confined = members().hosts.filter(({ terms }) => terms.networks !== undefined && terms.cluster === undefined);
  return new Map(confined.map(({ id, name }) => [id, name]));
}
