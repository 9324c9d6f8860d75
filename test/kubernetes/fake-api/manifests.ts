/** Manifests against Kubernetes' own schemas: values by their validators, names of fields by their types, since validators let
 * unknown fields pass. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";
import { run } from "../../../host/run.ts";

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly rules?: readonly Rule[];
}

export interface Rule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly verbs: readonly string[];
}

type Model = new (data: object) => { validate(): void };

const tsc = fileURLToPath(new URL("../../../node_modules/.bin/tsc", import.meta.url));

export function manifestsIn(text: string): readonly Manifest[] {
  return parseAllDocuments(text, { merge: true }).map((document) => {
    if (document.errors.length > 0) throw document.errors[0] as Error;
    return document.toJS() as Manifest;
  });
}

/** Throws if a value is invalid. */
export async function checkValues(manifest: Manifest): Promise<void> {
  const models = (await import(
    /* @vite-ignore */ `kubernetes-models/${manifest.apiVersion}/${manifest.kind}`
  )) as Record<string, Model>;
  const Kind = models[manifest.kind] as Model;
  new Kind(manifest).validate();
}

/** The compiler's errors; empty if Kubernetes knows all their fields. */
export async function unknownFields(manifests: readonly Manifest[]): Promise<string> {
  const directory = mkdtempSync(fileURLToPath(new URL("../../../build/manifests-", import.meta.url)));
  const lines = manifests.flatMap((manifest, at) => [
    `import type { I${manifest.kind} as Kind${at} } from "kubernetes-models/${manifest.apiVersion}/${manifest.kind}";`,
    `export const object${at}: Kind${at} = ${JSON.stringify(manifest)};`,
  ]);
  try {
    writeFileSync(join(directory, "manifests.ts"), lines.join("\n"));
    const configuration = { extends: "../../tsconfig.base.json", include: ["manifests.ts"] };
    writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(configuration));
    const { stdout } = await run(tsc, ["-p", directory], { acceptStatus: [0, 1, 2], timeoutMs: 60_000 });
    return stdout;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
