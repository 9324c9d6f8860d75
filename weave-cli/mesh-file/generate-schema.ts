/**
 * `node weave-cli/mesh-file/generate-schema.ts` writes `mesh.schema.json`, the JSON Schema for editors, from
 * `schema.ts`.
 */
import { writeFileSync } from "node:fs";
import { toJsonSchema } from "@valibot/to-json-schema";
import { MeshFile } from "./schema.ts";

/**
 * The text of `mesh.schema.json`. It has the fields and their types. Only `weave diff` checks addresses, names and
 * policies.
 */
export function jsonSchemaText(): string {
  const schema = toJsonSchema(MeshFile, { typeMode: "input", ignoreActions: ["check"] });
  return `${JSON.stringify({ title: "Weave mesh file", ...schema }, null, 2)}\n`;
}

if (process.argv[1] === import.meta.filename)
  writeFileSync(new URL("mesh.schema.json", import.meta.url), jsonSchemaText());
