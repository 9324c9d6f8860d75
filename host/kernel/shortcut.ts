/**
 * Derives *shortcuts*: single rules of a base chain that do the work of all its sections for a common kind of weave's own packets
 * (decision 0152). Pure.
 *
 * The derivation follows such a packet through the sections. Where its description does not decide a rule, the shortcut gets the
 * matches that do, so its matches are the path condition of one way through the rules (King, "Symbolic Execution and Program Testing",
 * 1976). A packet that fails one of them goes on to the sections. So a wrong description costs time, but changes no packet's fate.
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

/** A way through the rules on which none drops or changes the packet. */
interface Path {
  /** Every packet that passes these matches takes the path. */
  readonly condition: readonly Match[];
  /** A chain on the path that only counts packets. The shortcut runs it last. */
  readonly counting?: string;
}

/**
 * @param packet the matches that describe the packets. The most selective one comes first, because other packets pay for it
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
  // A packet that failed a later match would be counted again by its section.
  const counted = path.condition.filter((test) => isCounted(test, sections));
  if (counted.length > 1) return undefined;
  const others = path.condition.filter((test) => !counted.includes(test));
  return [...others, ...counted, path.counting === undefined ? accept : goto(path.counting)];
}

/** Extends the path to the end of a chain. Undefined: a rule on it drops or changes the packet. */
function follow(rules: readonly Rule[], path: Path, sections: Sections): Path | undefined {
  const [rule, ...later] = rules;
  if (rule === undefined) return path;
  const action = rule.find((statement) => !isMatch(statement));
  const tests = rule.slice(0, action && rule.indexOf(action)).filter(isMatch);
  if (tests.some((test) => outcomeOf(test, path.condition) === false)) return follow(later, path, sections);
  const undecided = tests.filter((test) => outcomeOf(test, path.condition) === undefined);
  const requiring = (...more: readonly Match[]): Path => ({ ...path, condition: [...path.condition, ...more] });

  if (action !== undefined && "verdict" in action && action.verdict === "return") {
    // The rule makes no difference if the later ones do nothing either. Otherwise common packets take the first rule that accepts.
    const isNeedless = !undecided.some((test) => isCounted(test, sections)) && follow(later, path, sections) === path;
    return undecided.length === 0 || isNeedless ? path : requiring(...undecided);
  }
  const [first] = undecided;
  if (first !== undefined) {
    if (first.operator !== "==" && first.operator !== "!=") return undefined;
    return follow(later, requiring({ ...first, operator: first.operator === "==" ? "!=" : "==" }), sections);
  }
  if (action === undefined || !("verdict" in action) || action.chain === undefined) return undefined;
  const after = enter(action.chain, path, sections);
  return after !== undefined && action.verdict === "jump" ? follow(later, after, sections) : after;
}

function enter(chain: string, path: Path, sections: Sections): Path | undefined {
  if (!statementsFrom(chain, sections).every(leavesPacketAlone)) return follow(sections.rulesOf(chain), path, sections);
  return path.counting === undefined ? { ...path, counting: chain } : undefined;
}

/** The statements of a chain, and of all chains that it leads to. */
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

/** For a header, matches that only packets without this header pass. */
const excluding: Readonly<Record<string, readonly Match[]>> = {
  ip6: [match("meta nfproto", "==", "ipv4"), match("ether type", "==", "ip")],
  tcp: [match("meta l4proto", "==", "udp")],
};

/** In these fields, different names or numbers mean different values. That is not so for prefixes and masks. */
const exactFields: readonly unknown[] = ["iifname", "oifname", "meta pkttype", "meta l4proto", "th sport", "th dport"];

/** Whether each packet that passes `known` passes the test. Undefined: some may pass it, and others fail it. */
function outcomeOf(test: Match, known: readonly Match[]): boolean | undefined {
  if (test.match === "udp dport" && outcomeOf({ ...test, match: "th dport" }, known) === false) return false;
  const header = typeof test.match === "string" ? selectors[test.match].of : undefined;
  for (const fact of known) {
    if (excluding[header ?? ""]?.some((other) => isDeepStrictEqual(other, fact))) return false;
    if (!isDeepStrictEqual(fact.match, test.match) || !["==", "!="].includes(test.operator)) continue;
    const isEqual = equalityGiven(fact, test.operand);
    if (isEqual !== undefined) return isEqual === (test.operator === "==");
  }
  return undefined;
}

/** Whether the field of `fact` equals the operand. Undefined: the fact does not decide that. */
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
  const [known, asked] = [String(fact.operand), String(operand)];
  if (fact.operator === "!=") return covers(known, asked) ? false : undefined;
  if (covers(asked, known)) return true;
  return covers(known, asked) ? undefined : false;
}

/** `weave*` covers `weave`, and also `weave-*`. */
function covers(pattern: string, name: string): boolean {
  return pattern.endsWith("*") && name.startsWith(pattern.slice(0, -1));
}
