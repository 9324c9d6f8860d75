/**
 * Sends real packets through this host's kernel, and reports which rule drops them (docs/design/diagnostics.md#doctor).
 *
 * Temporary tables add chains for the probe packets. One runs before all other chains and switches tracing on; another
 * runs after all other chains and discards the packets.
 *
 * The tables and the TAP device for arriving packets belong to descriptors, so the kernel removes them when this
 * process ends. Before Linux 5.12 a table cannot belong to a socket, so the next run removes the tables that a killed
 * process left behind.
 */
import { randomBytes, randomInt } from "node:crypto";
import { close, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { familyOf } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { openInjector } from "../filter/bpf.ts";
import { missingOptions } from "../kernel/missing-options.ts";
import { removeTable } from "../kernel/tables.ts";
import { getLink } from "../netlink/link.ts";
import { describeErrno } from "../netlink/socket.ts";
import { commit, commitOwned } from "../nftables/kernel.ts";
import { listTables } from "../nftables/listing.ts";
import { assign, discard, jump, match, type Rule, transportHas } from "../nftables/rules.ts";
import { Transaction } from "../nftables/transaction.ts";
import { echoTypes, ethernetFrame, ipPacket, type ProbePacket, probeProtocolNumber, tokenOffset } from "./packet.ts";
import { type RulePlace, type TraceStep, takeSteps } from "./trace.ts";

export interface PacketProbe extends Pick<ProbePacket, "protocol" | "from" | "to" | "port"> {
  /**
   * Where the packet starts: on the host (the default), in the network namespace `netns`, or as a frame that arrives at
   * an interface.
   */
  readonly origin?: { readonly netns: string } | Arrival;
  /** Default: an unused port, so that the packet begins a new connection. Do not set it together with `isDelivered`. */
  readonly sourcePort?: number | undefined;
  /** If true, the probe is not discarded and reaches its receiver. The reply is traced and discarded instead. */
  readonly isDelivered?: boolean;
  /** The datagram's payload. Only for UDP probes with `isDelivered`. */
  readonly payload?: Buffer;
}

/** The packet arrives at an interface of this host, such as `eth0` or a container's port. */
interface Arrival {
  readonly device: string;
  readonly fromMac?: string;
  /** The frame's destination MAC. Default: the MAC of `device`. */
  readonly toMac?: string;
}

type HookName = "prerouting" | "input" | "forward" | "output" | "postrouting";

export type Fate =
  /** No rule of this host dropped the packet. */
  | { readonly kind: "passed" }
  | { readonly kind: "dropped"; readonly by: RulePlace }
  /**
   * The packet vanished without a drop verdict of nftables. If `at` is a hook, iptables-legacy dropped it there.
   * `routing` means that the kernel had no route or bridge port for the packet, or refused its source address.
   * `start` means that the packet reached no rule of this host.
   */
  | { readonly kind: "lost"; readonly at: HookName | "routing" | "start" };

export interface ProbeResult {
  readonly fate: Fate;
  /** What happened to the reply, which may be a TCP reset. Undefined if this host saw no reply. */
  readonly answer?: Fate | undefined;
}

/** Identifies a packet by the bytes that it has at given offsets from the start of its transport header. */
type Signature = readonly (readonly [offset: number, bytes: readonly number[]])[];

/** A probe or its reply, with the rule that selects it for tracing, and the trace steps that the kernel reported. */
interface Watched {
  readonly signature: Signature;
  readonly rule: Rule;
  readonly isDiscarded: boolean;
  readonly steps: TraceStep[];
}

/** The default source MAC of injected frames. It is a locally administered address. */
export const probeMac = "02:00:00:00:67:83";
/** The source ports of probes. They lie above Linux's range of ephemeral ports. */
const sourcePorts = { first: 61_000, count: 4_500 };
/** The hook priorities before and after all other chains. `last` still runs before conntrack confirms a connection. */
const priorities = { first: -0x7fff_fff0, last: 0x7fff_fff0 };
/** The name prefix of the temporary tables. It is not `weave_`, because the router manages tables with that prefix. */
const tablePrefix = "probe_of_weave_";
/** The age at which a temporary table counts as abandoned and is removed. Its name contains its creation time. */
const abandonedAfterMs = 60_000;
const pollMs = 10;

/**
 * Sends the probes in order, and returns each with its result. It waits the full `timeoutMs` only if a packet is lost
 * or unanswered. It requires root.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NFTABLES_REFUSED
 */
export async function sendProbes<Given extends PacketProbe>(
  probes: readonly Given[],
  timeoutMs: Millis = 1_000,
): Promise<readonly (Given & ProbeResult)[]> {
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
    // The result of `sendPacket` is ignored: the trace shows a failure too, and with a more precise reason.
    if ("netns" in origin) loadAddon().sendPacket(origin.netns, ipPacket(packet));
    else {
      injector ??= hold(held, openInjector(), "create a TAP device with a BPF program for test packets");
      await inject(injector, packet, origin);
    }
    collect();
  }
  for (const deadline = performance.now() + timeoutMs; ; await sleep(pollMs)) {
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

interface Flight<Given extends PacketProbe = PacketProbe> {
  readonly probe: Given;
  readonly packet: ProbePacket;
  readonly sent: Watched;
  readonly answer?: Watched;
}

function flightOf<Given extends PacketProbe>(probe: Given, freePort: number): Flight<Given> {
  const packet: ProbePacket = { ...probe, sourcePort: probe.sourcePort ?? freePort, token: randomBytes(4) };
  const watch = (signature: Signature, isDiscarded: boolean, ...more: Rule): Watched => {
    const fields = signature.map(([offset, bytes]) => transportHas(offset, bytes));
    const rule = [match("meta l4proto", "==", probeProtocolNumber(packet)), ...fields, ...more];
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

/** Creates the temporary table that traces the probes. Returns a function that removes the table. */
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

/** Builds the temporary table. It has a base chain at every hook, so the trace shows how far a packet got. */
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
  // Only `inet` discards at input, because a frame that has passed a bridge's input hook still has the IP rules ahead.
  if (family === "inet") chain("end_in", "input", priorities.last, "discard");
  return to;
}

async function inject(injector: number, packet: ProbePacket, { device, fromMac, toMac }: Arrival): Promise<void> {
  const link = await getLink(device);
  if (link === undefined) return;
  const index = Buffer.alloc(4);
  index.writeUInt32BE(link.index);
  const frame = ethernetFrame(packet, fromMac ?? probeMac, toMac ?? (link.isEthernet ? link.mac : probeMac));
  writeSync(injector, Buffer.concat([frame, index]));
}

/**
 * Returns a function that reads the pending trace steps and adds each to its watched packet. It ignores the steps of
 * packets that other programs trace.
 */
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
  // A bridge may flood copies to several ports, so the packet has passed if any copy reaches the bridge's last chain.
  // For `inet`, drops are checked first, because a delivered packet can meet more rules after the last chain.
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

function isFinal({ isDelivered, fate, answer }: PacketProbe & ProbeResult): boolean {
  if (fate.kind !== "passed") return fate.kind === "dropped";
  return !isDelivered || (answer !== undefined && answer.kind !== "lost");
}
