/** Trials for the rules of announced routes (route-guard.ts, pod-routes.ts). */
import type { TableSpec } from "../../../host/kernel/state.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  packetBench,
  type SetUp,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { podMark, serviceMark } from "../pod-routes.ts";
import { bridgedGuard, probePort, routedSubnetGuard } from "../route-guard.ts";

const [address, range] = ["10.32.255.1", "10.32.0.0/13"];
/** Later rules masquerade the packets from this port, as they do all packets on an exposed host. */
const exposed = 1_234;
const network = (prefix: string) => ({ from: `${prefix}.0`, to: `${prefix}.255` });

/**
 * This host announces 192.168.1.0/24, and 192.168.2.0/24 in both directions. Another gateway announces 192.168.3.0/24.
 * The host reaches the upper half of each network by the other side. The bridge `weave` is a plain link here. The links `chosen` and `service` show which mark a packet had when the host routed it.
 */
const layout: Layout = {
  links: {
    weave: { machines: ["10.32.0.2", "10.32.0.3", "10.32.0.9"] },
    weavenet0007: {},
    lan: { machines: ["192.168.1.9", "192.168.2.9"] },
    eth0: { machines: ["192.168.5.254"] },
    docker0: { machines: ["172.17.0.2"] },
    chosen: { machines: ["192.168.8.1"] },
    service: { machines: ["192.168.8.2"] },
  },
  addresses: {
    weave: [`${address}/16`],
    lan: ["192.168.1.1/24", "192.168.2.1/24"],
    eth0: ["192.168.5.2/24", "198.51.100.1/32"],
    docker0: ["172.17.0.1/16"],
  },
  script: `ip route add default via 192.168.5.254; ip route add 192.168.3.0/24 via 10.32.0.9
    ip route add 192.168.1.128/25 via 10.32.0.9; ip route add 192.168.2.128/25 via 10.32.0.9; ip route add 192.168.3.128/25 via 192.168.5.254
    ip route add 203.0.113.0/24 via 10.32.0.9 table 8
    sysctl -qw net.ipv4.conf.weave.send_redirects=0 net.ipv4.conf.all.send_redirects=0
    ip rule add fwmark ${podMark}/${podMark} sport 1000 table 8; ip route add default via 192.168.8.1 dev chosen onlink table 8
    ip rule add fwmark ${serviceMark}/${serviceMark} sport 1000 table 9; ip route add default via 192.168.8.2 dev service onlink table 9
    nft 'table ip others { chain translating { type nat hook prerouting priority -100
      udp dport 8080 dnat to 172.17.0.2; udp dport 8081 dnat to 10.32.0.3; udp dport 8082 dnat to 203.0.113.9; }
      chain exposed { type nat hook postrouting priority 200; udp sport ${exposed} masquerade; }; }'`,
};

const sets = {
  routed: [{ from: "10.32.0.2", to: "10.32.0.2" }],
  forwarded: [{ from: "192.168.1.0", to: "192.168.2.255" }],
  twoWay: [network("192.168.2")],
  exitAddresses: [{ from: "198.51.100.1", to: "198.51.100.1" }],
  masqueraded: [{ from: "192.168.2.128", to: "192.168.3.255" }],
  usedByHost: [network("192.168.3")],
};
const call: Packet = { from: "weave", source: "10.32.0.2", target: "192.168.1.9" };

const forgeryTrials = trials(
  "a machine of a two-way network calls a container",
  { from: "lan", source: "192.168.2.9", target: "10.32.0.2" },
  "weave",
  ...droppedWith({ from: "eth0" }),
  [{ from: "weavenet0007" }, "weave"],
).concat(
  trials(
    "a forgery",
    { from: "eth0", source: "192.168.2.9", target: "10.32.0.2" },
    "dropped",
    [{ source: "172.17.0.2" }, "weave"],
    [{ target: "172.17.0.2" }, "docker0"],
  ),
);

const exposedTrials = [
  ...trials(
    "an exposed gateway keeps a container's address on a two-way route",
    { ...call, target: "192.168.2.9", sourcePort: exposed },
    "lan",
    [{ from: "docker0" }, "lan from 192.168.2.1"],
  ),
  ...trials(
    "an exposed gateway keeps the address of a two-way network's machine",
    { from: "lan", source: "192.168.2.9", target: "10.32.0.2", sourcePort: exposed },
    "weave",
    [{ source: "192.168.1.9" }, `weave from ${address}`],
    [{ from: "host" }, `weave from ${address}`],
    [{ target: "172.17.0.2" }, "docker0 from 172.17.0.1"],
    [{ port: 8081 }, `weave from ${address} to 10.32.0.3`],
  ),
];

function gatewayTrials() {
  const published: Packet = { ...call, target: "192.168.1.1", port: 8080 };
  const ofHost: Packet = { from: "host", source: address, target: "10.32.0.2", protocol: "icmp", type: 5 };
  const probe: Packet = { ...call, target: address, protocol: "tcp", port: probePort };
  const fromOutside = { from: "eth0" };
  return [
    ...forgeryTrials,
    ...exposedTrials,
    ...trials(
      "a container uses a route",
      call,
      "lan from 192.168.1.1",
      [{ target: "192.168.2.9" }, "lan"],
      [{ target: "192.168.3.9" }, `weave from ${address}`],
      [{ target: "10.32.0.3" }, "weave"],
      ...droppedWith({ target: "203.0.113.9" }, { target: "172.17.0.2" }),
      [fromOutside, "lan"],
    ),
    ...trials(
      "a container has no gateway",
      { ...call, target: "203.0.113.9" },
      "dropped",
      [{ source: "10.32.0.3" }, "eth0"],
      [fromOutside, "eth0"],
    ),
    ...trials("another gateway is nearer", { ...call, target: "192.168.1.200" }, "weave", [
      { target: "192.168.2.200" },
      `weave from ${address}`,
    ]),
    ...trials("the host's own route is nearer", { ...call, source: "10.32.0.3", target: "192.168.3.200" }, "eth0"),
    ...trials(
      "a port that is published at another address",
      { ...published, source: "10.32.0.3", target: "192.168.5.2" },
      "docker0 to 172.17.0.2",
    ),
    ...trials("another machine uses the other gateway", { ...call, ...fromOutside, target: "192.168.3.9" }, "weave"),
    ...trials(
      "a machine of weave expose --from uses a route",
      { from: "lan", source: "192.168.1.9", target: "192.168.3.9" },
      `weave from ${address}`,
      [{ target: "192.168.2.200" }, "weave"],
      [{ target: "192.168.3.200" }, "eth0"],
      [fromOutside, "weave"],
    ),
    ...trials(
      "a container calls a port that Docker publishes on the gateway",
      published,
      "docker0 from 172.17.0.1 to 172.17.0.2",
      ...droppedWith({ target: "192.168.5.2" }),
      [{ port: 8081 }, "weave to 10.32.0.3"],
      [fromOutside, "docker0 to 172.17.0.2"],
    ),
    ...trials(
      "a container calls a port that Docker publishes at the exit gateway's public address",
      { ...published, target: "198.51.100.1" },
      "docker0 from 198.51.100.1 to 172.17.0.2",
      ...droppedWith({ target: "192.168.5.2" }),
      [{ port: 8081 }, "weave to 10.32.0.3"],
      [fromOutside, "docker0 to 172.17.0.2"],
    ),
    ...trials(
      "a probe",
      probe,
      "refused",
      [{ port: 10 }, "host"],
      [{ protocol: "udp" }, "host"],
      [{ target: "192.168.1.1" }, "host"],
      [fromOutside, "host"],
    ),
    ...trials(
      "the host redirects a container",
      ofHost,
      "dropped",
      [{ type: 8 }, "weave"],
      [{ target: "192.168.1.9" }, "lan"],
    ),
  ];
}

/** The pod 10.32.0.3 takes the route to 203.0.113.0/24. Only packets from port 1000 find a routing rule. */
function podTrials() {
  const ofPod: Packet = { from: "weave", source: "10.32.0.3", target: "203.0.113.9", sourcePort: 1000 };
  const fromOutside = { from: "eth0" };
  return [
    ...trials(
      "a pod uses its route",
      ofPod,
      "weave",
      [{ source: "10.32.0.9" }, "eth0"],
      [{ target: "203.0.114.9" }, "eth0"],
      [fromOutside, "eth0"],
    ),
    ...trials(
      "a pod's routing rule is gone",
      { ...ofPod, sourcePort: 999 },
      "dropped",
      [{ source: "10.32.0.9" }, "eth0"],
      [{ target: "203.0.114.9" }, "eth0"],
      [fromOutside, "eth0"],
    ),
    ...trials(
      "a pod calls a Service",
      { ...ofPod, target: "10.96.0.1", port: 8082 },
      "service to 203.0.113.9",
      [fromOutside, "eth0 to 203.0.113.9"],
      [{ sourcePort: 999 }, "eth0 to 203.0.113.9"],
      [{ port: 9 }, "eth0"],
    ),
    ...trials(
      "a reply for a pod",
      { ...ofPod, source: "203.0.113.9", target: "10.32.0.3" },
      "chosen",
      [{ source: "10.32.0.9" }, "weave"],
      [{ target: "10.32.0.9" }, "weave"],
      [fromOutside, "weave"],
    ),
  ];
}

const routedTrials = [
  ...forgeryTrials,
  ...trials(
    "the mesh's own traffic for a host in an announced network",
    { ...call, port: 6783, type: 8 },
    "dropped",
    [{ protocol: "tcp" }, "dropped"],
    [{ protocol: "icmp" }, "lan"],
    [{ port: 6784 }, "lan"],
    [{ target: "203.0.113.9" }, "eth0"],
    [{ from: "eth0" }, "lan"],
  ),
];

const setUp = (name: string, table: TableSpec, all: SetUp["trials"]): SetUp => ({
  name,
  tables: [table],
  trials: all,
  open: () => packetBench(layout, [table]),
});
const pods = [{ address: "10.32.0.3", networks: ["203.0.113.0/24"] }];

export const routeSetUps: readonly SetUp[] = [
  setUp("a gateway", bridgedGuard(address, range, sets, undefined, ["lan"]), gatewayTrials()),
  setUp("a node", bridgedGuard(address, range, { ...sets, forwarded: [], twoWay: [] }, pods, []), podTrials()),
  setUp("a gateway of a routed mesh", routedSubnetGuard(sets.forwarded, range, [6783]), routedTrials),
];
