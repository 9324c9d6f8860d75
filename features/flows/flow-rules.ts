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
import { accept, counter, counterNamed, goto, match, type NamedSet, set, update } from "../../host/nftables/rules.ts";
import type { Selector } from "../../host/nftables/selectors.ts";
import { Transaction } from "../../host/nftables/transaction.ts";

export const flowTable = { family: "bridge", name: "weave_flows" } as const;

/** Elements of each set; one takes about 200 bytes of the kernel's memory. */
const size = 4_096;
/** After a flow's last packet. */
export const timeoutMs = 180_000;
const clientPorts = 32_768;

/** Behind the anti-spoofing rules: what they drop was never sent. Before policies: what they drop was tried. */
const hooks = { arriving: "prerouting", leaving: "output" } as const;
type Place = keyof typeof hooks;
const places = Object.keys(hooks) as readonly Place[];
const versions = [4, 6] as const;
type Version = (typeof versions)[number];

/** What is counted: each has a set and a chain that counts in it. */
const counted = ["sent", "returned", "portless", "answered"] as const;
type Counted = (typeof counted)[number];

export interface FlowSet extends NamedSet {
  /** Where it is counted: at each place by itself. */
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

/** Nothing stays of an earlier table. */
export function flowRules(): Transaction {
  const to = new Transaction(flowTable.family, flowTable.name);
  to.replaceTable();
  to.addCounter("missed");
  for (const place of places) {
    for (const version of versions) addCounting(to, place, version);
    to.addChain(`${place}_counted`);
    to.addRule(`${place}_counted`, [match("meta protocol", "==", "ip"), goto(`${place}_counted4`)]);
    to.addRule(`${place}_counted`, [match("meta protocol", "==", "ip6"), goto(`${place}_counted6`)]);
  }
  hookChains(to, true);
  return to;
}

/** What leads packets to be counted, or no longer does. */
export function hookRules(isCounting: boolean): Transaction {
  const to = new Transaction(flowTable.family, flowTable.name);
  hookChains(to, isCounting);
  return to;
}

/** A chain without rules would still cost each packet something. */
function hookChains(to: Transaction, isCounting: boolean): void {
  for (const place of places) {
    to.addChain(place, { type: "filter", hook: hooks[place], priority: -299 });
    to.flushChain(place);
    if (isCounting) to.addRule(place, [goto(`${place}_counted`)]);
    else to.deleteChain(place);
  }
}

function addCounting(to: Transaction, place: Place, version: Version): void {
  const ip = version === 4 ? "ip" : "ip6";
  const [source, destination] = [`${ip} saddr`, `${ip} daddr`] as const;
  const keys: Readonly<Record<Counted, readonly Selector[]>> = {
    sent: [source, destination, "meta l4proto", "th dport"],
    returned: [destination, source, "meta l4proto", "th sport"],
    portless: [source, destination, "meta l4proto"],
    answered: [destination, source, "meta l4proto"],
  };
  const name = (what: string) => `${place}_${what}${version}`;
  to.addSet(
    filledByPackets(name("services"), [version === 4 ? "ipv4_addr" : "ipv6_addr", "inet_proto", "inet_service"]),
  );
  for (const what of counted) {
    to.addSet(flowSet(place, version, what));
    to.addChain(name(what));
    to.addRule(name(what), [update(name(what), keys[what], counter), accept]);
    to.addRule(name(what), [counterNamed("missed")]);
  }
  to.addChain(name("ports"));
  to.replaceRules(name("ports"), [
    [match("th sport", "<", clientPorts), match("th dport", ">=", clientPorts), goto(name("returned"))],
    [match("th sport", ">=", clientPorts), match("th dport", "<", clientPorts), goto(name("sent"))],
    [match([source, "meta l4proto", "th sport"], "==", set(name("services"))), goto(name("returned"))],
    [update(name("services"), [destination, "meta l4proto", "th dport"])],
    [goto(name("sent"))],
  ]);
  to.addChain(name("counted"));
  to.replaceRules(name("counted"), [
    ...["tcp", "udp", "sctp"].map((protocol) => [match("meta l4proto", "==", protocol), goto(name("ports"))]),
    [match(version === 4 ? "icmp type" : "icmpv6 type", "==", "echo-reply"), goto(name("answered"))],
    [goto(name("portless"))],
  ]);
}
