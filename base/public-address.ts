/**
 * Which addresses are not on the public internet. This one list decides what a permitted DNS name may open, what the
 * route `default` covers, and who can be a client of a published port.
 */
import { type Cidr, parseCidr } from "./address.ts";
import { type Ip, ipBytes, ipFromBytes, type Prefix, prefixContains, privatePrefixes, publicIpv6 } from "./ip.ts";
import { type Addresses, IpSet } from "./ip-set.ts";

const ipv4Networks = (texts: readonly string[]): readonly Cidr[] => texts.flatMap((text) => parseCidr(text) ?? []);

/**
 * Blocks of RFC 6890 that lead to no other network: "this network", loopback, link-local (which includes the metadata
 * service of clouds), and multicast with the reserved block after it.
 */
export const reservedIpv4 = ipv4Networks(["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"]);

/**
 * The address of Azure's platform services, and the IETF's protocol assignments, where Oracle's cloud has had its
 * metadata service.
 */
const platformServices = ipv4Networks(["168.63.129.16/32", "192.0.0.0/24"]);

/** All IPv4 networks that are not public. */
export const nonPublicIpv4: readonly Cidr[] = [...reservedIpv4, ...ipv4Networks(privatePrefixes), ...platformServices];

/** All other IPv4 addresses. */
export const publicIpv4 = IpSet.parse(["0.0.0.0/0"]).without(IpSet.of(nonPublicIpv4));

/** Teredo and 6to4 lead to the IPv4 address inside them, which may be any. */
const ipv6Tunnels = IpSet.parse(["2001::/32", "2002::/16"]);
const publicAddresses = IpSet.of([publicIpv4, publicIpv6]).without(ipv6Tunnels);
const privateAddresses = IpSet.of(privatePrefixes);
/** The NAT64 prefix (RFC 6052). On an IPv6-only network, all IPv4-only sites have their addresses in it. */
const nat64 = "64:ff9b::/96" as Prefix;

/** All addresses for which `isPublicAddress` may hold. */
export const addressesOfSites = IpSet.of([publicAddresses, nat64]);

/**
 * Whether the address is on the public internet. `local` lists the mesh's ranges, which are never public here.
 *
 * The owner of a DNS name can point it at any address, so a permitted name must not give access to the LAN, the host,
 * the mesh or a cloud's metadata service (DNS rebinding; Jackson et al., "Protecting Browsers from DNS Rebinding
 * Attacks", 2007).
 */
export function isPublicAddress(address: Ip, local: readonly Prefix[]): boolean {
  if (prefixContains(nat64, address)) return isPublicAddress(ipFromBytes(ipBytes(address).subarray(12)), local);
  return publicAddresses.covers(address) && !local.some((prefix) => prefixContains(prefix, address));
}

/**
 * The metadata services of clouds that have a private address instead of a link-local one: those of Alibaba, AWS, Google,
 * Oracle, Akamai and Scaleway.
 */
const privateMetadataServices = IpSet.parse([
  "100.100.100.200/32",
  "fd00:ec2::/32",
  "fd20:ce::254/128",
  "fd00:c1::a9fe:a9fe/128",
  "fd00:a9fe:a9fe::1/128",
  "fd00:42::42/128",
]);
const privateServers = privateAddresses.without(privateMetadataServices);
const metadataServices = IpSet.of([IpSet.parse(["169.254.0.0/16"]), ...platformServices, privateMetadataServices]);

/** Whether a cloud may serve the host's metadata and credentials at the address. */
export function isMetadataAddress(address: Ip): boolean {
  if (prefixContains(nat64, address)) return isMetadataAddress(ipFromBytes(ipBytes(address).subarray(12)));
  return metadataServices.covers(address);
}

/**
 * Whether the address may be that of an ordinary server, on the internet or in a private network. That excludes loopback
 * and link-local addresses, the metadata services of clouds, and the mesh's ranges in `local`.
 */
export function isServerAddress(address: Ip, local: readonly Prefix[]): boolean {
  if (isPublicAddress(address, local)) return true;
  return privateServers.covers(address) && !local.some((prefix) => prefixContains(prefix, address));
}

/** Whether every site may use all addresses of the network for itself (`privatePrefixes`). */
export function isPrivateNetwork(network: Addresses): boolean {
  return privateAddresses.covers(network);
}
