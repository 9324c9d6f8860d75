/** A flow as the API shows it. */
import type { FlowEndView, FlowView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { Millis } from "../../base/time.ts";
import type { Flow } from "./flow-table.ts";
import type { End, Holders } from "./holders.ts";

export function recordedView(flow: Flow, now: Millis): RecordedFlowView {
  const { protocol, port, verdict, policies, answered } = flow;
  const viewOf = ({ id: _id, ...end }: End): FlowEndView => end;
  const [firstMs, lastMs] = [Math.round(Math.max(0, now - flow.firstAt)), Math.round(Math.max(0, now - flow.lastAt))];
  return { from: viewOf(flow.from), to: viewOf(flow.to), protocol, port, firstMs, lastMs, verdict, policies, answered };
}

export function flowView(flow: Flow, now: Millis, holders: Holders): FlowView {
  const view = recordedView(flow, now);
  const endedOf = ({ id, address }: End) =>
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

/** Whether the name or address of an end contains one of the texts. Without texts: true. */
export function hasEnd({ from, to }: Pick<FlowView, "from" | "to">, texts: readonly string[]): boolean {
  const ends = [from.address, to.address, from.name, to.name];
  return texts.length === 0 || texts.some((text) => ends.some((end) => end?.includes(text)));
}

/** The first `limit` of flows that are sorted by traffic. Refused flows have almost none, so they get up to half of the places. */
export function listed<One extends Pick<FlowView, "verdict">>(flows: readonly One[], limit: number): readonly One[] {
  const refused = flows.filter(({ verdict }) => verdict === "denied").slice(0, limit / 2);
  const chosen = new Set([...new Set([...refused, ...flows])].slice(0, limit));
  return flows.filter((flow) => chosen.has(flow));
}
