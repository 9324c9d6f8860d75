/**
 * Decides to which addresses a permitted DNS name may give access. The owner of a name can point it at any address, so
 * a name must not give access to the LAN, the host, the mesh or a cloud's metadata service (DNS rebinding; Jackson et
 * al., "Protecting Browsers from DNS Rebinding Attacks", 2007).
 */
import {
  familyOf,
  type Ip,
  ipBytes,
  ipFromBytes,
  type Prefix,
  prefixContains,
  privatePrefixes,
  publicIpv6,
} from "./ip.ts";

const special = [
  // RFC 6890: this network, loopback, link-local, protocol assignments, and multicast with the reserved block after it.
  "0.0.0.0/8",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "192.0.0.0/24",
  "224.0.0.0/3",
  // Azure's platform service answers at this public address.
  "168.63.129.16/32",
  // Teredo and 6to4 lead to the IPv4 address inside them.
  "2001::/32",
  "2002::/16",
] as readonly string[] as readonly Prefix[];
/** The NAT64 prefix (RFC 6052). On an IPv6-only network, all IPv4-only sites have their addresses in it. */
const nat64 = "64:ff9b::/96" as Prefix;

/** Whether the address is on the public internet. `local` lists the mesh's ranges, which are never public here. */
export function isPublicAddress(address: Ip, local: readonly Prefix[]): boolean {
  if (prefixContains(nat64, address)) return isPublicAddress(ipFromBytes(ipBytes(address).subarray(12)), local);
  if (familyOf(address) === "IPv6" && !prefixContains(publicIpv6, address)) return false;
  return ![privatePrefixes, special, local].some((list) => list.some((prefix) => prefixContains(prefix, address)));
}
