/**
 * Turns a recorded connection into questions for `decide`. Each container is described by its record, so one that has
 * stopped stands for the container that will replace it. The module is pure.
 */
import { cidrContains, formatIpv4, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import {
  familyOf,
  type Ip,
  type IpFamily,
  ipFromValue,
  lengthOf,
  low32Bits,
  parseIp,
  prefixContains,
} from "../../base/ip.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import { nameOfHost } from "../containers/dns-name.ts";
import type { DialledConnection, PacketSender } from "../decision/connection.ts";
import { type BridgeAddress, hostOf, type MeshInterface, type MeshModel, meshState } from "../decision/mesh.ts";
import { isStop } from "../decision/model.ts";
import { hostSource } from "../decision/routing.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import { meshPolicies } from "../policy/decision.ts";
import { parseBlock } from "../policy/objects/ip.ts";
import { publishFacts } from "../publish/decision.ts";
import { announcedRoutes } from "../subnet-routes/route-denials.ts";
import type { ObservedConnection, ObservedEnd } from "../suggest/connections.ts";
import { recordedCluster } from "../suggest/services.ts";
import { isInBlock, visitorsBlock } from "../suggest/visitors.ts";

export interface PlanQueries {
  /** The recorded containers, for `withEndpoints`. */
  readonly endpoints: readonly MeshInterface[];
  /** The mesh addresses of the ends that are hosts, which may have left since. */
  readonly hostAddresses?: readonly BridgeAddress[];
  /** One question, or for the visitors of a published port one for each address that is tried. */
  readonly queries: readonly DialledConnection[];
}

/** Returns the names that a recorded server has in the mesh's DNS, without the domain. */
export interface ServerNames {
  readonly domain: string;
  of(server: ObservedEnd): readonly string[];
}

/** Returns the function that makes the questions. They are the same for the snapshots before and after a change. */
export function queryMaker(
  before: Snapshot,
  after: Snapshot,
  names: ServerNames,
): (connection: ObservedConnection) => PlanQueries {
  const mesh = before.get(meshState);
  const keys = new Map([...mesh.hosts.values()].map(({ id, key }) => [id, key]));
  // A host that has left the mesh has no key any more. Its id serves as one, so that policies still judge its containers.
  const keyOf = ({ host }: ObservedEnd) => (host === null ? mesh.self : (keys.get(host) ?? (host as PeerKey)));
  const namesOf = (server: ObservedEnd): readonly string[] => {
    const { type, name, host } = server;
    if (type === "name" && name !== null) return [name];
    if (type !== "host") return names.of(server).map((short) => `${short}.${names.domain}`);
    // The DNS no longer leads from a removed host's name to its recorded address.
    return name === null || host === null || keys.has(host) ? [] : [nameOfHost(name, names.domain)];
  };
  const visitors = new Map<string, readonly string[]>();
  return ({ from, to, protocol, port }) => {
    const address = to.address ?? "";
    // The record comes from another host, which may be hostile.
    if (parseIp(address) !== address || (from.address !== null && parseIp(from.address) !== from.address))
      return { endpoints: [], queries: [] };
    // The hosts no longer know by which route a stopped container reached the internet, so only its policies judge it.
    const hasLostRoute = from.ended && isPublicAddress(address as Ip, mesh.ranges);
    const client = endpointOf(mesh, hasLostRoute ? { ...from, isInRange: false } : from, keyOf(from));
    const server = endpointOf(mesh, to, keyOf(to));
    const endpoints = [client ?? [], server ?? []].flat();
    const asked = { to: address, ...serviceOf(protocol, port), names: namesOf(to) } as const;
    if (from.address === null) {
      const family = familyOf(address);
      const clients = visitors.getOrInsertComputed(`${family} ${to.isInRange}`, () =>
        visitorsToTry([before, after], to, family),
      );
      const publishers = to.isInRange ? publishedAt(before, asked, [to.name ?? "", ...names.of(to)]) : [];
      const routes = publishers.length > 0 ? publishers : [{ host: keyOf(to), wasTranslated: true }];
      const queries = routes.flatMap(({ host, ...route }) =>
        clients.map(
          (visitor): DialledConnection => ({ ...asked, ...route, from: { kind: "outside", host, address: visitor } }),
        ),
      );
      return { endpoints, queries };
    }
    let sender: PacketSender = { kind: "host", host: keyOf(from) };
    if (client !== undefined) sender = { kind: "container", endpoint: client };
    else if (from.type !== "host")
      sender = { kind: "outside", host: gatewayOf(before, from.address) ?? keyOf(to), address: from.address };
    // Only a published port leads from anywhere but the host to a container's address on its runtime's bridge.
    const wasTranslated = server?.egressAddress !== undefined && sender.kind !== "host";
    const hostAddresses = [from, to].flatMap((end) => hostAddressOf(mesh, end, keyOf(end)) ?? []);
    return { endpoints, hostAddresses, queries: [{ ...asked, from: sender, source: from.address, wasTranslated }] };
  };
}

function serviceOf(protocol: string, port: number | null): Pick<DialledConnection, "protocol" | "port"> {
  if (port !== null && (protocol === "tcp" || protocol === "udp" || protocol === "sctp")) return { protocol, port };
  return { protocol: protocol.startsWith("icmp") ? "icmp" : "other", port: undefined };
}

/** Describes a recorded container, or another holder of an address in the mesh's range, such as a device on a LAN. */
function endpointOf(mesh: MeshModel, end: ObservedEnd, host: PeerKey): MeshInterface | undefined {
  const { type, address, name, namespace, labels = {}, namespaceLabels, ports, resolvers, isInRange, isFloating } = end;
  if (address === null || type === "host" || (type !== "container" && !isInRange)) return undefined;
  const network = isInRange ? networkAt(mesh, address) : 0;
  return {
    host,
    id: `recorded ${name ?? address}`,
    name: name ?? address,
    network,
    addresses: isInRange && !isFloating ? [address] : [],
    floating: isFloating ? [address] : [],
    identity: namespace === undefined ? undefined : { namespace, labels, namespaceLabels, ports },
    cluster: end.cluster,
    isPod: recordedCluster(end) !== undefined,
    resolvers,
    isRecorded: true,
    recordedNetworks: type === "container" ? [network, ...(end.networks ?? [])] : undefined,
    egressAddress: isInRange || isFloating ? undefined : address,
  };
}

/** Describes a recorded end that is a host's address on the mesh. */
function hostAddressOf(mesh: MeshModel, end: ObservedEnd, host: PeerKey): BridgeAddress | undefined {
  const { type, address, isInRange } = end;
  if (address === null || type !== "host" || !isInRange) return undefined;
  return { host, network: networkAt(mesh, address), address };
}

/** Returns the number of the network of an address in the mesh's range. */
function networkAt({ networks }: MeshModel, address: string): number {
  const ipv4 = formatIpv4(low32Bits(address as Ip));
  const [narrowest] = networks
    .filter(({ subnet }) => prefixContains(subnet, ipv4))
    .toSorted((a, b) => lengthOf(b.subnet) - lengthOf(a.subnet));
  return narrowest?.number ?? 0;
}

/**
 * Returns the hosts, addresses and ports at which `weave publish` forwards to a server. The record has only the
 * server's own address and port.
 */
function publishedAt(
  snapshot: Snapshot,
  { to, protocol, port = 0 }: Omit<DialledConnection, "from">,
  names: readonly string[],
) {
  const mesh = snapshot.get(meshState);
  return [...mesh.hosts.keys()].flatMap((host) =>
    (snapshot.facts(host, publishFacts)?.ports ?? []).flatMap(({ name, ports, hostPorts, target, targetIpv6 }) => {
      const isServer = target === to || targetIpv6 === to || names.includes(name);
      if (!isServer || ports.protocol !== protocol || port < ports.first || port > ports.last) return [];
      const anywhere = familyOf(to) === "IPv4" ? "0.0.0.0" : "::";
      const own = hostSource(snapshot, hostOf(mesh, host), { kind: "outside", interface: undefined }, anywhere);
      return isStop(own) ? [] : { host, to: own, port: hostPorts.first + port - ports.first };
    }),
  );
}

/** Returns the gateway of the most specific two-way route to an outside address. */
function gatewayOf(snapshot: Snapshot, address: string): PeerKey | undefined {
  const ipv4 = parseIpv4(address);
  return snapshot
    .get(announcedRoutes)
    .routes.filter(({ twoWay, network }) => twoWay && ipv4 !== undefined && cidrContains(network, ipv4))
    .toSorted(
      (a, b) => b.network.prefixLength - a.network.prefixLength || Number(b.isApproved) - Number(a.isApproved),
    )[0]?.host;
}

/**
 * Returns sample addresses for the outside clients of a published port: one from each interval that the policies' IP
 * blocks distinguish.
 */
function visitorsToTry(snapshots: readonly Snapshot[], server: ObservedEnd, family: IpFamily): readonly string[] {
  const block = visitorsBlock(server, family, snapshots[0]?.get(meshState).ranges ?? []);
  const ranges = snapshots
    .flatMap((snapshot) => [...snapshot.get(meshPolicies).policies.values()])
    .flatMap(({ ingress = [] }) => ingress)
    .flatMap(({ peers = [] }) => peers)
    .flatMap((peer) => (peer.kind === "block" ? [peer.block, ...peer.except] : []));
  const edges = [...ranges, ...[block.cidr, ...(block.except ?? [])].flatMap((text) => parseBlock(text) ?? [])]
    .filter((range) => range.family === family)
    .flatMap(({ first, last }) => [first, last + 1n]);
  const end = 1n << (family === "IPv4" ? 32n : 128n);
  return [...new Set(edges)]
    .filter((value) => value < end)
    .map((value) => ({ family, value, text: ipFromValue(family, value) }))
    .filter((address) => isInBlock(block, address))
    .map(({ text }) => text);
}
