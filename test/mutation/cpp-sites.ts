/**
 * Finds the conditions in C++ source: the tests of `if` and `?:`, comparisons, and the operands of `&&` and `||`
 * (docs/design/access-tests.md#packet-thread-mutants). It reads only tokens and brackets. clang-format puts spaces
 * around a binary operator, which tells it from `<T>` and `T &&name`.
 */
import type { Change, Site } from "./site.ts";

/** A token, or a pair of brackets with what is between them. */
interface Item {
  readonly text: string;
  readonly start: number;
  end: number;
  readonly inside?: Item[];
}

const tokens = /\/\/.*|#.*|"(?:\\.|[^"\\])*"|\w[\w']*|'(?:\\.|[^'\\])'|(?<=\s)[-+*/%^&|<>=!]+(?=\s)|::|->|\S/g;
const comparisons = new Set(["==", "!=", "<", "<=", ">", ">="]);
const separators = /^([;,?:]|return|else|[-+*|&^]?=)$/;
const controls = new Set(["if", "for", "while", "switch"]);

export const isCpp = (file: string) => /\.(cc|h)$/.test(file);

/** Outer sites come before the sites within them. */
export function cppSitesIn(source: string): readonly Site[] {
  return functionsIn(itemsOf(source)).flatMap(([owner, body]) =>
    conditionsIn(source, body).map((condition): Site => ({ ...condition, owner, kind: "condition" })),
  );
}

function itemsOf(source: string): readonly Item[] {
  const open: Item[] = [{ text: "", start: 0, end: 0, inside: [] }];
  for (const { 0: text, index: start } of source.matchAll(tokens)) {
    const end = start + text.length;
    if (/^(\/\/|#)/.test(text)) continue;
    if (")]}".includes(text)) {
      open.pop()!.end = end;
      continue;
    }
    const item = { text, start, end, ...("([{".includes(text) && { inside: [] }) };
    open.at(-1)!.inside!.push(item);
    if ("inside" in item) open.push(item);
  }
  return open[0]!.inside!;
}

/** The names and bodies of the functions, also in namespaces and classes. */
function functionsIn(items: readonly Item[]): readonly (readonly [string, readonly Item[]])[] {
  return items.flatMap(({ text, inside = [] }, at) => {
    if (text !== "{") return [];
    const head = items.slice(0, items[at - 1]?.text === "const" ? at - 1 : at);
    if (head.at(-1)?.text !== "(") return functionsIn(inside);
    const operator = head.findLastIndex((item) => item.text === "operator");
    const name = head.slice(operator >= 0 && operator >= head.length - 4 ? operator : -2, -1);
    return [[name.map((item) => item.text).join(""), inside] as const];
  });
}

type Condition = Pick<Site, "node" | "changes">;
const both: readonly Change[] = ["true", "false"];

/** `last`: the mutants of the last expression, if the brackets around the items decide them. */
function conditionsIn(source: string, items: readonly Item[], last?: readonly Change[]): readonly Condition[] {
  const found: Condition[] = [];
  let expression: Item[] = [];
  const endExpression = (changes?: readonly Change[]) => {
    found.push(...conditionsOf(source, expression, changes));
    expression = [];
  };
  let isAssigned = false;
  for (const item of items) {
    const keyword = expression.at(-1)?.text ?? "";
    if (separators.test(item.text)) {
      endExpression(item.text === "?" ? both : undefined);
      isAssigned = item.text === "=";
    } else if (keyword === "static_assert") expression = [];
    else if (controls.has(keyword) || (item.text === "{" && expression.length === 0)) {
      expression = [];
      // A mutant of a loop's only test would end the loop at once, or never.
      const isLoop = keyword === "for" || keyword === "while";
      const inner = conditionsIn(source, item.inside ?? [], keyword === "if" ? both : undefined);
      found.push(...inner.filter(({ changes }) => !isLoop || changes !== both));
    } else expression.push(item);
  }
  // `if (Peer *peer = find())` needs the value.
  endExpression(isAssigned ? undefined : last);
  return found;
}

/** `given`: the mutants that the expression has because of its place. */
function conditionsOf(source: string, items: readonly Item[], given?: readonly Change[]): readonly Condition[] {
  if (items.length === 0) return [];
  const whole = (changes: readonly Change[]) =>
    changes.length === 0 ? [] : [{ node: { start: items[0]!.start, end: items.at(-1)!.end }, changes }];
  for (const [operator, neutral, other] of [
    ["||", "false", "true"],
    ["&&", "true", "false"],
  ] as const) {
    const operands: Item[][] = [[]];
    for (const item of items) {
      if (item.text === operator) operands.push([]);
      else operands.at(-1)!.push(item);
    }
    if (operands.length === 1) continue;
    // Each operand has the mutant with the other value.
    const ofChain = given === undefined || given === both ? [other] : given;
    return [...whole(ofChain), ...operands.flatMap((operand) => conditionsOf(source, operand, [neutral]))];
  }
  const isComparison = items.some(({ text, start }) => comparisons.has(text) && /\s/.test(source[start - 1]!));
  // Parentheses around one operand have the same mutant as the operand.
  const isWrapped = given !== undefined && items.length === 1 && !items[0]!.inside?.some(({ text }) => text === "?");
  return [
    ...whole(given ?? (isComparison ? both : [])),
    ...items.flatMap(({ inside = [] }) => conditionsIn(source, inside, isWrapped ? [] : undefined)),
  ];
}
