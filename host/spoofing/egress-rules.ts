/**
 * The rules for Docker's bridge `docker_gwbridge`, on which each Docker container of a weave network has its *egress
 * interface* (features/docker/README.md#the-egress-interface). The rules are part of the anti-spoofing tables
 * (spoof-rules.ts). On this bridge, an egress interface may exchange frames only with the host. *Foreign* ports belong
 * to other containers, such as Swarm's. The rules restrict only the ports that the router knows. While no router runs,
 * the sets are not updated, and Docker may give an address that they list to another container.
 */
import { familyOf, type IpFamily } from "../../base/ip.ts";
import { type EgressInterface, namePrefix } from "../containers/attachment.ts";
import { egressBridge } from "../devices/network-devices.ts";
import { type ChainSpec, type SetSpec, sectionOf, setOf, stageChains, type TableSpec } from "../kernel/state.ts";
import { accept, drop, goto, masquerade, match, type NamedSet, type Rule, set } from "../nftables/rules.ts";
import { outsidersAsMeshRules } from "./source-rules.ts";

export interface GuardedEgressPorts {
  readonly ours: readonly EgressInterface[];
  readonly foreign: readonly string[];
}

/** The additions to an anti-spoofing section. The rules in `arriving` go into the section's source check. */
interface Part {
  readonly sets: readonly SetSpec[];
  readonly chains: readonly ChainSpec[];
  readonly arriving: readonly Rule[];
}

interface FramePart extends Part {
  /** The rules for frames that are bridged from one port to another. */
  readonly between: readonly Rule[];
  /** The rules for frames to the host that have the source address 0.0.0.0. */
  readonly unaddressed: readonly Rule[];
}

const nothing: FramePart = { sets: [], chains: [], arriving: [], between: [], unaddressed: [] };
/**
 * The declared size of the nftables sets. The host's other traffic is looked up in them too, and the kernel uses a
 * faster hash table for a set with a declared size. A bridge has at most 1,023 ports.
 */
const size = 4_096;
const ports: NamedSet = { name: "egress_ports", key: "ifname", size };
const foreignPorts: NamedSet = { name: "foreign", key: "ifname" };
const macs: NamedSet = { name: "egress_macs", key: "ether_addr" };
const addresses = {
  IPv4: { name: "egress_addresses4", key: "ipv4_addr", size },
  IPv6: { name: "egress_addresses6", key: "ipv6_addr", size },
} as const satisfies Record<IpFamily, NamedSet>;
const ours4 = set(addresses.IPv4.name);
const ours6 = set(addresses.IPv6.name);

function commonSets(ours: readonly EgressInterface[]): readonly SetSpec[] {
  const all = Object.groupBy(
    ours.flatMap((egress) => egress.addresses),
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

/** Returns the rules for the family `bridge`. `checked` names the chain that checks a port's source addresses. */
export function egressFrames({ ours, foreign }: GuardedEgressPorts, checked: string): FramePart {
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
  // Packets for weave's containers must not leave by another container's port. That could happen if the host learned a
  // forged MAC at a time when these rules were missing.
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
    // Frames with the packet type `host` are exempt: they go to a published port, and br_netfilter bridges them after
    // DNAT.
    between: [
      // The chain `egress` has already dropped unicast between ports. So test the packet type first, which spares the
      // unicast frames of other bridges the set lookup.
      [match("meta pkttype", "!=", "other"), match("iifname", "==", set(ports.name)), isNotForHost, drop("isolated")],
      [match("oifname", "==", set(ports.name)), isNotForHost, drop("isolated")],
    ],
    unaddressed: [[match("iifname", "==", set(ports.name)), drop("local_only")]],
  };
}

/** Returns the rules for the family `inet`. The rules in `arriving` run before connection tracking. */
export function egressPackets({ ours }: GuardedEgressPorts): Part {
  if (ours.length === 0) return nothing;
  const forwarded: readonly Rule[] = [
    [match("oifname", "!=", egressBridge), accept],
    [match("ct state", "==", ["established", "related"]), accept],
    ...outsidersAsMeshRules,
    // Accept connections to a published port.
    [match("ct status", "==", "dnat"), accept],
    ...[match("ip daddr", "==", ours4), match("ip6 daddr", "==", ours6)].map((destination) => [
      destination,
      drop("isolated"),
    ]),
    ...[match("ip saddr", "==", ours4), match("ip6 saddr", "==", ours6)].map((source) => [source, drop("isolated")]),
  ];
  // Masquerade connections to a published port of another container on the bridge. Without docker-proxy they would keep
  // their source address. The server would then reply directly across the bridge, where frames between containers are
  // dropped.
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

/** The block on unknown ports expires after this time, so that it does not last forever if the router exits. */
const holdMs = 30_000;
const frameKinds = ["host", "broadcast", "multicast", "other"];

/**
 * Returns the rules that block ("hold") every veth port that is not in `known`. A rule cannot match a port's bridge
 * without an additional kernel option, so the router adds new ports of other bridges to `known` at once. Write the
 * table again at least every 10 seconds, or the block expires.
 * @param known the ports that may pass. If undefined, no port is blocked
 * @param isLasting the block does not expire, even if the router exits. It is set while the router expects a container
 * that may have an allowlist, whose port must never work without its rules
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
