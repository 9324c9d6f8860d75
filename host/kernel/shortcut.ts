/**
 * Derives *shortcuts*: single rules of a base chain that do the work of all its sections for a common kind of weave's
 * own packets (decision 0152). This file does no I/O.
 *
 * The derivation follows such a packet through the sections. If the packet's description does not decide whether a rule
 * matches, the shortcut gets additional matches that do. So its matches are the path condition of one path through the
 * rules (King, "Symbolic Execution and Program Testing", 1976). A packet that fails one of the matches goes on to the
 * sections. So a wrong description costs time, but never changes a packet's verdict.
 */
import { isDeepStrictEqual } from "node:util";
import { accept, goto, type Match, match, type Rule, type Statement } from "../nftables/rules.ts";
import { selectors } from "../nftables/selectors.ts";

/** The sections of a shared table. All names of chains and sets are full names. */
export interface Sections {
  rulesOf(chain: string): readonly Rule[];
  /** Whether a look-up in the set changes a counter of its element. */
  countsLookups(set: string): boolean;
}

/** The kernel refuses a rule with more than 128 expressions (NFT_RULE_MAXEXPRS), and a match takes up to six. */
const matchesMax = 20;

/** A path through the rules on which no rule drops or changes the packet. */
interface Path {
  /** Every packet that passes these matches takes the path. */
  readonly condition: readonly Match[];
  /** A chain on the path that only counts packets. The shortcut runs it last. */
  readonly counting?: string;
}

/**
 * Returns the shortcut rule for one kind of packet.
 * @param packet the matches that describe these packets. Put the most selective match first, because all other packets
 *   evaluate that match too
 * @param entries the chains that the base chain jumps to, in their order
 * @returns undefined if one rule cannot do the work, for example because a section drops or changes these packets
 */
export function shortcutFor(
  packet: readonly Match[],
  entries: readonly string[],
  sections: Sections,
): Rule | undefined {
  let path: Path | undefined = { condition: packet };
  for (const entry of entries) path &&= follow(sections.rulesOf(entry), path, sections);
  if (path === undefined || path.condition.length > matchesMax) return undefined;
  const deferred = path.counting === undefined ? [] : statementsFrom(path.counting, sections);
  const lookedUp = path.condition.map(setOf);
  if (deferred.some((statement) => "change" in statement && lookedUp.includes(statement.set))) return undefined;
  // A lookup in a set with counters must be the last match, so there can be only one. Otherwise a packet that fails a
  // later match would be counted here, and again by its section.
  const counted = path.condition.filter((test) => isCounted(test, sections));
  if (counted.length > 1) return undefined;
  const others = path.condition.filter((test) => !counted.includes(test));
  return [...others, ...counted, path.counting === undefined ? accept : goto(path.counting)];
}

/** Extends the path to the end of a chain. Returns undefined if a rule on the path drops or changes the packet. */
function follow(rules: readonly Rule[], path: Path, sections: Sections): Path | undefined {
  const [rule, ...later] = rules;
  if (rule === undefined) return path;
  const action = rule.find((statement) => !isMatch(statement));
  const tests = rule.slice(0, action && rule.indexOf(action)).filter(isMatch);
  if (tests.some((test) => outcomeOf(test, path.condition) === false)) return follow(later, path, sections);
  const undecided = tests.filter((test) => outcomeOf(test, path.condition) === undefined);
  const requiring = (more: readonly Match[]): Path => ({ ...path, condition: [...path.condition, ...more] });

  if (action !== undefined && "verdict" in action && action.verdict === "return") {
    // This rule lets matching packets pass (`return`). If the later rules would let the packet pass as well, it does
    // not matter whether this rule matches. Otherwise assume that common packets match the first such rule, and add
    // its matches to the shortcut.
    const isNeedless = !undecided.some((test) => isCounted(test, sections)) && follow(later, path, sections) === path;
    return undecided.length === 0 || isNeedless ? path : requiring(undecided);
  }
  const [first] = undecided;
  if (first !== undefined) {
    if (first.operator !== "==" && first.operator !== "!=") return undefined;
    return follow(later, requiring([{ ...first, operator: first.operator === "==" ? "!=" : "==" }]), sections);
  }
  if (action === undefined || !("verdict" in action) || action.chain === undefined) return undefined;
  const after = enter(action.chain, path, sections);
  return after !== undefined && action.verdict === "jump" ? follow(later, after, sections) : after;
}

function enter(chain: string, path: Path, sections: Sections): Path | undefined {
  if (!statementsFrom(chain, sections).every(leavesPacketAlone)) return follow(sections.rulesOf(chain), path, sections);
  return path.counting === undefined ? { ...path, counting: chain } : undefined;
}

/** Returns the statements of a chain, and of all chains that it reaches by `jump` or `goto`. */
function statementsFrom(chain: string, sections: Sections): readonly Statement[] {
  const reached = new Set([chain]);
  const statements: Statement[] = [];
  for (const name of reached)
    for (const statement of sections.rulesOf(name).flat()) {
      statements.push(statement);
      if ("verdict" in statement && statement.chain !== undefined) reached.add(statement.chain);
    }
  return statements;
}

function leavesPacketAlone(statement: Statement): boolean {
  if ("verdict" in statement) return ["jump", "goto", "return"].includes(statement.verdict);
  return isMatch(statement) || "counter" in statement || "change" in statement;
}

const isMatch = (statement: Statement): statement is Match => "match" in statement;
const setOf = ({ operand }: Match) => (typeof operand === "object" && "set" in operand ? operand.set : undefined);

function isCounted(test: Match, sections: Sections): boolean {
  const set = setOf(test);
  return set !== undefined && sections.countsLookups(set);
}

/** For each protocol header, the matches which prove that a packet does not have that header. */
const excluding: Readonly<Record<string, readonly Match[]>> = {
  ip6: [match("meta nfproto", "==", "ipv4"), match("ether type", "==", "ip")],
  tcp: [match("meta l4proto", "==", "udp")],
};

/**
 * The fields for which a packet that equals one operand cannot also equal a different operand. That is not true of
 * fields that are matched by address prefix or by mask.
 */
const exactFields: readonly unknown[] = ["iifname", "oifname", "meta pkttype", "meta l4proto", "th sport", "th dport"];

/** Returns the result of `test` for the packets that pass all matches in `known`, or undefined if it can vary. */
function outcomeOf(test: Match, known: readonly Match[]): boolean | undefined {
  if (test.match === "udp dport" && outcomeOf({ ...test, match: "th dport" }, known) === false) return false;
  const header = typeof test.match === "string" ? selectors[test.match].of : undefined;
  for (const fact of known) {
    if (excluding[header ?? ""]?.some((exclusion) => isDeepStrictEqual(exclusion, fact))) return false;
    if (!isDeepStrictEqual(fact.match, test.match) || !["==", "!="].includes(test.operator)) continue;
    const isEqual = equalityGiven(fact, test.operand);
    if (isEqual !== undefined) return isEqual === (test.operator === "==");
  }
  return undefined;
}

/** Whether the field that `fact` matches equals `operand`. Undefined if `fact` does not decide that. */
function equalityGiven(fact: Match, operand: Match["operand"]): boolean | undefined {
  if (fact.operator !== "==" && fact.operator !== "!=") return undefined;
  if (isDeepStrictEqual(fact.operand, operand)) return fact.operator === "==";
  if (!exactFields.includes(fact.match) || typeof fact.operand === "object") return undefined;
  if (typeof operand === "object" && "from" in operand && fact.operator === "==") {
    const { from, to } = operand;
    if (typeof from === "number" && typeof to === "number" && typeof fact.operand === "number")
      return from <= fact.operand && fact.operand <= to;
  }
  if (typeof operand === "object" || typeof operand !== typeof fact.operand) return undefined;
  const known = String(fact.operand);
  const asked = String(operand);
  if (fact.operator === "!=") return covers(known, asked) ? false : undefined;
  if (covers(asked, known)) return true;
  return covers(known, asked) ? undefined : false;
}

/** Whether a wildcard pattern includes a name or a narrower pattern: `weave*` covers `weave` and `weave-*`. */
function covers(pattern: string, name: string): boolean {
  return pattern.endsWith("*") && name.startsWith(pattern.slice(0, -1));
}
