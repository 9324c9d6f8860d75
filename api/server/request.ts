/** Reads a request as its route describes it: parameters of the path, and the query or the JSON body. */
import type { IncomingMessage } from "node:http";
import type * as v from "valibot";
import { matchSchema } from "../../base/json/read.ts";
import { type Fields, isFields } from "../../base/json/values.ts";
import { apiError, invalidField } from "../error.ts";
import type { ApiRoute } from "../routes.ts";

const bodyBytesMax = 64 * 1024;
const segmentLengthMax = 4_096;

/** Returns the values of the pattern's `{name}` segments in the path, or undefined if the path does not match. */
export function matchPath(pattern: string, path: string): Fields | undefined {
  const wanted = pattern.split("/");
  const given = path.split("/");
  if (wanted.length !== given.length) return undefined;
  const parameters: Record<string, string> = {};
  for (const [at, part] of wanted.entries()) {
    const value = given[at] as string;
    if (!part.startsWith("{")) {
      if (part !== value) return undefined;
      continue;
    }
    const decoded = decode(value);
    if (decoded === undefined || decoded === "" || decoded.length > segmentLengthMax) return undefined;
    parameters[part.slice(1, -1)] = decoded;
  }
  return parameters;
}

function decode(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

/** Reads the request's fields, and validates them against the schema `route.request`. @throws API_REQUEST_INVALID */
export async function readFields(route: ApiRoute, request: IncomingMessage, parameters: Fields): Promise<unknown> {
  const body = parseBody(await readBody(request, route.bodyBytesMax ?? bodyBytesMax));
  if (route.request === undefined) return undefined;
  const hasQuery = request.method === "GET" || request.method === "DELETE";
  const fields = hasQuery ? fieldsOfQuery(route.request, request.url ?? "") : body;
  return readRequest(route.request, { ...fields, ...parameters });
}

interface Field {
  readonly type: string;
  /** The inner schema of an optional field. */
  readonly wrapped?: Field;
}

/**
 * Converts the query's strings to the types of the schema, where possible.
 * @throws API_REQUEST_INVALID for an unknown field, which may be a misspelt filter of a deletion
 */
function fieldsOfQuery(schema: object, url: string): Fields {
  const query = new URLSearchParams(url.split("?", 2)[1]);
  const { entries } = schema as { readonly entries: Readonly<Record<string, Field>> };
  const unknown = [...query.keys()].find((name) => !Object.hasOwn(entries, name));
  if (unknown !== undefined) throw invalidField(unknown, `${unknown} is not a field of this request`);
  const fields: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(entries)) {
    const texts = query.getAll(name);
    const { type } = field.wrapped ?? field;
    if (texts.length > 0) fields[name] = type === "array" ? texts : valueIn(texts[0] as string, type);
  }
  return fields;
}

function valueIn(text: string, type: string): unknown {
  if (type === "number" && /^-?\d{1,15}$/.test(text)) return Number(text);
  if (type === "boolean" && (text === "true" || text === "false")) return text === "true";
  return text;
}

async function readBody(request: IncomingMessage, bytesMax: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > bytesMax)
      throw apiError("API_REQUEST_INVALID", `the body is larger than ${bytesMax} bytes`, { limit: bytesMax });
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}

/** Parses a request's body. An empty body has no fields. @throws API_REQUEST_INVALID if it is not a JSON object */
function parseBody(text: string): Fields {
  if (text === "") return {};
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw apiError("API_REQUEST_INVALID", `the body is not valid JSON: ${(error as Error).message}`);
  }
  if (isFields(value)) return value;
  throw invalidField("the body", "the body must be a JSON object");
}

/** Validates a request's fields, and drops unknown ones. @throws API_REQUEST_INVALID with the first invalid field */
export function readRequest(schema: v.GenericSchema, fields: unknown): unknown {
  const result = matchSchema(schema, fields);
  if ("output" in result) return result.output;
  const field = result.path.map(({ key }) => key).join(".") || "the body";
  throw invalidField(field, `${field} ${result.problem}`);
}
