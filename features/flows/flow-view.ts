/** Flows as the API shows them: addresses get the names and hosts that the mesh knows for them, and flows the policies' verdict. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { FlowEndView, FlowsView, FlowView } from "../../api/mesh-map.ts";
import type { Protocol } from "../../api/policy-types.ts";
import type { Millis } from "../../base/time.ts";
import type { Judgement, Service } from "../policy/verdict.ts";
import type { Flow } from "./flow-table.ts";

export interface FlowFacts {
  readonly now: Millis;
  readonly missed: number;
  readonly endOf: (address: string) => FlowEndView;
  /** Undefined without policies. */
  readonly judge: ((from: string, to: string, service: Service | undefined) => Judgement) | undefined;
}

/** The busiest ones. */
const shownMax = 1_000;
/** In a large mesh each view takes some tenths of a millisecond, so yield to other requests between batches. */
const madeAtOnce = 50;

const protocolNames: Readonly<Record<number, string>> = { 1: "icmp", 6: "tcp", 17: "udp", 58: "icmpv6", 132: "sctp" };
const judged: readonly string[] = ["tcp", "udp", "sctp"];

/** `flows`: busiest first. */
export async function flowsView(flows: readonly Flow[], facts: FlowFacts): Promise<FlowsView> {
  const shown: FlowView[] = [];
  for (const flow of flows.slice(0, shownMax)) {
    if (shown.length % madeAtOnce === madeAtOnce - 1) await nextTurn();
    shown.push(flowView(flow, facts));
  }
  return { flows: shown, missed: facts.missed };
}

function flowView(flow: Flow, { now, endOf, judge }: FlowFacts): FlowView {
  const { client, server, port } = flow;
  const protocol = protocolNames[flow.protocol] ?? String(flow.protocol);
  const service =
    port === undefined || !judged.includes(protocol)
      ? undefined
      : { protocol: protocol.toUpperCase() as Protocol, port };
  const [from, to] = [endOf(client), endOf(server)];
  return {
    from,
    to,
    protocol,
    port: port ?? null,
    bytesOut: flow.out.bytes,
    bytesIn: flow.in.bytes,
    packetsOut: flow.out.packets,
    packetsIn: flow.in.packets,
    firstMs: Math.round(Math.max(0, now - flow.firstAt)),
    lastMs: Math.round(Math.max(0, now - flow.lastAt)),
    verdict: verdictOn(flow, from, to, judge?.(client, server, service) ?? "unjudged"),
  };
}

/** Policies deny an address that they do not know, but an answer proves that the flow passed. */
function verdictOn(flow: Flow, from: FlowEndView, to: FlowEndView, judgement: Judgement): Judgement {
  if (judgement !== "denied" || flow.in.packets === 0) return judgement;
  if (from.ended || to.ended) return "allowed";
  // Kubernetes' Services are judged by the flow to the pod behind them.
  return to.host === null ? "unjudged" : judgement;
}
