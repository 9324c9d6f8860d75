/** Reads the present state from a router, and runs the steps of a plan. It keeps no state, so any run completes an interrupted one. */
import type { WeaveClient } from "../../api/client.ts";
import { apiError } from "../../api/error.ts";
import type { PolicyAppliedView } from "../../api/policy.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { WeaveError } from "../../base/error.ts";
import { cliError } from "../error.ts";
import { checkFile } from "./check.ts";
import { type Exported, exportOf } from "./export.ts";
import { isOnAdmin, type Mesh } from "./mesh.ts";
import { type Plan, planOf } from "./plan.ts";
import type { ReadFile } from "./read.ts";
import type { Call, Step } from "./step.ts";

export type Client = Pick<WeaveClient, "call">;

export interface ApplyOptions {
  readonly prune?: boolean;
  /** Names or keys of hosts. */
  readonly accept?: readonly string[];
}

/** A step can make another one possible, such as the removal of a network after the end of a confinement. */
const roundsMax = 4;

/** @throws MESH_FILE_REFUSED, NOT_A_MEMBER */
async function readMesh(client: Client, others?: Mesh["others"]): Promise<Mesh> {
  const settings = await client.call("GET /v1/settings");
  const { admission, members } = await client.call("GET /v1/members");
  if (admission !== "invitation")
    throw cliError(
      "MESH_FILE_REFUSED",
      "a mesh file needs a mesh with invitations. In a mesh with a password or --open, use the single commands",
    );
  if (!members.some(({ key, state }) => key === settings.self && state !== "ejected"))
    throw apiError("NOT_A_MEMBER", "this host is not a member of a mesh. weave status shows why");
  const mesh = { ...settings, members, others: others ?? new Map() };
  if (others !== undefined || !isOnAdmin(mesh)) return mesh;
  const answers = await client.call("GET /v1/settings/hosts");
  return { ...mesh, others: new Map(answers.map(({ key, settings }) => [key, settings])) };
}

/** Changes nothing. @throws MESH_FILE_INVALID, HOST_NOT_ACCEPTED, and as `readMesh` */
export async function diffFile(
  client: Client,
  file: ReadFile,
  { prune = false, accept = [] }: ApplyOptions,
): Promise<Plan> {
  const mesh = await readMesh(client);
  checkFile(file, mesh, prune);
  return planOf({ file, mesh, prune }, accept);
}

/**
 * Returns the steps that ran, with their warnings and what still waits. It stops at the first step that fails, because later steps may give access that
 * the failed one should have limited. `done` is called after each step.
 * @throws as `diffFile`, before any change; the router's error with the line of the file; MESH_FILE_CONTESTED
 */
export async function applyFile(
  client: Client,
  file: ReadFile,
  { prune = false, accept = [] }: ApplyOptions,
  done: (step: Step) => void = () => {},
): Promise<Plan> {
  let mesh = await readMesh(client);
  checkFile(file, mesh, prune);
  let plan = planOf({ file, mesh, prune }, accept);
  const ran: Step[] = [];
  const warnings: string[] = [];
  for (let round = 1; plan.steps.length > 0; round++) {
    if (round > roundsMax) {
      const text = `${plan.steps[0]?.setting} differs again after it was applied. Check whether another admin applies another file`;
      throw cliError("MESH_FILE_CONTESTED", text);
    }
    const sent = new Set<Call>();
    for (const step of plan.steps) {
      if (!sent.has(step.call)) warnings.push(...(await run(client, file, step)));
      sent.add(step.call);
      ran.push(step);
      done(step);
    }
    mesh = await readMesh(client, mesh.others);
    // The acceptances are stored now. A host that has taken one of the names since must not get one too.
    plan = planOf({ file, mesh, prune }, []);
  }
  return { ...plan, steps: ran, warnings: [...new Set([...warnings, ...plan.warnings])] };
}

/** Returns the warnings that the single command would print. */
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
    const text = `${file.placeOf(path)}: cannot ${action} the ${setting}: ${error.message}\nThe earlier steps are done. The next weave apply continues here`;
    throw new WeaveError(error.code, text, error.facts);
  }
}

function warningsIn(answer: unknown): readonly string[] {
  const { warnings = [], applied = [] } = answer as Partial<PolicyAppliedView & { warnings: readonly string[] }>;
  const idle = applied.filter(({ selected }) => selected === 0).map(policyIdOf);
  return [...warnings, ...idle.map((id) => `the policy ${id} selects no container yet, so it restricts nothing`)];
}

/** @throws NOT_AN_ADMIN, and as `readMesh` and `exportOf` */
export async function exportMesh(client: Client): Promise<Exported> {
  const mesh = await readMesh(client);
  if (isOnAdmin(mesh)) return exportOf(mesh);
  const admins = mesh.members.flatMap(({ name, state }) => (state === "admin" ? name : []));
  throw apiError("NOT_AN_ADMIN", `only an admin can export the mesh. Run the command on ${admins.join(" or ")}`);
}
