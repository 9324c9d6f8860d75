/** Reads the text of a mesh file, as strictly as manifests are read. Pure. */

import { type Document, parseAllDocuments } from "yaml";
import type { PendingRecord } from "../../api/feature-level.ts";
import type { WeaveError } from "../../base/error.ts";
import { matchSchema } from "../../base/json/read.ts";
import { isFields, jsonIn, shown } from "../../base/json/values.ts";
import { sharedValuesOf } from "../../features/policy/mesh-objects.ts";
import { unwrapContent } from "../../features/requirement.ts";
import { cliError } from "../error.ts";
import { lineOf } from "../policy/manifest-line.ts";
import { asKubectl, survivesJson } from "../policy/manifests.ts";
import { MeshFile, meshFileVersion } from "./schema.ts";

/** The keys and indexes that lead to a field. */
export type Path = readonly (string | number)[];

export interface FilePolicy {
  /** The object's id, such as `policy/shop/db`, as in `SettingsView.policies`. */
  readonly id: string;
  readonly content: unknown;
  /** The feature level that hosts need to enforce the object. */
  readonly level: number;
  readonly manifest: unknown;
}

export interface ReadFile extends Omit<MeshFile, "policies"> {
  readonly policies: readonly FilePolicy[];
  /** Returns where a field is, as `FILE:LINE`. */
  placeOf(path: Path): string;
  /** Returns an error with the code MESH_FILE_INVALID, whose message names the field and its line. */
  errorAt(path: Path, reason: string): WeaveError;
}

/**
 * Parses a mesh file and validates each field. `check.ts` has the checks that concern several fields.
 * @param name the file's name, for messages
 * @throws MESH_FILE_INVALID
 */
export function readMeshFile(name: string, text: string): ReadFile {
  const invalid = (line: number, reason: string) =>
    cliError("MESH_FILE_INVALID", `${name}:${line}: ${reason}`, { file: name, line });
  const lineAt = (offset: number) => text.slice(0, offset).split("\n").length;
  const [document, second] = parseAllDocuments(text, { ...asKubectl, prettyErrors: false });
  if (document === undefined) throw invalid(1, "the file is empty. Run weave export to print the current settings");
  refuseNewerVersion(name, text, document);
  if (second !== undefined)
    throw invalid(
      lineAt(second.range[0]),
      'a mesh file must be a single YAML document. List policies under the "policies" key',
    );
  const [error] = [...document.errors, ...document.warnings];
  if (error !== undefined) throw invalid(lineAt(error.pos[0]), error.message);

  const lineFor = (path: Path, rest = "") =>
    lineOf(text, document.contents, `${path.map((step) => `["${step}"]`).join("")}.${rest}`);
  const errorAt = (path: Path, reason: string) =>
    invalid(lineFor(path), path.length === 0 ? reason : `${fieldText(path)}: ${reason}`);
  let value: unknown;
  try {
    value = document.toJS();
  } catch (cause) {
    throw invalid(1, (cause as Error).message);
  }
  if (isFields(value) && value["version"] === undefined)
    throw errorAt([], `the mesh file has no version. Add the line "version: ${meshFileVersion}" at the top`);
  // The router gets JSON, in which `.inf` would become null, and a YAML set would become `{}`. In a policy, both
  // would allow everything.
  if (!survivesJson(value))
    throw errorAt(
      pathOutsideJson(value),
      "has a value that JSON cannot represent, such as .inf, a set, or an alias inside its own anchor",
    );
  const result = matchSchema(MeshFile, value);
  if ("problem" in result) {
    const path = result.path.map(({ key }) => key as string | number);
    throw errorAt(path, result.problem);
  }
  const manifests = result.output.policies;
  try {
    const { values, needs } = sharedValuesOf(manifests);
    const policies = values.map(([id, bytes], at) => ({
      id,
      content: unwrapContent(jsonIn(bytes)),
      level: (needs[at] as PendingRecord).level,
      manifest: manifests[at],
    }));
    return { ...result.output, policies, errorAt, placeOf: (path) => `${name}:${lineFor(path)}` };
  } catch (cause) {
    const { code, message, facts } = cause as WeaveError;
    if (code !== "POLICY_INVALID") throw cause;
    throw invalid(lineFor(["policies", String(facts["manifest"] ?? "")], String(facts["field"] ?? "")), message);
  }
}

/**
 * Call this before any other check, because what looks like a mistake may be valid in a newer format.
 * @throws MESH_FILE_INVALID
 */
export function refuseNewerVersion(name: string, text: string, document: Document): void {
  const version = document.get("version");
  if (typeof version !== "number" || !Number.isInteger(version) || version <= meshFileVersion) return;
  const line = lineOf(text, document.contents, "version");
  const reason = `the mesh file has version ${version}, but this version of weave supports only version ${meshFileVersion}. Upgrade weave on this host`;
  throw cliError("MESH_FILE_INVALID", `${name}:${line}: ${reason}`, { file: name, line });
}

function fieldText(path: Path): string {
  const stepText = (step: Path[number]) =>
    typeof step === "string" && /^[\w-]+$/.test(step) ? `.${step}` : `[${shown(step)}]`;
  return path.map(stepText).join("").replace(/^\./, "");
}

/**
 * Returns the path to the first value that JSON cannot represent.
 * @param above the values that enclose `value`. A YAML alias may lead back to them, and so form a cycle.
 */
function pathOutsideJson(value: unknown, above: readonly unknown[] = []): Path {
  if (typeof value !== "object" || value === null || above.includes(value)) return [];
  const [key, inner] = Object.entries(value).find(([, field]) => !survivesJson(field)) ?? [];
  if (key === undefined) return [];
  return [Array.isArray(value) ? Number(key) : key, ...pathOutsideJson(inner, [...above, value])];
}
