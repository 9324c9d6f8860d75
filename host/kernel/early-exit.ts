/**
 * Derives the rules by which packets that concern no feature leave a shared base chain at once (decision 0152). Pure.
 *
 * A rule does nothing for a packet that fails its first match. So a packet that fails the first match of every rule in every stage
 * can skip them all. Most rules begin with the same few matches, and each of those is tested once.
 *
 * The exit is derived and not declared, so it cannot let a packet skip a rule that applies to it. A rule with an unselective first
 * match makes the host slower, but not less safe. test/lab/base-chains.slow.test.ts has the budget for the tests.
 */
import { accept, type Match, match, type Rule, type Statement } from "../nftables/rules.ts";
import { type Selector, selectors } from "../nftables/selectors.ts";
import type { SharedFamily } from "./stages.ts";

type Version = "ipv4" | "ipv6";

const versionOfHeader: Readonly<Record<string, Version>> = {
  ip: "ipv4",
  icmp: "ipv4",
  igmp: "ipv4",
  ip6: "ipv6",
  icmpv6: "ipv6",
};

const isMatch = (statement: Statement): statement is Match => "match" in statement;
const isVersionMatch = (statement: Statement) =>
  isMatch(statement) && statement.match === "meta nfproto" && statement.operator === "==";
const endsChain = (statement: Statement | undefined) =>
  statement !== undefined && "verdict" in statement && ["accept", "return"].includes(statement.verdict);

/**
 * @param entries the rules of each chain that the base chain jumps to, with the full names of their sets
 * @returns no rule for a version of IP of which a chain may concern every packet
 */
export function earlyExits(family: SharedFamily, entries: readonly (readonly Rule[])[]): readonly Rule[] {
  if (family === "bridge") return exitWith([], testsToSkip(entries, undefined));
  const [ipv4, ipv6] = [testsToSkip(entries, "ipv4"), testsToSkip(entries, "ipv6")];
  if (JSON.stringify(ipv4) === JSON.stringify(ipv6)) return exitWith([], ipv4);
  return [
    ...exitWith([match("meta nfproto", "==", "ipv4")], ipv4),
    ...exitWith([match("meta nfproto", "==", "ipv6")], ipv6),
  ];
}

function exitWith(version: Rule, tests: readonly Match[] | undefined): readonly Rule[] {
  if (tests === undefined) return [];
  // Weave's own packets fail a test of their interface, and should do so before they pay for the others. Neighbouring tests of one
  // name share its load, and a comparison is cheaper than a look-up.
  const ofName = (field: Selector) =>
    tests
      .filter((test) => test.match === field)
      .toSorted((a, b) => Number(typeof a.operand !== "string") - Number(typeof b.operand !== "string"));
  const byName = [...new Set(tests.map((test) => test.match))].flatMap((field) =>
    field === "iifname" || field === "oifname" ? ofName(field) : [],
  );
  return [[...byName, ...version, ...tests.filter((test) => !byName.includes(test)), accept]];
}

/** The matches that a packet of this version must pass, so that none of the chains concerns it. */
function testsToSkip(
  entries: readonly (readonly Rule[])[],
  version: Version | undefined,
): readonly Match[] | undefined {
  const tests = new Map<string, Match>();
  for (const rules of entries) {
    const ofChain = testsToSkipChain(rules, version);
    if (ofChain === undefined) return undefined;
    for (const test of ofChain) tests.set(JSON.stringify(test), test);
  }
  const all = [...tests.values()];
  const needed = all.filter((test) => !all.some((wider) => wider !== test && implies(wider, test)));
  return withRangesInOneSet(withPortsInOneSet(needed));
}

/** One look-up in a set costs about as much as this many comparisons. */
const comparisonsMax = 4;

/** A host may publish hundreds of ports. */
function withPortsInOneSet(tests: readonly Match[]): readonly Match[] {
  const portOf = ({ match: field, operator, operand }: Match) => {
    if (field !== "th dport" || operator !== "!=") return undefined;
    const isSingle = typeof operand === "object" && "from" in operand && operand.from === operand.to;
    const port = isSingle ? operand.from : operand;
    return typeof port === "number" ? port : undefined;
  };
  const ports = new Set(tests.flatMap((test) => portOf(test) ?? []));
  if (ports.size <= comparisonsMax) return tests;
  return [...tests.filter((test) => portOf(test) === undefined), match("th dport", "!=", [...ports])];
}

/** The kernel refuses a rule with a test for each of 64 ranges of ports, and a set whose intervals overlap. */
function withRangesInOneSet(tests: readonly Match[]): readonly Match[] {
  const rangeOf = ({ match: field, operator, operand }: Match) =>
    field === "th dport" && operator === "!=" && typeof operand === "object" && "from" in operand
      ? { from: Number(operand.from), to: Number(operand.to) }
      : undefined;
  const ranges = tests.flatMap((test) => rangeOf(test) ?? []);
  if (ranges.length <= comparisonsMax) return tests;
  const merged: typeof ranges = [];
  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last !== undefined && range.from <= last.to + 1) last.to = Math.max(last.to, range.to);
    else merged.push(range);
  }
  return [...tests.filter((test) => rangeOf(test) === undefined), match("th dport", "!=", merged)];
}

function testsToSkipChain(rules: readonly Rule[], version: Version | undefined): readonly Match[] | undefined {
  const tests: Match[] = [];
  for (const whole of rules) {
    if (version !== undefined && !canMatch(whole, version)) continue;
    const rule = version === undefined ? whole : whole.filter((statement) => !isVersionMatch(statement));
    const conditions = rule.slice(0, -1);
    if (endsChain(rule.at(-1)) && conditions.every(isMatch)) {
      // The chain's own exit for packets that are none of several kinds. Other rules that only accept change no packet's fate.
      if (conditions.every(({ operator }) => operator === "!=")) return [...tests, ...conditions];
      continue;
    }
    const [first] = rule;
    if (first === undefined || !isMatch(first) || !["==", "!="].includes(first.operator)) return undefined;
    tests.push({ ...first, operator: first.operator === "==" ? "!=" : "==" });
  }
  return tests;
}

/** False if the rule ends, before it does anything, at a match that only the other version of IP can pass. */
function canMatch(rule: Rule, version: Version): boolean {
  for (const statement of rule) {
    if (!isMatch(statement)) return true;
    if (isVersionMatch(statement) && statement.operand !== version) return false;
    const fields = [statement.match].flat().filter((field): field is Selector => typeof field === "string");
    if (fields.some((field) => (versionOfHeader[selectors[field].of ?? ""] ?? version) !== version)) return false;
  }
  return true;
}

/** An interface whose name does not begin with `weave` is not `weave-tap` either. */
function implies(wider: Match, test: Match): boolean {
  if (wider.match !== test.match || wider.operator !== "!=" || test.operator !== "!=") return false;
  if (typeof wider.operand !== "string" || typeof test.operand !== "string") return false;
  return wider.operand.endsWith("*") && test.operand.startsWith(wider.operand.slice(0, -1));
}
