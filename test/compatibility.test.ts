/** Formats only grow: everything that the previous release defined is still defined in the same way. */
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import protobuf from "protobufjs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { addedWords } from "../features/policy/objects/levels.ts";
import { type Formats, formats } from "./compatibility/formats.ts";
import { extractRelease, hasHistory, releasedFiles, releasedText } from "./previous-release.ts";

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

describe.runIf(hasHistory)("compared with the previous release's own schemas", async () => {
  const current = await formats();
  let directory = "";
  let released: Formats;
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "weave-release-"));
    extractRelease(directory);
    symlinkSync(resolve("node_modules"), join(directory, "node_modules"));
    const program = join(directory, "test/compatibility/formats.ts");
    released = JSON.parse(execFileSync(process.execPath, ["--no-warnings", program], { encoding: "utf8" }));
  }, 120_000);
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  test("shared values, endpoint rows, mesh files, options and policies keep every field and its type", () => {
    expect(released.data).toHaveProperty(["shared value KEY/lan-ports.ports.network"]);
    expect(released.data).toHaveProperty(["mesh file.hosts.publish.ports"]);
    expect(current.data).toMatchObject(released.data);
    expect(current.policies).toMatchObject(released.policies);
  });

  test("stable commands keep their arguments, flags, JSON fields and exit statuses", () => {
    expect(released.commands).toHaveProperty(["host ls --json .members[].name"]);
    expect(current.commands).toMatchObject(released.commands);
  });

  test("a new field of an existing object is optional, because older data lacks it", () => {
    const isInOldObject = (path: string) => path.slice(0, path.lastIndexOf(".")) in released.data;
    const required = Object.entries(current.data).filter(([, type]) => !type.endsWith("?"));
    expect(required.filter(([path]) => !(path in released.data) && isInOldObject(path))).toEqual([]);
  });

  test("a new field or value in a policy needs a new feature level", () => {
    expect(released.policies).toHaveProperty(["spec.podSelector.matchExpressions.operator=In"]);
    const hasLevel = (word: string) => {
      const level = addedWords.get(word) ?? 0;
      return released.featureLevel < level && level <= current.featureLevel;
    };
    const added = Object.keys(current.policies).filter((path) => !(path in released.policies));
    const unmarked = added.filter(
      (path) => !path.split(/[.]/).some((word) => hasLevel(word) || hasLevel(word.replace(/=.*/, ""))),
    );
    expect(unmarked, "raise featureLevel, and list the word in features/policy/objects/levels.ts").toEqual([]);
  });

  test("a new term of membership needs a new feature level, and is a field of the message Terms", () => {
    const file = "mesh/members/wire.proto";
    const [before, after] = [releasedText(file), readFileSync(file, "utf8")].map((text) =>
      Object.keys(fieldsIn(protobuf.parse(text).root)),
    );
    const addedTo = (message: string) =>
      after?.filter((field) => field.startsWith(`.members.${message} `) && !before?.includes(field));
    expect(before).toContain(".members.Terms 1");
    expect(addedTo("Network"), "older admins would erase the field").toEqual([]);
    if (current.featureLevel === released.featureLevel) expect(addedTo("Terms"), "raise featureLevel").toEqual([]);
  });

  test("every key of the store keeps its name", () => {
    const before = storeKeysIn(directory);
    expect(before).toContain("members/recovery-key");
    expect([...before.difference(storeKeysIn("."))]).toEqual([]);
  });
});

/** Finds the store's keys and prefixes by the convention for their constants: `const NAMEKey = "OWNER/NAME"`. */
function storeKeysIn(root: string): ReadonlySet<string> {
  const files = globSync("{datapath,features,gossip,ipam-crdt,mesh,router}/**/*.ts", { cwd: root });
  const constant = /^(?:export )?const \w*(?:[kK]ey|[pP]refix) = "([\w-]+\/[\w/-]*)"/gm;
  const keysIn = (file: string) =>
    Array.from(readFileSync(join(root, file), "utf8").matchAll(constant), ([, key = ""]) => key);
  return new Set(files.filter((file) => !file.endsWith(".test.ts")).flatMap(keysIn));
}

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
