/** Trials for the rules of the publishing host (forwarding-rules.ts). */
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import {
  type Layout,
  type Packet,
  packetBench,
  type SetUp,
  type Trial,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { forwardingTable, type PortClients } from "../forwarding-rules.ts";
import { type Publication, parsePorts } from "../ports.ts";

const v4 = {
  own: "198.51.100.1",
  ownInLan: "192.168.5.2",
  ownOnMesh: "10.32.255.1",
  /** `weave expose` masquerades to this address. */
  exposed: "10.32.255.2",
  router: "198.51.100.254",
  neighbour: "192.168.5.50",
  web: "10.32.0.2",
  other: "10.32.0.3",
  client: "203.0.113.9",
  elsewhere: "203.0.113.10",
  /** Public addresses to which the host has a route by the mesh, and by its LAN. */
  behindMesh: "198.18.0.1",
  behindLan: "198.18.0.2",
  /** The host's addresses at which no port is published. */
  unpublished: [linkLocalAddress, "127.0.0.1"],
  /** The address of the host or of a container, on the container bridge with this index. */
  onBridge: (at: number, machine: number) => `172.${17 + at}.0.${machine}`,
  /** A public address on that bridge, which makes it an uplink too, as a hypervisor's bridge is. */
  uplink: (at: number) => `192.0.2.${at + 1}`,
};
type Addresses = typeof v4;
const v6: Addresses = {
  own: "2001:db8:1::1",
  ownInLan: "fd05::2",
  ownOnMesh: "fd00::1",
  exposed: "fd00::ff",
  router: "2001:db8:1::fe",
  neighbour: "fd05::50",
  web: "fd00::2",
  other: "fd00::3",
  client: "2001:db8:9::9",
  elsewhere: "2001:db8:9::a",
  behindMesh: "2001:db8:7::1",
  behindLan: "2001:db8:7::2",
  unpublished: [],
  onBridge: (at, machine) => `fd17:${at + 1}::${machine}`,
  uplink: (at) => `2001:db8:2::${at + 1}`,
};
const both = [v4, v6];
const containerBridges = ["docker0", "br-1", "podman0"];
const linkLocal = "fe80::1";
/** The networks whose machines are not clients. */
const excluded = ["10.32.0.0/13", "172.16.0.0/12", "192.168.0.0/16"];

/** Addresses of those networks to which the host has a route by its uplink. */
const excludedClients = ["10.39.0.9", "172.31.0.9"];

/** Other programs: one translates before weave, one after it, and `weave expose` masquerades what enters the mesh. */
function otherPrograms({ other, ownInLan, web, exposed }: Addresses): string {
  const [family, port80] = web === v4.web ? ["ip", `${web}:80`] : ["ip6", `[${web}]:80`];
  return `nft 'table ${family} others {
    chain early { type nat hook prerouting priority -110; th sport 1001 dnat to ${other}; th sport 1002 dnat to ${ownInLan}
      meta l4proto { tcp, udp } th sport 1003 dnat to ${port80}; }
    chain leaving { type nat hook postrouting priority 100; oifname weave snat to ${exposed}; }; }'`;
}

const layout: Layout = {
  // The rules know a bridge only by its name.
  links: {
    eth0: { machines: both.map(({ router }) => router) },
    eth1: { machines: both.map(({ neighbour }) => neighbour) },
    weave: { machines: both.flatMap(({ web, other }) => [web, other]) },
    weavenet0007: {},
    ...Object.fromEntries(
      containerBridges.map((name, at) => [name, { machines: both.map((own) => own.onBridge(at, 2)) }]),
    ),
  },
  addresses: {
    eth0: [`${v4.own}/24`, `${v6.own}/64`, `${linkLocal}/64`],
    eth1: [`${v4.ownInLan}/24`, `${v6.ownInLan}/64`],
    weave: [`${v4.ownOnMesh}/13`, `${linkLocalAddress}/32`, `${v6.ownOnMesh}/96`],
    ...Object.fromEntries(
      containerBridges.map((name, at) => [
        name,
        [`${v4.onBridge(at, 1)}/24`, `${v4.uplink(at)}/32`, `${v6.onBridge(at, 1)}/64`, `${v6.uplink(at)}/128`],
      ]),
    ),
  },
  script: `ip route add default via ${v4.router}; ip route add default via ${v6.router}
    ${both.map((own) => `ip route add ${own.behindMesh} dev weave; ip route add ${own.behindLan} dev eth1`).join("; ")}
    ip route add ${excludedClients[0]} via ${v4.router}
    sysctl -qw net.ipv4.conf.all.route_localnet=1 net.ipv6.icmp.ratemask=255 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.weave.send_redirects=0
    ${both.map(otherPrograms).join("\n")}`,
};

const publication: Publication = {
  network: "weave",
  name: "web",
  ...parsePorts("8080:80/udp"),
  masquerade: false,
  boundTo: null,
  target: v4.web,
  targetIpv6: v6.web,
};
const visitOf = ({ client, own }: Addresses): Packet => ({ from: "eth0", source: client, target: own, port: 8080 });
const ownCallOf = ({ own }: Addresses): Packet => ({ from: "host", source: own, target: own, port: 8080 });
const toWeb = ({ web }: Addresses) => `to ${web} port 80`;
const byExposed = ({ exposed }: Addresses) => `weave from ${exposed}`;
const privateSources = (own: Addresses) => [own.other, own.onBridge(0, 2), own.neighbour];
const refusedFrom = (sources: readonly string[]) => sources.map((source) => [{ source }, "refused"] as const);
/** The bench does not see the destination of an IPv6 packet that the host has accepted. */
const translatedToHost = (own: Addresses) =>
  trials(
    "another program's translation to the host",
    { ...visitOf(own), sourcePort: 1002 },
    own === v4 ? `host to ${own.ownInLan}` : "host",
  );

/** Packets that are not for the published port, whatever its target is. */
const unaffected = (own: Addresses) =>
  [
    [{ port: 8079 }, "host"],
    [{ port: 8081 }, "host"],
    [{ protocol: "tcp" }, "host"],
    [{ target: own.neighbour }, "eth1"],
    [{ target: own.elsewhere }, "eth0"],
    [{ target: own.web }, byExposed(own)],
    ...own.unpublished.map((target) => [{ target }, "host"] as const),
  ] as const;
/** IPv6's link-local address is reachable only by its link, and its loopback address only by the host. */
const toUnpublishedIpv6 = [
  ...trials("a client calls a link-local address", { ...visitOf(v6), target: linkLocal }, "host"),
  ...trials("the host calls its loopback address", { ...ownCallOf(v6), target: "::1" }, "host"),
];

/** Packets that another program has translated. */
function ofOtherPrograms(own: Addresses): readonly Trial[] {
  const [toOther, toSame] = [`${byExposed(own)} to ${own.other}`, `${byExposed(own)} ${toWeb(own)}`];
  return [own.client, own.onBridge(0, 2)].flatMap((source) => {
    const call = { ...visitOf(own), source };
    return [
      ...trials(
        `${source} calls another program's translation to another container`,
        { ...call, sourcePort: 1001 },
        toOther,
      ),
      ...trials(
        `${source} calls another program's port for the same container`,
        { ...call, sourcePort: 1003, port: 8081 },
        toSame,
      ),
      ...trials(
        `${source} calls another program's protocol for it`,
        { ...call, sourcePort: 1003, protocol: "tcp" },
        toSame,
      ),
    ];
  });
}

function trialsOfContainers(own: Addresses, fate: string): readonly Trial[] {
  return containerBridges.flatMap((from, at) =>
    trials(
      `a container on ${from} calls the public address ${own.own}`,
      { ...visitOf(own), from, source: own.onBridge(at, 2) },
      fate,
      ...unaffected(own),
      ...[own.ownInLan, own.ownOnMesh, own.onBridge(at === 0 ? 1 : 0, 1), own.uplink(at)].map(
        (target) => [{ target }, "refused"] as const,
      ),
      [{ from: "eth1" }, "refused"],
    ),
  );
}

/** The host takes these packets at the port, although it refuses private clients there. */
function notRefused(own: Addresses): readonly Trial[] {
  const hostsQuery: Packet = { from: "host", source: own.own, sourcePort: 8080, target: own.neighbour, port: 999 };
  const ofNeighbour = { ...visitOf(own), from: "eth1", source: own.neighbour };
  return [
    ...trials("a reply to the host's own query", { ...ofNeighbour, after: [hostsQuery] }, "host", [
      { after: [] },
      "refused",
    ]),
    ...trials("the host's own packet from a private address", { ...ownCallOf(own), source: own.ownInLan }, "host"),
    ...translatedToHost(own),
    ...trials(
      "a broadcast",
      { ...ofNeighbour, nextHop: "all", target: own === v4 ? "192.168.5.255" : "ff02::1" },
      "host",
    ),
  ];
}

function portTrials(own: Addresses): readonly Trial[] {
  const byOtherProgram = `${byExposed(own)} ${toWeb(own)}`;
  return [
    ...trials(
      `the client ${own.client}`,
      visitOf(own),
      `weave ${toWeb(own)}`,
      ...unaffected(own),
      [{ target: own.ownInLan }, `weave ${toWeb(own)}`],
      [{ from: "weave" }, "refused"],
      ...refusedFrom(privateSources(own)),
    ),
    ...trialsOfContainers(own, `weave from ${own.own} ${toWeb(own)}`),
    ...trials(
      `the host itself from ${own.own}`,
      ownCallOf(own),
      `weave ${toWeb(own)}`,
      ...unaffected(own),
      ...privateSources(own).map((source) => [{ source }, "host"] as const),
    ),
    ...notRefused(own),
    ...trials(
      "a private client calls a private address through another program",
      { ...visitOf(own), source: own.neighbour, target: own.ownInLan, sourcePort: 1003 },
      byOtherProgram,
      ...[own.ownOnMesh, own.onBridge(0, 1)].map((target) => [{ target }, byOtherProgram] as const),
      ...[own.other, own.onBridge(0, 2)].map((source) => [{ source }, byOtherProgram] as const),
    ),
    ...ofOtherPrograms(own),
  ];
}

function masqueradeTrials(own: Addresses): readonly Trial[] {
  const masqueraded = `weave from ${own.ownOnMesh} ${toWeb(own)}`;
  return [
    ...trials(
      `the client ${own.client}`,
      visitOf(own),
      masqueraded,
      ...unaffected(own),
      [{ from: "weave" }, "refused"],
      [{ source: own.neighbour }, "refused"],
    ),
    ...trials(`the neighbour ${own.neighbour}`, { ...visitOf(own), from: "eth1", source: own.neighbour }, masqueraded),
    ...trials(`the host itself from ${own.own}`, ownCallOf(own), masqueraded, ...unaffected(own)),
    ...translatedToHost(own),
    ...ofOtherPrograms(own),
  ];
}

function trialsWithoutContainer(own: Addresses): readonly Trial[] {
  const neighbours = [...unaffected(own), [{ from: "weave" }, "refused"] as const, ...refusedFrom(privateSources(own))];
  return [...trials(`the client ${own.client}`, visitOf(own), "dropped", ...neighbours), ...notRefused(own)];
}

const gatewayTrials = trials(
  "a container that leaves through this host calls its public address",
  { ...visitOf(v4), from: "weave", source: v4.other },
  `weave from ${v4.own} ${toWeb(v4)}`,
  ...unaffected(v4),
  ...[v4.ownInLan, v4.ownOnMesh, v4.onBridge(0, 1)].map((target) => [{ target }, "refused"] as const),
  ...refusedFrom([v4.web, v4.client]),
  [{ from: "weavenet0007" }, "refused"],
  [{ from: "eth1" }, "refused"],
);

type Variant = readonly [changes: Partial<Publication>, trials: readonly Trial[], ofGateway?: PortClients["ofGateway"]];

/** Packets that have a return route but come from the mesh, and packets from the uplink without one. Their refusal does not return to the sender. */
const ofWrongInterface = both.flatMap((own) => [
  ...trials(
    `${own.behindMesh} comes from the mesh`,
    { ...visitOf(own), from: "weave", source: own.behindMesh },
    "dropped",
  ),
  ...trials(`${own.behindLan} is forged on the uplink`, { ...visitOf(own), source: own.behindLan }, "dropped"),
]);
const ofExcluded = excludedClients.flatMap((source) =>
  trials(`the private client ${source}`, { ...visitOf(v4), source }, "refused"),
);

const variants: Readonly<Record<string, Variant>> = {
  "a port": [{}, [...both.flatMap(portTrials), ...ofWrongInterface, ...ofExcluded, ...toUnpublishedIpv6]],
  "a port with --masquerade": [
    { masquerade: true },
    [...both.flatMap(masqueradeTrials), ...ofWrongInterface, ...toUnpublishedIpv6],
  ],
  "a port without a container": [
    { target: undefined, targetIpv6: undefined },
    [...both.flatMap(trialsWithoutContainer), ...ofWrongInterface, ...ofExcluded, ...toUnpublishedIpv6],
  ],
  "a port of a container without IPv6": [
    { targetIpv6: undefined },
    [
      ...trials("an IPv4 client", visitOf(v4), `weave ${toWeb(v4)}`),
      ...trials("an IPv6 client", visitOf(v6), "refused"),
    ],
  ],
  "a port of a gateway": [{}, gatewayTrials, [["weave", v4.other]]],
};

export const forwardingSetUps: readonly SetUp[] = Object.entries(variants).map(([name, variant]) => {
  const [changes, trials, ofGateway = []] = variant;
  const tables = [forwardingTable([{ ...publication, ...changes }], { excluded, ofGateway })];
  return { name, tables, trials, open: () => packetBench(layout, tables) };
});
