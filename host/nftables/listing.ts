/**
 * Lists the contents of nftables, including other programs' tables. Parts of those tables that this module cannot
 * decode are skipped. All functions throw HOST_NFTABLES_REFUSED if the kernel does not answer.
 */

import type { Attributes, NetlinkMessage } from "../netlink/message.ts";
import { mapInSlices } from "../slices.ts";
import { counterObject, endOfInterval, nfta, tableAttribute } from "./attributes.ts";
import type { TableFamily } from "./compile.ts";
import { type Data, type Expression, readData, readExpression, verdicts } from "./expressions.ts";
import { type ListingQuery, queryListing } from "./kernel.ts";
import type { Interval, NamedSet } from "./rules.ts";
import {
  bitsOfType,
  familyNumbers,
  fullNameIn,
  setFlags,
  splitFullName,
  type Table,
  verdictType,
} from "./transaction.ts";
import { type Scalar, scalarOf, scalarsOf, type TypeName, types } from "./types.ts";
import { neighbourOf } from "./values.ts";

/** The message types of the queries (NFT_MSG_GET*). */
const get = { table: 1, chain: 4, rule: 7, set: 10, element: 13, object: 19 } as const;
const familyNames = new Map<number, TableFamily>(
  Object.entries(familyNumbers).map(([name, number]) => [number, name as TableFamily]),
);

/** Maps nft's type numbers to type names. If several types share a number, the first in `types` is used. */
const namesByNumber = new Map(
  Object.entries(types)
    .toReversed()
    .map(([name, { number }]) => [number, name as TypeName]),
);

export interface Counts {
  readonly packets: number;
  readonly bytes: number;
}

export interface ListedChain {
  readonly table: Table;
  readonly name: string;
  /** The chain's hook and policy. Absent for a regular chain. */
  readonly base?: {
    readonly type: string;
    /** The hook's number (NF_INET_*). */
    readonly hook: number;
    readonly priority: number;
    readonly drops: boolean;
  };
}

export interface ListedRule {
  readonly table: Table;
  readonly chain: string;
  readonly handle: number;
  readonly expressions: readonly Expression[];
}

export interface ListedSet {
  readonly name: string;
  readonly key: readonly TypeName[];
  readonly isInterval: boolean;
  /** Present only if the set is a verdict map. */
  readonly data?: "verdict";
}

export interface ListedElement {
  /**
   * One value for each part of the key. In an interval set it is the interval's first value or, with `isEnd`, the value
   * after its last.
   */
  readonly key: readonly Scalar[];
  /** The key in its raw form, as a register holds it. */
  readonly bytes: Buffer;
  readonly isEnd: boolean;
  /** The element's value in a map. An array holds the parts of a concatenation. */
  readonly data?: Scalar | readonly Scalar[] | Data;
  readonly counts?: Counts;
  /** The time until the element expires. */
  readonly remainingMs?: number;
}

/** Whether a table exists. It ignores `table.section`; to test for a section, use `hasChain` with one of its chains. */
export async function hasTable(table: Table, netns?: string): Promise<boolean> {
  const query = { type: get.table, family: familyNumbers[table.family], isOne: true };
  return (
    (await queryListing({ ...query, attributes: (to) => to.text(tableAttribute, table.name) }, netns)) !== undefined
  );
}

export async function hasChain(table: Table, name: string, netns?: string): Promise<boolean> {
  const query = inTable(get.chain, table, (to) => to.text(nfta.chain.name, fullNameIn(table, name)));
  return (await queryListing({ ...query, isOne: true }, netns)) !== undefined;
}

export async function listTables(netns?: string): Promise<readonly Table[]> {
  return ((await queryListing({ type: get.table, family: 0 }, netns)) ?? []).map(listedTable);
}

export async function listChains(netns?: string): Promise<readonly ListedChain[]> {
  const all = await queryListing({ type: get.chain, family: 0 }, netns);
  return mapInSlices(all ?? [], (message) => {
    const { attributes } = message;
    const hook = attributes.nested(nfta.chain.hook);
    const base = {
      type: attributes.text(nfta.chain.type) ?? "",
      hook: hook?.number(nfta.hook.hooknum) ?? 0,
      priority: (hook?.number(nfta.hook.priority) ?? 0) | 0,
      drops: attributes.number(nfta.chain.policy) === verdicts.drop,
    };
    return {
      table: listedTable(message),
      name: attributes.text(nfta.chain.name) ?? "",
      ...(hook === undefined ? {} : { base }),
    };
  });
}

/** Lists the rules of all tables, one table or one chain, in the order of evaluation. */
export async function listRules(
  where?: Table & { readonly chain?: string },
  netns?: string,
): Promise<readonly ListedRule[]> {
  const chain = where?.chain;
  const all = await queryListing(
    inTable(get.rule, where, (to) => (chain === undefined ? {} : to.text(nfta.rule.chain, chain))),
    netns,
  );
  return mapInSlices(all ?? [], (message) => ({
    table: listedTable(message),
    chain: message.attributes.text(nfta.rule.chain) ?? "",
    handle: message.attributes.number(nfta.rule.handle) ?? 0,
    expressions: [...(message.attributes.nested(nfta.rule.expressions)?.items() ?? [])].map(readExpression),
  }));
}

/** Lists sets without their elements. `key` is empty for a type that this module does not know. */
export async function listSets(table: Table, netns?: string): Promise<readonly ListedSet[]> {
  const all = await queryListing(inTable(get.set, table), netns);
  return mapInSlices(all ?? [], ({ attributes }) => {
    const has = (flag: keyof typeof setFlags) => ((attributes.number(nfta.set.flags) ?? 0) & setFlags[flag]) !== 0;
    return {
      name: attributes.text(nfta.set.name) ?? "",
      key: keyOf(attributes.number(nfta.set.keyType) ?? 0),
      isInterval: has("interval"),
      ...(attributes.number(nfta.set.dataType) === verdictType ? { data: "verdict" } : {}),
    };
  });
}

/** Lists the named counters of all tables, or of the table `where`. */
export async function listAllCounters(
  where?: Table,
  netns?: string,
): Promise<readonly (Counts & { readonly table: Table; readonly name: string })[]> {
  const all = await queryListing(inTable(get.object, where), netns);
  const counters = (all ?? []).filter(({ attributes }) => attributes.number(nfta.obj.type) === counterObject);
  return mapInSlices(counters, (message) => ({
    table: listedTable(message),
    name: message.attributes.text(nfta.obj.name) ?? "",
    ...countsIn(message.attributes.nested(nfta.obj.data)),
  }));
}

/**
 * Returns the counters of a table, or of one section (an owner's part of a shared table), by name. Undefined if the
 * table is missing or the section has no counters.
 */
export async function listCounters(table: Table, netns?: string): Promise<ReadonlyMap<string, Counts> | undefined> {
  const all = await listAllCounters(table, netns);
  if (table.section !== undefined) {
    const own = all.filter(({ name }) => splitFullName(name).section === table.section);
    const counts = own.map(({ name, packets, bytes }) => [splitFullName(name).name, { packets, bytes }] as const);
    return own.length === 0 ? undefined : new Map(counts);
  }
  // The kernel returns an empty list for a missing table too, so check whether the table exists.
  if (all.length === 0 && !(await hasTable(table, netns))) return undefined;
  return new Map(all.map(({ name, packets, bytes }) => [name, { packets, bytes }]));
}

/** Reads one named counter, without a dump of the others. Returns undefined if there is no such table or counter. */
export async function readCounter(table: Table, name: string, netns?: string): Promise<Counts | undefined> {
  const query = inTable(get.object, table, (to) => {
    to.text(nfta.obj.name, fullNameIn(table, name));
    to.u32(nfta.obj.type, counterObject);
  });
  const [message] = (await queryListing({ ...query, isOne: true }, netns)) ?? [];
  return message && countsIn(message.attributes.nested(nfta.obj.data));
}

/** Lists the elements of a set or map. Returns undefined if there is no such table or set. */
export async function listElements(
  table: Table,
  { name, key, data }: Pick<NamedSet, "name" | "key" | "data">,
  netns?: string,
): Promise<readonly ListedElement[] | undefined> {
  const keys = [key].flat() as readonly TypeName[];
  const all = await queryListing(
    inTable(get.element, table, (to) => to.text(nfta.setElemList.set, fullNameIn(table, name))),
    netns,
  );
  return all && mapInSlices(elementsIn(all), (element) => elementIn(element, keys, data));
}

function* elementsIn(messages: readonly NetlinkMessage[]): Generator<Attributes> {
  for (const { attributes } of messages) yield* attributes.nested(nfta.setElemList.elements)?.items() ?? [];
}

/**
 * Lists an interval set in ascending order, and joins the kernel's start and end elements into intervals. Returns
 * undefined if there is no such table or set.
 */
export async function listIntervals(
  table: Table,
  set: Pick<NamedSet, "name" | "data"> & { readonly key: TypeName },
  netns?: string,
): Promise<readonly (Interval & Pick<ListedElement, "data">)[] | undefined> {
  const edges = await listElements(table, set, netns);
  // One interval may begin where another ends, so an end sorts before a start with the same value.
  const rankOf = ({ isEnd }: ListedElement) => (isEnd ? 0 : 1);
  const inOrder = edges?.toSorted((a, b) => Buffer.compare(a.bytes, b.bytes) || rankOf(a) - rankOf(b));
  return inOrder?.flatMap(({ bytes, isEnd, data }, at) => {
    if (isEnd) return [];
    const next = inOrder[at + 1];
    const last = next === undefined ? Buffer.alloc(bytes.length, 255) : neighbourOf(next.bytes, -1);
    const from = scalarOf(set.key, bytes);
    const to = scalarOf(set.key, Buffer.from(last ?? bytes));
    return [{ from, to, ...(data === undefined ? {} : { data }) }];
  });
}

function elementIn(element: Attributes, keys: readonly TypeName[], type: NamedSet["data"]): ListedElement {
  const bytes = element.nested(nfta.setElem.key)?.bytes(nfta.data.value) ?? Buffer.alloc(0);
  const data = dataIn(element, type);
  const counter = element.nested(nfta.setElem.expr);
  const remainingMs = element.number(nfta.setElem.expiration);
  return {
    key: scalarsOf(keys, bytes),
    bytes,
    isEnd: ((element.number(nfta.setElem.flags) ?? 0) & endOfInterval) !== 0,
    ...(data === undefined ? {} : { data }),
    ...(counter?.text(nfta.expr.name) === "counter" ? { counts: countsIn(counter.nested(nfta.expr.data)) } : {}),
    ...(remainingMs === undefined ? {} : { remainingMs }),
  };
}

/** Decodes a set's key type number. A concatenation packs 6 bits for each part, with the last part in the lowest. */
function keyOf(type: number): readonly TypeName[] {
  const names: TypeName[] = [];
  for (let left = type; left > 0; left = Math.floor(left / 2 ** bitsOfType)) {
    const name = namesByNumber.get(left % 2 ** bitsOfType);
    if (name === undefined) return [];
    names.unshift(name);
  }
  return names;
}

function dataIn(element: Attributes, type: NamedSet["data"]): ListedElement["data"] {
  const held = readData(element, nfta.setElem.data);
  if (!(held instanceof Buffer) || type === undefined || type === "verdict") return held;
  return typeof type === "string" ? scalarOf(type, held) : scalarsOf(type, held);
}

export function listedTable({ family, attributes }: NetlinkMessage): Table {
  return { family: familyNames.get(family) ?? "inet", name: attributes.text(tableAttribute) ?? "" };
}

function countsIn(counter: Attributes | undefined): Counts {
  return { bytes: counter?.number(nfta.counter.bytes) ?? 0, packets: counter?.number(nfta.counter.packets) ?? 0 };
}

function inTable(type: number, table: Table | undefined, more?: ListingQuery["attributes"]): ListingQuery {
  if (table === undefined) return { type, family: 0 };
  return {
    type,
    family: familyNumbers[table.family],
    attributes(to) {
      to.text(tableAttribute, table.name);
      more?.(to);
    },
  };
}
