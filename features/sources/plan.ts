/**
 * Derives the address lists by which host/spoofing/source-rules.ts judges packets from the mesh
 * (features/sources/README.md#source-checks). Pure.
 */
import { type Cidr, cidrSize, networkOf } from "../../base/address.ts";
import { derivedMac } from "../../base/derived-mac.ts";
import {
  familyOf,
  type IpFamily,
  ipFamilies,
  ipOf,
  ipValue,
  type Prefix,
  parseIpOrPrefix,
  publicIpv6,
} from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { publicIpv4 } from "../../base/public-address.ts";
import type { PublishedPorts, SourceLists } from "../../host/spoofing/source-rules.ts";
import type { OutsideAddresses } from "../../host/underlay/route.ts";
import { mergeRanges, rangesOf } from "../../ipam-crdt/range.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { portsOfReturnRoute } from "../publish/ports.ts";
import { addressesBehind, destinationsOverlap, isDefaultRoute } from "../subnet-routes/destinations.ts";

export type ContainerRow = Pick<EndpointRow, "addresses" | "ipv6" | "allowed" | "routes" | "podRoutes"> & {
  readonly returnRoutes?: readonly string[] | undefined;
};

export interface SourcesInput {
  readonly range: Cidr;
  /** The mesh's IPv6 prefix. Undefined until the mesh has one. */
  readonly ipv6Prefix: Uint8Array | undefined;
  readonly host: OutsideAddresses;
  readonly containers: readonly ContainerRow[];
  /** The approved routes that hosts announce, and the Service ranges that clusters offer. */
  readonly routes: readonly { readonly network: Cidr; readonly twoWay: boolean; readonly isOwn: boolean }[];
  /**
   * The networks of all approved routes. This includes routes whose gateway is a container, which no host announces.
   */
  readonly approved: readonly Cidr[];
}

/**
 * IPv4-mapped IPv6 addresses are refused as sources, because a program may take one for the IPv4 address in it
 * (RFC 4291, 2.5.5.2).
 */
const mappedIpv4 = IpSet.parse(["::ffff:0:0/96"]);

/** Computes the address lists. O(containers + the host's networks × (routes + addresses outside the range)). */
export function planSources(input: SourcesInput): SourceLists {
  const { host, containers, routes, approved } = input;
  const mesh = meshAddresses(input);
  const attached = IpSet.of(containers.map(usedBy)).without(mesh);
  const broadcasts = IpSet.of(containers.flatMap(({ addresses }) => addresses.map(lastAddressOf)));
  const networks = host.networks.flatMap((text) => parseIpOrPrefix(text) ?? []);
  const hostAddresses = IpSet.parse(host.addresses);

  // The host ignores a route that overlaps one of its own networks, but containers that ask for the route use it.
  const hasRouteUsers = containers.some((row) => row.routes !== undefined || row.podRoutes !== undefined);
  const sites = routes.filter(({ network }) => !isDefaultRoute(network));
  const usedSites = hasRouteUsers ? sites : [];
  // Count the routes for which this host is a gateway too. A standby gateway is in the route's network itself, and gets
  // that network's packets from the active gateway.
  const ownSites = sites.filter((site) =>
    sites.some(({ network, isOwn }) => isOwn && destinationsOverlap(network, site.network)),
  );
  const connecting = behind([...usedSites, ...ownSites].flatMap((site) => (site.twoWay ? site.network : [])));
  // A host network is shared with the mesh if a container has an address in it. That container reaches the network's
  // machines through a LAN port.
  const isShared = (network: Prefix) => attached.ranges.some((used) => IpSet.of([network]).covers(used));
  const unshared = IpSet.of(networks.filter((network) => !isShared(network)));
  const addresses = hostAddresses.without(IpSet.of(networks.filter(isShared)));
  const own = IpSet.of([unshared.without(connecting), addresses, mappedIpv4]);

  // An approved default route allows public sources in both families. Routes are only for IPv4, but a container that is
  // the exit gateway may forward IPv6 too.
  const internet = IpSet.of(approved.some(isDefaultRoute) ? [] : [publicIpv4, publicIpv6]);
  const unusedNetworks = IpSet.of(networks).without(behind(usedSites.map(({ network }) => network)));
  return {
    mesh: mesh.intervals(),
    receivers: IpSet.of([mesh, attached, broadcasts]).intervals(),
    elsewhere: own.without(mesh).intervals(),
    own: hostAddresses.intervals(),
    internet: internet.without(behind(approved)).intervals(),
    routed: behind(routes.map(({ network }) => network))
      .without(unusedNetworks)
      .intervals(),
    published: containers.flatMap((row) => ipFamilies.flatMap((family) => publishedBy(row, family))),
  };
}

/** Returns the mesh's range in both families, and the IPv6 link-local addresses that are derived from its addresses. */
function meshAddresses({ range, ipv6Prefix }: SourcesInput): IpSet {
  const ranges = IpSet.parse(rangesOf({ range, ipv6Prefix }));
  if (ipv6Prefix === undefined) return ranges;
  const linkLocal = (address: number) => ipValue(linkLocalOfMac(derivedMac(ipv6Prefix, address)));
  return IpSet.of([ranges, { family: "IPv6", first: linkLocal(range.address), last: linkLocal(lastAddressOf(range)) }]);
}

function lastAddressOf(cidr: Cidr): number {
  return networkOf(cidr) + cidrSize(cidr.prefixLength) - 1;
}

/** Returns the container's addresses, and those that `--allow-address` adds. */
function usedBy({ addresses, ipv6, allowed = [] }: ContainerRow): IpSet {
  return IpSet.of([
    ...addresses.map(({ address }) => address),
    IpSet.parse([...ipv6.map((text) => ipOf(text)), ...allowed]),
  ]);
}

/**
 * Returns the container's published ports as disjoint ranges. Several hosts may publish overlapping ports, and the
 * kernel refuses overlapping intervals.
 */
function publishedBy(row: ContainerRow, family: IpFamily): readonly PublishedPorts[] {
  const address = addressesOn(row).find((own) => familyOf(own) === family);
  const returnRoutes = (row.returnRoutes ?? []).filter((id) => familyOf(id) === family);
  const all = returnRoutes.flatMap((id) => portsOfReturnRoute(id) ?? []);
  if (address === undefined) return [];
  return [...Map.groupBy(all, ({ protocol }) => protocol)].flatMap(([protocol, ranges]) =>
    mergeRanges(ranges.map(({ first, last }) => ({ start: first, end: last + 1 }))).map(({ start, end }) => ({
      address,
      protocol,
      ports: { from: start, to: end - 1 },
    })),
  );
}

function behind(destinations: readonly Cidr[]): IpSet {
  return addressesBehind(destinations, []);
}
