/**
 * The rules for Docker's bridge `docker_gwbridge`, on which each container of ours has a port, its *egress interface* (decision 0118). They are part
 * of the anti-spoofing tables (spoof-rules.ts). An egress interface leads to the host and nowhere else. *Foreign* ports belong to other containers,
 * such as Swarm's. Only known ports are restricted: an address in these sets may be another container's by now, if no router runs.
 */
import { familyOf, type IpFamily } from "../base/ip.ts";
import { type EgressInterface, namePrefix } from "./attachment.ts";
import { type ChainSpec, type SetSpec, sectionOf, setOf, stageChains, type TableSpec } from "./kernel/state.ts";
import { egressBridge } from "./network-devices.ts";
import { accept, drop, goto, masquerade, match, type NamedSet, type Rule, set } from "./nftables/rules.ts";

export interface EgressPorts {
  readonly ours: readonly EgressInterface[];
  readonly foreign: readonly string[];
}

/** The part of a section. `arriving` belongs to its source check. */
interface Part {
  readonly sets: readonly SetSpec[];
  readonly chains: readonly ChainSpec[];
  readonly arriving: readonly Rule[];
}

interface FramePart extends Part {
  /** For frames from port to port. */
  readonly between: readonly Rule[];
  /** For frames to the host with the source 0.0.0.0. */
  readonly unaddressed: readonly Rule[];
}

const nothing: FramePart = { sets: [], chains: [], arriving: [], between: [], unaddressed: [] };
/**
 * Other traffic of the host is looked up in these sets, and the kernel uses a faster hash table for a set that has a size. A bridge
 * has at most 1,023 ports.
 */
const size = 4_096;
const ports: NamedSet = { name: "egress_ports", key: "ifname", size };
const foreignPorts: NamedSet = { name: "foreign", key: "ifname" };
const macs: NamedSet = { name: "egress_macs", key: "ether_addr" };
const addresses = {
  IPv4: { name: "egress_addresses4", key: "ipv4_addr", size },
  IPv6: { name: "egress_addresses6", key: "ipv6_addr", size },
} as const satisfies Record<IpFamily, NamedSet>;
const [ours4, ours6] = [set(addresses.IPv4.name), set(addresses.IPv6.name)];

function commonSets(ours: readonly EgressInterface[]): readonly SetSpec[] {
  const all = Object.groupBy(
    ours.flatMap((one) => one.addresses),
    familyOf,
  );
  return [
    setOf(
      ports,
      ours.map(({ port }) => port),
    ),
    setOf(addresses.IPv4, all.IPv4 ?? []),
    setOf(addresses.IPv6, all.IPv6 ?? []),
  ];
}

/** For the family `bridge`. `checked`: the chain that lets a port send only with its own addresses. */
export function egressFrames({ ours, foreign }: EgressPorts, checked: string): FramePart {
  if (ours.length === 0) return nothing;
  const forged = [
    match("ether saddr", "==", set(macs.name)),
    match("arp saddr ether", "==", set(macs.name)),
    match("arp saddr ip", "==", ours4),
    match("ip saddr", "==", ours4),
    match("ip6 saddr", "==", ours6),
    // A VLAN tag would hide the addresses.
    match("ether type", "!=", ["ip", "ip6", "arp"]),
  ];
  const isNotForHost = match("meta pkttype", "!=", "host");
  const toForeign = match("oifname", "==", set(foreignPorts.name));
  // The host may have learned a forged MAC while there were no rules.
  const misled = [match("ip daddr", "==", ours4), match("ip6 daddr", "==", ours6)];
  const chains: readonly ChainSpec[] = [
    { name: "egress", rules: [[match("meta pkttype", "==", "other"), drop("isolated")], [goto(checked)]] },
    {
      name: "foreign",
      rules: [
        ...forged.map((claim) => [claim, drop("spoofed")]),
        [match("icmpv6 type", "==", "nd-neighbor-advert"), match("@th,64,128", "==", ours6), drop("forged_source")],
      ],
    },
    ...stageChains({
      frame_from_host:
        foreign.length === 0 ? [] : misled.map((destination) => [toForeign, destination, drop("misaddressed")]),
    }),
  ];
  const macsOfOurs = ours.map(({ mac }) => mac);
  return {
    sets: [...commonSets(ours), setOf(foreignPorts, foreign), setOf(macs, macsOfOurs)],
    chains,
    arriving: [
      [match("iifname", "==", set(ports.name)), goto("egress")],
      ...(foreign.length === 0 ? [] : [[match("iifname", "==", set(foreignPorts.name)), goto("foreign")]]),
    ],
    // A frame that was for the host is on its way to a published port: br_netfilter bridges it after the translation.
    between: [
      // The chain `egress` has dropped unicast. So the unicast of other bridges needs no look-up here.
      [match("meta pkttype", "!=", "other"), match("iifname", "==", set(ports.name)), isNotForHost, drop("isolated")],
      [match("oifname", "==", set(ports.name)), isNotForHost, drop("isolated")],
    ],
    unaddressed: [[match("iifname", "==", set(ports.name)), drop("local_only")]],
  };
}

/** For the family `inet`. The rules of `arriving` come before connection tracking. */
export function egressPackets({ ours }: EgressPorts): Part {
  if (ours.length === 0) return nothing;
  const forwarded: readonly Rule[] = [
    [match("oifname", "!=", egressBridge), accept],
    [match("ct state", "==", ["established", "related"]), accept],
    // To a published port.
    [match("ct status", "==", "dnat"), accept],
    ...[match("ip daddr", "==", ours4), match("ip6 daddr", "==", ours6)].map((destination) => [
      destination,
      drop("isolated"),
    ]),
    ...[match("ip saddr", "==", ours4), match("ip6 saddr", "==", ours6)].map((source) => [source, drop("isolated")]),
  ];
  // Without docker-proxy a neighbour's connection to a published port keeps its source, and the answer could not be bridged to that.
  const toNeighbour = [match("ip saddr", "==", ours4), match("ip6 saddr", "==", ours6)].map((source) => [
    match("oifname", "==", egressBridge),
    source,
    masquerade(),
  ]);
  const fromElsewhere = match("iifname", "!=", egressBridge);
  return {
    sets: commonSets(ours),
    chains: stageChains({ forward_isolation: forwarded, snat_routes: toNeighbour }),
    arriving: [
      [match("iifname", "==", "veth*"), match("iifname", "==", set(ports.name)), drop("misaddressed")],
      ...[match("ip saddr", "==", ours4), match("ip6 saddr", "==", ours6)].map((source) => [
        source,
        fromElsewhere,
        drop("forged_source"),
      ]),
    ],
  };
}

/** A router that ends while it holds ports must not hold them for ever. */
const holdMs = 30_000;
const frameKinds = ["host", "broadcast", "multicast", "other"];

/**
 * Holds each veth port that is not in `known`. The rules cannot ask for a port's bridge without a further option of the kernel, so
 * the router lists new ports of other bridges at once. Write it again at least every 10 seconds. `known` undefined: it holds none.
 * `isLasting`: the hold outlives the router, because the awaited container must never get a port without rules.
 */
export function heldPortsTable(known: readonly string[] | undefined, nowMs: number, isLasting = false): TableSpec {
  const held: NamedSet = { name: "held", key: "pkt_type", flags: ["timeout"] };
  const isHeld = (port: "iifname" | "oifname"): Rule => [
    match(port, "==", "veth*"),
    match(port, "!=", `${namePrefix}*`),
    match(port, "!=", set("known")),
    match("meta pkttype", "==", set(held.name)),
    drop("labels_unknown"),
  ];
  const chains = stageChains({ frame_hold: [isHeld("iifname")], frame_delivery: [isHeld("oifname")] });
  return {
    ...sectionOf("bridge", "held"),
    sets: [
      setOf({ name: "known", key: "ifname" }, known ?? []),
      { ...held, elements: frameKinds.map((key) => ({ key, ...(!isLasting && { timeoutMs: holdMs }) })) },
    ],
    chains: known === undefined ? [] : chains,
    revision: Math.floor((3 * nowMs) / holdMs),
  };
}
