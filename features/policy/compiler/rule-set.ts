/**
 * Rules of one nftables table as data, and the changes that lead from one rule set to the next.
 *
 * The table holds two copies of the rules. A packet enters the active copy through the table's first rule, and never
 * sees the other copy. Changes are made in the inactive copy, which then becomes the active one. This is needed because
 * nftables changes rules while packets traverse them: a packet that has found its class in the old rules could miss
 * that class in the new rules.
 */
import { isSameJson } from "../../../base/json/values.ts";
import { type Element, goto, type NamedSet, type Rule } from "../../../host/nftables/rules.ts";
import type { Transaction } from "../../../host/nftables/transaction.ts";

/**
 * Rule groups by name. No two groups define the same counter, table or chain. If a group is the same object as before,
 * nothing in it changed.
 */
export type RuleSet = ReadonlyMap<string, RuleGroup>;

/** Rules that are added, changed and deleted together. */
export interface RuleGroup {
  readonly counters?: Iterable<string>;
  readonly tables?: Iterable<readonly [name: string, PolicySet]>;
  readonly chains?: Iterable<readonly [name: string, Chain]>;
}

/** An nftables set, or a verdict map if `data` is set. */
export interface PolicySet extends Pick<NamedSet, "key"> {
  readonly data?: "verdict";
  readonly flags?: readonly ["interval"];
  readonly elements: Elements;
}

/**
 * The elements of a set or verdict map. Each key maps to the name of the chain to go to, or to "" in a set. A space
 * separates the fields of a concatenation, and the two ends of an interval. The elements are split into parts with
 * disjoint keys. If a part is the same object as before, nothing in it has changed.
 */
export type Elements = readonly ReadonlyMap<string, string>[];

export type Chain = readonly Rule[];

export type Copy = "a" | "b";

/** The counters, sets and chains of several rule groups, merged and indexed by name. */
export interface Whole extends RuleGroup {
  readonly counters: ReadonlySet<string>;
  readonly tables: ReadonlyMap<string, PolicySet>;
  readonly chains: ReadonlyMap<string, Chain>;
}

export function wholeOf(ruleGroups: Iterable<RuleGroup>): Whole {
  const whole = { counters: new Set<string>(), tables: new Map<string, PolicySet>(), chains: new Map<string, Chain>() };
  for (const { counters = [], tables = [], chains = [] } of ruleGroups) {
    for (const counter of counters) whole.counters.add(counter);
    for (const [name, table] of tables) whole.tables.set(name, table);
    for (const [name, chain] of chains) whole.chains.set(name, chain);
  }
  return whole;
}

/**
 * Adds to the transaction `to` the changes that turn one copy of the rules from the rule set `from` into `next`. An
 * object is added before the objects that refer to it, and deleted after them.
 */
export function addChanges(to: Transaction, copy: Copy, from: RuleSet, next: RuleSet): void {
  const before = wholeOf(othersThan(next, from));
  const after = wholeOf(othersThan(from, next));
  const prefix = `${copy}_`;
  const setOf = (name: string, { key, data, flags }: PolicySet): NamedSet => ({
    name: prefix + name,
    key,
    ...(data && { data }),
    ...(flags && { flags }),
  });
  const changed = [...after.chains].filter(([name, rules]) => !areSame(before.chains.get(name), rules));
  const goneChains = missingIn(after.chains, before.chains);
  for (const [name] of missingIn(before.counters, after.counters.entries())) to.addCounter(prefix + name);
  for (const [name] of changed) to.addChain(prefix + name);
  for (const [name, table] of missingIn(before.tables, after.tables)) to.addSet(setOf(name, table));
  for (const [name, rules] of changed) to.replaceRules(prefix + name, rules, prefix);
  for (const [name, table] of after.tables) {
    const [gone, come] = changedElements(before.tables.get(name)?.elements ?? nothing, table.elements);
    if (gone.length > 0) to.deleteElements(setOf(name, table), gone.map(elementOf(table)));
    if (come.length > 0) to.addElements(setOf(name, table), come.map(elementOf(table)), prefix);
  }
  for (const [name] of goneChains) to.flushChain(prefix + name);
  for (const [name, table] of missingIn(after.tables, before.tables)) to.deleteSet(setOf(name, table));
  for (const [name] of goneChains) to.deleteChain(prefix + name);
  for (const [name] of missingIn(after.counters, before.counters.entries())) to.deleteCounter(prefix + name);
}

/** Returns the rule groups of `all` that `known` lacks or has in another version. Usually these are very few. */
function othersThan(known: RuleSet, all: RuleSet): readonly RuleGroup[] {
  const others: RuleGroup[] = [];
  all.forEach((ruleGroup, name) => {
    if (known.get(name) !== ruleGroup) others.push(ruleGroup);
  });
  return others;
}

function areSame(before: Chain | undefined, after: Chain): boolean {
  return isSameJson(before, after);
}

type Entry = readonly [key: string, chain: string];

export function elementOf({ key, flags }: PolicySet): (entry: Entry) => Element {
  return ([text, chain]) => {
    const data = chain === "" ? {} : { data: goto(chain) };
    if (typeof key === "string" && flags === undefined) return { key: text, ...data };
    const [from = "", to = ""] = text.split(" ");
    return { key: flags === undefined ? [from, to] : { from, to }, ...data };
  };
}

const nothing: Elements = [];

/** Returns the removed and the added elements. */
function changedElements(before: Elements, after: Elements): readonly [readonly Entry[], readonly Entry[]] {
  const [old, next] = changedParts(before, after);
  if (old.length + next.length === 0) return [[], []];
  const gone = new Map(old.flatMap((part) => [...part]));
  const come: Entry[] = [];
  for (const part of next)
    for (const [key, chain] of part)
      if (gone.get(key) === chain) gone.delete(key);
      else come.push([key, chain]);
  return [Array.from(gone.keys(), (key) => [key, ""] as const), come];
}

/**
 * Returns the parts that only `before` has, and the parts that only `after` has. Nearly all parts are in both lists and
 * at the same position, so the common prefix and suffix are skipped first.
 */
function changedParts(before: Elements, after: Elements): readonly [Elements, Elements] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (tail < shorter - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  // Usually the two lists are identical.
  if (head === before.length && head === after.length) return [nothing, nothing];
  const middleOf = (all: Elements) => all.slice(head, all.length - tail);
  const old = middleOf(before);
  const next = middleOf(after);
  const was = new Set(old);
  const is = new Set(next);
  return [old.filter((part) => !is.has(part)), next.filter((part) => !was.has(part))];
}

function missingIn<Value>(
  there: { has(name: string): boolean },
  all: Iterable<readonly [name: string, Value]>,
): readonly (readonly [name: string, Value])[] {
  return [...all].filter(([name]) => !there.has(name));
}
