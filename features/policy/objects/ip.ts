/** Addresses and blocks of both families as numbers, so that blocks can be cut up. */
import { formatIpv4, parseIpv4 } from "../../../base/address.ts";
import { formatIpv6Groups, ipv6Groups } from "../../../base/ipv6.ts";

export type Family = 4 | 6;

export interface Ip {
  readonly family: Family;
  readonly value: bigint;
}

/** With its text, which is the same however the address was written. */
export interface IpWithText extends Ip {
  readonly text: string;
}

/** All from `first` to `last`, both included. */
export interface Block {
  readonly family: Family;
  readonly first: bigint;
  readonly last: bigint;
}

export const families: readonly Family[] = [4, 6];
/** fe80::/10 */
export const linkLocalBlock: Block = { family: 6, first: 0xfe80n << 112n, last: (0xfec0n << 112n) - 1n };
/** nftables' words for them: a set's type, and the header in a rule. */
export const addressType = { 4: "ipv4_addr", 6: "ipv6_addr" } as const;
const headerName = { 4: "ip", 6: "ip6" } as const;

/** An end of a connection, as connection tracking knows it behind translations. */
export function addressOf(end: "client" | "server", family: Family) {
  return `ct ${end === "client" ? "original" : "reply"} ${headerName[family]} saddr` as const;
}

/** Undefined for what is no address. */
export function readIp(text: string): IpWithText | undefined {
  const ip = parseIp(text);
  return ip === undefined ? undefined : { ...ip, text: formatIp(ip) };
}

function parseIp(text: string): Ip | undefined {
  const ipv4 = parseIpv4(text);
  if (ipv4 !== undefined) return { family: 4, value: BigInt(ipv4) };
  const groups = ipv6Groups(text);
  if (groups === undefined) return undefined;
  return { family: 6, value: groups.reduce((value, group) => (value << 16n) | BigInt(group), 0n) };
}

/** One text an address, whatever it was written like. */
function formatIp({ family, value }: Ip): string {
  if (family === 4) return formatIpv4(Number(value));
  return formatIpv6Groups(Array.from({ length: 8 }, (_, at) => Number((value >> BigInt(112 - 16 * at)) & 0xffffn)));
}

/** `10.0.0.0/8`; bits behind the prefix do not matter, as in Kubernetes. */
export function parseBlock(text: string): Block | undefined {
  const [, address = "", length = ""] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  const ip = parseIp(address);
  if (ip === undefined) return undefined;
  const free = (ip.family === 4 ? 32 : 128) - Number(length);
  if (free < 0) return undefined;
  const first = (ip.value >> BigInt(free)) << BigInt(free);
  return { family: ip.family, first, last: first + (1n << BigInt(free)) - 1n };
}

/** As a key in a table of intervals. */
export function blockKey({ family, first, last }: Block): string {
  return `${formatIp({ family, value: first })} ${formatIp({ family, value: last })}`;
}

export function contains(block: Block, { family, value }: Ip): boolean {
  return block.family === family && block.first <= value && value <= block.last;
}
