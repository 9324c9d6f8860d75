/**
 * Which addresses communicate on this host, as the kernel counts it (`flow-rules.ts`). The sections are ours alone, and
 * without them packets pass as before.
 */

import type { Millis } from "../../base/time.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import { listCounters, listElements } from "../../host/nftables/listing.ts";
import type { Table } from "../../host/nftables/transaction.ts";
import { flowRules, flowSets, flowTables, type Kind, timeoutMs, type Version } from "./flow-rules.ts";

export interface FlowKey {
  readonly client: string;
  readonly server: string;
  /** As in the IP header. */
  readonly protocol: number;
  /** The server's; undefined where the protocol has none, and for the later fragments of a packet. */
  readonly port: number | undefined;
}

export interface CountedFlow extends FlowKey {
  readonly kind: Kind;
  /** The family of the table that counted it. */
  readonly family: Table["family"];
  /** Counted since the kernel first saw this flow in that table. */
  readonly packets: number;
  readonly bytes: number;
  /** The time of its last packet, by `performance.now`. */
  readonly lastAt: Millis;
}

export interface FlowCounts {
  readonly flows: readonly CountedFlow[];
  /** Packets that were not counted because a set was full. */
  readonly missed: number;
}

/** Begins or continues to count, or pauses. The counters stay. `switched`: as in `flowRules`. @throws HOST_NFTABLES_REFUSED */
export function hookFlows(switched: readonly Version[] | undefined, netns?: string): Promise<void> {
  return kernelOf(netns).set("flows", { tables: flowRules(switched) });
}

export function endCountingFlows(netns?: string): Promise<void> {
  return kernelOf(netns).set("flows", { tables: flowTables.map((table) => ({ ...table, chains: [] })) });
}

/** Undefined: nothing counts; others flush a host's rules. */
export async function countFlows(netns?: string): Promise<FlowCounts | undefined> {
  const counts = { flows: [] as CountedFlow[], missed: 0 };
  for (const table of flowTables) {
    const counters = await listCounters(table, netns);
    if (counters === undefined) return undefined;
    counts.missed += counters.get("missed")?.packets ?? 0;
    counts.flows.push(...(await Promise.all(flowSets.map((set) => flowsIn(table, set, netns)))).flat());
  }
  return counts;
}

async function flowsIn(table: Table, set: (typeof flowSets)[number], netns?: string): Promise<readonly CountedFlow[]> {
  const elements = (await listElements(table, set, netns)) ?? [];
  const now = performance.now();
  return elements.flatMap(({ key, counts, remainingMs = 0 }) => {
    const [client, server, protocol, port] = key as readonly [string, string, number, number?];
    if (counts === undefined || isGroup(server)) return [];
    const lastAt = now - Math.max(0, timeoutMs - remainingMs);
    return { client, server, protocol, port, kind: set.kind, family: table.family, ...counts, lastAt };
  });
}

/** Multicast and broadcast, which have no single receiver. */
function isGroup(address: string): boolean {
  return /^(22[4-9]|23\d|255)\.|^ff[0-9a-f]{2}:/.test(address);
}
