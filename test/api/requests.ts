/**
 * Requests to the API, drawn from its description: those that it allows, and those that it forbids in one place. Texts are
 * mostly words that mean something in a mesh, so that requests get further than the first check.
 */
import * as fc from "fast-check";
import { faultIn, type Operation, type Parameter, resolved, type Schema } from "./description.ts";

export interface Request {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  readonly body: string | undefined;
}

interface Described {
  readonly method: string;
  readonly path: string;
  readonly operation: Operation;
}

/** None is a process of this machine, or a file of it: a router in a lab may enter any network namespace. */
const words = [
  "h1",
  "h2",
  "nobody",
  "10.32.0.5",
  "10.32.0.0/24",
  "net:default",
  "eth0",
  "db.weave.internal",
  "n/p",
  "é ☃",
];
const text = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...words) },
  { weight: 1, arbitrary: fc.string({ minLength: 1 }).map((drawn) => `~${drawn}`) },
);

/** As the description wants them. */
export function allowed({ method, path, operation }: Described): fc.Arbitrary<Request> {
  const parameters = operation.parameters ?? [];
  const body = operation.requestBody;
  const drawnBody = body === undefined ? fc.constant(undefined) : drawn(body.content["application/json"].schema);
  return fc
    .tuple(drawnParameters(parameters), body?.required === false ? fc.option(drawnBody, { nil: undefined }) : drawnBody)
    .map(([values, value]) => request(method, path, parameters, values, value));
}

/** Allowed ones in which one thing is not as the description wants it; undefined where it takes everything. */
export function forbidden({ method, path, operation }: Described): fc.Arbitrary<Request> | undefined {
  const parameters = operation.parameters ?? [];
  const schema = operation.requestBody?.content["application/json"].schema;
  const body = schema === undefined ? fc.constant(undefined) : drawn(schema);
  const ways = parameters
    .filter((parameter) => parameter.in === "query")
    .flatMap((parameter) => {
      const wrong = wrongTexts(parameter);
      return wrong.map((value) =>
        fc
          .tuple(drawnParameters(parameters), body)
          .map(([values, sent]) => request(method, path, parameters, { ...values, [parameter.name]: value }, sent)),
      );
    });
  if (schema !== undefined && resolved(schema).type !== undefined)
    ways.push(
      fc
        .tuple(drawnParameters(parameters), spoiled(schema))
        .map(([values, sent]) => request(method, path, parameters, values, sent)),
    );
  return ways.length === 0 ? undefined : fc.oneof(...ways);
}

function request(
  method: string,
  path: string,
  parameters: readonly Parameter[],
  values: Readonly<Record<string, unknown>>,
  body: unknown,
): Request {
  const query = new URLSearchParams();
  let filled = path;
  for (const { name, in: place } of parameters) {
    const value = values[name];
    if (value === undefined) continue;
    if (place === "path") filled = filled.replace(`{${name}}`, encodeURIComponent(textOf(value)));
    else for (const one of [value].flat()) query.append(name, textOf(one));
  }
  return { method, path: query.size > 0 ? `${filled}?${query.toString()}` : filled, body: JSON.stringify(body) };
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function drawnParameters(parameters: readonly Parameter[]): fc.Arbitrary<Readonly<Record<string, unknown>>> {
  const isRequired = (one: Parameter) => one.in === "path" || one.required === true;
  return fc.record(Object.fromEntries(parameters.map((one) => [one.name, drawn(one.schema)])), {
    requiredKeys: parameters.filter(isRequired).map(({ name }) => name),
  });
}

/** Invalid values of a query parameter: missing if it is required, empty, and of the wrong type. */
function wrongTexts({ required, schema }: Parameter): readonly (string | undefined)[] {
  const { type, minLength = 0 } = resolved(schema);
  return [
    ...(required === true ? [undefined] : []),
    ...(minLength > 0 ? [""] : []),
    ...(type === "string" || type === "array" ? [] : ["~"]),
  ];
}

function drawn(schema: Schema): fc.Arbitrary<unknown> {
  const { type, properties = {}, required = [], ...rest } = resolved(schema);
  if (rest.enum !== undefined) return fc.constantFrom(...rest.enum);
  if (rest.anyOf !== undefined) return fc.oneof(...rest.anyOf.map(drawn));
  switch (typeof type === "string" ? type : "any") {
    case "string":
      return text;
    case "boolean":
      return fc.boolean();
    case "integer":
      return fc.integer({ min: rest.minimum ?? -1, max: rest.maximum ?? 70_000 });
    case "array":
      return fc.array(drawn(rest.items ?? {}), { maxLength: 3 });
    case "object": {
      const further = required.filter((name) => properties[name] === undefined).map((name) => [name, {}] as const);
      const known = Object.fromEntries(
        [...Object.entries(properties), ...further].map(([name, one]) => [name, drawn(one)]),
      );
      const named = fc.record(known, { requiredKeys: [...required] });
      if (rest.additionalProperties === undefined) return named;
      return fc.dictionary(text, drawn(rest.additionalProperties), { maxKeys: 3 });
    }
    default:
      return fc.jsonValue({ maxDepth: 2 });
  }
}

/** An allowed value with something else, or nothing, in one place, so that it is allowed no more. */
function spoiled(schema: Schema): fc.Arbitrary<unknown> {
  return fc
    .tuple(drawn(schema), fc.nat(), fc.option(fc.jsonValue({ maxDepth: 1 }), { nil: undefined }))
    .map(([value, place, other]) => {
      const places = placesIn(value);
      return replaced(value, places[place % places.length] as readonly string[], other);
    })
    .filter((value) => value !== undefined && faultIn(schema, JSON.parse(JSON.stringify(value))) !== undefined);
}

function placesIn(value: unknown): readonly (readonly string[])[] {
  if (typeof value !== "object" || value === null) return [[]];
  return [[], ...Object.entries(value).flatMap(([key, inner]) => placesIn(inner).map((place) => [key, ...place]))];
}

function replaced(value: unknown, [key, ...rest]: readonly string[], other: unknown): unknown {
  if (key === undefined) return other;
  const inner = replaced((value as Readonly<Record<string, unknown>>)[key], rest, other);
  return Array.isArray(value) ? value.with(Number(key), inner) : { ...(value as object), [key]: inner };
}
