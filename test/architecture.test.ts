/** Import rules, purity and shape of the sources. Each rule is also tried on a broken fixture, so that a blind rule fails too. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { importViolations, type Source } from "./import-rules.ts";
import { type Module, modules } from "./modules.ts";

const tracked = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard"], { encoding: "utf8" })
  .split("\n")
  .filter((file) => file !== "" && existsSync(file));
const sources: Source[] = tracked
  .filter((file) => /\.(tsx?|js)$/.test(file) && !file.startsWith("base/generated/"))
  .map((file) => ({ path: file, text: readFileSync(file, "utf8") }));

describe("the import rules", () => {
  it("sees the sources", () => {
    expect(sources.length).toBeGreaterThan(20);
  });

  it("hold: no forbidden import, no circle, no unknown folder, no impurity in a pure file", () => {
    expect(importViolations(modules, sources)).toEqual([]);
  });

  it("every folder is a module with a README", () => {
    const folders = new Set(
      tracked.filter((file) => file.includes("/") && !file.startsWith(".")).map((file) => file.split("/")[0] as string),
    );
    for (const folder of folders) {
      expect(Object.keys(modules), `the table of modules has no ${folder}`).toContain(folder);
      expect(existsSync(`${folder}/README.md`), `${folder}/README.md`).toBe(true);
    }
  });

  const small: Readonly<Record<string, Module>> = {
    low: { job: "", imports: [], shells: { "shell.ts": ["node:fs"] } },
    high: { job: "", imports: ["low"] },
    "low/own": { job: "", imports: [] },
    "many/*": { job: "", imports: ["low"] },
  };
  const broken: readonly [string, Source[], RegExp][] = [
    ["a forbidden import", [{ path: "low/a.ts", text: 'import { b } from "../high/b.ts";' }], /low may not import/],
    [
      "a forbidden type import",
      [{ path: "low/a.ts", text: 'import type { B } from "../high/b.ts";' }],
      /may not import/,
    ],
    ["a forbidden dynamic import", [{ path: "low/a.ts", text: 'const b = import("../high/b.ts");' }], /may not import/],
    ["a forbidden re-export", [{ path: "low/a.ts", text: 'export * from "../high/b.ts";' }], /may not import/],
    ["a forbidden package", [{ path: "low/a.ts", text: 'import fs from "node:fs";' }], /package node:fs/],
    [
      "a folder that reaches into another's subfolder",
      [{ path: "high/a.ts", text: 'import "../low/own/a.ts";' }],
      /may not/,
    ],
    ["two folders of a default row", [{ path: "many/a/a.ts", text: 'import "../b/b.ts";' }], /many\/a may not/],
    ["an unknown folder", [{ path: "attic/a.ts", text: "" }], /no attic/],
    ["a clock in a pure file", [{ path: "low/a.ts", text: "export const t = Date.now();" }], /pure file uses/],
    [
      "a circle",
      [
        { path: "low/a.ts", text: 'import "./b.ts";' },
        { path: "low/b.ts", text: 'import "./a.ts";' },
      ],
      /circle: low\/a.ts -> low\/b.ts -> low\/a.ts/,
    ],
  ];
  it.each(broken)("fall at %s", (_, fixture, expected) => {
    expect(importViolations(small, fixture).join("\n")).toMatch(expected);
  });

  it("let a shell file have its module", () => {
    expect(importViolations(small, [{ path: "low/shell.ts", text: 'import fs from "node:fs";' }])).toEqual([]);
  });
});

describe("the shape", () => {
  it("file names are kebab-case and carry none of the words that say nothing", () => {
    const wrong = sources
      .map((source) => source.path.split("/").at(-1) as string)
      .filter((name) => !/^[a-z0-9]+([.-][a-z0-9]+)*$/.test(name) || /manager|helper|util|misc|common/.test(name));
    expect(wrong).toEqual([]);
  });

  it("every source file begins with a header comment", () => {
    const bare = sources.filter(
      (source) => !/^(#!.*\n)?\/[*/]/.test(source.text) && !source.path.endsWith(".config.ts"),
    );
    expect(bare.map((source) => source.path)).toEqual([]);
  });

  it('no comment in the product begins with "What", "Of" or "Who": name the thing, or use a subject and a verb', () => {
    // A line of `//` that follows another one continues a comment.
    const riddle = /(?:\/\*\*?\s+(?:\* )?|(?<!\/\/.*\n *)\/\/ )(?:What|Of|Who(?:m|se|ever)?) .*/g;
    const product = tracked.filter(
      (file) => /\.(tsx?|js|cc?|h|proto)$/.test(file) && !/^test\/|\.test\.|\/(testing|fuzz)\//.test(file),
    );
    const found = product.flatMap((file) =>
      Array.from(readFileSync(file, "utf8").matchAll(riddle), ([comment]) => `${file}: ${comment}`),
    );
    expect(found).toEqual([]);
  });
});

describe("docs/design/architecture.md", () => {
  it("shows the table of modules as it is enforced", () => {
    const text = readFileSync("docs/design/architecture.md", "utf8");
    for (const [name, module] of Object.entries(modules)) {
      const imports = module.imports.includes("*") ? "anything" : module.imports.join(", ") || "-";
      expect(text).toContain(`| \`${name}/\` | ${module.job} | ${imports} |`);
    }
  });
});
