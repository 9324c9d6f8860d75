/**
 * The nftables rules of the flood filter (decision 0055). A packet to one of weave's ports is from a *stranger* unless it names
 * one of this host's sessions (the sleeve), or comes from a peer's address (control connections and VXLAN).
 *
 * - The stage `input_limit` sees only packets that are delivered to this host. When strangers send too much, it adds the destination to
 *   `flooded`.
 * - The stage `flood_limit` runs before connection tracking and routing. It gives strangers a budget for a flooded address, and drops the rest.
 *   It exists only during a flood, because with br_netfilter each packet of a container would pass it three times.
 *
 * So nothing is dropped without a flood, and nothing that the host only forwards to another address.
 */

import { familyOf, type IpFamily, ipFamilies } from "../../base/ip.ts";
import { chainsFrom, sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import {
  accept,
  counterNamed,
  drop,
  dropCounter,
  goto,
  type Limit,
  limitPerSecond,
  match,
  type NamedSet,
  type Rule,
  set,
  update,
} from "../../host/nftables/rules.ts";
import { addressType } from "../../host/nftables/types.ts";

export const floodTable = sectionOf("inet", "flood");
/** `excess`: packets beyond `budgets.flood`. */
export const floodCounters = { dropped: dropCounter("flood"), excess: "excess" } as const;

export interface FloodPorts {
  /** TCP of control connections, UDP of the sleeve. */
  readonly control: number;
  /** Undefined where the port may belong to another program. */
  readonly vxlan: number | undefined;
}

/** The senders that are not strangers. */
export interface Known {
  /** Local indexes, also those of probes. They are random, so a stranger that forges a peer's address must also see the peer's packets. */
  readonly sessions: ReadonlySet<number>;
  /** Underlay addresses. */
  readonly peers: ReadonlySet<string>;
}

/** Packets a second. */
export const budgets = {
  /** More than this from all strangers together is a flood. */
  flood: { packets: 1_000, burst: 2_000 },
  /** For all strangers. It lets the first datagrams of a new session pass until the filter knows it. */
  udp: { packets: 500, burst: 1_000 },
  /** For each last byte of the source address, and for SYNs apart from other segments: a joining host shares it with few others. */
  tcp: { packets: 50, burst: 50 },
} as const satisfies Record<string, Limit>;

/** The rules stop dropping this long after the last write: without a router the list of peers becomes outdated. */
export const leaseMs = 90_000;
const floodedMs = 10_000;

const sessions: NamedSet = { name: "sessions", key: "session_index" };
const leasedPorts: NamedSet = { name: "leased_ports", key: "inet_service", flags: ["timeout"], timeoutMs: leaseMs };

function setsOf(family: IpFamily) {
  const named = (name: string) => ({ name: family === "IPv4" ? name : `${name}6`, key: addressType[family] }) as const;
  return {
    peers: named("peers"),
    flooded: { ...named("flooded"), flags: ["dynamic", "timeout"], size: 256, timeoutMs: floodedMs },
    syns: { ...named("syns"), flags: ["dynamic"], size: 256 },
    segments: { ...named("segments"), flags: ["dynamic"], size: 256 },
  } as const satisfies Record<string, NamedSet>;
}

const families = ipFamilies.map(
  (family) => ({ family, ip: family === "IPv4" ? "ip" : "ip6", ...setsOf(family) }) as const,
);
export const floodedSets: readonly NamedSet[] = families.map(({ flooded }) => flooded);

const over = (limit: Limit) => limitPerSecond({ ...limit, isOver: true });
const dropped = [drop("flood")];

const isUdp = match("meta l4proto", "==", "udp");
const isTcp = match("meta l4proto", "==", "tcp");
const isSyn = match("tcp flags", "==", "syn");
/** The first test of a rule, because it is the cheapest. */
const isPort = (port: number) => match("th dport", "==", port);
const numbersOf = ({ control, vxlan }: FloodPorts) => (vxlan === undefined ? [control] : [vxlan, control]);

/** Sends strangers' packets to `chain`. The rules for containers' traffic come first. */
function strangersTo(chain: string, { control, vxlan }: FloodPorts): readonly Rule[] {
  const acceptPeers = (port: number) =>
    families.map(({ ip, peers }) => [isPort(port), match(`${ip} saddr`, "==", set(peers.name)), accept]);
  return [
    ...(vxlan === undefined ? [] : [...acceptPeers(vxlan), [isPort(vxlan), isUdp, goto(chain)]]),
    [isPort(control), isUdp, match("@th,96,32", "==", set(sessions.name)), accept],
    [isPort(control), isUdp, goto(chain)],
    ...acceptPeers(control),
    // A front on this host forwards members and strangers alike. The router limits each of its clients.
    [isPort(control), match("iifname", "==", "lo"), accept],
    [isPort(control), isTcp, goto(chain)],
  ];
}

function detectRules(): readonly Rule[] {
  return families.map(({ family, ip, flooded }) => [
    match("meta nfproto", "==", family.toLowerCase()),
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

/** The whole filter; with `isDropping` also the stage `flood_limit`. */
export function floodRules(ports: FloodPorts, known: Known, isDropping: boolean): TableSpec {
  const toFlooded = (port: number) =>
    families.map(({ ip, flooded }) => [isPort(port), match(`${ip} daddr`, "==", set(flooded.name)), goto("sort")]);
  const detecting = [
    ...chainsFrom({ detect: detectRules() }),
    ...stageChains({ input_limit: strangersTo("detect", ports) }),
  ];
  const dropping = [
    ...chainsFrom({ budget: budgetRules(), sort: strangersTo("budget", ports) }),
    ...stageChains({ flood_limit: numbersOf(ports).flatMap(toFlooded) }),
  ];
  const peersOf = (family: IpFamily) => [...known.peers].filter((address) => familyOf(address) === family);
  return {
    ...floodTable,
    counters: Object.values(floodCounters),
    sets: [
      setOf(leasedPorts, numbersOf(ports)),
      setOf(sessions, known.sessions),
      ...families.flatMap((one) => [setOf(one.peers, peersOf(one.family)), one.flooded, one.syns, one.segments]),
    ],
    chains: isDropping ? [...detecting, ...dropping] : detecting,
  };
}
