/**
 * A container's MAC follows from its IPv4 address, as its IPv6 address does (decision 0065): two bytes that belong to the mesh,
 * then the four bytes of the address. datapath/native/frame_addresses.h reads it.
 */
import { type Cidr, cidrContains, type Ipv4, ipv4Bytes } from "./address.ts";

/** Unicast and locally administered. The other bits are random ones of the mesh's IPv6 prefix. */
export function macPrefixOf(ipv6Prefix: Uint8Array): Uint8Array {
  return Uint8Array.of(((ipv6Prefix[1] ?? 0) & 0xfc) | 0x02, ipv6Prefix[2] ?? 0);
}

/** @example derivedMac(prefix, 0x0a200005) // "6e:1f:0a:20:00:05" */
export function derivedMac(ipv6Prefix: Uint8Array, address: Ipv4): string {
  const bytes = [...macPrefixOf(ipv6Prefix), ...ipv4Bytes(address)];
  return bytes.map((byte) => byte.toString(16).padStart(2, "0")).join(":");
}

/** The address of the range from which a MAC follows; undefined for any other MAC. */
export function addressOfMac(ipv6Prefix: Uint8Array, range: Cidr, mac: string): Ipv4 | undefined {
  const address = Number.parseInt(mac.replaceAll(":", "").slice(4), 16);
  return cidrContains(range, address) && derivedMac(ipv6Prefix, address) === mac.toLowerCase() ? address : undefined;
}
