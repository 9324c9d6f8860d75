/**
 * The rules that count which addresses communicate: elements that packets create themselves, with counters, keyed by
 * client, server, protocol and the server's port. Each packet counts once, after destination NAT and before source NAT, where both
 * directions have the addresses of the real ends. So the hooks of IP count all that they see, and the bridge only the frames that it
 * switches past them.
 *
 * For the hooks of IP, connection tracking knows the server. For the bridge it is the end whose port is below the range of clients'
 * ports (Linux: 32768 on). Where both ports are above or below it, `services` remembers the end that received the first packet.
 *
 * Where many packets pass, the chains are taken off their hooks for most of the time (decision 0023).
 */
import { acceptedMark, overlayBridge } from "../../host/bridge.ts";
import { type ChainSpec, filterChain, type TableSpec } from "../../host/kernel/state.ts";
import { egressBridge, separateBridgePrefix } from "../../host/network-devices.ts";
import {
  accept,
  counter,
  counterNamed,
  goto,
  match,
  type NamedSet,
  type Rule,
  set,
  update,
} from "../../host/nftables/rules.ts";
import type { Selector } from "../../host/nftables/selectors.ts";

export const flowTables = [
  { family: "bridge", name: "weave_flows" },
  { family: "inet", name: "weave_flows" },
] as const;
type FlowFamily = (typeof flowTables)[number]["family"];

/** Elements of each set; one takes about 200 bytes of the kernel's memory. */
const size = 4_096;
/** A flow expires this long after its last packet. */
export const timeoutMs = 180_000;
const clientPorts = 32_768;

export const versions = [4, 6] as const;
export type Version = (typeof versions)[number];

/** Each of these has a set, and a chain that counts in it. `opening`: packets that begin a connection, which policies judge. */
const kinds = ["opening", "sent", "returned", "portless", "answered"] as const;
export type Kind = (typeof kinds)[number];

export const flowSets: readonly (NamedSet & { readonly kind: Kind })[] = versions.flatMap((version) =>
  kinds.map((kind) => {
    const address = `ipv${version}_addr` as const;
    const port = kind === "portless" || kind === "answered" ? [] : ["inet_service" as const];
    return { ...filledByPackets(`${kind}${version}`, [address, address, "inet_proto", ...port]), kind };
  }),
);

function filledByPackets(name: string, key: NamedSet["key"]): NamedSet {
  return { name, key, size, flags: ["dynamic", "timeout"], timeoutMs };
}

/**
 * `switched`: the versions of IP whose bridged frames do not pass the hooks of IP. Without it nothing counts, and the tables have no
 * base chains, because even an empty one would cost each packet something.
 */
export function flowRules(switched: readonly Version[] | undefined): readonly TableSpec[] {
  const services = versions.map((version) =>
    filledByPackets(`services${version}`, [`ipv${version}_addr`, "inet_proto", "inet_service"]),
  );
  return flowTables.map((table) => {
    const counted = (table.family === "bridge" ? (switched ?? []) : versions).map((version) => [
      match("meta protocol", "==", version === 4 ? "ip" : "ip6"),
      goto(`counted${version}`),
    ]);
    const hooked = switched === undefined || counted.length === 0 ? [] : baseChains(table.family);
    const chains = [
      ...versions.flatMap((version) => countingChains(table.family, version)),
      { name: "counted", rules: counted },
      ...hooked,
    ];
    return { ...table, counters: ["missed"], sets: [...flowSets, ...services], chains };
  });
}

/** After the anti-spoofing rules, so that forged packets do not count. Before policies, so that denied attempts do. */
function baseChains(family: FlowFamily): readonly ChainSpec[] {
  const count = goto("counted");
  if (family === "bridge") return [filterChain("prerouting", -299, [[match("meta pkttype", "!=", "host"), count]])];
  const by = (field: "iifname" | "oifname", ...then: Rule) =>
    [overlayBridge, `${separateBridgePrefix}*`, egressBridge].map((bridge) => [match(field, "==", bridge), ...then]);
  // The gate's rules in the bridge have marked the frame. This spares it a look-up in the routes.
  const isBridged = match("meta mark &", "==", acceptedMark);
  const isOwn = match("fib saddr type", "==", "local");
  return [
    filterChain("prerouting", -80, by("iifname", count)),
    filterChain("forward", -80, [...by("iifname", accept), ...by("oifname", count)]),
    // The host's own packets. After destination NAT, the hook `output` still sees the interface of the first route.
    filterChain("postrouting", 80, [[isBridged, accept], ...by("oifname", isOwn, count)]),
  ];
}

function countingChains(family: FlowFamily, version: Version): readonly ChainSpec[] {
  const ip = version === 4 ? "ip" : "ip6";
  const [source, destination] = [`${ip} saddr`, `${ip} daddr`] as const;
  const keys: Readonly<Record<Kind, readonly Selector[]>> = {
    opening: [source, destination, "meta l4proto", "th dport"],
    sent: [source, destination, "meta l4proto", "th dport"],
    returned: [destination, source, "meta l4proto", "th sport"],
    portless: [source, destination, "meta l4proto"],
    answered: [destination, source, "meta l4proto"],
  };
  const name = (what: string) => `${what}${version}`;
  const tracked = [
    [match("ct direction", "==", "reply"), goto(name("returned"))],
    [match("ct state", "==", "established"), goto(name("sent"))],
    [match("ct state", "==", ["new", "related"]), goto(name("opening"))],
  ];
  const ports = [
    ...(family === "inet" ? tracked : []),
    [match("th sport", "<", clientPorts), match("th dport", ">=", clientPorts), goto(name("returned"))],
    [match("th sport", ">=", clientPorts), match("th dport", "<", clientPorts), goto(name("to_server"))],
    [match([source, "meta l4proto", "th sport"], "==", set(name("services"))), goto(name("returned"))],
    [update(name("services"), [destination, "meta l4proto", "th dport"])],
    [goto(name("to_server"))],
  ];
  const toServer = [[match("tcp flags", "==", "syn"), goto(name("opening"))], [goto(name("sent"))]];
  const icmpType = version === 4 ? "icmp type" : "icmpv6 type";
  const all = [
    ...["tcp", "udp", "sctp"].map((protocol) => [match("meta l4proto", "==", protocol), goto(name("ports"))]),
    [match(icmpType, "==", "echo-reply"), goto(name("answered"))],
    [match(icmpType, "==", "echo-request"), goto(name("portless"))],
    // Errors and neighbour discovery are not connections, and policies do not judge them. Later fragments have no type.
    [match("meta l4proto", "==", version === 4 ? "icmp" : "icmpv6"), accept],
    [goto(name("portless"))],
  ];
  return [
    ...kinds.map((kind) => ({
      name: name(kind),
      rules: [[update(name(kind), keys[kind], counter), accept], [counterNamed("missed")]],
    })),
    { name: name("to_server"), rules: toServer },
    { name: name("ports"), rules: ports },
    { name: name("counted"), rules: all },
  ];
}
