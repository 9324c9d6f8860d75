/**
 * The flows of the last hour. Each reading of the kernel's counters adds their increase to the current time slice, and
 * slices older than an hour are removed. A slice holds at most `flowsMax` flows, which their clients share fairly. The
 * packets of further flows are only added to `missed`.
 *
 * A flow keeps the client, the server and the verdict that it had when it began. A new connection for which any of
 * these differs is a separate flow
 * (features/flows/README.md#names-verdicts-and-drops).
 */
import type { FlowView } from "../../api/mesh-map.ts";
import { maxOf } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { forEachInSlices } from "../../host/slices.ts";
import { FairTable } from "./fair-table.ts";
import { type CountedFlow, type FlowCounts, type FlowKey, isReturn, isSpare, textOfKey } from "./flow-counters.ts";
import { chargedEndOf, connectionKeyOf, flowEndKey } from "./flow-identity.ts";
import { isPortless } from "./flow-sets.ts";
import type { ResolvedFlowEnds } from "./holders.ts";
import { protocolName } from "./protocols.ts";
import { type FlowEvaluation, type FlowVerdict, unenforced } from "./verdicts.ts";

export interface Amount {
  readonly packets: number;
  readonly bytes: number;
}

/** Tells who had a flow's addresses, and what the verdict on it was, at a given time since the last reading. */
export interface Past {
  ends(flow: FlowKey, time: Millis): ResolvedFlowEnds;
  verdict(flow: FlowKey, ends: ResolvedFlowEnds, time: Millis): FlowEvaluation;
  /** Whether a flow key's new packets are weave's own traffic, such as probes, which is not reported as a flow. */
  isOwn(key: string, grown: readonly CountedFlow[]): boolean;
}

type Beginning = FlowVerdict & ResolvedFlowEnds;

export interface Flow extends Beginning, Pick<FlowView, "protocol" | "port" | "answered"> {
  /** The traffic from the client to the server. `in` is the traffic in the opposite direction. */
  readonly out: Amount;
  readonly in: Amount;
  /**
   * The times of the first and the last packet, on the same clock as the `now` that is passed to `FlowTable.take`.
   * `firstAt` is only as exact as the interval between readings.
   */
  readonly firstAt: Millis;
  readonly lastAt: Millis;
}

/** A flow with the text of its key in the kernel. See `FlowEvaluation` for `needsSilence`. */
interface EvaluatedFlow {
  readonly key: string;
  readonly flow: Flow;
  readonly needsSilence: boolean;
}

interface Slice {
  readonly endAt: Millis;
  readonly flows: FairTable<Flow>;
}

/** The kernel's counters for one flow key, reduced to the packets since the last reading. */
type Grown = readonly (CountedFlow & { readonly firstAt: Millis })[];

/** Whether the kernel has a counter for the packets of a key's client, and for those of its server. */
interface Senders {
  readonly hasClient: boolean;
  readonly hasServer: boolean;
}

/** The signs that counted packets have reached their server. */
interface Evidence extends Pick<Senders, "hasServer"> {
  /** A packet came back after the last of them. It may be a reset. */
  readonly hasReturn: boolean;
  /** More than resets came back since the last reading. */
  readonly hasAnswer: boolean;
}

const sliceMs: Millis = 600_000;
const keptMs: Millis = 3_600_000;
const flowsMax = 4_096;
/**
 * The tolerance for comparing packet times. The kernel keeps time in ticks, and its sets are not read at the same
 * instant.
 */
const inexactMs: Millis = 20;
/** How long a server must have been silent before its host's denial is reported. It exceeds usual round trips. */
const silenceMs: Millis = 500;
const IPPROTO_TCP = 6;
/**
 * The sizes of a TCP reset in bytes, by IP version. For IPv4 the second size includes Ethernet padding. A SYN-ACK has
 * TCP options, and so is larger.
 */
const resetBytes = { 4: [40, 46], 6: [60] };
export const none: Amount = { packets: 0, bytes: 0 };

export class FlowTable {
  /** The kernel's counters at the last reading. */
  #before = new Map<string, Amount>();
  /**
   * For each flow key, the ends and the verdict of its latest allowed flow. Kept while the kernel has a counter for the
   * key.
   */
  #passed = new Map<string, Beginning>();
  /** The denied flows whose answers may still have been on their way at the last reading. */
  #held: readonly EvaluatedFlow[] = [];
  #missedBefore = 0;
  #readAt: Millis | undefined;
  #slices: readonly Slice[] = [];
  /** The number of packets whose flows found no room in this table or in the kernel's sets. */
  missed = 0;

  /**
   * Adds a reading of the kernel's counters, taken at `now`. Returns the flows that had packets since the last call,
   * including those that found no room in the table. A flow that another host should deny is left for a later call
   * until its server has been silent for `silenceMs`. A long reading lets the event loop run. Calls must not overlap.
   * @param weight the sampling factor: each counted packet represents this many packets
   */
  async take(
    now: Millis,
    counts: Pick<FlowCounts, "flows" | "missed">,
    weight: number,
    past: Past,
  ): Promise<readonly Flow[]> {
    const { hasClient, hasServer, grownByKey } = await this.#compare(counts.flows);
    const held: EvaluatedFlow[] = [];
    const seen = new Map<string, Flow>();
    const place = (evaluated: EvaluatedFlow) => {
      const { flow, needsSilence } = evaluated;
      // Flows to different addresses of one DNS name stay separate here, because each address may have other names too.
      const name = `${nameOf(flow)} ${flow.to.address}`;
      if (needsSilence && now - flow.lastAt < silenceMs) held.push(evaluated);
      else seen.set(name, merged(seen.get(name), flow));
    };
    await forEachInSlices(this.#held, (earlier) => {
      const isContradicted = grownByKey.get(earlier.key)?.some(isReturn);
      place(isContradicted ? { ...earlier, flow: { ...earlier.flow, ...unenforced }, needsSilence: false } : earlier);
    });
    await forEachInSlices(grownByKey, ([key, grown]) => {
      if (past.isOwn(key, grown)) return;
      const senders = { hasClient: hasClient.has(key), hasServer: hasServer.has(key) };
      for (const { needsSilence = false, ...flow } of this.#flowsOf(grown, senders, weight, past))
        place({ key, flow, needsSilence });
    });
    this.#held = held;
    await forEachInSlices(seen.values(), (flow) => this.add(now, flow));
    await forEachInSlices(this.#passed.keys(), (key) => {
      if (!hasClient.has(key) && !hasServer.has(key)) this.#passed.delete(key);
    });
    this.missed += Math.round(weight * Math.max(0, counts.missed - this.#missedBefore));
    this.#missedBefore = counts.missed;
    this.#readAt = now;
    return [...seen.values()];
  }

  add(now: Millis, flow: Flow): void {
    const flows = this.#sliceAt(now);
    const name = nameOf(flow);
    const sum = merged(flows.get(name), flow);
    const claim = { owner: flowEndKey(chargedEndOf(flow)), size: 1, isMinor: !sum.answered };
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

  /** Compares the counters with those of the last reading. The result's sets and map have the texts of flow keys. */
  async #compare(counted: readonly CountedFlow[]) {
    const before = this.#before;
    this.#before = new Map();
    const hasClient = new Set<string>();
    const hasServer = new Set<string>();
    const grownByKey = new Map<string, Grown[number][]>();
    await forEachInSlices(counted, (counter) => {
      const { family, kind, packets, bytes } = counter;
      const key = textOfKey(counter);
      (isReturn(counter) ? hasServer : hasClient).add(key);
      const name = `${family} ${kind} ${key}`;
      this.#before.set(name, { packets, bytes });
      const known = before.get(name) ?? none;
      // A counter that has decreased belongs to an element that expired and was created again, so it counts from zero.
      const earlier = known.packets > packets ? none : known;
      if (packets === earlier.packets) return;
      const readAt = this.#readAt ?? counter.lastAt;
      // A spare (overflow) set knows only the time of the first packet, so use at least the time of the last reading.
      const lastAt = isSpare(counter) ? Math.max(counter.lastAt, readAt) : counter.lastAt;
      const firstAt = packets === 1 ? lastAt : Math.min(lastAt, readAt);
      const grown = { ...counter, packets: packets - earlier.packets, bytes: bytes - earlier.bytes, firstAt, lastAt };
      grownByKey.getOrInsertComputed(key, () => []).push(grown);
    });
    return { hasClient, hasServer, grownByKey };
  }

  /** Converts one key's new packets to flows. */
  #flowsOf(
    grown: Grown,
    { hasClient, hasServer }: Senders,
    weight: number,
    past: Past,
  ): readonly (Flow & FlowEvaluation)[] {
    const hasAnswer = grown.some(showsAnswer);
    const returnedAt = maxOf(grown.filter(isReturn).map(({ lastAt }) => lastAt));
    // Process the opening packets first, because the other packets belong to the flow that they open.
    const inOrder = [
      ...grown.filter(({ kind }) => kind === "opening"),
      ...grown.filter(({ kind }) => kind !== "opening"),
    ];
    return inOrder.map((counter) => {
      const { protocol, port, packets, bytes, firstAt, lastAt } = counter;
      const factor = factorOf(counter, weight);
      const amount = { packets: Math.round(factor * packets), bytes: Math.round(factor * bytes) };
      return {
        ...this.#beginningOf(counter, { hasReturn: returnedAt >= lastAt - inexactMs, hasServer, hasAnswer }, past),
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

  /** Returns the ends and the verdict of the flow to which the counted packets belong. */
  #beginningOf(
    counted: CountedFlow,
    { hasReturn, hasServer, hasAnswer }: Evidence,
    past: Past,
  ): ResolvedFlowEnds & FlowEvaluation {
    const { kind, family, protocol, lastAt } = counted;
    const { from, to } = past.ends(counted, lastAt);
    const passed = this.#passed.get(textOfKey(counted));
    const earlier = passed?.from.id === from.id && passed?.to.id === to.id ? passed : undefined;
    // In the bridge, a flow's first datagram looks like later ones, so only a reply shows that it is established.
    const isEstablished =
      kind !== "opening" && (hasReturn || (kind === "sent" && (family === "inet" || protocol === IPPROTO_TCP)));
    if (isEstablished && earlier !== undefined) return earlier;
    const decided = past.verdict(counted, { from, to }, lastAt);
    // An allowlist denies a connection with a reset, which looks like that of a closed port.
    const isOwnReset = decided.reason === "egress_label" && !hasAnswer;
    const mayBeOfEarlier = earlier !== undefined && decided.verdict === "denied";
    const hasPassed = !isOwnReset && ((isEstablished && hasServer) || (hasReturn && !mayBeOfEarlier));
    // The reply may belong to the earlier connection, or to a new one that the other host has failed to deny.
    if (decided.needsSilence && hasReturn && !hasPassed && !isOwnReset) return { from, to, ...unenforced };
    if (decided.verdict !== "allowed" && !hasPassed) return { from, to, ...decided };
    // A flow that passed against the verdict is allowed. Either it is older than the denying rules, or the host at the
    // other end does not have these rules yet.
    const policies = decided.verdict === "denied" ? [] : decided.policies;
    const beginning = { from, to, verdict: "allowed", policies } as const;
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

/** Returns the number of real packets that each counted packet represents, given the sampling factor `weight`. */
function factorOf(counted: CountedFlow, weight: number): number {
  // Packets without ports are always counted, even between the samples, so they are not scaled.
  if (isPortless(counted.kind)) return 1;
  // While sampling, ignore the packets in the spare (overflow) sets, because the scaled sample already includes them.
  return isSpare(counted) && weight > 1 ? 0 : weight;
}

/** Whether the counter shows that the server has answered. The resets that a closed TCP port returns are no answer. */
function showsAnswer(counted: CountedFlow): boolean {
  const { kind, family, protocol, server, packets, bytes } = counted;
  // Tracked TCP packets are of the kind `sent` only in the state "established", which requires a reply from the server.
  if (kind === "sent") return family === "inet" && protocol === IPPROTO_TCP;
  if (kind !== "returned" || protocol !== IPPROTO_TCP) return isReturn(counted);
  return !resetBytes[server.includes(":") ? 6 : 4].includes(bytes / packets);
}

function merged(before: Flow | undefined, flow: Flow): Flow {
  if (before === undefined) return flow;
  const [older, newer] = before.lastAt > flow.lastAt ? [flow, before] : [before, flow];
  return {
    // A reading may fall between a packet and its answer, so an unknown verdict does not replace a known one.
    ...(newer.verdict === "unknown" ? older : newer),
    lastAt: newer.lastAt,
    answered: before.answered || flow.answered,
    out: sumOf(before.out, flow.out),
    in: sumOf(before.in, flow.in),
    firstAt: Math.min(before.firstAt, flow.firstAt),
  };
}

function sumOf(a: Amount, b: Amount): Amount {
  return { packets: a.packets + b.packets, bytes: a.bytes + b.bytes };
}

/**
 * Returns a flow's key in the table of the last hour. Each replica and each address gets a separate row, with two
 * exceptions: all addresses of a DNS name share a row, and so do all clients from the internet, in both IP families.
 */
function nameOf(flow: Flow): string {
  const { from, to, verdict, reason, policies } = flow;
  const addresses = to.type === "name" || from.address === null ? [] : [from.address, to.address];
  return [connectionKeyOf(flow), from.name, to.name, ...addresses, verdict === "denied" && reason, ...policies].join(
    " ",
  );
}
