/** Trials for the rules that the compiler writes. test/policy/ checks the meaning of policies; this checks each kind of rule in the kernel. */
import type { PodObject } from "../../../api/policy-types.ts";
import { recordTag } from "../../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { clientDevice, egressBridge } from "../../../host/devices/network-devices.ts";
import { separateStages } from "../../../host/kernel/stages.ts";
import type { TableSpec } from "../../../host/kernel/state.ts";
import { goto } from "../../../host/nftables/rules.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  replyTo,
  type SetUp,
  setUpOf,
  type Trial,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { Compiler } from "../compiler/compile.ts";
import { connectionLabels, entry, firstClientPort, hostEntries, start } from "../compiler/frame.ts";
import { elementOf, wholeOf } from "../compiler/rule-set.ts";
import { policyTables } from "../listing.ts";
import { Objects } from "../objects/objects.ts";

/** The networks behind each link. The number of a machine ends its address. */
const networks = {
  mesh: ["10.32.0.", "fd00::"],
  lan: ["192.168.5.", "fd05::"],
  egress: ["172.18.0.", "fd18::"],
  /** Behind eth1, where no pod should be. */
  astray: ["10.99.0.", "fd99::"],
  client: ["10.98.0.", "fd98::"],
} as const;
/** `closed` has ingress rules, and `restricted` egress rules. `sealed` and `jailed` are isolated without any. `web` and `other` are remote. */
const machines = { host: 1, closed: 2, restricted: 3, sealed: 4, jailed: 5, open: 6, web: 7, other: 8, partner: 9 };
const local = ["closed", "restricted", "sealed", "jailed", "open"] as const;
type Network = keyof typeof networks;
type Machine = keyof typeof machines;

const both = (machine: Machine, network: Network = "mesh") => networks[network].map((net) => net + machines[machine]);
const allIn = (network: Network, names: readonly Machine[] = [...local, "web", "other", "partner"]) =>
  names.flatMap((name) => both(name, network));
const hostIn = (network: Network) => both("host", network).map((text, at) => `${text}/${at === 0 ? 24 : 64}`);
const [untracked, published, deniedAtHost] = [1001, 8080, 7];

/** The connections of clients with these ports are older than the policies. The rules have allowed the second since. */
const [older, allowedOlder] = [1002, 1003];

const [syn, rst, ack] = [0x02, 0x04, 0x10];

/** Packets of the host with this mark leave by eth1. */
const byEth1 = 1;

const layout: Layout = {
  links: {
    tap: { bridge: "weave", machines: allIn("mesh", ["web", "other"]) },
    pods: { bridge: "weave", machines: allIn("mesh", local) },
    eth0: { machines: allIn("lan") },
    eth1: { machines: [...allIn("astray"), ...both("closed")] },
    [egressBridge]: { machines: allIn("egress") },
    [clientDevice]: { machines: allIn("client") },
  },
  addresses: {
    weave: [...hostIn("mesh"), `${linkLocalAddress}/32`],
    eth0: hostIn("lan"),
    eth1: hostIn("astray"),
    [egressBridge]: hostIn("egress"),
    [clientDevice]: hostIn("client"),
  },
  script: `for family in -4 -6; do ip $family rule add fwmark ${byEth1} table 100; ip $family route add default dev eth1 table 100; done
    nft 'table inet others {
    chain arriving { type filter hook prerouting priority -300; th sport ${untracked} notrack; }
    chain labels { meta l4proto udp ct original proto-src { ${older}, ${allowedOlder} } ct label set ${connectionLabels.older}
      meta l4proto tcp ct original proto-src ${older} ct label set ${connectionLabels.older}
      meta l4proto udp ct original proto-src ${allowedOlder} ct label set ${connectionLabels.allowed}; }
    chain early { type filter hook prerouting priority -150; jump labels; }
    chain early_sent { type filter hook output priority -150; jump labels; }
    chain sent { type nat hook output priority -100; udp dport ${published} dnat ip to ${both("closed")[0]}; }; }'`,
};

function podOf(name: Machine, isMesh: boolean): PodObject {
  const isLocal = local.some((one) => one === name);
  const addresses = (isLocal ? (["mesh", "egress", "astray", "client"] as const) : (["mesh"] as const)).flatMap(
    (network) => both(name, network),
  );
  const resolvers = isMesh && name === "restricted" ? both("other", "lan") : [];
  return { namespace: "shop", name, uid: name, labels: { app: name }, addresses, ports: [], resolvers };
}

function tableOf(isMesh: boolean): TableSpec {
  const is = (app: string) => ({ matchLabels: { app } });
  const blockOf = (address: string) => `${address}/${address.includes(":") ? 128 : 32}`;
  const blocks = allIn("lan", ["partner", "host"]).map(blockOf);
  const peers = [{ podSelector: is("web") }, ...blocks.map((cidr) => ({ ipBlock: { cidr } }))];
  const ports = [{ protocol: "UDP", port: 80 } as const];
  const policyOf = (name: string, type: "Ingress" | "Egress", rules: object = {}) => ({
    metadata: { namespace: "shop", name },
    spec: { podSelector: is(name), policyTypes: [type], ...rules },
  });
  const toHost = both("host").map(blockOf);
  const denial = {
    action: "Deny" as const,
    to: [{ networks: toHost }],
    protocols: [{ udp: { destinationPort: { number: deniedAtHost } } }],
  };
  const subject = { pods: { podSelector: is("restricted") } };
  const pods = [...local, "web" as const, "other" as const].map((name) => podOf(name, isMesh));
  const objects = new Objects(isMesh ? "mesh" : "kubernetes", () => []);
  const [refused] = objects.replace({
    namespaces: [{ name: "shop", labels: {} }],
    pods,
    policies: [
      policyOf("closed", "Ingress", { ingress: [{ from: peers, ports }] }),
      policyOf("restricted", "Egress", { egress: [{ to: peers, ports }] }),
      policyOf("sealed", "Ingress"),
      policyOf("jailed", "Egress"),
    ],
    clusterPolicies: [{ metadata: { name: "guard" }, spec: { tier: "Admin", priority: 1, subject, egress: [denial] } }],
  });
  if (refused !== undefined) throw new Error(`${refused.name}: ${refused.reason}`);
  const here = pods
    .slice(0, local.length)
    .map(({ uid, addresses }) => [isMesh ? uid : recordTag(uid), addresses] as const);
  objects.place(new Map(here), isMesh ? allIn("egress", local) : []);

  // One copy of the rules, as enforcement.ts writes two.
  const { rules } = new Compiler().compile(objects);
  const { counters, tables, chains } = wholeOf(rules.values());
  const entries = [{ hook: entry, group: start } as const, ...hostEntries.filter(({ group }) => rules.has(group))];
  return {
    ...policyTables.mesh,
    counters: [...counters],
    sets: Array.from(tables, ([name, table]) => ({
      ...table,
      name,
      elements: table.elements.flatMap((part) => [...part]).map(elementOf(table)),
    })),
    chains: [
      ...Array.from(chains, ([name, own]) => ({ name, rules: own })),
      ...entries.map(({ hook, group }) => ({ name: hook, hook: separateStages.policy[hook], rules: [[goto(group)]] })),
    ],
  };
}

function packetsIn(family: 0 | 1, isMesh: boolean) {
  const at = (machine: Machine, network?: Network) => both(machine, network)[family] as string;
  const inMesh = (fate: string, otherwise: string) => (isMesh ? fate : otherwise);
  const call: Packet = { from: "tap", nextHop: "pods", source: at("web"), target: at("closed"), port: 80 };
  const sent: Packet = { from: "pods", nextHop: "tap", source: at("restricted"), target: at("web"), port: 80 };
  const toOther: Packet = { ...sent, source: at("closed"), target: at("other") };
  const visit: Packet = { from: "eth0", source: at("other", "lan"), target: at("open") };
  const toHost: Packet = { from: "pods", source: at("restricted"), target: at("host"), port: deniedAtHost };
  const fromHost: Packet = { from: "host", source: at("host"), target: at("closed") };
  const back = (packet: Packet, nextHop: string) => ({ ...replyTo(packet, packet.nextHop ?? "pods"), nextHop });
  const toClient: Packet = { from: "tap", source: at("other"), target: at("closed", "client") };
  const query: Packet = { from: "pods", source: at("restricted"), target: at("other", "lan"), port: 53 };
  return { at, inMesh, call, sent, toOther, visit, toHost, fromHost, back, toClient, query };
}

function forwardedTrials(family: 0 | 1, isMesh: boolean): readonly Trial[] {
  const { at, inMesh, call, sent, toOther, visit, back, toClient, query } = packetsIn(family, isMesh);
  return [
    ...trials(
      "an allowed peer calls",
      call,
      "pods",
      ...droppedWith({ source: at("other") }, { source: at("other", "lan") }, { target: at("sealed") }),
      ...droppedWith({ port: 79 }, { port: 81 }, { protocol: "tcp" }, { sourcePort: untracked }),
      [{ source: at("partner", "lan") }, "pods"],
      [{ source: at("closed") }, "pods"],
    ),
    ...trials(
      "an allowed network calls",
      { ...call, source: at("partner", "lan") },
      "pods",
      ...droppedWith({ target: at("sealed") }, { port: 81 }),
    ),
    ...trials(
      "a pod calls an allowed peer",
      sent,
      "tap",
      ...droppedWith({ target: at("other") }, { target: at("other", "lan") }, { source: at("jailed") }),
      ...droppedWith({ port: 79 }, { port: 81 }, { protocol: "tcp" }, { sourcePort: untracked }),
      [{ target: at("partner", "lan") }, "tap"],
    ),
    ...trials(
      "a pod calls an allowed network",
      { ...sent, target: at("partner", "lan") },
      "tap",
      ...droppedWith({ source: at("jailed") }, { port: 81 }),
    ),
    ...trials("pods without policies talk", { ...sent, source: at("open") }, "tap", [{ sourcePort: untracked }, "tap"]),
    ...trials("a reply", { ...back(toOther, "pods"), after: [toOther] }, "pods", ...droppedWith({ after: [] })),
    ...trials(
      "a pod's address arrives from outside",
      { ...visit, source: at("closed") },
      "dropped",
      [{ source: at("open") }, "pods"],
      [{ from: "pods" }, "pods"],
      [{ source: at("closed", "egress") }, inMesh("pods", "dropped")],
    ),
    ...trials(
      "a packet for a pod passes no bridge",
      { ...visit, target: at("restricted", "astray") },
      "dropped",
      [{ target: at("open", "astray") }, "eth1"],
      [{ target: at("restricted") }, "pods"],
      [{ target: at("restricted", "egress") }, inMesh(egressBridge, "dropped")],
    ),
    ...trials("a packet leaves for the anonymous client", toClient, inMesh("dropped", clientDevice)),
    ...trials("its reply", { ...replyTo(toClient, "eth1"), after: [toClient] }, inMesh("dropped", "tap"), [
      { after: [] },
      "dropped",
    ]),
    ...trials(
      "Docker's resolver asks a server",
      query,
      inMesh("eth0", "dropped"),
      [{ protocol: "tcp" }, inMesh("eth0", "dropped")],
      ...droppedWith({ port: 54 }, { target: at("web", "lan") }, { source: at("jailed") }),
    ),
  ];
}

function hostTrials(family: 0 | 1, isMesh: boolean): readonly Trial[] {
  const { at, inMesh, call, sent, toHost, fromHost } = packetsIn(family, isMesh);
  return [
    ...trials(
      "a pod calls its host",
      toHost,
      "dropped",
      [{ source: at("open") }, "host"],
      [{ source: at("jailed") }, inMesh("dropped", "host")],
      [{ port: 8 }, inMesh("dropped", "host")],
      [{ from: "eth0" }, inMesh("host", "dropped")],
      [{ from: egressBridge }, "dropped"],
      [{ sourcePort: untracked }, inMesh("dropped", "host")],
      [{ protocol: "tcp" }, inMesh("dropped", "host")],
      [{ after: [replyTo(toHost, "host")] }, "host"],
      // It began on a path that the rules do not judge, like a connection from before the policy.
      [{ after: [{ ...toHost, from: "eth0" }, replyTo(toHost, "host")] }, "host"],
    ),
    ...trials("a pod calls an allowed port of its host", { ...toHost, target: at("host", "lan"), port: 80 }, "host"),
    ...trials("a pod without policies calls its host", { ...toHost, source: at("open") }, "host", [
      { sourcePort: untracked },
      "host",
    ]),
    ...trials(
      "the host calls a pod",
      fromHost,
      inMesh("dropped", "pods"),
      [{ target: at("open") }, "pods"],
      [{ target: at("closed", "egress") }, inMesh("dropped", egressBridge)],
      [{ target: at("closed", "astray") }, "eth1"],
      [{ after: [replyTo(fromHost, "pods")] }, "pods"],
      [{ after: [{ ...fromHost, mark: byEth1 }, replyTo(fromHost, "pods")] }, "pods"],
    ),
    ...(family === 0
      ? ipv4Trials(sent, toHost, fromHost, inMesh)
      : trials("a solicitation", { ...call, protocol: "icmp", type: 135 }, "pods", [{ type: 128 }, "dropped"])),
    ...(family === 1
      ? trials("a pod solicits its host", { ...toHost, protocol: "icmp", type: 135 }, "host", [
          { type: 139 },
          inMesh("dropped", "host"),
        ])
      : []),
    ...(family === 1 ? routedDiscoveryTrials(isMesh) : []),
  ];
}

/** The ICMPv6 types of neighbour discovery and MLD pass policies only on their link. */
function routedDiscoveryTrials(isMesh: boolean): readonly Trial[] {
  const { at, visit, sent } = packetsIn(1, isMesh);
  const leak: Packet = { from: "pods", source: at("jailed"), target: at("other", "lan"), protocol: "icmp" };
  return [
    ...[131, 133, 135, 143].flatMap((type) => [
      ...trials(`a pod sends type ${type} to the LAN`, { ...leak, type }, "dropped", [{ source: at("open") }, "eth0"]),
      ...trials(`the LAN sends type ${type}`, { ...visit, protocol: "icmp", type }, "pods", [
        { target: at("sealed") },
        "dropped",
      ]),
    ]),
    ...trials(
      "a pod reports an IPv6 group",
      { ...sent, protocol: "icmp", type: 143, target: "ff02::16", hopLimit: 1 },
      "tap",
      ...droppedWith({ target: at("web") }),
    ),
  ];
}

/** Connections that began before the policies. Here their first packet takes a path that the rules do not judge. */
function olderTrials(family: 0 | 1, isMesh: boolean): readonly Trial[] {
  const { at, inMesh, call, visit, toHost, fromHost, back } = packetsIn(family, isMesh);
  const answered = (name: string, first: Packet, reply: (request: Packet) => Packet, fate: string, isAllowed = false) =>
    [older, allowedOlder, 999].map((sourcePort): Trial => {
      const request = { ...first, sourcePort };
      const isEnded = isMesh && sourcePort === older && !isAllowed;
      return {
        name: `${name}, to port ${sourcePort}`,
        packets: [request, reply(request)],
        fate: isEnded ? "dropped" : fate,
      };
    });
  const unfiltered = (source: string, target: string): Packet => ({
    ...fromHost,
    mark: byEth1,
    source,
    target,
    port: 80,
  });
  const byPods = (nextHop: string) => (request: Packet) => ({ ...replyTo(request, "pods"), nextHop });
  const refusal = (request: Packet): Packet => ({
    ...replyTo(request, "host"),
    protocol: "icmp",
    type: family === 0 ? 3 : 1,
    quotes: request,
  });
  const toOwnHost = { ...toHost, from: "eth0" };
  const segment: Packet = {
    ...unfiltered(at("other"), at("closed")),
    protocol: "tcp",
    tcpFlags: ack,
    sourcePort: older,
  };
  const data: Packet = { ...byPods("tap")(segment), protocol: "tcp", tcpFlags: ack };
  const reset: Packet = { ...data, tcpFlags: rst | ack };
  return [
    ...trials(
      "a pod resets a forbidden connection",
      { ...reset, after: [segment, data] },
      "refused",
      [{ tcpFlags: ack }, inMesh("dropped", "tap")],
      [{ after: [segment, data, reset] }, inMesh("dropped", "refused")],
    ),
    ...answered("the host answers a pod", toOwnHost, (request) => replyTo(request, "host"), "pods"),
    ...answered("the host reports an error", toOwnHost, refusal, "pods", true),
    ...answered("a pod answers the host", { ...fromHost, mark: byEth1 }, byPods("host"), "host"),
    ...answered("a pod answers a forbidden client", unfiltered(at("other"), at("closed")), byPods("tap"), "tap"),
    ...answered("a pod answers a restricted client", unfiltered(at("restricted"), at("open")), byPods("tap"), "tap"),
    ...answered("a pod answers an allowed client", call, (request) => back(request, "tap"), "tap", true),
    ...answered("a pod answers itself", { ...call, source: at("closed") }, byPods("tap"), "tap", true),
    ...trials(
      "an older connection has had no answer",
      { ...visit, source: at("closed"), sourcePort: older },
      "dropped",
    ),
    ...(family === 0
      ? trials("it is for the DNS server", { ...toHost, target: linkLocalAddress, sourcePort: older }, "host")
      : []),
  ];
}

/** TCP connections that have lost their entry in connection tracking. */
function reversedTrials(family: 0 | 1, isMesh: boolean): readonly Trial[] {
  const { at, inMesh, toOther, toHost, fromHost } = packetsIn(family, isMesh);
  const ofServer = { protocol: "tcp", tcpFlags: ack, sourcePort: 80, port: firstClientPort } as const;
  const sends = (name: string, packet: Packet, fate: string, withoutPolicy: Partial<Packet>) =>
    trials(
      name,
      { ...packet, ...ofServer },
      inMesh("dropped", fate),
      [{ tcpFlags: syn }, fate],
      [{ sourcePort: firstClientPort }, fate],
      [{ port: firstClientPort - 1 }, fate],
      [withoutPolicy, fate],
    );
  const toRestricted = { from: "tap", nextHop: "pods", source: at("web"), target: at("restricted") };
  return [
    ...sends("a closed server sends first", toOther, "tap", { source: at("open") }),
    ...sends("a server sends to a restricted client", toRestricted, "pods", { target: at("open") }),
    ...sends("a closed server sends to its host", { ...toHost, source: at("closed") }, "host", { source: at("open") }),
    ...sends("the host sends to a restricted client", { ...fromHost, target: at("restricted") }, "pods", {
      target: at("open"),
    }),
  ];
}

function ipv4Trials(
  sent: Packet,
  toHost: Packet,
  fromHost: Packet,
  inMesh: (fate: string, otherwise: string) => string,
): readonly Trial[] {
  const report = { protocol: "igmp", type: 0x16, target: "224.0.0.1" } as const;
  return [
    ...trials(
      "a report of a group",
      { ...sent, ...report },
      "tap",
      ...droppedWith({ protocol: "udp" }, { target: sent.target }),
    ),
    ...trials(
      "a report reaches the host",
      { ...toHost, ...report },
      "host",
      [{ protocol: "udp" }, inMesh("dropped", "host")],
      [{ target: toHost.target }, inMesh("dropped", "host")],
    ),
    ...trials(
      "the host sends IGMP to a pod",
      { ...fromHost, ...report, target: fromHost.target },
      inMesh("dropped", "pods"),
    ),
    ...trials("a pod asks the DNS server", { ...toHost, target: linkLocalAddress }, "host"),
    ...trials(
      "the host calls a published port",
      { ...fromHost, target: fromHost.source, port: published },
      inMesh("dropped", `pods to ${fromHost.target}`),
    ),
  ];
}

export const compiledSetUps: readonly SetUp[] = [true, false].map((isMesh) =>
  setUpOf(
    `policies ${isMesh ? "of a mesh" : "in Kubernetes"}`,
    layout,
    [tableOf(isMesh)],
    ([0, 1] as const).flatMap((family) =>
      [forwardedTrials, hostTrials, olderTrials, reversedTrials].flatMap((trialsOf) => trialsOf(family, isMesh)),
    ),
  ),
);
