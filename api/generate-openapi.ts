/** `node api/generate-openapi.ts` writes `openapi.yaml`, the description of the API (OpenAPI 3.1), from `routes.ts`. */
import { writeFileSync } from "node:fs";
import { type ConversionConfig, toJsonSchema, toJsonSchemaDefs } from "@valibot/to-json-schema";
import type { GenericSchema } from "valibot";
import { Document, isScalar, isSeq, visit } from "yaml";
import { RoutesView, RouteView } from "./announced-routes.ts";
import * as containers from "./containers.ts";
import * as diagnosis from "./diagnosis.ts";
import * as meshMap from "./mesh-map.ts";
import * as names from "./names.ts";
import { NetworkView } from "./networks.ts";
import * as policy from "./policy.ts";
import * as report from "./report.ts";
import { type ApiRoute, routes } from "./routes.ts";
import { labels } from "./schema.ts";
import * as status from "./status.ts";

interface Fields {
  readonly properties?: Readonly<Record<string, { readonly description?: string }>>;
  readonly required?: readonly string[];
}

/** Schemas with a name of their own in the document. */
const definitions: Readonly<Record<string, GenericSchema>> = Object.fromEntries(
  [status, containers, diagnosis, meshMap, names, { NetworkView }, policy, report, { RoutesView, RouteView }]
    .flatMap((schemas) => Object.entries<GenericSchema>({ ...schemas }))
    .toSorted(([a], [b]) => (a < b ? -1 : 1)),
);

const options: ConversionConfig = {
  ignoreActions: ["raw_transform"],
  typeMode: "input",
  overrideSchema: ({ valibotSchema }) =>
    valibotSchema === labels ? { type: "object", additionalProperties: { type: "string" } } : undefined,
};

const problem = {
  type: "object",
  required: ["type", "title", "status", "detail", "code", "facts"],
  properties: {
    type: { type: "string", description: "`urn:weave:error:CODE`." },
    title: { type: "string" },
    status: { type: "integer" },
    detail: { type: "string", description: "What failed, and what to do." },
    code: { type: "string", description: "A stable error code. See `error.ts` for the meanings." },
    facts: { type: "object" },
  },
};

function schemaOf(schema: GenericSchema): object {
  const { $schema: _version, $defs: _definitions, ...json } = toJsonSchema(schema, { definitions, ...options });
  return inComponents(json);
}

function inComponents(json: object): object {
  return JSON.parse(JSON.stringify(json).replaceAll("#/$defs/", "#/components/schemas/")) as object;
}

function contentOf(schema: GenericSchema, type = "application/json"): object {
  return { [type]: { schema: schemaOf(schema) } };
}

function operationOf(method: string, path: string, route: ApiRoute): object {
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = ""]) => name);
  const hasQuery = method === "GET" || method === "DELETE";
  const fields = route.request ? (inComponents(toJsonSchema(route.request, options)) as Fields) : {};
  const { properties = {}, required = [] } = fields;
  const others = Object.keys(properties).filter((name) => !inPath.includes(name));
  const parameters = (inPath.length > 0 || hasQuery ? Object.keys(properties) : [])
    .filter((name) => inPath.includes(name) || hasQuery)
    .map((name) => {
      const { description, ...schema } = properties[name] ?? {};
      const place = inPath.includes(name) ? "path" : "query";
      return { name, in: place, required: required.includes(name), ...(description && { description }), schema };
    });
  const bodyRequired = required.filter((name) => others.includes(name));
  const body = {
    type: "object",
    required: bodyRequired,
    properties: Object.fromEntries(others.map((name) => [name, properties[name]])),
  };
  const schema = inPath.length === 0 && route.request ? schemaOf(route.request) : body;
  const requestBody = { required: bodyRequired.length > 0, content: { "application/json": { schema } } };
  const otherAnswers = Object.entries(route.otherAnswers ?? {}).map(([code, { description, answer }]) => [
    code,
    { description, content: contentOf(answer) },
  ]);
  return {
    summary: route.summary,
    ...(parameters.length > 0 && { parameters }),
    ...(route.request && !hasQuery && { requestBody }),
    responses: {
      200: {
        description: "Success",
        content: contentOf(route.answer, route.isStream ? "text/event-stream" : "application/json"),
      },
      ...Object.fromEntries(otherAnswers),
      default: {
        description: ["Failure", ...(route.errors ?? [])].join(", "),
        content: { "application/problem+json": { schema: { $ref: "#/components/schemas/Problem" } } },
      },
    },
  };
}

/** The text of `openapi.yaml`. */
export function openApi(): string {
  const paths: Record<string, Record<string, object>> = {};
  for (const [name, route] of Object.entries(routes)) {
    const [method = "", path = ""] = name.split(" ");
    paths[path] = { ...paths[path], [method.toLowerCase()]: operationOf(method, path, route) };
  }
  const document = new Document(
    {
      openapi: "3.1.0",
      info: {
        title: "weave router",
        version: "1",
        summary: "The API of a host's router, on its unix socket /run/weave/weave.sock.",
        description:
          "This API is experimental: a later version may change it. JSON over HTTP. Errors are RFC 9457 problem details with a stable `code`. Any user who can open the socket (root and members of the weave group) can enter any network namespace on the host.",
      },
      servers: [{ url: "http://weave/" }],
      paths,
      components: { schemas: { Problem: problem, ...inComponents(toJsonSchemaDefs(definitions, options)) } },
    },
    { aliasDuplicateObjects: false },
  );
  // Write short collections and lists of scalars in YAML's flow style, on one line.
  visit(document, {
    Collection: (_key, node) => {
      node.flow = JSON.stringify(node).length < 100 || (isSeq(node) && node.items.every(isScalar));
    },
  });
  return `# Made from routes.ts by generate-openapi.ts.\n${document.toString({ lineWidth: 120, flowCollectionPadding: false })}`;
}

if (process.argv[1] === import.meta.filename) writeFileSync(new URL("openapi.yaml", import.meta.url), openApi());
