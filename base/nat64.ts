/**
 * IPv4 addresses inside IPv6 addresses, by which an IPv6-only host reaches IPv4 hosts through a NAT64 (RFC 6052).
 *
 * Only public IPv4 addresses are translated. A private one would lead into the network of the NAT64's operator.
 */
import {
  familyOf,
  type Ip,
  ipBytes,
  ipFromBytes,
  ipOf,
  lengthOf,
  masked,
  type Prefix,
  parseIp,
  prefixContains,
  prefixOf,
  publicIpv6,
} from "./ip.ts";
import { isPublicAddress } from "./public-address.ts";

/** The name for which a DNS64 server reveals its prefix, and the name's only real addresses (RFC 7050, 2.2). */
export const discoveryName = "ipv4only.arpa";
const discoveryAddresses = ["192.0.0.170", "192.0.0.171"] as readonly string[] as readonly Ip[];

export const wellKnownPrefix = "64:ff9b::/96" as Prefix;
/** Where a prefix may lie: the well-known prefix, its local-use block (RFC 8215), global and unique local addresses. */
const prefixBlocks = [
  wellKnownPrefix,
  "64:ff9b:1::/48",
  publicIpv6,
  "fc00::/7",
] as readonly string[] as readonly Prefix[];
/** The lengths that a prefix may have (RFC 6052, 2.2). */
export const prefixLengths: readonly number[] = [96, 64, 56, 48, 40, 32];

/** Returns the offsets of the IPv4 address's four bytes. They follow the prefix, and skip the reserved byte 8. */
function offsetsIn(prefix: Prefix): readonly number[] {
  const start = lengthOf(prefix) / 8;
  return [0, 1, 2, 3].map((at) => start + at + (start <= 8 && start + at >= 8 ? 1 : 0));
}

function embed(prefix: Prefix, ipv4: Ip): Ip {
  const bytes = ipBytes(ipOf(prefix));
  const own = ipBytes(ipv4);
  for (const [at, offset] of offsetsIn(prefix).entries()) bytes[offset] = own[at] as number;
  return ipFromBytes(bytes);
}

/** Returns the IPv6 address that leads to a public IPv4 address. Any other text is returned unchanged. */
export function synthesized(prefix: Prefix, address: string): string {
  const ip = parseIp(address);
  return ip !== undefined && familyOf(ip) === "IPv4" && isPublicAddress(ip, []) ? embed(prefix, ip) : address;
}

/** The inverse of `synthesized`: returns the public IPv4 address for which an address stands, or else the same text. */
export function extracted(prefix: Prefix, address: string): string {
  const ip = parseIp(address);
  if (ip === undefined || !prefixContains(prefix, ip)) return address;
  const bytes = ipBytes(ip);
  const ipv4 = ipFromBytes(offsetsIn(prefix).map((offset) => bytes[offset] as number));
  return synthesized(prefix, ipv4) === ip ? ipv4 : address;
}

/**
 * Returns the prefixes that the IPv6 addresses of `discoveryName` reveal, in the order of the answers. The answers are
 * not trusted: one that does not have exactly the form of RFC 6052, or lies outside `prefixBlocks`, is ignored.
 */
export function prefixesIn(answers: readonly string[]): readonly Prefix[] {
  const found = answers.flatMap((answer) => {
    const ip = parseIp(answer);
    if (ip === undefined || !prefixBlocks.some((block) => prefixContains(block, ip))) return [];
    const candidates = prefixLengths.map((length) => masked(prefixOf(ip, length)));
    return candidates.find((prefix) => discoveryAddresses.some((ipv4) => embed(prefix, ipv4) === ip)) ?? [];
  });
  return [...new Set(found)];
}
