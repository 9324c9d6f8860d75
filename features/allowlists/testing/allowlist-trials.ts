/** Trials for the host's rules for allowlists (rules.ts), and for those inside a container (containers/allowlist-guards.ts). */
import type { Prefix } from "../../../base/ip.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { egressBridge } from "../../../host/devices/network-devices.ts";
import { dockersResolver } from "../../../host/filter/dns-ports.ts";
import { stageChains, type TableSpec } from "../../../host/kernel/state.ts";
import { match, type Rule, remove } from "../../../host/nftables/rules.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  refusedWith,
  replyTo,
  type SetUp,
  setUpOf,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { interfaceTable, martiansTable, resolverTable } from "../../containers/allowlist-guards.ts";
import { allowlistTables, deniedLabel, ownRules } from "../rules.ts";

/** The prefixes of each family's addresses. The number of a machine ends its address. */
const families = [
  { mesh: "10.32.0.", egress: "172.18.0.", outside: "203.0.113.", lan: "192.168.5.", bits: 24, all: 32 },
  { mesh: "fd00::", egress: "fd18::", outside: "2001:db8::", lan: "fd05::", bits: 64, all: 128 },
] as const;
type Family = (typeof families)[number];
const both = (network: "mesh" | "egress" | "outside" | "lan", ...machines: readonly number[]) =>
  families.flatMap((family) => machines.map((machine) => `${family[network]}${machine}`));
const hostIn = (network: Parameters<typeof both>[0]) => families.map((family) => `${family[network]}1/${family.bits}`);

/** The number of an address of `job` to which the host's route leads elsewhere. */
const unrouted = 20;
/** A packet from this port gives its connection the label that the router sets on denied connections. */
const labelledPort = 777;
const tcpFlags = { ack: 0x10, synAndFin: 0x03 };
/** Conntrack verifies UDP-Lite's checksum without the pseudo header, and would take each such packet for invalid. */
const trackUdpLite = "sysctl -qw net.netfilter.nf_conntrack_checksum=0";

/** `job` is 2, and `other` 3; both have an allowlist, and a row of each has 6. `free` is 4, and has none. */
const layout: Layout = {
  links: {
    job: { bridge: "weave", machines: both("mesh", 2) },
    free: { bridge: "weave", machines: both("mesh", 3, 4, 5, 6) },
    gateway: { bridge: egressBridge, machines: both("egress", 2, 4) },
    eth0: { machines: [...both("outside", 7, 8, 9), ...both("lan", 7, 8, 9)] },
  },
  addresses: {
    weave: [...hostIn("mesh"), `${linkLocalAddress}/32`],
    [egressBridge]: hostIn("egress"),
    eth0: [...hostIn("outside"), ...hostIn("lan")],
  },
  script: `sysctl -qw net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1 net.ipv6.icmp.ratemask=255
    ${trackUdpLite}
    ip route add 10.32.0.${unrouted} via 203.0.113.9; ip route add fd00::${unrouted} via 2001:db8::9
    nft 'table ip docker_dns { chain redirected { type nat hook prerouting priority -100
      ip daddr 192.168.5.7 udp dport 53 dnat to ${linkLocalAddress}; }; }'
    nft 'table inet router { chain denying { type filter hook prerouting priority -150
      th sport ${labelledPort} ct label set ${deniedLabel}; }; }'`,
};

const job = ownRules("job", [
  {
    addresses: [
      ...[...both("outside", 7, 1), ...both("mesh", 4)].map((address) => ({ address })),
      ...both("outside", 8, 1).map((address) => ({ address, port: 80 })),
    ],
    networks: families.flatMap(({ lan, all }) => [
      { network: `${lan}7/${all}` as Prefix },
      { network: `${lan}8/${all}` as Prefix, port: 80 },
    ]),
    unsettled: families.map(({ mesh, bits }) => `${mesh}0/${bits}` as Prefix),
  },
]);
const other = ownRules("other", [{ addresses: [], networks: [] }]);
const [packetTable, frameTable] = allowlistTables([
  { key: "job", ports: ["job"], addresses: [...both("mesh", 2, 6, unrouted), ...both("egress", 2)], ...job },
  { key: "other", ports: [], addresses: both("mesh", 3, 6), ...other },
]) as readonly [TableSpec, TableSpec];

/** The rules remember a first SYN for some seconds. A datagram to this port makes them forget it, so trials are independent. */
const forgettingPort = 55;
const forgetting: readonly Rule[] = [
  [match("udp dport", "==", forgettingPort), remove("attempts4", ["ip saddr", "th sport", "ip daddr"])],
  [match("udp dport", "==", forgettingPort), remove("attempts6", ["ip6 saddr", "th sport", "ip6 daddr"])],
];
const tables = [
  { ...packetTable, chains: [...packetTable.chains, ...stageChains({ source_check: forgetting })] },
  frameTable,
];

function trialsIn({ mesh, egress, outside, lan, bits }: Family) {
  const call: Packet = { from: "job", source: `${mesh}2`, target: `${outside}7`, port: 80 };
  const byEgress: Packet = { ...call, from: "gateway", source: `${egress}2`, target: `${outside}9` };
  const visit: Packet = { from: "eth0", source: `${outside}9`, target: `${mesh}2` };
  const toNeighbour: Packet = { ...call, nextHop: "free", target: `${mesh}5`, protocol: "tcp" };
  const forget: Packet = { ...toNeighbour, protocol: "udp", port: forgettingPort };
  const ping: Packet = {
    from: "host",
    source: `${outside}1`,
    target: "",
    protocol: "icmp",
    type: bits === 24 ? 8 : 128,
  };
  const inPlace = (source: string, fate: string) =>
    trials(`${source} calls what job may`, { ...call, from: "free", source }, fate);
  return [
    ...[outside, lan].flatMap((network) => [
      ...trials(
        `job calls ${network}7`,
        { ...call, target: `${network}7`, type: bits === 24 ? 8 : 128 },
        "eth0",
        [{ port: 81 }, "eth0"],
        [{ protocol: "icmp" }, "eth0"],
        ...refusedWith({ target: `${network}9` }, { target: `${network}1` }),
        ...droppedWith({ source: `${mesh}5` }),
      ),
      ...trials(
        `job calls a port of ${network}8`,
        { ...call, target: `${network}8`, type: bits === 24 ? 8 : 128 },
        "eth0",
        [{ protocol: "tcp" }, "eth0"],
        ...refusedWith({ port: 81 }, { protocol: "udplite" }, { protocol: "icmp" }),
      ),
    ]),
    ...trials(
      `job calls ${mesh}4`,
      { ...call, nextHop: "free", target: `${mesh}4` },
      "free",
      ...refusedWith({ target: `${mesh}5` }),
    ),
    ...trials(
      `job opens a denied connection to ${outside}9`,
      { ...call, target: `${outside}9`, protocol: "tcp" },
      "refused",
      ...droppedWith({ tcpFlags: tcpFlags.ack }, { tcpFlags: tcpFlags.synAndFin }),
    ),
    ...trials(
      `job repeats its SYN to ${mesh}5`,
      { ...toNeighbour, after: [forget, toNeighbour] },
      "refused",
      ...droppedWith(
        { after: [forget] },
        { after: [forget, { ...toNeighbour, sourcePort: 998 }] },
        { after: [forget, { ...toNeighbour, target: `${mesh}3` }] },
      ),
    ),
    ...trials(
      `the host would route its error for ${mesh}${unrouted} elsewhere`,
      { ...call, nextHop: "free", source: `${mesh}${unrouted}`, target: `${mesh}5` },
      "dropped",
    ),
    ...trials(`the host pings ${outside}9`, { ...ping, target: `${outside}9` }, "eth0"),
    ...trials(
      `job calls from ${egress}2`,
      byEgress,
      "refused",
      [{ target: `${outside}7` }, "eth0"],
      [{ source: `${egress}4` }, "eth0"],
    ),
    ...trials(`job calls its host from ${egress}2`, { ...byEgress, target: `${egress}1` }, "refused", [
      { source: `${egress}4` },
      "host",
    ]),
    ...trials(`${mesh}4 calls its host`, { from: "free", source: `${mesh}4`, target: `${mesh}1` }, "host"),
    ...trials(
      `job answers ${outside}9`,
      { ...replyTo(visit, "job"), after: [visit] },
      "eth0",
      ...refusedWith({ after: [] }),
    ),
    ...trials(
      `a machine outside has the address ${egress}2`,
      { from: "eth0", source: `${egress}2`, target: `${mesh}5` },
      "free",
      [{ target: `${lan}1` }, "host"],
    ),
    ...inPlace(`${mesh}3`, "refused"),
    ...inPlace(`${mesh}6`, "dropped"),
    ...inPlace(`${mesh}4`, "eth0"),
  ];
}

/** The trials of established connections that the router has labelled as denied. */
function labelledTrialsIn({ mesh, egress, outside, lan }: Family) {
  const call: Packet = { from: "job", source: `${mesh}2`, target: `${outside}7`, port: 80 };
  return [
    ...[call, { ...call, from: "gateway", source: `${egress}2` }].flatMap((allowed) => {
      const labelled = { ...allowed, sourcePort: labelledPort };
      const reply = { ...replyTo(labelled, "eth0"), after: [labelled] };
      return trials(`a reply to ${allowed.source} after its entry was added back`, reply, allowed.from);
    }),
    ...[`${mesh}2`, `${egress}2`].flatMap((source) => {
      // The connection begins by a path that no list applies to, as if it had been allowed earlier.
      const begun: Packet = { from: "eth0", source, target: `${lan}9`, sourcePort: labelledPort };
      const reply = replyTo(begun, "eth0");
      const next = { ...begun, from: source === `${mesh}2` ? "job" : "gateway" };
      const unlabelled = { ...begun, sourcePort: 999 };
      const opened: Packet = { ...begun, protocol: "tcp", tcpFlags: tcpFlags.ack };
      const segment: Packet = { ...reply, protocol: "tcp", tcpFlags: tcpFlags.ack };
      return [
        ...trials(
          `a reply on another connection of ${source}`,
          { ...replyTo(unlabelled, "eth0"), after: [unlabelled] },
          next.from,
        ),
        ...trials(`a segment on a denied connection of ${source}`, { ...segment, after: [opened] }, "refused"),
        ...trials(`a reply on a denied connection of ${source}`, { ...reply, after: [begun] }, "refused"),
        ...trials(`${source} continues a denied connection`, { ...next, after: [begun, reply] }, "refused"),
      ];
    }),
    ...[`${mesh}5`, `${egress}4`].flatMap((target) =>
      trials(
        `a shared address continues a denied connection to ${target}`,
        { ...call, source: `${mesh}6`, target, sourcePort: labelledPort },
        "dropped",
      ),
    ),
  ];
}

const query: Packet = { from: "job", source: "10.32.0.2", target: linkLocalAddress, port: 53 };
const ofHost: Packet = { from: "host", source: "172.18.0.1", target: "172.18.0.2" };
const solicitation: Packet = {
  from: "job",
  nextHop: "free",
  source: "fd00::2",
  target: "fd00::5",
  protocol: "icmp",
  type: 135,
  subject: "fd00::5",
};
const report: Packet = { ...solicitation, nextHop: "group", target: "ff02::16", type: 143 };
const igmp: Packet = {
  from: "job",
  nextHop: "group",
  source: "10.32.0.2",
  target: "224.0.0.22",
  protocol: "igmp",
  type: 0x22,
};

const onLink = [
  ...trials("job asks the DNS server", query, "host"),
  ...trials("job asks it from Docker's bridge", { ...query, from: "gateway", source: "172.18.0.2" }, "refused"),
  ...trials(
    "the host redirects job's query for a permitted address",
    { ...query, from: "gateway", source: "172.18.0.2", target: "192.168.5.7" },
    "refused",
  ),
  ...trials("job answers its host on Docker's bridge", { ...replyTo(ofHost, "gateway"), after: [ofHost] }, "host"),
  ...trials(
    "the host redirects job's query on weave's bridge",
    { ...query, target: "192.168.5.7" },
    `host to ${linkLocalAddress}`,
  ),
  ...trials(
    "job asks for a MAC",
    { from: "job", nextHop: "all", source: "10.32.0.2", target: "10.32.0.5", protocol: "arp" },
    "free",
  ),
  ...trials(
    "job sends without an address",
    { from: "job", nextHop: "free", source: "0.0.0.0", target: "10.32.0.4", sourcePort: 68, port: 67 },
    "dropped",
  ),
  ...["fd00::2", "fe80::2"].flatMap((source) => [
    ...trials(`${source} solicits a neighbour`, { ...solicitation, source }, "free", [
      { type: 128 },
      source === "fd00::2" ? "refused" : "dropped",
    ]),
    ...trials(`${source} reports a group`, { ...report, source }, "free", ...droppedWith({ type: 128 })),
    ...trials(`${source} reports to a neighbour`, { ...solicitation, source, type: 143 }, "dropped"),
  ]),
  ...trials("job solicits a distant address", { ...solicitation, nextHop: "host", target: "2001:db8::9" }, "dropped"),
  ...["10.32.0.2", "0.0.0.0"].flatMap((source) => [
    ...trials(`${source} joins a group`, { ...igmp, source }, "free", ...droppedWith({ protocol: "udp" })),
    ...trials(
      `${source} sends IGMP to a neighbour`,
      { ...igmp, source, nextHop: "free", target: "10.32.0.5" },
      source === "0.0.0.0" ? "dropped" : "refused",
    ),
  ]),
];

/** The bench's host is the container. */
const container: Layout = {
  links: {
    eth0: { index: 101, machines: [linkLocalAddress, "10.32.0.4"] },
    eth1: { machines: ["172.17.0.1", "fd17::1"] },
    inner: { bridge: "docker0", machines: ["172.29.0.2"] },
  },
  addresses: { eth0: ["10.32.0.2/24"], eth1: ["172.17.0.2/24", "fd17::2/64"], docker0: ["172.29.0.1/24"] },
  script: `${trackUdpLite}; sysctl -qw net.ipv4.conf.all.route_localnet=1; ip route add ${linkLocalAddress} dev eth0`,
};
const toResolver: Packet = { from: "host", source: "127.0.0.1", target: dockersResolver, port: 53 };
const redirected = `eth0 from 10.32.0.2 to ${linkLocalAddress}`;
const nestedQuery: Packet = { from: "inner", source: "172.29.0.2", target: "8.8.8.8", port: 53 };
const inside = [
  ...trials("a packet for a nested container", { from: "host", source: "172.29.0.1", target: "172.29.0.2" }, "inner"),
  ...trials(
    "a nested container's query",
    nestedQuery,
    `eth0 to ${linkLocalAddress}`,
    [{ protocol: "tcp" }, `eth0 to ${linkLocalAddress}`],
    [{ target: "8.8.4.4" }, `eth0 to ${linkLocalAddress}`],
    [{ target: "10.32.0.4" }, "eth0"],
    ...droppedWith({ port: 54 }, { protocol: "udplite" }, { from: "eth1" }, { target: "172.17.0.1" }),
  ),
  ...trials(
    "an announcement on another network",
    { from: "host", source: "fd17::2", target: "fd17::1", protocol: "icmp", type: 136, subject: "fd17::2" },
    "eth1",
    ...droppedWith({ type: 128 }),
  ),
  ...trials(
    "a query for Docker's resolver",
    toResolver,
    redirected,
    [{ protocol: "tcp" }, redirected],
    [{ target: "127.0.0.12" }, "host"],
    ...droppedWith({ port: 40_000 }, { protocol: "udplite" }),
  ),
  ...trials(
    "a packet for its real port",
    { ...toResolver, port: 40_000 },
    "dropped",
    ...droppedWith({ mark: 0x6783 }, { source: "127.0.67.83" }),
  ),
  ...trials("a query from another address", { ...toResolver, source: "172.17.0.2", target: linkLocalAddress }, "eth0"),
  ...trials("a packet from the loopback address", { ...toResolver, target: "10.32.0.4" }, "eth0"),
  ...trials(
    "a neighbour's packet",
    { from: "eth0", source: "10.32.0.4", target: "10.32.0.2" },
    "host",
    ...droppedWith({ target: "127.0.0.1" }, { source: "127.0.0.9" }),
  ),
  ...trials("a packet by another network", { from: "host", source: "172.17.0.2", target: "172.17.0.1" }, "dropped"),
];

export const allowlistSetUps: readonly SetUp[] = [
  {
    ...setUpOf("allowlists", layout, tables, [
      ...families.flatMap(trialsIn),
      ...families.flatMap(labelledTrialsIn),
      ...onLink,
    ]),
    isFiltered: (rule) => !forgetting.includes(rule) && !other.chains.some(({ rules }) => rules.includes(rule)),
  },
  setUpOf("a container with an allowlist", container, [resolverTable, martiansTable, interfaceTable([101])], inside),
];
