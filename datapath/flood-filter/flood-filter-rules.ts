/**
 * The nftables rules of the flood filter (docs/design/datapath.md#the-flood-filter). A packet to one of weave's ports
 * is from a *stranger* unless it carries the index of one of this host's sessions (in the sleeve, weave's UDP tunnel),
 * or comes from a peer's address (for control connections and VXLAN).
 *
 * - The stage `input_limit` sees only packets that are delivered to this host. When strangers send too much, it adds
 *   the destination address to the set `flooded`.
 * - The stage `flood_limit` runs before connection tracking and routing. It rate-limits strangers' packets to a flooded
 *   address. It exists only during a flood, to save CPU time: with br_netfilter each packet of a container would pass
 *   it three times.
 *
 * So nothing is dropped without a flood, and packets that the host only forwards to another address are never dropped.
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
/** The names of the filter's nftables counters. `excess` counts strangers' packets above the rate `budgets.flood`. */
export const floodCounters = { dropped: dropCounter("flood"), excess: "excess" } as const;

export interface FloodPorts {
  /** The port number of the control connections (TCP) and of the sleeve (UDP). */
  readonly control: number;
  /** The UDP port of VXLAN. Undefined if weave does not use it, so that it may belong to another program. */
  readonly vxlan: number | undefined;
}

/** The senders that are not strangers. */
export interface Known {
  /**
   * The local indexes of this host's sessions and probes. They are random, so forging a peer's address is not enough:
   * an attacker must also see the peer's packets.
   */
  readonly sessions: ReadonlySet<number>;
  /** The peers' underlay addresses. */
  readonly peers: ReadonlySet<string>;
}

/** The rate limits for strangers' packets, in packets a second. */
export const budgets = {
  /** More than this from all strangers together is a flood. */
  flood: { packets: 1_000, burst: 2_000 },
  /** The UDP limit for all strangers together. It leaves room for a new session that the filter does not know. */
  udp: { packets: 500, burst: 1_000 },
  /**
   * The TCP limit. Senders are grouped by the last byte of their address, and each group has one limit for SYNs and one
   * for other segments. So a joining host shares its limit with few other senders.
   */
  tcp: { packets: 50, burst: 50 },
} as const satisfies Record<string, Limit>;

/**
 * The lease of the rules: they stop dropping this long after the router last wrote them, because their list of peers
 * becomes outdated while no router runs.
 */
export const floodFilterLeaseMs = 90_000;
const floodedMs = 10_000;

const sessions: NamedSet = { name: "sessions", key: "session_index" };
const leasedPorts: NamedSet = {
  name: "leased_ports",
  key: "inet_service",
  flags: ["timeout"],
  timeoutMs: floodFilterLeaseMs,
};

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
/** Matches the destination port. Rules test it first, because it is the cheapest test. */
const isPort = (port: number) => match("th dport", "==", port);
const numbersOf = ({ control, vxlan }: FloodPorts) => (vxlan === undefined ? [control] : [vxlan, control]);

/**
 * Returns the rules that send strangers' packets to `chain`. The rules for VXLAN and for the UDP tunnel come first,
 * because these carry the containers' traffic.
 */
function strangersTo(chain: string, { control, vxlan }: FloodPorts): readonly Rule[] {
  const acceptPeers = (port: number) =>
    families.map(({ ip, peers }) => [isPort(port), match(`${ip} saddr`, "==", set(peers.name)), accept]);
  return [
    ...(vxlan === undefined ? [] : [...acceptPeers(vxlan), [isPort(vxlan), isUdp, goto(chain)]]),
    [isPort(control), isUdp, match("@th,96,32", "==", set(sessions.name)), accept],
    [isPort(control), isUdp, goto(chain)],
    ...acceptPeers(control),
    // Accept loopback: a reverse proxy on this host forwards members and strangers alike, so the filter cannot tell
    // them apart. The router itself limits each client of the proxy.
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
    families.map((sets) => [update(sets[kind].name, `${sets.ip} saddr & last byte`, over(budgets.tcp)), ...dropped]);
  return [
    [isUdp, over(budgets.udp), ...dropped],
    [isUdp, accept],
    ...bySource("syns").map((rule) => [isSyn, ...rule]),
    [isSyn, accept],
    ...bySource("segments"),
  ];
}

/** The chains for each pair of ports and mode. The reconciler skips chains that are the same objects as before. */
const builtChains = new Map<string, TableSpec["chains"]>();

function buildChains(ports: FloodPorts, isDropping: boolean): TableSpec["chains"] {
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
  return isDropping ? [...detecting, ...dropping] : detecting;
}

/**
 * Returns the filter's nftables rules. They only detect floods, unless `isDropping` adds the stage `flood_limit`.
 * A new `revision` renews their lease.
 */
export function floodRules(ports: FloodPorts, known: Known, isDropping: boolean, revision = 0): TableSpec {
  const peersOf = (family: IpFamily) => [...known.peers].filter((address) => familyOf(address) === family);
  return {
    ...floodTable,
    counters: Object.values(floodCounters),
    sets: [
      { ...setOf(leasedPorts, numbersOf(ports)), revision },
      setOf(sessions, known.sessions),
      ...families.flatMap((sets) => [setOf(sets.peers, peersOf(sets.family)), sets.flooded, sets.syns, sets.segments]),
    ],
    chains: builtChains.getOrInsertComputed(`${numbersOf(ports).join()} ${isDropping}`, () =>
      buildChains(ports, isDropping),
    ),
  };
}
