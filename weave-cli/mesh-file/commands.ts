/** `weave apply`, `weave diff` and `weave export`. The first two take a mesh file or policy manifests. */

import { WeaveClient } from "../../api/client.ts";
import { checkOutdated } from "../../api/feature-level.ts";
import type { RequestOf } from "../../api/routes.ts";
import { escapeControls } from "../../base/printable.ts";
import { sharedValuesOf } from "../../features/policy/mesh-objects.ts";
import { type EnforcedChange, printEnforced, type WaitOptions } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { exitStatusOf } from "../exit-code.ts";
import { note, type OutputOptions, print, printLines } from "../output.ts";
import { followEffect, predictEffect, printDryRun, withOutdated } from "../plan/effect.ts";
import { changeLines, type Effect, effectLines, planJson, planLines, type Plan as Shown } from "../plan/plan-text.ts";
import { type ManifestDocument, readSources, withLocation } from "../policy/manifests.ts";
import { makeEdit, type PolicyEdit, policyChangesOf, policyStepsOf } from "../policy/policy-plan.ts";
import { type ApplyInput, readApplyInput } from "./input.ts";
import { type ApplyOptions, applyFile, diffFile, exportMesh, warningsIn } from "./operations.ts";
import type { MeshFilePlan, UntrustedHost } from "./plan.ts";
import type { ReadFile } from "./read.ts";
import type { Step } from "./step.ts";

type Options = ApplyOptions & WaitOptions & { readonly file: readonly string[]; readonly dryRun?: boolean };

/** The pending settings, untrusted hosts and warnings of a plan. Manifests have these fields too, for `--json`. */
type Remarks = Omit<MeshFilePlan, "steps">;
const noRemarks: Remarks = { waiting: [], untrusted: [], warnings: [] };

export async function apply(options: Options): Promise<void> {
  const input = await readInput(options);
  const client = new WeaveClient();
  if (options.dryRun) {
    const { steps, outdated, ...plan } = await preview(client, input, options);
    const shown = { ...plan, connections: withOutdated(await predictEffect(client, steps), outdated) };
    printDryRun(options, resultOf(shown), [...planLines(shown), ...remarkLines(plan)]);
    noteWarnings(plan, options);
    // The real run would fail in the same way.
    if (plan.untrusted.length > 0) process.exitCode = exitStatusOf("HOST_NOT_TRUSTED");
  } else if ("meshFile" in input) await applyMeshFile(client, input.meshFile, options);
  else await applyManifests(client, input.manifests, options);
}

export async function diff(options: Options): Promise<void> {
  const input = await readInput(options);
  const client = new WeaveClient();
  const { steps, outdated, ...plan } = await preview(client, input, options);
  const isChanged = plan.changes.length > 0;
  const shown = { ...plan, connections: withOutdated(await predictEffect(client, isChanged ? steps : []), outdated) };
  print(options, resultOf(shown), () => [...planLines(shown), ...remarkLines(plan)].join("\n"));
  noteWarnings(plan, options);
  if (isChanged || plan.untrusted.length > 0) process.exitCode = 1;
}

export async function exportFile({ json = false }: OutputOptions): Promise<void> {
  const { file, text, leftOut } = await exportMesh(new WeaveClient());
  for (const line of leftOut) note(escapeControls(`weave: warning: omitted: ${line}`));
  print({ json }, file, () => text);
}

async function readInput(options: Options): Promise<ApplyInput> {
  return readApplyInput(options.file, await readSources(options.file), options);
}

/** Finds the changes, and the steps that would make them. */
async function preview(client: WeaveClient, input: ApplyInput, options: Options) {
  if ("meshFile" in input) {
    const plan = await diffFile(client, input.meshFile, options);
    return { ...plan, changes: plan.steps };
  }
  return withManifests(client, input.manifests, options, async (edit) => ({
    ...noRemarks,
    changes: await policyChangesOf(client, edit),
    steps: policyStepsOf(edit),
    outdated: edit.outdated,
  }));
}

async function applyMeshFile(client: WeaveClient, file: ReadFile, options: Options): Promise<void> {
  let effect = async (): Promise<Effect | null> => null;
  const printStep = (step: Step) => {
    if (!options.json) printLines(changeLines(step).join("\n"));
  };
  const plan = await applyFile(client, file, options, printStep, async (steps, outdated) => {
    const followed = await followEffect(client, steps);
    effect = async () => withOutdated(await followed(), outdated);
  });
  const connections = await effect();
  const { published } = await client.call("GET /v1/published");
  const problems = published.flatMap(({ hostPorts, problem }) =>
    problem ? `published port ${hostPorts} ${problem}` : [],
  );
  const result = resultOf({ ...plan, changes: plan.steps, connections, warnings: [...plan.warnings, ...problems] });
  const lines = plan.steps.length > 0 ? effectLines(connections, false) : ["Nothing to change on this host."];
  const text = [...lines, ...remarkLines(plan)].join("\n");
  // Only an admin's steps concern other hosts. It waits even without steps, so that a repeated run checks again.
  const { admin } = await client.call("GET /v1/members");
  if (admin) await printEnforced(client, options, changeOf(plan), result, () => text);
  else print(options, result, () => text);
  noteWarnings(result, options);
  if (plan.untrusted.length === 0) return;
  const hosts = plan.untrusted.map(({ name }) => name).join(", ");
  throw cliError(
    "HOST_NOT_TRUSTED",
    `the key of ${hosts} is not trusted yet. The file was applied, but the grants that depend on that key were skipped`,
    {
      hosts,
    },
  );
}

function applyManifests(client: WeaveClient, manifests: readonly ManifestDocument[], options: Options): Promise<void> {
  const { allowOutdated = false } = options;
  return withManifests(client, manifests, options, (edit) =>
    makeEdit(client, edit, options, async () => {
      const answer = await client.call("POST /v1/policy/objects", { manifests: edit.manifests, allowOutdated });
      const warnings = warningsIn(answer);
      return { fields: { ...noRemarks, warnings }, notes: warnings.map((text) => `! ${text}`) };
    }),
  );
}

/**
 * Validates the manifests, and passes them to `use`.
 * @throws POLICY_INVALID, with the file and the line; HOSTS_OUTDATED
 */
async function withManifests<Result>(
  client: WeaveClient,
  manifests: readonly ManifestDocument[],
  { json = false, allowOutdated = false }: Options,
  use: (edit: PolicyEdit) => Promise<Result>,
): Promise<Result> {
  try {
    const values = manifests.map(({ value }) => value);
    const { needs } = sharedValuesOf(values);
    const { members } = await client.call("GET /v1/members");
    const result = await use({ manifests: values, outdated: checkOutdated(needs, members, allowOutdated) });
    const hasPods = members.some(({ cluster }) => cluster !== null);
    if (hasPods && !json) note("These policies do not protect pods. For pods, use kubectl apply");
    return result;
  } catch (error) {
    throw withLocation(error, manifests);
  }
}

/** All restrictions are awaited. A host that the plan has confined need only confirm the policies. */
function changeOf({ steps }: MeshFilePlan): EnforcedChange {
  const confinements = steps.filter(
    ({ phase, call }) => phase === "close" && call.route === "POST /v1/members/confine",
  );
  return { except: confinements.map(({ call }) => (call.request as RequestOf<"POST /v1/members/confine">).peer) };
}

/** Returns the document of `--json`. */
function resultOf({ changes, connections, waiting, untrusted, warnings }: Shown & Remarks) {
  return { ...planJson({ changes, connections }), waiting, untrusted, warnings };
}

/** Lists the untrusted hosts, and the settings that wait. */
function remarkLines({ waiting, untrusted }: Remarks): readonly string[] {
  const waits = waiting.length === 0 ? [] : ["Waiting:", ...waiting.map(({ text }) => `  ${text}`)];
  return [...untrusted.flatMap(untrustedText), ...waits].map((line) => escapeControls(line));
}

function noteWarnings({ warnings }: Pick<MeshFilePlan, "warnings">, options: Options): void {
  if (!options.json) for (const warning of warnings) note(escapeControls(`weave: warning: ${warning}`));
}

function untrustedText({ name, key, withheld }: UntrustedHost): readonly string[] {
  return [
    `! ${name}: this host's key is not trusted yet`,
    ...withheld.map((setting) => `    withheld: ${setting}`),
    `  If ${name} in weave host ls is not your machine, remove it with weave host rm ${name}.`,
    `  If it is, run weave apply with --trust ${name}, or add this line to the host in the file:`,
    `    key: ${key}`,
  ];
}
