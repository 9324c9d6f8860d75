/** Describes hosts and containers to `decide`, from the directory and the endpoint table. */
import { networkInterfaces } from "node:os";
import { formatCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf, type Prefix, parsePrefix } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import { isClosed } from "../../host/containers/attachment.ts";
import { type ContainerInterface, type InterfaceFacts, interfaceFacts } from "../decision/interface-facts.ts";
import { type Endpoint, type Host, type HostAddress, type Mesh, meshState } from "../decision/mesh.ts";
import type { Contribution } from "../decision/model.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import type { Containers } from "./containers.ts";
import type { DirectoryEntry, DirectoryView } from "./directory.ts";
import { type EndpointRow, idOf } from "./endpoint-row.ts";

interface Deps
  extends Pick<FeatureContext, "self" | "port" | "members" | "present" | "clusterOf" | "settings" | "ipam"> {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly directory: Pick<DirectoryView, "all">;
  readonly networks: Pick<Networks, "separate">;
  readonly containers: Pick<Containers, "hostRoutes" | "bridged">;
  /** Returns how policies see the container of an entry. */
  readonly identityOf: (entry: DirectoryEntry) => Endpoint["identity"];
}

export function containersContribution(deps: Deps): Contribution {
  return { readings: [meshState.from(() => readMesh(deps)), interfaceFacts.from(() => readInterfaces(deps))] };
}

const prefixesIn = (texts: readonly string[]) => texts.flatMap((text) => parsePrefix(text) ?? []);

/** O(entries of the directory). */
function readMesh(deps: Deps): Mesh {
  const { range, isRouted } = deps.settings();
  const { ipv6Prefix } = deps.ipam();
  const entries = deps.directory.all();
  const endpoints = entries.filter(({ kind }) => kind === "container").map((entry) => endpointOf(entry, deps));
  const byAddress = new Map<string, Endpoint>();
  for (const endpoint of endpoints) for (const address of endpoint.floating ?? []) byAddress.set(address, endpoint);
  for (const endpoint of endpoints) for (const address of endpoint.addresses) byAddress.set(address, endpoint);
  const containers = Map.groupBy(endpoints, ({ host, id }) => `${host} ${id}`);
  const hostAddresses = new Map<string, HostAddress>();
  const byHost = new Map<PeerKey, HostAddress[]>();
  for (const { host, network, addresses } of entries.filter(({ kind }) => kind === "host"))
    for (const address of addresses.flatMap((text) => withIpv6(text, ipv6Prefix))) {
      hostAddresses.set(address, { host, network, address });
      getOrCreate(byHost, host, () => []).push({ host, network, address });
    }
  return {
    self: deps.self,
    isRouted,
    controlPort: deps.port,
    ranges: prefixesIn([formatCidr(range), ...(ipv6Prefix ? [ipv6Of(ipv6Prefix, range)] : [])]),
    hosts: readHosts(deps),
    networks: [{ name: defaultNetworkName, number: 0, subnet: range }, ...deps.networks.separate()].map(
      ({ name, number, subnet }) => ({ name, number, subnet: formatCidr(subnet) as Prefix }),
    ),
    endpointAt: (address) => byAddress.get(address),
    interfacesOf: (endpoint) => containers.get(`${endpoint.host} ${endpoint.id}`) ?? [endpoint],
    hostAddressAt: (address) => hostAddresses.get(address),
    addressesOf: (host) => byHost.get(host) ?? [],
  };
}

/** A host's record lists only its IPv4 addresses, from which its IPv6 addresses follow. */
function withIpv6(text: string, ipv6Prefix: Uint8Array | undefined): readonly string[] {
  const address = parseIpv4(text);
  if (ipv6Prefix === undefined || address === undefined) return [text];
  return [text, ipOf(ipv6Of(ipv6Prefix, { address, prefixLength: 32 }))];
}

function readHosts({ self, members, present, clusterOf }: Deps): ReadonlyMap<PeerKey, Host> {
  const hosts = members().hosts.filter(({ state }) => state !== "ejected");
  return new Map(
    hosts.map(({ peer: key, id, name, terms }) => {
      const networks = terms.networks?.map(({ number }) => number);
      return [
        key,
        { key, id, name, isReachable: key === self || present().has(key), networks, cluster: clusterOf(key) },
      ];
    }),
  );
}

function endpointOf(entry: DirectoryEntry, { identityOf }: Deps): Endpoint {
  const { host, id, name = id, network, floating, cluster, isPod, resolvers, ownNetworks } = entry;
  const addresses = [...entry.addresses, ...entry.outside];
  return {
    host,
    id,
    name,
    network,
    addresses,
    floating,
    identity: identityOf(entry),
    cluster,
    isPod,
    resolvers,
    ownNetworks,
  };
}

function readInterfaces({ endpoints, containers }: Deps): InterfaceFacts {
  const addresses = Object.entries(networkInterfaces()).flatMap(([name, infos = []]) =>
    prefixesIn(infos.flatMap(({ cidr, internal, scopeid }) => (internal || scopeid ? [] : (cidr ?? [])))).map(
      (prefix) => ({ interface: name, prefix }),
    ),
  );
  const bridged = new Map(containers.bridged().map(({ id, addresses }) => [id, addresses]));
  const interfaces = endpoints.all().map((row) => ({
    ...containerInterfaceOf(row),
    routes: prefixesIn(containers.hostRoutes.firstRoutesOf(row)),
    ownAddresses: bridged.get(idOf(row)) ?? [],
  }));
  return { addresses, containers: interfaces };
}

function containerInterfaceOf(row: EndpointRow): Omit<ContainerInterface, "routes" | "ownAddresses"> {
  return {
    id: idOf(row),
    network: row.network,
    addresses: prefixesIn([...row.addresses.map(formatCidr), ...row.ipv6]),
    allowed: row.allowed ?? [],
    egressAddresses: row.egressInterface?.addresses ?? [],
    isClosed: isClosed(row),
    usesGateway: (row.runtime?.kind === "cni" || row.runtime?.kind === "podman") && !row.isInternal,
  };
}
