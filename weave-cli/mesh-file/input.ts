/** Tells a mesh file from policy manifests by their content, for `weave apply` and `weave diff`. Pure. */

import { isMap, isScalar, parseAllDocuments } from "yaml";
import { cliError } from "../error.ts";
import { asKubectl, type ManifestDocument, type ManifestSource, manifestsIn } from "../policy/manifests.ts";
import type { ApplyOptions } from "./operations.ts";
import { type ReadFile, readMeshFile, refuseNewerVersion } from "./read.ts";

export type ApplyInput = { readonly meshFile: ReadFile } | { readonly manifests: readonly ManifestDocument[] };

type Kind = "mesh file" | "manifest" | "unknown";

const manifestKeys = ["apiVersion", "kind", "metadata", "spec"];
const meshFileKeys = ["version", "networks", "hosts", "policies"];

/**
 * Parses either one mesh file or any number of manifests. Skips empty files.
 * @param paths the paths from which the sources were read, for messages
 * @throws INPUT_INVALID, MESH_FILE_INVALID, POLICY_INVALID
 */
export function readApplyInput(
  paths: readonly string[],
  sources: readonly ManifestSource[],
  options: ApplyOptions,
): ApplyInput {
  const files = sources
    .map((source) => ({ ...source, kinds: kindsIn(source) }))
    .filter(({ kinds }) => kinds.length > 0);
  const [first] = files;
  // An empty file is often the output of a failed command, and would make --prune remove all policies.
  if (first === undefined) throw refusal(`no mesh file or policy manifest found in ${namesOf(paths)}`);
  const [meshFile, secondMeshFile] = files.filter(({ kinds }) => kinds.includes("mesh file"));
  const manifestFile = files.find(({ kinds }) => kinds.includes("manifest"));
  if (meshFile && manifestFile)
    throw refusal(
      `cannot combine a mesh file (${meshFile.file}) with policy manifests (${manifestFile.file}). Move the manifests into the mesh file's "policies" list, or apply them separately`,
    );
  if (meshFile && files.length > 1) {
    const other = secondMeshFile ?? files.find((file) => file !== meshFile);
    throw refusal(`cannot combine the mesh file ${meshFile.file} with ${other?.file}. Merge them into one file`);
  }
  // A single file of an unknown kind is probably a mesh file with a mistake, which the reader then points out.
  if (files.length === 1 && !manifestFile) return { meshFile: readMeshFile(first.file, first.text) };

  if (options.prune)
    throw refusal(
      "--prune requires a mesh file, because manifests do not describe the whole mesh. To remove policies, run weave policy rm",
    );
  if (options.trust !== undefined)
    throw refusal("--trust requires a mesh file. To trust a host that a policy names, run weave host trust HOST");
  const manifests = files.flatMap(({ file, text }) => manifestsIn(file, text));
  if (manifests.length === 0) throw refusal(`no policy manifest found in ${namesOf(paths)}`);
  return { manifests };
}

/** Returns the kind of each YAML document that is not empty. Syntax errors are left to the reader of that kind. */
function kindsIn({ file, text }: ManifestSource): readonly Kind[] {
  return parseAllDocuments(text, asKubectl).flatMap((document): Kind | readonly [] => {
    // A newer mesh file may have any fields, even those of a manifest.
    refuseNewerVersion(file, text, document);
    const { contents, errors } = document;
    const isEmpty = contents === null || (isScalar(contents) && contents.value === null);
    if (isEmpty && errors.length === 0) return [];
    const hasAny = (keys: readonly string[]) => isMap(contents) && keys.some((key) => contents.has(key));
    if (hasAny(manifestKeys)) return "manifest";
    return hasAny(meshFileKeys) ? "mesh file" : "unknown";
  });
}

function namesOf(paths: readonly string[]): string {
  return paths.map((path) => (path === "-" ? "standard input" : path)).join(", ");
}

function refusal(message: string): Error {
  return cliError("INPUT_INVALID", message);
}
