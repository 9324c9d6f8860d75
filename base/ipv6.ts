/** Derived IPv6 addresses: a container's address from its IPv4 address, and a link-local address from a MAC. */

import { type Cidr, type Ipv4, ipv4Bytes } from "./address.ts";
import { familyOf, type Ip, ipFromBytes, low32Bits, type Prefix, parseIp, prefixContains, prefixOf } from "./ip.ts";

/**
 * Returns a container's IPv6 address: the 12 bytes of the mesh's prefix, then its IPv4 address.
 * The prefix length is 96 plus that of the IPv4 subnet.
 */
export function ipv6Of(meshPrefix: Uint8Array, { address, prefixLength }: Cidr): Prefix {
  return prefixOf(ipFromBytes([...meshPrefix.subarray(0, 12), ...ipv4Bytes(address)]), 96 + prefixLength);
}

/** Returns the /96 that holds all IPv6 addresses of the mesh. */
export function formatIpv6Prefix(meshPrefix: Uint8Array): Prefix {
  return ipv6Of(meshPrefix, { address: 0, prefixLength: 0 });
}

/** Parses an IPv4 address, or an IPv6 address of the mesh as the IPv4 address that it ends with. */
export function parseAsIpv4(meshPrefix: Uint8Array | undefined, text: string): Ipv4 | undefined {
  const ip = parseIp(text);
  if (ip === undefined) return undefined;
  const hasIpv4 = familyOf(ip) === "IPv4" || (meshPrefix && prefixContains(formatIpv6Prefix(meshPrefix), ip));
  return hasIpv4 ? low32Bits(ip) : undefined;
}

/** Returns the address that the kernel derives from a MAC: `fe80::` and the modified EUI-64 (RFC 4291, appendix A). */
export function linkLocalOfMac(mac: string): Ip {
  const [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0] = mac.split(":").map((byte) => Number.parseInt(byte, 16));
  return ipFromBytes([0xfe, 0x80, 0, 0, 0, 0, 0, 0, a ^ 2, b, c, 0xff, 0xfe, d, e, f]);
}
