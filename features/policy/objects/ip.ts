/** Addresses with their numbers, so that the compiler can sort them and cut blocks up without parsing again. */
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
/** Ends the names of sets. */
export const version = { IPv4: 4, IPv6: 6 } as const;
const headerName = { IPv4: "ip", IPv6: "ip6" } as const;

/** An end of a connection, as connection tracking knows it behind translations. */
export function addressOf(end: "client" | "server", family: IpFamily) {
  return `ct ${end === "client" ? "original" : "reply"} ${headerName[family]} saddr` as const;
}

/** Returns undefined if the text is not an address. */
export function readIp(text: string): NumberedIp | undefined {
  const ip = parseIp(text);
  return ip && { text: ip, family: familyOf(ip), value: ipValue(ip) };
}

/** `10.0.0.0/8`; bits behind the prefix do not matter, as in Kubernetes. */
export function parseBlock(text: string): IpRange | undefined {
  const prefix = parsePrefix(text);
  return prefix && rangeOf(prefix);
}

/** As a key in a table of intervals. */
export function blockKey({ family, first, last }: IpRange): string {
  return `${ipFromValue(family, first)} ${ipFromValue(family, last)}`;
}

export function contains(block: IpRange, { family, value }: NumberedIp): boolean {
  return block.family === family && block.first <= value && value <= block.last;
}
