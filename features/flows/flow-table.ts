/**
 * Which addresses communicated within the last hour. Each reading of the kernel's counters adds the difference to the
 * current slice of time, and slices older than an hour are removed. Pure. Limit: `flowsMax` flows in a slice; flows
 * beyond it are only counted.
 */
import type { Millis } from "../../base/time.ts";
import type { FlowCounts, FlowKey } from "./flow-counters.ts";

export interface Amount {
  readonly packets: number;
  readonly bytes: number;
}

export interface Flow extends FlowKey {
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
const none: Amount = { packets: 0, bytes: 0 };

export class FlowTable {
  /** The kernel's counters at the last reading. */
  #before = new Map<string, Amount>();
  #missedBefore = 0;
  #readAt: Millis | undefined;
  #slices: readonly Slice[] = [];
  /** Packets of flows that found no room here or in the kernel. */
  missed = 0;

  /** Takes the kernel's counts at `now`. Each packet that was counted since the last call represents `weight` packets. */
  take(now: Millis, { flows: counted, missed }: FlowCounts, weight: number): void {
    const flows = this.#sliceAt(now);
    const counters = new Map<string, Amount>();
    for (const { place, isReturn, packets, bytes, idleMs, ...key } of counted) {
      const name = `${place} ${isReturn} ${nameOf(key)}`;
      counters.set(name, { packets, bytes });
      const known = this.#before.get(name) ?? none;
      // The flow expired and restarted meanwhile.
      const before = known.packets > packets ? none : known;
      if (packets === before.packets) continue;
      const lastAt = now - idleMs;
      const amount = {
        packets: Math.round(weight * (packets - before.packets)),
        bytes: Math.round(weight * (bytes - before.bytes)),
      };
      this.#add(flows, {
        ...key,
        out: isReturn ? none : amount,
        in: isReturn ? amount : none,
        firstAt: packets === 1 ? lastAt : Math.min(lastAt, this.#readAt ?? lastAt),
        lastAt,
      });
    }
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

  #sliceAt(now: Millis): Slice["flows"] {
    const newest = this.#slices.at(-1);
    if (newest !== undefined && now < newest.endAt) return newest.flows;
    const slice = { endAt: now + sliceMs, flows: new Map<string, Flow>() };
    this.#slices = [...this.#slices.filter(({ endAt }) => endAt > now - keptMs), slice];
    return slice.flows;
  }

  #add(flows: Slice["flows"], flow: Flow): void {
    const name = nameOf(flow);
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
