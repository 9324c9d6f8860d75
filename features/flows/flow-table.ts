/**
 * Which ends communicated within the last hour. Each reading of the kernel's counters adds the difference to the
 * current slice of time, and slices older than an hour are removed. Pure. Limit: `flowsMax` flows in a slice, which their clients
 * share fairly; flows beyond it are only counted.
 *
 * A flow keeps the ends and the verdict of its beginning. New connections with other ones are another flow (decision 0133).
 */
import type { FlowView } from "../../api/mesh-map.ts";
import type { Millis } from "../../base/time.ts";
import type { Decision } from "../policy/verdict.ts";
import { FairTable } from "./fair-table.ts";
import { type CountedFlow, type FlowCounts, type FlowKey, isReturn, isSpare, textOfKey } from "./flow-counters.ts";
import { connectionKeyOf, identityOf, ownerOf } from "./flow-identity.ts";
import { isPortless } from "./flow-sets.ts";
import type { Ends } from "./holders.ts";
import { protocolName } from "./protocols.ts";

export interface Amount {
  readonly packets: number;
  readonly bytes: number;
}

/** Ends and policies at a time since the last reading. */
export interface Past {
  ends(flow: FlowKey, time: Millis): Ends;
  decision(flow: FlowKey, time: Millis): Decision;
  /** Whether the packets of one key since the last reading are weave's own, and so not a flow. */
  isOwn(key: string, grown: readonly CountedFlow[]): boolean;
}

type Beginning = Decision & Ends;

export interface Flow extends Beginning, Pick<FlowView, "protocol" | "port" | "answered"> {
  /** From client to server, and back. */
  readonly out: Amount;
  readonly in: Amount;
  /** The times of the first and last packet, on the clock of `take`. The first is only as exact as the interval of readings. */
  readonly firstAt: Millis;
  readonly lastAt: Millis;
}

interface Slice {
  readonly endAt: Millis;
  readonly flows: FairTable<Flow>;
}

/** The counters of one key, with only the packets since the last reading. */
type Grown = readonly (CountedFlow & { readonly firstAt: Millis })[];

const sliceMs: Millis = 600_000;
const keptMs: Millis = 3_600_000;
const flowsMax = 4_096;
/** The kernel keeps times in ticks, and its sets are read one after the other. */
const inexactMs: Millis = 20;
const IPPROTO_TCP = 6;
/** The sizes of a TCP reset: with IPv4, the same with Ethernet's padding, and with IPv6. A SYN-ACK has options, and so is larger. */
const resetBytes = { 4: [40, 46], 6: [60] };
export const none: Amount = { packets: 0, bytes: 0 };
const allowedEarlier: Decision = { verdict: "allowed", policies: [] };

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

  /**
   * Takes the kernel's counts at `now`, and returns the flows that had packets since the last call, also those that found no room.
   * Each counted packet represents `weight` packets.
   */
  take(now: Millis, counts: Pick<FlowCounts, "flows" | "missed">, weight: number, past: Past): readonly Flow[] {
    const { flows: counted, missed } = counts;
    const hasClient = new Set(counted.filter((counter) => !isReturn(counter)).map(textOfKey));
    const seen = new Map<string, Flow>();
    for (const [key, grown] of Map.groupBy(this.#growthOf(counted), textOfKey)) {
      if (past.isOwn(key, grown)) continue;
      for (const flow of this.#flowsOf(grown, hasClient.has(key), weight, past)) {
        // The addresses of one name stay apart here, because each may have other names too.
        const name = `${nameOf(flow)} ${flow.to.address}`;
        seen.set(name, merged(seen.get(name), flow));
      }
    }
    for (const flow of seen.values()) this.add(now, flow);
    const present = new Set(counted.map(textOfKey));
    this.#passed = new Map([...this.#passed].filter(([key]) => present.has(key)));
    this.missed += Math.round(weight * Math.max(0, missed - this.#missedBefore));
    this.#missedBefore = missed;
    this.#readAt = now;
    return [...seen.values()];
  }

  add(now: Millis, flow: Flow): void {
    const [flows, name] = [this.#sliceAt(now), nameOf(flow)];
    const sum = merged(flows.get(name), flow);
    const claim = { owner: identityOf(ownerOf(flow)), size: 1, isMinor: !sum.answered };
    for (const removed of flows.set(name, sum, claim)) this.missed += removed.out.packets + removed.in.packets;
  }

  /** The flows of the last hour, busiest first. */
  list(now: Millis): readonly Flow[] {
    const all = new Map<string, Flow>();
    for (const { endAt, flows } of this.#slices) {
      if (endAt <= now - keptMs) continue;
      for (const [name, flow] of flows.entries()) all.set(name, merged(all.get(name), flow));
    }
    const bytesOf = (flow: Flow) => flow.out.bytes + flow.in.bytes;
    return [...all.values()].toSorted((a, b) => bytesOf(b) - bytesOf(a));
  }

  #growthOf(counted: readonly CountedFlow[]): Grown {
    const before = this.#before;
    this.#before = new Map();
    return counted.flatMap((counter) => {
      const { family, kind, packets, bytes } = counter;
      const name = `${family} ${kind} ${textOfKey(counter)}`;
      this.#before.set(name, { packets, bytes });
      const known = before.get(name) ?? none;
      // The flow expired and restarted meanwhile.
      const earlier = known.packets > packets ? none : known;
      if (packets === earlier.packets) return [];
      const readAt = this.#readAt ?? counter.lastAt;
      // A spare set knows only the time of the first packet.
      const lastAt = isSpare(counter) ? Math.max(counter.lastAt, readAt) : counter.lastAt;
      const firstAt = packets === 1 ? lastAt : Math.min(lastAt, readAt);
      return { ...counter, packets: packets - earlier.packets, bytes: bytes - earlier.bytes, firstAt, lastAt };
    });
  }

  /** `hasClient`: the kernel has counted a packet of the client too. */
  #flowsOf(grown: Grown, hasClient: boolean, weight: number, past: Past): readonly Flow[] {
    const returnedAt = Math.max(...grown.filter(isReturn).map(({ lastAt }) => lastAt));
    // The other packets belong to the flow that these open.
    const inOrder = grown.toSorted((a, b) => Number(b.kind === "opening") - Number(a.kind === "opening"));
    return inOrder.map((counter) => {
      const { protocol, port, packets, bytes, firstAt, lastAt } = counter;
      const factor = factorOf(counter, weight);
      const amount = { packets: Math.round(factor * packets), bytes: Math.round(factor * bytes) };
      return {
        ...this.#beginningOf(counter, returnedAt >= lastAt - inexactMs, past),
        protocol: protocolName(protocol),
        port: port ?? null,
        answered: hasClient && showsAnswer(counter),
        out: isReturn(counter) ? none : amount,
        in: isReturn(counter) ? amount : none,
        firstAt,
        lastAt,
      };
    });
  }

  /** `hasReturn`: a packet came back, which may be a reset. */
  #beginningOf(counted: CountedFlow, hasReturn: boolean, past: Past): Beginning {
    const { kind, family, protocol, lastAt } = counted;
    const { from, to } = past.ends(counted, lastAt);
    const passed = this.#passed.get(textOfKey(counted));
    const earlier = passed?.from.id === from.id && passed?.to.id === to.id ? passed : undefined;
    // The bridge cannot tell a first datagram from later ones, so there only an answer shows a connection.
    const isEstablished =
      kind !== "opening" && (hasReturn || (kind === "sent" && (family === "inet" || protocol === IPPROTO_TCP)));
    if (isEstablished && earlier !== undefined) return earlier;
    const decision = past.decision(counted, lastAt);
    const hasPassed = isEstablished || (hasReturn && earlier === undefined);
    if (decision.verdict === "denied" && !hasPassed) return { from, to, ...decision };
    // It is older than the rules that would deny it, or the other end's host does not have them yet.
    const beginning = { from, to, ...(decision.verdict === "denied" ? allowedEarlier : decision) };
    this.#passed.set(textOfKey(counted), beginning);
    return beginning;
  }

  #sliceAt(now: Millis): Slice["flows"] {
    const newest = this.#slices.at(-1);
    if (newest !== undefined && now < newest.endAt) return newest.flows;
    const slice = { endAt: now + sliceMs, flows: new FairTable<Flow>(flowsMax) };
    this.#slices = [...this.#slices.filter(({ endAt }) => endAt > now - keptMs), slice];
    return slice.flows;
  }
}

/** How many packets each counted one represents. */
function factorOf(counted: CountedFlow, weight: number): number {
  // These are counted also between the samples.
  if (isPortless(counted.kind)) return 1;
  // A sample stands also for the packets that the spare sets took between the samples.
  return isSpare(counted) && weight > 1 ? 0 : weight;
}

/** A closed TCP port returns packets too, but only resets. */
function showsAnswer(counted: CountedFlow): boolean {
  const { kind, family, protocol, server, packets, bytes } = counted;
  // Connection tracking calls a connection established only after an answer.
  if (kind === "sent") return family === "inet" && protocol === IPPROTO_TCP;
  if (kind !== "returned" || protocol !== IPPROTO_TCP) return isReturn(counted);
  return !resetBytes[server.includes(":") ? 6 : 4].includes(bytes / packets);
}

function merged(before: Flow | undefined, flow: Flow): Flow {
  if (before === undefined) return flow;
  return {
    ...(before.lastAt > flow.lastAt ? before : flow),
    answered: before.answered || flow.answered,
    out: sumOf(before.out, flow.out),
    in: sumOf(before.in, flow.in),
    firstAt: Math.min(before.firstAt, flow.firstAt),
  };
}

function sumOf(a: Amount, b: Amount): Amount {
  return { packets: a.packets + b.packets, bytes: a.bytes + b.bytes };
}

/** The hour tells replicas and addresses apart, except that a DNS name and the visitors have one flow for both IP families. */
function nameOf(flow: Flow): string {
  const { from, to, verdict, policies } = flow;
  const addresses = to.type === "name" || from.address === null ? [] : [from.address, to.address];
  return [connectionKeyOf(flow), from.name, to.name, ...addresses, verdict, ...policies].join(" ");
}
