/**
 * Chooses the flows of this host for the map. One container can talk to thousands of outside addresses, and those flows
 * must not take the places of the flows between containers. This file does no I/O.
 */
import type { FlowEndView, MapFlowView } from "../../api/mesh-map.ts";
import { selectFlows } from "../../features/flows/flow-view.ts";
import { workloadOf } from "./workload.ts";

/**
 * Whether the end of a flow is a single name or address outside the mesh. An end that stands for many addresses, such
 * as the clients of a published port, does not count.
 */
function isOutside({ type, name, address }: FlowEndView): boolean {
  return type !== "container" && type !== "host" && (name ?? address) !== null;
}

/**
 * Returns at most `limit` flows, the busiest first. Flows with an end outside the mesh get the slots that the other
 * flows leave, and at least a quarter of `limit`. The remaining outside flows are summed up into one flow per inside
 * end, direction and verdict, whose outside end has no name and no address.
 * @param flows must be sorted with the busiest first
 */
export function foldedFlows(flows: readonly MapFlowView[], limit: number): readonly MapFlowView[] {
  return chosen(
    flows.map((flow) => ({ ...flow, from: drawn(flow.from), to: drawn(flow.to) })),
    limit,
  );
}

/** Returns the end of a flow without the fields that only policies need, which can take kilobytes. */
function drawn({ type, address, name, host, ended, labels }: FlowEndView): MapFlowView["from"] {
  const workload = type === "container" ? workloadOf(name ?? "", labels) : undefined;
  return { type, address, name, host, ...(ended && { ended }), ...(workload && { workload }) };
}

function chosen(flows: readonly MapFlowView[], limit: number): readonly MapFlowView[] {
  if (flows.length <= limit) return flows;
  const { outside = [], inside = [] } = Object.groupBy(flows, ({ from, to }) =>
    isOutside(from) || isOutside(to) ? "outside" : "inside",
  );
  const room = Math.max(limit / 4, limit - inside.length - sumsOf(outside).length);
  // Refused DNS names are ranked first. They tell the user what to allow, but have no traffic that would rank them
  // high.
  const isRefusedName = ({ protocol }: MapFlowView) => protocol === "dns";
  const { names = [], rest = [] } = Object.groupBy(outside, (flow) => (isRefusedName(flow) ? "names" : "rest"));
  const ranked = [...roundRobin(names, ({ from }) => from.name), ...rest];
  const { denied = [], passed = [] } = Object.groupBy(ranked, ({ verdict }) =>
    verdict === "denied" ? verdict : "passed",
  );
  const kept = selectFlows([...passed, ...denied], room);
  const others = [...inside, ...sumsOf(outside.filter((flow) => !kept.includes(flow)))].toSorted(busiestFirst);
  return [...kept, ...selectFlows(pairsRoundRobin(others), limit - kept.length)].toSorted(busiestFirst);
}

/**
 * Orders the flows so that each pair of services has one before any pair has a second. Otherwise the flows between the
 * replicas of two busy services would take all places.
 */
export function pairsRoundRobin(flows: readonly MapFlowView[]): readonly MapFlowView[] {
  const serviceAt = ({ workload, host, name, address }: MapFlowView["from"]) =>
    workload ? [workload.kind, workload.project, workload.service] : [host, name ?? address];
  return roundRobin(flows, ({ from, to, protocol, port, verdict }) =>
    JSON.stringify([serviceAt(from), serviceAt(to), protocol, port, verdict]),
  );
}

/** Orders the flows round-robin by a key, so that a key with many flows does not hide the flows of others. */
function roundRobin(flows: readonly MapFlowView[], keyOf: (flow: MapFlowView) => unknown): readonly MapFlowView[] {
  return [...Map.groupBy(flows, keyOf).values()]
    .flatMap((ofKey) => ofKey.map((flow, turn) => ({ flow, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ flow }) => flow);
}

function sumsOf(flows: readonly MapFlowView[]): readonly MapFlowView[] {
  const unnamed = (end: MapFlowView["from"]): MapFlowView["from"] =>
    isOutside(end) ? { type: end.type === "route" ? "route" : "internet", name: null, address: null, host: null } : end;
  const sums = new Map<string, MapFlowView>();
  for (const flow of flows) {
    const from = unnamed(flow.from);
    const to = unnamed(flow.to);
    const { verdict, reason } = flow;
    const key = [from.type, from.host, from.name, to.type, to.host, to.name, verdict, reason].join();
    const sum = sums.get(key) ?? { bytesOut: 0, bytesIn: 0, lastMs: flow.lastMs, policies: flow.policies };
    sums.set(key, {
      from,
      to,
      protocol: "any",
      port: null,
      verdict,
      ...(reason && { reason }),
      policies: sum.policies,
      bytesOut: sum.bytesOut + flow.bytesOut,
      bytesIn: sum.bytesIn + flow.bytesIn,
      lastMs: Math.min(sum.lastMs, flow.lastMs),
    });
  }
  return [...sums.values()];
}

function busiestFirst(a: MapFlowView, b: MapFlowView): number {
  return b.bytesOut + b.bytesIn - a.bytesOut - a.bytesIn;
}
