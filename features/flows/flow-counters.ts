/**
 * Installs the nftables rules that count flows on this host (`flow-rules.ts`), and reads their counters. No other
 * feature uses these rules, and removing them does not change which packets pass.
 */

import { pushAll } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { listCounters, listElements } from "../../host/nftables/listing.ts";
import type { Table } from "../../host/nftables/transaction.ts";
import { forEachInSlices } from "../../host/slices.ts";
import { type Counting, flowRules, flowTables } from "./flow-rules.ts";
import { type FlowSet, type Kind, mainSets, spareSets, timeoutMs } from "./flow-sets.ts";
import { excessSets } from "./spare-rules.ts";

export interface FlowKey {
  readonly client: string;
  readonly server: string;
  /** The protocol number, as in the IP header. */
  readonly protocol: number;
  /** The server's port. Undefined for a protocol without ports. */
  readonly port: number | undefined;
}

export interface CountedFlow extends FlowKey {
  readonly kind: Kind;
  /** The family of the nftables table that counted the flow. */
  readonly family: Table["family"];
  /** The number of packets since the kernel first saw this flow in that table. */
  readonly packets: number;
  readonly bytes: number;
  /**
   * The time of the flow's last packet, by the router's clock. A spare (overflow) set knows only the first packet's
   * time.
   */
  readonly lastAt: Millis;
}

export interface FlowCounts {
  readonly flows: readonly CountedFlow[];
  /** Packets that were not counted because a set was full. */
  readonly missed: number;
  /** The uncounted packets of which no set shows even the client. Their connections may be missing altogether. */
  readonly lost: number;
  /**
   * The clients that opened connections too fast for the spare (overflow) sets, each with the last time that happened.
   */
  readonly excessive: readonly { readonly client: string; readonly lastAt: Millis }[];
}

export const isReturn = ({ kind }: CountedFlow) => kind === "returned" || kind === "answered" || kind === "replied";
export const isSpare = ({ kind }: CountedFlow) => kind === "asked" || kind === "replied";

export function textOfKey({ client, server, protocol, port }: FlowKey): string {
  return `${client} ${server} ${protocol} ${port}`;
}

/**
 * Starts counting flows, or changes which packets are counted. Existing counters are kept.
 * @throws HOST_NFTABLES_REFUSED
 */
export function hookFlows(kernel: Kernel, counting: Counting): Promise<void> {
  return kernel.set("flows", { tables: flowRules(counting) });
}

export function endCountingFlows(kernel: Kernel): Promise<void> {
  return kernel.set("flows", { tables: flowTables.map((table) => ({ ...table, chains: [] })) });
}

/** Reads all flow counters. Returns undefined if the rules are missing, as after another program has flushed them. */
export async function countFlows(netns?: string): Promise<FlowCounts | undefined> {
  const counts = { flows: [] as CountedFlow[], missed: 0, lost: 0, excessive: [] as FlowCounts["excessive"][number][] };
  for (const table of flowTables) {
    const counters = await listCounters(table, netns);
    if (counters === undefined) return undefined;
    const packetsOf = (name: string) => counters.get(name)?.packets ?? 0;
    counts.missed += packetsOf("missed");
    counts.lost += packetsOf("lost");
    const sets = packetsOf("spared") > 0 ? [...mainSets, ...spareSets] : mainSets;
    for (const flows of await Promise.all(sets.map((set) => flowsIn(table, set, netns)))) pushAll(counts.flows, flows);
    for (const set of packetsOf("spared") > 0 ? excessSets : [])
      for (const { key, remainingMs } of (await listElements(table, set, netns)) ?? [])
        counts.excessive.push({ client: key[0] as string, lastAt: renewedAt(performance.now(), remainingMs) });
  }
  return counts;
}

async function flowsIn(table: Table, set: FlowSet, netns?: string): Promise<readonly CountedFlow[]> {
  const elements = (await listElements(table, set, netns)) ?? [];
  const now = performance.now();
  const flows: CountedFlow[] = [];
  await forEachInSlices(elements, ({ key, counts, remainingMs }) => {
    const [client, server, protocol, port] = key as readonly [string, string, number, number?];
    if (counts === undefined || isGroup(server)) return;
    const lastAt = renewedAt(now, remainingMs);
    flows.push({ client, server, protocol, port, kind: set.kind, family: table.family, ...counts, lastAt });
  });
  return flows;
}

function renewedAt(now: Millis, remainingMs = 0): Millis {
  return now - Math.max(0, timeoutMs - remainingMs);
}

/** Whether the address is a multicast or broadcast address, which has no single receiver. */
function isGroup(address: string): boolean {
  return /^(22[4-9]|23\d|255)\.|^ff[0-9a-f]{2}:/.test(address);
}
