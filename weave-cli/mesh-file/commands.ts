/** `weave apply`, `weave diff` and `weave export`. */

import { readFileSync } from "node:fs";
import { text as textOf } from "node:stream/consumers";
import { WeaveClient } from "../../api/client.ts";
import type { RequestOf } from "../../api/routes.ts";
import { escapeControls } from "../../base/printable.ts";
import { type Change, printEnforced, type WaitOptions } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { note, type OutputOptions, print, printLines } from "../output.ts";
import { followEffect, predictEffect, withOutdated } from "../plan/effect.ts";
import { changeLines, type Effect, effectLines, planJson, planLines } from "../plan/plan-text.ts";
import { type ApplyOptions, applyFile, diffFile, exportMesh } from "./operations.ts";
import type { Plan, UntrustedHost } from "./plan.ts";
import { type ReadFile, readMeshFile } from "./read.ts";
import type { Step } from "./step.ts";

type Options = ApplyOptions & WaitOptions;

export async function apply(path: string, options: Options): Promise<void> {
  const file = await load(path);
  const client = new WeaveClient();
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
    problem ? `the published port ${hostPorts} ${problem}` : [],
  );
  const { result, text } = reportOf(
    { ...plan, warnings: [...plan.warnings, ...problems] },
    connections,
    plan.steps.length > 0 ? effectLines(connections, false) : ["Nothing to change on this host."],
  );
  // Only an admin's steps concern other hosts. It waits even without steps, so that a repeated run checks again.
  const { admin } = await client.call("GET /v1/members");
  if (admin) await printEnforced(client, options, changeOf(plan), result, () => text);
  else print(options, result, () => text);
  noteWarnings(result, options);
  if (plan.untrusted.length === 0) return;
  const hosts = plan.untrusted.map(({ name }) => name).join(", ");
  throw cliError(
    "HOST_NOT_TRUSTED",
    `nobody has trusted the key of ${hosts}. The file is applied, except for the withheld grants`,
    {
      hosts,
    },
  );
}

export async function diff(path: string, options: Options): Promise<void> {
  const client = new WeaveClient();
  const plan = await diffFile(client, await load(path), options);
  const connections = withOutdated(await predictEffect(client, plan.steps), plan.outdated);
  const { result, text } = reportOf(plan, connections, planLines({ changes: plan.steps, connections }));
  print(options, result, () => text);
  noteWarnings(result, options);
  if (plan.steps.length + plan.untrusted.length > 0) process.exitCode = 1;
}

export async function exportFile({ json = false }: OutputOptions): Promise<void> {
  const { file, text, leftOut } = await exportMesh(new WeaveClient());
  for (const line of leftOut) note(escapeControls(`weave: warning: left out: ${line}`));
  print({ json }, file, () => text);
}

async function load(path: string): Promise<ReadFile> {
  if (path === "-") return readMeshFile("standard input", await textOf(process.stdin));
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    throw cliError("MESH_FILE_INVALID", `cannot read ${path}: ${(error as Error).message}`, { file: path });
  }
  return readMeshFile(path, text);
}

/** All restrictions are awaited. A host that the plan has confined need only confirm the policies. */
function changeOf({ steps }: Plan): Change {
  const confinements = steps.filter(
    ({ phase, call }) => phase === "close" && call.route === "POST /v1/members/confine",
  );
  return { except: confinements.map(({ call }) => (call.request as RequestOf<"POST /v1/members/confine">).peer) };
}

/** Describes a plan, as JSON and as text. The text starts with `lines`, and goes on with the untrusted hosts and the settings that wait. */
function reportOf({ steps, waiting, untrusted, warnings }: Plan, connections: Effect | null, lines: readonly string[]) {
  const waits = waiting.length === 0 ? [] : ["Waiting:", ...waiting.map(({ text }) => `  ${text}`)];
  const text = [...lines, ...untrusted.flatMap(untrustedText), ...waits].map((line) => escapeControls(line)).join("\n");
  return { result: { ...planJson({ changes: steps, connections }), waiting, untrusted, warnings }, text };
}

function noteWarnings({ warnings }: Pick<Plan, "warnings">, options: Options): void {
  if (!options.json) for (const warning of warnings) note(escapeControls(`weave: warning: ${warning}`));
}

function untrustedText({ name, key, withheld }: UntrustedHost): readonly string[] {
  return [
    `! ${name}: nobody has trusted the key of this host`,
    ...withheld.map((setting) => `    withheld: ${setting}`),
    `  If ${name} in weave host ls is not your machine, remove it with weave host rm ${name}.`,
    `  If it is, run weave apply with --trust ${name}, or add this line to the host in the file:`,
    `    key: ${key}`,
  ];
}
