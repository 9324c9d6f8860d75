/** Reads the files of `-f`, and parses Kubernetes policy manifests. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { getSystemErrorMessage, isDeepStrictEqual } from "node:util";
import { type Document, parseAllDocuments, type Tags } from "yaml";
import { WeaveError } from "../../base/error.ts";
import { cliError } from "../error.ts";
import { lineOf } from "./manifest-line.ts";

export interface ManifestSource {
  /** The file's path, or "standard input". */
  readonly file: string;
  readonly text: string;
}

export interface ManifestDocument {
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
 * Reads each path, which is a file, a directory of YAML and JSON files, or `-` for standard input.
 * @throws INPUT_INVALID
 */
export async function readSources(paths: readonly string[]): Promise<readonly ManifestSource[]> {
  return (await Promise.all(Array.from(new Set(paths), sourcesAt))).flat();
}

async function sourcesAt(path: string): Promise<readonly ManifestSource[]> {
  try {
    if (path === "-") return [{ file: "standard input", text: await textOf(process.stdin) }];
    const isDirectory = statSync(path).isDirectory();
    const names = isDirectory ? readdirSync(path).filter((name) => manifestNames.test(name)) : [];
    const files = isDirectory ? names.sort().map((name) => join(path, name)) : [path];
    return files.map((file) => ({ file, text: readFileSync(file, "utf8") }));
  } catch (error) {
    const { errno, message, path: file = path } = error as NodeJS.ErrnoException;
    const reason = errno === undefined ? message : getSystemErrorMessage(errno);
    throw cliError("INPUT_INVALID", `cannot read ${file}: ${reason}`, { file });
  }
}

/** Adds the file and the line to an error about one of the manifests. Returns any other error as it is. */
export function withLocation(error: unknown, manifests: readonly ManifestDocument[]): unknown {
  const { code, message, facts } = error as WeaveError;
  const manifest = code === "POLICY_INVALID" ? manifests[Number(facts["manifest"])] : undefined;
  if (manifest === undefined) return error;
  return unusable(manifest.file, message, manifest.lineOf(String(facts["field"] ?? "")));
}

/**
 * Parses the manifests of a file, including the items of a List as `kubectl get -o yaml` prints it.
 * @throws POLICY_INVALID
 */
export function manifestsIn(file: string, text: string): readonly ManifestDocument[] {
  return parseAllDocuments(text, asKubectl).flatMap((document) => {
    const [error] = [...document.errors, ...document.warnings];
    if (error !== undefined) throw unusable(file, error.message);
    const value = contentOf(file, document) as { readonly kind?: unknown; readonly items?: unknown } | null;
    // The router gets JSON, in which `.inf` would become null, and a YAML set would become `{}`. In a policy, both
    // would allow everything.
    if (!survivesJson(value))
      throw unusable(
        file,
        "has a value that JSON cannot represent, such as .inf, a set, or an alias inside its own anchor",
      );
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
