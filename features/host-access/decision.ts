/**
 * Describes the ingress guard (ingress-rules.ts) and the host's source NAT (gateway.ts) to `decide`. Each function
 * follows the chain that its comment names, rule by rule.
 */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import { formatCidr } from "../../base/address.ts";
import { familyOf, parseIpOrPrefix, parsePrefix, prefixContains } from "../../base/ip.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { bridgeOf, egressBridge, isOverlayDevice } from "../../host/devices/network-devices.ts";
import { dnsPort } from "../../host/filter/dns-ports.ts";
import { portProtocols } from "../../host/filter/firewalld-ports.ts";
import type { DualAddress } from "../containers/dual-address.ts";
import { type Hop, networkAtSide, type Side } from "../decision/connection.ts";
import { factFields } from "../decision/interface-facts.ts";
import { intervalsOf, intervalsSchema, isInIntervals } from "../decision/intervals.ts";
import { isInMeshRange, type MeshModel, meshState, networkName } from "../decision/mesh.ts";
import { type Contribution, type Denial, denied, type Model, missingFacts } from "../decision/model.ts";
import { hasBridgeRoute, hostSource, interfaceTowards, separation } from "../decision/routing.ts";
import { HostFacts, type Snapshot } from "../decision/snapshot.ts";
import type { Exposure } from "./exposure.ts";
import type { Ingress } from "./ingress.ts";
import { type IngressGuard, isNetwork, kubeletPort, nodePorts } from "./ingress-rules.ts";

const { address, prefix, name, list } = factFields;
const bridgeAddresses = list(v.object({ bridge: name, address }));
const portRange = v.object({ from: wholeNumber(0, 65_535), to: wholeNumber(0, 65_535) });
const openPorts = list(v.object({ protocol: wholeNumber(0, 255), ports: v.optional(portRange) }));

/** The fields of `IngressGuard` that decide on a connection's first packet. */
type Guard = Parsed<typeof Guard>;
const Guard = v.object({
  hidden: list(address),
  exposed: bridgeAddresses,
  gateways: bridgeAddresses,
  dnsAddresses: list(address),
  delegated: list(address),
  origins: list(v.object({ bridge: name, origin: name })),
  opened: v.object({ IPv4: list(name), IPv6: list(name) }),
  isNode: v.boolean(),
  hasNodeRole: v.boolean(),
  announced: intervalsSchema,
  twoWay: intervalsSchema,
  sites: intervalsSchema,
  exitAddresses: list(address),
  firewalld: v.optional(v.object({ open: openPorts, zonedBridges: list(name) })),
});

export type AccessFacts = Parsed<typeof AccessFacts>;
const AccessFacts = v.object({
  /** Absent if the host has no address on a bridged mesh. */
  guard: v.optional(Guard),
  /** The subnets of `SourceNat` in gateway.ts. */
  leaving: list(prefix),
  entering: list(prefix),
});

export const accessFacts = new HostFacts<AccessFacts>("host-access", AccessFacts, "members");

const model: Model = {
  check(snapshot, hop) {
    const { host, entry, exit, isSwitched } = hop;
    const mesh = snapshot.get(meshState);
    if (isSwitched || entry.kind === "host") return undefined;
    if (mesh.isRouted) return inRoutedMesh(hop);
    const facts = snapshot.facts(host.key, accessFacts);
    if (facts === undefined) return missingFacts(host, "where it is exposed");
    const { guard } = facts;
    if (guard === undefined) return withoutGuard(mesh, hop);
    const forged = arriving(snapshot, guard, hop);
    if (forged !== undefined) return forged;
    if (exit.kind === "host")
      return isDelivered(mesh, guard, hop) ? closedByFirewalld(guard, hop) : hostRefusal(mesh, guard, hop);
    return isForwarded(mesh, guard, hop) ? missingRoute(snapshot, hop) : forwardingRefusal(mesh, hop);
  },

  masquerade(snapshot, { host, entry, exit, packet: { source, destination }, isSwitched }) {
    const facts = isSwitched ? undefined : snapshot.facts(host.key, accessFacts);
    if (facts === undefined) return undefined;
    const mesh = snapshot.get(meshState);
    const isTranslated = isBridge(exit)
      ? !isBridge(entry) &&
        !isInMeshRange(mesh, source) &&
        facts.entering.some((net) => prefixContains(net, destination))
      : !isInMeshRange(mesh, destination) && facts.leaving.some((subnet) => prefixContains(subnet, source));
    return isTranslated ? hostSource(snapshot, host, exit, destination) : undefined;
  },

  checkReplies(snapshot, hop, client) {
    const { host, entry, exit } = hop;
    if (!isBridge(exit)) return undefined;
    if (!snapshot.get(meshState).isRouted) return blockedReply(snapshot, hop, client);
    if (entry.kind !== "host") return undefined;
    const sentence = `${host.name} does not accept any packets from containers, even replies, because the mesh is routed`;
    return denied("not_exposed", host, sentence, "Connect from a container");
  },

  portBoundaries(snapshot, host) {
    const open = snapshot.facts(host, accessFacts)?.guard?.firewalld?.open ?? [];
    const ranges = [nodePorts, ...open.flatMap(({ ports }) => ports ?? [])];
    return [dnsPort, dnsPort + 1, kubeletPort, kubeletPort + 1, ...ranges.flatMap(({ from, to }) => [from, to + 1])];
  },
};

const isBridge = (side: Side) => networkAtSide(side) !== undefined;

/** Returns the interface that nftables sees on a side. */
function interfaceAt(side: Side): string | undefined {
  if (side.kind === "outside") return side.interface;
  if (side.kind === "egress") return egressBridge;
  return side.kind === "host" ? "lo" : bridgeOf(networkAtSide(side) ?? 0);
}

const isOn = (held: Guard["exposed"], side: Side, address?: string) =>
  held.some((own) => own.bridge === interfaceAt(side) && (address === undefined || own.address === address));

function isInOrigin(origin: string, source: string): boolean {
  const network = isNetwork(origin) ? parseIpOrPrefix(origin) : undefined;
  return network !== undefined && prefixContains(network, source);
}

/** Returns the bridges whose containers the packet's sender may reach, by `weave expose --from` or a two-way route. */
function admittingBridges({ origins, twoWay }: Guard, { entry, packet: { source } }: Hop): readonly string[] {
  const named = origins.filter(({ origin }) => origin === interfaceAt(entry) || isInOrigin(origin, source));
  return [...named.map(({ bridge }) => bridge), ...(isInIntervals(twoWay, source) ? [overlayBridge] : [])];
}

/** `arrivingRules`, and `forgeryRule` of route-guard.ts. */
function arriving(snapshot: Snapshot, guard: Guard, { host, entry, exit, original }: Hop): Denial | undefined {
  if (isBridge(entry)) return undefined;
  const { source, destination } = original;
  const mesh = snapshot.get(meshState);
  const [back, actual] = [interfaceTowards(snapshot, host.key, source), interfaceAt(entry)];
  // In IPv4, only the reverse path check protects the host's own programs, and the default route satisfies it.
  const isAlwaysChecked = exit.kind !== "host" || (familyOf(source) === "IPv6" && guard.delegated.length === 0);
  const isChecked = isAlwaysChecked || (back !== undefined && (back !== actual || isOverlayDevice(back)));
  if (isChecked && isInMeshRange(mesh, source) && !guard.delegated.includes(source))
    return denied("forged_source", host, `${source} is a mesh address, so it is not a valid source outside the mesh`);
  const isNamed = guard.origins.some(({ origin }) => isInOrigin(origin, source)) || isInIntervals(guard.twoWay, source);
  if (!isNamed || !isInMeshRange(mesh, destination) || actual === undefined || back === actual) return undefined;
  return denied("forged_source", host, `the route from ${host.name} to ${source} does not go through ${actual}`);
}

/** `deliveredRules`. */
function isDelivered(mesh: MeshModel, guard: Guard, hop: Hop): boolean {
  const { entry, packet, original, translatedBy } = hop;
  const { destination } = packet;
  const { hidden, exposed, gateways, isNode } = guard;
  if (destination === linkLocalAddress) return true;
  if (!isBridge(entry)) return isDeliveredFromOutside(mesh, guard, hop);
  if (interfaceAt(entry) === overlayBridge && isInIntervals(guard.sites, original.destination)) return true;
  if (!isOn([...exposed, ...gateways], entry)) return false;
  const isKubelet = packet.protocol === "tcp" && packet.port === kubeletPort;
  if (isAtNodeAddress(guard, entry, destination) && (isKubelet || isOn(exposed, entry))) return true;
  const isOwnContainer = entry.kind === "container";
  const isToGateway = gateways.some(({ address }) => address === destination);
  if (gateways.length > 0 && !isNode && !isOwnContainer && (!isOn(exposed, entry) || isToGateway)) return false;
  if (hidden.includes(destination)) return false;
  if (translatedBy !== undefined || isOn([...exposed, ...gateways], entry, destination)) return true;
  return !isInMeshRange(mesh, destination) && isOn(gateways, entry) && (isNode || isOwnContainer);
}

function isDeliveredFromOutside(mesh: MeshModel, guard: Guard, hop: Hop): boolean {
  const { destination, protocol, port } = hop.packet;
  const { hidden, exposed, gateways, dnsAddresses } = guard;
  if (!isInMeshRange(mesh, destination) && !hidden.includes(destination)) return true;
  // `dnsRules` redirects the queries of the default network's origins.
  const isQuery = port === dnsPort && (protocol === "tcp" || protocol === "udp") && dnsAddresses.includes(destination);
  if (isQuery && admittingBridges({ ...guard, twoWay: [] }, hop).includes(overlayBridge)) return true;
  if (hidden.includes(destination)) return false;
  const held = [...exposed, ...gateways].filter(({ address }) => address === destination);
  const reaches = (bridge: string) => held.every((own) => own.bridge === bridge);
  return hop.translatedBy !== undefined || admittingBridges(guard, hop).some(reaches);
}

/** `firewalldRules`, for the protocols that have ports. */
function closedByFirewalld(guard: Guard, { host, entry, packet, translatedBy }: Hop): Denial | undefined {
  const { destination, protocol, port } = packet;
  if (guard.firewalld === undefined || !isBridge(entry) || port === undefined) return undefined;
  if (translatedBy !== undefined || destination === linkLocalAddress) return undefined;
  if (entry.kind === "container" && guard.gateways.length > 0) return undefined;
  if (protocol === "tcp" && port === kubeletPort && isAtNodeAddress(guard, entry, destination)) return undefined;
  const { open, zonedBridges } = guard.firewalld;
  const bridge = interfaceAt(entry) ?? "";
  const isZoned = zonedBridges.some((zoned) =>
    zoned.endsWith("*") ? bridge.startsWith(zoned.slice(0, -1)) : bridge === zoned,
  );
  const isOpen = open
    .filter((allowed) => allowed.protocol === portProtocols[protocol])
    .some(({ ports }) => ports === undefined || (ports.from <= port && port <= ports.to));
  if (isZoned || isOpen) return undefined;
  const remedy = `To open the port to the mesh, run this command on ${host.name}, once with --permanent and once without: firewall-cmd --zone=trusted --add-port=PORT/${protocol}`;
  return denied("not_exposed", host, `firewalld on ${host.name} does not allow the port`, remedy);
}

function isAtNodeAddress({ hasNodeRole, gateways }: Guard, entry: Side, address: string): boolean {
  return hasNodeRole && interfaceAt(entry) === overlayBridge && isOn(gateways, entry, address);
}

/** `forwardedRules`. */
function isForwarded(mesh: MeshModel, guard: Guard, hop: Hop): boolean {
  const { entry, exit, packet, translatedBy } = hop;
  if (isBridge(entry)) return isBridge(exit) || mayLeave(mesh, guard, hop);
  if (!isBridge(exit)) return !guard.opened[familyOf(packet.source)].includes(interfaceAt(entry) ?? "");
  return translatedBy !== undefined || admittingBridges(guard, hop).includes(interfaceAt(exit) ?? "");
}

/** `leavingRules`. */
function mayLeave(mesh: MeshModel, guard: Guard, { entry, packet, original, translatedBy }: Hop): boolean {
  const { hidden, exposed, gateways, isNode } = guard;
  const dialled = original.destination;
  const isTranslated = translatedBy !== undefined;
  if (hidden.includes(dialled)) return false;
  if (entry.kind === "container" && isOn(gateways, entry)) return true;
  if (isTranslated && isOn([...exposed, ...(isNode ? gateways : [])], entry, dialled)) return true;
  if (interfaceAt(entry) !== overlayBridge) return false;
  const isNodePort = nodePorts.from <= (original.port ?? 0) && (original.port ?? 0) <= nodePorts.to;
  if (isTranslated && isNodePort && isAtNodeAddress(guard, entry, dialled)) return true;
  if (isTranslated && isInIntervals(guard.sites, dialled)) return true;
  const isRouted = guard.exitAddresses.includes(dialled) || isInIntervals(guard.announced, packet.destination);
  return (isRouted && isInMeshRange(mesh, packet.source)) || guard.delegated.includes(packet.destination);
}

/**
 * `leavingRules`, for the replies to an outside machine that the host has not masqueraded. A two-way route turns off the
 * masquerading of `weave expose --from` at once, but opens the return route only when it is approved.
 */
function blockedReply(snapshot: Snapshot, hop: Hop, client: string): Denial | undefined {
  const { host, entry, exit, packet, translatedBy } = hop;
  if (entry.kind !== "outside" || isBridge(entry) || translatedBy !== undefined || client !== packet.source)
    return undefined;
  const guard = snapshot.facts(host.key, accessFacts)?.guard;
  const reply = { ...packet, source: packet.destination, destination: client };
  const back = { ...hop, entry: exit, exit: entry, packet: reply, original: reply };
  const mesh = snapshot.get(meshState);
  if (guard === undefined || mayLeave(mesh, guard, back)) return undefined;
  return denied(
    "not_exposed",
    host,
    `${host.name} has no approved route for replies to ${client}`,
    `If weave route ls shows an unapproved two-way route on ${host.name}, approve or remove it. Otherwise, run ${exposeCommand(mesh, networkAtSide(exit) ?? 0)} on that host`,
  );
}

/** The host forwards to a container only in a subnet where it has an address. Published ports have their own routes. */
function missingRoute(snapshot: Snapshot, { host, exit, packet: { destination }, translatedBy }: Hop) {
  const mesh = snapshot.get(meshState);
  const network = networkAtSide(exit);
  if (network === undefined || translatedBy !== undefined || !isInMeshRange(mesh, destination)) return undefined;
  if (hasBridgeRoute(snapshot, host.key, network, destination) !== false) return undefined;
  const remedy = `Run ${exposeCommand(mesh, network)} on ${host.name} with an address in that subnet`;
  return denied("no_route", host, `${host.name} has no route to ${destination}`, remedy);
}

/** A host without an address on the mesh has no guard, but also no route into the mesh or back to a container. */
function withoutGuard(mesh: MeshModel, hop: Hop): Denial | undefined {
  const { entry, exit, packet, translatedBy } = hop;
  if (packet.destination === linkLocalAddress || translatedBy === "recorded") return undefined;
  if (!isBridge(entry) && !isBridge(exit)) return undefined;
  return exit.kind === "host" ? hostRefusal(mesh, undefined, hop) : forwardingRefusal(mesh, hop);
}

/** The stage `input_access` of datapath/kernel/routed-rules.ts. */
function inRoutedMesh({ host, entry, exit, packet }: Hop): Denial | undefined {
  if (!isBridge(entry) || exit.kind !== "host" || packet.destination === linkLocalAddress) return undefined;
  return denied(
    "not_exposed",
    host,
    `${host.name} does not accept connections from containers, because the mesh is routed`,
  );
}

const exposeCommand = (mesh: MeshModel, network: number) =>
  `weave expose${network === 0 ? "" : ` --network ${networkName(mesh, network)}`}`;

/** Returns the value for `--from` that admits the sender. */
const originOf = ({ entry, packet }: Hop) => (entry.kind === "egress" ? egressBridge : packet.source);

function hostRefusal(mesh: MeshModel, guard: Guard | undefined, hop: Hop): Denial {
  const { host, entry, packet } = hop;
  const network = networkAtSide(entry);
  if (network === undefined) {
    const command = exposeCommand(mesh, mesh.hostAddressAt(packet.destination)?.network ?? 0);
    const sentence = `${host.name} does not accept connections from ${packet.source} on its mesh address`;
    return denied("not_exposed", host, sentence, `Run ${command} --from ${originOf(hop)} on ${host.name}`);
  }
  const isOwn = ({ bridge, address }: Guard["exposed"][number]) =>
    bridge === interfaceAt(entry) && familyOf(address) === familyOf(packet.destination);
  const exposed = guard?.exposed.find(isOwn)?.address;
  if (exposed !== undefined)
    return denied("not_exposed", host, `${host.name} is not exposed at ${packet.destination}`, `Connect to ${exposed}`);
  const from = network === 0 ? "the mesh" : `network ${networkName(mesh, network)}`;
  const remedy = `To allow them, run ${exposeCommand(mesh, network)} on ${host.name}`;
  return denied("not_exposed", host, `${host.name} does not accept connections from ${from}`, remedy);
}

function forwardingRefusal(mesh: MeshModel, hop: Hop): Denial {
  const { host, entry, exit, packet, original } = hop;
  const network = networkAtSide(exit);
  if (network !== undefined && "endpoint" in entry) return separation(mesh, entry.endpoint, packet.destination);
  if (network !== undefined) {
    const remedy = `Publish the port, or run ${exposeCommand(mesh, network)} --from ${originOf(hop)} on ${host.name}`;
    return denied(
      "not_exposed",
      host,
      `${host.name} does not allow connections from ${packet.source} into the mesh`,
      remedy,
    );
  }
  if (!isBridge(entry))
    return denied("not_exposed", host, `${host.name} forwards traffic from ${interfaceAt(entry)} only into the mesh`);
  if (hop.translatedBy !== undefined) return hostRefusal(mesh, undefined, { ...hop, packet: original });
  const remedy = "Announce a route to that address; see weave route add --help";
  return denied(
    "not_exposed",
    host,
    `${host.name} does not forward traffic from the mesh to ${packet.destination}`,
    remedy,
  );
}

function guardFactsOf(guard: IngressGuard): Guard {
  const { hidden, exposed, gateways, dnsAddresses, delegated, opened, isNode, hasNodeRole, exitAddresses } = guard;
  return {
    hidden,
    exposed,
    gateways,
    dnsAddresses,
    delegated,
    opened,
    isNode,
    hasNodeRole,
    exitAddresses,
    origins: Object.entries(guard.origins).flatMap(([bridge, named]) => named.map((origin) => ({ bridge, origin }))),
    announced: intervalsOf(guard.announced),
    twoWay: intervalsOf(guard.twoWay),
    sites: intervalsOf(guard.sites),
    firewalld: guard.firewalld && { open: guard.firewalld.open, zonedBridges: guard.firewalld.zonedBridges },
  };
}

export function hostAccessContribution(
  ingress: Pick<Ingress, "guard">,
  exposure: Pick<Exposure, "translation">,
): Contribution {
  const prefixesOf = (subnets: readonly DualAddress[]) =>
    subnets.flatMap(({ ipv4, ipv6 = "" }) => [formatCidr(ipv4), ipv6].flatMap((text) => parsePrefix(text) ?? []));
  const read = () => {
    const { leaving, entering } = exposure.translation();
    const guard = ingress.guard && guardFactsOf(ingress.guard);
    return { guard, leaving: prefixesOf(leaving), entering: prefixesOf(entering) };
  };
  return { model, readings: [accessFacts.from(read)] };
}
