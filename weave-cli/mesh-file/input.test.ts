/** How `weave apply` and `weave diff` get their files, and what they take them for. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { expect, onTestFinished, test } from "vitest";
import { addCommands } from "../commands/mesh-file.ts";
import { readSources } from "../policy/manifests.ts";
import { readApplyInput } from "./input.ts";
import type { ApplyOptions } from "./operations.ts";

const mesh = "version: 1\nhosts: { vps: {} }";
const manifest = "apiVersion: v1\nkind: Namespace\nmetadata: { name: shop }";

function read(texts: readonly string[], options: ApplyOptions = {}) {
  const sources = texts.map((text, at) => ({ file: `f${at + 1}`, text }));
  return readApplyInput(["-"], sources, options);
}

test("the content decides between a mesh file and manifests, and empty files do not count", () => {
  expect(read(["# nothing", mesh], { prune: true })).toMatchObject({ meshFile: { hosts: { vps: {} } } });
  expect(read([`${manifest}\n---\n${manifest}\n---\n`, "", manifest])).toMatchObject({
    manifests: [{ file: "f1" }, { file: "f1" }, { file: "f3" }],
  });
});

test.each<[readonly string[], ApplyOptions, RegExp]>([
  [[manifest, mesh], {}, /a mesh file \(f2\) with policy manifests \(f1\)\. Move the manifests/],
  [[`${mesh}\n---\n${manifest}`], {}, /a mesh file \(f1\) with policy manifests \(f1\)/],
  [[mesh, mesh], {}, /the mesh file f1 with f2\. Merge them/],
  [["other: 1", mesh], {}, /the mesh file f2 with f1/],
  [[manifest], { prune: true }, /^--prune requires a mesh file.* weave policy rm/],
  [[manifest], { trust: ["vps"] }, /^--trust requires a mesh file.* weave host trust/],
  [["# nothing\n---\n"], { prune: true }, /no mesh file or policy manifest found in standard input/],
  [["kind: List\nitems: []"], {}, /no policy manifest/],
])("%j with %j is refused", (texts, options, message) => {
  expect(() => read(texts, options)).toThrow(
    expect.objectContaining({ code: "INPUT_INVALID", message: expect.stringMatching(message) }),
  );
});

test("a newer mesh file is recognized, whatever else it has", () => {
  expect(() => read([`version: 2\nkind: Mesh\n---\n${manifest}`])).toThrow(/^f1:1: .*Upgrade weave/);
});

test("a directory stands for its YAML and JSON files, in the order of their names", async () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-input-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ["b.json", "a.yml", "README.md"]) writeFileSync(join(directory, name), name);
  expect((await readSources([directory])).map(({ text }) => text)).toEqual(["a.yml", "b.json"]);
  await expect(readSources([join(directory, "c.yaml")])).rejects.toMatchObject({ code: "INPUT_INVALID" });
});

/** Returns the paths that a command line gives to its command. */
function pathsOf(...words: readonly string[]): unknown {
  const program = new Command("weave").enablePositionalOptions().configureOutput({ writeErr: () => {} });
  addCommands(program);
  let paths: unknown;
  for (const command of program.commands)
    command.action(({ file }) => {
      paths = file;
    });
  program.parse(words, { from: "user" });
  return paths;
}

test("-f takes several paths, and can be repeated", () => {
  expect(pathsOf("apply", "-f", "a", "-", "--dry-run", "--file", "b")).toEqual(["a", "-", "b"]);
});

test.each([
  [["apply", "mesh.yaml", "--trust", "vps"], "weave apply -f mesh.yaml --trust vps"],
  [["diff", "--prune", "my mesh.yaml"], "weave diff -f 'my mesh.yaml' --prune"],
  [["apply", "-"], "weave apply -f -"],
  [["apply", "--dry-run"], "weave apply -f PATH --dry-run"],
])("%j fails with the right command line", (words, line) => {
  expect(() => pathsOf(...words)).toThrow(new RegExp(`run: ${line}$`));
});
