/** Models the routing tables of containers and hosts, and the bridges between them. */
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf, ipOf, isLoopback, lengthOf, type Prefix, prefixContains, prefixOf } from "../../base/ip.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { bridgeOf, defaultNetwork, egressBridge } from "../../host/devices/network-devices.ts";
import { isAllowed } from "../../host/spoofing/allowed-address.ts";
import { isInternalDevice } from "../../host/underlay/underlay-devices.ts";
import type { Arrival, Side, Translated } from "./connection.ts";
import { type ContainerInterface, interfaceFacts, interfaceFactsOf } from "./interface-facts.ts";
import {
  hostOf,
  isInMeshRange,
  type MeshHost,
  type MeshInterface,
  type MeshModel,
  meshState,
  networkName,
} from "./mesh.ts";
import { type Denial, denied, isStop, missingFacts, type Stop, type Unknown } from "./model.ts";
import type { Snapshot } from "./snapshot.ts";

/** How a container's packet enters its host. */
export interface HostEntry extends Pick<Arrival, "entry" | "isSwitched"> {
  readonly source: string;
}

const ofFamily = (addresses: readonly string[], like: string) =>
  addresses.find((address) => familyOf(address) === familyOf(like));

/** Returns the container or host that holds an address on the mesh's bridges. */
export function holderOf(mesh: MeshModel, address: string): Pick<MeshInterface, "host" | "network"> | undefined {
  return mesh.endpointAt(address) ?? mesh.hostAddressAt(address);
}

/** Whether a container's packet to this address stays inside its namespace. */
export function isOwnAddress(snapshot: Snapshot, client: MeshInterface, address: string): boolean {
  const interfaces = snapshot.get(meshState).interfacesOf(client);
  const addressesOf = (own: MeshInterface) => [
    ...own.addresses,
    ...(interfaceFactsOf(snapshot, own)?.egressAddresses ?? []),
  ];
  return isLoopback(address) || interfaces.some((own) => addressesOf(own).includes(address));
}

/** Returns the denial by which `enforcer` keeps a confined host out of a network, or undefined if the host may use it. */
export function confinementDenial(
  mesh: MeshModel,
  host: MeshHost,
  network: number,
  enforcer: MeshHost,
): Denial | undefined {
  if (host.networks === undefined || host.networks.includes(network)) return undefined;
  const names = host.networks.map((number) => networkName(mesh, number));
  const granted = names.length === 0 ? "no network" : `network ${names.join(" and ")}`;
  const sentence = `${host.name} is confined to ${granted} and has no access to network ${networkName(mesh, network)}`;
  const grant = host.unacceptedGrant;
  const remedy = grant
    ? `An admin has granted access to ${grant.networks}. To accept, run this command on ${host.name}: ${grant.command}`
    : "An admin can change this; see weave host confine --help";
  return denied("confined", enforcer, sentence, remedy);
}

/** Returns the number of the network that an address of the mesh belongs to. */
export function networkNumberAt(mesh: MeshModel, address: string): number {
  const bySubnet = () => mesh.networks.findLast(({ subnet }) => prefixContains(subnet, address))?.number;
  return holderOf(mesh, address)?.network ?? bySubnet() ?? defaultNetwork;
}

/** Explains why a container has no way to an address of the mesh. */
export function separation(mesh: MeshModel, client: MeshInterface, destination: string): Denial {
  const host = hostOf(mesh, client.host);
  const network = networkNumberAt(mesh, destination);
  const name = networkName(mesh, network);
  const sentence = mesh.interfacesOf(client).some((own) => own.network === network)
    ? `${client.name} has no route to ${destination}, which is in a different subnet`
    : `${client.name} is not on network ${name}`;
  return (
    confinementDenial(mesh, host, network, host) ??
    denied("isolated", host, sentence, "Attach both to the same network")
  );
}

function departureBy(
  mesh: MeshModel,
  endpoint: MeshInterface,
  destination: string,
  isSwitched: boolean,
): HostEntry | Denial {
  const source = ofFamily([...endpoint.addresses, ...(endpoint.floating ?? [])], destination);
  if (source !== undefined) return { entry: { kind: "container", endpoint }, source, isSwitched };
  const sentence = `${endpoint.name} has no ${familyOf(destination)} address`;
  return denied("no_address", hostOf(mesh, endpoint.host), sentence, "Use IPv4, or enable IPv6 on its network");
}

type KnownInterface = ContainerInterface & { readonly endpoint: MeshInterface };

/** Chooses the interface and the source address with which a container sends to `destination`. */
export function departureOf(snapshot: Snapshot, client: MeshInterface, destination: string): HostEntry | Stop {
  if (client.egressAddress !== undefined)
    return { entry: { kind: "egress", endpoint: client }, source: client.egressAddress, isSwitched: false };
  const mesh = snapshot.get(meshState);
  const interfaces = mesh.interfacesOf(client);
  const all = interfaces.flatMap((endpoint) => {
    const facts = interfaceFactsOf(snapshot, endpoint);
    return facts === undefined ? [] : { endpoint, ...facts };
  });
  if (destination === linkLocalAddress) return departureBy(mesh, interfaces[0] ?? client, destination, false);
  const isInMesh = isInMeshRange(mesh, destination);
  const network = networkNumberAt(mesh, destination);
  const onLink = onLinkSubnet(mesh, all, destination);
  if (onLink !== undefined)
    return isInMesh && onLink.endpoint.network !== network
      ? separation(mesh, client, destination)
      : { entry: { kind: "container", endpoint: onLink.endpoint }, source: ipOf(onLink.prefix), isSwitched: true };
  const neighbour = interfaces.find((own) => own.network === network);
  // Without its host's facts, a container is taken to be in the subnet of its network, as nearly all are.
  if (isInMesh && neighbour && (all.length === 0 || !ofFamily(neighbour.addresses, destination)))
    return departureBy(mesh, neighbour, destination, true);
  if (isInMesh) {
    const routed = all.length === 0 ? undefined : departureByRoute(snapshot, client, all, destination);
    return routed === undefined || isStop(routed) ? separation(mesh, client, destination) : routed;
  }
  if (client.isRecorded) return departureBy(mesh, client, destination, holderOf(mesh, destination) !== undefined);
  if (all.length === 0) return missingFacts(hostOf(mesh, client.host), `the routes of ${client.name}`);
  return departureByRoute(snapshot, client, all, destination);
}

/** Returns the most specific subnet of a container's interfaces that has the destination. */
function onLinkSubnet(mesh: MeshModel, interfaces: readonly KnownInterface[], destination: string) {
  const subnets = interfaces.flatMap(({ endpoint, addresses }) => addresses.map((prefix) => ({ endpoint, prefix })));
  // A single address comes with a route to the mesh: in a routed mesh, and beside Docker's separate networks.
  const hasMeshRoute = (prefix: Prefix) =>
    prefix === prefixOf(ipOf(prefix)) && familyOf(prefix) === familyOf(destination) && isInMeshRange(mesh, destination);
  return mostSpecific(subnets, destination) ?? subnets.find(({ prefix }) => hasMeshRoute(prefix));
}

/** Follows a container's routes for a destination that is in none of its subnets on the mesh. */
function departureByRoute(
  snapshot: Snapshot,
  client: MeshInterface,
  all: readonly KnownInterface[],
  destination: string,
): HostEntry | Stop {
  const mesh = snapshot.get(meshState);
  const host = hostOf(mesh, client.host);
  const by = (endpoint: MeshInterface) => departureBy(mesh, endpoint, destination, false);
  const egress = ofFamily(
    all.flatMap((own) => own.egressAddresses),
    destination,
  );
  const byEgress =
    egress && ({ entry: { kind: "egress", endpoint: client }, source: egress, isSwitched: false } as const);
  const byOwnNetwork = (source: string): HostEntry => {
    const entry = { kind: "outside", interface: interfaceTowards(snapshot, host.key, source) } as const;
    return { entry, source, isSwitched: false };
  };
  // The subnets of the runtime's bridges are more specific than the routes through the host.
  const subnet = connectedTo(snapshot, host.key, destination)?.prefix;
  const isOnLink = (own: string) => subnet !== undefined && prefixContains(subnet, own);
  const ownAddresses = all[0]?.ownAddresses ?? [];
  if (byEgress && isOnLink(byEgress.source)) return byEgress;
  const onLink = ownAddresses.find(isOnLink);
  if (onLink !== undefined) return byOwnNetwork(onLink);
  const routing = all.find(({ routes }) => routes.some((route) => prefixContains(route, destination)));
  if (routing !== undefined) return by(routing.endpoint);
  if (byEgress) return byEgress;
  const gateway = all.find(({ gatewayRoutes }) => gatewayRoutes.some((route) => prefixContains(route, destination)));
  if (gateway !== undefined) return by(gateway.endpoint);
  const own = client.ownNetworks?.some(({ hasEgress }) => hasEgress) ? ofFamily(ownAddresses, destination) : undefined;
  if (own !== undefined) return byOwnNetwork(own);
  const remedy =
    familyOf(destination) === "IPv6" && all.some(({ egressAddresses }) => egressAddresses.length > 0)
      ? `Connect over IPv4, or create ${egressBridge} with IPv6`
      : "Attach it to a network that is not internal, or give it the label weave.route";
  return denied("no_route", host, `${client.name} has no known route to ${destination}`, remedy);
}

/** Returns the side by which a frame leaves a host's bridge towards the holder of `address`. */
export function bridgeExit(mesh: MeshModel, host: MeshHost, network: number, address: string): Side | Stop {
  const holders = mesh.endpointsAt(address).filter((own) => own.network === network);
  const endpoint = holders.find((own) => own.host === host.key) ?? holders[0];
  const holder = endpoint ?? mesh.hostAddressAt(address);
  if (holder?.network !== network)
    return (
      confinementDenial(mesh, host, networkNumberAt(mesh, address), host) ??
      denied("no_receiver", host, `nothing on network ${networkName(mesh, network)} has the address ${address}`)
    );
  if (holder.host !== host.key) return { kind: "mesh", host: hostOf(mesh, holder.host), network };
  return endpoint === undefined ? { kind: "host" } : { kind: "container", endpoint };
}

/** Returns the denial for an address whose container is cut off. Such a container is not in the directory yet. */
export function cutOffAt(snapshot: Snapshot, address: string): Stop | undefined {
  const mesh = snapshot.get(meshState);
  for (const host of mesh.hosts.values()) {
    // A confined host could claim any address, to have connections with it reported as denied.
    if (host.networks !== undefined && !mesh.isOwner(host.key, address)) continue;
    const containers = snapshot.facts(host.key, interfaceFacts)?.containers ?? [];
    if (!containers.some(({ isClosed, addresses }) => isClosed && addresses.some((own) => ipOf(own) === address)))
      continue;
    const sentence = `the container at ${address} is blocked until its runtime reports its labels`;
    return denied("labels_unknown", host, sentence, `If this persists, run weave status on ${host.name}`);
  }
  return undefined;
}

/** Returns an `Unknown` if a container may have the address, because `--allow-address` grants it a whole network. */
export function grantedAt(snapshot: Snapshot, network: number, address: string): Unknown | undefined {
  const mesh = snapshot.get(meshState);
  for (const host of mesh.hosts.values()) {
    if (host.networks?.includes(network) === false) continue;
    const containers = snapshot.facts(host.key, interfaceFacts)?.containers ?? [];
    const granted = containers.find((own) => own.network === network && isAllowed(own.allowed, address));
    if (granted === undefined) continue;
    const name = mesh.endpointAt(ipOf(granted.addresses[0] ?? ""))?.name ?? "a container";
    const sentence = `${name} on ${host.name} is allowed to use ${address} through --allow-address, but only that host knows whether the address is in use`;
    return { verdict: "unknown", reason: "host_facts", host, sentence, remedy: "Test it with weave trace" };
  }
  return undefined;
}

/** Whether the address is one of the host's own. Undefined if only the host's missing facts can tell. */
export function isAddressOf(snapshot: Snapshot, host: PeerKey, address: string): boolean | undefined {
  const mesh = snapshot.get(meshState);
  if (address === linkLocalAddress || isLoopback(address)) return true;
  if (isInMeshRange(mesh, address) && holderOf(mesh, address) !== undefined)
    return mesh.hostAddressAt(address)?.host === host;
  return snapshot.facts(host, interfaceFacts)?.addresses.some(({ prefix }) => ipOf(prefix) === address);
}

function mostSpecific<Item extends { readonly prefix: Prefix }>(items: readonly Item[], address: string) {
  return items
    .filter(({ prefix }) => prefixContains(prefix, address))
    .toSorted((a, b) => lengthOf(b.prefix) - lengthOf(a.prefix))[0];
}

/** Returns the host's address whose subnet has `address` and is the most specific. */
function connectedTo(snapshot: Snapshot, host: PeerKey, address: string) {
  return mostSpecific(snapshot.facts(host, interfaceFacts)?.addresses ?? [], address);
}

/** Looks an address up in the host's main routing table. */
function routeTo(snapshot: Snapshot, host: PeerKey, address: string) {
  const { addresses = [], routes = [] } = snapshot.facts(host, interfaceFacts) ?? {};
  const connected = addresses.map((own) => ({ ...own, source: ipOf(own.prefix) }));
  // A host with an address on the default network routes the whole IPv4 range there.
  const own = connected.find((held) => held.interface === overlayBridge && familyOf(held.source) === "IPv4");
  const toRange = snapshot
    .get(meshState)
    .ranges.flatMap((prefix) => (own && familyOf(prefix) === "IPv4" ? { ...own, prefix } : []));
  return mostSpecific([...connected, ...routes, ...toRange], address);
}

/** Returns the interface by which the host reaches an address, or undefined if it is not known. */
export function interfaceTowards(snapshot: Snapshot, host: PeerKey, address: string): string | undefined {
  return routeTo(snapshot, host, address)?.interface;
}

/** Whether the host's route to the address leads to a network's bridge. Undefined without the host's facts. */
export function hasBridgeRoute(snapshot: Snapshot, host: PeerKey, network: number, address: string) {
  if (snapshot.facts(host, interfaceFacts) === undefined) return undefined;
  return interfaceTowards(snapshot, host, address) === bridgeOf(network);
}

/** Routes a packet that the host's IP stack handles. Returns undefined if the destination is outside the mesh. */
export function hostExit(snapshot: Snapshot, { host, packet: { destination } }: Translated): Side | Stop | undefined {
  const mesh = snapshot.get(meshState);
  const recorded = mesh.recordedAt?.(host.key, destination);
  if (recorded !== undefined) return { kind: "egress", endpoint: recorded };
  const holder = holderOf(mesh, destination);
  const isInMesh = isInMeshRange(mesh, destination);
  const held = snapshot.facts(host.key, interfaceFacts)?.addresses;
  const isExpected = mesh.hostAddressAt(destination)?.host === host.key;
  if (
    isExpected &&
    familyOf(destination) === "IPv6" &&
    held?.some(({ prefix }) => ipOf(prefix) === destination) === false
  ) {
    const remedy = `Use IPv4, or enable IPv6 forwarding and run weave expose on ${host.name}`;
    return denied("no_address", host, `${host.name} does not have the address ${destination}`, remedy);
  }
  // Any host can claim an address outside the range, so such a claim counts only where this host routes it to a bridge.
  if (holder !== undefined && (isInMesh || hasBridgeRoute(snapshot, host.key, holder.network, destination)))
    return bridgeExit(mesh, host, holder.network, destination);
  const isOwn = isAddressOf(snapshot, host.key, destination);
  if (isOwn === undefined) return missingFacts(host, "its addresses");
  if (isOwn) return { kind: "host" };
  const behindEgress = snapshot
    .facts(host.key, interfaceFacts)
    ?.containers.find(({ egressAddresses }) => egressAddresses.includes(destination));
  const endpoint = mesh.endpointAt(ipOf(behindEgress?.addresses[0] ?? ""));
  if (endpoint !== undefined) return { kind: "egress", endpoint };
  return isInMesh ? bridgeExit(mesh, host, networkNumberAt(mesh, destination), destination) : undefined;
}

/** Returns the source address that the host's own packets get on a side, which is also that of masqueraded packets. */
export function hostSource(snapshot: Snapshot, host: MeshHost, exit: Side, destination: string): string | Stop {
  if (exit.kind === "host") return destination;
  if (exit.kind === "container" || exit.kind === "mesh") {
    const network = exit.kind === "mesh" ? exit.network : exit.endpoint.network;
    return bridgeSource(snapshot, host, network, destination);
  }
  const facts = snapshot.facts(host.key, interfaceFacts);
  if (facts === undefined) return missingFacts(host, "its addresses");
  const route = routeTo(snapshot, host.key, destination);
  const addressOn = (isMeant: (name: string) => boolean) =>
    ofFamily(
      facts.addresses.flatMap((own) => (isMeant(own.interface) ? ipOf(own.prefix) : [])),
      destination,
    );
  const source =
    route?.source ?? addressOn((name) => name === route?.interface) ?? addressOn((name) => !isInternalDevice(name));
  return source ?? denied("no_route", host, `${host.name} has no route to ${destination}`);
}

function bridgeSource(snapshot: Snapshot, host: MeshHost, network: number, destination: string): string | Stop {
  const mesh = snapshot.get(meshState);
  const route = routeTo(snapshot, host.key, destination);
  if (route?.interface === bridgeOf(network) && route.source !== undefined) return route.source;
  const lacksFacts = snapshot.facts(host.key, interfaceFacts) === undefined;
  // The directory lists an IPv6 address for every host, but only an exposed host has it on its bridge.
  if (lacksFacts && familyOf(destination) === "IPv6") return missingFacts(host, "its addresses");
  // The packet is for a gateway, or the host's facts are missing.
  const isGuessed = holderOf(mesh, destination) === undefined || lacksFacts;
  const held = mesh.addressesOf(host.key).flatMap((own) => (own.network === network ? own.address : []));
  const source = isGuessed ? ofFamily(held, destination) : undefined;
  if (source !== undefined) return source;
  const name = networkName(mesh, network);
  const sentence = `${host.name} has no ${familyOf(destination)} address on network ${name} from which to reach ${destination}`;
  const command = network === defaultNetwork ? "weave expose" : `weave expose --network ${name}`;
  const remedy = `Run ${command} on ${host.name}`;
  return (
    confinementDenial(mesh, host, network, host) ??
    denied("no_route", host, sentence, mesh.isRouted ? undefined : remedy)
  );
}

/** Whether the host reports the address on an interface that leads outside. Undefined without its facts. */
export function claimsAddress(snapshot: Snapshot, { key }: MeshHost, address: string): boolean | undefined {
  return snapshot
    .facts(key, interfaceFacts)
    ?.addresses.some((own) => ipOf(own.prefix) === address && !isInternalDevice(own.interface));
}

/**
 * Returns the member that has an address outside the mesh. A confined host could claim any address to change the
 * verdicts on others' connections, so it counts only at its tunnel's endpoint. So does a host without facts.
 */
export function memberAt(snapshot: Snapshot, address: string): MeshHost | undefined {
  const hosts = [...snapshot.get(meshState).hosts.values()];
  return (
    hosts.find((host) => host.networks === undefined && claimsAddress(snapshot, host, address)) ??
    hosts.find((host) => host.underlay === address && claimsAddress(snapshot, host, address) !== false)
  );
}
