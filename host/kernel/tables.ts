/**
 * Writes declared nftables tables. Rules are never read back and compared. If only this process has changed a table,
 * its contents are known and the difference is written. Otherwise the whole table is written. Either way it is one
 * transaction, which keeps counters and the sets that packets fill.
 */

import { commit, commitBy } from "../nftables/kernel.ts";
import { hasTable, listChains, listSets, listTables } from "../nftables/listing.ts";
import { type Table, Transaction } from "../nftables/transaction.ts";
import { SharedTable } from "./shared-tables.ts";
import type { SharedFamily } from "./stages.ts";
import type { TableSpec } from "./state.ts";
import { addTableChanges, succeeds, type TableObjectNames } from "./table-changes.ts";
import { isOwnTable } from "./watch.ts";

export const tableId = ({ family, name, section = "" }: Table): string => `${family} ${name} ${section}`;

/** Writes the tables of one network namespace. It remembers the sections, because base chains are derived from them. */
export class TableWriter {
  readonly #netns: string | undefined;
  readonly #shared = new Map<SharedFamily, SharedTable>();

  constructor(netns: string | undefined) {
    this.#netns = netns;
  }

  /**
   * Writes a table or a section, or removes it if it has no chains.
   * @param known the table's current contents in the kernel, or undefined if they are unknown
   * @throws HOST_NFTABLES_REFUSED, in which case nothing has changed
   */
  async write(wanted: TableSpec, known: TableSpec | undefined): Promise<void> {
    if (wanted === known) return;
    if (wanted.ownerSocket !== undefined) return commitBy(wanted.ownerSocket, ownedTable(wanted));
    if (wanted.section === undefined) return writeWholeTable(wanted, known, this.#netns);
    const family = wanted.family as SharedFamily;
    return this.#shared.getOrInsertComputed(family, () => new SharedTable(family, this.#netns)).write(wanted, known);
  }
}

async function writeWholeTable(wanted: TableSpec, known: TableSpec | undefined, netns?: string): Promise<void> {
  if (wanted.chains.length === 0) {
    if (known?.chains.length !== 0) await removeTable(wanted, netns);
    return;
  }
  if (known !== undefined && known.chains.length > 0 && known.revision === wanted.revision) {
    // Try an incremental update first. It can fail if another program has just changed the table.
    if (await succeeds(commit(tableChanges(known, wanted), netns))) return;
  }
  // Rewrite the table in place to keep its counters and dynamic sets, unless this process has removed it before.
  const mayExist = known?.chains.length !== 0;
  if (mayExist && (await succeeds(commit(tableChanges(await objectNamesIn(wanted, netns), wanted), netns)))) return;
  // Recreate the table. This is also needed if an existing set or chain has a wanted name, but another type or hook.
  await commit(tableChanges(undefined, wanted), netns);
}

/** Returns the transaction for a table that a socket owns. It replaces rules that an earlier router left there. */
function ownedTable(wanted: TableSpec): Transaction {
  const to = new Transaction(wanted);
  if (wanted.chains.length === 0) {
    to.deleteTable(true);
    return to;
  }
  to.addTable(true);
  for (const set of wanted.sets ?? []) {
    to.addSet(set);
    to.addElements(set, set.elements ?? []);
  }
  for (const { name, hook, rules } of wanted.chains) {
    to.addChain(name, hook);
    to.replaceRules(name, rules);
  }
  return to;
}

export async function objectNamesIn(table: Table, netns?: string): Promise<TableObjectNames> {
  const chains = (await listChains(netns)).filter((chain) => tableId(chain.table) === tableId(table));
  // Skip anonymous sets, which the kernel deletes with their rules.
  return { chains, sets: (await listSets(table, netns)).filter(({ name }) => !name.startsWith("__")) };
}

/**
 * Returns the transaction that turns `present` into `wanted`, or that recreates the table if `present` is undefined.
 * @param generation if given, the kernel refuses the transaction unless the ruleset still has this generation
 */
export function tableChanges(
  present: TableSpec | TableObjectNames | undefined,
  wanted: TableSpec,
  generation?: number,
): Transaction {
  const to = new Transaction(wanted, generation);
  const isKnown = present !== undefined && "family" in present;
  if (!isKnown) to.addGateTables();
  if (present === undefined) to.deleteTable();
  if (!isKnown) to.addTable();
  addTableChanges(to, present, wanted);
  return to;
}

/**
 * Removes a table if it exists. Checking first makes this work on any kernel: a query for a table of an unsupported
 * family is no error, but a deletion is.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function removeTable(table: Table, netns?: string): Promise<void> {
  if (!(await hasTable(table, netns))) return;
  const removal = new Transaction(table);
  removal.deleteTable();
  await commit(removal, netns);
}

/** Removes all of weave's nftables tables, including those of an earlier router. @throws HOST_NFTABLES_REFUSED */
export async function removeAllTables(netns?: string): Promise<void> {
  for (const table of await listTables(netns)) if (isOwnTable(table.name)) await removeTable(table, netns);
}
