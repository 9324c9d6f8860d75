/**
 * Writes a rule set to nftables so that no packet sees a partial update (`rule-set.ts` explains how). The kernel's
 * table is read at the start, after a failure, and after another program has changed it. The general reconciler is not
 * used, because it writes a table in one transaction and this table is too large for that.
 */
import { separateStages } from "../../host/kernel/stages.ts";
import { commit, packetsGone } from "../../host/nftables/kernel.ts";
import { listCounters } from "../../host/nftables/listing.ts";
import { goto } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { entry, hostEntries, start } from "./compiler/frame.ts";
import { addChanges, type RuleSet } from "./compiler/rule-set.ts";
import { ownName, type PolicyTable, readTable, type TableState } from "./listing.ts";

const nothing: RuleSet = new Map();

export class PolicyEnforcement {
  readonly #table: PolicyTable;
  readonly #netns: string | undefined;
  /**
   * The state of the kernel's table. It is null if there is no table, and undefined if the table must be read first.
   */
  #inForce: TableState | null | undefined;
  /** Resolves when all packets have left the copy of the rules that was active before the last switch. */
  #left: Promise<void> = Promise.resolve();
  readonly #serialize = oneAtATime();

  constructor(table: PolicyTable, netns?: string) {
    this.#table = table;
    this.#netns = netns;
  }

  /**
   * Writes the rules, and resolves when they are in force.
   * @throws HOST_NFTABLES_REFUSED, in which case the previous rules stay in force
   */
  enforce(rules: RuleSet): Promise<void> {
    return this.#serialize(() => this.#enforce(rules));
  }

  async #enforce(rules: RuleSet): Promise<void> {
    if (this.#inForce !== undefined) return this.#change(this.#inForce, rules, "known");
    const found = await readTable(this.#table, this.#netns);
    if (found === null) return this.#change(null, rules, "known");
    // Replace the whole table if an incremental change fails, as it does when an object with one of our names has
    // another type.
    const replace = () => this.#change(null, rules, "replace");
    return found.hasForeignChain ? replace() : this.#change(found, rules, "read").catch(replace);
  }

  /**
   * Writes `rules` to the table's inactive copy, and activates that copy.
   * @param how `known` if this object wrote `before`. `read` if `before` was read from the kernel, so that the content
   *   of its chains is unknown. `replace` to delete the kernel's table in the same transaction
   */
  async #change(before: TableState | null, rules: RuleSet, how: "known" | "read" | "replace"): Promise<void> {
    const isKnown = how === "known";
    if (rules.size === 0) return before === null && isKnown ? this.#know(null) : this.#remove();
    const { entered, copies } = before ?? { entered: "b" as const, copies: { a: nothing, b: nothing } };
    const next = entered === "a" ? "b" : "a";
    let update = new Transaction(this.#table);
    if (before === null || !isKnown) update.addGateTables();
    if (how === "replace") update.deleteTable();
    if (before === null || !isKnown) update.addTable();
    for (const { hook, group } of hostEntries) {
      if (rules.has(group) || before?.hostHooks.includes(hook) !== true) continue;
      update.flushChain(hook);
      update.deleteChain(hook);
    }
    addChanges(update, next, copies[next], rules);
    const isInForce = copies.a === copies.b ? update.changes.length === 0 : isSame(this.#table, copies[entered], rules);
    if (before !== null && isKnown && isInForce) return this.#know(before);
    await this.#left;
    if (update.makesIntervals && how !== "replace") {
      await this.#write(update);
      update = new Transaction(this.#table);
    }
    update.addChain(entry, separateStages.policy[entry]);
    update.replaceRules(entry, [[goto(start)]], `${next}_`);
    const used = hostEntries.filter(({ group }) => rules.has(group));
    for (const { hook, group } of used) {
      update.addChain(hook, separateStages.policy[hook]);
      update.replaceRules(hook, [[goto(group)]], `${next}_`);
    }
    await this.#write(update);
    this.#left = packetsGone();
    this.#know({
      entered: next,
      hostHooks: used.map(({ hook }) => hook),
      copies: { ...copies, [next]: rules },
    });
  }

  /**
   * Updates the unused copy of the rules to the current state, so that the next change writes only its own differences.
   * Call it while the router is idle.
   * @throws HOST_NFTABLES_REFUSED
   */
  align(): Promise<void> {
    return this.#serialize(async () => {
      const state = this.#inForce;
      if (!state) return;
      const { entered, copies } = state;
      const inactive = entered === "a" ? "b" : "a";
      const update = new Transaction(this.#table);
      addChanges(update, inactive, copies[inactive], copies[entered]);
      await this.#left;
      if (update.changes.length > 0) await this.#write(update);
      this.#know({ ...state, copies: { a: copies[entered], b: copies[entered] } });
    });
  }

  /** Makes the next `enforce` write all rules again. Call this method when another program has changed the table. */
  invalidate(): Promise<void> {
    return this.#serialize(async () => {
      this.#inForce = undefined;
    });
  }

  async #remove(): Promise<void> {
    const removal = new Transaction(this.#table);
    removal.deleteTable();
    await this.#write(removal);
    this.#know(null);
  }

  /**
   * Returns the number of new connections for each rule's counter, summed over both copies.
   * @throws HOST_NFTABLES_REFUSED
   */
  async counts(): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for (const [name, { packets }] of (await listCounters(this.#table, this.#netns)) ?? [])
      counts.set(ownName(name), (counts.get(ownName(name)) ?? 0) + packets);
    return counts;
  }

  #know(state: TableState | null): void {
    this.#inForce = state;
  }

  #write(update: Transaction): Promise<void> {
    this.#inForce = undefined;
    return commit(update, this.#netns);
  }
}

function isSame(table: PolicyTable, before: RuleSet, after: RuleSet): boolean {
  const update = new Transaction(table);
  addChanges(update, "a", before, after);
  return update.changes.length === 0;
}
