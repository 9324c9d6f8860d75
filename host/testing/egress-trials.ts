/** Trials for the rules of Docker's bridge for egress interfaces, and for held ports (egress-rules.ts). */
import { isDeepStrictEqual } from "node:util";
import { sleeveMark } from "../devices/bridge.ts";
import { egressBridge } from "../devices/network-devices.ts";
import type { Element } from "../nftables/rules.ts";
import { egressFrames, egressPackets, type GuardedEgressPorts, heldPortsTable } from "../spoofing/egress-rules.ts";
import type { SourceLists } from "../spoofing/source-rules.ts";
import { spoofTables } from "../spoofing/spoof-rules.ts";
import { ipOptions, unlistedOptions } from "./header-trials.ts";
import {
  droppedWith,
  everyOf,
  type Layout,
  type Packet,
  packetBench,
  replyTo,
  type SetUp,
  trials,
} from "./packet-bench.ts";

/** `web` and `db` are egress interfaces. `swarm` and `other` belong to foreign containers. `loose` has lost its bridge. */
const [web, db, loose, swarm, other] = ["vethweb", "vethdb", "vethloose", "vethswarm", "vethother"];
/** The bench numbers the MACs in the order of the layout's links. */
const ours = [web, db, loose].map((port, index) => ({
  port,
  mac: `02:00:00:00:01:0${index}`,
  addresses: [`172.18.0.${index + 2}`, `fd18::${index + 2}`],
}));
const ports: GuardedEgressPorts = { ours, foreign: [swarm, other] };

/** Packets from this port get the mark of a container that another CNI plugin has connected. */
const delegated = 1004;
const sources: SourceLists = {
  mesh: [
    { from: "10.32.0.0", to: "10.39.255.255" },
    { from: "fd00::", to: "fd00::ffff:ffff" },
  ],
  receivers: [],
  elsewhere: [],
  own: [],
  internet: [],
  routed: [],
  published: [],
};

/** The host has learned the MAC of `swarm` for the addresses of `loose`. */
const layoutWith = (filtersBridges: boolean): Layout => ({
  links: {
    [web]: { bridge: egressBridge, machines: ["172.18.0.2", "fd18::2"] },
    [db]: { bridge: egressBridge, machines: ["172.18.0.3", "fd18::3"] },
    [loose]: {},
    [swarm]: { bridge: egressBridge, machines: ["172.18.0.9", "fd18::9", "172.18.0.4", "fd18::4"] },
    [other]: { bridge: egressBridge, machines: ["172.18.0.10", "fd18::10"] },
    vethcache: { bridge: "docker0" },
    vethqueue: { bridge: "docker0" },
    vethpod: {},
    "weave-tap": { bridge: "weave", machines: ["10.32.0.9", "fd00::9"] },
    eth0: { machines: ["192.168.5.254", "fd05::fe"] },
  },
  addresses: {
    weave: ["10.32.255.1/16", "fd00::1/96"],
    [egressBridge]: ["172.18.0.1/16", "fd18::1/64"],
    eth0: ["192.168.5.2/24", "fd05::2/64"],
  },
  script: `for port in ${web} ${db} ${swarm} ${other}; do echo link set dev $port learning off; done | bridge -batch -
    sysctl -qw net.bridge.bridge-nf-call-iptables=${Number(filtersBridges)} net.bridge.bridge-nf-call-ip6tables=${Number(filtersBridges)} \\
      net.ipv4.conf.${egressBridge}.send_redirects=0 net.ipv4.conf.all.send_redirects=0
    nft 'table inet docker { chain published { type nat hook prerouting priority -100
      udp dport 8080 dnat ip to 172.18.0.3; udp dport 8080 dnat ip6 to fd18::3; }
      chain marks { type filter hook prerouting priority -150; udp sport ${delegated} meta mark set ${sleeveMark}; }; }'`,
});

const identities: Readonly<Record<string, readonly Element[]>> = {
  macs: ours.map(({ port, mac }) => ({ key: [port, mac] })),
  addresses4: ours.map(({ port, addresses }) => ({ key: [port, addresses[0] as string] })),
  addresses6: ours.map(({ port, addresses }) => ({ key: [port, addresses[1] as string] })),
};

/** `at`: the address with this last part on the bridge. `outside`, `own`: a machine behind `eth0`, and the host's address there. `member`: a container on another host. */
function trialsIn(at: (last: number) => string, outside: string, own: string, member: string) {
  const call: Packet = { from: web, source: at(2), target: outside };
  const visit: Packet = { from: "eth0", source: outside, target: own, port: 8080 };
  const ofSwarm: Packet = { from: swarm, nextHop: other, source: at(9), target: at(10) };
  return [
    ...trials(
      `${at(2)} calls`,
      call,
      "eth0",
      [{ target: at(1) }, "host"],
      ...droppedWith(
        { source: at(3) },
        { source: at(7) },
        { mac: db },
        { target: at(3) },
        { target: at(9) },
        { from: swarm },
        { from: "eth0" },
      ),
    ),
    ...(outside.includes(":")
      ? []
      : trials(
          `${at(2)} sends a Router Alert`,
          { ...call, options: ipOptions.routerAlert },
          "eth0",
          ...droppedWith(...unlistedOptions),
        )),
    ...trials(`${at(2)} gets a reply`, { ...replyTo(call, "eth0"), after: [call] }, web, ...droppedWith({ after: [] })),
    ...trials(`a visitor of ${at(3)}`, visit, `${db} to ${at(3)}`),
    ...trials(
      `a visitor poses as ${member}`,
      { ...visit, source: member },
      "dropped",
      [{ from: "weave-tap" }, `${db} to ${at(3)}`],
      [{ sourcePort: delegated }, `${db} to ${at(3)}`],
    ),
    ...trials(
      `${at(2)} calls a neighbour's published port`,
      { ...call, target: own, port: 8080 },
      `${db} from ${at(1)} to ${at(3)}`,
    ),
    ...trials(
      `${at(9)} calls a neighbour`,
      ofSwarm,
      other,
      ...droppedWith({ source: at(2) }, { mac: web }, { nextHop: web }, { hasVlanTag: true }, { etherType: 0x88b7 }),
    ),
    ...trials(
      `${at(9)} has the host route a packet`,
      { ...ofSwarm, nextHop: "host" },
      other,
      ...droppedWith({ target: at(2) }),
    ),
    ...trials(
      `the host calls ${at(9)}`,
      { from: "host", source: at(1), target: at(9) },
      swarm,
      [{ target: at(2) }, web],
      ...droppedWith({ target: at(4) }),
    ),
    ...trials(`the host uses ${at(2)} itself`, { from: "host", source: at(2), target: own }, "host"),
    ...trials(
      `a port without its bridge calls ${own}`,
      { from: loose, source: outside, target: own },
      "dropped",
      [{ from: "eth0" }, "host"],
      [{ from: "vethpod" }, "host"],
    ),
  ];
}

const arp: Packet = { from: swarm, nextHop: other, source: "172.18.0.9", target: "172.18.0.10", protocol: "arp" };
const advertisement: Packet = {
  ...arp,
  source: "fd18::9",
  target: "fd18::10",
  protocol: "icmp",
  type: 136,
  subject: "fd18::2",
};
const egressTrials = [
  ...trialsIn((last) => `172.18.0.${last}`, "192.168.5.254", "192.168.5.2", "10.32.0.9"),
  ...trialsIn((last) => `fd18::${last}`, "fd05::fe", "fd05::2", "fd00::9"),
  ...trials(
    "ARP of a foreign container",
    arp,
    other,
    ...droppedWith({ source: "172.18.0.2" }, { arpMac: web }, { nextHop: web }),
  ),
  ...trials(
    "a foreign container broadcasts",
    { from: swarm, nextHop: "all", source: "172.18.0.9", target: "255.255.255.255" },
    everyOf("host", other),
  ),
  ...trials(
    "an egress interface broadcasts",
    { from: web, nextHop: "all", source: "172.18.0.2", target: "255.255.255.255" },
    "host",
  ),
  ...trials("ARP of an egress interface", { ...arp, from: web, source: "172.18.0.2" }, "dropped"),
  ...trials(
    "ARP on another bridge",
    { ...arp, from: "vethcache", nextHop: "vethqueue", source: "172.18.0.2" },
    "vethqueue",
  ),
  ...trials(
    "a foreign container advertises our address",
    advertisement,
    "dropped",
    [{ subject: "fd18::9" }, other],
    [{ type: 135 }, other],
  ),
];

const frames = egressFrames(ports, "checked");
const ownRules = [
  ...frames.between,
  ...[frames, egressPackets(ports)].flatMap(({ arriving, chains }) => [
    ...arriving,
    ...chains.flatMap(({ rules }) => rules),
  ]),
];

function egressSetUp(filtersBridges: boolean): SetUp {
  const tables = spoofTables((set) => identities[set] ?? [], ports, sources);
  return {
    name: `egress interfaces, br_netfilter ${filtersBridges ? "on" : "off"}`,
    tables,
    isFiltered: (rule) => ownRules.some((own) => isDeepStrictEqual(own, rule)),
    trials: egressTrials,
    open: () => packetBench(layoutWith(filtersBridges), tables),
  };
}

/** `hasExpired`: the router has not renewed the hold. */
function heldSetUp(hasExpired: boolean): SetUp {
  const links = Object.fromEntries(
    ["vethknown", "vethnew", "vethweplweb", "tap"].map((port) => [port, { bridge: egressBridge }]),
  );
  const table = heldPortsTable(["vethknown"], 0);
  // The real hold would end during a slow run.
  const sets = (table.sets ?? []).map((set) =>
    set.name === "held" ? { ...set, elements: hasExpired ? [] : set.elements?.map(({ key }) => ({ key })) } : set,
  );
  const frame: Packet = { from: "tap", nextHop: "vethknown", source: "172.18.0.9", target: "172.18.0.10" };
  return {
    name: hasExpired ? "a hold that has expired" : "held ports",
    tables: [table],
    trials: trials(
      "a frame for a known port",
      frame,
      "vethknown",
      [{ from: "vethweplweb" }, "vethknown"],
      [{ nextHop: "vethweplweb" }, "vethweplweb"],
      [{ from: "vethnew" }, hasExpired ? "vethknown" : "dropped"],
      [{ nextHop: "vethnew" }, hasExpired ? "vethnew" : "dropped"],
    ).concat(trials("a frame from a known port", { ...frame, from: "vethknown", nextHop: "tap" }, "tap")),
    open: () => packetBench({ links, addresses: {}, script: "" }, [{ ...table, sets }]),
  };
}

export const egressSetUps: readonly SetUp[] = [
  egressSetUp(true),
  egressSetUp(false),
  heldSetUp(false),
  heldSetUp(true),
];
