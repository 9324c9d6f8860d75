/**
 * IP addresses together with their numeric values, so that the compiler can sort them and split CIDR blocks without
 * parsing.
 */
import {
  familyOf,
  type Ip,
  type IpFamily,
  type IpRange,
  ipFromValue,
  ipValue,
  linkLocalIpv6,
  parseIp,
  parsePrefix,
  rangeOf,
} from "../../../base/ip.ts";

export interface NumberedIp {
  readonly text: Ip;
  readonly family: IpFamily;
  readonly value: bigint;
}

export const linkLocalBlock = rangeOf(linkLocalIpv6);
/** The suffix that the names of nftables sets have for each IP family. */
export const setSuffixes = { IPv4: 4, IPv6: 6 } as const;
const headerName = { IPv4: "ip", IPv6: "ip6" } as const;

/**
 * Returns the nftables conntrack expression for the real address of a connection's client or server, regardless of NAT.
 */
export function addressOf(end: "client" | "server", family: IpFamily) {
  return `ct ${end === "client" ? "original" : "reply"} ${headerName[family]} saddr` as const;
}

/** Returns undefined if the text is not an address. */
export function readIp(text: string): NumberedIp | undefined {
  const ip = parseIp(text);
  return ip && { text: ip, family: familyOf(ip), value: ipValue(ip) };
}

/**
 * Parses a CIDR block such as `10.0.0.0/8`, or returns undefined. Host bits after the prefix are ignored, as in
 * Kubernetes.
 */
export function parseBlock(text: string): IpRange | undefined {
  const prefix = parsePrefix(text);
  return prefix && rangeOf(prefix);
}

/** Formats an address range as "FIRST LAST", which is its key in an nftables interval map. */
export function blockKey({ family, first, last }: IpRange): string {
  return `${ipFromValue(family, first)} ${ipFromValue(family, last)}`;
}

export function blockContains(block: IpRange, { family, value }: NumberedIp): boolean {
  return block.family === family && block.first <= value && value <= block.last;
}
