/** Everything that our Markdown names must exist: targets of links, files, and commands of `weave` with their flags. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { fragmentsOf, invocationsIn, linksOf, pathsIn } from "../markdown.ts";

/** Not `./weave`, which would first compile the native parts. */
const weave = fileURLToPath(new URL("../../weave-cli/main.ts", import.meta.url));
const listed = ["ls-files", "--cached", "--others", "--exclude-standard", "*.md"];
const files = execFileSync("git", listed, { encoding: "utf8" })
  .split("\n")
  .filter((file) => file !== "" && existsSync(file));
const textOf = (file: string) => readFileSync(file, "utf8");

describe("links", () => {
  test.for(files)("of %s lead to files and headings", (file) => {
    const dead = linksOf(textOf(file)).filter((link) => {
      const [path = "", fragment] = link.split("#");
      const target = path === "" ? file : join(dirname(file), path);
      if (!existsSync(target)) return true;
      return fragment !== undefined && target.endsWith(".md") && !fragmentsOf(textOf(target)).has(fragment);
    });
    expect(dead).toEqual([]);
  });
});

describe("paths", () => {
  test.for(files)("in %s exist", (file) => {
    const exists = (path: string) => existsSync(path) || existsSync(join(dirname(file), path));
    expect(pathsIn(textOf(file)).filter((path) => !exists(path))).toEqual([]);
  });
});

describe("decisions", () => {
  const directory = "docs/decisions";
  const records = readdirSync(directory).filter((name) => name !== "README.md");

  test.for(records)("%s has a status, which its row in the index repeats", (record) => {
    const [, status] = /^# .+\n\n\*\*Status:\*\* (accepted.*)\n/.exec(textOf(join(directory, record))) ?? [];
    const rows = textOf(join(directory, "README.md")).split("\n");
    const row = rows.find((line) => line.startsWith(`| [${record.slice(0, 4)}](${record}) |`));
    expect(status).toBeDefined();
    expect(row).toContain(`| ${status} |`);
  });

  test("each decision that a file names exists", () => {
    const numbers = new Set(records.map((record) => record.slice(0, 4)));
    // Also matches a path, a list of numbers, and a reference that a comment's line break divides.
    const reference = /\bdecisions?[\s*/#]+\d{4}(?:(?:,|\sand)[\s*/#]+\d{4})*/gi;
    const naming = execFileSync("git", ["grep", "-Iil", "decision"], { encoding: "utf8" }).trim().split("\n");
    const missing = naming.flatMap((file) => {
      const named = textOf(file).match(reference)?.join(" ").match(/\d{4}/g) ?? [];
      return named.filter((number) => !numbers.has(number)).map((number) => `${file}: ${number}`);
    });
    expect(missing).toEqual([]);
  });
});

describe("commands", () => {
  const flags = flagsByCommand();

  test.for(files)("of %s exist, with their flags", (file) => {
    const wrong = invocationsIn(textOf(file)).flatMap(({ words, flags: used }) => {
      const [first = ""] = words;
      // `weave COMMAND`, `weave ...`
      if (!/^[a-z]/.test(first)) return [];
      const command = commandOf(words);
      if (command === "") return [`weave ${first}`];
      return used.filter((flag) => flags.get(command)?.has(flag) !== true).map((flag) => `weave ${command} ${flag}`);
    });
    expect(wrong).toEqual([]);
  });

  /** `lab up` of `lab up now`; empty where the first word is none. */
  function commandOf(words: readonly string[]): string {
    const lengths = [...words.keys()].map((at) => at + 1);
    return lengths.map((length) => words.slice(0, length).join(" ")).findLast((name) => flags.has(name)) ?? "";
  }
});

/** By command, as its manual page has them. */
function flagsByCommand(): ReadonlyMap<string, ReadonlySet<string>> {
  const directory = mkdtempSync(join(tmpdir(), "weave-man-"));
  try {
    execFileSync(process.execPath, [weave, "man", directory]);
    const pages = readdirSync(directory).map((page) => readFileSync(join(directory, page), "utf8"));
    return new Map(pages.map((page) => [nameIn(page), new Set(["--help", ...flagsIn(page)])]));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function nameIn(page: string): string {
  const [, name = ""] = /^\.SH SYNOPSIS\n\.B weave ?(.*)$/m.exec(page) ?? [];
  return name.replaceAll("\\-", "-");
}

function flagsIn(page: string): readonly string[] {
  return [...page.replaceAll("\\-", "-").matchAll(/^\.B .*?(--[a-z][a-z-]*)/gm)].map(([, flag = ""]) => flag);
}
