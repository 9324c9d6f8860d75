/**
 * The nftables rules of the flood filter (decision 0055). A packet to one of weave's ports is from a *stranger* unless it names one of
 * this host's sessions (the sleeve), or comes from a peer's address (control connections and VXLAN).
 *
 * - `arriving` sees only what is delivered to this host. When strangers send too much, it adds the destination to `flooded`.
 * - `early` runs before connection tracking and routing. It gives strangers a budget for a flooded address, and drops the rest. It
 *   exists only during a flood, because with br_netfilter each packet of a container would pass it three times.
 *
 * So nothing is dropped without a flood, and nothing that the host only forwards to another address.
 */

import {
  accept,
  counterNamed,
  drop,
  goto,
  type Limit,
  limitPerSecond,
  match,
  type NamedSet,
  type Rule,
  set,
  update,
} from "../../host/nftables/rules.ts";
import { type Hook, type Table, Transaction } from "../../host/nftables/transaction.ts";
import { familyOf, type UnderlayFamily, underlayFamilies } from "../kernel/fast-path-rules.ts";

export const floodTable: Table = { family: "inet", name: "weave_flood" };
/** `excess`: packets beyond `budgets.flood`. */
export const floodCounters = { dropped: "dropped", excess: "excess" } as const;

export interface FloodPorts {
  /** TCP of control connections, UDP of the sleeve. */
  readonly control: number;
  /** Undefined where the port may belong to another program. */
  readonly vxlan: number | undefined;
}

/** The senders that are not strangers. */
export interface Known {
  /** Local indexes. They are random, so a stranger that forges a peer's address must also see the peer's packets. */
  readonly sessions: ReadonlySet<number>;
  /** Underlay addresses. */
  readonly peers: ReadonlySet<string>;
}

/** Packets a second. */
export const budgets = {
  /** More than this from all strangers together is a flood. */
  flood: { packets: 1_000, burst: 2_000 },
  /** For all strangers. It lets the first records of a new session pass until the filter knows it. */
  udp: { packets: 500, burst: 1_000 },
  /** For each last byte of the source address, and for SYNs apart from other segments: a joining host shares it with few others. */
  tcp: { packets: 50, burst: 50 },
} as const satisfies Record<string, Limit>;

/** The rules stop dropping this long after the last write: without a router the list of peers becomes outdated. */
const leaseMs = 90_000;
const floodedMs = 10_000;

const sessions: NamedSet = { name: "sessions", key: "session_index" };
const leasedPorts: NamedSet = { name: "leased_ports", key: "inet_service", flags: ["timeout"], timeoutMs: leaseMs };

function setsOf(family: UnderlayFamily) {
  const named = (name: string) => ({ name: family === "ipv4" ? name : `${name}6`, key: `${family}_addr` }) as const;
  return {
    peers: named("peers"),
    flooded: { ...named("flooded"), flags: ["dynamic", "timeout"], size: 256, timeoutMs: floodedMs },
    syns: { ...named("syns"), flags: ["dynamic"], size: 256 },
    segments: { ...named("segments"), flags: ["dynamic"], size: 256 },
  } as const satisfies Record<string, NamedSet>;
}

const families = underlayFamilies.map(
  (family) => ({ family, ip: family === "ipv4" ? "ip" : "ip6", ...setsOf(family) }) as const,
);
export const floodedSets: readonly NamedSet[] = families.map(({ flooded }) => flooded);

const over = (limit: Limit) => limitPerSecond({ ...limit, isOver: true });
const dropped = [counterNamed(floodCounters.dropped), drop];

const isUdp = match("meta l4proto", "==", "udp");
const isTcp = match("meta l4proto", "==", "tcp");
const isSyn = match("tcp flags", "==", "syn");
/** The first test of a rule, because it is the cheapest. */
const isPort = (port: number) => match("th dport", "==", port);
const numbersOf = ({ control, vxlan }: FloodPorts) => (vxlan === undefined ? [control] : [vxlan, control]);
/** After the reassembly of fragments (-400), before other programs' raw tables and the fast path's guard (-300). */
const hookAt = (hook: Hook["hook"]): Hook => ({ type: "filter", hook, priority: -350 });

/** Sends strangers' packets to `chain`. The rules for containers' traffic come first. */
function strangersTo(chain: string, { control, vxlan }: FloodPorts): readonly Rule[] {
  const acceptPeers = (port: number) =>
    families.map(({ ip, peers }) => [isPort(port), match(`${ip} saddr`, "==", set(peers.name)), accept]);
  return [
    ...(vxlan === undefined ? [] : [...acceptPeers(vxlan), [isPort(vxlan), isUdp, goto(chain)]]),
    [isPort(control), isUdp, match("@th,96,32", "==", set(sessions.name)), accept],
    [isPort(control), isUdp, goto(chain)],
    ...acceptPeers(control),
    [isPort(control), isTcp, goto(chain)],
  ];
}

function detectRules(): readonly Rule[] {
  return families.map(({ family, ip, flooded }) => [
    match("meta nfproto", "==", family),
    match("th dport", "==", set(leasedPorts.name)),
    over(budgets.flood),
    update(flooded.name, `${ip} daddr`),
    counterNamed(floodCounters.excess),
  ]);
}

function budgetRules(): readonly Rule[] {
  const bySource = (kind: "syns" | "segments") =>
    families.map((one) => [update(one[kind].name, `${one.ip} saddr & last byte`, over(budgets.tcp)), ...dropped]);
  return [
    [isUdp, over(budgets.udp), ...dropped],
    [isUdp, accept],
    ...bySource("syns").map((rule) => [isSyn, ...rule]),
    [isSyn, accept],
    ...bySource("segments"),
  ];
}

/** The whole filter; with `isDropping` also the chain `early`. It renews the lease, and keeps counters and flooded addresses. */
export function floodRules(ports: FloodPorts, known: Known, isDropping: boolean): Transaction {
  const rules = new Transaction(floodTable.family, floodTable.name);
  const chain = (name: string, all: readonly Rule[], hook?: Hook) => {
    rules.addChain(name, hook);
    rules.replaceRules(name, all);
  };
  rules.addTable();
  for (const name of Object.values(floodCounters)) rules.addCounter(name);
  for (const { flooded, syns, segments } of families) for (const one of [flooded, syns, segments]) rules.addSet(one);
  for (const one of [leasedPorts, sessions, ...families.map(({ peers }) => peers)]) {
    rules.addSet(one);
    rules.flushSet(one);
  }
  rules.addElements(leasedPorts, elements(numbersOf(ports)));
  change(rules, "addElements", known);
  chain("detect", detectRules());
  chain("arriving", strangersTo("detect", ports), hookAt("input"));
  if (!isDropping) return rules;

  const toFlooded = (port: number) =>
    families.map(({ ip, flooded }) => [isPort(port), match(`${ip} daddr`, "==", set(flooded.name)), goto("sort")]);
  chain("budget", budgetRules());
  chain("sort", strangersTo("budget", ports));
  chain("early", numbersOf(ports).flatMap(toFlooded), hookAt("prerouting"));
  return rules;
}

/** Removes the chain `early`. */
export function droppingEnd(): Transaction {
  const rules = new Transaction(floodTable.family, floodTable.name);
  rules.flushChain("early");
  rules.deleteChain("early");
  return rules;
}

/** From what the table has to what it shall have. */
export function floodChanges(before: Known, now: Known): Transaction {
  const rules = new Transaction(floodTable.family, floodTable.name);
  const without = (one: Known, other: Known) => ({
    sessions: one.sessions.difference(other.sessions),
    peers: one.peers.difference(other.peers),
  });
  change(rules, "deleteElements", without(before, now));
  change(rules, "addElements", without(now, before));
  return rules;
}

function change(rules: Transaction, how: "addElements" | "deleteElements", known: Known): void {
  rules[how](sessions, elements([...known.sessions]));
  for (const family of underlayFamilies)
    rules[how](setsOf(family).peers, elements([...known.peers].filter((address) => familyOf(address) === family)));
}

const elements = (keys: readonly (string | number)[]) => keys.map((key) => ({ key }));
