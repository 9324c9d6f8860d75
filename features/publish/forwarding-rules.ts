/** The rules of the publishing host. features/containers/ingress-rules.ts admits what they translate. Pure. */
import { type IpFamily, ipFamilies, publicIpv6 } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { anyBridge } from "../../host/network-devices.ts";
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
import type { Ports, Publication } from "./ports.ts";

export interface Clients {
  /** The IPv4 networks that containers do not answer through this host. */
  readonly excluded: readonly string[];
  /** The containers that may leave the mesh through this host, each as a bridge and an IPv4 address or network. They do not overlap. */
  readonly ofGateway: readonly (readonly [bridge: string, source: string])[];
}

export const publishTable = sectionOf("inet", "publish");
/** The bridges of Docker and podman, with `docker_gwbridge`, by which the mesh's containers leave. */
const containerBridges = ["docker*", "br-*", "podman*"];
const gatewayClients: NamedSet = { name: "gateway_clients", key: ["ifname", "ipv4_addr"], flags: ["interval"] };

export const headerOf = { IPv4: "ip", IPv6: "ip6" } as const;
/** No port is published at the host's loopback and link-local addresses. */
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

function rulesOf(publication: Publication, family: IpFamily, { excluded, ofGateway }: Clients) {
  const { hostPorts, ports } = publication;
  const header = headerOf[family];
  const target = family === "IPv4" ? publication.target : publication.targetIpv6;
  const { isFromPublic, isToPublic, wasToPublic } = publicMatches(family, excluded);
  const toPorts = [
    // The port comes first, so that the host's other traffic takes the early exit (decision 0152).
    ...hasPorts("th dport", hostPorts).toReversed(),
    ...isToPublishable[family],
    match("fib daddr type", "==", "local"),
  ];
  const ofClient = [...toPorts, ...(publication.masquerade ? [] : isFromPublic)];
  // The container may be on another host. With one packet in the name of a machine in this host's LAN, its "replies" would reach that machine.
  const hasReturnRoute = match("fib saddr . iif oif", "!=", 0);
  const fromOutside = [...ofClient, match("iifname", "!=", anyBridge), hasReturnRoute];
  // The kernel answers the host's own programs, and a server may listen at a loopback address.
  const isLeftOver = [...toPorts, match("ct state", "==", "new"), match("iifname", "!=", "lo")];
  // An IPv6 client should try IPv4 at once, but may take ICMP for a passing error. IPv4 keeps ICMP, because with br_netfilter a reset
  // does not reach this host's containers.
  const refuse = ports.protocol === "tcp" && family === "IPv6" ? resetTcp : refusePort;
  const refused = [[...isLeftOver, match("ct status", "!=", "dnat"), refuse(target ? "private_client" : "no_gateway")]];
  const untranslated = { arriving: [], sent: [], leaving: [], refused };
  // Without the drop the kernel would track a flow to the host itself, which a later container never gets.
  if (publication.target === undefined) return { ...untranslated, arriving: [[...fromOutside, drop("no_gateway")]] };
  if (target === undefined) return untranslated;

  const translate = translateTo(target, ports.last > ports.first ? undefined : ports.first);
  // They get the public address that they called, as from a NAT. A bridge that has this address is the host's uplink.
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
    arriving: [fromOutside, ...ofContainers, ...fromMesh].map((client) => [...client, translate]),
    sent: [[...ofClient, translate]],
    leaving: sources.map((source) => [...isTranslated, ...source]),
    refused,
  };
}

export function forwardingTable(all: readonly Publication[], clients: Clients): TableSpec {
  const parts = all.flatMap((publication) => ipFamilies.map((family) => rulesOf(publication, family, clients)));
  const rulesFor = (part: keyof (typeof parts)[number]) => parts.flatMap((one) => one[part]);
  const chains = stageChains({
    dnat_ports: rulesFor("arriving"),
    output_dnat_ports: rulesFor("sent"),
    snat_ports: rulesFor("leaving"),
    input_reject: rulesFor("refused"),
  });
  return { ...publishTable, sets: [setOf(gatewayClients, clients.ofGateway)], chains };
}

/** Each matches both directions of the connections to one published port. A gateway's client may be on another network than the target. */
export function publishedConnections(all: readonly Publication[], { excluded, ofGateway }: Clients): readonly Rule[] {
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
