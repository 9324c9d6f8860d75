/** A flow as the API shows it, and as policies see it. */
import type { FlowEndView, FlowView } from "../../api/mesh-map.ts";
import type { Protocol } from "../../api/policy-types.ts";
import type { Millis } from "../../base/time.ts";
import type { Service } from "../policy/verdict.ts";
import type { FlowKey } from "./flow-counters.ts";
import type { Flow } from "./flow-table.ts";
import type { Holder, Holders } from "./holders.ts";

const protocolNames: Readonly<Record<number, string>> = { 1: "icmp", 6: "tcp", 17: "udp", 58: "icmpv6", 132: "sctp" };

/** Undefined for a protocol without ports. */
export function serviceOf({ protocol, port }: FlowKey): Service | undefined {
  return port === undefined ? undefined : { protocol: protocolNames[protocol]?.toUpperCase() as Protocol, port };
}

export function flowView(flow: Flow, now: Millis, holders: Holders): FlowView {
  const endOf = (address: string, { id, ...holder }: Holder): FlowEndView => {
    const hasEnded = id !== undefined && id !== holders.now(address)?.id;
    return { ...holder, address, ...(hasEnded && { ended: true }) };
  };
  return {
    from: endOf(flow.client, flow.from),
    to: endOf(flow.server, flow.to),
    protocol: protocolNames[flow.protocol] ?? String(flow.protocol),
    port: flow.port ?? null,
    bytesOut: flow.out.bytes,
    bytesIn: flow.in.bytes,
    packetsOut: flow.out.packets,
    packetsIn: flow.in.packets,
    firstMs: Math.round(Math.max(0, now - flow.firstAt)),
    lastMs: Math.round(Math.max(0, now - flow.lastAt)),
    verdict: flow.verdict,
    policies: flow.policies,
    answered: flow.in.packets > 0,
  };
}

/** Whether the name or address of an end contains one of the texts. Without texts: true. */
export function hasEnd({ client, server, from, to }: Flow, texts: readonly string[]): boolean {
  const ends = [client, server, from.name, to.name];
  return texts.length === 0 || texts.some((text) => ends.some((end) => end?.includes(text)));
}

/** The first `limit` of flows that are sorted by traffic. Refused flows have almost none, so they get up to half of the places. */
export function listed<One extends Pick<FlowView, "verdict">>(flows: readonly One[], limit: number): readonly One[] {
  const refused = flows.filter(({ verdict }) => verdict === "denied").slice(0, limit / 2);
  const chosen = new Set([...new Set([...refused, ...flows])].slice(0, limit));
  return flows.filter((flow) => chosen.has(flow));
}
