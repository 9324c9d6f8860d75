/**
 * Bridge rules that guard pods against packets to which no policy can be applied. Broadcast and multicast packets have
 * no single receiver that a policy could name, and connection tracking takes a machine that replies to them for the
 * initiator. So a pod that refuses some peers receives from the bridge only packets for its own addresses, and for
 * multicast groups that it has joined itself. In the groups that contain all hosts, IPv4 UDP and all IPv6 except ICMPv6
 * are dropped (a fragment may not contain its type). ARP, neighbour discovery and groups such as those of mDNS pass.
 *
 * Policies identify a container by single addresses. So a container with egress rules may not send from the addresses
 * of a whole network that `--allow-address` has granted to it.
 */
import { familyOf, type IpFamily } from "../../base/ip.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { accept, drop, type Element, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { egressAddressesOf, policyAddresses, withFloating } from "./pod-interface.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
const restricted: NamedSet = { name: "restricted", key: "ifname" };
const own4: NamedSet = { name: "own", key: ["ifname", "ipv4_addr"] };
const own6: NamedSet = { name: "own6", key: ["ifname", "ipv6_addr"] };
/** The all-nodes group, and the solicited-node groups of neighbour discovery. */
const allNodes = ["ff02::1", { from: "ff02::1:ff00:0", to: "ff02::1:ffff:ffff" }];

/**
 * Returns the rules for frames to pods that refuse some peers. Unicast IPv6 to other addresses is dropped only outside
 * Kubernetes (`isMesh`), because in Kubernetes a pod may be a virtual machine whose IPv6 addresses are unknown.
 */
const receiving = (isMesh: boolean): readonly Rule[] => [
  [match("oifname", "!=", set(closed.name)), accept],
  [match(["oifname", "ip daddr"], "==", set(own4.name)), accept],
  [match(["oifname", "ip6 daddr"], "==", set(own6.name)), accept],
  [match("ip daddr", "!=", "224.0.0.0/4"), drop("policy_ingress")],
  ...(isMesh ? [[match("ip6 daddr", "!=", "ff00::/8"), drop("policy_ingress")]] : []),
  [match("ip daddr", "==", "224.0.0.1"), match("meta l4proto", "==", "udp"), drop("policy_ingress")],
  [match("ip6 daddr", "==", allNodes), match("meta l4proto", "==", "icmpv6"), accept],
  [match("ip6 daddr", "==", allNodes), drop("policy_ingress")],
];

/**
 * Rules that limit a container with egress policies to its own source addresses. The unspecified address is allowed
 * too, because DHCP and duplicate address detection send from it.
 */
const arriving: readonly Rule[] = [
  [match("iifname", "!=", set(restricted.name)), accept],
  [match("ip saddr", "!=", "0.0.0.0"), match(["iifname", "ip saddr"], "!=", set(own4.name)), drop("policy_egress")],
  [match("ip6 saddr", "!=", "::"), match(["iifname", "ip6 saddr"], "!=", set(own6.name)), drop("policy_egress")],
];

type GuardedRow = Attachment & Pick<EndpointRow, "published">;

export interface Guarded {
  readonly isMesh: boolean;
  /** The interfaces of containers that refuse some peers. */
  readonly closed: readonly GuardedRow[];
  /** The interfaces of containers that have egress restrictions and also a whole network in `--allow-address`. */
  readonly restricted: readonly GuardedRow[];
}

const factsByRow = new WeakMap<Attachment, string>();

/** Returns a cache key of all fields that `groupGuard` and `proxyGuard` read from a row. */
export function guardedFactsOf(row: GuardedRow): string {
  return factsByRow.getOrInsertComputed(row, () =>
    JSON.stringify([row.hostInterface, row.egressInterface?.port, policyAddresses(row), row.allowed, row.published]),
  );
}

type Elements = Readonly<Record<"ports" | IpFamily, readonly Element[]>>;
const elementsByRow = { kubernetes: new WeakMap<Attachment, Elements>(), mesh: new WeakMap<Attachment, Elements>() };

/**
 * Returns an interface's set elements. They are cached, so that the reconciler can compare them quickly by identity.
 */
function elementsOf(row: Attachment, isMesh: boolean): Elements {
  return elementsByRow[isMesh ? "mesh" : "kubernetes"].getOrInsertComputed(row, () => {
    const { hostInterface, egressInterface } = row;
    const portOf = (text: string) =>
      egressInterface && egressAddressesOf(row).includes(text) ? egressInterface.port : hostInterface;
    const addresses = isMesh ? withFloating(row) : policyAddresses(row);
    const ownIn = (family: IpFamily) =>
      addresses.filter((text) => familyOf(text) === family).map((text) => ({ key: [portOf(text), text] }));
    const ports = [hostInterface, ...(egressInterface ? [egressInterface.port] : [])].map((key) => ({ key }));
    return { ports, IPv4: ownIn("IPv4"), IPv6: ownIn("IPv6") };
  });
}

export function groupGuard(guarded: Guarded): TableSpec {
  const { isMesh } = guarded;
  const all = [...new Set([...guarded.closed, ...guarded.restricted])];
  const elements = (rows: readonly Attachment[], kind: keyof Elements) =>
    rows.flatMap((row) => elementsOf(row, isMesh)[kind]);
  const isClosed = guarded.closed.length > 0;
  return {
    ...sectionOf("bridge", isMesh ? "policy" : "pod_policy"),
    sets: [
      { ...closed, elements: elements(guarded.closed, "ports") },
      setOf(
        restricted,
        guarded.restricted.map(({ hostInterface }) => hostInterface),
      ),
      { ...own4, elements: elements(all, "IPv4") },
      { ...own6, elements: elements(all, "IPv6") },
    ],
    chains: stageChains({
      switch_access: isClosed ? receiving(isMesh) : [],
      frame_from_host: isClosed && isMesh ? receiving(isMesh) : [],
      frame_access: guarded.restricted.length > 0 ? arriving : [],
    }),
  };
}
