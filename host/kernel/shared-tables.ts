/**
 * Writes the nftables tables `inet weave` and `bridge weave`, which all features share, and owns their base chains
 * (decision 0152).
 *
 * Each feature has a *section* there: chains, sets and counters whose names begin with the section's name and a dot. A
 * chain that is named after a stage (stages.ts) is an *entry*, and a base chain jumps to it. A section is written in a
 * transaction of its own, together with the base chains that it changes. So if the kernel refuses one section, the
 * other sections are not affected.
 *
 * The base chains can be built from the names of the entries alone. So a restarted router keeps the previous router's
 * sections in force until their owners declare them again.
 */
import { hash } from "node:crypto";
import { setLatest } from "../../base/maps.ts";
import { commit } from "../nftables/kernel.ts";
import { type ListedChain, listAllCounters, listChains, listSets } from "../nftables/listing.ts";
import { accept, dropCounter, isLoopbackInterface, jump, type Rule, type Statement } from "../nftables/rules.ts";
import { fullNameIn, hooks, splitFullName, type Table, Transaction } from "../nftables/transaction.ts";
import { oneAtATime } from "../serialize.ts";
import { earlyExits } from "./early-exit.ts";
import { type Sections, shortcutFor } from "./shortcut.ts";
import { type BaseChain, baseChains, type SharedFamily } from "./stages.ts";
import { type ChainSpec, sharedTableName, type TableSpec } from "./state.ts";
import { addTableChanges, comparableText, isSame, succeeds, type TableObjectNames } from "./table-changes.ts";

/**
 * Maps the full name of each entry chain (a chain to which a base chain jumps) to its section, the part of the shared
 * table that one owner declares. The section is undefined if this process has not written it.
 */
type Entries = ReadonlyMap<string, TableSpec | undefined>;

/** One family's shared table in one network namespace. */
export class SharedTable {
  readonly #table: Table;
  readonly #baseChains: readonly BaseChain[];
  readonly #netns: string | undefined;
  readonly #serialize = oneAtATime();
  #entries: Entries = new Map();

  constructor(family: SharedFamily, netns: string | undefined) {
    this.#table = { family, name: sharedTableName };
    this.#baseChains = baseChains.filter((chain) => chain.family === family);
    this.#netns = netns;
  }

  /**
   * Writes a section, or removes it if it has no chains.
   * @param present the section's current contents in the kernel, or undefined if they are unknown
   * @throws HOST_NFTABLES_REFUSED, in which case no rule has changed
   */
  write(section: TableSpec, present: TableSpec | undefined): Promise<void> {
    const asRegular = (spec: TableSpec) => regularSections.getOrInsertComputed(spec, () => asRegularChains(spec));
    const wanted = asRegular(section);
    const known = present && asRegular(present);
    return this.#serialize(async () => {
      if (known?.chains.length === 0 && wanted.chains.length === 0) return;
      const isRenewal = known?.revision !== wanted.revision && known?.chains.length !== 0 && wanted.chains.length > 0;
      // Try an incremental update first. It can fail if another program has just changed the table.
      if (known !== undefined && !isRenewal && (await succeeds(this.#writeDifference(known, wanted)))) return;
      await this.#writeWhole(wanted);
    });
  }

  async #writeDifference(known: TableSpec, wanted: TableSpec): Promise<void> {
    const before = this.#entries;
    const after = withSection(before, wanted);
    const changed = this.#baseChains.filter((chain) => !isSame(rulesOf(chain, before), rulesOf(chain, after)));
    const to = new Transaction(this.#table);
    const present = changed.filter((chain) => rulesOf(chain, before).length > 0);
    for (const { name } of present) to.flushChain(name);
    to.within(wanted, () => {
      addTableChanges(to, known, wanted);
      if (wanted.chains.length === 0) for (const name of countersOf(known)) to.deleteCounter(name);
    });
    for (const chain of changed) writeBaseChain(to, chain, after, present.includes(chain));
    await commit(to, this.#netns);
    this.#entries = after;
  }

  /** Rewrites the whole section and all base chains, and removes the objects that other programs added to the table. */
  async #writeWhole(wanted: TableSpec): Promise<void> {
    const found = await this.#read();
    const own = await this.#namesOf(wanted, found);
    const isRemoval = wanted.chains.length === 0;
    this.#entries = this.#entriesIn(found);
    if (isRemoval && own.chains.length + own.sets.length + own.counters.length === 0) return;

    // Add the table separately: the kernel cannot wake a dormant table and change its base chains in one transaction.
    const creation = new Transaction(wanted);
    creation.addGateTables();
    creation.addTable();
    await commit(creation, this.#netns);

    const entries = withSection(this.#entries, wanted);
    const write = (isReplaced: boolean) => {
      const to = new Transaction(this.#table);
      const present = this.#clearBaseChains(to, found);
      to.within(wanted, () => {
        if (isReplaced) addRemoval(to, own);
        if (!isRemoval) addTableChanges(to, isReplaced ? undefined : own, wanted);
      });
      for (const chain of this.#baseChains) writeBaseChain(to, chain, entries, present.includes(chain.name));
      return commit(to, this.#netns);
    };
    // First update the section in place, which keeps its counters and dynamic sets. That fails if an existing set has
    // the same name but another type. Then delete the section and create it again.
    if (isRemoval || !(await succeeds(write(false)))) await write(true);
    this.#entries = entries;
  }

  async #read(): Promise<Found> {
    const { family, name } = this.#table;
    const chains = await listChains(this.#netns);
    const sets = await listSets(this.#table, this.#netns);
    return {
      chains: chains.filter(({ table }) => table.family === family && table.name === name),
      // Skip anonymous sets, which the kernel deletes with their rules.
      sets: sets.map((set) => set.name).filter((set) => !set.startsWith("__")),
    };
  }

  async #namesOf(section: Table, found: Found): Promise<SectionNames> {
    const own = (names: readonly string[]) =>
      names.map(splitFullName).flatMap((parts) => (parts.section === section.section ? { name: parts.name } : []));
    const counters = await listAllCounters(this.#table, this.#netns);
    return {
      chains: own(regularChainsIn(found)),
      sets: own(found.sets),
      counters: own(counters.map(({ name }) => name)),
    };
  }

  /**
   * Returns the entry chains that exist in the kernel. If another program has deleted some of a section's chains or
   * sets, the section is returned as undefined, so that no rule of a base chain is built from the missing objects.
   */
  #entriesIn(found: Found): Entries {
    const chains = regularChainsIn(found);
    const isComplete = (section: TableSpec) =>
      section.chains.every(({ name }) => chains.includes(fullNameIn(section, name))) &&
      (section.sets ?? []).every(({ name }) => found.sets.includes(fullNameIn(section, name)));
    return new Map(
      chains.flatMap((name) => {
        if (!isEntry(this.#table, splitFullName(name).name)) return [];
        const section = this.#entries.get(name);
        return [[name, section !== undefined && isComplete(section) ? section : undefined] as const];
      }),
    );
  }

  /**
   * Flushes weave's base chains, and deletes the other chains and sets that belong to no section.
   * @returns the names of the base chains that remain
   */
  #clearBaseChains(to: Transaction, found: Found): readonly string[] {
    const isOurs = ({ name, base }: ListedChain) =>
      this.#baseChains.some(
        ({ hook, ...chain }) =>
          chain.name === name &&
          base?.type === hook.type &&
          base.hook === hooks[hook.hook] &&
          base.priority === hook.priority,
      );
    const inSections = new Set(regularChainsIn(found));
    const inNoSection = found.chains.filter(({ name }) => !inSections.has(name));
    for (const { name } of inNoSection) to.flushChain(name);
    for (const name of found.sets) if (splitFullName(name).section === undefined) to.deleteSet({ name });
    for (const chain of inNoSection) if (!isOurs(chain)) to.deleteChain(chain.name);
    return inNoSection.filter(isOurs).map(({ name }) => name);
  }
}

/** The objects of a shared table in the kernel, by their full names. */
interface Found {
  readonly chains: readonly ListedChain[];
  readonly sets: readonly string[];
}

interface SectionNames extends Pick<TableObjectNames, "chains" | "sets"> {
  readonly counters: readonly { readonly name: string }[];
}

/** The full names of the sections' chains. */
function regularChainsIn({ chains }: Found): readonly string[] {
  return chains.flatMap(({ name, base }) => (base === undefined && splitFullName(name).section ? name : []));
}

function addRemoval(to: Transaction, { chains, sets, counters }: SectionNames): void {
  for (const { name } of chains) to.flushChain(name);
  for (const set of sets) to.deleteSet(set);
  for (const { name } of chains) to.deleteChain(name);
  for (const { name } of counters) to.deleteCounter(name);
}

/** Returns the names of the counters that a section declares, and of the drop counters that its rules create. */
function countersOf({ counters = [], chains }: TableSpec): ReadonlySet<string> {
  const statements = chains.flatMap(({ rules }) => rules.flat());
  const reasons = statements.flatMap((statement) => ("refuse" in statement && statement.reason) || []);
  return new Set([...counters, ...reasons.map(dropCounter)]);
}

const isEntry = ({ family }: Table, chain: string) =>
  baseChains.some((base) => base.family === family && base.stages.some((stage) => stage === chain));

function withSection(entries: Entries, section: TableSpec): Entries {
  const own = section.chains
    .filter(({ name }) => isEntry(section, name))
    .map(({ name }) => [fullNameIn(section, name), section] as const);
  return new Map([...[...entries].filter(([name]) => splitFullName(name).section !== section.section), ...own]);
}

/** Prefixes the set or chain that a statement names with its section, so that a base chain can use the statement. */
function withFullName(section: Table, statement: Statement): Statement {
  if ("verdict" in statement && statement.chain !== undefined)
    return { ...statement, chain: fullNameIn(section, statement.chain) };
  if ("change" in statement) return { ...statement, set: fullNameIn(section, statement.set) };
  if ("match" in statement && typeof statement.operand === "object" && "set" in statement.operand)
    return { ...statement, operand: { set: fullNameIn(section, statement.operand.set) } };
  return statement;
}

function byFullNames(sections: readonly TableSpec[]): Sections {
  const locate = (fullName: string) => {
    const { section, name } = splitFullName(fullName);
    return { owner: sections.find((candidate) => candidate.section === section) as TableSpec, name };
  };
  return {
    rulesOf(fullName) {
      const { owner, name } = locate(fullName);
      const rules = owner.chains.find((chain) => chain.name === name)?.rules ?? [];
      return rules.map((rule) => rule.map((statement) => withFullName(owner, statement)));
    },
    countsLookups(fullName) {
      const { owner, name } = locate(fullName);
      return owner.sets?.find((set) => set.name === name)?.hasCounters === true;
    },
  };
}

/**
 * A cache of the most recently derived base-chain rules. Deriving them takes some milliseconds, and a container's start
 * changes sections ten times. Most of these changes affect only set elements, and the others add and remove the same
 * few sections.
 */
const derivedRules = new Map<string, Map<BaseChain, readonly Rule[]>>();
const derivedMax = 32;
const derivedByEntries = new WeakMap<Entries, Map<BaseChain, readonly Rule[]>>();
const digests = new WeakMap<TableSpec, string>();

/**
 * Returns the rules of a base chain for these entries, from the cache if possible.
 * Empty if the chain is not needed.
 */
function rulesOf(chain: BaseChain, entries: Entries): readonly Rule[] {
  const known = derivedByEntries.getOrInsertComputed(entries, () => {
    const key = Array.from(entries, ([name, section]) => `${name} ${section && digestOf(section)}`)
      .sort()
      .join();
    const derived = derivedRules.get(key) ?? new Map<BaseChain, readonly Rule[]>();
    setLatest(derivedRules, key, derived, derivedMax);
    return derived;
  });
  return known.getOrInsertComputed(chain, () => deriveRules(chain, entries));
}

/** Returns a cache key for a section: a hash of all the fields that `deriveRules` reads. */
function digestOf(section: TableSpec): string {
  return digests.getOrInsertComputed(section, () => {
    const counted = section.sets?.flatMap(({ name, hasCounters }) => (hasCounters ? name : []));
    return hash("sha256", section.chains.map(comparableText).join() + JSON.stringify([counted, section.commonPackets]));
  });
}

/** Builds a base chain's rules: early exits, shortcuts, then jumps to the sections, by stage and then by name. */
function deriveRules({ family, hook, stages, skipsLoopback }: BaseChain, entries: Entries): readonly Rule[] {
  const sorted = [...entries.keys()].toSorted();
  const names = stages.flatMap((stage) => sorted.filter((name) => splitFullName(name).name === stage));
  if (names.length === 0) return [];
  const loopbackExit = skipsLoopback
    ? [[isLoopbackInterface(hook.hook === "prerouting" ? "meta iif" : "meta oif"), accept]]
    : [];
  const jumps = names.map((name): Rule => [jump(name)]);
  if (names.some((name) => entries.get(name) === undefined)) return [...loopbackExit, ...jumps];

  const declared = [...new Set(sorted.flatMap((name) => entries.get(name) ?? []))];
  const sections = byFullNames(declared);
  const exits = earlyExits(
    family,
    names.map((name) => sections.rulesOf(name)),
  );
  const shortcuts = stages
    .flatMap((stage) => declared.flatMap(({ commonPackets }) => commonPackets?.[stage] ?? []))
    .map((packet) => shortcutFor(packet, names, sections))
    .filter((rule) => rule !== undefined);
  return [...loopbackExit, ...exits, ...shortcuts, ...jumps];
}

/**
 * Adds a base chain's rules to the transaction `to`, or deletes the chain if it is not needed. `isPresent` means that
 * the chain exists in the kernel, and that `to` already flushes it.
 */
function writeBaseChain(to: Transaction, chain: BaseChain, entries: Entries, isPresent: boolean): void {
  const rules = rulesOf(chain, entries);
  if (rules.length > 0) to.addChain(chain.name, chain.hook);
  else if (isPresent) to.deleteChain(chain.name);
  for (const rule of rules) to.addRule(chain.name, rule);
}

const regularSections = new WeakMap<TableSpec, TableSpec>();
const regularChains = new WeakMap<ChainSpec, ChainSpec>();

/**
 * Rewrites each `accept` in a section as `return`. In a section, `accept` only means that this section lets the packet
 * pass, but the kernel's `accept` would also skip the later sections. `return` has the intended effect only in entry
 * chains, and in chains that they reach by `goto`.
 * @throws TypeError if a chain that is reached by `jump` accepts, or a chain has a hook
 */
function asRegularChains(section: TableSpec): TableSpec {
  if (section.chains.length === 0) return { ...section, sets: [], counters: [] };
  const isAccept = (statement: Statement) => "verdict" in statement && statement.verdict === "accept";
  const targetsOf = ({ rules }: ChainSpec, verdicts: readonly string[]) =>
    rules.flatMap((rule) =>
      rule.flatMap((statement) => {
        const isWanted = "verdict" in statement && verdicts.includes(statement.verdict);
        return isWanted && statement.chain ? statement.chain : [];
      }),
    );
  const called = new Set(section.chains.flatMap((chain) => targetsOf(chain, ["jump"])));
  for (const name of called) {
    const chain = section.chains.find((candidate) => candidate.name === name);
    if (chain?.rules.some((rule) => rule.some(isAccept)))
      throw new TypeError(`the chain ${fullNameIn(section, name)} accepts packets, so it must be reached by goto`);
    for (const next of chain === undefined ? [] : targetsOf(chain, ["jump", "goto"])) called.add(next);
  }
  const asRegular = (chain: ChainSpec): ChainSpec => {
    if (chain.hook !== undefined) throw new TypeError(`the chain ${fullNameIn(section, chain.name)} must name a stage`);
    const rules = chain.rules.map((rule) =>
      rule.map((statement): Statement => (isAccept(statement) ? { verdict: "return" } : statement)),
    );
    return { name: chain.name, rules };
  };
  return {
    ...section,
    chains: section.chains.map((chain) => regularChains.getOrInsertComputed(chain, () => asRegular(chain))),
  };
}
