/** Computes the nftables commands that turn a table, or a section of a shared table, into its declared contents. */
import { areSameItems } from "../../base/lists.ts";
import type { Element } from "../nftables/rules.ts";
import type { Transaction } from "../nftables/transaction.ts";
import type { SetSpec, TableSpec } from "./state.ts";

/** The names of a table's chains and sets, for a table whose rules and elements are unknown. */
export interface TableObjectNames {
  readonly chains: readonly { readonly name: string; readonly rules?: undefined }[];
  readonly sets: readonly { readonly name: string; readonly elements?: undefined; readonly revision?: undefined }[];
}

/**
 * Adds to the transaction `to` the commands that turn `present` into `wanted`. `present` is undefined for an empty
 * table. Counters, and the elements of sets that packets fill, are kept.
 */
export function addTableChanges(
  to: Transaction,
  present: TableSpec | TableObjectNames | undefined,
  wanted: TableSpec,
): void {
  const known = present !== undefined && "family" in present ? present : undefined;
  const chains = new Map((present?.chains ?? []).map((chain) => [chain.name, chain]));
  const sets = new Map((present?.sets ?? []).map((set) => [set.name, set]));
  const changedChains = wanted.chains.filter((chain) => !known || !isSame(chain, chains.get(chain.name)));

  for (const name of wanted.counters ?? []) if (!known?.counters?.includes(name)) to.addCounter(name);
  for (const { name, hook } of changedChains) to.addChain(name, hook);
  for (const set of wanted.sets ?? []) {
    if (!known || !sets.has(set.name)) to.addSet(set);
    const before = sets.get(set.name);
    changeElements(to, set, before?.revision === set.revision ? before?.elements : undefined);
    sets.delete(set.name);
  }
  for (const { name, rules } of changedChains) to.replaceRules(name, rules);

  for (const { name } of wanted.chains) chains.delete(name);
  for (const name of chains.keys()) to.flushChain(name);
  for (const set of sets.values()) to.deleteSet(set);
  for (const name of chains.keys()) to.deleteChain(name);
}

/** Resolves to whether `work` succeeded, and discards its error. Use it for an attempt that has a fallback. */
export const succeeds = (work: Promise<void>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

function changeElements(to: Transaction, set: SetSpec, present: readonly Element[] | undefined): void {
  const wanted = set.elements;
  if (wanted === undefined || (present !== undefined && areSameItems(present, wanted))) return;
  const gone = missingIn(present ?? [], wanted);
  const added = missingIn(wanted, present ?? []);
  // In an interval set whose key is not a concatenation, one interval may end where the next starts. So the elements of
  // such a set cannot be changed individually, and the set is flushed and refilled.
  const hasEdges = set.flags?.includes("interval") === true && typeof set.key === "string";
  if (present === undefined || (hasEdges && gone.length + added.length > 0)) {
    to.flushSet(set);
    to.addElements(set, missingIn(wanted, []));
    return;
  }
  to.deleteElements(
    set,
    gone.map(({ key }) => ({ key })),
  );
  to.addElements(set, added);
}

/** Caches the JSON text of each object, because an owner with many set elements passes the same objects repeatedly. */
const texts = new WeakMap<object, string>();

export function comparableText(value: object): string {
  return texts.getOrInsertComputed(value, () => JSON.stringify(value));
}

export const isSame = (a: object, b: object | undefined) =>
  a === b || (b !== undefined && comparableText(a) === comparableText(b));

/** Returns the elements that are not in `others`, without duplicates. */
function missingIn(elements: readonly Element[], others: readonly Element[]): readonly Element[] {
  // Skip the leading elements that are the same objects in both lists. Most changes concern one container, so that
  // usually skips many.
  const differsAt = elements.findIndex((element, at) => element !== others[at]);
  if (differsAt < 0) return [];
  const missing = new Map(elements.slice(differsAt).map((element) => [comparableText(element), element]));
  for (const element of others) missing.delete(comparableText(element));
  return [...missing.values()];
}
