/**
 * A container's MAC is derived from its IPv4 address, as its IPv6 address is (decision 0065): two bytes that identify
 * the mesh, then the four bytes of the address. datapath/native/frames/frame_addresses.h relies on this layout.
 */
import { type Cidr, cidrContains, type Ipv4, ipv4Bytes } from "./address.ts";

/**
 * Returns the first two bytes of the mesh's derived MACs. They mark the MAC as unicast and locally administered, and
 * take their other bits from the random part of the mesh's IPv6 prefix.
 */
export function macPrefixOf(ipv6Prefix: Uint8Array): Uint8Array {
  return Uint8Array.of(((ipv6Prefix[1] ?? 0) & 0xfc) | 0x02, ipv6Prefix[2] ?? 0);
}

/**
 * Returns the MAC of the container with this IPv4 address.
 * @example derivedMac(prefix, 0x0a200005) // "6e:1f:0a:20:00:05"
 */
export function derivedMac(ipv6Prefix: Uint8Array, address: Ipv4): string {
  const bytes = [...macPrefixOf(ipv6Prefix), ...ipv4Bytes(address)];
  return bytes.map((byte) => byte.toString(16).padStart(2, "0")).join(":");
}

/** The inverse of `derivedMac`. Returns undefined unless the MAC is derived from an address in `range`. */
export function addressOfMac(ipv6Prefix: Uint8Array, range: Cidr, mac: string): Ipv4 | undefined {
  const address = Number.parseInt(mac.replaceAll(":", "").slice(4), 16);
  return cidrContains(range, address) && derivedMac(ipv6Prefix, address) === mac.toLowerCase() ? address : undefined;
}
