/** Trials for the guard of a host with an address on the mesh (ingress-rules.ts). */
import { linkLocalOfMac } from "../../../base/ipv6.ts";
import { linkLocalAddress, sleeveMark } from "../../../host/devices/bridge.ts";
import { socketPort, uncountedPort } from "../../../host/filter/dns-ports.ts";
import {
  hostMac,
  type Layout,
  type Packet,
  packetBench,
  replyTo,
  type SetUp,
  type Trial,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { type IngressGuard, ingressRules } from "../ingress-rules.ts";

/** The ports of the default network, and those of a separate one. */
const [tap, pod, tap7, pod7] = ["weave-tap", "vethweplpod", "weave-tap0007", "vethweplpod7"];
/** A network in which the host has no address. */
const tap8 = "weave-tap0008";

/** Each in IPv4 and IPv6. */
const addresses = {
  host: ["10.32.255.1", "fd00::1"],
  gateway: ["10.32.255.2", "fd00::2"],
  host7: ["10.39.0.1", "fd00::7:1"],
  remote: ["10.32.0.9", "fd00::9"],
  pod: ["10.32.0.5", "fd00::5"],
  remote7: ["10.39.0.9", "fd00::7:9"],
  pod7: ["10.39.0.5", "fd00::7:5"],
  /** An address of the range on another plugin's bridge. */
  delegated: ["10.32.9.9", "fd00::99"],
  hostInLan: ["192.168.5.1", "fd05::1"],
  origin: ["192.168.5.3", "fd05::3"],
  stranger: ["192.168.5.4", "fd05::4"],
  laptop: ["192.168.6.2", "fd06::2"],
  database: ["172.17.0.2", "fd17::2"],
} as const;
type Addresses = Readonly<Record<keyof typeof addresses, string>>;
const inFamily = (at: 0 | 1) =>
  Object.fromEntries(Object.entries(addresses).map(([name, both]) => [name, both[at]])) as Addresses;
const [v4, v6] = [inFamily(0), inFamily(1)];
/** Machines of the LAN behind a route, and behind a two-way route. */
const [printer, peer] = ["192.168.5.50", "192.168.5.60"];
/** The host's address in a subnet outside the range, and a container there. */
const [hostBeyond, beyond] = ["192.168.7.1", "192.168.7.9"];

/** Other programs translate these ports at each address, as Docker and kube-proxy do. */
const ports = {
  toDatabase: 8080,
  toPod: 8081,
  toHost: 8082,
  toPod7: 8083,
  toRemote: 8084,
  toRemoteMasqueraded: 8085,
  toGateway: 8086,
  toOrigin: 8087,
  // In the range of NodePorts.
  nodePortToHost: 30_000,
  nodePortToDatabase: 32_767,
  afterNodePorts: 32_768,
  beforeNodePorts: 29_999,
};
/** Packets from these ports pass only with the mark for the sleeve, pass only with the host's MAC, or get that mark from another program. */
const sourcePorts = {
  needsSleeve: 1004,
  needsHostMac: 1005,
  getsSleeveMark: 1006,
  /** A routed packet gets the host's address as its source, as by gateway.ts, but keeps its port. */
  getsHostAddress: 1007,
  /** A bridged frame gets that address too, as by a careless rule of another program. */
  getsHostAddressAlways: 1008,
};
/** The script for a host that masquerades to these addresses on the default network. */
function masquerading(both: readonly string[]): string {
  const rules = [...on("weave", both), ...on("weavenet0007", addresses.host7)].flatMap(({ bridge, address }) => {
    const translate = `oifname ${bridge} snat ${address.includes(":") ? "ip6" : "ip"} to ${address}`;
    return [
      `udp sport ${sourcePorts.getsHostAddress} meta iif != 0 ${translate}`,
      `udp sport ${sourcePorts.getsHostAddressAlways} ${translate}`,
    ];
  });
  return rules.map((rule) => `nft 'add rule inet others leaving ${rule}'`).join("\n");
}
const translations = [v4, v6].flatMap((own) => {
  const family = own === v4 ? "ip" : "ip6";
  const targets = [own.database, own.pod, own.hostInLan, own.pod7, own.remote, own.remote, own.gateway, own.origin];
  targets.push(own.hostInLan, own.database, own.database, own.database);
  return Object.values(ports).map((port, at) => `th dport ${port} dnat ${family} to ${targets[at]}`);
});

const layout: Layout = {
  links: {
    [tap]: { bridge: "weave", machines: [...addresses.remote, beyond] },
    [pod]: { bridge: "weave", machines: addresses.pod },
    [tap7]: { bridge: "weavenet0007", machines: addresses.remote7 },
    [pod7]: { bridge: "weavenet0007", machines: addresses.pod7 },
    [tap8]: { bridge: "weavenet0008" },
    eth0: { machines: [...addresses.origin, ...addresses.stranger, printer, peer, "192.168.5.2"] },
    wg0: { machines: addresses.laptop },
    docker0: { machines: addresses.database },
    veth1: { bridge: "cni0", machines: addresses.delegated },
    veth2: { bridge: "cni0" },
    lan1: { bridge: "br0", machines: ["192.168.8.2"] },
    lan2: { bridge: "br0" },
  },
  addresses: {
    weave: [
      `${v4.host}/16`,
      `${v4.gateway}/16`,
      `${v6.host}/112`,
      `${v6.gateway}/112`,
      `${hostBeyond}/24`,
      `${linkLocalAddress}/32`,
      "10.1.0.1/32",
    ],
    weavenet0007: [`${v4.host7}/24`, `${v6.host7}/112`],
    eth0: [`${v4.hostInLan}/24`, `${v6.hostInLan}/64`],
    wg0: ["192.168.6.1/24", "fd06::1/64"],
    docker0: ["172.17.0.1/16", "fd17::1/64"],
    br0: ["192.168.8.1/24"],
  },
  script: `for address in ${addresses.delegated.join(" ")}; do ip route add $address dev cni0; done
    bridge link set dev ${tap} hairpin on; ip route add default via ${v4.stranger}; ip route add default via ${v6.stranger}
    nft 'table inet others {
      chain arriving { type nat hook prerouting priority -100; meta l4proto { tcp, udp } jump translations; }
      chain sent { type nat hook output priority -100; meta l4proto { tcp, udp } jump translations; }
      chain translations { ${translations.map((rule) => `meta l4proto { tcp, udp } ${rule}`).join("; ")}; }
      chain leaving { type nat hook postrouting priority 100; udp dport ${ports.toRemoteMasqueraded} masquerade; }
      chain like_wg_quick { type filter hook prerouting priority -150; meta l4proto udp meta mark set ct mark; }
      chain marks { type filter hook prerouting priority -130; udp sport ${sourcePorts.getsSleeveMark} meta mark set ${sleeveMark}; }
      chain steering { type filter hook postrouting priority 0; udp sport ${sourcePorts.needsSleeve} meta mark & ${sleeveMark} == 0 drop; }; }
    table bridge others { chain leaving { type filter hook postrouting priority -10
      udp sport ${sourcePorts.needsHostMac} ether saddr != ${hostMac} drop; }; }'`,
};

const closed: IngressGuard = {
  ranges: ["10.32.0.0/13", "fd00::/96"],
  beyond: [],
  hidden: [],
  exposed: [],
  gateways: [],
  origins: {},
  dnsAddresses: [],
  opened: { IPv4: [], IPv6: [] },
  published: { IPv4: [], IPv6: [] },
  exitAddresses: [],
  openedBridges: [],
  delegated: [],
  announced: [],
  twoWay: [],
  sites: [],
  approved: [],
  isNode: false,
  hasNodeRole: false,
  mac: hostMac,
};
const on = (bridge: string, both: readonly string[]) => both.map((address) => ({ bridge, address }));
const only = (address: string) => ({ from: address, to: address });
const errorAbout = (quotes: Packet, from: string, source: string): Packet => {
  const type = source.includes(":") ? 1 : 11;
  return { from, source, target: quotes.source, protocol: "icmp", type, quotes };
};
const dropped = <Field extends keyof Packet>(field: Field, ...values: readonly Packet[Field][]) =>
  values.map((value) => [{ [field]: value }, "dropped"] as const);

/** Published ports admit each client, also one to which the host has no return route by that link. */
function translatedTrials(own: Addresses): readonly Trial[] {
  const call: Packet = { from: "eth0", source: own.laptop, target: own.gateway, port: ports.toPod };
  return [
    ...trials("a client calls a published port at an address of the mesh", call, `${pod} to ${own.pod}`, [
      { target: own.remote },
      `${pod} to ${own.pod}`,
    ]),
    ...trials(
      "a port leads to an address of the host on the mesh",
      { ...call, target: own.hostInLan, port: ports.toGateway },
      own === v4 ? `host to ${own.gateway}` : "host",
    ),
  ];
}

/** One of the host's addresses of each family, as the source of a bridged frame. */
function ownSourceTrials({ hidden, exposed, gateways }: IngressGuard): readonly Trial[] {
  const all = [...hidden, ...[...exposed, ...gateways].map(({ address }) => address), linkLocalOfMac(hostMac)];
  return [v4, v6].flatMap((own) => {
    const source = all.find((address) => address.includes(":") === (own === v6));
    if (source === undefined) return [];
    const fromMesh: Packet = { from: tap, nextHop: pod, source, target: own.pod };
    return [
      ...trials(`a frame from the mesh has the host's address ${source}`, fromMesh, "dropped"),
      ...trials(`a container sends from ${source}`, { from: pod, nextHop: tap, source, target: own.remote }, tap),
    ];
  });
}

/** They hold for each guard without gateways. */
function commonTrials(own: Addresses): readonly Trial[] {
  const ofHost: Packet = { from: "host", source: own.host, target: own.remote };
  const toLan: Packet = { from: "host", source: own.hostInLan, target: own.stranger };
  const ofDatabase: Packet = { from: "docker0", source: own.database, target: own.stranger };
  return [
    ...trials(
      "a neighbour calls the host",
      { from: "eth0", source: own.stranger, target: own.hostInLan },
      "host",
      ...dropped("target", own.host, own.host7, own.remote, own.pod, own.pod7),
      ...dropped("source", own.remote),
    ),
    ...trials(
      "one of Docker's containers calls out",
      ofDatabase,
      "eth0",
      ...dropped("source", own.remote),
      ...dropped("target", own.pod),
    ),
    ...trials("the host calls itself", { from: "host", source: own.host, target: own.host }, "host"),
    ...trials("the host calls a container", ofHost, tap, [{ protocol: "tcp" }, tap]),
    ...trials("the host calls a neighbour", toLan, "eth0", [{ protocol: "tcp" }, "eth0"]),
    ...trials("a container calls another", { from: tap, nextHop: pod, source: own.remote, target: own.pod }, pod, [
      { nextHop: "host" },
      pod,
    ]),
    ...trials(
      "a container calls a neighbour of the host",
      { from: tap, source: own.remote, target: own.stranger },
      "dropped",
      ...dropped("target", own.database, own.hostInLan),
    ),
    ...trials("a container answers the host", { ...replyTo(ofHost, tap), after: [ofHost] }, "host"),
    ...trials(
      "an error about the host's packet to a container",
      { ...errorAbout(ofHost, tap, own.remote), after: [ofHost] },
      "host",
    ),
    ...trials(
      "an error about the host's packet to a neighbour",
      { ...errorAbout(toLan, "eth0", own.stranger), after: [toLan] },
      "host",
      ...dropped("from", tap),
    ),
    ...trackingTrials(own),
  ];
}

/** Replies and errors pass only for the connections that the guard has admitted. */
function trackingTrials(own: Addresses): readonly Trial[] {
  const published: Packet = { from: "eth0", source: own.stranger, target: own.hostInLan, port: ports.toPod };
  const translated = { ...published, target: own.pod };
  // A frame that only crosses the bridge is tracked too.
  const planted: Packet = { from: tap, nextHop: pod, source: own.database, target: own.remote };
  const ofPod: Packet = { from: pod, nextHop: tap, source: own.pod, target: own.database };
  const toAll: Packet = {
    from: tap8,
    nextHop: "host",
    source: own.remote,
    target: own === v4 ? "255.255.255.255" : "ff02::1",
  };
  const toHost: Packet = { ...toAll, target: own.hostInLan };
  const crossing = (packet: Packet): Packet => ({ ...packet, from: tap, nextHop: pod });
  const toDocker: Packet = { from: tap, source: own.remote, target: own.hostInLan, port: ports.toDatabase };
  return [
    // The bridge of `tap8` is closed in every set-up. Frames that cross another bridge make the flow look established.
    ...[toAll, toHost].flatMap((packet) => {
      const [request, reply] = [crossing(packet), crossing(replyTo(packet, tap))];
      return trials(
        `a member continues a flow to ${packet.target} that it has forged`,
        { ...packet, after: [request, reply] },
        "dropped",
      );
    }),
    ...trials(
      "a member answers a broadcast address that it has forged",
      { ...toAll, after: [crossing(replyTo(toAll, tap))] },
      "dropped",
    ),
    ...trials("a client of a published port", published, `${pod} to ${own.pod}`, ...dropped("source", own.remote), [
      { sourcePort: sourcePorts.needsSleeve },
      `${pod} to ${own.pod}`,
    ]),
    ...translatedTrials(own),
    ...trials(
      "a machine in one of the host's networks that has an address of the range",
      { from: "veth1", source: own.delegated, target: own.hostInLan },
      own === v4 ? "host" : "dropped",
      ...dropped("port", ports.toPod),
    ),
    ...trials(
      "the answer to that client",
      { ...replyTo(translated, pod), after: [published] },
      `eth0 from ${own.hostInLan}`,
      [{ after: [] }, "dropped"],
    ),
    ...trials(
      "an error about that client's packet",
      { ...errorAbout(translated, pod, own.pod), after: [published] },
      `eth0 from ${own.hostInLan}`,
    ),
    ...trials(
      "an error about a client of one of Docker's containers",
      {
        ...errorAbout({ ...published, target: own.database, port: ports.toDatabase }, "docker0", own.database),
        after: [{ ...published, port: ports.toDatabase }],
      },
      `eth0 from ${own.hostInLan}`,
      ...dropped("from", tap),
    ),
    // The host's own packet stands for a connection that began while the host was exposed.
    ...trials(
      "a member continues its connection to a port that Docker publishes",
      {
        ...toDocker,
        after: [{ ...toDocker, from: "host" }, replyTo({ ...toDocker, target: own.database }, "docker0")],
      },
      "dropped",
    ),
    ...trials("the reply to a planted connection", { ...replyTo(planted, tap), after: [planted] }, "dropped"),
    ...trials(
      "a connection that a container planted itself",
      { ...ofPod, nextHop: "host", after: [ofPod, { ...replyTo(ofPod, tap), nextHop: pod }] },
      "dropped",
    ),
    ...trials(
      "a container calls a port at the host's address in the LAN",
      { from: tap, source: own.remote, target: own.hostInLan, port: ports.toDatabase },
      "dropped",
    ),
    ...trials(
      "an echo request to a published container",
      { ...translated, from: "eth0", protocol: "icmp", type: own === v4 ? 8 : 128 },
      "dropped",
    ),
  ];
}

/** A member forges a request from the link-local address of the host's bridge, and then "replies". */
function linkLocalTrials(): readonly Trial[] {
  const request: Packet = { from: tap, nextHop: pod, source: linkLocalOfMac(hostMac), target: "fe80::9" };
  return [
    ...trials("a frame has the bridge's link-local address", request, "dropped", [{ source: "fe80::8" }, pod]),
    ...trials(
      "the reply to such a frame on another link",
      { ...replyTo(request, tap), after: [{ ...request, from: "lan1", nextHop: "lan2" }] },
      "dropped",
    ),
  ];
}

const hiddenHost: readonly Trial[] = [
  ...linkLocalTrials(),
  ...[v4, v6].flatMap(commonTrials),
  ...[v4, v6].flatMap((own) =>
    trials(
      "a container calls the host",
      { from: tap, source: own.remote, target: own.host },
      "dropped",
      ...dropped("port", ports.toDatabase, ports.toHost),
    ),
  ),
  ...trials(
    "a container asks the DNS server",
    { from: pod, source: v4.pod, target: linkLocalAddress, port: 53 },
    "host",
  ),
  ...trials(
    "a neighbour calls a hidden address outside the range",
    { from: "eth0", source: v4.stranger, target: "10.1.0.1" },
    "dropped",
  ),
  ...trials(
    "the host calls a container's IPv6 address that it has no route to",
    { from: "host", source: v6.hostInLan, target: "fd00::8:1", protocol: "tcp" },
    "refused",
    [{ protocol: "udp" }, "eth0"],
    [{ target: "fd08::1" }, "eth0"],
    [{ target: v6.host }, "host"],
  ),
  ...trials(
    "the host calls a Service",
    { from: "host", source: v6.hostInLan, target: "fd08::1", protocol: "tcp", port: ports.toPod },
    `${pod} to ${v6.pod}`,
  ),
  ...trials(
    "Tailscale tries an address of the mesh",
    { from: "host", source: v4.host, target: v4.remote, mark: 0x8_0000 },
    "dropped",
    [{ mark: 0 }, tap],
    [{ protocol: "tcp" }, tap],
    [{ target: v4.stranger }, "eth0"],
  ),
  ...trials(
    "Tailscale tries an IPv6 address of the mesh",
    { from: "host", source: v6.host, target: v6.remote, mark: 0x8_0000 },
    "dropped",
    [{ target: v6.stranger }, "eth0"],
  ),
];

function exposedTrials(own: Addresses): readonly Trial[] {
  const toLan: Packet = { from: "host", source: own.hostInLan, target: own.stranger };
  const toHost: Packet = { from: tap, source: own.remote, target: own.host };
  return [
    ...commonTrials(own),
    ...trials(
      "a container calls the host",
      toHost,
      "host",
      [{ target: own === v4 ? "224.0.0.1" : "ff02::1" }, "host"],
      ...dropped("target", own.host7, own.hostInLan),
      ...dropped("from", tap7),
      [{ port: ports.toHost }, own === v4 ? `host to ${own.hostInLan}` : "host"],
    ),
    ...trials(
      "a member sends the host an error about a packet to a neighbour",
      { ...errorAbout(toLan, tap, own.remote), target: own.host, after: [toLan] },
      "dropped",
      // Connection tracking relates this echo reply to nothing either.
      [{ type: own === v4 ? 0 : 129 }, "host"],
    ),
    ...trials("an origin sends such an error", { ...errorAbout(toLan, "eth0", own.origin), target: own.host }, "host"),
    ...trials(
      "a container of the separate network calls the host",
      { from: tap7, source: own.remote7, target: own.host7 },
      "host",
    ),
    ...trials(
      "a container calls a port that Docker publishes",
      { ...toHost, port: ports.toDatabase },
      `docker0 to ${own.database}`,
      ...dropped("target", own.host7),
      ...dropped("from", tap7),
    ),
    ...trials(
      "the answer of Docker's container",
      {
        ...replyTo({ ...toHost, target: own.database, port: ports.toDatabase }, "docker0"),
        after: [{ ...toHost, port: ports.toDatabase }],
      },
      `${tap} from ${own.host}`,
    ),
    ...trials(
      "a container of the separate network calls such a port",
      { from: tap7, source: own.remote7, target: own.host7, port: ports.toDatabase },
      `docker0 to ${own.database}`,
      ...dropped("target", own.host),
      ...dropped("from", tap),
    ),
    ...originTrials(own),
  ];
}

function firewalldTrials(own: Addresses): readonly Trial[] {
  const call: Packet = { from: tap, source: own.remote, target: own.host, port: 7000 };
  const toKubelet: Packet = { ...call, target: own.gateway, protocol: "tcp", port: 10_250 };
  return [
    ...trials(
      "a member calls a port that firewalld allows",
      call,
      "host",
      [{ port: 7001 }, "host"],
      ...dropped("port", 6999, 7002),
      ...dropped("protocol", "tcp"),
    ),
    ...trials(
      "a member calls another port",
      { ...call, port: 7002 },
      "dropped",
      ...dropped("target", own === v4 ? "224.0.0.1" : "ff02::1"),
      [{ port: ports.toHost }, own === v4 ? `host to ${own.hostInLan}` : "host"],
      [{ from: pod }, "host"],
    ),
    ...trials(
      "a member pings the host",
      { ...call, protocol: "icmp", type: own === v4 ? 8 : 128 },
      `host, ${tap} from ${own.host} to ${own.remote}`,
    ),
    ...trials(
      "a member calls on a bridge in another zone",
      { from: tap7, source: own.remote7, target: own.host7 },
      "host",
    ),
    ...trials(
      "a member calls the kubelet",
      toKubelet,
      "host",
      ...dropped("target", own.host),
      ...dropped("port", 7002),
    ),
  ];
}

function originTrials(own: Addresses): readonly Trial[] {
  const ofOrigin: Packet = { from: "eth0", source: own.origin, target: own.pod };
  const ofLaptop: Packet = { from: "wg0", source: own.laptop, target: own.pod7 };
  return [
    ...trials(
      "an origin calls a container",
      ofOrigin,
      pod,
      [{ target: own.host }, "host"],
      ...dropped("source", own.stranger),
      ...dropped("from", "docker0"),
      ...dropped("target", own.pod7, own.host7),
    ),
    ...trials(
      "an origin calls the host",
      { ...ofOrigin, target: own.host },
      "host",
      ...dropped("source", own.stranger),
      ...dropped("from", "docker0"),
    ),
    ...trials(
      "a container with an origin's address calls the host",
      { from: tap, source: own.origin, target: own.host },
      "host",
      ...dropped("from", tap7),
      ...dropped("target", own.hostInLan),
    ),
    ...trials(
      "an origin's address on another link calls the host outside the mesh",
      { from: "docker0", source: own.origin, target: own.hostInLan },
      "host",
    ),
    ...trials(
      "an interface's origin calls a container",
      ofLaptop,
      pod7,
      [{ target: own.host7 }, "host"],
      ...dropped("from", "docker0"),
      ...dropped("target", own.pod, own.host),
      ...dropped("source", own.remote7),
    ),
    ...trials(
      "an interface's origin calls the host",
      { ...ofLaptop, target: own.host7 },
      "host",
      ...dropped("from", "docker0"),
    ),
    ...originReplyTrials({ ...ofOrigin, sourcePort: sourcePorts.getsHostAddress }, own.host, own.stranger, "weave"),
    ...originReplyTrials({ ...ofLaptop, sourcePort: sourcePorts.getsHostAddress }, own.host7, own.stranger, "separate"),
  ];
}

/** `request` comes from an origin, and the host gives it the source `translated`. `stranger` is not an origin. */
function originReplyTrials(request: Packet, translated: string, stranger: string, network: "weave" | "separate") {
  const [member, container, otherNetwork] = network === "weave" ? [tap, pod, tap7] : [tap7, pod7, tap];
  const entered = { ...request, source: translated };
  const planted = { ...request, from: member, nextHop: container };
  const ofContainer = { ...replyTo(request, container), nextHop: member };
  const ofHost = { ...replyTo(request, "host"), source: translated };
  const reply = replyTo(request, member);
  const name = `the origin ${request.source}`;
  return [
    ...trials(
      `the reply to ${name}`,
      { ...replyTo(entered, member), after: [request] },
      `${request.from} to ${request.source}`,
      ...dropped("from", otherNetwork),
    ),
    ...trials(
      `an error about the request of ${name}`,
      { ...errorAbout(entered, member, request.target), after: [request] },
      `${request.from} to ${request.source}`,
    ),
    ...trials(`a packet for ${name} without a request`, reply, "dropped"),
    ...trials(`a member forges a frame of ${name}`, planted, container),
    ...trials(`the reply to a forged frame of ${name}`, { ...reply, after: [planted] }, "dropped"),
    ...trials(
      `an error about a forged frame of ${name}`,
      { ...errorAbout(planted, member, request.target), after: [planted] },
      "dropped",
    ),
    ...trials(
      `a container's connection to ${name}, with a forged reply`,
      { ...reply, after: [ofContainer, planted] },
      "dropped",
    ),
    ...trials(
      `an error for ${name} about the host's own connection`,
      { ...errorAbout(replyTo(ofHost, request.from), member, request.target), after: [ofHost] },
      "dropped",
    ),
    ...trials(
      `the reply to a stranger in place of ${name}`,
      {
        ...replyTo({ ...entered, sourcePort: sourcePorts.getsHostAddressAlways }, member),
        after: [{ ...planted, source: stranger, sourcePort: sourcePorts.getsHostAddressAlways }],
      },
      "dropped",
    ),
  ];
}

const query: Packet = { from: "eth0", source: v4.origin, target: v4.host, port: 53 };
const visitOfBeyond: Packet = { from: "host", source: hostBeyond, target: beyond };
const exposedHost: readonly Trial[] = [
  ...[v4, v6].flatMap(exposedTrials),
  ...trials(
    "an origin pings a container",
    { from: "eth0", source: v6.origin, target: v6.pod, protocol: "icmp", type: 128 },
    pod,
    ...dropped("type", 133, 137),
  ),
  ...trials(
    "an origin asks the DNS server",
    query,
    `host to ${linkLocalAddress} port ${uncountedPort}`,
    [{ protocol: "tcp" }, `host to ${linkLocalAddress} port ${socketPort}`],
    [{ port: 54 }, "host"],
    [{ target: v4.hostInLan }, "host"],
    [{ from: tap }, "host"],
    ...dropped("source", v4.stranger),
  ),
  ...trials(
    "an origin asks the DNS server by TCP",
    { ...query, protocol: "tcp" },
    `host to ${linkLocalAddress} port ${socketPort}`,
    [{ port: 54 }, "host"],
    [{ target: v4.hostInLan }, "host"],
    [{ from: tap }, "host"],
    ...dropped("source", v4.stranger),
  ),
  // Connection tracking follows an information request, and the kernel does not answer it.
  ...trials("another protocol has 53 where UDP has its port", { ...query, protocol: "icmp", type: 15 }, "host"),
  ...trials(
    "a container sends to a group",
    { from: tap7, source: v4.remote7, target: "224.0.0.1" },
    "host",
    ...dropped("from", tap8),
  ),
  ...trials(
    "an error in a subnet outside the range",
    { ...errorAbout(visitOfBeyond, tap, beyond), after: [visitOfBeyond] },
    "host",
  ),
  ...trials(
    "an error about a packet from such a subnet",
    {
      ...errorAbout({ ...visitOfBeyond, target: v4.stranger }, tap, beyond),
      after: [{ ...visitOfBeyond, target: v4.stranger }],
    },
    "host",
  ),
  ...trials(
    "an error about a packet to such a subnet",
    {
      ...errorAbout({ ...visitOfBeyond, source: v4.hostInLan }, tap, beyond),
      after: [{ ...visitOfBeyond, source: v4.hostInLan }],
    },
    "host",
  ),
];

const toPrinter: Packet = { from: tap, source: v4.remote, target: printer };
const ofPeer: Packet = { from: "eth0", source: peer, target: v4.remote };
const routeGateway: readonly Trial[] = [
  ...trials(
    "a container uses another route",
    { ...toPrinter, target: v4.origin },
    "eth0",
    ...dropped("from", tap7),
    ...dropped("source", beyond),
  ),
  ...trials(
    "a container uses a route",
    toPrinter,
    "eth0",
    ...dropped("target", v4.stranger),
    ...dropped("from", tap7),
    ...dropped("source", beyond),
  ),
  ...trials("the answer by that route", { ...replyTo(toPrinter, "eth0"), after: [toPrinter] }, tap, [
    { after: [] },
    "dropped",
  ]),
  ...trials(
    "an error about that answer",
    { ...errorAbout(replyTo(toPrinter, "eth0"), tap, v4.remote), after: [toPrinter, replyTo(toPrinter, "eth0")] },
    "eth0",
  ),
  ...trials(
    "a container calls the gateway's address in the routed network",
    { ...toPrinter, target: v4.hostInLan },
    "host",
    ...dropped("from", tap7),
    ...dropped("target", "192.168.6.1", v4.host),
  ),
  ...trials(
    "a container calls Docker's port there",
    { ...toPrinter, target: v4.hostInLan, port: ports.toDatabase },
    `docker0 to ${v4.database}`,
    ...dropped("from", tap7),
    ...dropped("target", "192.168.6.1", v4.host),
  ),
  ...trials(
    "a container calls a site's machine from outside the range",
    { ...toPrinter, source: beyond, target: "192.168.5.2" },
    "dropped",
  ),
  ...trials(
    "a container calls a port that leads to a routed machine",
    { from: tap, source: v4.remote, target: "192.168.6.1", port: ports.toOrigin },
    `eth0 to ${v4.origin}`,
    ...dropped("target", v4.host, "10.1.0.1"),
  ),
  ...trials(
    "a container sends to a group",
    { from: tap7, source: v4.remote7, target: "224.0.0.1" },
    "host",
    ...dropped("from", tap),
  ),
  ...trials(
    "a machine of a two-way route calls a container",
    ofPeer,
    tap,
    ...dropped("source", printer),
    ...dropped("target", v4.remote7),
  ),
  ...trials(
    "it calls the host",
    { ...ofPeer, target: v4.gateway },
    "host",
    ...dropped("source", printer),
    ...dropped("target", v4.host, v4.host7),
  ),
  ...trials(
    "a container with its address calls the host",
    { ...ofPeer, from: tap7, target: v4.host7 },
    "host",
    ...dropped("target", v4.gateway),
  ),
  ...trials("the answer to that machine", { ...replyTo(ofPeer, tap), after: [ofPeer] }, "eth0"),
  ...trials(
    "an interface that forwards only for the mesh",
    { from: "eth0", source: peer, target: v4.laptop },
    "dropped",
    [{ from: "docker0" }, "wg0"],
  ),
  ...trials("its IPv6 is the owner's matter", { from: "eth0", source: v6.stranger, target: v6.laptop }, "wg0"),
  ...trials(
    "a bridge that forwards only for the mesh",
    { from: "lan1", nextHop: "lan2", source: "192.168.8.2", target: v4.laptop },
    "lan2",
    ...dropped("nextHop", "host"),
  ),
  ...trials(
    "another interface calls into that bridge",
    { from: "docker0", source: peer, target: "192.168.8.2" },
    "lan1",
    ...dropped("from", "eth0"),
  ),
];

function gatewayTrials(own: Addresses, isNode: boolean): readonly Trial[] {
  const ofPod: Packet = { from: pod, source: own.pod, target: own.gateway };
  const forOthers = isNode ? "host" : "dropped";
  const toLan = { ...ofPod, target: own.stranger };
  const toDatabase = { ...ofPod, from: tap, port: ports.toDatabase };
  return [
    ...trials(
      "a container calls its gateway",
      ofPod,
      "host",
      [{ from: tap }, forOthers],
      ...dropped("from", pod7, tap7),
      ...dropped("target", own.host7),
    ),
    ...trials(
      "it calls the host outside the mesh",
      { ...ofPod, target: own.hostInLan },
      "host",
      [{ from: tap }, forOthers],
      ...dropped("from", pod7),
    ),
    ...trials("it calls a neighbour of the host", toLan, "eth0", ...dropped("from", tap, pod7)),
    ...translatedTrials(own),
    ...trials("a container that routes for another subnet calls out", { ...toLan, source: own.laptop }, "eth0", [
      { target: own.hostInLan },
      "host",
    ]),
    ...trials(
      "an error about the neighbour's answer",
      { ...errorAbout(replyTo(toLan, "eth0"), pod, own.pod), after: [toLan, replyTo(toLan, "eth0")] },
      "eth0",
    ),
    ...trials("the neighbour answers", { ...replyTo(toLan, "eth0"), after: [toLan] }, pod),
    ...trials(
      "another host calls a translated port of the gateway",
      toDatabase,
      isNode ? `docker0 to ${own.database}` : "dropped",
      ...dropped("from", tap7),
      ...dropped("target", own.hostInLan),
    ),
    ...trials(
      "another host calls the host on the separate network",
      { from: tap7, source: own.remote7, target: own.host7 },
      "host",
    ),
    ...trials(
      "a neighbour calls the host",
      { from: "eth0", source: own.stranger, target: own.hostInLan },
      "host",
      ...dropped("target", own.gateway),
    ),
  ];
}

const toGroup: Packet = { from: tap, source: v4.remote, target: "224.0.0.1", protocol: "igmp", type: 0x11 };
const solicitation: Packet = { from: tap, source: v6.remote, target: v6.gateway, protocol: "icmp", type: 135 };
const privateGateway: readonly Trial[] = [
  ...[v4, v6].flatMap((own) => gatewayTrials(own, false)),
  // The first byte of each source port is the type of a message that the gateway accepts: IGMP's query, and those of ICMPv6.
  ...[v4, v6].flatMap((own) =>
    (["tcp", "udp"] as const).flatMap((protocol) =>
      trials(
        `a member calls the gateway ${own.gateway} by ${protocol}`,
        { from: tap, source: own.remote, target: own.gateway, protocol },
        "dropped",
        ...dropped("sourcePort", ...[0x11, 130, 135, 136].map((type) => type << 8)),
      ),
    ),
  ),
  ...trials("the querier's query", toGroup, "host", ...dropped("type", 0x16), ...dropped("from", tap8)),
  ...trials(
    "neighbour discovery",
    solicitation,
    "host",
    [{ type: 136 }, "host"],
    [{ type: 130 }, "host"],
    ...dropped("type", 128),
    ...dropped("from", "eth0"),
  ),
  ...trials("neighbour discovery from outside", { ...solicitation, from: "eth0", source: v6.stranger }, "dropped"),
  ...trials("a query from outside", { ...toGroup, from: "eth0", source: v4.stranger, target: v4.gateway }, "dropped"),
];

const exposedGateway = [v4, v6].flatMap((own) => [
  ...trials(
    "another host calls the exposed address",
    { from: tap, source: own.remote, target: own.host },
    "host",
    ...dropped("target", own.gateway, own.hostInLan),
  ),
  ...trials(
    "another host calls it on the separate network",
    { from: tap7, source: own.remote7, target: own.host7 },
    "host",
  ),
  ...translatedTrials(own),
]);

function delegatedTrials(own: Addresses): readonly Trial[] {
  const call: Packet = { from: tap, source: own.remote, target: own.delegated };
  const answer = replyTo(call, "veth1");
  const ofLaptop: Packet = { from: "wg0", source: own.laptop, target: own.pod };
  const unrouted = own === v4 ? "10.32.9.8" : "fd00::98";
  const bridged: Packet = { from: "veth2", nextHop: "veth1", source: unrouted, target: own.delegated };
  const ofPod: Packet = { from: pod, source: own.pod, target: own.stranger };
  return [
    ...trials(
      "a container calls another plugin's pod",
      call,
      "veth1",
      ...dropped("from", tap7),
      ...dropped("target", own.stranger),
    ),
    ...trials("that pod answers", { ...answer, after: [call] }, tap, ...dropped("from", "eth0"), [
      { after: [] },
      "dropped",
    ]),
    ...trials(
      "that pod calls a Service",
      { ...answer, target: own.hostInLan, port: ports.toPod },
      `${pod} to ${own.pod}`,
      ...dropped("from", "eth0"),
      ...dropped("source", unrouted),
    ),
    ...trials("that pod calls the host", { ...answer, target: own.hostInLan }, "host", ...dropped("source", unrouted)),
    ...trials(
      "an origin calls a container",
      ofLaptop,
      pod,
      [{ target: own.gateway }, "host"],
      ...dropped("target", own.pod7, own.host7),
      ...dropped("source", own.delegated),
    ),
    ...originReplyTrials({ ...ofLaptop, sourcePort: sourcePorts.getsHostAddress }, own.gateway, own.stranger, "weave"),
    ...trials(
      "a pod replies to an origin that is not masqueraded",
      { ...replyTo(ofLaptop, pod), after: [ofLaptop] },
      "wg0",
    ),
    ...trials(
      "a pod replies to an origin that entered by another node",
      { ...replyTo(ofLaptop, pod), after: [{ ...ofLaptop, from: tap, nextHop: pod }] },
      "wg0",
      ...dropped("from", tap),
    ),
    ...trials(
      "another program's mark opens nothing",
      { from: "wg0", source: own.laptop, target: own.pod, sourcePort: sourcePorts.getsSleeveMark },
      pod,
      ...dropped("source", unrouted),
    ),
    ...trials("a frame on that plugin's bridge needs no route", bridged, "veth1"),
    ...trials(
      "a neighbour forges a pod's call",
      { ...replyTo(ofPod, "eth0"), after: [{ ...ofPod, from: "wg0" }] },
      "dropped",
      [{ after: [ofPod] }, pod],
    ),
  ];
}

function uTurnTrials(own: Addresses, served = [own.gateway, own.host7]): readonly Trial[] {
  const call: Packet = { from: tap, source: own.remote7, target: own.gateway, port: ports.toRemoteMasqueraded };
  // The kernel chooses the IPv6 address that is most like the target, and among equals the newest.
  const returned = `${tap} from ${own === v4 ? own.host : own.gateway} to ${own.remote}`;
  return [
    ...served.flatMap((target) =>
      trials(
        `another host calls a NodePort at ${target} whose pod is on a third host`,
        { ...call, target },
        returned,
        [{ sourcePort: sourcePorts.needsHostMac }, returned],
        [{ port: ports.toPod }, `${pod} to ${own.pod}`],
        ...dropped("port", ports.toRemote),
        ...dropped("target", own === v4 ? "10.96.0.1" : "fd96::1"),
      ),
    ),
    ...trials(
      "a pod calls a Service whose pod is on another host",
      { ...call, from: pod, source: own.pod, port: ports.toRemote },
      `${tap} to ${own.remote}`,
    ),
    // host/spoofing/spoof-rules.ts drops it, because it is not marked as a U-turn.
    ...trials(
      "a frame for another host's MAC is left alone",
      { from: tap, nextHop: tap, source: own.remote7, target: own.remote },
      tap,
    ),
  ];
}

const node = [v4, v6].flatMap((own) => [...gatewayTrials(own, true), ...delegatedTrials(own), ...uTurnTrials(own)]);

/** The mesh reaches the kubelet and the NodePorts at the gateway, and nothing else. */
function nodeRoleTrials(own: Addresses): readonly Trial[] {
  const call: Packet = { from: tap, source: own.remote, target: own.gateway };
  const toKubelet: Packet = { ...call, protocol: "tcp", port: 10_250 };
  const otherTargets = dropped("target", own.host, own.hostInLan);
  const delivered = own === v4 ? `host to ${own.hostInLan}` : "host";
  return [
    ...trials(
      "another node calls the kubelet",
      toKubelet,
      "host",
      ...dropped("port", 10_249, 22, 31_000),
      ...dropped("protocol", "udp"),
      ...dropped("from", tap7),
      ...otherTargets,
    ),
    ...trials(
      "it calls a NodePort whose endpoint is in the host's network",
      { ...call, port: ports.nodePortToHost },
      delivered,
      [{ protocol: "tcp" }, delivered],
      ...dropped("port", ports.toHost, 31_000),
      // The host is exposed on the other separate network.
      ...dropped("from", tap8),
      ...otherTargets,
    ),
    ...trials(
      "it calls a NodePort whose endpoint is outside the mesh",
      { ...call, port: ports.nodePortToDatabase },
      `docker0 to ${own.database}`,
      ...dropped("port", ports.toDatabase, ports.beforeNodePorts, ports.afterNodePorts),
      ...dropped("from", tap7),
      ...otherTargets,
    ),
    ...uTurnTrials(own),
  ];
}

const exposedWithNodeRole = [v4, v6].flatMap((own) =>
  trials(
    "another node calls a pod in the network of an exposed host",
    { from: tap, source: own.remote, target: own.gateway, port: 9_100 },
    "host",
    ...dropped("target", own.hostInLan),
    ...dropped("from", tap7),
  ),
);

/** The host's address in the LAN stands for its public one. */
const toExit: Packet = { from: tap, source: v4.remote, target: v4.hostInLan, port: ports.toDatabase };
const toPublished: Packet = { ...toExit, source: v4.remote7, port: ports.toRemoteMasqueraded };
const exitGateway: readonly Trial[] = [
  ...trials(
    "a container calls a port at the exit gateway's public address",
    toExit,
    `docker0 to ${v4.database}`,
    ...dropped("from", tap7),
    ...dropped("source", beyond),
    ...dropped("target", "192.168.6.1", v4.host),
    ...dropped("port", 22, ports.toHost),
  ),
  ...trials(
    "that port leads back into the mesh",
    toPublished,
    `${tap} from ${v4.host} to ${v4.remote}`,
    [{ sourcePort: sourcePorts.needsSleeve }, `${tap} from ${v4.host} to ${v4.remote}`],
    ...dropped("port", ports.toRemote),
    ...dropped("target", "192.168.6.1"),
  ),
  ...trials(
    "that port leads to a container of the host, which must see the host's MAC",
    { ...toExit, port: ports.toPod, sourcePort: sourcePorts.needsHostMac },
    `${pod} to ${v4.pod}`,
    [{ sourcePort: sourcePorts.needsSleeve }, `${pod} to ${v4.pod}`],
  ),
  // The bench drops packets from these ports unless they have the host's MAC or the mark for the sleeve.
  ...trials(
    "a frame between two containers keeps its MAC and its path",
    { from: tap, nextHop: pod, source: v4.remote, target: v4.pod },
    pod,
    ...dropped("sourcePort", sourcePorts.needsHostMac, sourcePorts.needsSleeve),
  ),
  ...trials("other translated packets keep their path", { ...toExit, sourcePort: sourcePorts.needsSleeve }, "dropped"),
];

const toPublisher: Packet = { ...solicitation, target: v6.host };
const publisherOfIpv6: readonly Trial[] = [
  ...trials(
    "a published container looks for its next hop",
    toPublisher,
    "host",
    [{ type: 136 }, "host"],
    [{ type: 130 }, "host"],
    ...dropped("type", 128),
    ...dropped("protocol", "udp"),
    ...dropped("from", tap7),
  ),
  ...trials(
    "an interface that forwards IPv6 only for the mesh",
    { from: "eth0", source: v6.stranger, target: v6.laptop },
    "dropped",
    [{ from: "docker0" }, "wg0"],
    [{ port: ports.toPod }, `${pod} to ${v6.pod}`],
    ...dropped("target", v6.pod),
  ),
  ...trials(
    "a neighbour calls the host",
    { from: "eth0", source: v4.stranger, target: v4.hostInLan },
    "host",
    ...dropped("target", v4.host, v4.host7),
  ),
  ...trials("its IPv4 is the owner's matter", { from: "eth0", source: v4.stranger, target: v4.laptop }, "wg0"),
];

const separate = on("weavenet0007", addresses.host7);
const guards: Readonly<Record<string, readonly [Partial<IngressGuard>, readonly Trial[], script?: string]>> = {
  "a host that is not exposed": [{ hidden: [v4.host, "10.1.0.1"] }, hiddenHost],
  "an exposed host with origins": [
    {
      exposed: [...on("weave", addresses.host), ...separate],
      beyond: ["192.168.7.0/24"],
      origins: { weave: [`${v4.origin}/32`, `${v6.origin}/128`], weavenet0007: ["wg0"] },
      dnsAddresses: [v4.host],
    },
    exposedHost,
    masquerading(addresses.host),
  ],
  "the gateway of routes": [
    {
      hidden: [v4.host, "10.1.0.1"],
      exposed: separate,
      opened: { IPv4: ["eth0", "br0"], IPv6: [] },
      openedBridges: ["br0"],
      announced: [only(v4.origin), { from: printer, to: peer }],
      twoWay: [only(peer)],
      sites: [{ from: v4.hostInLan, to: "192.168.5.2" }],
    },
    routeGateway,
  ],
  "an exit gateway that publishes ports": [
    { hidden: [v4.host], exitAddresses: [v4.hostInLan], published: { IPv4: ["weave"], IPv6: [] } },
    exitGateway,
  ],
  "a host that publishes ports in IPv6": [
    { hidden: [v4.host], published: { IPv4: ["weave"], IPv6: ["weave"] }, opened: { IPv4: [], IPv6: ["eth0"] } },
    publisherOfIpv6,
  ],
  "a gateway of containers": [{ gateways: on("weave", addresses.gateway), exposed: separate }, privateGateway],
  "a gateway without br_netfilter": [
    { gateways: on("weave", addresses.gateway), exposed: separate },
    privateGateway,
    "sysctl -qw net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0",
  ],
  "an exposed gateway": [
    { gateways: on("weave", addresses.gateway), exposed: [...on("weave", addresses.host), ...separate] },
    exposedGateway,
  ],
  "a host with the node role": [
    { gateways: on("weave", addresses.gateway), exposed: separate, hasNodeRole: true },
    [...privateGateway, ...[v4, v6].flatMap(nodeRoleTrials)],
  ],
  "an exposed host with the node role": [
    {
      gateways: on("weave", addresses.gateway),
      exposed: [...on("weave", addresses.host), ...separate],
      hasNodeRole: true,
    },
    [...exposedWithNodeRole, ...[v4, v6].flatMap((own) => uTurnTrials(own, [own.host]))],
  ],
  "an exposed host with firewalld": [
    {
      gateways: on("weave", addresses.gateway),
      exposed: [...on("weave", addresses.host), ...separate],
      twoWay: [only(peer)],
      hasNodeRole: true,
      firewalld: { open: [{ protocol: 17, ports: { from: 7000, to: 7001 } }], zonedBridges: ["weavenet*"] },
    },
    [
      ...[v4, v6].flatMap(firewalldTrials),
      ...trials("an outside machine is left to firewalld", { from: "eth0", source: peer, target: v4.host }, "host"),
      ...trials(
        "a member calls the link-local address",
        { from: tap, source: v6.remote, target: linkLocalOfMac(hostMac) },
        "dropped",
      ),
    ],
  ],
  "a host whose route to the IPv6 prefix leads outside": [
    { hidden: [v4.host], opened: { IPv4: [], IPv6: ["br0"] }, openedBridges: ["br0"] },
    [
      ...trials(
        "an outsider poses as a container",
        { from: "eth0", source: "fd00::9:9", target: v6.hostInLan },
        "dropped",
        [{ source: "fd99::9" }, "host"],
      ),
      ...trials(
        "an outsider poses as a container at a translated port",
        { from: "eth0", source: "fd00::9:9", target: v6.pod, port: ports.toPod },
        "dropped",
        [{ target: v6.remote }, "dropped"],
      ),
      ...trials(
        "a container's frame crosses a bridge of the LAN",
        { from: "lan1", nextHop: "lan2", source: "fd00::8:9", target: "fd08::2" },
        "lan2",
      ),
    ],
    "ip route add fd00::8:0/112 dev br0",
  ],
  "a Kubernetes node": [
    {
      gateways: on("weave", addresses.gateway),
      exposed: separate,
      isNode: true,
      origins: { weave: ["wg0"] },
      delegated: addresses.delegated,
    },
    node,
    masquerading(addresses.gateway),
  ],
};

export const ingressSetUps: readonly SetUp[] = Object.entries(guards).map(([name, [guard, trials, script = ""]]) => {
  const tables = ingressRules({ ...closed, ...guard });
  return {
    name,
    tables,
    trials: [...trials, ...ownSourceTrials({ ...closed, ...guard })],
    open: () => packetBench({ ...layout, script: `${layout.script}\n${script}` }, tables),
  };
});
