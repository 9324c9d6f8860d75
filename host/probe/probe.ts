/**
 * Sends real packets through this host's kernel, and reports which rule drops them (decision 0083).
 *
 * Temporary tables switch tracing on for the probes before all other chains, and discard them after all other chains. The tables and
 * the TAP device for arriving packets belong to descriptors, so the kernel removes them when this process ends. Before
 * Linux 5.12 tables have no owner, and the next probes remove those of a killed process.
 */
import { randomBytes, randomInt } from "node:crypto";
import { close, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { familyOf } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../addon.ts";
import { openInjector } from "../bpf.ts";
import { hostError } from "../error.ts";
import { missingOptions } from "../kernel/missing-options.ts";
import { removeTable } from "../kernel/tables.ts";
import { getLink } from "../netlink/link.ts";
import { describeErrno } from "../netlink/socket.ts";
import { commit, commitOwned } from "../nftables/kernel.ts";
import { listTables } from "../nftables/listing.ts";
import { assign, discard, jump, match, type Rule, transportHas } from "../nftables/rules.ts";
import { Transaction } from "../nftables/transaction.ts";
import { echoTypes, ethernetFrame, ipPacket, type Packet, protocolNumber, tokenOffset } from "./packet.ts";
import { type RulePlace, type TraceStep, takeSteps } from "./trace.ts";

export interface Probe extends Pick<Packet, "protocol" | "from" | "to" | "port"> {
  /** By default the host sends the packet. With `netns`, the container with this network namespace does. */
  readonly origin?: { readonly netns: string } | Arrival;
  /** By default an unused one, so that the packet begins a new connection. Not with `isDelivered`. */
  readonly sourcePort?: number | undefined;
  /** The packet goes on to its receiver, and the answer is traced and discarded instead. */
  readonly isDelivered?: boolean;
  /** Only for UDP with `isDelivered`. */
  readonly payload?: Buffer;
}

/** The packet arrives at an interface of this host, such as `eth0` or a container's port. */
interface Arrival {
  readonly device: string;
  readonly fromMac?: string;
  /** By default the interface's own. */
  readonly toMac?: string;
}

type HookName = "prerouting" | "input" | "forward" | "output" | "postrouting";

export type Fate =
  /** No rule of this host drops it. */
  | { readonly kind: "passed" }
  | { readonly kind: "dropped"; readonly by: RulePlace }
  /**
   * It vanished without a verdict of nftables. At a hook, iptables-legacy dropped it. `routing`: the kernel had no route or port for
   * it, or refused its source. `start`: it reached no rule of this host.
   */
  | { readonly kind: "lost"; readonly at: HookName | "routing" | "start" };

export interface ProbeResult {
  readonly fate: Fate;
  /** Undefined: this host saw no answer. A TCP reset is an answer too. */
  readonly answer?: Fate | undefined;
}

/** Bytes at an offset from the start of the transport header. */
type Signature = readonly (readonly [offset: number, bytes: readonly number[]])[];

/** A probe or its answer, and the kernel's reports about it. */
interface Watched {
  readonly signature: Signature;
  readonly rule: Rule;
  readonly isDiscarded: boolean;
  readonly steps: TraceStep[];
}

/** Locally administered. */
export const probeMac = "02:00:00:00:67:83";
/** Above the ports that Linux gives to clients. */
const sourcePorts = { first: 61_000, count: 4_500 };
/** `last` comes before connection tracking stores a connection. */
const priorities = { first: -0x7fff_fff0, last: 0x7fff_fff0 };
/** Not `weave_`: the router manages those tables. */
const tablePrefix = "probe_of_weave_";
/** A table's name has the time of its creation. No probe lasts this long. */
const abandonedAfterMs = 60_000;
const pollMs = 10;

/**
 * Sends the probes in order, and returns each with its result. It waits for `patienceMs` only if a packet is lost or unanswered.
 * It needs root.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NFTABLES_REFUSED
 */
export async function sendProbes<One extends Probe>(
  probes: readonly One[],
  patienceMs: Millis = 1_000,
): Promise<readonly (One & ProbeResult)[]> {
  if (probes.length === 0) return [];
  const start = randomInt(sourcePorts.count);
  const flights = probes.map((probe, at) => flightOf(probe, sourcePorts.first + ((start + at) % sourcePorts.count)));
  const watched = flights.flatMap(({ sent, answer }) => (answer === undefined ? [sent] : [sent, answer]));
  const table = `${tablePrefix}${Date.now()}_${randomBytes(4).toString("hex")}`;

  await using held = new AsyncDisposableStack();
  const collect = collector(hold(held, loadAddon().openTrace(), "trace packets"), watched);
  for (const family of ["inet", "bridge"] as const) held.defer(await startTracing(family, table, watched));
  let injector: number | undefined;
  for (const { probe, packet } of flights) {
    const { origin = { netns: "" } } = probe;
    // The trace shows a failure to send, and has the better reason.
    if ("netns" in origin) loadAddon().sendPacket(origin.netns, ipPacket(packet));
    else {
      injector ??= hold(held, openInjector(), "create a TAP device with a BPF program for test packets");
      await inject(injector, packet, origin);
    }
    collect();
  }
  for (const deadline = performance.now() + patienceMs; ; await sleep(pollMs)) {
    collect();
    const results = flights.map((flight) => ({ ...flight.probe, ...resultOf(flight, table) }));
    if (results.every(isFinal) || performance.now() > deadline) return results;
  }
}

function hold(held: AsyncDisposableStack, descriptor: number, purpose: string): number {
  if (descriptor >= 0) return held.adopt(descriptor, () => close(descriptor, () => {}));
  const { name, text } = describeErrno(-descriptor);
  throw hostError("HOST_REQUIREMENT_MISSING", `cannot ${purpose}: ${text}`, { errno: name });
}

interface Flight<One extends Probe = Probe> {
  readonly probe: One;
  readonly packet: Packet;
  readonly sent: Watched;
  readonly answer?: Watched;
}

function flightOf<One extends Probe>(probe: One, freePort: number): Flight<One> {
  const packet: Packet = { ...probe, sourcePort: probe.sourcePort ?? freePort, token: randomBytes(4) };
  const watch = (signature: Signature, isDiscarded: boolean, ...more: Rule): Watched => {
    const fields = signature.map(([offset, bytes]) => transportHas(offset, bytes));
    const rule = [match("meta l4proto", "==", protocolNumber(packet)), ...fields, ...more];
    return { signature, rule, isDiscarded, steps: [] };
  };
  const token = [tokenOffset, [...(probe.payload ?? packet.token).subarray(0, 4)]] as const;
  if (!probe.isDelivered) return { probe, packet, sent: watch([token], true) };
  if (probe.protocol === "icmp") {
    const { request, reply } = echoTypes(probe.to);
    return { probe, packet, sent: watch([[0, [request]], token], false), answer: watch([[0, [reply]], token], true) };
  }
  const port = [packet.sourcePort >> 8, packet.sourcePort & 0xff];
  const fromReceiver = match(familyOf(probe.to) === "IPv4" ? "ip saddr" : "ip6 saddr", "==", probe.to);
  const sent = watch(probe.payload === undefined ? [token] : [[0, port], token], false);
  return { probe, packet, sent, answer: watch([[2, port]], true, fromReceiver) };
}

/** Returns a function that removes the table. */
async function startTracing(
  family: "inet" | "bridge",
  name: string,
  watched: readonly Watched[],
): Promise<() => void | Promise<void>> {
  try {
    return await commitOwned(tracing(family, name, watched, true), "");
  } catch (error) {
    if ((await missingOptions(["ownedTables"])).length === 0) throw error;
  }
  for (const table of await listTables()) {
    const ageMs = Date.now() - Number.parseInt(table.name.slice(tablePrefix.length), 10);
    if (table.name.startsWith(tablePrefix) && ageMs > abandonedAfterMs) await removeTable(table);
  }
  await commit(tracing(family, name, watched, false));
  return () => removeTable({ family, name });
}

/** An empty chain shows in the trace how far a packet came. */
function tracing(family: "inet" | "bridge", table: string, watched: readonly Watched[], isOwned: boolean): Transaction {
  const to = new Transaction({ family, name: table });
  to.addTable(isOwned);
  to.addChain("mark");
  to.addChain("discard");
  for (const { rule, isDiscarded } of watched) {
    to.addRule("mark", [...rule, assign("meta nftrace", 1)]);
    if (isDiscarded) to.addRule("discard", [...rule, discard]);
  }
  const chain = (name: string, hook: HookName, priority: number, target?: string) => {
    to.addChain(name, { type: "filter", hook, priority });
    if (target !== undefined) to.addRule(name, [jump(target)]);
  };
  for (const hook of ["prerouting", "output"] as const) chain(hook, hook, priorities.first, "mark");
  for (const hook of ["input", "forward", "postrouting"] as const) chain(hook, hook, priorities.first);
  chain("routing", "prerouting", priorities.last);
  chain("end_out", "postrouting", priorities.last, "discard");
  // After the input of a bridge, the rules for IP follow.
  if (family === "inet") chain("end_in", "input", priorities.last, "discard");
  return to;
}

async function inject(injector: number, packet: Packet, { device, fromMac, toMac }: Arrival): Promise<void> {
  const link = await getLink(device);
  if (link === undefined) return;
  const index = Buffer.alloc(4);
  index.writeUInt32BE(link.index);
  const frame = ethernetFrame(packet, fromMac ?? probeMac, toMac ?? (link.isEthernet ? link.mac : probeMac));
  writeSync(injector, Buffer.concat([frame, index]));
}

/** Returns a function that adds the waiting steps to their packets. Other programs may trace packets too. */
function collector(socket: number, watched: readonly Watched[]): () => void {
  const byId = new Map<number, Watched | undefined>();
  const find = (transport: Buffer) =>
    watched.find(({ signature }) =>
      signature.every(([offset, bytes]) => bytes.every((byte, at) => transport[offset + at] === byte)),
    );
  return () => {
    for (const step of takeSteps(socket)) {
      if (step.transport !== undefined) byId.set(step.id, find(step.transport));
      byId.get(step.id)?.steps.push(step);
    }
  };
}

function resultOf({ sent, answer }: Flight, table: string): ProbeResult {
  const fate = fateOf(sent.steps, table);
  if (answer?.steps[0] === undefined) return { fate };
  return { fate, answer: fateOf(answer.steps, table) };
}

function fateOf(steps: readonly TraceStep[], ownTable: string): Fate {
  const isOwn = ({ table }: TraceStep) => table.name === ownTable;
  const isEnd = (step: TraceStep) => isOwn(step) && step.chain.startsWith("end_");
  // A bridge may send copies to several ports, and one that passes is enough. After other ends a delivered packet meets more rules.
  if (steps.some((step) => isEnd(step) && step.table.family === "bridge")) return { kind: "passed" };
  const dropping = steps.findLast((step) => step.drops && !isOwn(step));
  if (dropping !== undefined) {
    const { table, chain, handle } = dropping;
    return { kind: "dropped", by: { table, chain, handle } };
  }
  if (steps.some(isEnd)) return { kind: "passed" };
  const last = steps.findLast((step) => isOwn(step) && step.chain !== "mark");
  return { kind: "lost", at: (last?.chain as HookName | "routing" | undefined) ?? "start" };
}

function isFinal({ isDelivered, fate, answer }: Probe & ProbeResult): boolean {
  if (fate.kind !== "passed") return fate.kind === "dropped";
  return !isDelivered || (answer !== undefined && answer.kind !== "lost");
}
