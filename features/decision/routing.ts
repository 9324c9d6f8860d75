/** Models the routing tables of containers and hosts, and the bridges between them. */
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf, ipOf, isLoopback, lengthOf, type Prefix, prefixContains } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { egressBridge, networkOfBridge } from "../../host/devices/network-devices.ts";
import type { Arrival, Side, Translated } from "./connection.ts";
import { interfaceFacts, interfaceOf } from "./interface-facts.ts";
import { type Endpoint, type Host, hostOf, isInRange, type Mesh, meshState, networkName } from "./mesh.ts";
import { denied, missingFacts, type Stop } from "./model.ts";
import type { Snapshot } from "./snapshot.ts";

/** How a container's packet enters its host. */
export interface Departure extends Pick<Arrival, "entry" | "isSwitched"> {
  readonly source: string;
}

const ofFamily = (addresses: readonly string[], like: string) =>
  addresses.find((address) => familyOf(address) === familyOf(like));

/** Returns the container or host that holds an address on the mesh's bridges. */
export function holderOf(mesh: Mesh, address: string): Pick<Endpoint, "host" | "network"> | undefined {
  return mesh.endpointAt(address) ?? mesh.hostAddressAt(address);
}

/** Chooses the interface and the source address with which a container sends to `destination`. */
export function departureOf(snapshot: Snapshot, client: Endpoint, destination: string): Departure | Stop {
  const mesh = snapshot.get(meshState);
  const host = hostOf(mesh, client.host);
  const holder = holderOf(mesh, destination);
  const interfaces = mesh.interfacesOf(client);
  const by = (endpoint: Endpoint, isSwitched: boolean): Departure | Stop => {
    const source = ofFamily([...endpoint.addresses, ...(endpoint.floating ?? [])], destination);
    if (source !== undefined) return { entry: { kind: "container", endpoint }, source, isSwitched };
    return denied("no_address", host, `${client.name} has no ${familyOf(destination)} address`);
  };
  const neighbour = interfaces.find(({ network }) => network === holder?.network);
  if (neighbour !== undefined) return by(neighbour, true);
  if (holder !== undefined)
    return denied(
      "isolated",
      host,
      `${client.name} is not on the network ${networkName(mesh, holder.network)}`,
      "Attach both to one network",
    );
  if (isInRange(mesh, destination)) return by(client, true);
  if (client.isRecorded || destination === linkLocalAddress) return by(client, false);
  const all = interfaces.flatMap((endpoint) => {
    const facts = interfaceOf(snapshot, endpoint);
    return facts === undefined ? [] : { endpoint, ...facts };
  });
  if (all.length === 0) return missingFacts(host, `the routes of ${client.name}`);
  const egress = ofFamily(
    all.flatMap((own) => own.egressAddresses),
    destination,
  );
  const byEgress =
    egress && ({ entry: { kind: "egress", endpoint: client }, source: egress, isSwitched: false } as const);
  const byOwnNetwork = (source: string): Departure => {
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
  if (routing !== undefined) return by(routing.endpoint, false);
  if (byEgress) return byEgress;
  const gateway = all.find(({ usesGateway }) => usesGateway);
  if (gateway !== undefined) return by(gateway.endpoint, false);
  const own = client.ownNetworks?.some(({ hasEgress }) => hasEgress) ? ofFamily(ownAddresses, destination) : undefined;
  if (own !== undefined) return byOwnNetwork(own);
  const remedy =
    familyOf(destination) === "IPv6" && all.some(({ egressAddresses }) => egressAddresses.length > 0)
      ? `Connect over IPv4, or create ${egressBridge} with IPv6`
      : "Attach it to a network that is not internal, or give it the label weave.route";
  return denied("no_route", host, `${client.name} has no route to ${destination}`, remedy);
}

/** Returns the side by which a frame leaves a host's bridge towards the holder of `address`. */
export function bridgeExit(mesh: Mesh, host: Host, network: number, address: string): Side | Stop {
  const endpoint = mesh.endpointAt(address);
  const holder = endpoint ?? mesh.hostAddressAt(address);
  if (holder?.network !== network)
    return denied(
      "no_receiver",
      host,
      `nothing on the network ${networkName(mesh, network)} has the address ${address}`,
    );
  if (holder.host !== host.key) return { kind: "mesh", host: hostOf(mesh, holder.host), network };
  return endpoint === undefined ? { kind: "host" } : { kind: "container", endpoint };
}

/** Whether the address is one of the host's own. Undefined if only the host's missing facts can tell. */
export function isAddressOf(snapshot: Snapshot, host: PeerKey, address: string): boolean | undefined {
  const mesh = snapshot.get(meshState);
  if (address === linkLocalAddress || isLoopback(address)) return true;
  if (holderOf(mesh, address) !== undefined) return mesh.hostAddressAt(address)?.host === host;
  return snapshot.facts(host, interfaceFacts)?.addresses.some(({ prefix }) => ipOf(prefix) === address);
}

/** Returns the host's address whose subnet has `address` and is the most specific. */
function connectedTo(snapshot: Snapshot, host: PeerKey, address: string) {
  return snapshot
    .facts(host, interfaceFacts)
    ?.addresses.filter(({ prefix }) => prefixContains(prefix, address))
    .toSorted((a, b) => lengthOf(b.prefix) - lengthOf(a.prefix))[0];
}

/** Returns the interface by which the host reaches an outside address, or undefined if it is not known. */
export function interfaceTowards(snapshot: Snapshot, host: PeerKey, address: string): string | undefined {
  return connectedTo(snapshot, host, address)?.interface;
}

/** Routes a packet that the host's IP stack handles. Returns undefined if the destination is outside the mesh. */
export function hostExit(snapshot: Snapshot, { host, packet: { destination } }: Translated): Side | Stop | undefined {
  const mesh = snapshot.get(meshState);
  const holder = holderOf(mesh, destination);
  if (holder !== undefined) return bridgeExit(mesh, host, holder.network, destination);
  const isOwn = isAddressOf(snapshot, host.key, destination);
  if (isOwn === undefined) return missingFacts(host, "its addresses");
  if (isOwn) return { kind: "host" };
  const behindEgress = snapshot
    .facts(host.key, interfaceFacts)
    ?.containers.find(({ egressAddresses }) => egressAddresses.includes(destination));
  const endpoint = mesh.endpointAt(ipOf(behindEgress?.addresses[0] ?? ""));
  if (endpoint !== undefined) return { kind: "egress", endpoint };
  if (isInRange(mesh, destination)) return denied("no_receiver", host, `nothing has the address ${destination}`);
  return undefined;
}

/** Returns the source address that the host's own packets get on a side, which is also that of masqueraded packets. */
export function hostSource(snapshot: Snapshot, host: Host, exit: Side, destination: string): string | Stop {
  const mesh = snapshot.get(meshState);
  if (exit.kind === "host") return destination;
  if (exit.kind === "container" || exit.kind === "mesh") {
    const network = exit.kind === "mesh" ? exit.network : exit.endpoint.network;
    const held = mesh.addressesOf(host.key).flatMap((own) => (own.network === network ? own.address : []));
    const name = networkName(mesh, network);
    return (
      ofFamily(held, destination) ??
      denied(
        "no_route",
        host,
        `${host.name} has no ${familyOf(destination)} address on the network ${name}`,
        `Run weave expose --network ${name} on ${host.name}`,
      )
    );
  }
  const facts = snapshot.facts(host.key, interfaceFacts);
  if (facts === undefined) return missingFacts(host, "its addresses");
  const isUplink = (name: string) => networkOfBridge(name) === undefined && name !== egressBridge;
  const uplinks = facts.addresses.flatMap((own): Prefix[] => (isUplink(own.interface) ? [own.prefix] : []));
  const prefix = connectedTo(snapshot, host.key, destination)?.prefix ?? ofFamily(uplinks, destination);
  return prefix === undefined ? denied("no_route", host, `${host.name} has no route to ${destination}`) : ipOf(prefix);
}

/** Returns the member that has an address outside the mesh, as far as the snapshot has the hosts' facts. */
export function memberAt(snapshot: Snapshot, address: string): Host | undefined {
  return [...snapshot.get(meshState).hosts.values()].find(({ key }) => isAddressOf(snapshot, key, address));
}
