/**
 * Brings the host's rules to what a rule set says, so that no packet meets half of it (`rule-set.ts` says how); and finds out
 * what other programs did to them. What the kernel has is read at the start and after a failure; in between it is known.
 */
import { commit, packetsGone } from "../../host/nftables/kernel.ts";
import { listCounters } from "../../host/nftables/listing.ts";
import { goto } from "../../host/nftables/rules.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { oneAtATime } from "../../host/turns.ts";
import { entry, entryHook, hostEntry, hostEntryHook, start, toHost } from "./compiler/frame.ts";
import { addChanges, type Elements, type RuleSet, type Whole, wholeOf } from "./compiler/rule-set.ts";
import { type EntryState, ownName, policyTable, readEntry, readTable, type TableState } from "./listing.ts";

const triesMax = 3;
const nothing: RuleSet = new Map();
const noEntry: EntryState = { entered: "b", entryRules: 0, hostEntryRules: 0 };

type Part = "all" | "entry";

export class Enforcement {
  readonly #netns: string | undefined;
  /** Null: there is no table. Undefined: not read yet. */
  #inForce: TableState | null | undefined;
  /** The copy that packets entered before, by all of them. */
  #left: Promise<void> = Promise.resolve();
  /** Grows whenever one begins, and when it is known what it led to. */
  #changes = 0;
  #isChanging = false;
  readonly #inTurn = oneAtATime();

  constructor(netns?: string) {
    this.#netns = netns;
  }

  /**
   * Returns when it is in force.
   * @throws HOST_NFTABLES_REFUSED: then nothing has changed
   */
  enforce(rules: RuleSet): Promise<void> {
    return this.#inTurn(() => this.#enforce(rules));
  }

  async #enforce(rules: RuleSet): Promise<void> {
    const before = this.#inForce === undefined ? await readTable(this.#netns) : this.#inForce;
    if (rules.size === 0) return before === null ? this.#know(null) : this.#remove();
    const { entered, copies } = before ?? { entered: "b" as const, copies: { a: nothing, b: nothing } };
    const next = entered === "a" ? "b" : "a";
    let update = newUpdate();
    if (before === null) update.addTable();
    const hadHostEntry = (before?.hostEntryRules ?? 0) > 0;
    if (hadHostEntry && !rules.has(toHost)) {
      update.flushChain(hostEntry);
      update.deleteChain(hostEntry);
    }
    addChanges(update, next, copies[next], rules);
    const isInForce = copies.a === copies.b ? update.changes.length === 0 : isSame(copies[entered], rules);
    if (before !== null && isInForce) return this.#know(before);
    await this.#left;
    if (update.makesIntervals) {
      await this.#write(update);
      update = newUpdate();
    }
    if (before === null || before.entryRules === 0) update.addChain(entry, entryHook);
    update.replaceRules(entry, [[goto(start)]], `${next}_`);
    if (rules.has(toHost)) {
      if (!hadHostEntry) update.addChain(hostEntry, hostEntryHook);
      update.replaceRules(hostEntry, [[goto(toHost)]], `${next}_`);
    }
    await this.#write(update);
    this.#left = packetsGone();
    this.#know({
      entered: next,
      entryRules: 1,
      hostEntryRules: Number(rules.has(toHost)),
      copies: { ...copies, [next]: rules },
    });
  }

  /**
   * Updates the unused copy of the rules to the current state, so that the next change writes only its own differences.
   * Call it while the router is idle.
   * @throws as `enforce`
   */
  align(): Promise<void> {
    return this.#inTurn(async () => {
      const state = this.#inForce;
      if (!state) return;
      const { entered, copies } = state;
      const other = entered === "a" ? "b" : "a";
      const update = newUpdate();
      addChanges(update, other, copies[other], copies[entered]);
      await this.#left;
      if (update.changes.length > 0) await this.#write(update);
      this.#know({ ...state, copies: { a: copies[entered], b: copies[entered] } });
    });
  }

  /**
   * Whether everything stands as it was put there; if not, the next `enforce` puts it back. `entry`: only whether packets still come
   * to it.
   */
  async holds(part: Part = "all"): Promise<boolean> {
    // Of a large cluster that takes a while, for which no change should wait; but some time it must be seen.
    for (let tries = 0; tries < triesMax; tries++) {
      const answer = await this.#compare(part);
      if (answer !== undefined) return answer;
    }
    return this.#inTurn(async () => (await this.#compare(part)) ?? false);
  }

  /** Undefined when we changed rules meanwhile, or still do: then changes of other programs cannot be detected. */
  async #compare(part: Part): Promise<boolean | undefined> {
    const [wanted, changes] = [this.#inForce, this.#changes];
    const isFound = await this.#finds(part, wanted ?? null).catch(() => false);
    if (changes !== this.#changes || this.#isChanging) return undefined;
    if (isFound && wanted !== undefined) return true;
    this.#inForce = undefined;
    return false;
  }

  async #finds(part: Part, wanted: TableState | null): Promise<boolean> {
    if (part === "entry") return haveSameEntry(await readEntry(this.#netns), wanted ?? noEntry);
    const found = await readTable(this.#netns);
    return found === null || wanted === null ? found === wanted : isAlike(found, wanted);
  }

  /** With all rules. @throws HOST_NFTABLES_REFUSED */
  remove(): Promise<void> {
    return this.#inTurn(() => this.#remove());
  }

  async #remove(): Promise<void> {
    const removal = newUpdate();
    removal.deleteTable();
    await this.#write(removal);
    this.#know(null);
  }

  /** New connections by counter. @throws HOST_NFTABLES_REFUSED */
  async counts(): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for (const [name, { packets }] of (await listCounters(policyTable, this.#netns)) ?? [])
      counts.set(ownName(name), (counts.get(ownName(name)) ?? 0) + packets);
    return counts;
  }

  #know(state: TableState | null): void {
    this.#inForce = state;
    this.#changes++;
  }

  async #write(update: Transaction): Promise<void> {
    this.#inForce = undefined;
    this.#changes++;
    this.#isChanging = true;
    try {
      await commit(update, this.#netns);
    } finally {
      this.#isChanging = false;
    }
  }
}

function newUpdate(): Transaction {
  return new Transaction(policyTable.family, policyTable.name);
}

function isSame(before: RuleSet, after: RuleSet): boolean {
  const update = newUpdate();
  addChanges(update, "a", before, after);
  return update.changes.length === 0;
}

function haveSameEntry(found: EntryState, wanted: EntryState): boolean {
  return (
    found.entered === wanted.entered &&
    found.entryRules === wanted.entryRules &&
    found.hostEntryRules === wanted.hostEntryRules
  );
}

function isAlike(found: TableState, wanted: TableState): boolean {
  return (
    haveSameEntry(found, wanted) &&
    haveSameShape(wholeOf(found.copies.a.values()), wholeOf(wanted.copies.a.values())) &&
    haveSameShape(wholeOf(found.copies.b.values()), wholeOf(wanted.copies.b.values()))
  );
}

/** Of rules the number. */
function haveSameShape(found: Whole, wanted: Whole): boolean {
  const sameNames = (a: { keys(): Iterable<string>; size: number }, b: { has(name: string): boolean; size: number }) =>
    a.size === b.size && [...a.keys()].every((name) => b.has(name));
  return (
    sameNames(wanted.counters, found.counters) &&
    sameNames(wanted.chains, found.chains) &&
    sameNames(wanted.tables, found.tables) &&
    [...wanted.chains].every(([name, rules]) => found.chains.get(name)?.length === rules.length) &&
    [...wanted.tables].every(([name, { elements }]) => {
      // What was read has one part.
      const present = found.tables.get(name)?.elements[0];
      return present !== undefined && holdsJust(present, elements);
    })
  );
}

function holdsJust(present: ReadonlyMap<string, string>, due: Elements): boolean {
  for (const part of due) for (const [key, chain] of part) if (present.get(key) !== chain) return false;
  return present.size === due.reduce((sum, { size }) => sum + size, 0);
}
