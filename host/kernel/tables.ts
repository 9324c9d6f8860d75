/**
 * Writes declared nftables tables. Rules are never read back and compared: either we know the table because only we changed it, and
 * write the difference, or we write all of it. Both are one transaction, and keep counters and the sets that packets fill.
 */

import { areSameItems } from "../../base/lists.ts";
import { getOrCreate } from "../../base/maps.ts";
import { commit } from "../nftables/kernel.ts";
import { hasTable, listChains, listSets, listTables } from "../nftables/listing.ts";
import type { Element } from "../nftables/rules.ts";
import { type Table, Transaction } from "../nftables/transaction.ts";
import type { SetSpec, TableSpec } from "./state.ts";
import { isOwnTable } from "./watch.ts";

export const tableId = ({ family, name }: Table): string => `${family} ${name}`;

/**
 * @param known what the kernel has; undefined: unknown
 * @throws HOST_NFTABLES_REFUSED: then nothing has changed
 */
export async function writeTable(wanted: TableSpec, known: TableSpec | undefined, netns?: string): Promise<void> {
  if (wanted === known) return;
  if (wanted.chains.length === 0) {
    if (known?.chains.length !== 0) await removeTable(wanted, netns);
    return;
  }
  if (known !== undefined && known.chains.length > 0 && known.revision === wanted.revision) {
    // The kernel refuses a difference if another program has just changed the table.
    if (await succeeds(commit(tableChanges(known, wanted), netns))) return;
  }
  // A table that we removed has nothing to keep.
  const mayExist = known?.chains.length !== 0;
  if (mayExist && (await succeeds(commit(tableChanges(await namesIn(wanted, netns), wanted), netns)))) return;
  // Also if a set or a chain with one of our names has another type or hook.
  await commit(tableChanges(undefined, wanted), netns);
}

const succeeds = (work: Promise<void>) =>
  work.then(
    () => true,
    () => false,
  );

/** A table whose chains and sets have unknown contents. */
export interface Names {
  readonly chains: readonly { readonly name: string; readonly rules?: undefined }[];
  readonly sets: readonly { readonly name: string; readonly elements?: undefined }[];
  readonly counters?: undefined;
}

export async function namesIn(table: Table, netns?: string): Promise<Names> {
  const chains = (await listChains(netns)).filter((chain) => tableId(chain.table) === tableId(table));
  // Anonymous sets go with their rules.
  return { chains, sets: (await listSets(table, netns)).filter(({ name }) => !name.startsWith("__")) };
}

/** The transaction that leads from `present` to `wanted`. Without `present` it replaces the table. `generation`: as for `Transaction`. Pure. */
export function tableChanges(
  present: TableSpec | Names | undefined,
  wanted: TableSpec,
  generation?: number,
): Transaction {
  const to = new Transaction(wanted.family, wanted.name, generation);
  const isKnown = present !== undefined && "family" in present;
  if (!isKnown) to.addGateTables();
  if (present === undefined) to.deleteTable();
  if (!isKnown) to.addTable();
  const chains = new Map((present?.chains ?? []).map((chain) => [chain.name, chain]));
  const sets = new Map((present?.sets ?? []).map((set) => [set.name, set]));
  const changedChains = wanted.chains.filter((chain) => !isKnown || !isSame(chain, chains.get(chain.name)));

  for (const name of wanted.counters ?? []) if (!present?.counters?.includes(name)) to.addCounter(name);
  for (const { name, hook } of changedChains) to.addChain(name, hook);
  for (const set of wanted.sets ?? []) {
    if (!isKnown || !sets.has(set.name)) to.addSet(set);
    changeElements(to, set, sets.get(set.name)?.elements);
    sets.delete(set.name);
  }
  for (const { name, rules } of changedChains) to.replaceRules(name, rules);

  for (const { name } of wanted.chains) chains.delete(name);
  for (const name of chains.keys()) to.flushChain(name);
  for (const set of sets.values()) to.deleteSet(set);
  for (const name of chains.keys()) to.deleteChain(name);
  return to;
}

function changeElements(to: Transaction, set: SetSpec, present: readonly Element[] | undefined): void {
  const wanted = set.elements;
  if (wanted === undefined || (present !== undefined && areSameItems(present, wanted))) return;
  const gone = missingIn(present ?? [], wanted);
  const added = missingIn(wanted, present ?? []);
  // In such a set the end of one interval may be the start of the next, so they cannot be changed one by one.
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

/** An owner with many elements passes the same objects again, and then each is serialized once. */
const texts = new WeakMap<object, string>();

function textOf(value: object): string {
  return getOrCreate(texts, value, () => JSON.stringify(value));
}

const isSame = (a: object, b: object | undefined) => a === b || (b !== undefined && textOf(a) === textOf(b));

/** Each once. */
function missingIn(elements: readonly Element[], others: readonly Element[]): readonly Element[] {
  const seen = new Set(others.map(textOf));
  return elements.filter((element) => !seen.has(textOf(element)) && seen.add(textOf(element)));
}

/** Works on any kernel: asking for a table is never an error, but changing one of an unknown family is. @throws HOST_NFTABLES_REFUSED */
export async function removeTable(table: Table, netns?: string): Promise<void> {
  if (!(await hasTable(table, netns))) return;
  const removal = new Transaction(table.family, table.name);
  removal.deleteTable();
  await commit(removal, netns);
}

/** Removes the tables that have our names, also those of an earlier router. @throws HOST_NFTABLES_REFUSED */
export async function removeAllTables(netns?: string): Promise<void> {
  for (const table of await listTables(netns)) if (isOwnTable(table.name)) await removeTable(table, netns);
}
