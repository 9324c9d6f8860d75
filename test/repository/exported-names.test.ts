/**
 * No two modules of the product export the same name, so that a search or an editor's automatic import finds the right
 * one. Qualify a new name with its subject: `RingRecord`, not a second `Record`.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { productSources } from "./sources.ts";

/** The verbs of commands. The function that runs `weave NOUN VERB` is called VERB, in the module of its noun. */
const commandVerbs =
  "accept add approve attach decline detach explain list remove report revoke set show suggest trust version";

/** Names that repeat on purpose, in the files that match. */
const conventions: readonly (readonly [files: RegExp, names: readonly string[]])[] = [
  [/^weave-cli\//, commandVerbs.split(" ")],
  // Each table of commands is loaded through this function.
  [/^weave-cli\/commands\//, ["addCommands"]],
  // The builder of an nftables statement has the name of nft's keyword.
  [/^host\/nftables\/rules\.ts$/, ["counter"]],
];

/** The map's page is a program of its own, which runs in a browser. */
const isPage = (file: string) => file.startsWith("router/map/page/");

function exportsOf(source: string): readonly string[] {
  const declaration = /^export (?:abstract |async )?(?:class|const|function\*?|interface|let|type) (\w+)/gm;
  // A schema and its type, or the overloads of a function, are one export.
  return [...new Set([...source.matchAll(declaration)].map(([, name]) => name as string))];
}

/** One message for each name that several of the sources export. */
function sharedNames(sources: readonly (readonly [file: string, source: string])[]): readonly string[] {
  const exported = sources.flatMap(([file, source]) =>
    exportsOf(source)
      .filter((name) => !conventions.some(([files, names]) => files.test(file) && names.includes(name)))
      .map((name) => ({ file, name })),
  );
  return [...Map.groupBy(exported, ({ name }) => name)]
    .filter(([, places]) => places.length > 1)
    .map(([name, places]) => `${name}: ${places.map(({ file }) => file).join(", ")}`);
}

test("finds a shared name, unless it follows a convention", () => {
  const source = "export async function add() {}\nexport const Row = 1;\nexport type Row = 1;";
  expect(
    sharedNames([
      ["mesh/a.ts", source],
      ["weave-cli/b.ts", source],
    ]),
  ).toEqual(["Row: mesh/a.ts, weave-cli/b.ts"]);
});

test.each([
  ["the router and the command line", (file: string) => !isPage(file)],
  ["the map's page", isPage],
])("each export of %s has a name of its own", (_, isIncluded) => {
  const files = productSources(/\.tsx?$/).filter(isIncluded);
  expect(files.length).toBeGreaterThan(10);
  expect(sharedNames(files.map((file) => [file, readFileSync(file, "utf8")]))).toEqual([]);
});
