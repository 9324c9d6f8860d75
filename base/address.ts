/**
 * The overlay's IPv4 addresses as numbers, and the underlay's endpoints. Numbers suit the ring, the record of which
 * host owns which addresses: it splits and merges ranges, and sends them on the wire. All other addresses are an `Ip`
 * or a `Prefix`. ip.ts does the parsing and printing for both representations.
 */
import {
  familyOf,
  type Ip,
  ipFromBytes,
  ipOf,
  lengthOf,
  low32Bits,
  type Prefix,
  parseIp,
  parsePrefix,
  prefixOf,
} from "./ip.ts";

/** An IPv4 address as an unsigned 32-bit number in host order. */
export type Ipv4 = number;

/**
 * An IPv4 address with a prefix length. `parseAddressWithPrefix` allows host bits in `address`; `parseCidr` does not.
 */
export interface Cidr {
  readonly address: Ipv4;
  readonly prefixLength: number;
}

/** An underlay socket address. `host` is an IPv4 or IPv6 literal without brackets. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export function parseIpv4(text: string): Ipv4 | undefined {
  const ip = familyOf(text) === "IPv4" ? parseIp(text) : undefined;
  return ip && low32Bits(ip);
}

export function formatIpv4(address: Ipv4): Ip {
  return ipFromBytes(ipv4Bytes(address));
}

/** Returns the four bytes in network order. */
export function ipv4Bytes(address: Ipv4): readonly number[] {
  return [address >>> 24, (address >>> 16) & 255, (address >>> 8) & 255, address & 255];
}

/** Parses an IPv4 address with a prefix length, such as `10.2.1.3/24`, and keeps the host bits. */
export function parseAddressWithPrefix(text: string): Cidr | undefined {
  const prefix = familyOf(text) === "IPv4" ? parsePrefix(text) : undefined;
  return prefix && { address: low32Bits(ipOf(prefix)), prefixLength: lengthOf(prefix) };
}

/** Parses an IPv4 network in CIDR notation. Returns undefined if the text is invalid or has host bits set. */
export function parseCidr(text: string): Cidr | undefined {
  const parsed = parseAddressWithPrefix(text);
  return parsed && parsed.address === networkOf(parsed) ? parsed : undefined;
}

export function formatCidr(cidr: Cidr): Prefix {
  return prefixOf(formatIpv4(cidr.address), cidr.prefixLength);
}

export function isSameCidr(a: Cidr, b: Cidr | undefined): boolean {
  return a.address === b?.address && a.prefixLength === b.prefixLength;
}

/** How many addresses a prefix of this length spans: 1 to 2^32. */
export function cidrSize(prefixLength: number): number {
  return 2 ** (32 - prefixLength);
}

export function networkOf(cidr: Cidr): Ipv4 {
  return cidr.address - (cidr.address % cidrSize(cidr.prefixLength));
}

/** The network that contains an address with a prefix length. */
export function subnetOf(cidr: Cidr): Cidr {
  return { address: networkOf(cidr), prefixLength: cidr.prefixLength };
}

export function cidrContains(cidr: Cidr, address: Ipv4): boolean {
  const start = networkOf(cidr);
  return address >= start && address < start + cidrSize(cidr.prefixLength);
}

export function cidrsOverlap(a: Cidr, b: Cidr): boolean {
  return cidrContains(a, b.address) || cidrContains(b, a.address);
}

/** Formats an endpoint as `10.0.0.1:6783` or `[fd00::1]:6783`. */
export function formatEndpoint({ host, port }: Endpoint): string {
  return familyOf(host) === "IPv6" ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Parses a host name or an IP address with an optional port, as users type it: `h1`, `10.0.0.1:6783`, `[fd00::1]:6783`,
 * `fd00::1`. Returns undefined if the text is not valid.
 */
export function parseHostPort(text: string, defaultPort: number): Endpoint | undefined {
  const bracketed = /^\[([0-9a-fA-F:.%]+)\](?::(\d{1,5}))?$/.exec(text);
  const plain = /^([A-Za-z0-9._-]+)(?::(\d{1,5}))?$/.exec(text);
  const bare = /^([0-9a-fA-F:.]*:[0-9a-fA-F:.]*:[0-9a-fA-F:.]*)$/.exec(text);
  const match = bracketed ?? plain ?? bare;
  if (!match) return undefined;
  const port = match[2] === undefined ? defaultPort : Number(match[2]);
  if (port < 1 || port > 65535) return undefined;
  return { host: match[1] as string, port };
}
