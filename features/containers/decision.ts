/** Describes hosts and containers to `decide`, from the directory and the endpoint table. */
import { unacceptedGrant } from "../../api/network-limit.ts";
import { formatCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived } from "../../base/input.ts";
import { ipOf, type Prefix, parsePrefix } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { isClosed } from "../../host/containers/attachment.ts";
import { grantsNetwork, networksView } from "../../mesh/members/terms.ts";
import { type ContainerInterface, type InterfaceFacts, interfaceFacts } from "../decision/interface-facts.ts";
import { type BridgeAddress, type MeshHost, type MeshInterface, type MeshModel, meshState } from "../decision/mesh.ts";
import type { Contribution } from "../decision/model.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { reportedLimit } from "../networks/limit-report.ts";
import { defaultNetworkName } from "../networks/network.ts";
import type { Containers } from "./containers.ts";
import type { DirectoryEntry, DirectoryView } from "./directory.ts";
import { type EndpointRow, visibleContainerId } from "./endpoint-row.ts";
import type { ContainersPlatform } from "./platform.ts";
import { portModel } from "./port-decision.ts";
import { type UnlistedFacts, unlistedFacts, unlistedOf } from "./unlisted-facts.ts";

interface Deps
  extends Pick<
    FeatureContext,
    | "self"
    | "port"
    | "members"
    | "present"
    | "clusterOf"
    | "settings"
    | "ipam"
    | "peers"
    | "hasNodeRole"
    | "confinement"
    | "values"
    | "kernel"
  > {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly directory: Pick<DirectoryView, "all" | "of">;
  readonly networks: Pick<Networks, "separate">;
  readonly containers: Pick<Containers, "hostRoutes" | "bridged">;
  readonly platform: Pick<ContainersPlatform, "readHostAddresses" | "listHostRoutes">;
  /** Returns how policies see the container of an entry. */
  readonly identityOf: (entry: DirectoryEntry) => MeshInterface["identity"];
}

export function containersContribution(deps: Deps): Contribution {
  let routes: InterfaceFacts["routes"];
  // Flows take a snapshot whenever a container comes or goes, and listing the addresses dumps all of the host's links.
  const changes = deps.kernel.changes(({ host, devices }) => host || devices);
  const addresses = derived({ changes }, () => deps.platform.readHostAddresses());
  return {
    model: portModel,
    readings: [
      meshState.from((snapshot) => readMesh(deps, snapshot)),
      unlistedFacts.from(() => readUnlisted(deps)),
      interfaceFacts.from(() => ({ addresses: addresses.get(), routes, containers: readInterfaces(deps) })),
    ],
    async refresh() {
      routes = await deps.platform.listHostRoutes();
    },
  };
}

const prefixesIn = (texts: readonly string[]) => texts.flatMap((text) => parsePrefix(text) ?? []);

const endpointsByEntry = new WeakMap<DirectoryEntry, MeshInterface>();

function readMesh(deps: Deps, snapshot: Snapshot): MeshModel {
  const { range, isRouted } = deps.settings();
  const { ipv6Prefix, addressOwners } = deps.ipam();
  const hosts = readHosts(deps);
  const entries = deps.directory.all();
  const unlisted = [...hosts.values()]
    .filter(({ key, networks }) => networks !== undefined && key !== deps.self)
    .map((host) => unlistedOf(snapshot, host, (address) => addressOwners?.isOwner(host.key, address) === true));
  // Flows keep a snapshot after each change and read few of them, so the indexes are built on first use.
  let built: ReturnType<typeof indexesOf> | undefined;
  const indexes = () => {
    built ??= indexesOf([holdersIn(confinedLast(entries, hosts), ipv6Prefix, deps), ...unlisted]);
    return built;
  };
  return {
    self: deps.self,
    isRouted,
    controlPort: deps.port,
    ranges: prefixesIn([formatCidr(range), ...(ipv6Prefix ? [ipv6Of(ipv6Prefix, range)] : [])]),
    hosts,
    networks: [{ name: defaultNetworkName, number: 0, subnet: range }, ...deps.networks.separate()].map(
      ({ name, number, subnet }) => ({ name, number, subnet: formatCidr(subnet) as Prefix }),
    ),
    endpointAt: (address) => indexes().byAddress.get(address)?.[0],
    endpointsAt: (address) => indexes().byAddress.get(address) ?? [],
    interfacesOf: (endpoint) => indexes().containers.get(`${endpoint.host} ${endpoint.id}`) ?? [endpoint],
    hostAddressAt: (address) => indexes().hostAddresses.get(address)?.[0],
    addressesOf: (host) => indexes().byHost.get(host) ?? [],
    isOwner: (host, address) => addressOwners?.isOwner(host, address),
  };
}

interface Holders {
  readonly endpoints: readonly MeshInterface[];
  readonly hostAddresses: readonly BridgeAddress[];
}

/** Any host can claim a floating address or one outside the range, so the claims of confined hosts come last. */
function confinedLast(entries: readonly DirectoryEntry[], hosts: MeshModel["hosts"]): readonly DirectoryEntry[] {
  const rank = ({ host }: DirectoryEntry) => (hosts.get(host)?.networks === undefined ? 0 : 1);
  return entries.toSorted((a, b) => rank(a) - rank(b));
}

function holdersIn(entries: readonly DirectoryEntry[], ipv6Prefix: Uint8Array | undefined, deps: Deps): Holders {
  const { container = [], host = [] } = Object.groupBy(entries, ({ kind }) => kind);
  return {
    endpoints: container.map((entry) => endpointsByEntry.getOrInsertComputed(entry, () => endpointOf(entry, deps))),
    hostAddresses: host.flatMap(({ host, network, addresses, outside }) =>
      [...addresses.flatMap((text) => withIpv6(text, ipv6Prefix)), ...outside].map((address) => ({
        host,
        network,
        address,
      })),
    ),
  };
}

/** O(holders). Of several holders of one address, the first counts. */
function indexesOf(holders: readonly Holders[]) {
  const endpoints = holders.flatMap((own) => own.endpoints);
  const held = holders.flatMap((own) => own.hostAddresses);
  const byAddress = new Map<string, MeshInterface[]>();
  for (const field of ["addresses", "floating"] as const)
    for (const endpoint of endpoints)
      for (const address of endpoint[field] ?? []) byAddress.getOrInsertComputed(address, () => []).push(endpoint);
  return {
    byAddress,
    containers: Map.groupBy(endpoints, ({ host, id }) => `${host} ${id}`),
    hostAddresses: Map.groupBy(held, ({ address }) => address),
    byHost: Map.groupBy(held, ({ host }) => host),
  };
}

function readUnlisted(deps: Deps): UnlistedFacts {
  const entries = deps.directory.of(deps.self).filter(({ network }) => !grantsNetwork(deps.confinement(), network));
  return holdersIn(entries, deps.ipam().ipv6Prefix, deps);
}

/** A host's record lists only its IPv4 addresses, from which its IPv6 addresses follow. */
function withIpv6(text: string, ipv6Prefix: Uint8Array | undefined): readonly string[] {
  const address = parseIpv4(text);
  if (ipv6Prefix === undefined || address === undefined) return [text];
  return [text, ipOf(ipv6Of(ipv6Prefix, { address, prefixLength: 32 }))];
}

function readHosts(deps: Deps): ReadonlyMap<PeerKey, MeshHost> {
  const { self, present, clusterOf, hasNodeRole } = deps;
  const peers = deps.peers();
  const hosts = deps.members().hosts.filter(({ state }) => state !== "removed");
  return new Map(
    hosts.map(({ peer: key, id, name, terms }) => {
      // This host's root may have accepted fewer networks than the admins have granted.
      const networks = (key === self ? deps.confinement() : terms.networks)?.map(({ number }) => number);
      const cluster = clusterOf(key);
      const isDedicatedNode = cluster !== undefined && !hasNodeRole(key);
      const isReachable = key === self || present().has(key);
      const underlay = peers?.get(key)?.underlay?.host;
      const grant = unacceptedGrant({ networks: networksView(terms.networks), limit: reportedLimit(deps, key) });
      return [
        key,
        { key, id, name, isReachable, networks, unacceptedGrant: grant, cluster, isDedicatedNode, underlay },
      ];
    }),
  );
}

function endpointOf(entry: DirectoryEntry, { identityOf }: Deps): MeshInterface {
  const { host, id, name = id, network, priority, floating, cluster, isPod, resolvers, ownNetworks } = entry;
  const addresses = [...entry.addresses, ...entry.outside];
  return {
    host,
    id,
    name,
    network,
    priority,
    addresses,
    floating,
    identity: identityOf(entry),
    cluster,
    isPod,
    resolvers,
    ownNetworks,
  };
}

function readInterfaces({ endpoints, containers }: Deps): InterfaceFacts["containers"] {
  const bridged = new Map(containers.bridged().map(({ id, addresses }) => [id, addresses]));
  return endpoints.all().map((row) => ({
    ...containerInterfaceOf(row),
    routes: prefixesIn(containers.hostRoutes.firstRoutesOf(row)),
    ownAddresses: bridged.get(visibleContainerId(row)) ?? [],
  }));
}

function containerInterfaceOf(row: EndpointRow): Omit<ContainerInterface, "routes" | "ownAddresses"> {
  return {
    id: visibleContainerId(row),
    network: row.network,
    addresses: prefixesIn([...row.addresses.map(formatCidr), ...row.ipv6]),
    allowed: row.allowed ?? [],
    egressAddresses: row.egressInterface?.addresses ?? [],
    isClosed: isClosed(row),
    gatewayRoutes: prefixesIn(gatewayRoutesOf(row)),
  };
}

function gatewayRoutesOf({ runtime, isInternal }: EndpointRow): readonly string[] {
  if (runtime?.kind === "cni") return runtime.configuredRoutes;
  return runtime?.kind === "podman" && !isInternal ? ["0.0.0.0/0", "::/0"] : [];
}
