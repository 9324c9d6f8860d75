/** Trials for the rules of the publishing host (forwarding-rules.ts). */
import { linkLocalAddress } from "../../../host/bridge.ts";
import {
  type Layout,
  type Packet,
  packetBench,
  type SetUp,
  type Trial,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { forwardingTable } from "../forwarding-rules.ts";
import { type Publication, parsePorts } from "../ports.ts";

const [own, ownInLan, ownOnMesh] = ["198.51.100.1", "192.168.5.2", "10.32.255.1"];
const [web, other, client] = ["10.32.0.2", "10.32.0.3", "203.0.113.9"];
const containerBridges = { docker0: "172.17.0", "br-1": "172.18.0", podman0: "172.19.0" };
/** The networks whose machines are not clients. */
const excluded = ["10.32.0.0/13", "172.16.0.0/12", "192.168.0.0/16"];

const layout: Layout = {
  // The rules know a bridge only by its name.
  links: {
    eth0: { machines: ["198.51.100.254"] },
    eth1: { machines: ["192.168.5.50"] },
    weave: { machines: [web, other] },
    ...Object.fromEntries(Object.entries(containerBridges).map(([name, net]) => [name, { machines: [`${net}.2`] }])),
  },
  addresses: {
    eth0: [`${own}/24`],
    eth1: [`${ownInLan}/24`],
    weave: [`${ownOnMesh}/13`, `${linkLocalAddress}/32`],
    // The second address makes each an uplink too, as a hypervisor's bridge is.
    ...Object.fromEntries(
      Object.entries(containerBridges).map(([name, net], at) => [name, [`${net}.1/24`, `192.0.2.${at + 1}/32`]]),
    ),
  },
  // Other programs: one translates before weave, one after it, and `weave expose` masquerades what enters the mesh.
  script: `ip route add default via 198.51.100.254; sysctl -qw net.ipv4.conf.all.route_localnet=1
    nft 'table ip others {
      chain early { type nat hook prerouting priority -110; th sport 1001 dnat to ${other}; th sport 1002 dnat to ${ownInLan}
        meta l4proto { tcp, udp } th sport 1003 dnat to ${web}:80; }
      chain leaving { type nat hook postrouting priority 100; oifname weave snat to 10.32.255.2; }; }'`,
};
const exposed = "from 10.32.255.2";

const publication: Publication = {
  network: "weave",
  name: "web",
  ...parsePorts("8080:80/udp"),
  masquerade: false,
  target: web,
};
const visit: Packet = { from: "eth0", source: client, target: own, port: 8080 };
const toWeb = `to ${web} port 80`;
const privateSources = [other, "172.17.0.2", "192.168.5.50"];

/** Packets that are not for the published port, whatever its target is. */
const unaffected = [
  [{ port: 8079 }, "host"],
  [{ port: 8081 }, "host"],
  [{ protocol: "tcp" }, "host"],
  [{ target: "192.168.5.50" }, "eth1"],
  [{ target: "203.0.113.10" }, "eth0"],
  [{ target: web }, `weave ${exposed}`],
  [{ target: linkLocalAddress }, "host"],
  [{ target: "127.0.0.1" }, "host"],
] as const;

/** Packets that another program has translated. */
const ofOtherPrograms = [
  ...trials(
    "another program's translation to another container",
    { ...visit, sourcePort: 1001 },
    `weave ${exposed} to ${other}`,
  ),
  ...trials(
    "another program's port for the same container",
    { ...visit, sourcePort: 1003, port: 8081 },
    `weave ${exposed} ${toWeb}`,
  ),
  ...trials(
    "another program's protocol for it",
    { ...visit, sourcePort: 1003, protocol: "tcp" },
    `weave ${exposed} ${toWeb}`,
  ),
  ...trials(
    "a container calls through another program's translation",
    { ...visit, source: "172.17.0.2", sourcePort: 1001 },
    `weave ${exposed} to ${other}`,
  ),
  ...trials(
    "a container calls another program's port",
    { ...visit, source: "172.17.0.2", sourcePort: 1003, port: 8081 },
    `weave ${exposed} ${toWeb}`,
  ),
  ...trials(
    "a container calls with another protocol",
    { ...visit, source: "172.17.0.2", sourcePort: 1003, protocol: "tcp" },
    `weave ${exposed} ${toWeb}`,
  ),
];
const ofPrivateClient = { ...visit, source: "192.168.5.50", target: ownInLan, sourcePort: 1003 };

function trialsOfContainers(fate: string): readonly Trial[] {
  return Object.entries(containerBridges).flatMap(([from, net], at) =>
    trials(
      `a container on ${from} calls the public address`,
      { ...visit, from, source: `${net}.2` },
      fate,
      ...unaffected,
      ...[ownInLan, ownOnMesh, at === 0 ? "172.18.0.1" : "172.17.0.1", `192.0.2.${at + 1}`].map(
        (target) => [{ target }, "refused"] as const,
      ),
      [{ from: "eth1" }, "refused"],
    ),
  );
}

const ownCall: Packet = { from: "host", source: own, target: own, port: 8080 };
const hostsQuery: Packet = { from: "host", source: own, sourcePort: 8080, target: "192.168.5.50", port: 999 };
/** The host takes these packets at the port, although it refuses private clients there. */
const notRefused = [
  ...trials(
    "a reply to the host's own query",
    { ...visit, from: "eth1", source: "192.168.5.50", after: [hostsQuery] },
    "host",
    [{ after: [] }, "refused"],
  ),
  ...trials("the host's own packet from a private address", { ...ownCall, source: ownInLan }, "host"),
  ...trials("another program's translation to the host", { ...visit, sourcePort: 1002 }, `host to ${ownInLan}`),
  ...trials(
    "a broadcast",
    { ...visit, from: "eth1", nextHop: "all", source: "192.168.5.50", target: "192.168.5.255" },
    "host",
  ),
];

const variants: Readonly<Record<string, { readonly all: readonly Publication[]; readonly trials: readonly Trial[] }>> =
  {
    "a port": {
      all: [publication],
      trials: [
        ...trials(
          "a client",
          visit,
          `weave ${toWeb}`,
          ...unaffected,
          [{ target: ownInLan }, `weave ${toWeb}`],
          [{ from: "weave" }, "refused"],
          ...privateSources.map((source) => [{ source }, "refused"] as const),
        ),
        ...trialsOfContainers(`weave from ${own} ${toWeb}`),
        ...trials(
          "the host itself",
          ownCall,
          `weave ${toWeb}`,
          ...unaffected,
          ...privateSources.map((source) => [{ source }, "host"] as const),
        ),
        ...notRefused,
        ...trials(
          "a private client calls a private address through another program",
          ofPrivateClient,
          `weave ${exposed} ${toWeb}`,
          ...[ownOnMesh, "172.17.0.1"].map((target) => [{ target }, `weave ${exposed} ${toWeb}`] as const),
          ...[other, "172.17.0.2"].map((source) => [{ source }, `weave ${exposed} ${toWeb}`] as const),
        ),
        ...ofOtherPrograms,
      ],
    },
    "a port with --masquerade": {
      all: [{ ...publication, masquerade: true }],
      trials: [
        ...trials(
          "a client",
          visit,
          `weave from ${ownOnMesh} ${toWeb}`,
          ...unaffected,
          [{ from: "weave" }, "refused"],
          [{ source: "192.168.5.50" }, `weave from ${ownOnMesh} ${toWeb}`],
        ),
        ...trials("the host itself", ownCall, `weave from ${ownOnMesh} ${toWeb}`, ...unaffected),
        ...trials("another program's translation to the host", { ...visit, sourcePort: 1002 }, `host to ${ownInLan}`),
        ...ofOtherPrograms,
      ],
    },
    "a port without a container": {
      all: [{ ...publication, target: undefined }],
      trials: [
        ...trials(
          "a client",
          visit,
          "dropped",
          ...unaffected,
          [{ from: "weave" }, "refused"],
          ...privateSources.map((source) => [{ source }, "refused"] as const),
        ),
        ...notRefused,
      ],
    },
  };

export const forwardingSetUps: readonly SetUp[] = Object.entries(variants).map(([name, { all, trials }]) => {
  const tables = [forwardingTable(all, excluded)];
  return { name, tables, trials, open: () => packetBench(layout, tables) };
});
