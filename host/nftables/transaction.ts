/** Builds an nftables transaction: changes to one table that the kernel applies in order, and all or not at all. */

import type { OptionId } from "../kernel/options.ts";
import { MessageWriter } from "../netlink/message.ts";
import { counterObject, endOfInterval, nfta, tableAttribute } from "./attributes.ts";
import { compile, compileVerdict, compileWithoutRegister, type RuleContext, type TableFamily } from "./compile.ts";
import { type Data, verdicts, writeData, writeExpression } from "./expressions.ts";
import { optionsOfHook, optionsOfRule, optionsOfTable } from "./kernel-options.ts";
import { counter, dropCounter, type Element, type NamedSet, type Rule, type Value } from "./rules.ts";
import { encodeRegisterValue, paddedBytes, type Scalar, type TypeName, types } from "./types.ts";
import { type Bounds, boundsOf, neighbourOf } from "./values.ts";

export interface Table {
  readonly family: TableFamily;
  readonly name: string;
  /** Selects one owner's part of a shared table. Its chains, sets and counters have the name prefix `SECTION.`. */
  readonly section?: string | undefined;
}

/** The kernel's name for a chain, set or counter of a table or a section. */
export function fullNameIn({ section }: Table, name: string): string {
  return section === undefined ? name : `${section}.${name}`;
}

/** The inverse of `fullNameIn`. */
export function splitFullName(fullName: string): { readonly section: string | undefined; readonly name: string } {
  const dot = fullName.indexOf(".");
  return { section: dot > 0 ? fullName.slice(0, dot) : undefined, name: fullName.slice(dot + 1) };
}

/** The netfilter hook to which a base chain is attached. */
export interface Hook {
  readonly type: "filter" | "nat" | "route";
  readonly hook: keyof typeof hooks;
  readonly priority: number;
  /** The verdict for packets that reach the end of the chain. Default: `accept`. */
  readonly policy?: "accept" | "drop";
  /** The interface to attach the chain to. Only for the hooks `ingress` and `egress`. */
  readonly device?: string;
}

/** The kernel's numbers for table families (NFPROTO_*). */
export const familyNumbers = { inet: 1, ip: 2, arp: 3, netdev: 5, bridge: 7, ip6: 10 } as const;
/** The kernel's numbers for hooks (NF_INET_*, NF_BR_* and NF_NETDEV_*). */
export const hooks = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4, ingress: 0, egress: 1 } as const;

export const gateTableName = "weave_gate";

export const subsystem = 10;
/** For each kind of object, the message types that add and delete it (NFT_MSG_*), and the attribute with its name. */
const messages = {
  table: { add: 0, delete: 2, name: tableAttribute },
  chain: { add: 3, delete: 5, name: nfta.chain.name },
  rule: { add: 6, delete: 8, name: nfta.rule.chain },
  set: { add: 9, delete: 11, name: nfta.set.name },
  element: { add: 12, delete: 14, name: nfta.setElemList.set },
  counter: { add: 18, delete: 20, name: nfta.obj.name },
} as const;
const batchBegin = 16;
const batchEnd = 17;
/** NFNL_BATCH_GENID: the attribute with the ruleset generation that a transaction expects. */
const batchGeneration = 1;
/** The netlink flags NLM_F_REQUEST and NLM_F_ACK. */
const request = 1;
const acknowledge = 4;
/** NLM_F_CREATE and NLM_F_APPEND: an existing object is not an error. */
const create = 0x400 | 0x800;

/** The kernel's flags for sets (NFT_SET_*). */
export const setFlags = {
  anonymous: 1,
  constant: 2,
  interval: 4,
  map: 8,
  timeout: 16,
  dynamic: 32,
  concatenated: 128,
} as const;
export const verdictType = 0xffffff00;
export const bitsOfType = 6;
/** The most set elements in one message. They are nested in a single attribute, whose length field has 16 bits. */
const elementsAMessage = 400;

interface SetToMake extends Omit<NamedSet, "flags"> {
  readonly id: number;
  readonly flags: number;
}

interface ElementParts {
  /** The upper bound of the key, in a set of concatenated intervals: the last value of each part. */
  readonly last?: Uint8Array | undefined;
  readonly data?: Data | undefined;
  readonly timeoutMs?: number | undefined;
}

export class Transaction {
  readonly table: Table;
  /** The table or section to which the names of the next changes belong. */
  #scope: Table;
  /** The section that the changes are for, if any. */
  #section: string | undefined;
  readonly #to = new MessageWriter();
  readonly #changes: string[] = [];
  /** The kernel options that a message needs, by its index in `#changes`. */
  readonly #options = new Map<number, readonly OptionId[]>();
  #makesIntervals = false;
  #anonymous = 0;
  #bytes: Buffer | undefined;

  /** If `generation` is given, the kernel refuses the transaction unless the ruleset still has that generation id. */
  constructor(table: Table, generation?: number) {
    this.table = { family: table.family, name: table.name };
    this.#scope = table;
    this.#section = table.section;
    this.#to.begin(batchBegin, request, 0, subsystem);
    if (generation !== undefined) this.#to.u32(batchGeneration, generation);
  }

  /** A description of each message, for errors. */
  get changes(): readonly string[] {
    return this.#changes;
  }

  /**
   * Whether the transaction creates an interval set, named or anonymous. On some kernels (seen with 6.18) packets match
   * the elements of a new interval set only some microseconds after the commit. So send packets to such a set only with
   * a later transaction.
   */
  get makesIntervals(): boolean {
    return this.#makesIntervals;
  }

  /** Names the table and the section that the transaction changes, for error messages. */
  get target(): string {
    const { family, name } = this.table;
    return `${family} ${name}${this.#section === undefined ? "" : `, section ${this.#section}`}`;
  }

  /** Runs `add`, and prefixes the names in all changes that it makes with this section's name. */
  within(section: Table, add: () => void): void {
    const outer = this.#scope;
    this.#scope = section;
    this.#section = section.section;
    add();
    this.#scope = outer;
  }

  /** Creates the table unless it exists. With `isOwned` (Linux 5.12), it is deleted when the creating socket closes. */
  addTable(isOwned = false): void {
    this.#message("table", "add", this.table.name);
    // 2 is NFT_TABLE_F_OWNER. Writing 0 also reactivates a table that another program has made dormant.
    this.#to.u32(nfta.table.flags, isOwned ? 2 : 0);
    this.#needs(isOwned ? ["ownedTables"] : optionsOfTable(this.table.family));
  }

  /**
   * Creates the tables of the gate, which blocks containers' packets while weave's rules are missing
   * (kernel/gate-keeper.ts). New tables are empty, and existing tables are unchanged. Call it before `addTable` for
   * each table that protects containers. A flush deletes the oldest table first, so the gate then shuts before the
   * protecting rules disappear.
   */
  addGateTables(): void {
    for (const family of ["bridge", "inet"] as const)
      this.#message("table", "add", gateTableName, { family, name: gateTableName });
  }

  /** Deletes the table with its contents. A missing table is not an error. */
  deleteTable(isOwned = false): void {
    this.addTable(isOwned);
    this.#message("table", "delete", this.table.name);
  }

  /** Replaces the table with an empty table. */
  replaceTable(): void {
    this.deleteTable();
    this.addTable();
  }

  /** Creates a chain unless it exists. With `hook` it is a base chain. */
  addChain(name: string, hook?: Hook): void {
    this.#message("chain", "add", name);
    if (hook === undefined) return;
    this.#needs([...optionsOfTable(this.table.family), ...optionsOfHook(hook)]);
    this.#to.nest(nfta.chain.hook, () => {
      this.#to.u32(nfta.hook.hooknum, hooks[hook.hook]);
      this.#to.u32(nfta.hook.priority, hook.priority);
      if (hook.device !== undefined) this.#to.text(nfta.hook.dev, hook.device);
    });
    this.#to.u32(nfta.chain.policy, verdicts[hook.policy ?? "accept"]);
    this.#to.text(nfta.chain.type, hook.type);
  }

  deleteChain(name: string): void {
    this.#message("chain", "delete", name);
  }

  /** Deletes the chain's rules. */
  flushChain(name: string): void {
    this.#message("rule", "delete", name);
  }

  /** Appends a rule. `prefix` is added to the names of the chains, sets and counters that it refers to. */
  addRule(chain: string, rule: Rule, prefix = ""): void {
    const fullName = (name: string) => fullNameIn(this.#scope, prefix + name);
    const context: RuleContext = {
      family: this.table.family,
      fullName,
      dropCounterName: (name) => fullNameIn(this.#scope, name),
      anonymous: (key, data, elements) => this.#addAnonymousSet(key, data, elements, fullName),
    };
    for (const statement of rule)
      if ("refuse" in statement && statement.reason !== undefined) this.addCounter(dropCounter(statement.reason));
    const expressions = compile(rule, context);
    this.#message("rule", "add", chain);
    this.#needs(optionsOfRule(expressions));
    this.#to.nest(nfta.rule.expressions, () => {
      for (const expression of expressions) this.#to.nest(nfta.list.elem, () => writeExpression(this.#to, expression));
    });
  }

  replaceRules(chain: string, rules: readonly Rule[], prefix = ""): void {
    this.flushChain(chain);
    for (const rule of rules) this.addRule(chain, rule, prefix);
  }

  addSet(set: NamedSet): void {
    const flags = (set.flags ?? []).reduce((all, flag) => all | setFlags[flag], 0);
    this.#addSet({ ...set, id: 0, flags });
  }

  deleteSet({ name }: Pick<NamedSet, "name">): void {
    this.#message("set", "delete", name);
  }

  /** Deletes the set's elements. */
  flushSet({ name }: NamedSet): void {
    this.#message("element", "delete", name);
  }

  /** Adds elements to a set, and leaves existing elements unchanged. `prefix` is added to chain names in verdicts. */
  addElements(set: NamedSet, elements: readonly Element[], prefix = ""): void {
    this.#changeElements("add", set, elements, (name) => fullNameIn(this.#scope, prefix + name));
  }

  /** Deletes elements from a set. The kernel refuses the transaction if one of the elements is missing. */
  deleteElements(set: NamedSet, elements: readonly Element[]): void {
    this.#changeElements("delete", set, elements, String);
  }

  /** Creates a named counter. If it exists already, it keeps its value. */
  addCounter(name: string): void {
    this.#message("counter", "add", name);
    this.#to.u32(nfta.obj.type, counterObject);
    this.#to.nest(nfta.obj.data, () => {});
  }

  deleteCounter(name: string): void {
    this.#message("counter", "delete", name);
    this.#to.u32(nfta.obj.type, counterObject);
  }

  /** Finishes the transaction, and returns its netlink messages. Equal changes give equal bytes. Add nothing later. */
  end(): Buffer {
    if (this.#bytes === undefined) {
      this.#to.flag(acknowledge);
      this.#to.begin(batchEnd, request, 0, subsystem);
      this.#bytes = this.#to.end();
    }
    return this.#bytes;
  }

  /** Describes the change in the message with this sequence number, for the error if the kernel refused it. */
  subjectOf(sequence: number): string {
    // Sequence numbers start at 1, and message 1 only begins the batch.
    return this.#changes[sequence - 2] ?? "transaction";
  }

  /** Returns the kernel options that the message with this sequence number needs. */
  optionsOf(sequence: number): readonly OptionId[] {
    return this.#options.get(sequence - 2) ?? [];
  }

  /**
   * Whether a rule in the transaction has a reverse path check. The kernel validates such a rule against its hook only
   * when a base chain jumps to it, and then reports the error for the jump and not for the rule.
   */
  get checksReversePath(): boolean {
    return [...this.#options.values()].some((options) => options.includes("reversePath"));
  }

  #needs(options: readonly OptionId[]): void {
    if (options.length > 0) this.#options.set(this.#changes.length - 1, options);
  }

  /** Begins a message with the names of the table and of the object. */
  #message(what: keyof typeof messages, how: "add" | "delete", ownName: string, of = this.table): void {
    const { family, name: table } = of;
    const isAnonymous = ownName.startsWith("__");
    const name = what === "table" || isAnonymous ? ownName : fullNameIn(this.#scope, ownName);
    let subject: string = what;
    if (what === "rule") subject = "rules of chain";
    else if (what === "element") subject = "elements of set";
    this.#changes.push(`${how} ${subject} ${name}`);
    this.#to.begin(
      (subsystem << 8) | messages[what][how],
      request | (how === "add" ? create : 0),
      familyNumbers[family],
    );
    this.#to.text(tableAttribute, table);
    if (what !== "table") this.#to.text(messages[what].name, name);
  }

  #addAnonymousSet(
    key: TypeName,
    data: TypeName | "verdict" | undefined,
    elements: readonly Element[],
    fullName: (name: string) => string,
  ): { readonly set: string; readonly setId: number } {
    const id = ++this.#anonymous;
    // The kernel replaces %d with a free number.
    const name = data === undefined ? "__set%d" : "__map%d";
    const isInterval = elements.some((element) => boundsOf(key, element.key as Scalar).to !== undefined);
    const flags = setFlags.anonymous | setFlags.constant | (isInterval ? setFlags.interval : 0);
    const set = { name, key, id, flags, ...(data === undefined ? {} : { data }) };
    this.#addSet(set);
    this.#changeElements("add", { ...set, flags: isInterval ? ["interval"] : [] }, elements, fullName, id);
    return { set: name, setId: id };
  }

  #addSet({ name, key, data, flags, id, size, timeoutMs, hasCounters }: SetToMake): void {
    const to = this.#to;
    const keys = [key].flat() as readonly TypeName[];
    this.#makesIntervals ||= (flags & setFlags.interval) !== 0;
    const isConcatenated = keys.length > 1 && (flags & setFlags.interval) !== 0;
    this.#message("set", "add", name);
    to.u32(
      nfta.set.flags,
      flags | (data === undefined ? 0 : setFlags.map) | (isConcatenated ? setFlags.concatenated : 0),
    );
    to.u32(nfta.set.keyType, typeNumber(keys));
    to.u32(nfta.set.keyLen, bytesTogether(keys));
    if (data !== undefined) {
      const held = [data].flat() as readonly TypeName[];
      to.u32(nfta.set.dataType, data === "verdict" ? verdictType : typeNumber(held));
      to.u32(nfta.set.dataLen, data === "verdict" ? 0 : bytesTogether(held));
    }
    if (size !== undefined || isConcatenated)
      to.nest(nfta.set.desc, () => {
        if (size !== undefined) to.u32(nfta.setDesc.size, size);
        // The kernel compares concatenated intervals field by field.
        if (isConcatenated)
          to.nest(nfta.setDesc.concat, () => {
            for (const type of keys) to.nest(nfta.list.elem, () => to.u32(nfta.setField.len, types[type].bytes));
          });
      });
    to.u32(nfta.set.id, id);
    if (timeoutMs !== undefined) to.u64(nfta.set.timeout, timeoutMs);
    to.bytes(nfta.set.userdata, setUserData(keys, data));
    if (hasCounters === true)
      to.nest(nfta.set.expr, () => writeExpression(to, compileWithoutRegister(counter, String)));
  }

  #changeElements(
    how: "add" | "delete",
    { name, key, data, flags = [] }: Pick<NamedSet, "name" | "key" | "data" | "flags">,
    elements: readonly Element[],
    fullName: (name: string) => string,
    id?: number,
  ): void {
    const to = this.#to;
    const keys = [key].flat() as readonly TypeName[];
    const isInterval = flags.includes("interval");
    for (let start = 0; start < elements.length; start += elementsAMessage) {
      this.#message("element", how, name);
      if (id !== undefined) to.u32(nfta.setElemList.setId, id);
      to.nest(nfta.setElemList.elements, () => {
        for (const element of elements.slice(start, start + elementsAMessage)) {
          const { from, to: last = from } = boundsTogether(keys, element.key, isInterval);
          const value = element.data;
          let held: Data | undefined;
          if (value !== undefined && data !== undefined)
            held =
              typeof value === "object"
                ? compileVerdict(value, fullName)
                : encodeRegisterValue(data as TypeName, value);
          const isConcatenated = isInterval && keys.length > 1;
          this.#element(from, 0, { data: held, timeoutMs: element.timeoutMs, last: isConcatenated ? last : undefined });
          const end = isInterval && !isConcatenated ? neighbourOf(last, 1) : undefined;
          if (end !== undefined) this.#element(end, endOfInterval);
        }
      });
    }
  }

  #element(key: Uint8Array, flags: number, { last, data, timeoutMs }: ElementParts = {}): void {
    const to = this.#to;
    to.nest(nfta.list.elem, () => {
      if (flags !== 0) to.u32(nfta.setElem.flags, flags);
      writeData(to, nfta.setElem.key, key);
      if (data !== undefined) writeData(to, nfta.setElem.data, data);
      if (timeoutMs !== undefined) to.u64(nfta.setElem.timeout, timeoutMs);
      if (last !== undefined) writeData(to, nfta.setElem.keyEnd, last);
    });
  }
}

/** nft's number for a type, or for a concatenation. */
function typeNumber(parts: readonly TypeName[]): number {
  return parts.reduce((all, type) => (all << bitsOfType) | types[type].number, 0);
}

function bytesTogether(parts: readonly TypeName[]): number {
  const [only] = parts;
  return parts.length === 1 ? types[only as TypeName].bytes : parts.reduce((sum, type) => sum + paddedBytes(type), 0);
}

/** Encodes an element's key as its lower and upper bound. `key` has one value for each of the types in `parts`. */
function boundsTogether(parts: readonly TypeName[], key: Element["key"], isInterval: boolean): Bounds {
  const boundsOfPart = (type: TypeName, value: Value): Bounds =>
    isInterval ? boundsOf(type, value) : { from: encodeRegisterValue(type, value as Scalar) };
  if (parts.length === 1) return boundsOfPart(parts[0] as TypeName, key as Value);
  const from = new Uint8Array(bytesTogether(parts));
  const last = isInterval ? new Uint8Array(from.length) : undefined;
  let at = 0;
  for (const [index, type] of parts.entries()) {
    const bounds = boundsOfPart(type, (key as readonly Value[])[index] as Value);
    from.set(bounds.from, at);
    last?.set(bounds.to ?? bounds.from, at);
    at += paddedBytes(type);
  }
  return last === undefined ? { from } : { from, to: last };
}

/**
 * Encodes the user data that nft needs to print a set (NFTNL_UDATA_SET_*): the byte order of the keys (type 0) and of
 * the data (type 1), each as type, length and value. The key expression that nft 1.1 also stores is left out, because
 * nft 1.0.6 crashes on it.
 */
function setUserData([key]: readonly TypeName[], data: NamedSet["data"]): Uint8Array {
  const byteOrderOf = (of: TypeName | "verdict" | undefined) => {
    if (of === undefined || of === "verdict") return 0;
    return types[of].order === "big" ? 2 : 1;
  };
  const remark = (type: number, of: TypeName | "verdict" | undefined) => [type, 4, byteOrderOf(of), 0, 0, 0];
  return Uint8Array.from([
    ...remark(0, key),
    ...(data === undefined ? [] : remark(1, [data].flat()[0] as TypeName | "verdict")),
  ]);
}
