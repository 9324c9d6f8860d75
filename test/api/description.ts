/** `api/openapi.yaml`, as tests read it: its operations, and validation against its schemas. */
import { readFileSync } from "node:fs";
import { Ajv2020 } from "ajv/dist/2020.js";
import { parse } from "yaml";

/** As much of a JSON schema as the description uses for requests. */
export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
}

export interface Parameter {
  readonly name: string;
  readonly in: "path" | "query";
  readonly required?: boolean;
  readonly schema: Schema;
}

interface Answer {
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

export interface Operation {
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly required?: boolean; readonly content: { "application/json": { schema: Schema } } };
  /** By status, or `default`. */
  readonly responses: Readonly<Record<string, Answer>>;
}

interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

export const descriptionFile = new URL("../../api/openapi.yaml", import.meta.url);
export const description = parse(readFileSync(descriptionFile, "utf8")) as Description;

/** All operations, each with its method and path. */
export const operations = Object.entries(description.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({ method: method.toUpperCase(), path, operation })),
);

const ajv = new Ajv2020({ strict: false });
const checks = new WeakMap<Schema, ReturnType<typeof ajv.compile>>();

/** The validation errors; undefined if the value is valid. */
export function faultIn(schema: Schema, value: unknown): string | undefined {
  const check = checks.get(schema) ?? ajv.compile({ ...schema, components: description.components });
  checks.set(schema, check);
  return check(value) ? undefined : ajv.errorsText(check.errors);
}

/** The description of an answer with this status. */
export function answerOf({ responses }: Operation, status: number): Answer {
  return (responses[status] ?? responses["default"]) as Answer;
}

/** The schema that a reference leads to, or itself. */
export function resolved(schema: Schema): Schema {
  if (schema.$ref === undefined) return schema;
  const [name = ""] = schema.$ref.split("/").slice(3);
  return resolved(description.components.schemas[name] as Schema);
}
