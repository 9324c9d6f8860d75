/** Trials for the guard of a mesh that routes (routed-rules.ts), and of its tunnels (routed-tunnels.ts). */
import { type Cidr, parseAddressWithPrefix } from "../../../base/address.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { tunnelDevices } from "../../../host/devices/network-devices.ts";
import { ipOptions, unlistedOptions } from "../../../host/testing/header-trials.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  type SetUp,
  setUpOf,
  type Trial,
  trials,
  withElements,
} from "../../../host/testing/packet-bench.ts";
import { routedGuard } from "../routed-rules.ts";
import { tunnelChains, tunnelProtocols, tunnels } from "../routed-tunnels.ts";

const [probePort, vxlanPort, masqueraded] = [6784, 6785, 1001];
const [tap, tunnel] = ["weave-tap", tunnelDevices.ipip];
const [host, hostInRange, pod, neighbourPod] = ["192.168.5.1", "10.32.0.1", "10.32.0.5", "10.32.0.6"];
/** Machines on the segment of eth0. */
const [agreedHop, otherHop, formerPeer] = ["192.168.5.7", "192.168.5.8", "192.168.5.9"];

/** Remote addresses, each with its route. */
const routes = {
  plain: ["10.33.0.1", agreedHop, "eth0"],
  plainByOtherHop: ["10.33.0.2", otherHop, "eth0"],
  plainByOtherLink: ["10.33.0.3", agreedHop, "eth1"],
  former: ["10.34.0.1", agreedHop, "eth0"],
  tunnelled: ["10.35.0.1", agreedHop, tunnel],
  tunnelledByOtherHop: ["10.35.0.2", otherHop, tunnel],
  tunnelledByPlainRoute: ["10.35.0.3", agreedHop, "eth0"],
  unagreed: ["10.36.0.1", agreedHop, "eth0"],
  unagreedByTunnel: ["10.36.0.2", agreedHop, tunnel],
  bySleeve: ["10.37.0.1", agreedHop, tap],
  twoWay: ["192.168.9.1", agreedHop, "eth1"],
  stranger: ["192.168.10.1", agreedHop, "eth1"],
} as const;
const at = (name: keyof typeof routes) => routes[name][0];
const blockOf = (name: keyof typeof routes) => [{ from: at(name), to: at(name).replace(/1$/, "255") }];

const hops = { machines: [agreedHop, otherHop, formerPeer] };
const layout: Layout = {
  links: {
    eth0: { machines: [...hops.machines, "fd05::9"] },
    eth1: hops,
    [tap]: hops,
    [tunnel]: hops,
    weave: { machines: [pod, neighbourPod] },
  },
  addresses: { eth0: [`${host}/24`, "fd05::1/64"], weave: [`${hostInRange}/24`, `${linkLocalAddress}/32`] },
  script: [
    ...Object.values(routes).map(([address, hop, link]) => `ip route add ${address} via ${hop} dev ${link} onlink`),
    `nft 'table ip others { chain leaving { type nat hook postrouting priority 100; ip saddr 172.17.0.2 masquerade; }; }'`,
  ].join("\n"),
};

function guardTrials(): readonly Trial[] {
  const sent: Packet = { from: "weave", source: pod, target: at("plain") };
  const arriving: Packet = { from: "eth0", source: at("plain"), target: pod };
  const passing: Packet = { from: "eth0", source: at("stranger"), target: at("twoWay") };
  const toHost: Packet = { from: "eth0", source: at("stranger"), target: host };
  const probe: Packet = { from: "host", source: host, target: agreedHop, sourcePort: probePort, port: probePort };
  const refused = [
    "plainByOtherHop",
    "plainByOtherLink",
    "former",
    "tunnelledByOtherHop",
    "tunnelledByPlainRoute",
    "unagreed",
    "unagreedByTunnel",
    "stranger",
  ] as const;
  return [
    ...trials(
      "a container sends by a plain route",
      sent,
      "eth0",
      [{ target: at("tunnelled") }, tunnel],
      [{ target: at("bySleeve") }, tap],
      [{ target: at("twoWay") }, "eth1"],
      [{ target: neighbourPod }, "weave"],
      ...droppedWith(...refused.map((name) => ({ target: at(name) })), { from: tap }),
    ),
    ...trials(
      "a packet arrives by a plain route",
      arriving,
      "weave",
      [{ source: at("former") }, "weave"],
      [{ source: at("twoWay") }, "weave"],
      [{ from: tap }, "weave"],
      [{ from: tunnel }, "weave"],
      ...droppedWith({ source: at("unagreed") }, { from: "eth1" }, { target: at("twoWay") }),
    ),
    ...[
      arriving,
      { ...arriving, source: at("former") },
      ...[tap, tunnel].map((from) => ({ ...arriving, from, source: at("bySleeve") })),
    ].flatMap((packet) =>
      trials(
        `a Router Alert of ${packet.source} by ${packet.from}`,
        { ...packet, options: ipOptions.routerAlert },
        "weave",
        [{ options: "" }, "weave"],
        ...droppedWith(...unlistedOptions),
      ),
    ),
    ...trials("other traffic keeps its options", { ...passing, options: "01010100" }, "eth1"),
    ...trials(
      "a packet from a former block",
      { ...arriving, source: at("former") },
      "weave",
      ...droppedWith({ from: "eth1" }, { target: at("bySleeve") }),
    ),
    ...trials(
      "a packet from a two-way route",
      { ...arriving, source: at("twoWay") },
      "weave",
      ...droppedWith({ target: at("bySleeve") }),
    ),
    ...trials(
      "a packet from a segment for the mesh",
      { ...passing, target: at("plain") },
      "eth0",
      ...droppedWith({ source: at("plainByOtherHop") }),
    ),
    ...trials(
      "other traffic passes the host",
      passing,
      "eth1",
      ...droppedWith({ from: tap }, { target: at("bySleeve") }, { target: at("tunnelled") }, { target: pod }),
    ),
    ...trials(
      "other traffic reaches the host",
      toHost,
      "host",
      ...droppedWith(
        { from: "weave" },
        { from: tap },
        { from: tunnel },
        { source: at("plain") },
        { source: at("former") },
      ),
    ),
    ...trials(
      "a container asks the DNS server",
      { ...toHost, from: "weave", target: linkLocalAddress },
      "host",
      ...droppedWith({ from: tap }),
    ),
    ...trials(
      "a host's probe",
      { from: tunnel, source: at("tunnelled"), target: hostInRange, port: probePort },
      "host",
      ...droppedWith({ source: at("unagreed") }, { port: 9 }, { protocol: "tcp" }, { from: tap }, { from: "weave" }),
    ),
    ...trials(
      "a user sends a probe",
      { ...probe, isOfUser: true },
      "dropped",
      ...[{ isOfUser: false }, { sourcePort: 999 }, { port: 9 }, { protocol: "tcp" } as const].map(
        (change) => [change, "eth0"] as const,
      ),
    ),
    ...trials(
      "a redirect",
      { from: "host", source: hostInRange, target: pod, protocol: "icmp", type: 5 },
      "dropped",
      [{ type: 8 }, "weave"],
      [{ target: agreedHop }, "eth0"],
    ),
  ];
}

function tunnelTrials(protocol: "ipip" | "udp"): readonly Trial[] {
  const arriving: Packet = { from: "eth0", source: agreedHop, target: host, protocol, port: vxlanPort };
  const leaving: Packet = { ...arriving, from: "host", source: host, target: agreedHop };
  const unlike = (fate: string) => [
    [{ protocol: "tcp" }, fate] as const,
    ...(protocol === "udp" ? [[{ port: 9 }, fate] as const] : []),
  ];
  const translated = `eth0 from ${host}`;
  const named = (text: string) => `${protocol} ${text}`;
  return [
    ...trials(
      named("from a peer"),
      arriving,
      "host",
      [{ source: formerPeer }, "host"],
      ...droppedWith({ target: hostInRange }),
    ),
    ...trials(named("from a stranger"), { ...arriving, source: otherHop }, "dropped", ...unlike("host")),
    ...trials(named("with a forged source"), { ...arriving, from: "eth1" }, "dropped", ...unlike("host"), [
      { target: at("stranger") },
      "eth1",
    ]),
    ...trials(named("to a peer"), leaving, "eth0", ...droppedWith({ target: formerPeer })),
    ...trials(named("to a stranger"), { ...leaving, target: otherHop }, "dropped", ...unlike("eth0")),
    ...trials(named("of a user"), { ...leaving, isOfUser: true }, "dropped", ...unlike("eth0")),
    ...trials(
      named("gets the host's address"),
      { ...leaving, from: "eth1", source: "172.17.0.2", sourcePort: masqueraded },
      "dropped",
      ...unlike(translated),
      [{ source: "172.17.0.3" }, "eth0"],
      [{ from: "host" }, translated],
      [{ from: tunnel }, translated],
    ),
    ...trials(named("arrives over IPv6"), { ...arriving, source: "fd05::9", target: "fd05::1" }, "host", [
      { from: "eth1" },
      "host",
    ]),
    ...trials(
      named("leaves over IPv6"),
      { ...leaving, source: "fd05::1", target: "fd05::9" },
      "eth0",
      [{ isOfUser: true }, "eth0"],
      [{ from: "eth1" }, "eth0"],
    ),
  ];
}

const outerChains = tunnelChains(tunnels, parseAddressWithPrefix("10.32.0.0/13") as Cidr, vxlanPort);
const byBoth = (address: string) => Object.values(tunnelProtocols).map((protocol) => [address, protocol]);
const table = withElements(routedGuard(probePort, outerChains, false), {
  next_hops: ["eth0", tunnel].map((link) => [link, agreedHop]),
  blocks: blockOf("plain"),
  former_blocks: blockOf("former"),
  tunnel_blocks: blockOf("tunnelled"),
  outside: blockOf("twoWay"),
  hosts: [at("tunnelled")],
  segments: ["eth0"],
  tunnel_peers: byBoth(agreedHop),
  former_tunnel_peers: byBoth(formerPeer),
});

/** The guard would hide some fates of the tunnels' packets, so each has a set-up of its own. */
export const routedSetUps: readonly SetUp[] = [
  setUpOf(
    "the guard of routes",
    layout,
    [{ ...table, chains: table.chains.filter((chain) => !outerChains.includes(chain)) }],
    guardTrials(),
  ),
  setUpOf(
    "the guard of tunnels",
    layout,
    [{ ...table, chains: outerChains }],
    [...tunnelTrials("ipip"), ...tunnelTrials("udp")],
  ),
];
