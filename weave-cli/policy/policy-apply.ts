/** `weave policy apply` and `weave policy rm`: manage Kubernetes policy manifests in a mesh without Kubernetes. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { type Document, parseAllDocuments, type Tags } from "yaml";
import { WeaveClient } from "../../api/client.ts";
import { checkOutdated } from "../../api/feature-level.ts";
import type { PolicyAppliedView } from "../../api/policy.ts";
import { type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import { WeaveError } from "../../base/error.ts";
import type { WaitOptions } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { policyNeeds } from "../mesh-file/policy-needs.ts";
import { note } from "../output.ts";
import { lineOf } from "./manifest-line.ts";
import { callOf, makeEdit, planEdit, printDryRun } from "./policy-plan.ts";

interface Manifest {
  readonly file: string;
  /** The parsed manifest, not yet validated. The router validates it. */
  readonly value: unknown;
  /** Returns the line of a field in the file. `path` is the field's path, as the router's errors give it. */
  readonly lineOf: (path: string) => number;
}

const manifestNames = /\.(ya?ml|json)$/;
/**
 * Options that make the YAML parser read files as kubectl does: as YAML 1.1, where 0120 is octal for 80 and `<<` merges
 * mappings. Dates, times of day and words such as `e2` stay strings.
 */
export const asKubectl = {
  version: "1.1",
  stringKeys: true,
  customTags: (tags: Tags) =>
    tags.flatMap((definition): Tags => {
      if (typeof definition === "string") return [definition];
      if (definition.format === "TIME" || definition.tag.endsWith(":timestamp")) return [];
      if (!definition.tag.endsWith(":float") || definition.collection !== undefined) return [definition];
      // The library's patterns for floats require no leading digit, so they would read `e2` and `.` as numbers.
      return [{ ...definition, test: new RegExp(`(?![-+]?\\.?(?:[eE]|$))${definition.test?.source}`) }];
    }),
} as const;

/**
 * Applies the manifests at `paths`, each of which is a file, a folder of manifests, or `-` for standard input.
 * Nothing is applied unless all of them can be read.
 */
export async function apply(
  paths: readonly string[],
  {
    dryRun = false,
    allowOutdated = false,
    ...options
  }: WaitOptions & { readonly dryRun?: boolean; readonly allowOutdated?: boolean },
): Promise<void> {
  const { json = false } = options;
  const manifests = (await Promise.all(paths.map(filesAt))).flat().flatMap(([file, text]) => manifestsIn(file, text));
  if (manifests.length === 0) throw unusable(paths.join(" "), "has no manifest");
  const client = new WeaveClient();
  const { members } = await client.call("GET /v1/members");
  const hasPods = members.some(({ cluster }) => cluster !== null);
  try {
    const request = { manifests: manifests.map(({ value }) => value) };
    const send = async () => {
      const answer = await client.call("POST /v1/policy/objects", { ...request, allowOutdated });
      return { fields: answer, notes: [...idleLines(answer), ...(answer.warnings ?? []).map((text) => `! ${text}`)] };
    };
    // In an ordinary run, the router does the refusing.
    const needs = dryRun || allowOutdated ? policyNeeds(request.manifests) : [];
    const edit = { ...request, outdated: checkOutdated(needs, members, allowOutdated) };
    if (dryRun) printDryRun(await planEdit(client, edit), options);
    else await makeEdit(client, edit, options, send);
    if (hasPods && !json) note("These policies do not protect pods. For pods, use kubectl apply");
  } catch (error) {
    const { code, message, facts } = error as WeaveError;
    const manifest = code === "POLICY_INVALID" ? manifests[Number(facts["manifest"])] : undefined;
    throw manifest === undefined
      ? error
      : unusable(manifest.file, message, manifest.lineOf(String(facts["field"] ?? "")));
  }
}

/**
 * @example
 * ! shop/db selects no container yet, so it restricts nothing. Give one these labels in Docker or podman, or run on its host:
 *     weave attach --namespace shop --label app=db CONTAINER
 */
function idleLines({ applied }: PolicyAppliedView): readonly string[] {
  return applied
    .filter(({ selected }) => selected === 0)
    .flatMap((policy) => [
      `! ${policyIdOf(policy)} selects no container yet, so it restricts nothing. Give one these labels in Docker or podman, or run on its host:`,
      `    weave attach --namespace ${policy.namespace || "NAMESPACE"} --label ${policy.labels.join(" --label ") || "KEY=VALUE"} CONTAINER`,
    ]);
}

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
    if (plan.changes.length > 0) return printDryRun(plan, options);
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

async function filesAt(path: string): Promise<readonly (readonly [file: string, text: string])[]> {
  try {
    if (path === "-") return [["standard input", await textOf(process.stdin)]];
    const isFolder = statSync(path).isDirectory();
    const names = isFolder ? readdirSync(path).filter((name) => manifestNames.test(name)) : [];
    const files = isFolder ? names.sort().map((name) => join(path, name)) : [path];
    return files.map((file) => [file, readFileSync(file, "utf8")]);
  } catch (error) {
    throw unusable(path, (error as Error).message);
  }
}

/**
 * Parses the manifests of a file, including the items of a List as `kubectl get -o yaml` prints it.
 * @throws POLICY_INVALID
 */
export function manifestsIn(file: string, text: string): readonly Manifest[] {
  return parseAllDocuments(text, asKubectl).flatMap((document) => {
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) throw unusable(file, error.message);
    const value = contentOf(file, document) as { readonly kind?: unknown; readonly items?: unknown } | null;
    // The router gets JSON, in which `.inf` would become null, and a YAML set would become `{}`. In a policy, both
    // would allow everything.
    if (!survivesJson(value))
      throw unusable(file, "has a value that JSON cannot hold, such as .inf, a set, or an alias inside its own anchor");
    if (value === null) return [];
    const isList = String(value.kind).endsWith("List") && Array.isArray(value.items);
    return (isList ? (value.items as readonly unknown[]) : [value]).map((item, at) => ({
      file,
      value: item,
      lineOf: (path: string) => lineOf(text, document.contents, isList ? `items[${at}].${path}` : path),
    }));
  });
}

function contentOf(file: string, document: Document): unknown {
  try {
    return document.toJS();
  } catch (error) {
    throw unusable(file, (error as Error).message);
  }
}

export function survivesJson(value: unknown): boolean {
  try {
    return isDeepStrictEqual(value, JSON.parse(JSON.stringify(value)));
  } catch {
    return false;
  }
}

function unusable(file: string, reason: string, line?: number): WeaveError {
  if (line === undefined) return new WeaveError("POLICY_INVALID", `${file}: ${reason}`, { file });
  return new WeaveError("POLICY_INVALID", `${file}:${line}: ${reason}`, { file, line });
}
