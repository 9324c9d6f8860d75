/** The import rules, as a function from sources to violations. */
import path from "node:path/posix";
import type { Module } from "../modules.ts";
import { importsOf } from "./imports.ts";

/** `path` from the repository's root, and the text. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

type Modules = Readonly<Record<string, Module>>;

/** Free names that reach the clock, entropy or the machine; a pure file uses none of them. */
const impureNames = [
  /\bDate\b/,
  /\bMath\.random\b/,
  /\bperformance\b/,
  /\bprocess\.(?!ts|js)/,
  /\bset(?:Timeout|Interval|Immediate)\b/,
  /\bconsole\b/,
  /\bfetch\(/,
  /\bglobalThis\b/,
  /\basync\b/,
  /^let\s/m,
];

export function importViolations(modules: Modules, sources: readonly Source[]): string[] {
  return [
    ...sources.flatMap((source) => violationsOf(modules, source)),
    ...circlesIn(sources).map((circle) => `circle: ${circle.join(" -> ")}`),
  ];
}

function violationsOf(modules: Modules, source: Source): string[] {
  if (!source.path.includes("/")) return [];
  const name = moduleOf(modules, source.path);
  const module = modules[name] ?? defaultRowOf(modules, name);
  if (!module) return [`${source.path}: the table of modules has no ${name}`];
  const file = source.path.slice(name.length + 1);
  const violations: string[] = [];
  const isTest = /\.(test|fuzz)\.ts$/.test(file) || file.startsWith("testing/");
  for (const imported of importsOf(source.text)) {
    const target = imported.startsWith(".") ? path.join(path.dirname(source.path), imported) : undefined;
    if (target === undefined) violations.push(...packageViolations(module, source.path, file, imported, isTest));
    else if (!mayImport(modules, name, moduleOf(modules, target), isTest))
      violations.push(`${source.path}: ${name} may not import ${target}`);
  }
  if (isPure(module, file) && !isTest && file.endsWith(".ts")) {
    const code = source.text
      .replace(/\/\*[\s\S]*?\*\//g, "")
      .replace(/\/\/.*$/gm, "")
      .replace(/(["'`])(?:\\.|(?!\1).)*\1/g, '""');
    for (const name of impureNames)
      if (name.test(code)) violations.push(`${source.path}: a pure file uses ${name.source}`);
  }
  return violations;
}

function isPure(module: Module, file: string): boolean {
  return module.shells !== undefined && module.shells[file] === undefined;
}

function mayImport(modules: Modules, from: string, to: string, isTest: boolean): boolean {
  if (from === to) return true;
  const allowed = [modules[from], defaultRowOf(modules, from)].flatMap((row) => row?.imports ?? []);
  return isTest || allowed.some((name) => (name.endsWith("*") ? to.startsWith(name.slice(0, -1)) : name === to));
}

/** The row for all folders beside this one. */
function defaultRowOf(modules: Modules, name: string): Module | undefined {
  return modules[`${path.dirname(name)}/*`];
}

function packageViolations(module: Module, at: string, file: string, imported: string, isTest: boolean): string[] {
  if (isTest || module.shells === undefined) return [];
  const allowed = module.shells[file] ?? [];
  if (allowed.includes(imported) || module.packages?.includes(imported)) return [];
  return [`${at}: may not import the package ${imported}`];
}

/** The folder or subfolder that has a row in the table; the top folder where none has. */
function moduleOf(modules: Modules, sourcePath: string): string {
  const directories = path.dirname(sourcePath).split("/");
  const names = directories.map((_, at) => directories.slice(0, at + 1).join("/"));
  return (
    names.findLast((name) => (modules[name] ?? defaultRowOf(modules, name)) !== undefined) ?? (directories[0] as string)
  );
}

/** Circles between files, types included, each found once: a depth-first search over the import graph. */
function circlesIn(sources: readonly Source[]): string[][] {
  const edges = new Map(
    sources.map((source) => [
      source.path,
      importsOf(source.text)
        .filter((imported) => imported.startsWith("."))
        .map((imported) => path.join(path.dirname(source.path), imported)),
    ]),
  );
  const done = new Set<string>();
  const circles: string[][] = [];
  const visit = (node: string, trail: readonly string[]) => {
    const at = trail.indexOf(node);
    if (at >= 0) circles.push([...trail.slice(at), node]);
    if (at >= 0 || done.has(node)) return;
    for (const next of edges.get(node) ?? []) visit(next, [...trail, node]);
    done.add(node);
  };
  for (const source of sources) visit(source.path, []);
  return circles;
}
