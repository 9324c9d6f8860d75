/** Import rules, purity and shape of the sources. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { attachmentPhases } from "../../host/containers/attachment.ts";
import { modules } from "../modules.ts";
import { importViolations, type Source } from "./import-rules.ts";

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
    const directories = new Set(
      tracked.filter((file) => file.includes("/") && !file.startsWith(".")).map((file) => file.split("/")[0] as string),
    );
    for (const directory of directories) {
      expect(Object.keys(modules), `the table of modules has no ${directory}`).toContain(directory);
      expect(existsSync(`${directory}/README.md`), `${directory}/README.md`).toBe(true);
    }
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
});

describe("the endpoint machine", () => {
  const directory = "features/containers/life-cycle";
  const product = sources.filter(({ path }) => !/^test\/|\/testing\/|\.test\.ts$/.test(path));
  const filesWith = (pattern: RegExp) => product.filter(({ text }) => pattern.test(text)).map(({ path }) => path);

  it("is the only writer of rows", () => {
    expect(filesWith(/effect\(\s*"(propose|advance|commit|remove)"/)).toEqual([`${directory}/steps.ts`]);
    expect(filesWith(/\b(table|endpoints|rows)\.(put|putWithoutNotice|commit|remove)\(/)).toEqual([
      `${directory}/handlers.ts`,
    ]);
  });

  it("has no I/O outside its shell", () => {
    const pure = { job: "", imports: ["*"], shells: { "shell.ts": [], "handlers.ts": [] }, packages: ["node:util"] };
    const own = product.filter(({ path }) => path.startsWith(directory));
    expect(importViolations({ ...modules, [directory]: pure }, own)).toEqual([]);
  });
});

describe("docs/design/architecture.md", () => {
  it("draws the life cycle with the code's phases and steps", () => {
    const diagram = /stateDiagram-v2\n([^`]*)/.exec(readFileSync("docs/design/architecture.md", "utf8"))?.[1] ?? "";
    const edges = [...diagram.matchAll(/(\S+) --> ([^\s:]+): (\w+)/g)];
    expect(new Set(edges.flatMap(([, from, to]) => [from, to]))).toEqual(new Set(["[*]", ...attachmentPhases]));
    const steps = readFileSync("features/containers/life-cycle/steps.ts", "utf8");
    for (const [, , , step] of edges) expect(steps).toContain(`export function* ${step}(`);
  });

  it("shows the table of modules as it is enforced", () => {
    const text = readFileSync("docs/design/architecture.md", "utf8");
    for (const [name, module] of Object.entries(modules)) {
      const imports = module.imports.includes("*") ? "anything" : module.imports.join(", ") || "-";
      expect(text).toContain(`| \`${name}/\` | ${module.job} | ${imports} |`);
    }
  });
});
