/** `weave policy rm`. */

import { WeaveClient } from "../../api/client.ts";
import { type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import type { WeaveError } from "../../base/error.ts";
import type { WaitOptions } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { printDryRun } from "../plan/effect.ts";
import { planJson, planLines } from "../plan/plan-text.ts";
import { callOf, makeEdit, planEdit } from "./policy-plan.ts";

/**
 * Removes a policy. With `cluster`, `text` names a ClusterNetworkPolicy. That also removes a policy which the router
 * cannot read, and therefore does not list.
 */
export async function withdraw(
  text: string,
  {
    cluster = false,
    dryRun = false,
    ...options
  }: WaitOptions & { readonly cluster?: boolean; readonly dryRun?: boolean },
): Promise<void> {
  const client = new WeaveClient();
  const { policies, meshPolicies = [] } = await client.call("GET /v1/policy");
  const removed: PolicyName = cluster ? { name: text } : policyToDelete([...policies, ...meshPolicies], text);
  if (dryRun) {
    const plan = await planEdit(client, { removed });
    if (plan.changes.length > 0) return printDryRun(options, planJson(plan), planLines(plan));
    throw cliError("POLICY_UNKNOWN", `the mesh has no policy ${text}; weave policy ls shows all`, { policy: text });
  }
  const remove = (policy: PolicyName) => {
    const { route, request } = callOf({ removed: policy });
    return client.call(route, request as never);
  };
  await makeEdit(client, { removed }, options, async () => {
    await remove(removed).catch((error: WeaveError) => {
      // The name may mean a ClusterNetworkPolicy that was removed before, and so is not listed. Try it as one, so that
      // a repeated removal succeeds.
      if (error.code === "POLICY_UNKNOWN" && !text.includes("/")) return remove({ name: text });
      throw error;
    });
    return {};
  });
}

/**
 * A name without a namespace means a ClusterNetworkPolicy or a policy in `default`.
 * @throws POLICY_AMBIGUOUS when both exist; POLICY_UNKNOWN when only other namespaces have the name
 */
export function policyToDelete(policies: readonly PolicyName[], text: string): PolicyName {
  const slash = text.indexOf("/");
  if (slash !== -1) return { namespace: text.slice(0, slash), name: text.slice(slash + 1) };
  const ids = new Set(policies.map(policyIdOf));
  const namesakes = [...ids].filter((id) => id.endsWith(`/${text}`));
  // The router would take this for a repeated removal if `default` once had such a policy, and report success.
  if (!ids.has(text) && !ids.has(`default/${text}`) && namesakes.length > 0)
    throw cliError(
      "POLICY_UNKNOWN",
      `the namespace default has no policy ${text}. Give the full name, as in weave policy rm ${namesakes[0]}`,
      { policy: text },
    );
  if (!ids.has(text)) return { namespace: "default", name: text };
  if (!ids.has(`default/${text}`)) return { name: text };
  throw cliError(
    "POLICY_AMBIGUOUS",
    `two policies have the name ${text}. Run weave policy rm default/${text}, or weave policy rm --cluster ${text}`,
    { policy: text },
  );
}
