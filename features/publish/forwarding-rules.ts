/**
 * The NAT rules of the publishing host. features/host-access/ingress-rules.ts admits the connections that these rules
 * translate. Pure.
 */
import { type IpFamily, ipFamilies, publicIpv6 } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { anyBridge } from "../../host/devices/network-devices.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import {
  drop,
  hairpin,
  keepSource,
  masquerade,
  match,
  type NamedSet,
  type Rule,
  refusePort,
  resetTcp,
  set,
  translateTo,
} from "../../host/nftables/rules.ts";
import type { SecondaryUplink } from "../../host/underlay/secondary-uplinks.ts";
import type { Ports, Publication } from "./ports.ts";

export interface PortClients {
  /** The IPv4 networks that containers' return routes leave out. Replies to clients there would bypass this host. */
  readonly excluded: readonly string[];
  /**
   * The containers that use this host as their gateway out of the mesh, each as a bridge and an IPv4 address or
   * network. The entries do not overlap.
   */
  readonly ofGateway: readonly (readonly [bridge: string, source: string])[];
  /** The secondary uplinks through which reply-routing.ts sends replies. */
  readonly uplinks?: readonly Pick<SecondaryUplink, "family" | "device" | "addresses" | "allDevices">[];
}

export const publishTable = sectionOf("inet", "publish");
/**
 * The bridges of Docker and podman. They include `docker_gwbridge`, through which the mesh's containers reach the
 * outside.
 */
const containerBridges = ["docker*", "br-*", "podman*"];
const gatewayClients: NamedSet = { name: "gateway_clients", key: ["ifname", "ipv4_addr"], flags: ["interval"] };

export const headerOf = { IPv4: "ip", IPv6: "ip6" } as const;
/** Matches the destinations at which ports are published: not the host's loopback and link-local addresses. */
const isToPublishable: Readonly<Record<IpFamily, Rule>> = {
  IPv4: [linkLocalAddress, "127.0.0.0/8"].map((addresses) => match("ip daddr", "!=", addresses)),
  IPv6: [match("ip6 daddr", "==", { from: "2000::", to: "fe00::" })],
};

export function hasPorts(field: "th sport" | "th dport" | "ct original proto-dst", ports: Ports): Rule {
  return [match("meta l4proto", "==", ports.protocol), match(field, "==", { from: ports.first, to: ports.last })];
}

/** Matches packets whose source, destination, or destination before NAT is a public address. */
function publicMatches(family: IpFamily, excluded: readonly string[]) {
  const header = headerOf[family];
  const isPublic = (field: `${typeof header} ${"saddr" | "daddr"}` | `ct original ${typeof header} daddr`): Rule =>
    family === "IPv6" ? [match(field, "==", publicIpv6)] : excluded.map((network) => match(field, "!=", network));
  return {
    isFromPublic: isPublic(`${header} saddr`),
    isToPublic: isPublic(`${header} daddr`),
    wasToPublic: isPublic(`ct original ${header} daddr`),
  };
}

function rulesOf(publication: Publication, family: IpFamily, { excluded, ofGateway, uplinks = [] }: PortClients) {
  const { hostPorts, ports } = publication;
  const header = headerOf[family];
  const target = family === "IPv4" ? publication.target : publication.targetIpv6;
  const { isFromPublic, isToPublic, wasToPublic } = publicMatches(family, excluded);
  const toPorts = [
    // Match the port first, so that the host's other traffic fails the first match and skips all rules (decision 0152).
    ...hasPorts("th dport", hostPorts).toReversed(),
    ...isToPublishable[family],
    match("fib daddr type", "==", "local"),
  ];
  const ofClient = [...toPorts, ...(publication.masquerade ? [] : isFromPublic)];
  // Reverse-path check. The container may be on another host. Without the check, one packet with the forged source of a
  // machine in this host's LAN would let the container send "replies" to that machine.
  const hasReturnRoute = match("fib saddr . iif oif", "!=", 0);
  // On a secondary uplink the route to the client may lead through any uplink, because the replies do not follow it.
  const onSecondary = uplinks
    .filter((uplink) => uplink.family === family)
    .map(({ device, addresses, allDevices }) => [
      ...ofClient,
      match("iifname", "==", device),
      match(`${header} daddr`, "==", addresses),
      match("fib saddr oifname", "==", allDevices),
    ]);
  const fromOutside = [[...ofClient, match("iifname", "!=", anyBridge), hasReturnRoute], ...onSecondary];
  // New connections that were not translated are refused, except on `lo`: the kernel answers the host's own programs
  // itself, and a local server may listen at a loopback address.
  const isLeftOver = [...toPorts, match("ct state", "==", "new"), match("iifname", "!=", "lo")];
  // An IPv6 client gets a TCP reset, so that it tries IPv4 at once; it might treat an ICMP error as temporary. IPv4
  // clients get ICMP, because with br_netfilter a reset does not reach this host's containers.
  const refuse = ports.protocol === "tcp" && family === "IPv6" ? resetTcp : refusePort;
  const refused = [[...isLeftOver, match("ct status", "!=", "dnat"), refuse(target ? "private_client" : "no_gateway")]];
  const untranslated = { arriving: [], sent: [], leaving: [], refused };
  // While the port has no container, packets are dropped. Otherwise conntrack would record a flow to the host itself,
  // and that flow would never be translated to a container that starts later.
  if (publication.target === undefined)
    return { ...untranslated, arriving: fromOutside.map((client) => [...client, drop("no_gateway")]) };
  if (target === undefined) return untranslated;

  const translate = translateTo(target, ports.last > ports.first ? undefined : ports.first);
  // Hairpinning: local containers reach the port at the host's public address, as they would behind a NAT. If the
  // packet's destination is an address of the bridge itself, that bridge is the host's uplink, and is excluded.
  const ofContainers = containerBridges.map((bridge) => [
    ...toPorts,
    match("iifname", "==", bridge),
    match("fib daddr . iif type", "!=", "local"),
    ...isToPublic,
  ]);
  const isGatewayClient = match(["iifname", "ip saddr"], "==", set(gatewayClients.name));
  const fromMesh = family === "IPv4" && ofGateway.length > 0 ? [[...toPorts, isGatewayClient, ...isToPublic]] : [];
  const isTranslated = [
    match(`${header} daddr`, "==", target),
    match("ct status", "==", "dnat"),
    ...hasPorts("ct original proto-dst", hostPorts),
  ];
  const sources = publication.masquerade
    ? [[masquerade()]]
    : [
        [...isFromPublic, keepSource(family)],
        [...wasToPublic, hairpin(family)],
      ];
  return {
    arriving: [...fromOutside, ...ofContainers, ...fromMesh].map((client) => [...client, translate]),
    sent: [[...ofClient, translate]],
    leaving: sources.map((source) => [...isTranslated, ...source]),
    refused,
  };
}

export function forwardingTable(all: readonly Publication[], clients: PortClients): TableSpec {
  const parts = all.flatMap((publication) => ipFamilies.map((family) => rulesOf(publication, family, clients)));
  const rulesFor = (part: keyof (typeof parts)[number]) => parts.flatMap((rules) => rules[part]);
  const chains = stageChains({
    dnat_ports: rulesFor("arriving"),
    output_dnat_ports: rulesFor("sent"),
    snat_ports: rulesFor("leaving"),
    input_reject: rulesFor("refused"),
  });
  return { ...publishTable, sets: [setOf(gatewayClients, clients.ofGateway)], chains };
}

/**
 * Returns a match for each published port that covers both directions of its connections. These connections are exempt
 * from the isolation of networks, because a container that uses this host as its gateway may be on another network than
 * the port's container.
 */
export function publishedConnections(
  all: readonly Publication[],
  { excluded, ofGateway }: PortClients,
): readonly Rule[] {
  if (ofGateway.length === 0) return [];
  return all.flatMap(({ target, hostPorts }) =>
    target === undefined
      ? []
      : [
          [
            match("meta nfproto", "==", "ipv4"),
            match("ct reply ip saddr", "==", target),
            match("ct original proto-dst", "==", { from: hostPorts.first, to: hostPorts.last }),
            ...publicMatches("IPv4", excluded).wasToPublic,
          ],
        ],
  );
}
