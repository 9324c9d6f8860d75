/** Trials for the frames that cross a LAN port (lan-rules.ts). They leave out the hellos, which open and close the port. */
import { derivedMac } from "../../../base/derived-mac.ts";
import { linkLocalOfMac } from "../../../base/ipv6.ts";
import { linkLocalAddress, priorityFor, sleeveMark } from "../../../host/devices/bridge.ts";
import type { Element } from "../../../host/nftables/rules.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  packetBench,
  type SetUp,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { type LanFilter, lanRules } from "../lan-rules.ts";

const [lan, tap] = ["lan0", "tap"];
const ipv6Prefix = Buffer.from("fd0000770000000000000000", "hex");
const bridgeMac = "02:00:00:00:09:09";
const containerMac = derivedMac(ipv6Prefix, 0x0a200002);
/** The type and code of ICMP's echo request stand where UDP has this source port. */
const tunnelPort = 2048;
/** Packets from this port pass only with the priority that keeps a LAN's frames off the fast path. */
const needsSleeve = 1004;
const filter: LanFilter = {
  range: { address: 0x0a200000, prefixLength: 13 },
  ipv6Prefix,
  meshMacs: [bridgeMac],
  sharesDhcp: false,
  tunnelEnds: ["192.168.5.2", "2001:db8::2"].map((host) => ({ host, port: tunnelPort })),
};

const layout: Layout = {
  links: { [lan]: { bridge: "weave" }, [tap]: { bridge: "weave" } },
  addresses: {},
  script: `bridge link set dev ${lan} learning off; bridge link set dev ${tap} learning off
    sysctl -qw net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0
    nft 'table bridge steering { chain leaving { type filter hook postrouting priority 0
      udp sport ${needsSleeve} meta priority != ${priorityFor(sleeveMark)} drop; }; }'`,
};

const ofDevice: Packet = { from: lan, nextHop: tap, source: "192.168.5.9", target: "192.168.5.10" };
const ipv6 = { source: "2001:db8::9", target: "2001:db8::10" };
const meshIpv6 = ["fd00:77::a20:2", linkLocalOfMac(containerMac), "::ffff:10.32.0.2"];

/** Trials of the frames that must not cross a LAN port in either direction. */
function localTrials(from: string, to: string, sharesDhcp: boolean) {
  const frame: Packet = { ...ofDevice, from, nextHop: to };
  const ifShared = sharesDhcp ? to : "dropped";
  const linkLocal = droppedWith({ source: linkLocalAddress }, { target: linkLocalAddress });
  const tunnelTrials = (packet: Packet, end: string) => [
    ...trials(
      `to the tunnel's end ${end} by ${from}`,
      { ...packet, target: end, port: tunnelPort, type: 8 },
      "dropped",
      [{ protocol: "tcp" }, "dropped"],
      [{ protocol: "icmp" }, to],
      [{ port: tunnelPort + 1 }, to],
      [{ target: packet.target }, to],
    ),
    ...trials(
      `from the tunnel's end ${end} by ${from}`,
      { ...packet, source: end, sourcePort: tunnelPort, type: 8 },
      "dropped",
      [{ protocol: "tcp" }, "dropped"],
      [{ protocol: "icmp" }, to],
      [{ sourcePort: tunnelPort + 1 }, to],
      [{ source: packet.source }, to],
    ),
  ];
  return [
    ...trials(
      `a frame by ${from}`,
      frame,
      to,
      ...linkLocal,
      ...droppedWith(...[0x8100, 0x88a8, 0x9100, 0x88b5, 0x88b6].map((etherType) => ({ etherType }))),
      ...droppedWith({ hasVlanTag: true }, { nextHop: "01:80:c2:00:00:00" }),
      [{ etherType: 0x88b7 }, to],
      [{ nextHop: "01:80:c2:00:00:10" }, to],
      ...[67, 68, 546, 547].map((port) => [{ port }, ifShared] as const),
    ),
    ...trials(`ARP by ${from}`, { ...frame, protocol: "arp" }, to, ...linkLocal),
    ...trials(`a router solicitation by ${from}`, { ...frame, ...ipv6, protocol: "icmp", type: 133 }, to, [
      { type: 134 },
      ifShared,
    ]),
    ...tunnelTrials(frame, "192.168.5.2"),
    ...tunnelTrials({ ...frame, ...ipv6 }, "2001:db8::2"),
  ];
}

function deviceTrials(sharesDhcp: boolean) {
  const icmp6: Packet = { ...ofDevice, ...ipv6, protocol: "icmp" };
  const igmp: Packet = { ...ofDevice, nextHop: "group", target: "239.1.1.1", protocol: "igmp", subject: "239.1.1.1" };
  const leaving: Packet = { ...ofDevice, from: tap, nextHop: lan, mac: "new" };
  const ofContainers: readonly Partial<Packet>[] = [
    { source: "10.32.0.2" },
    { source: "10.32.0.2", protocol: "arp" },
    ...meshIpv6.map((source) => ({ ...ipv6, source })),
  ];
  return [
    ...(["udp", "arp"] as const).flatMap((protocol) =>
      trials(
        `a device sends ${protocol}`,
        { ...ofDevice, protocol },
        tap,
        ...droppedWith({ source: "10.32.0.0" }, { source: "10.39.255.255" }, { mac: bridgeMac }, { mac: containerMac }),
        [{ source: "10.31.255.255" }, tap],
        [{ source: "10.40.0.0" }, tap],
        [{ mac: derivedMac(ipv6Prefix, 0x0a280000) }, tap],
      ),
    ),
    ...trials("a device's frame avoids the fast path", { ...ofDevice, sourcePort: needsSleeve }, tap),
    ...trials(
      "a device has the MAC of a device in another LAN",
      { ...ofDevice, mac: "new", after: [leaving] },
      tap,
      ...droppedWith(...ofContainers.map((change) => ({ after: [{ ...leaving, ...change }] }))),
    ),
    ...trials(
      "a device without an address asks DHCP",
      { ...ofDevice, source: "0.0.0.0", port: 67 },
      sharesDhcp ? tap : "dropped",
      ...droppedWith({ port: 53 }),
    ),
    ...trials(
      "a device sends IPv6",
      { ...ofDevice, ...ipv6 },
      tap,
      ...droppedWith(...meshIpv6.map((source) => ({ source }))),
      [{ protocol: "tcp" }, tap],
      [{ isFragmented: true }, tap],
    ),
    ...trials(
      "a device advertises itself",
      { ...icmp6, type: 136, subject: ipv6.source },
      tap,
      ...droppedWith(...meshIpv6.map((subject) => ({ subject })), { type: 130 }),
    ),
    ...trials(
      "a device hides a query",
      { ...icmp6, type: 130, hasHopByHop: true, isAuthenticated: true },
      "dropped",
      [{ isAuthenticated: false }, "dropped"],
      [{ hasHopByHop: false }, tap],
    ),
    ...trials("a device reports an IPv6 group", { ...icmp6, type: 143, hasHopByHop: true }, tap),
    ...trials(
      "a device reports a group",
      { ...igmp, type: 0x16 },
      tap,
      ...droppedWith({ type: 0x11 }, { nextHop: tap }),
    ),
    ...trials(
      "a general query",
      { ...igmp, nextHop: tap, type: 0x11, subject: "0.0.0.0" },
      tap,
      ...droppedWith({ subject: "239.1.1.1" }, { type: 0x16 }),
    ),
  ];
}

function setUp(name: string, sharesDhcp: boolean, isOpen: boolean): SetUp {
  const table = lanRules(lan, 0, { ...filter, sharesDhcp });
  const ofHellos = table.chains.flatMap((chain) => (chain.name.startsWith("hello_") ? chain.rules : []));
  const whileOpen = [
    ...localTrials(lan, tap, sharesDhcp),
    ...localTrials(tap, lan, sharesDhcp),
    ...deviceTrials(sharesDhcp),
  ];
  const whileClosed = [
    ...trials("a frame from the LAN", ofDevice, "dropped"),
    ...trials("a frame for the LAN", { ...ofDevice, from: tap, nextHop: lan }, "dropped"),
  ];
  // With a lease, a hello from the LAN does not close the port.
  const role: Readonly<Record<string, readonly Element[]>> = isOpen
    ? { open: [{ key: lan }], leased: [{ key: lan, timeoutMs: 3_600_000 }] }
    : {};
  const sets = (table.sets ?? []).map((set) => ({ ...set, elements: role[set.name] ?? set.elements }));
  return {
    name,
    tables: [table],
    isFiltered: (rule) => !ofHellos.includes(rule),
    trials: isOpen ? whileOpen : whileClosed,
    open: () => packetBench(layout, [{ ...table, sets }]),
  };
}

export const lanSetUps: readonly SetUp[] = [
  setUp("a port that stands by", false, false),
  setUp("a port that forwards", false, true),
  setUp("a port that shares DHCP", true, true),
];
