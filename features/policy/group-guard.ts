/**
 * Guards pods against broadcast and multicast. Such packets have no receiver that a policy could name, and connection
 * tracking takes a host that answers them for the one that began. So a pod that accepts no traffic gets from the bridge
 * only packets for its own addresses and for groups that it joined itself. IPv4 to any other address is dropped. For
 * the groups that contain all hosts, IPv4 UDP and all IPv6 except ICMPv6 are dropped (a fragment may not contain its
 * type). ARP, neighbour discovery and groups such as those of mDNS pass.
 */
import { formatIpv4 } from "../../base/address.ts";
import type { Attachment } from "../../host/attachment.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import { accept, drop, type Element, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
const own: NamedSet = { name: "own", key: ["ifname", "ipv4_addr"] };
/** The all-nodes group, and the solicited-node groups of neighbour discovery. */
const allNodes = ["ff02::1", { from: "ff02::1:ff00:0", to: "ff02::1:ffff:ffff" }];

const rules: readonly Rule[] = [
  [match("oifname", "!=", set(closed.name)), accept],
  [
    match("ether type", "==", "ip"),
    match("ip daddr", "!=", "224.0.0.0/4"),
    match(["oifname", "ip daddr"], "!=", set(own.name)),
    drop,
  ],
  [match("ip daddr", "==", "224.0.0.1"), match("meta l4proto", "==", "udp"), drop],
  [match("ip6 daddr", "==", allNodes), match("meta l4proto", "==", "icmpv6"), accept],
  [match("ip6 daddr", "==", allNodes), drop],
];

const elementsByPort = new WeakMap<Attachment, { readonly closed: Element; readonly own: readonly Element[] }>();

/** The same objects for the same interface, so that the reconciler finds the difference quickly. */
function elementsOf(port: Attachment) {
  const elements = elementsByPort.get(port) ?? {
    closed: { key: port.hostInterface },
    own: port.addresses.map(({ address }) => ({ key: [port.hostInterface, formatIpv4(address)] })),
  };
  elementsByPort.set(port, elements);
  return elements;
}

/** `ports`: those to guard. `judgesHost`: also against the host's own packets. */
export function groupGuard(ports: readonly Attachment[], judgesHost: boolean): TableSpec {
  const elements = ports.map(elementsOf);
  const hook = { type: "filter", hook: "forward", priority: -290 } as const;
  const fromHost = judgesHost ? [{ name: "sending", hook: { ...hook, hook: "output" } as const, rules }] : [];
  return {
    family: "bridge",
    name: "weave_policy",
    sets: [
      { ...closed, elements: elements.map((one) => one.closed) },
      { ...own, elements: elements.flatMap((one) => one.own) },
    ],
    chains: ports.length === 0 ? [] : [{ name: "delivering", hook, rules }, ...fromHost],
  };
}
