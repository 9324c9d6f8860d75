/**
 * Which addresses communicate on this host, as the kernel counts it (`flow-rules.ts`). The table is ours alone, and
 * without it packets pass as before.
 */

import { kernelOf } from "../../host/kernel/reconciler.ts";
import { listCounters, listElements } from "../../host/nftables/listing.ts";
import { type FlowSet, flowRules, flowSets, flowTable, timeoutMs } from "./flow-rules.ts";

export interface FlowKey {
  readonly client: string;
  readonly server: string;
  /** As in the IP header. */
  readonly protocol: number;
  /** The server's; undefined where the protocol has none, and for the later fragments of a packet. */
  readonly port: number | undefined;
}

export interface CountedFlow extends FlowKey {
  /** From server to client. */
  readonly isReturn: boolean;
  /** The hook that counted it. Each hook counts separately. */
  readonly place: string;
  /** Counted since the kernel first saw this flow at that hook. */
  readonly packets: number;
  readonly bytes: number;
  /** The time since its last packet. */
  readonly idleMs: number;
}

export interface FlowCounts {
  readonly flows: readonly CountedFlow[];
  /** Packets that were not counted because a set was full. */
  readonly missed: number;
}

/** Counts all packets of all flows from now on, beginning at 0. @throws HOST_NFTABLES_REFUSED */
export async function beginCountingFlows(netns?: string): Promise<void> {
  await endCountingFlows(netns);
  await hookFlows(true, netns);
}

/** Pauses counting, or continues it. The counters stay. @throws HOST_NFTABLES_REFUSED */
export function hookFlows(isCounting: boolean, netns?: string): Promise<void> {
  return kernelOf(netns).set("flows", { tables: [flowRules(isCounting)] });
}

export function endCountingFlows(netns?: string): Promise<void> {
  return kernelOf(netns).set("flows", { tables: [{ ...flowTable, chains: [] }] });
}

/** Undefined: nothing counts; others flush a host's rules. */
export async function countFlows(netns?: string): Promise<FlowCounts | undefined> {
  const counters = await listCounters(flowTable, netns);
  if (counters === undefined) return undefined;
  const counted = (await Promise.all(flowSets.map((set) => flowsIn(set, netns)))).flat();
  const nameOf = ({ client, server, protocol, port, isReturn }: CountedFlow) =>
    `${client} ${server} ${protocol} ${port} ${isReturn}`;
  const arriving = new Set(counted.flatMap((flow) => (flow.place === "arriving" ? nameOf(flow) : [])));
  return {
    // In a routed mesh the host forwards packets between its own containers, which would count twice.
    flows: counted.filter((flow) => flow.place === "arriving" || !arriving.has(nameOf(flow))),
    missed: counters.get("missed")?.packets ?? 0,
  };
}

async function flowsIn(set: FlowSet, netns: string | undefined): Promise<readonly CountedFlow[]> {
  const elements = (await listElements(flowTable, set, netns)) ?? [];
  return elements.flatMap(({ key, counts, remainingMs = 0 }) => {
    const [client, server, protocol, port] = key as readonly [string, string, number, number?];
    if (counts === undefined || isGroup(server)) return [];
    const idleMs = Math.max(0, timeoutMs - remainingMs);
    return { client, server, protocol, port, isReturn: set.isReturn, place: set.place, ...counts, idleMs };
  });
}

/** Multicast and broadcast, which have no single receiver. */
function isGroup(address: string): boolean {
  return /^(22[4-9]|23\d|255)\.|^ff[0-9a-f]{2}:/.test(address);
}
