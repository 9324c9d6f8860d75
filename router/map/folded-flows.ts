/**
 * Chooses the flows of this host for the map. One container can talk to thousands of outside addresses, and those flows must not take
 * the places of the flows between containers. Pure.
 */
import type { FlowEndView, MapFlowView } from "../../api/mesh-map.ts";
import { listed } from "../../features/flows/flow-view.ts";

/** An end that stands for many addresses, such as the visitors of a published port, does not count. */
function isOutside({ type, name, address }: FlowEndView): boolean {
  return type !== "container" && type !== "host" && (name ?? address) !== null;
}

/**
 * Returns at most `limit` flows, the busiest first. Flows with an outside end get the places that the others leave, and at least a
 * quarter. The rest of them become one flow for each inside end, direction and verdict, whose outside end has no name and no address.
 * @param flows the busiest first
 */
export function foldedFlows(flows: readonly MapFlowView[], limit: number): readonly MapFlowView[] {
  return chosen(flows, limit).map((flow) => ({ ...flow, from: drawn(flow.from), to: drawn(flow.to) }));
}

/** Without the facts for policies, which can have kilobytes. */
function drawn({ type, address, name, host, ended }: FlowEndView): FlowEndView {
  return { type, address, name, host, ...(ended && { ended }) };
}

function chosen(flows: readonly MapFlowView[], limit: number): readonly MapFlowView[] {
  if (flows.length <= limit) return flows;
  const { outside = [], inside = [] } = Object.groupBy(flows, ({ from, to }) =>
    isOutside(from) || isOutside(to) ? "outside" : "inside",
  );
  const room = Math.max(limit / 4, limit - inside.length - sumsOf(outside).length);
  // A refused name tells the user what to allow, and has no traffic that would earn it a place.
  const isRefusedName = ({ protocol }: MapFlowView) => protocol === "dns";
  const { names = [], rest = [] } = Object.groupBy(outside, (flow) => (isRefusedName(flow) ? "names" : "rest"));
  const ranked = [...inTurns(names), ...rest];
  const { denied = [], passed = [] } = Object.groupBy(ranked, ({ verdict }) =>
    verdict === "denied" ? verdict : "passed",
  );
  const kept = listed([...passed, ...denied], room);
  const others = [...inside, ...sumsOf(outside.filter((flow) => !kept.includes(flow)))].toSorted(busiestFirst);
  return [...kept, ...listed(others, limit - kept.length)].toSorted(busiestFirst);
}

/** The first flow of each client, then the second of each, and so on. So a client with many flows does not hide those of others. */
function inTurns(flows: readonly MapFlowView[]): readonly MapFlowView[] {
  return [...Map.groupBy(flows, ({ from }) => from.name).values()]
    .flatMap((ofClient) => ofClient.map((flow, turn) => ({ flow, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ flow }) => flow);
}

function sumsOf(flows: readonly MapFlowView[]): readonly MapFlowView[] {
  const unnamed = (end: FlowEndView): FlowEndView =>
    isOutside(end) ? { type: end.type === "route" ? "route" : "internet", name: null, address: null, host: null } : end;
  const sums = new Map<string, MapFlowView>();
  for (const flow of flows) {
    const [from, to, { verdict }] = [unnamed(flow.from), unnamed(flow.to), flow];
    const key = [from.type, from.host, from.name, to.type, to.host, to.name, verdict].join();
    const sum = sums.get(key) ?? { bytesOut: 0, bytesIn: 0, lastMs: flow.lastMs, policies: flow.policies };
    sums.set(key, {
      from,
      to,
      protocol: "any",
      port: null,
      verdict,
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
