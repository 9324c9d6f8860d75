/**
 * Describes this tree's JSON formats and stable commands. As a program it prints the description, so that `compatibility.test.ts` can run
 * the previous release's copy of this file.
 */
import { Command } from "commander";
import type * as v from "valibot";
import { featureLevel } from "../../api/feature-level.ts";
import { launchOptions } from "../../api/launch-options.ts";
import { RowSchema } from "../../features/containers/endpoint-row.ts";
import { networkPolicySchemas } from "../../features/policy/objects/read.ts";
import { clusterPolicySchemas } from "../../features/policy/objects/read-cluster-policy.ts";
import { sharedValueKinds } from "../../router/core/shared-values.ts";
import { fullName, subcommandsOf } from "../../weave-cli/commands/command.ts";
import { experimentalMark, stableCommands, stableJsonPaths } from "../../weave-cli/commands/stable-core.ts";
import { addCommandsFor } from "../../weave-cli/commands/tables.ts";
import { exitStatuses } from "../../weave-cli/exit-code.ts";
import { MeshFile } from "../../weave-cli/mesh-file/schema.ts";

/** By the path of a field, its type, with a question mark if it may be absent. A value of an enumeration is `PATH=VALUE`. */
export type Fields = Readonly<Record<string, string>>;

export interface Formats {
  readonly featureLevel: number;
  /** Shared values, endpoint rows, the mesh file and the options of `weave launch`. */
  readonly data: Fields;
  readonly policies: Fields;
  /** The arguments, flags and JSON fields of the stable commands, and the exit statuses. */
  readonly commands: Fields;
}

/** The properties of Valibot's schemas and actions that lead to other schemas. */
interface Node {
  readonly kind: string;
  readonly type: string;
  readonly pipe?: readonly Node[];
  readonly entries?: Readonly<Record<string, Node>>;
  readonly options?: readonly (Node | string)[];
  readonly wrapped?: Node;
  readonly item?: Node;
  readonly value?: Node;
  readonly metadata?: { readonly item?: Node };
  readonly literal?: unknown;
  readonly getter?: (input: unknown) => Node;
}

function* fieldsOf(node: Node, path: string): Generator<readonly [string, string]> {
  for (const step of node.pipe ?? []) yield* fieldsOf(step, path);
  if (node.pipe !== undefined) return;
  if (node.getter !== undefined) yield* fieldsOf(node.getter({}), path);
  for (const [name, entry] of Object.entries(node.entries ?? {})) {
    const mayBeAbsent = entry.wrapped !== undefined || "fallback" in entry || entry.type === "unknown";
    yield [`${path}.${name}`, (entry.wrapped ?? entry).type + (mayBeAbsent ? "?" : "")];
    yield* fieldsOf(entry, `${path}.${name}`);
  }
  for (const option of node.options ?? [])
    if (typeof option === "string") yield [`${path}=${option}`, "value?"];
    else yield* fieldsOf(option, path);
  if (node.type === "literal") yield [`${path}=${String(node.literal)}`, "value?"];
  for (const inner of [node.wrapped, node.item, node.value, node.metadata?.item])
    if (inner?.kind === "schema") yield* fieldsOf(inner, path);
}

function describe(schemas: Readonly<Record<string, v.GenericSchema>>): Fields {
  const fields = Object.entries(schemas).flatMap(([name, schema]) => [
    [name, "format?"] as const,
    ...fieldsOf(schema as Node, name),
  ]);
  return Object.fromEntries(fields);
}

async function describeCommands(): Promise<Fields> {
  const program = new Command("weave");
  await addCommandsFor("", program);
  const fields: Record<string, string> = {};
  for (const command of subcommandsOf(program).flatMap((one) => [one, ...subcommandsOf(one)])) {
    const name = fullName(command);
    if (!stableCommands.has(name)) continue;
    fields[name] = "command";
    for (const [at, argument] of command.registeredArguments.entries())
      fields[`${name} argument ${at + 1}`] = argument.name().toLowerCase();
    for (const { long, short, required, hidden, description } of command.options) {
      if (hidden || description.startsWith(experimentalMark)) continue;
      for (const flag of [long, short]) if (flag) fields[`${name} ${flag}`] = required ? "text" : "switch";
    }
    for (const path of stableJsonPaths(name)) fields[`${name} --json ${path}`] = "field";
  }
  for (const [kind, { status }] of Object.entries(exitStatuses)) fields[`exit status ${status}`] = kind;
  return fields;
}

export async function formats(): Promise<Formats> {
  const values = sharedValueKinds.map(({ declaration: { name, schema } }) => [`shared value ${name}`, schema] as const);
  const options = launchOptions.map(({ name, value }) => [`option ${name}`, value ? "text?" : "switch?"] as const);
  return {
    featureLevel,
    data: {
      ...describe({ ...Object.fromEntries(values), "endpoint row": RowSchema, "mesh file": MeshFile }),
      ...Object.fromEntries(options),
    },
    policies: describe({ ...networkPolicySchemas, ...clusterPolicySchemas }),
    commands: await describeCommands(),
  };
}

if (import.meta.main) process.stdout.write(JSON.stringify(await formats()));
