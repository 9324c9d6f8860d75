/** A flow as the API shows it. */
import type { FlowEndView, FlowView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { Millis } from "../../base/time.ts";
import type { Flow } from "./flow-table.ts";
import type { Holders, ResolvedFlowEnd } from "./holders.ts";

export function recordedView(flow: Flow, now: Millis): RecordedFlowView {
  const { protocol, port, verdict, reason, policies, missing, remedy, answered } = flow;
  const viewOf = ({ id: _id, ...end }: ResolvedFlowEnd): FlowEndView => end;
  const firstMs = Math.round(Math.max(0, now - flow.firstAt));
  const lastMs = Math.round(Math.max(0, now - flow.lastAt));
  const evaluated = {
    verdict,
    ...(reason && { reason }),
    policies,
    ...(missing && { missing }),
    ...(remedy && { remedy }),
  };
  return { from: viewOf(flow.from), to: viewOf(flow.to), protocol, port, firstMs, lastMs, ...evaluated, answered };
}

export function flowView(flow: Flow, now: Millis, holders: Holders): FlowView {
  const view = recordedView(flow, now);
  const endedOf = ({ id, address }: ResolvedFlowEnd) =>
    id !== undefined && address !== null && id !== holders.now(address)?.id && { ended: true };
  return {
    ...view,
    from: { ...view.from, ...endedOf(flow.from) },
    to: { ...view.to, ...endedOf(flow.to) },
    bytesOut: flow.out.bytes,
    bytesIn: flow.in.bytes,
    packetsOut: flow.out.packets,
    packetsIn: flow.in.packets,
  };
}

/**
 * Selects the first `limit` flows of a list that is sorted by traffic. Denied flows have almost no traffic, so up to
 * half of the places are reserved for them.
 */
export function selectFlows<Item extends Pick<FlowView, "verdict">>(
  flows: readonly Item[],
  limit: number,
): readonly Item[] {
  const refused = flows.filter(({ verdict }) => verdict === "denied").slice(0, limit / 2);
  const chosen = new Set([...new Set([...refused, ...flows])].slice(0, limit));
  return flows.filter((flow) => chosen.has(flow));
}
