/** Trials for the anti-spoofing rules (spoof-rules.ts). source-trials.ts has those of the source check in the same tables. */
import { parseAddressWithPrefix } from "../../base/address.ts";
import { linkLocalAddress, priorityFor, sleeveMark, uTurnPriority } from "../devices/bridge.ts";
import { egressBridge } from "../devices/network-devices.ts";
import { spoofTables } from "../spoofing/spoof-rules.ts";
import { headerTrials, ipOptions, sourceRoute6, unlistedOptions } from "./header-trials.ts";
import { droppedWith, everyOf, type Layout, type Packet, packetBench, type SetUp, trials } from "./packet-bench.ts";
import { isSourceRule } from "./source-trials.ts";

const [tap, vxlan, lan] = ["weave-tap", "weave-vxlan", "lan0"];
/** `web` has one address of each family. `vm` may also use a network of each. `loose` has lost its bridge. */
const [web, vm, loose] = ["vethweplweb", "vethweplvm", "vethweplloose"];
const stranger = "02:00:00:00:09:09";
/** Packets from this port get the priority of those that a node has translated (u-turn-rules.ts). */
const turnedBack = 1002;
/** A second address of `web`. The host has no route to it by the bridge. */
const unroutable = "192.168.11.9";
const lldp = "01:80:c2:00:00:0e";

const layoutWith = (filtersBridges: boolean): Layout => ({
  links: {
    [tap]: { bridge: "weave", machines: ["10.32.0.9"] },
    [vxlan]: { bridge: "weave" },
    [lan]: { bridge: "weave" },
    [web]: { bridge: "weave", machines: ["10.32.0.2"] },
    [vm]: { bridge: "weave" },
    [loose]: {},
    vethforeign: { bridge: egressBridge },
    vethdb: { bridge: "docker0" },
    vnet0: { bridge: "virbr0" },
    vnet1: { bridge: "virbr0" },
    "weave-rt-ipip": {},
    weavenet0007: {},
    podman0: {},
    eth0: { machines: ["192.168.5.254"] },
  },
  addresses: {
    weave: ["10.32.255.1/16", `${linkLocalAddress}/32`],
    [egressBridge]: ["172.18.0.1/16"],
    docker0: ["172.17.0.1/16"],
    eth0: ["192.168.5.2/24"],
  },
  // Without learning, a forged MAC that a mutant lets pass does not change later trials.
  script: `for port in ${tap} ${vxlan} ${lan} ${web} ${vm}; do echo link set dev $port learning off; done | bridge -batch -
    bridge link set dev ${web} hairpin on; ip route add default via 192.168.5.254
    nft 'table netdev node { chain arriving { type filter hook ingress device ${tap} priority 0
      udp sport ${turnedBack} meta priority set ${uTurnPriority}; }; }
    table netdev lan { chain arriving { type filter hook ingress device ${lan} priority 0; meta priority set ${priorityFor(sleeveMark)}; }; }'
    sysctl -qw net.ipv4.conf.all.route_localnet=1 net.bridge.bridge-nf-call-iptables=${Number(filtersBridges)} \\
      net.bridge.bridge-nf-call-ip6tables=${Number(filtersBridges)}`,
});

async function benchWith(filtersBridges: boolean) {
  const bench = await packetBench(layoutWith(filtersBridges));
  try {
    const allow = (port: string, ipv4: readonly string[], ipv6: string, allowed: readonly string[]) => {
      const addresses = ipv4.flatMap((text) => parseAddressWithPrefix(text) ?? []);
      return bench.host.spoofing.allowPort(port, { mac: bench.macOf(port), addresses, ipv6: [ipv6], allowed });
    };
    const mesh = [{ from: "10.32.0.0", to: "10.39.255.255" }];
    await Promise.all([
      allow(web, ["10.32.0.2/16", `${unroutable}/24`], "fd00::2", []),
      allow(vm, ["10.32.0.4/16"], "fd00::4", ["192.168.7.0/24", "169.254.0.0/16", "fd07::/64"]),
      bench.host.spoofing.guardSources({
        mesh,
        receivers: mesh,
        elsewhere: [],
        own: [],
        internet: [],
        routed: [],
        published: [],
      }),
    ]);
    await bench.host.kernel.gate.open();
    return bench;
  } catch (error) {
    await bench[Symbol.asyncDispose]();
    throw error;
  }
}

/** A source that a port may use. `others`: it may use none of these. The last one belongs to the other port. */
interface Sender {
  readonly from: string;
  readonly source: string;
  readonly others: readonly string[];
}

const senders4: readonly Sender[] = [
  { from: web, source: "10.32.0.2", others: ["10.32.0.3", linkLocalAddress, "192.168.7.9", "10.32.0.4"] },
  { from: vm, source: "192.168.7.9", others: ["192.168.6.255", "192.168.8.0", "10.32.0.2"] },
];
const senders6: readonly Sender[] = [
  { from: web, source: "fd00::2", others: ["fd00::3", "fe80::9", "fd07::9", "fd00::4"] },
  { from: vm, source: "fd07::9", others: ["fd07:0:0:1::", "fd00::2"] },
];

/** What holds in both families. `errorTypes`, `echoType`: of ICMP. */
function sentTrials({ from, source, others }: Sender, target: string, errorTypes: readonly number[], echoType: number) {
  const sent: Packet = { from, nextHop: tap, source, target };
  const received = (address: string): Packet => ({ from: tap, source: target, target: address });
  const forgeries = droppedWith(...others.map((other) => ({ source: other })), { mac: stranger }, { mac: tap });
  return [
    ...(["udp", "tcp", "icmp"] as const).flatMap((protocol) =>
      trials(
        `${source} sends ${protocol}`,
        { ...sent, protocol, type: echoType },
        tap,
        ...forgeries,
        ...droppedWith({ hasVlanTag: true }, { etherType: 0x88b7 }),
        [{ isFragmented: true }, tap],
      ),
    ),
    ...errorTypes.flatMap((type) =>
      trials(
        `${source} sends the error ${type}`,
        { ...sent, protocol: "icmp", type, quotes: received(source) },
        tap,
        ...droppedWith(...others.map((other) => ({ quotes: received(other) }))),
      ),
    ),
  ];
}

function sent4Trials(sender: Sender) {
  const { from, source, others } = sender;
  const sent: Packet = { from, nextHop: tap, source, target: "10.32.0.9" };
  const wrongMacs = droppedWith({ mac: stranger }, { arpMac: stranger });
  const floods = [tap, vxlan, lan];
  return [
    ...sentTrials(sender, sent.target, [3, 4, 5, 11, 12], 8),
    ...trials(
      `${source} sends ARP`,
      { ...sent, protocol: "arp" },
      tap,
      ...wrongMacs,
      ...droppedWith(...others.map((other) => ({ source: other })), { etherType: 0x88b7 }),
    ),
    ...trials(
      `${source} asks by ARP for its own address`,
      { ...sent, protocol: "arp", target: source },
      tap,
      ...droppedWith({ source: others[0] as string }),
    ),
    ...trials(
      `a probe for ${source}`,
      { ...sent, protocol: "arp", source: "0.0.0.0", target: source },
      tap,
      ...wrongMacs,
      ...droppedWith(...others.map((target) => ({ target })), { etherType: 0x88b7 }),
    ),
    // Some kernels read ports from the data of a later fragment.
    ...trials(
      `${source} sends a fragment that resembles DHCP`,
      { ...sent, isFragmented: true, payload: "00430044" },
      tap,
    ),
    ...trials(
      `${source} answers DHCP`,
      { ...sent, port: 68 },
      "dropped",
      [{ port: 69 }, tap],
      [{ quotes: { ...sent, target: source } }, "dropped"],
      [{ protocol: "tcp" }, tap],
      [{ isFragmented: true }, `last fragment at ${tap}`],
      [{ target: "192.168.7.10" }, from === vm ? tap : "dropped"],
    ),
    ...trials(
      `${source} reports a group`,
      { ...sent, nextHop: "group", target: "239.1.1.2", protocol: "igmp", type: 0x16 },
      everyOf(...floods, from === vm ? web : vm),
      [{ options: ipOptions.routerAlert }, everyOf(...floods, from === vm ? web : vm)],
      ...droppedWith({ type: 0x11 }, { nextHop: tap }, { nextHop: "all" }, ...unlistedOptions),
    ),
  ];
}

function sent6Trials(sender: Sender) {
  const { from, source, others } = sender;
  const sent: Packet = { from, nextHop: tap, source, target: "fd00::9" };
  const icmp: Packet = { ...sent, protocol: "icmp" };
  const otherSubjects = droppedWith(...others.map((subject) => ({ subject })));
  const toOwnNetwork = [{ target: "fd07::10" }, from === vm ? tap : "dropped"] as const;
  const error: Packet = { ...icmp, type: 1, quotes: { ...sent, target: source } };
  return [
    ...sentTrials(sender, sent.target, [1, 2, 3, 4], 128),
    ...trials(
      `${source} advertises itself`,
      { ...icmp, type: 136, subject: source },
      tap,
      ...otherSubjects,
      ...droppedWith({ type: 134 }, { type: 137 }, { type: 1 }, { type: 130 }),
    ),
    ...trials(`${source} sends an error`, error, tap, ...droppedWith({ type: 134 }, { type: 136 })),
    ...trials(
      `${source} detects duplicates`,
      { ...icmp, source: "::", type: 135, subject: source },
      tap,
      ...otherSubjects,
      ...droppedWith({ type: 136 }, { source: others[0] as string }, { mac: stranger }, { protocol: "udp" }),
      ...[133, 131, 143].map((type) => [{ type }, tap] as const),
    ),
    ...[134, 137].flatMap((type) =>
      trials(`${source} acts as a router by ${type}`, { ...icmp, type }, "dropped", toOwnNetwork),
    ),
    ...trials(
      `${source} advertises another address to its network`,
      { ...icmp, target: "fd07::10", type: 136, subject: "fd00::3" },
      "dropped",
    ),
    ...trials(
      `${source} answers DHCPv6`,
      { ...sent, port: 546 },
      "dropped",
      toOwnNetwork,
      [{ port: 547 }, tap],
      [{ protocol: "tcp" }, tap],
      [{ isFragmented: true }, `last fragment at ${tap}`],
    ),
    ...trials(
      `${source} hides a query`,
      { ...icmp, type: 130, hasHopByHop: true, isAuthenticated: true },
      "dropped",
      [{ isAuthenticated: false }, "dropped"],
      [{ hasHopByHop: false }, tap],
    ),
    ...trials(`${source} reports a group`, { ...icmp, type: 143, hasHopByHop: true }, tap),
  ];
}

function receivedErrorTrials({ from, source, others }: Sender, member: string, errorTypes: readonly number[]) {
  const sentBy = (address: string): Packet => ({ from, source: address, target: member });
  return errorTypes.flatMap((type) =>
    trials(
      `${source} receives the error ${type}`,
      { from: tap, nextHop: from, source: member, target: source, protocol: "icmp", type, quotes: sentBy(source) },
      from,
      ...droppedWith(...others.map((other) => ({ quotes: sentBy(other) }))),
    ),
  );
}

function receivedTrials() {
  const toWeb: Packet = { from: tap, nextHop: web, source: "10.32.0.9", target: "10.32.0.2" };
  const toWeb6: Packet = { ...toWeb, source: "fd00::9", target: "fd00::2" };
  const advertisement: Packet = {
    ...toWeb6,
    nextHop: vm,
    source: "fe80::9",
    target: "ff02::1",
    protocol: "icmp",
    type: 134,
  };
  const flooded: Packet = { from: web, nextHop: "group", source: "10.32.0.2", target: "239.1.1.2" };
  return [
    ...trials(
      "a member calls a container",
      toWeb,
      web,
      ...droppedWith({ nextHop: vm }, { target: "10.32.0.3" }, { target: "192.168.7.9" }, { target: "10.33.255.255" }),
      ...droppedWith({ source: linkLocalAddress }, { hasVlanTag: true }, { etherType: 0x88a8 }, { nextHop: vxlan }),
      ...["239.1.1.2", "255.255.255.255", "10.32.255.255"].map((target) => [{ target }, web] as const),
      [{ protocol: "arp" }, web],
      [{ nextHop: lan }, lan],
      [{ from: lan }, web],
    ),
    ...trials("a frame circles", { ...toWeb, nextHop: vxlan }, "dropped", [{ sourcePort: turnedBack }, vxlan]),
    ...trials(
      "a member calls an allowed network",
      { ...toWeb, nextHop: vm, target: "192.168.7.9" },
      vm,
      ...droppedWith({ target: "192.168.8.9" }),
    ),
    ...trials(
      "a broadcast for an unknown subnet",
      { ...toWeb, nextHop: "all", target: "192.168.9.255" },
      everyOf(lan, vm),
      [{ nextHop: "group" }, lan],
    ),
    ...trials(
      "a member calls by IPv6",
      toWeb6,
      web,
      ...droppedWith({ nextHop: vm }, { target: "fd00::3" }, { target: "fd07::9" }),
      [{ target: "ff02::1" }, web],
    ),
    ...trials(
      "a member calls an allowed IPv6 network",
      { ...toWeb6, nextHop: vm, target: "fd07::9" },
      vm,
      ...droppedWith({ target: "fd08::9" }),
    ),
    ...trials("a router advertises itself", advertisement, vm, ...droppedWith({ nextHop: web }, { source: "fd00::9" })),
    ...[tap, lan].flatMap((from) =>
      trials(`ARP by ${from}`, { ...toWeb, from, protocol: "arp" }, web, ...droppedWith({ source: linkLocalAddress })),
    ),
    ...trials("a port with hairpin floods", flooded, everyOf(tap, vxlan, lan, vm), [{ nextHop: web }, web]),
    ...trials("a member floods with a container's MAC", { ...flooded, from: tap, mac: web }, everyOf(lan, vm, web)),
    ...trials(
      "a container calls its neighbour",
      { ...flooded, nextHop: vm, target: "10.32.0.4" },
      vm,
      ...droppedWith({ target: "10.32.0.5" }),
    ),
  ];
}

function hostTrials(filtersBridges: boolean) {
  const query: Packet = { from: web, source: "10.32.0.2", target: linkLocalAddress, port: 53 };
  const call: Packet = { from: web, source: "10.32.0.2", target: "10.32.255.1" };
  const ofMember: Packet = { ...call, from: tap, source: "10.32.0.9" };
  const fromOutside: Packet = { from: "eth0", source: "192.168.5.254", target: "192.168.5.2" };
  const unaddressed: Packet = { from: lan, nextHop: "all", source: "0.0.0.0", target: "224.0.0.1" };
  const flooded = [tap, vxlan, vm, web];
  return [
    ...[web, "weavenet0007", "vethdb", "vethforeign", "podman0"].flatMap((from) =>
      trials(
        `a query by ${from}`,
        { ...query, from, type: 8 },
        "host",
        [{ protocol: "tcp" }, "host"],
        ...droppedWith({ port: 54 }, { protocol: "icmp" }, { from: tap }, { from: "eth0" }),
      ),
    ),
    ...trials(
      "the host calls its link-local address",
      { ...query, from: "host", source: "10.32.255.1", port: 9 },
      "host",
    ),
    ...trials(
      "a member asks for the host's MAC",
      { ...ofMember, protocol: "arp" },
      "answered",
      ...droppedWith({ target: linkLocalAddress }),
    ),
    ...trials("a container asks for the DNS server's MAC", { ...query, protocol: "arp" }, "answered"),
    ...[call, ofMember].flatMap((packet) =>
      trials(
        `${packet.from} calls the host`,
        packet,
        "host",
        [{ options: ipOptions.routerAlert }, "host"],
        ...droppedWith({ target: "127.0.0.1" }, { nextHop: lldp }, { from: loose }, ...unlistedOptions),
      ),
    ),
    ...trials(
      "another interface calls the host",
      fromOutside,
      "host",
      [{ target: "127.0.0.1" }, "host"],
      [{ nextHop: lldp }, "host"],
      [{ nextHop: "all" }, "host"],
    ),
    ...trials("a tunnel floods", { ...ofMember, from: "weave-rt-ipip", nextHop: "all" }, "host"),
    ...trials("a broadcast without a source", unaddressed, everyOf(...flooded), [
      { source: "10.32.0.9" },
      everyOf("host", ...flooded),
    ]),
    ...trials(
      "a container's sender is checked on the way to the host too",
      call,
      "host",
      ...droppedWith(
        { source: "10.32.0.3" },
        { source: unroutable },
        { mac: stranger },
        { hasVlanTag: true },
        { port: 68 },
      ),
    ),
    ...trials(
      "a container sends the host an error about another container's packet",
      { ...call, protocol: "icmp", type: 3, quotes: { from: "host", source: call.target, target: "10.32.0.4" } },
      "dropped",
    ),
    ...trials(
      "a container that may use link-local addresses sends ARP",
      { from: vm, nextHop: tap, source: "169.254.0.9", target: "10.32.0.9", protocol: "arp" },
      tap,
      ...droppedWith({ source: linkLocalAddress }),
    ),
    ...trials(
      "a virtual machine on another bridge has the DNS server's address",
      { from: "vnet0", nextHop: "vnet1", source: linkLocalAddress, target: "169.254.0.9", protocol: "arp" },
      "vnet1",
    ),
    ...trials(
      "a virtual machine on another bridge asks the host's DHCP server",
      { ...dhcpRequest, from: "vethdb", nextHop: "all" },
      "host",
      [{ from: web }, everyOf(tap, vxlan, lan, vm)],
      [{ from: tap }, everyOf(lan, vm, web)],
    ),
    ...trials(
      "a querier without a source",
      { ...unaddressed, protocol: "igmp", type: 0x11 },
      everyOf("host", ...flooded),
    ),
    ...trials("unicast in a frame for all", { ...call, nextHop: "all" }, everyOf(tap, vxlan, lan, vm)),
    ...trials(
      "the same on Docker's bridge for egress",
      { from: "vethforeign", nextHop: "all", source: "172.18.0.2", target: "172.18.0.1" },
      filtersBridges ? "dropped" : "host",
      [{ target: "172.18.255.255" }, "host"],
      [{ nextHop: "host" }, "host"],
      [{ from: "vethdb" }, "host"],
    ),
  ];
}

function listedHeaderTrials() {
  const between = (from: string, nextHop: string, source: number, target: number) =>
    headerTrials(
      { from, nextHop, source: `10.32.0.${source}`, target: `10.32.0.${target}` },
      { from, nextHop, source: `fd00::${source}`, target: `fd00::${target}` },
      nextHop,
    );
  const foreign = { from: "vnet0", nextHop: "vnet1" };
  return [
    ...between(web, tap, 2, 9),
    ...[tap, vxlan, lan].flatMap((from) => between(from, web, 9, 2)),
    ...trials(
      "a source route on another bridge",
      { ...foreign, source: "192.168.122.2", target: "192.168.122.3", options: ipOptions.sourceRoute },
      "vnet1",
    ),
    ...trials(
      "a routing header on another bridge",
      { ...foreign, source: "fd22::2", target: "fd22::3", extensions: [sourceRoute6] },
      "vnet1",
    ),
  ];
}

const dhcpRequest: Packet = {
  from: web,
  nextHop: tap,
  source: "0.0.0.0",
  target: "255.255.255.255",
  sourcePort: 68,
  port: 67,
};

export const spoofSetUps: readonly SetUp[] = [true, false].map((filtersBridges) => ({
  name: `br_netfilter ${filtersBridges ? "on" : "off"}`,
  tables: spoofTables(() => [], { ours: [], foreign: [] }, undefined),
  isFiltered: (rule) => !isSourceRule(rule),
  trials: [
    ...senders4.flatMap(sent4Trials),
    ...senders6.flatMap(sent6Trials),
    ...trials(
      "a container asks DHCP",
      dhcpRequest,
      tap,
      ...droppedWith({ source: "10.32.0.3" }, { sourcePort: 69 }, { port: 68 }, { protocol: "tcp" }, { mac: stranger }),
      ...droppedWith(...unlistedOptions),
    ),
    ...receivedTrials(),
    ...listedHeaderTrials(),
    ...senders4.flatMap((sender) => receivedErrorTrials(sender, "10.32.0.9", [3, 4, 5, 11, 12])),
    ...senders6.flatMap((sender) => receivedErrorTrials(sender, "fd00::9", [1, 2, 3, 4])),
    ...hostTrials(filtersBridges),
  ],
  open: () => benchWith(filtersBridges),
}));
