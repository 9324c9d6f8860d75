/** Formats only grow: everything that the previous release defined is still defined in the same way. */
import { readFileSync } from "node:fs";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { hasHistory, releasedFiles, releasedText } from "./previous-release.ts";

test.runIf(hasHistory)("every field of a message keeps its number and its type", () => {
  const files = releasedFiles(/\/wire\.proto$/);
  expect(files).toContain("mesh/wire.proto");
  for (const file of files) {
    const [released, current] = [releasedText(file), readFileSync(file, "utf8")];
    expect(fieldsIn(protobuf.parse(current).root), file).toMatchObject(fieldsIn(protobuf.parse(released).root));
  }
});

// protocol-vectors.test.ts compares the file with what the product computes.
test.runIf(hasHistory)("every test vector keeps its bytes", () => {
  const file = "docs/design/protocol-vectors.json";
  const [released = file] = releasedFiles(/\/protocol-vectors\.json$/);
  expect(JSON.parse(readFileSync(file, "utf8"))).toMatchObject(JSON.parse(releasedText(released)));
});

test.runIf(hasHistory)("the HTTP API keeps every operation", () => {
  const file = "api/openapi.yaml";
  const current = new Set(operationsIn(readFileSync(file, "utf8")));
  expect(operationsIn(releasedText(file)).filter((operation) => !current.has(operation))).toEqual([]);
});

/** By `MESSAGE NUMBER`, how a field is encoded. Its name is not on the wire, and may change. */
function fieldsIn(scope: protobuf.NamespaceBase): Readonly<Record<string, string>> {
  const fields: Record<string, string> = {};
  if (scope instanceof protobuf.Type) {
    for (const { id, type, repeated } of scope.fieldsArray)
      fields[`${scope.fullName} ${id}`] = repeated ? `repeated ${type}` : type;
  }
  for (const nested of scope.nestedArray) {
    if (nested instanceof protobuf.Namespace) Object.assign(fields, fieldsIn(nested));
    if (nested instanceof protobuf.Enum)
      for (const number of Object.values(nested.values)) fields[`${nested.fullName} ${number}`] = "value";
  }
  return fields;
}

function operationsIn(openApi: string): readonly string[] {
  const { paths } = parse(openApi) as { readonly paths: Readonly<Record<string, object>> };
  return Object.entries(paths).flatMap(([path, methods]) => Object.keys(methods).map((method) => `${method} ${path}`));
}
