/**
 * Derives the "early exit" of a shared base chain: a first rule that accepts the packets to which no feature's rule
 * applies (decision 0152). This file does no I/O.
 *
 * A rule does nothing for a packet that fails its first match. So a packet that fails the first match of every rule in
 * every stage can skip them all. Most rules begin with the same few matches, and each of those is tested once.
 *
 * The exit is derived and not declared, so it cannot let a packet skip a rule that applies to it. A rule with an
 * unselective first match makes the host slower, but not less safe. test/lab/host/base-chains.slow.test.ts limits the number
 * of matches.
 */
import { isSameJson } from "../../base/json/values.ts";
import { accept, type Match, match, type Rule, type Statement } from "../nftables/rules.ts";
import { type PacketSelector, selectors } from "../nftables/selectors.ts";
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
 * Returns the early-exit rules of one base chain. IPv4 or IPv6 gets no early exit if one of the chains has a rule that
 * may apply to every packet of that IP version.
 * @param entries the rules of each chain that the base chain jumps to, with the full names of their sets
 */
export function earlyExits(family: SharedFamily, entries: readonly (readonly Rule[])[]): readonly Rule[] {
  if (family === "bridge") return exitWith([], testsToSkip(entries, undefined));
  const ipv4 = testsToSkip(entries, "ipv4");
  const ipv6 = testsToSkip(entries, "ipv6");
  if (isSameJson(ipv4, ipv6)) return exitWith([], ipv4);
  return [
    ...exitWith([match("meta nfproto", "==", "ipv4")], ipv4),
    ...exitWith([match("meta nfproto", "==", "ipv6")], ipv6),
  ];
}

function exitWith(version: Rule, tests: readonly Match[] | undefined): readonly Rule[] {
  if (tests === undefined) return [];
  // Order the matches by cost. Interface names come first, because weave's own packets fail there and so skip the other
  // matches. Matches on the same field are adjacent, so that they share one load instruction. Comparisons come before
  // set lookups, because they are cheaper.
  const costOf = (test: Match) => (typeof test.operand === "string" ? 0 : 1);
  const ofName = (field: PacketSelector) =>
    tests.filter((test) => test.match === field).toSorted((a, b) => costOf(a) - costOf(b));
  const byName = [...new Set(tests.map((test) => test.match))].flatMap((field) =>
    field === "iifname" || field === "oifname" ? ofName(field) : [],
  );
  return [[...byName, ...version, ...tests.filter((test) => !byName.includes(test)), accept]];
}

/** Returns the matches that prove that no chain applies to a packet of this IP version. Undefined if there are none. */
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

/** Merges the matches on single destination ports into one set lookup, because a host may publish hundreds of ports. */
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

/**
 * Merges the matches on port ranges into one set lookup, because the kernel refuses a rule with 64 such matches.
 * Overlapping ranges are joined, because the kernel also refuses a set whose intervals overlap.
 */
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
      // An accept rule with only `!=` matches is the chain's own early exit: a packet that passes these matches never
      // reaches the later rules, so those need no tests. Any other rule that only accepts has no effect on the packet,
      // and is skipped.
      if (conditions.every(({ operator }) => operator === "!=")) return [...tests, ...conditions];
      continue;
    }
    const [first] = rule;
    if (first === undefined || !isMatch(first) || !["==", "!="].includes(first.operator)) return undefined;
    tests.push({ ...first, operator: first.operator === "==" ? "!=" : "==" });
  }
  return tests;
}

/** Whether a rule can affect packets of this IP version. It cannot if a leading match needs the other version. */
function canMatch(rule: Rule, version: Version): boolean {
  for (const statement of rule) {
    if (!isMatch(statement)) return true;
    if (isVersionMatch(statement) && statement.operand !== version) return false;
    const fields = [statement.match].flat().filter((field): field is PacketSelector => typeof field === "string");
    if (fields.some((field) => (versionOfHeader[selectors[field].of ?? ""] ?? version) !== version)) return false;
  }
  return true;
}

/** Whether passing `wider` implies passing `test`. For example, `!= "weave*"` implies `!= "weave-tap"`. */
function implies(wider: Match, test: Match): boolean {
  if (wider.match !== test.match || wider.operator !== "!=" || test.operator !== "!=") return false;
  if (typeof wider.operand !== "string" || typeof test.operand !== "string") return false;
  return wider.operand.endsWith("*") && test.operand.startsWith(wider.operand.slice(0, -1));
}
