/** Trials for the source check (source-rules.ts). */
import { isDeepStrictEqual } from "node:util";
import { parseAddressWithPrefix } from "../../base/address.ts";
import { priorityFor, sleeveMark } from "../devices/bridge.ts";
import type { Rule } from "../nftables/rules.ts";
import {
  containerCopyRules,
  hostCopyRule,
  optionErrorRules,
  programAsContainerRule,
  reassemblyErrorRules,
  type SourceLists,
  sourceFrames,
  sourcePackets,
} from "../spoofing/source-rules.ts";
import { spoofTables } from "../spoofing/spoof-rules.ts";
import { ipOptions } from "./header-trials.ts";
import { everyOf, type Layout, type Packet, packetBench, replyTo, type SetUp, trials } from "./packet-bench.ts";

const [tap, web, lan] = ["weave-tap", "vethweplweb", "lan0"];
/** A separate network, in which the host has no address. */
const [tap7, worker, lan7] = ["weave-tap0007", "vethweplworker", "lan7"];

/** Packets from this port pass only with the priority that keeps the frames of a LAN port off the fast path. */
const needsSleeve = 1004;
/** The host's firewall resets forwarded connections to this port. */
const rejectedPort = 1005;

/** A subnet outside the range in which the host has an address on the mesh. */
const beyond = { host: "192.168.8.1", peer: "192.168.8.9", host6: "fd08::1", peer6: "fd08::9" };
/** Addresses of the host's other networks, to which it has a route by the mesh. */
const [twin, twin6] = ["172.17.0.99", "fd17::99"];
/** It is behind a route of the mesh too, but the host reaches it by Docker's bridge. */
const routedLocally = "172.17.0.98";

const layout: Layout = {
  links: {
    [tap]: { bridge: "weave", machines: ["10.32.0.9", "fd00::9", "fe80::9"] },
    "weave-vxlan": { bridge: "weave" },
    [web]: { bridge: "weave", machines: ["10.32.0.2", "fd00::2"] },
    [lan]: { bridge: "weave" },
    [tap7]: { bridge: "weavenet0007" },
    [worker]: { bridge: "weavenet0007" },
    [lan7]: { bridge: "weavenet0007" },
    "weave-rt-ipip": {},
    vethdb: { bridge: "docker0", machines: ["172.17.0.2", "fd17::2"] },
    vethcache: { bridge: "docker0" },
    vethegress: { bridge: "docker_gwbridge", machines: ["172.18.0.2", "fd18::2"] },
    eth0: { machines: ["192.168.5.254", "fd05::fe"] },
  },
  addresses: {
    weave: ["10.32.255.1/16", "fd00::1/96", "239.1.1.1/32 autojoin", `${beyond.host}/24`, `${beyond.host6}/64`],
    docker0: ["172.17.0.1/16", "fd17::1/64"],
    docker_gwbridge: ["172.18.0.1/16", "fd18::1/64"],
    eth0: ["192.168.5.2/24", "fd05::2/64", "192.168.7.130/32", "fd07::130/128"],
  },
  // Docker's translations, a container that uses the route `default`, a LAN port, and a program that routes by the mark.
  // The host sends its IGMP reports by a timer. If they were tracked, another trial's packet would seem to be.
  script: `ip route add default via 192.168.5.254; ip route add default via fd05::fe; ip route add 10.33.0.0/16 dev weave-rt-ipip
    ip route add ${twin} via 10.32.0.9; ip route add ${twin6} via fd00::9
    ip rule add from 10.32.0.2 iif weave table 9; ip route add default via 10.32.0.9 table 9
    ip rule add pref 1 fwmark 2/2 prohibit; sysctl -qw net.ipv4.conf.weave.send_redirects=0 net.ipv4.conf.all.send_redirects=0
    nft 'table ip docker {
      chain published { type nat hook prerouting priority -100; fib daddr type local udp dport 8080 dnat to 172.17.0.2; }
      chain leaving { type nat hook postrouting priority 100
        ip saddr 172.17.0.0/16 oifname != docker0 masquerade; iifname weave ip saddr 10.32.0.2 oifname weave masquerade; }; }
    table ip reports { chain sent { type filter hook output priority -300; meta l4proto igmp notrack; }; }
    table ip6 tracking { chain tracking { ct state new; }; }
    table ip6 firewall { chain passing { type filter hook forward priority 0; tcp dport ${rejectedPort} reject with tcp reset; }; }
    table bridge steering { chain leaving { type filter hook postrouting priority 0
      udp sport ${needsSleeve} meta priority != ${priorityFor(sleeveMark)} drop; }; }
    table netdev lan { chain arriving { type filter hook ingress devices = { ${lan}, ${lan7} } priority 0
      meta priority set ${priorityFor(sleeveMark)}; }; }'`,
  showsTracking: true,
};

const between = (from: string, to = from) => ({ from, to });
const mesh = [between("10.32.0.0", "10.39.255.255"), between("fd00::", "fd00::ffff:ffff")];
const sources: SourceLists = {
  mesh,
  receivers: [...mesh, between("192.168.7.9"), between("fd07::9")],
  elsewhere: [
    between("172.17.0.0", "172.17.255.255"),
    between("192.168.5.0", "192.168.5.255"),
    between("fd17::", "fd17::ffff"),
  ],
  own: ["10.36.0.130", "fd00::130", "192.168.7.130", "fd07::130"].map((address) => between(address)),
  internet: [between("203.0.113.0", "203.0.113.255"), between("2001:db8::", "2001:db8::ffff")],
  routed: [between(routedLocally, twin), between("203.0.113.0", "203.0.113.127")],
  published: ["10.32.0.2", "fd00::2"].map((address) => ({ address, protocol: "udp", ports: { from: 80, to: 81 } })),
};

async function benchWith(rpFilter: number, filtersBridges: boolean) {
  const bench = await packetBench(layout);
  try {
    const identity = (link: string, addresses: string[], ipv6: string[]) => ({
      mac: bench.macOf(link),
      addresses: addresses.flatMap((text) => parseAddressWithPrefix(text) ?? []),
      ipv6,
      allowed: [],
    });
    const ofWeb = ["10.32.0.2/16", "10.32.0.3/16", "192.168.7.9/24"];
    await bench.host.spoofing.allowPort(web, identity(web, ofWeb, ["fd00::2", "fd00::3", "fd07::9"]));
    await bench.host.spoofing.allowPort(worker, identity(worker, ["10.39.0.2/24"], []));
    await bench.host.spoofing.guardSources(sources);
    await bench.host.kernel.gate.open();
    const calls = ["iptables", "ip6tables"].map(
      (name) => `net.bridge.bridge-nf-call-${name}=${Number(filtersBridges)}`,
    );
    await bench.sh(`sysctl -qw net.ipv4.conf.all.rp_filter=${rpFilter} ${calls.join(" ")}`);
    return bench;
  } catch (error) {
    await bench[Symbol.asyncDispose]();
    throw error;
  }
}

/** The host would route these packets, or accept them itself. */
function trialsForHost() {
  const ofMember: Packet = { from: tap, source: "10.32.0.9", target: "10.32.255.1" };
  const call: Packet = { from: web, source: "10.32.0.2", target: "203.0.113.9" };
  const masqueraded = { ...call, source: "10.32.255.1" };
  const error: Packet = { ...ofMember, source: "192.168.9.1", protocol: "icmp", type: 3, quotes: masqueraded };
  const ofDatabase: Packet = { from: "vethdb", source: "172.17.0.2", target: "203.0.113.9" };
  const forgeries = ["172.17.0.2", "192.168.5.50", "192.168.5.2", "10.9.9.9", "169.254.169.254", "203.0.113.200"];
  const dropped = (source: string) => [{ source }, "dropped"] as const;
  return [
    ...[tap, "weave-vxlan", lan].flatMap((from) => [
      ...trials(
        `a member calls the host by ${from}`,
        { ...ofMember, from },
        "host, tracked",
        ...forgeries.map(dropped),
      ),
      ...trials(
        `a member has the host route a packet by ${from}`,
        { ...ofMember, from, target: "10.32.0.2" },
        `${web}, tracked`,
        ...[...forgeries, "203.0.113.9"].map(dropped),
      ),
    ]),
    ...trials(
      "a member has the host route IPv6",
      { from: tap, source: "fd00::9", target: "fd00::2" },
      `${web}, tracked`,
      ...["fd17::2", "fd05::fe", "2001:db8::9"].map(dropped),
    ),
    ...trials(
      "a link-local source calls the host",
      { from: tap, source: "fe80::9", target: "fd00::1" },
      "host, tracked",
      ...["fd05::2", "fd00::2", "fd17::2"].map((target) => [{ target }, "dropped"] as const),
    ),
    ...trials("a member sends fragments", { ...ofMember, isFragmented: true }, "host, tracked", dropped("172.17.0.2")),
    ...trials("a member sends no VLAN tag", ofMember, "host, tracked", [{ hasVlanTag: true }, "dropped"]),
    ...trials("a tag hides no forgery", { ...ofMember, source: "172.17.0.2", hasVlanTag: true }, "dropped"),
    ...trials("a network in which the host has no address", ofMember, "host, tracked", [{ from: tap7 }, "dropped"]),
    ...trials(
      "a container there calls the host",
      { from: worker, source: "10.39.0.2", target: "192.168.5.2" },
      "dropped",
      [{ target: "192.168.5.254" }, "dropped"],
    ),
    ...trials("a member's error for a host that has no route to it", { ...error, source: "10.39.0.9" }, "dropped"),
    ...trials(
      "IPv6 from another interface needs no return route by it",
      { from: "eth0", source: "fd17::2", target: "fd05::2" },
      "host, tracked",
    ),
    ...trials("a reply by a route", { ...replyTo(masqueraded, tap), after: [call] }, `${web} to 10.32.0.2`),
    ...trials("an error on a route", { ...error, after: [call] }, `${web} to 10.32.0.2`, [{ type: 8 }, "dropped"]),
    ...trials(
      "a reply to one of Docker's containers",
      { ...replyTo({ ...ofDatabase, source: "192.168.5.2" }, "eth0"), after: [ofDatabase] },
      "vethdb to 172.17.0.2",
      [{ from: tap }, "dropped"],
    ),
    ...trials(
      "an error for one of Docker's containers",
      {
        ...error,
        from: "eth0",
        target: "192.168.5.2",
        quotes: { ...ofDatabase, source: "192.168.5.2" },
        after: [ofDatabase],
      },
      "vethdb to 172.17.0.2",
      [{ from: tap }, "dropped"],
    ),
    ...trials(
      "a container of a routed mesh calls through a tunnel",
      { from: "weave-rt-ipip", source: "10.33.0.9", target: "192.168.5.254" },
      "eth0, tracked",
      ...forgeries.map(dropped),
    ),
  ];
}

/** A member supplies the first fragment, and with it the ports, of a datagram that does not come from the mesh. */
function trialsOfFragments() {
  const completes = (name: string, datagram: Packet, fate: string) => {
    const first: Packet = { ...datagram, fragment: "first" };
    const last: Packet = { ...datagram, fragment: "last" };
    return trials(name, { ...last, after: [first] }, fate, [{ after: [{ ...first, from: tap }] }, "dropped"]);
  };
  const passes = (name: string, source: string, target: string) => {
    const first: Packet = { from: tap, source, target, fragment: "first" };
    return trials(name, { ...first, fragment: "last", after: [first] }, "host, tracked");
  };
  return [
    ...completes(
      "a datagram from the internet",
      { from: "eth0", source: "203.0.113.9", target: "192.168.5.2" },
      "host, tracked",
    ),
    ...completes("the same in IPv6", { from: "eth0", source: "2001:db8::9", target: "fd17::1" }, "host, tracked"),
    ...completes(
      "a datagram from Docker's network",
      { from: "vethdb", source: "172.17.0.2", target: "10.32.255.1" },
      "host, tracked",
    ),
    ...completes("the same in IPv6", { from: "vethdb", source: "fd17::2", target: "fd00::1" }, "host, tracked"),
    ...[
      { source: "203.0.113.9", target: "192.168.7.130" },
      { source: "2001:db8::9", target: "fd07::130" },
    ].flatMap((ends) =>
      completes("a datagram for the host in a container's LAN", { from: "eth0", ...ends }, "host, tracked"),
    ),
    ...passes("a member's fragments", "10.32.0.9", "192.168.5.2"),
    ...passes("a member's fragments of IPv6", "fd00::9", "fd17::1"),
    ...passes("fragments in a subnet outside the range", beyond.peer, beyond.host),
    ...passes("the same in IPv6", beyond.peer6, beyond.host6),
    ...passes("fragments from a network that is also behind a route", twin, "10.32.255.1"),
    ...completes(
      "such a network's datagram outside the mesh",
      { from: "vethdb", source: routedLocally, target: "172.17.0.1" },
      "host, tracked",
    ),
    ...[
      { source: twin, target: "192.168.5.2" },
      { source: twin6, target: "fd17::1" },
      { source: twin, target: "192.168.7.130" },
      { source: twin6, target: "fd07::130" },
    ].flatMap((ends) =>
      trials("a whole packet is judged by its return route", { from: tap, ...ends }, "host, tracked"),
    ),
  ];
}

/** The bridge would pass these frames on. */
function trialsAcrossBridge(filtersBridges: boolean) {
  const tracked = (fate: string) => (filtersBridges ? `${fate}, tracked` : fate);
  const toWeb: Packet = { from: tap, nextHop: web, source: "10.32.0.9", target: "10.32.0.2" };
  const toWeb6: Packet = { ...toWeb, source: "fd00::9", target: "fd00::2" };
  const visit: Packet = { ...toWeb, source: "203.0.113.9", port: 80 };
  const visit6: Packet = { ...toWeb6, source: "2001:db8::9", port: 80 };
  const toDevice: Packet = { from: tap, nextHop: lan, source: "192.168.7.1", target: "192.168.7.2" };
  const toDevice6: Packet = { ...toDevice, source: "fd07::1", target: "fd07::2" };
  const toWorker: Packet = { from: tap7, nextHop: worker, source: "10.39.0.9", target: "10.39.0.2" };
  const dropped = (source: string) => [{ source }, "dropped"] as const;
  return [
    ...[tap, "weave-vxlan", lan].flatMap((from) =>
      trials(
        `a frame for a container by ${from}`,
        { ...toWeb, from },
        tracked(web),
        [{ source: "192.168.7.1" }, tracked(web)],
        ...["172.17.0.2", "192.168.5.2", "192.168.5.50", "203.0.113.9"].map(dropped),
      ),
    ),
    ...trials(
      "a device calls a container of another host",
      { from: lan, nextHop: tap, source: "192.168.7.1", target: "10.32.0.9", sourcePort: needsSleeve },
      tracked(tap),
    ),
    ...trials(
      "the same on a separate network",
      { from: lan7, nextHop: tap7, source: "192.168.7.1", target: "10.39.0.9", sourcePort: needsSleeve },
      tracked(tap7),
    ),
    ...trials(
      "a container sends from an address to which the host has no route by the bridge",
      { from: web, nextHop: tap, source: "fd07::9", target: "fd00::9" },
      tracked(tap),
    ),
    ...trials(
      "a frame for another MAC has the address and port that Docker publishes",
      { ...toDevice, target: "10.32.255.1", port: 8080 },
      lan,
    ),
    ...trials(
      "a frame has the host's address in a LAN inside the range",
      { ...toWeb, source: "10.36.0.130" },
      "dropped",
    ),
    ...trials("the same in IPv6", { ...toWeb6, source: "fd00::130" }, "dropped"),
    ...trials(
      "the host calls a container through their common LAN",
      { ...toWeb, source: "192.168.7.130", target: "192.168.7.9" },
      tracked(web),
      [{ target: toWeb.target }, "dropped"],
      [{ target: "192.168.7.255" }, web],
    ),
    ...trials("the same in IPv6", { ...toWeb, source: "fd07::130", target: "fd07::9" }, tracked(web), [
      { target: toWeb6.target },
      "dropped",
    ]),
    ...trials("a frame for a device has the host's address in the range", { ...toDevice, source: "10.36.0.130" }, lan),
    ...trials("the same in IPv6", { ...toDevice6, source: "fd00::130" }, lan),
    ...trials("a device forges IPv6 for a container", { ...toWeb6, from: lan, source: "fd17::2" }, "dropped"),
    ...trials("a frame comes from a group", { ...toWeb, source: "224.0.0.1" }, "dropped", dropped("255.255.255.255")),
    ...trials("a frame comes from a group of IPv6", { ...toWeb6, source: "ff02::1" }, "dropped"),
    ...trials(
      "a frame on a separate network",
      toWorker,
      tracked(worker),
      dropped("172.17.0.2"),
      dropped("203.0.113.9"),
    ),
    ...trials(
      "IPv6 for a container",
      toWeb6,
      tracked(web),
      [{ source: "fd07::1" }, tracked(web)],
      ...["fd17::2", "2001:db8::9"].map(dropped),
    ),
    ...trials(
      "a forgery for a container",
      { ...toWeb, source: "172.17.0.2" },
      "dropped",
      ...[{ nextHop: "all" }, { isFragmented: true }, { hasVlanTag: true }, { target: "192.168.7.9" }].map(
        (change) => [change, "dropped"] as const,
      ),
    ),
    ...trials(
      "a client of a published port",
      visit,
      tracked(web),
      [{ port: 81 }, tracked(web)],
      [{ port: 79 }, "dropped"],
      [{ port: 82 }, "dropped"],
      [{ protocol: "tcp" }, "dropped"],
      [{ target: "10.32.0.3" }, "dropped"],
      [{ hasVlanTag: true }, "dropped"],
      dropped("172.17.0.2"),
    ),
    ...trials(
      "a client's fragments",
      { ...visit, isFragmented: true },
      tracked(web),
      [{ target: "10.32.0.3" }, "dropped"],
      [{ port: 82 }, filtersBridges ? "dropped" : `last fragment at ${web}`],
    ),
    ...trials(
      "an error on the way to a client",
      { ...visit, protocol: "icmp", type: 3, quotes: replyTo(visit, web) },
      web,
      [{ type: 11 }, web],
      [{ type: 5 }, "dropped"],
      [{ target: "10.32.0.3" }, "dropped"],
    ),
    ...trials(
      "an IPv6 client of a published port",
      visit6,
      tracked(web),
      [{ port: 81 }, tracked(web)],
      [{ port: 79 }, "dropped"],
      [{ port: 82 }, "dropped"],
      [{ protocol: "tcp" }, "dropped"],
      [{ target: "fd00::3" }, "dropped"],
      dropped("fd17::2"),
    ),
    // With br_netfilter the kernel joins the fragments, and the bench does not recognize the new ones.
    ...(filtersBridges
      ? []
      : trials(
          "an IPv6 client's fragments",
          { ...visit6, isFragmented: true },
          web,
          [{ target: "fd00::3" }, "dropped"],
          [{ port: 82 }, `last fragment at ${web}`],
        )),
    ...trials(
      "an error on the way to an IPv6 client",
      { ...visit6, protocol: "icmp", type: 2, quotes: replyTo(visit6, web) },
      web,
      [{ type: 1 }, web],
      [{ type: 3 }, web],
      [{ type: 137 }, "dropped"],
      [{ target: "fd00::3" }, "dropped"],
    ),
    ...trials(
      "a container with an address in a LAN",
      { ...toWeb, source: "192.168.7.1", target: "192.168.7.9" },
      tracked(web),
      [{ source: "203.0.113.9" }, tracked(web)],
    ),
    ...trials(
      "a container with an IPv6 address of a LAN",
      { ...toWeb, source: "fd07::1", target: "fd07::9" },
      tracked(web),
      [{ source: "2001:db8::9" }, tracked(web)],
      dropped("fd17::2"),
    ),
    // Docker would masquerade a tracked frame from its subnet.
    ...trials(
      "a frame between two LANs",
      toDevice,
      lan,
      ...["172.17.0.2", "192.168.5.50", "203.0.113.9"].map((source) => [{ source }, lan] as const),
      [{ source: "10.32.0.9" }, tracked(lan)],
    ),
    ...trials(
      "IPv6 between two LANs",
      toDevice6,
      lan,
      [{ source: "fd17::2" }, lan],
      [{ source: "fd00::9" }, tracked(lan)],
      [{ source: "fe80::9" }, tracked(lan)],
    ),
    ...trials(
      "a frame on Docker's bridge",
      { from: "vethdb", nextHop: "vethcache", source: "172.17.0.2", target: "172.17.0.3" },
      tracked("vethcache"),
      [{ source: "10.9.9.9" }, tracked("vethcache")],
    ),
    ...trials(
      "one of Docker's containers calls the host",
      { from: "vethdb", source: "172.17.0.2", target: "172.17.0.1" },
      "host, tracked",
    ),
    // Docker's translation would take the frame to a published port.
    ...trials(
      "a container sends to the host's address, but to another MAC",
      { from: worker, nextHop: tap7, source: "10.39.0.2", target: "192.168.5.2", port: 8080 },
      tap7,
      [{ target: "192.168.5.3" }, tracked(tap7)],
    ),
    ...trials(
      "a container does so on a network in which the host has an address",
      { from: web, nextHop: lan, source: "10.32.0.2", target: "10.32.255.1" },
      tracked(lan),
    ),
  ];
}

/** The host gets its copy only from a source that it reaches by that bridge. */
function trialsForAll(filtersBridges: boolean) {
  const ports = `${lan}, ${web}`;
  const tracked = (fate: string) => (filtersBridges ? `${fate}, tracked` : fate);
  const toAll: Packet = { from: tap, nextHop: "all", source: "10.32.0.9", target: "255.255.255.255" };
  const toAll6: Packet = { ...toAll, source: "fd00::9", target: "ff02::1" };
  return [
    ...trials(
      "a broadcast",
      toAll,
      `host, ${ports}, tracked`,
      [{ source: "192.168.7.1" }, tracked(ports)],
      [{ source: "172.17.0.2" }, lan],
      [{ source: "192.168.7.130" }, lan],
      [{ from: tap7 }, tracked(`${lan7}, ${worker}`)],
    ),
    ...[
      { ...toAll, source: "172.17.0.2" },
      { ...toAll6, source: "fd17::2" },
      { ...toAll, source: "192.168.7.130" },
      { ...toAll6, source: "fd07::130" },
    ].flatMap((frame) =>
      trials(
        "a device in a network of the host calls all by a LAN port",
        { ...frame, from: lan },
        everyOf(web, tap, "weave-vxlan"),
      ),
    ),
    ...trials(
      "a tunnel's frame for all",
      { from: "weave-rt-ipip", nextHop: "all", source: "10.33.0.9", target: "10.32.255.1" },
      "host, tracked",
    ),
    ...trials(
      "IPv6 multicast",
      toAll6,
      `host, ${ports}, tracked`,
      [{ source: "fe80::9" }, `host, ${ports}, tracked`],
      [{ source: "fd07::1" }, tracked(ports)],
      [{ source: "fd07::130" }, lan],
      [{ source: "fd17::2" }, lan],
    ),
    ...trials(
      "a listener's report before it has an address",
      { ...toAll6, source: "::", protocol: "icmp", type: 143 },
      `host, ${ports}`,
      [{ source: "fd07::1" }, ports],
      [{ protocol: "udp" }, tracked(ports)],
    ),
    ...trials(
      "the querier's query for one group",
      { ...toAll, source: "0.0.0.0", target: "239.1.1.1", protocol: "igmp", type: 0x11 },
      `host, ${ports}, tracked`,
    ),
  ];
}

/** The host reaches the containers at 192.168.7.9 and fd07::9 only by its default route. */
function trialsOfReassemblyErrors() {
  return [
    { source: "192.168.5.2", target: "192.168.7.9", type: 11, neighbour: "192.168.5.254", routable: "10.32.0.2" },
    { source: "fd05::2", target: "fd07::9", type: 3, neighbour: "fd05::fe", routable: "fd00::2" },
  ].flatMap(({ source, target, type, neighbour, routable }) => {
    const quotes: Packet = { from: web, source: target, target: source };
    const error: Packet = { from: "host", source, target, protocol: "icmp", type, code: 1, quotes };
    return trials(
      `the host reports an incomplete datagram to ${target}`,
      error,
      "dropped",
      [{ target: neighbour }, "eth0"],
      [{ target: routable }, web],
      [{ code: 0 }, "eth0"],
      [{ type: type + 1 }, "eth0"],
    );
  });
}

function trialsOfSourceRoutedErrors() {
  const tracked = (fate: string) => `${fate}, tracked`;
  const ping: Packet = { from: "host", source: "10.32.255.1", target: "10.32.0.2", protocol: "icmp", type: 8 };
  return trials(
    "the host sends ICMP with IP options to a container",
    { ...ping, options: ipOptions.routerAlert },
    "dropped",
    [{ options: "" }, tracked(web)],
    [{ target: "172.18.0.2" }, "dropped"],
    [{ target: "192.168.5.254" }, tracked("eth0")],
    [{ protocol: "udp" }, tracked(web)],
  ).concat(trials("the host pings an egress interface", { ...ping, target: "172.18.0.2" }, tracked("vethegress")));
}

function trialsOfParameterProblems() {
  return Object.entries({ "fd00::2": web, "fd18::2": "vethegress" }).flatMap(([target, port]) => {
    const quotes: Packet = { from: "eth0", source: target, target: "fd05::2" };
    return trials(
      `the host reports an unknown option to ${target}`,
      { from: "host", source: "fd05::2", target, protocol: "icmp", type: 4, code: 2, quotes },
      "dropped",
      [{ code: 1 }, port],
      [{ type: 1 }, port],
      [{ target: "fd05::fe" }, "eth0"],
    );
  });
}

function trialsOfHostPrograms() {
  return [
    ...trials(
      "a program of the host sends with a container's address",
      { from: "host", source: "fd00::2", target: "fd00::9", isOfUser: true },
      "dropped",
      [{ isOfUser: false }, "dropped"],
      [{ target: "fd05::fe" }, "dropped"],
      [{ source: "fd00::1" }, `${tap}, tracked`],
      [{ source: "fd05::99" }, `${tap}, tracked`],
    ),
    ...trials(
      "the host's firewall resets a connection in a container's name",
      { from: "eth0", source: "fd05::fe", target: "fd00::2", protocol: "tcp", port: rejectedPort },
      "refused",
    ),
  ];
}

const allTrials = (filtersBridges: boolean) => [
  ...trialsForHost(),
  ...trialsOfFragments(),
  ...trialsOfReassemblyErrors(),
  ...trialsOfSourceRoutedErrors(),
  ...trialsOfParameterProblems(),
  ...trialsOfHostPrograms(),
  ...trialsAcrossBridge(filtersBridges),
  ...trialsForAll(filtersBridges),
];

const parts = [sourceFrames(undefined), sourcePackets(undefined)];
const ownRules = [
  hostCopyRule,
  ...containerCopyRules,
  ...reassemblyErrorRules,
  ...optionErrorRules,
  programAsContainerRule,
  ...parts.flatMap(({ arriving, chains }) => [...arriving, ...chains.flatMap(({ rules }) => rules)]),
];
export const isSourceRule = (rule: Rule): boolean => ownRules.some((own) => isDeepStrictEqual(own, rule));

export function sourceSetUp(rpFilter: number, filtersBridges: boolean): SetUp {
  return {
    name: `rp_filter ${rpFilter}, br_netfilter ${filtersBridges ? "on" : "off"}`,
    tables: spoofTables(() => [], { ours: [], foreign: [] }, undefined),
    isFiltered: isSourceRule,
    trials: allTrials(filtersBridges),
    open: () => benchWith(rpFilter, filtersBridges),
  };
}
