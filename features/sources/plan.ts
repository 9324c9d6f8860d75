/**
 * Derives the address lists by which host/spoofing/source-rules.ts judges packets from the mesh
 * (features/sources/README.md#source-checks). Pure.
 */
import { type Cidr, cidrSize, formatIpv4, networkOf } from "../../base/address.ts";
import { derivedMac } from "../../base/derived-mac.ts";
import {
  familyOf,
  type IpFamily,
  type IpRange,
  ipFamilies,
  ipFromValue,
  ipOf,
  parseIpOrPrefix,
  publicIpv6,
  rangeOf,
} from "../../base/ip.ts";
import { differenceOf, unionOf } from "../../base/ip-ranges.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import type { Interval } from "../../host/nftables/rules.ts";
import type { PublishedPorts, Sources } from "../../host/spoofing/source-rules.ts";
import type { OutsideAddresses } from "../../host/underlay/route.ts";
import { joined, rangesOf } from "../../ipam-crdt/range.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { portsOfReturnRoute } from "../publish/ports.ts";
import { addressesBehind, everywhere, isDefault, overlap } from "../subnet-routes/destinations.ts";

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

const rangesIn = (texts: readonly string[]) => texts.flatMap((text) => parseIpOrPrefix(text) ?? []).map(rangeOf);
const contains = (outer: IpRange, inner: IpRange) =>
  outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last;

/**
 * IPv4-mapped IPv6 addresses are refused as sources, because a program may take one for the IPv4 address in it
 * (RFC 4291, 2.5.5.2).
 */
const mappedIpv4 = rangesIn(["::ffff:0:0/96"]);

/** Computes the address lists. O(containers + the host's networks × (routes + addresses outside the range)). */
export function planSources(input: SourcesInput): Sources {
  const { host, containers, routes, approved } = input;
  const mesh = meshRanges(input);
  const attached = differenceOf(containers.flatMap(usedBy), mesh);
  const broadcasts = rangesIn(containers.flatMap(({ addresses }) => addresses.map(lastAddressOf).map(formatIpv4)));
  const networks = rangesIn(host.networks);
  const behindRoutes = behind(routes.map(({ network }) => network));

  // The host ignores a route that overlaps one of its own networks, but containers that ask for the route use it.
  const hasRouteUsers = containers.some((row) => row.routes !== undefined || row.podRoutes !== undefined);
  const sites = routes.filter(({ network }) => !isDefault(network));
  const usedSites = hasRouteUsers ? sites : [];
  // Count the routes for which this host is a gateway too. A standby gateway is in the route's network itself, and gets
  // that network's packets from the active gateway.
  const ownSites = sites.filter((site) => sites.some(({ network, isOwn }) => isOwn && overlap(network, site.network)));
  const connecting = behind([...usedSites, ...ownSites].flatMap((site) => (site.twoWay ? site.network : [])));
  // A host network is shared with the mesh if a container has an address in it. That container reaches the network's
  // machines through a LAN port.
  const isShared = (network: IpRange) => attached.some((used) => contains(network, used));
  const unshared = networks.filter((network) => !isShared(network));
  const addresses = differenceOf(rangesIn(host.addresses), networks.filter(isShared));
  const own = [...differenceOf(unshared, connecting), ...addresses, ...mappedIpv4];

  // An approved default route allows public sources in both families. Routes are only for IPv4, but a container that is
  // the exit gateway may forward IPv6 too.
  const internet = approved.some(isDefault) ? [] : [...behind([everywhere]), ...rangesIn([publicIpv6])];
  const unusedNetworks = differenceOf(networks, behind(usedSites.map(({ network }) => network)));
  return {
    mesh: intervalsOf(mesh),
    receivers: intervalsOf([...mesh, ...attached, ...broadcasts]),
    elsewhere: intervalsOf(differenceOf(own, mesh)),
    own: intervalsOf(rangesIn(host.addresses)),
    internet: intervalsOf(differenceOf(internet, behind(approved))),
    routed: intervalsOf(differenceOf(behindRoutes, unusedNetworks)),
    published: containers.flatMap((row) => ipFamilies.flatMap((family) => publishedBy(row, family))),
  };
}

/** Returns the mesh's range in both families, and the IPv6 link-local addresses that are derived from its addresses. */
function meshRanges({ range, ipv6Prefix }: SourcesInput): readonly IpRange[] {
  const ranges = rangesIn(rangesOf({ range, ipv6Prefix }));
  if (ipv6Prefix === undefined) return ranges;
  const ends = [range.address, lastAddressOf(range)].map((address) => linkLocalOfMac(derivedMac(ipv6Prefix, address)));
  const [first, last] = rangesIn(ends) as [IpRange, IpRange];
  return [...ranges, { ...first, last: last.last }];
}

function lastAddressOf(cidr: Cidr): number {
  return networkOf(cidr) + cidrSize(cidr.prefixLength) - 1;
}

/** Returns the container's addresses, and those that `--allow-address` adds. */
function usedBy({ addresses, ipv6, allowed = [] }: ContainerRow): readonly IpRange[] {
  const ipv4 = addresses.map(({ address }) => formatIpv4(address));
  return rangesIn([...ipv4, ...ipv6.map((text) => ipOf(text)), ...allowed]);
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
    joined(ranges.map(({ first, last }) => ({ start: first, end: last + 1 }))).map(({ start, end }) => ({
      address,
      protocol,
      ports: { from: start, to: end - 1 },
    })),
  );
}

function behind(destinations: readonly Cidr[]): readonly IpRange[] {
  return addressesBehind(destinations, []).map(({ start, end }) => ({
    family: "IPv4",
    first: BigInt(start),
    last: BigInt(end - 1),
  }));
}

function intervalsOf(ranges: readonly IpRange[]): readonly Interval[] {
  return unionOf(ranges).map(({ family, first, last }) => ({
    from: ipFromValue(family, first),
    to: ipFromValue(family, last),
  }));
}
