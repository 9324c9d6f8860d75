/**
 * Finds the mutants of a source file, and rewrites the file so that a switch turns each of them on at run time
 * (docs/design/access-tests.md#typescript-mutants).
 *
 * A mutant makes the code ignore one fact:
 * - a condition, a comparison or the predicate of a filter is always true, or always false;
 * - one operand of `&&` or `||` is dropped;
 * - one part of a key is dropped: of a template without prose, or of a list that is joined or turned into JSON;
 * - one `match` of an nftables rule is dropped;
 * - a call of a function whose name begins with `assert` is dropped;
 * - in a function that is listed under `steps`, a statement that awaits a call is dropped.
 *
 * C++ has only the first two kinds (cpp-sites.ts).
 */
import { parseAst } from "rolldown/parseAst";
import { cppSitesIn, isCpp } from "./cpp-sites.ts";
import type { Change, Site } from "./site.ts";

export interface Mutant {
  readonly file: string;
  readonly line: number;
  /** `FUNCTION: CODE -> CHANGE`. It has no line number, so it stays the same while other lines change. */
  readonly name: string;
}

/** The functions that the rewritten code calls. Each number is the index of a mutant; -1: there is no such mutant. */
export interface Switches {
  condition(alwaysTrue: number, alwaysFalse: number, value: unknown): unknown;
  isDropped(mutant: number): boolean;
}

/** The names of functions and methods. With `except`, all but these. Functions inside a function belong to it. */
export type Functions =
  readonly string[] | { readonly except: readonly string[] } | { readonly steps: readonly string[] };

/** A node of an ESTree syntax tree. Only the fields that this file reads. */
interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly operator?: string;
  readonly id?: Node | null;
  readonly key?: Node;
  readonly test?: Node;
  readonly body?: Node;
  readonly callee?: Node;
  readonly object?: Node;
  readonly property?: Node;
  readonly expression?: Node;
  readonly quasis?: readonly Node[];
}

const comparisons = new Set(["===", "!==", "<", "<=", ">", ">="]);
const takesPredicate = new Set(["filter", "find", "findLast", "findIndex", "some", "every"]);
const functionTypes = new Set(["FunctionDeclaration", "FunctionExpression", "ArrowFunctionExpression"]);
/** An operand of these types is the result, and not a condition: `isKnown && { name }`. */
const valueTypes = new Set(["ObjectExpression", "Literal", "TemplateLiteral", "TSAsExpression"]);
const codeLengthMax = 70;

/**
 * Appends the file's mutants to `mutants`, and returns the source with a switch for each of them.
 * @throws if the file has no function with one of the names
 */
export function instrument(file: string, source: string, functions: Functions, mutants: Mutant[]): string {
  const all = isCpp(file)
    ? cppSitesIn(source)
    : sitesIn(parseAst(source, { lang: "ts" }, file) as unknown as Node, source, []);
  const names = "except" in functions ? functions.except : "steps" in functions ? functions.steps : functions;
  const missing = names.filter((name) => !all.some(({ owner }) => owner === name));
  if (missing.length > 0) throw new Error(`${file} has no function ${missing.join(", ")} with a mutant`);
  const sites = all.filter(
    ({ owner, kind }) => names.includes(owner) !== "except" in functions && (kind !== "step" || "steps" in functions),
  );

  const repeats = new Map<string, number>();
  const add = ({ node, owner, changes }: Site, change: Change) => {
    if (!changes.includes(change)) return -1;
    const code = source.slice(node.start, node.end).replace(/\s+/g, " ");
    const name = `${owner}: ${code.length > codeLengthMax ? `${code.slice(0, codeLengthMax)}…` : code} -> ${change}`;
    const count = (repeats.get(name) ?? 0) + 1;
    repeats.set(name, count);
    const line = source.slice(0, node.start).split("\n").length;
    return mutants.push({ file, line, name: count > 1 ? `${name} (${count})` : name }) - 1;
  };
  const wrapperOf = (site: Site): readonly [before: string, after: string] => {
    if (isCpp(file)) return [` mutantSwitch(${add(site, "true")}, ${add(site, "false")}, static_cast<bool>(`, "))"];
    if (site.kind === "condition") return [` $switches.condition(${add(site, "true")}, ${add(site, "false")}, `, ")"];
    const isDropped = `$switches.isDropped(${add(site, "dropped")})`;
    if (site.kind === "text") return [`${isDropped} ? "" : (`, ")"];
    return site.kind === "item" ? [`...(${isDropped} ? [] : [`, "])"] : [`${isDropped} || `, ""];
  };
  // Outer sites come first, so their text goes outside that of the sites within them.
  const inserted = new Map<number, string>();
  for (const site of sites) {
    const [before, after] = wrapperOf(site);
    inserted.set(site.node.start, (inserted.get(site.node.start) ?? "") + before);
    inserted.set(site.node.end, after + (inserted.get(site.node.end) ?? ""));
  }
  return source.replace(/(?:)/g, (_, at: number) => inserted.get(at) ?? "");
}

/** The sites in a node and below it. `ancestors`: the parent first. */
function sitesIn(node: Node, source: string, ancestors: readonly Node[]): readonly Site[] {
  if (node.type === "ThrowStatement" || node.type.startsWith("TSType") || isProse(node, source)) return [];
  const below = Object.values(node)
    .flat()
    .filter((child): child is Node => typeof child?.type === "string")
    .flatMap((child) => sitesIn(child, source, [node, ...ancestors]));
  const owner = ownerOf(ancestors);
  const site = owner === undefined ? undefined : siteAt(node, ancestors);
  return owner === undefined || site === undefined ? below : [{ node, owner, ...site }, ...below];
}

function siteAt(node: Node, ancestors: readonly Node[]): Pick<Site, "kind" | "changes"> | undefined {
  const [parent, grandparent] = ancestors as readonly [Node, Node];
  if (parent.type === "TemplateLiteral" && node.type !== "TemplateElement")
    return { kind: "text", changes: ["dropped"] };
  if (parent.type === "ArrayExpression" && node.type !== "SpreadElement") {
    const isKey = calledName(grandparent) === "stringify" || grandparent.property?.name === "join";
    if (isKey || calledName(node) === "match") return { kind: "item", changes: ["dropped"] };
  }
  if (parent.type === "ExpressionStatement" && calledName(node).startsWith("assert"))
    return { kind: "statement", changes: ["dropped"] };
  if (parent.type === "ExpressionStatement" && node.type === "AwaitExpression")
    return { kind: "step", changes: ["dropped"] };

  const isChain = ({ type, operator }: Node) => type === "LogicalExpression" && operator !== "??";
  const neutralIn = ({ operator }: Node): Change => (operator === "&&" ? "true" : "false");
  if (isChain(parent)) {
    const isOperand = node.operator !== parent.operator && !valueTypes.has(node.type);
    return isOperand ? { kind: "condition", changes: [neutralIn(parent)] } : undefined;
  }
  // The criteria of a sort are operands. Its comparisons only break ties.
  const isInSort = (call: Node) => ["sort", "toSorted"].includes(calledName(call)) && call.callee!.end < node.start;
  if (ancestors.some(isInSort)) return undefined;
  // Each operand has the mutant with the other value.
  if (isChain(node)) return { kind: "condition", changes: [neutralIn(node) === "true" ? "false" : "true"] };
  const isTest = parent.test === node && ["IfStatement", "ConditionalExpression"].includes(parent.type);
  const isPredicate =
    parent.body === node && node.type !== "BlockStatement" && takesPredicate.has(calledName(grandparent));
  const isComparison = node.type === "BinaryExpression" && comparisons.has(node.operator ?? "");
  if (isTest || isPredicate || (isComparison && parent.test !== node))
    return { kind: "condition", changes: ["true", "false"] };
  return undefined;
}

/** The name of the function or method that a node calls, without `#`; empty: the node is not a call. */
function calledName({ type, callee }: Node): string {
  return type === "CallExpression" ? (callee?.property?.name ?? callee?.name ?? "") : "";
}

/** The outermost function, method or constant around a node. Undefined: the node runs only once, when its file is loaded. */
function ownerOf(ancestors: readonly Node[]): string | undefined {
  if (!ancestors.some(({ type }) => functionTypes.has(type))) return undefined;
  const declarations = ["FunctionDeclaration", "MethodDefinition", "PropertyDefinition", "VariableDeclarator"];
  const { id, key } = ancestors.findLast(({ type }) => declarations.includes(type)) ?? {};
  return key?.type === "PrivateIdentifier" ? `#${key.name}` : (key ?? id)?.name;
}

/** A message for people: it has a word with a space beside it. */
function isProse({ quasis = [] }: Node, source: string): boolean {
  return quasis.some(({ start, end }) => /[a-z]{2} | [a-z]{2}/i.test(source.slice(start, end)));
}
