/** `weave policy rm`. */

import { WeaveClient } from "../../api/client.ts";
import { type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import type { WeaveError } from "../../base/error.ts";
import { isFields } from "../../base/json/values.ts";
import type { WaitOptions } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { note } from "../output.ts";
import { printDryRun } from "../plan/effect.ts";
import { planJson, planLines } from "../plan/plan-text.ts";
import { type ManifestDocument, manifestsIn, readSources } from "./manifests.ts";
import { makeEdit, type PolicyEdit, planEdit, policyChangesOf } from "./policy-plan.ts";

interface Options extends WaitOptions {
  /** The names are those of ClusterNetworkPolicies. */
  readonly cluster?: boolean;
  readonly dryRun?: boolean;
  readonly file?: readonly string[];
}

/**
 * Removes the named policies, or the objects of the manifests in `file`, in one request. Policies add up, so removing
 * only some of them could deny connections. For that reason, an unknown name prevents the whole change.
 */
export async function withdraw(names: readonly string[], options: Options): Promise<void> {
  const client = new WeaveClient();
  const { file, dryRun = false } = options;
  const edit = await (file ? removalOfFiles(client, file) : removalOfNames(client, names, options));
  if (dryRun) {
    const plan = await planEdit(client, edit);
    return printDryRun(options, planJson(plan), planLines(plan));
  }
  await makeEdit(client, edit, options, async () => {
    await client.call("POST /v1/policy/objects", edit);
    return {};
  });
}

/** @throws POLICY_UNKNOWN, with all unknown names; POLICY_AMBIGUOUS, POLICY_OF_KUBERNETES */
async function removalOfNames(
  client: WeaveClient,
  names: readonly string[],
  { cluster = false, dryRun = false }: Options,
): Promise<PolicyEdit> {
  const { policies, meshPolicies = [] } = await client.call("GET /v1/policy");
  const removed: PolicyName[] = [];
  const unknown: string[] = [];
  for (const text of new Set(names)) {
    const meant = cluster ? { name: text } : policyToDelete([...policies, ...meshPolicies], text);
    // A name may also mean a ClusterNetworkPolicy that is not listed, because it is unreadable or was removed before.
    const candidates = meant.namespace === undefined || text.includes("/") ? [meant] : [meant, { name: text }];
    const stored = await firstThat(candidates, (policy) => isStored(client, policy));
    if (stored) removed.push(stored);
    else if (dryRun || !(await firstThat(candidates, (policy) => wasRemoved(client, policy)))) unknown.push(text);
  }
  if (unknown.length === 0) return { manifests: [], removed };
  const policy = unknown.join(", ");
  throw cliError(
    "POLICY_UNKNOWN",
    `the mesh has no policy ${policy}, so nothing was removed; run weave policy ls to list policies`,
    { policy },
  );
}

/**
 * Skips the policies that the mesh does not have, because a file may have been applied only in part. A namespace exists
 * as long as it has containers, so removing it means removing its labels.
 */
async function removalOfFiles(client: WeaveClient, paths: readonly string[]): Promise<PolicyEdit> {
  const objects = (await readSources(paths)).flatMap(({ file, text }) => manifestsIn(file, text)).map(objectOf);
  if (objects.length === 0) throw cliError("INPUT_INVALID", `no policy manifest found in ${paths.join(", ")}`);
  const removed: PolicyName[] = [];
  const manifests: unknown[] = [];
  for (const object of objects) {
    if ("policy" in object) {
      if (await isStored(client, object.policy)) removed.push(object.policy);
      else note(`weave: warning: the mesh has no policy ${policyIdOf(object.policy)}`);
      continue;
    }
    const blank = { apiVersion: "v1", kind: "Namespace", metadata: { name: object.namespace } };
    const [change] = await policyChangesOf(client, { manifests: [blank] });
    if (change?.action === "change") manifests.push(blank);
  }
  return { manifests, removed };
}

/** Reads only the kind and the name, so that the rest of the manifest need not be valid. @throws INPUT_INVALID */
export function objectOf({
  file,
  value,
  lineOf,
}: ManifestDocument): { readonly policy: PolicyName } | { readonly namespace: string } {
  const { kind, metadata } = isFields(value) ? value : {};
  const { name, namespace: given } = isFields(metadata) ? metadata : {};
  const namespace = given ?? "default";
  if (typeof name === "string" && typeof namespace === "string") {
    if (kind === "NetworkPolicy") return { policy: { namespace, name } };
    if (kind === "ClusterNetworkPolicy") return { policy: { name } };
    if (kind === "Namespace") return { namespace: name };
  }
  const line = lineOf("");
  const text = `${file}:${line}: expected a NetworkPolicy, ClusterNetworkPolicy or Namespace with metadata.name`;
  throw cliError("INPUT_INVALID", text, { file, line });
}

async function isStored(client: WeaveClient, policy: PolicyName): Promise<boolean> {
  return (await policyChangesOf(client, { manifests: [], removed: [policy] })).length > 0;
}

/**
 * Whether a policy that is not stored has existed before, in which case a repeated removal succeeds. The router tells
 * that only in its answer to a removal, which changes nothing here.
 * @throws POLICY_OF_KUBERNETES
 */
async function wasRemoved(client: WeaveClient, { namespace, name }: PolicyName): Promise<boolean> {
  try {
    if (namespace === undefined) await client.call("DELETE /v1/policy/cluster-policies/{name}", { name });
    else await client.call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace, name });
    return true;
  } catch (error) {
    if ((error as WeaveError).code === "POLICY_UNKNOWN") return false;
    throw error;
  }
}

async function firstThat<Item>(items: readonly Item[], holds: (item: Item) => Promise<boolean>) {
  for (const item of items) if (await holds(item)) return item;
  return undefined;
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
      `the default namespace has no policy ${text}. Specify the full name, as in weave policy rm ${namesakes[0]}`,
      { policy: text },
    );
  if (!ids.has(text)) return { namespace: "default", name: text };
  if (!ids.has(`default/${text}`)) return { name: text };
  throw cliError(
    "POLICY_AMBIGUOUS",
    `two policies are named ${text}. Run weave policy rm default/${text}, or weave policy rm --cluster ${text}`,
    { policy: text },
  );
}
