/** Reads a policy table back from nftables, as far as it is needed to compute the difference to new rules. */
import {
  hasTable,
  type ListedRule,
  type ListedSet,
  listChains,
  listCounters,
  listElements,
  listIntervals,
  listRules,
  listSets,
} from "../../host/nftables/listing.ts";
import type { Rule } from "../../host/nftables/rules.ts";
import { entry, hostEntries } from "./compiler/frame.ts";
import type { Copy, PolicySet, RuleSet, Whole } from "./compiler/rule-set.ts";

/** Each policy domain has its own table, so that the rules of one can change while those of the other are unknown. */
export const policyTables = {
  mesh: { family: "inet", name: "weave_policy" },
  kubernetes: { family: "inet", name: "weave_pod_policy" },
} as const;
export type PolicyTable = (typeof policyTables)[keyof typeof policyTables];

/** The state of the base chains. */
interface EntryState {
  /** Which of the table's two copies of the rules is active. */
  readonly entered: Copy;
  /** The base chains for traffic to and from the host (`input`, `output`) that exist in the table. */
  readonly hostHooks: readonly string[];
}

export interface TableState extends EntryState {
  readonly copies: Readonly<Record<Copy, RuleSet>>;
}

interface ListedState extends TableState {
  /** The table has a base chain that is not ours. */
  readonly hasForeignChain: boolean;
}

/**
 * The placeholder for a rule that was found in the kernel, whose content is not read. None of weave's rules is empty,
 * so a chain of placeholders always differs from the wanted chain, and is written again before it is used.
 */
const unread: Rule = [];

/** Reads a policy table from the kernel. Returns null if the table does not exist. @throws HOST_NFTABLES_REFUSED */
export async function readTable(policyTable: PolicyTable, netns?: string): Promise<ListedState | null> {
  if (!(await hasTable(policyTable, netns))) return null;
  const [chains, rules, counters, sets] = await Promise.all([
    listChains(netns),
    listRules(policyTable, netns),
    listCounters(policyTable, netns),
    listSets(policyTable, netns),
  ]);
  const rulesOf = Map.groupBy(rules, ({ chain }) => chain);
  const own = chains.filter(({ table }) => table.family === policyTable.family && table.name === policyTable.name);
  const tables: (readonly [string, PolicySet])[] = [];
  // There may be a thousand sets. Read them one at a time, so that other netlink requests need not wait for all of
  // them.
  for (const set of sets) tables.push([set.name, await tableOf(policyTable, set, netns)]);
  const copyOf = (copy: Copy): RuleSet => {
    const isIts = (name: string) => name.startsWith(`${copy}_`);
    const whole: Whole = {
      counters: new Set([...(counters?.keys() ?? [])].filter(isIts).map(ownName)),
      chains: new Map(
        own
          .filter(({ name }) => isIts(name))
          .map(({ name }) => [ownName(name), (rulesOf.get(name) ?? []).map(() => unread)]),
      ),
      tables: new Map(tables.filter(([name]) => isIts(name)).map(([name, table]) => [ownName(name), table])),
    };
    return new Map([["all", whole]]);
  };
  const hostHooks = own.map(({ name }) => name).filter((name) => hostEntries.some(({ hook }) => hook === name));
  return {
    entered: enteredBy(rulesOf.get(entry) ?? []),
    hostHooks,
    hasForeignChain: own.some(({ name, base }) => base !== undefined && name !== entry && !hostHooks.includes(name)),
    copies: { a: copyOf("a"), b: copyOf("b") },
  };
}

function enteredBy(rules: readonly ListedRule[]): Copy {
  const leadsToA = rules[0]?.expressions.some(
    (expression) =>
      expression.name === "immediate" &&
      expression.data !== undefined &&
      "chain" in expression.data &&
      expression.data.chain?.startsWith("a_") === true,
  );
  // If the base chain was emptied, either copy may count as active, because no packet enters either.
  return leadsToA === true ? "a" : "b";
}

/** Removes the prefix `a_` or `b_`, which says to which copy of the rules a chain, set or counter belongs. */
export function ownName(name: string): string {
  return name.replace(/^[ab]_/, "");
}

async function tableOf(
  policyTable: PolicyTable,
  { name, key, isInterval, data }: ListedSet,
  netns?: string,
): Promise<PolicySet> {
  const [first = "ipv4_addr"] = key;
  const elements = new Map<string, string>();
  if (isInterval)
    for (const interval of (await listIntervals(policyTable, { name, key: first }, netns)) ?? [])
      elements.set(`${interval.from} ${interval.to}`, chainOf(interval.data));
  else
    for (const element of (await listElements(policyTable, { name, key }, netns)) ?? [])
      elements.set(element.key.join(" "), chainOf(element.data));
  return {
    key: key.length === 1 ? first : key,
    ...(data && { data }),
    ...(isInterval && { flags: ["interval"] }),
    elements: [elements],
  };
}

/**
 * Returns the chain to which a verdict map's element leads, without its copy's prefix. Returns "" for a plain set's
 * element.
 */
function chainOf(data: unknown): string {
  const chain = (data as { readonly chain?: string } | undefined)?.chain;
  return chain === undefined ? "" : ownName(chain);
}
