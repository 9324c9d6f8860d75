/**
 * Which addresses communicated within the last hour. Each reading of the kernel's counters adds the difference to the
 * current slice of time, and slices older than an hour are removed. Pure. Limit: `flowsMax` flows in a slice; flows
 * beyond it are only counted.
 *
 * A flow keeps the holders and the verdict of its beginning. New connections with other ones are another flow (decision 0133).
 */
import type { Millis } from "../../base/time.ts";
import type { Decision } from "../policy/verdict.ts";
import type { CountedFlow, FlowCounts, FlowKey } from "./flow-counters.ts";
import type { Holder } from "./holders.ts";

export interface Amount {
  readonly packets: number;
  readonly bytes: number;
}

/** Holders and policies at a time since the last reading. */
export interface Past {
  holder(address: string, time: Millis): Holder;
  decision(flow: FlowKey, time: Millis): Decision;
}

interface Beginning extends Decision {
  readonly from: Holder;
  readonly to: Holder;
}

export interface Flow extends FlowKey, Beginning {
  /** From client to server, and back. */
  readonly out: Amount;
  readonly in: Amount;
  /** The times of the first and last packet, on the clock of `take`. The first is only as exact as the interval of readings. */
  readonly firstAt: Millis;
  readonly lastAt: Millis;
}

interface Slice {
  readonly endAt: Millis;
  readonly flows: Map<string, Flow>;
}

const sliceMs: Millis = 600_000;
const keptMs: Millis = 3_600_000;
const flowsMax = 4_096;
/** The kernel keeps times in ticks, and its sets are read one after the other. */
const inexactMs: Millis = 20;
const IPPROTO_TCP = 6;
const none: Amount = { packets: 0, bytes: 0 };
const allowedEarlier: Decision = { verdict: "allowed", policies: [] };
const isReturn = ({ kind }: CountedFlow) => kind === "returned" || kind === "answered";

export class FlowTable {
  /** The kernel's counters at the last reading. */
  #before = new Map<string, Amount>();
  /** By key, the latest flow that passed, while the kernel counts packets with that key. */
  #passed = new Map<string, Beginning>();
  #missedBefore = 0;
  #readAt: Millis | undefined;
  #slices: readonly Slice[] = [];
  /** Packets of flows that found no room here or in the kernel. */
  missed = 0;

  /** Takes the kernel's counts at `now`. Each packet that was counted since the last call represents `weight` packets. */
  take(now: Millis, { flows: counted, missed }: FlowCounts, weight: number, past: Past): void {
    const flows = this.#sliceAt(now);
    const counters = new Map<string, Amount>();
    const grown = counted.flatMap((one) => {
      const name = `${one.family} ${one.kind} ${nameOf(one)}`;
      counters.set(name, { packets: one.packets, bytes: one.bytes });
      const known = this.#before.get(name) ?? none;
      // The flow expired and restarted meanwhile.
      const before = known.packets > one.packets ? none : known;
      return one.packets === before.packets ? [] : { ...one, before };
    });
    const answeredAt = new Map(grown.filter(isReturn).map((one) => [nameOf(one), one.lastAt]));
    // The other packets belong to the flow that these open.
    for (const one of grown.toSorted((a, b) => Number(b.kind === "opening") - Number(a.kind === "opening"))) {
      const { client, server, protocol, port, packets, bytes, lastAt, before } = one;
      const amount = {
        packets: Math.round(weight * (packets - before.packets)),
        bytes: Math.round(weight * (bytes - before.bytes)),
      };
      const isAnswered = (answeredAt.get(nameOf(one)) ?? -Infinity) >= lastAt - inexactMs;
      this.#add(flows, {
        client,
        server,
        protocol,
        port,
        ...this.#beginningOf(one, isAnswered, past),
        out: isReturn(one) ? none : amount,
        in: isReturn(one) ? amount : none,
        firstAt: packets === 1 ? lastAt : Math.min(lastAt, this.#readAt ?? lastAt),
        lastAt,
      });
    }
    const present = new Set(counted.map(nameOf));
    this.#passed = new Map([...this.#passed].filter(([name]) => present.has(name)));
    this.missed += Math.round(weight * Math.max(0, missed - this.#missedBefore));
    this.#missedBefore = missed;
    this.#before = counters;
    this.#readAt = now;
  }

  /** The flows of the last hour, busiest first. */
  list(now: Millis): readonly Flow[] {
    const all = new Map<string, Flow>();
    for (const { endAt, flows } of this.#slices) {
      if (endAt <= now - keptMs) continue;
      for (const [name, flow] of flows) all.set(name, merged(all.get(name), flow));
    }
    const bytesOf = (flow: Flow) => flow.out.bytes + flow.in.bytes;
    return [...all.values()].toSorted((a, b) => bytesOf(b) - bytesOf(a));
  }

  #beginningOf(counted: CountedFlow, isAnswered: boolean, past: Past): Beginning {
    const { client, server, kind, family, protocol, lastAt } = counted;
    const [from, to] = [past.holder(client, lastAt), past.holder(server, lastAt)];
    const passed = this.#passed.get(nameOf(counted));
    const earlier = passed?.from.id === from.id && passed?.to.id === to.id ? passed : undefined;
    // The bridge cannot tell a first datagram from later ones, so there only an answer shows a connection.
    const isEstablished =
      kind !== "opening" && (isAnswered || (kind === "sent" && (family === "inet" || protocol === IPPROTO_TCP)));
    if (isEstablished && earlier !== undefined) return earlier;
    const decision = past.decision(counted, lastAt);
    const hasPassed = isEstablished || (isAnswered && earlier === undefined);
    if (decision.verdict === "denied" && !hasPassed) return { from, to, ...decision };
    // It is older than the rules that would deny it, or the other end's host does not have them yet.
    const beginning = { from, to, ...(decision.verdict === "denied" ? allowedEarlier : decision) };
    this.#passed.set(nameOf(counted), beginning);
    return beginning;
  }

  #sliceAt(now: Millis): Slice["flows"] {
    const newest = this.#slices.at(-1);
    if (newest !== undefined && now < newest.endAt) return newest.flows;
    const slice = { endAt: now + sliceMs, flows: new Map<string, Flow>() };
    this.#slices = [...this.#slices.filter(({ endAt }) => endAt > now - keptMs), slice];
    return slice.flows;
  }

  #add(flows: Slice["flows"], flow: Flow): void {
    const name = [nameOf(flow), flow.from.name, flow.to.name, flow.verdict, ...flow.policies].join(" ");
    const before = flows.get(name);
    if (before === undefined && flows.size >= flowsMax) this.missed += flow.out.packets + flow.in.packets;
    else flows.set(name, merged(before, flow));
  }
}

function merged(before: Flow | undefined, flow: Flow): Flow {
  if (before === undefined) return flow;
  return {
    ...flow,
    out: sumOf(before.out, flow.out),
    in: sumOf(before.in, flow.in),
    firstAt: Math.min(before.firstAt, flow.firstAt),
    lastAt: Math.max(before.lastAt, flow.lastAt),
  };
}

function sumOf(a: Amount, b: Amount): Amount {
  return { packets: a.packets + b.packets, bytes: a.bytes + b.bytes };
}

function nameOf({ client, server, protocol, port }: FlowKey): string {
  return `${client} ${server} ${protocol} ${port}`;
}
