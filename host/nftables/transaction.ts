/** Changes of one table that take effect together or not at all, in the order in which they are added. */

import type { OptionId } from "../kernel/options.ts";
import { MessageWriter } from "../netlink/message.ts";
import { counterObject, endOfInterval, nfta, tableAttribute } from "./attributes.ts";
import { compile, type Family, plain, type RuleContext, verdictOf } from "./compile.ts";
import { type Data, verdicts, writeData, writeExpression } from "./expressions.ts";
import { optionsOfHook, optionsOfRule, optionsOfTable } from "./kernel-options.ts";
import { counter, dropCounter, type Element, type NamedSet, type Rule, type Value } from "./rules.ts";
import { bytesOf, paddedBytes, type Scalar, type TypeName, types } from "./types.ts";
import { type Bounds, boundsOf, neighbourOf } from "./values.ts";

export interface Table {
  readonly family: Family;
  readonly name: string;
  /** A part of a table that several owners share. The names of its chains, sets and counters begin with this name and a dot. */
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

/** Where the kernel calls a chain. */
export interface Hook {
  readonly type: "filter" | "nat" | "route";
  readonly hook: keyof typeof hooks;
  readonly priority: number;
  /** Default: `accept`. */
  readonly policy?: "accept" | "drop";
  /** Only for the hooks `ingress` and `egress`. */
  readonly device?: string;
}

/** NFPROTO_* */
export const families = { inet: 1, ip: 2, arp: 3, netdev: 5, bridge: 7, ip6: 10 } as const;
/** NF_INET_*, NF_BR_* and NF_NETDEV_* */
export const hooks = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4, ingress: 0, egress: 1 } as const;

export const gateTableName = "weave_gate";

export const subsystem = 10;
/** NFT_MSG_*, and the attribute that names the object. */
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
/** NFNL_BATCH_GENID */
const batchGeneration = 1;
/** NLM_F_* */
const request = 1;
const acknowledge = 4;
/** NLM_F_CREATE and NLM_F_APPEND: an existing object is not an error. */
const create = 0x400 | 0x800;

/** NFT_SET_* */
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
/** The elements of a message are one attribute, whose length has 16 bits. */
const elementsAMessage = 400;

interface SetToMake extends Omit<NamedSet, "flags"> {
  readonly id: number;
  readonly flags: number;
}

interface ElementParts {
  /** For a concatenation of intervals: the last value of each part. */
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

  /** With `generation` the kernel refuses it if any rule has changed since then. */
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
   * Whether it creates a set of intervals, named or not. On some kernels (seen with 6.18) packets match its elements
   * only some microseconds after the transaction took effect, so direct packets to it in a later transaction.
   */
  get makesIntervals(): boolean {
    return this.#makesIntervals;
  }

  /** For errors: the table, and the section that the changes are for. */
  get target(): string {
    const { family, name } = this.table;
    return `${family} ${name}${this.#section === undefined ? "" : `, section ${this.#section}`}`;
  }

  /** The names in the changes that `add` adds belong to this section of the table. */
  within(section: Table, add: () => void): void {
    const outer = this.#scope;
    this.#scope = section;
    this.#section = section.section;
    add();
    this.#scope = outer;
  }

  /** `isOwned`: the kernel deletes the table when the socket that created it closes. It needs Linux 5.12. */
  addTable(isOwned = false): void {
    this.#message("table", "add", this.table.name);
    // NFT_TABLE_F_OWNER. 0 wakes a table that another program made dormant.
    this.#to.u32(nfta.table.flags, isOwned ? 2 : 0);
    this.#needs(isOwned ? ["ownedTables"] : optionsOfTable(this.table.family));
  }

  /**
   * Creates the gate's tables, empty, unless they exist. Call it before `addTable` for each table that protects containers: a flush
   * deletes tables one after the other, the oldest first, and the gate must shut before other rules go (kernel/gate-keeper.ts).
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

  /** Empty afterwards. */
  replaceTable(): void {
    this.deleteTable();
    this.addTable();
  }

  /** With a hook: a base chain. */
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
    for (const one of rule) if ("refuse" in one && one.reason !== undefined) this.addCounter(dropCounter(one.reason));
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

  /** `prefix` is added to the names of the chains in verdicts. Existing elements are not changed. */
  addElements(set: NamedSet, elements: readonly Element[], prefix = ""): void {
    this.#changeElements("add", set, elements, (name) => fullNameIn(this.#scope, prefix + name));
  }

  /** The kernel refuses to delete a missing element. */
  deleteElements(set: NamedSet, elements: readonly Element[]): void {
    this.#changeElements("delete", set, elements, String);
  }

  /** An existing counter keeps its value. */
  addCounter(name: string): void {
    this.#message("counter", "add", name);
    this.#to.u32(nfta.obj.type, counterObject);
    this.#to.nest(nfta.obj.data, () => {});
  }

  deleteCounter(name: string): void {
    this.#message("counter", "delete", name);
    this.#to.u32(nfta.obj.type, counterObject);
  }

  /** The whole of it as the kernel reads it: the same changes are the same bytes. Nothing is added after this. */
  end(): Buffer {
    if (this.#bytes === undefined) {
      this.#to.flag(acknowledge);
      this.#to.begin(batchEnd, request, 0, subsystem);
      this.#bytes = this.#to.end();
    }
    return this.#bytes;
  }

  /** `sequence`: of the message that the kernel refused. */
  subjectOf(sequence: number): string {
    // The first one begins the transaction.
    return this.#changes[sequence - 2] ?? "transaction";
  }

  /** The kernel options that this message needs. */
  optionsOf(sequence: number): readonly OptionId[] {
    return this.#options.get(sequence - 2) ?? [];
  }

  /** The kernel checks whether a rule suits a hook only when a base chain jumps to it, and then blames the jump. */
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
    this.#changes.push(
      `${how} ${what === "rule" ? "rules of chain" : what === "element" ? "elements of set" : what} ${name}`,
    );
    this.#to.begin((subsystem << 8) | messages[what][how], request | (how === "add" ? create : 0), families[family]);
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
    // The kernel puts a number in.
    const name = data === undefined ? "__set%d" : "__map%d";
    const isInterval = elements.some(({ key: one }) => boundsOf(key, one as Scalar).to !== undefined);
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
            for (const one of keys) to.nest(nfta.list.elem, () => to.u32(nfta.setField.len, types[one].bytes));
          });
      });
    to.u32(nfta.set.id, id);
    if (timeoutMs !== undefined) to.u64(nfta.set.timeout, timeoutMs);
    to.bytes(nfta.set.userdata, remarksOf(keys, data));
    if (hasCounters === true) to.nest(nfta.set.expr, () => writeExpression(to, plain(counter, String)));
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
          const held =
            value === undefined || data === undefined
              ? undefined
              : typeof value === "object"
                ? verdictOf(value, fullName)
                : bytesOf(data as TypeName, value);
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
  return parts.reduce((all, one) => (all << bitsOfType) | types[one].number, 0);
}

function bytesTogether(parts: readonly TypeName[]): number {
  const [only] = parts;
  return parts.length === 1 ? types[only as TypeName].bytes : parts.reduce((sum, one) => sum + paddedBytes(one), 0);
}

/** `key`: a value, or one for each part of a concatenation. */
function boundsTogether(parts: readonly TypeName[], key: Element["key"], isInterval: boolean): Bounds {
  const boundsOfPart = (type: TypeName, value: Value): Bounds =>
    isInterval ? boundsOf(type, value) : { from: bytesOf(type, value as Scalar) };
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
 * The user data that nft needs to print a set (NFTNL_UDATA_SET_*): the byte order of keys (0) and of data (1), each as
 * type, length and a number. Nothing else: nft 1.0.6 crashes on the key expression that 1.1 also stores.
 */
function remarksOf([key]: readonly TypeName[], data: NamedSet["data"]): Uint8Array {
  const remark = (type: number, of: TypeName | "verdict" | undefined) => [
    type,
    4,
    of === undefined || of === "verdict" ? 0 : types[of].order === "big" ? 2 : 1,
    0,
    0,
    0,
  ];
  return Uint8Array.from([
    ...remark(0, key),
    ...(data === undefined ? [] : remark(1, [data].flat()[0] as TypeName | "verdict")),
  ]);
}
