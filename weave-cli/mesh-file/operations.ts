/**
 * Reads the mesh's present state from the router, and runs the steps of a plan. Nothing is stored between runs, so any
 * run completes an interrupted run.
 */

import type { WeaveClient } from "../../api/client.ts";
import { apiError } from "../../api/error.ts";
import { checkOutdated, type PendingRecord } from "../../api/feature-level.ts";
import type { PolicyAppliedView } from "../../api/policy.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import type { RequestOf } from "../../api/routes.ts";
import { WeaveError } from "../../base/error.ts";
import { pushAll } from "../../base/lists.ts";
import { levelOfTerms, noTerms } from "../../mesh/members/terms.ts";
import { cliError } from "../error.ts";
import type { Call } from "../plan/call.ts";
import { checkFile } from "./check.ts";
import { buildExport, type Exported } from "./export.ts";
import { isOnAdmin, type MeshState } from "./mesh.ts";
import { type MeshFilePlan, planOf } from "./plan.ts";
import type { ReadFile } from "./read.ts";
import type { Step } from "./step.ts";

export type Client = Pick<WeaveClient, "call">;

export interface ApplyOptions {
  readonly prune?: boolean;
  /** The names or public keys of the hosts that `--trust` names. */
  readonly trust?: readonly string[];
  readonly allowOutdated?: boolean;
}

/**
 * How often `applyFile` plans again. A step can make a further step possible: for example, a network can be removed
 * only after no host is confined to that network any more.
 */
const roundsMax = 4;

/** @throws MESH_FILE_REFUSED, NOT_A_MEMBER */
async function readMesh(client: Client, others?: MeshState["others"]): Promise<MeshState> {
  const settings = await client.call("GET /v1/settings");
  const { admission, members } = await client.call("GET /v1/members");
  if (admission !== "invitation")
    throw cliError(
      "MESH_FILE_REFUSED",
      "a mesh file requires a mesh that uses invitations. In a mesh with a password or --open, use the individual commands",
    );
  if (!members.some(({ key, state }) => key === settings.self && state !== "removed"))
    throw apiError("NOT_A_MEMBER", "this host is not a member of a mesh. Run weave status to see why");
  const mesh = { ...settings, members, others: others ?? new Map() };
  if (others !== undefined || !isOnAdmin(mesh)) return mesh;
  const answers = await client.call("GET /v1/settings/hosts");
  return { ...mesh, others: new Map(answers.map(({ key, settings }) => [key, settings])) };
}

/**
 * Plans the steps, but runs none. `outdated` has the sentences of `checkOutdated`.
 * @throws MESH_FILE_INVALID, HOST_NOT_TRUSTED, HOSTS_OUTDATED, and the errors of `readMesh`
 */
export async function diffFile(
  client: Client,
  file: ReadFile,
  { prune = false, trust = [], allowOutdated = false }: ApplyOptions,
): Promise<MeshFilePlan & { readonly outdated: readonly string[] }> {
  const mesh = await readMesh(client);
  checkFile(file, mesh, prune);
  const plan = planOf({ file, mesh, prune }, trust);
  return { ...plan, outdated: checkOutdated(needsOf(file, plan), mesh.members, allowOutdated) };
}

/**
 * Applies a mesh file. Returns the steps that ran, with their warnings and the settings that still wait. Stops at the
 * first step that fails, because later steps may give access that the failed step should have limited.
 * @param done called after each step
 * @param begin called with the planned steps and the sentences of `checkOutdated`, before the first one runs
 * @throws the errors of `diffFile`, before any change; the router's error, with the file's line; MESH_FILE_CONTESTED
 */
export async function applyFile(
  client: Client,
  file: ReadFile,
  { prune = false, trust = [], allowOutdated = false }: ApplyOptions,
  done: (step: Step) => void = () => {},
  begin: (steps: readonly Step[], outdated: readonly string[]) => Promise<void> = async () => {},
): Promise<MeshFilePlan> {
  let mesh = await readMesh(client);
  checkFile(file, mesh, prune);
  let plan = planOf({ file, mesh, prune }, trust);
  await begin(plan.steps, checkOutdated(needsOf(file, plan), mesh.members, allowOutdated));
  const ran: Step[] = [];
  const warnings: string[] = [];
  for (let round = 1; plan.steps.length > 0; round++) {
    if (round > roundsMax) {
      const text = `${plan.steps[0]?.setting} changed again after it was applied. Check whether another admin is applying a different file`;
      throw cliError("MESH_FILE_CONTESTED", text);
    }
    const sent = new Set<Call>();
    for (const step of plan.steps) {
      if (!sent.has(step.call)) pushAll(warnings, await run(client, file, allowOutdated ? overriding(step) : step));
      sent.add(step.call);
      ran.push(step);
      done(step);
    }
    mesh = await readMesh(client, mesh.others);
    // Plan again without `--trust`. The keys are stored now, and a host that has since taken one of the names must not
    // be trusted too.
    plan = planOf({ file, mesh, prune }, []);
  }
  return { ...plan, steps: ran, warnings: [...new Set([...warnings, ...plan.warnings])] };
}

/** Returns the feature levels of the policies and confinements that the plan writes. */
function needsOf({ policies }: ReadFile, { steps }: MeshFilePlan): readonly PendingRecord[] {
  const written = new Set(steps.flatMap(({ phase, path }) => (phase === "add-policy" ? path.slice(1) : [])));
  const confinements = steps.flatMap(({ host, call }) => {
    if (call.route !== "POST /v1/members/confine") return [];
    const networks = (call.request as RequestOf<typeof call.route>).networks?.map((name) => ({ name }));
    return { what: `the confinement of ${host}`, level: levelOfTerms({ ...noTerms, networks }) };
  });
  return [...policies.flatMap(({ id, level }, at) => (written.has(at) ? { what: id, level } : [])), ...confinements];
}

/** Returns the step with `allowOutdated` in its request, if its operation can refuse for outdated hosts. */
function overriding(step: Step): Step {
  const { route, request } = step.call;
  if (route !== "POST /v1/policy/objects" && route !== "POST /v1/members/confine") return step;
  return { ...step, call: { route, request: { ...(request as object), allowOutdated: true } } };
}

/** Runs one step, and returns the warnings that the equivalent single `weave` command would print. */
async function run(
  client: Client,
  file: ReadFile,
  { call, path, action, setting, harmlessError }: Step,
): Promise<readonly string[]> {
  try {
    return warningsIn(await client.call(call.route, call.request as never));
  } catch (error) {
    if (!(error instanceof WeaveError)) throw error;
    if (error.code === harmlessError) return [];
    const text = `${file.placeOf(path)}: cannot ${action} the ${setting}: ${error.message}\nThe earlier steps were applied. Run weave apply again to continue from this step`;
    throw new WeaveError(error.code, text, error.facts);
  }
}

/** Returns the warnings in the router's answer to a change. */
export function warningsIn(answer: unknown): readonly string[] {
  const { warnings = [], applied = [] } = answer as Partial<PolicyAppliedView & { warnings: readonly string[] }>;
  return [...applied.filter(({ selected }) => selected === 0).map(idleWarning), ...warnings];
}

function idleWarning(policy: PolicyAppliedView["applied"][number]): string {
  const flags = `--namespace ${policy.namespace || "NAMESPACE"} --label ${policy.labels.join(" --label ") || "KEY=VALUE"}`;
  return `policy ${policyIdOf(policy)} does not select any containers yet, so it restricts nothing. Label a container in Docker or podman, or run this on its host: weave attach ${flags} CONTAINER`;
}

/** @throws NOT_AN_ADMIN, and the errors of `readMesh` and `buildExport` */
export async function exportMesh(client: Client): Promise<Exported> {
  const mesh = await readMesh(client);
  if (isOnAdmin(mesh)) return buildExport(mesh);
  const admins = mesh.members.flatMap(({ name, state }) => (state === "admin" ? name : []));
  throw apiError("NOT_AN_ADMIN", `only an admin can export the mesh. Run this command on ${admins.join(" or ")}`);
}
