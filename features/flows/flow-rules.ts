/**
 * The rules that count which addresses communicate: elements that packets create themselves, with counters, keyed by
 * client, server, protocol and the server's port. Every packet of a container enters the bridge on its host by a
 * container's port or by one of ours (hook prerouting), or is sent to it by the host itself (hook output), on every
 * path.
 *
 * The server is the end whose port is below the range of clients' ports (Linux: 32768 on). Where both ports are above
 * or below it, `services` remembers the end that received the first packet. Only these packets need the extra lookup.
 *
 * Where many packets pass, the chains are taken off their hooks for most of the time (decision 0023).
 */
import type { ChainSpec, TableSpec } from "../../host/kernel/state.ts";
import { accept, counter, counterNamed, goto, match, type NamedSet, set, update } from "../../host/nftables/rules.ts";
import type { Selector } from "../../host/nftables/selectors.ts";

export const flowTable = { family: "bridge", name: "weave_flows" } as const;

/** Elements of each set; one takes about 200 bytes of the kernel's memory. */
const size = 4_096;
/** A flow expires this long after its last packet. */
export const timeoutMs = 180_000;
const clientPorts = 32_768;

/** After the anti-spoofing rules, so that forged packets do not count. Before policies, so that denied attempts do. */
const hooks = { arriving: "prerouting", leaving: "output" } as const;
type Place = keyof typeof hooks;
const places = Object.keys(hooks) as readonly Place[];
const versions = [4, 6] as const;
type Version = (typeof versions)[number];

/** Each of these has a set, and a chain that counts in it. */
const counted = ["sent", "returned", "portless", "answered"] as const;
type Counted = (typeof counted)[number];

export interface FlowSet extends NamedSet {
  /** The hook that counts it. Each hook counts separately. */
  readonly place: Place;
  /** From server to client. */
  readonly isReturn: boolean;
}

export const flowSets: readonly FlowSet[] = places.flatMap((place) =>
  versions.flatMap((version) => counted.map((what) => flowSet(place, version, what))),
);

function flowSet(place: Place, version: Version, what: Counted): FlowSet {
  const address = version === 4 ? "ipv4_addr" : "ipv6_addr";
  const hasPort = what === "sent" || what === "returned";
  return {
    ...filledByPackets(`${place}_${what}${version}`, [
      address,
      address,
      "inet_proto",
      ...(hasPort ? ["inet_service" as const] : []),
    ]),
    place,
    isReturn: what === "returned" || what === "answered",
  };
}

function filledByPackets(name: string, key: NamedSet["key"]): NamedSet {
  return { name, key, size, flags: ["dynamic", "timeout"], timeoutMs };
}

/** Without `isCounting` the table has no base chains, because even an empty one would cost each packet something. */
export function flowRules(isCounting: boolean): TableSpec {
  const services = places.flatMap((place) =>
    versions.map((version) =>
      filledByPackets(`${place}_services${version}`, [`ipv${version}_addr`, "inet_proto", "inet_service"]),
    ),
  );
  const chains = places.flatMap((place): readonly ChainSpec[] => [
    ...versions.flatMap((version) => countingChains(place, version)),
    {
      name: `${place}_counted`,
      rules: [
        [match("meta protocol", "==", "ip"), goto(`${place}_counted4`)],
        [match("meta protocol", "==", "ip6"), goto(`${place}_counted6`)],
      ],
    },
  ]);
  const baseChains = places.map((place): ChainSpec => {
    const hook = { type: "filter", hook: hooks[place], priority: -299 } as const;
    return { name: place, hook, rules: [[goto(`${place}_counted`)]] };
  });
  const sets = [...flowSets, ...services];
  return { ...flowTable, counters: ["missed"], sets, chains: isCounting ? [...chains, ...baseChains] : chains };
}

function countingChains(place: Place, version: Version): readonly ChainSpec[] {
  const ip = version === 4 ? "ip" : "ip6";
  const [source, destination] = [`${ip} saddr`, `${ip} daddr`] as const;
  const keys: Readonly<Record<Counted, readonly Selector[]>> = {
    sent: [source, destination, "meta l4proto", "th dport"],
    returned: [destination, source, "meta l4proto", "th sport"],
    portless: [source, destination, "meta l4proto"],
    answered: [destination, source, "meta l4proto"],
  };
  const name = (what: string) => `${place}_${what}${version}`;
  const ports = [
    [match("th sport", "<", clientPorts), match("th dport", ">=", clientPorts), goto(name("returned"))],
    [match("th sport", ">=", clientPorts), match("th dport", "<", clientPorts), goto(name("sent"))],
    [match([source, "meta l4proto", "th sport"], "==", set(name("services"))), goto(name("returned"))],
    [update(name("services"), [destination, "meta l4proto", "th dport"])],
    [goto(name("sent"))],
  ];
  const all = [
    ...["tcp", "udp", "sctp"].map((protocol) => [match("meta l4proto", "==", protocol), goto(name("ports"))]),
    [match(version === 4 ? "icmp type" : "icmpv6 type", "==", "echo-reply"), goto(name("answered"))],
    [goto(name("portless"))],
  ];
  return [
    ...counted.map((what) => ({
      name: name(what),
      rules: [[update(name(what), keys[what], counter), accept], [counterNamed("missed")]],
    })),
    { name: name("ports"), rules: ports },
    { name: name("counted"), rules: all },
  ];
}
