/**
 * IP addresses and prefixes of both families, and their only parser and printer.
 *
 * An `Ip` or a `Prefix` is a string in canonical form (RFC 5952) that only this file can create. So `===` compares two
 * of them, they are keys of maps, and they go into JSON and messages as they are.
 */
declare const canonical: unique symbol;

/** `10.32.0.1` or `fd00::1`. */
export type Ip = string & { readonly [canonical]: "ip" };

/** An address with a prefix length: a network (`10.32.0.0/12`), or the address of an interface (`fd00::1/64`). */
export type Prefix = string & { readonly [canonical]: "prefix" };

/** An IP version, spelled as in Kubernetes and Node. */
export type IpFamily = "IPv4" | "IPv6";
export const ipFamilies: readonly IpFamily[] = ["IPv4", "IPv6"];

/** Consecutive addresses as numbers, both ends included. */
export interface IpRange {
  readonly family: IpFamily;
  readonly first: bigint;
  readonly last: bigint;
}

const bitsOf = { IPv4: 32, IPv6: 128 } as const;
const octet = "(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)";
const dottedQuad = new RegExp(`^${octet}\\.${octet}\\.${octet}\\.${octet}$`);

/**
 * Parses an IPv4 or IPv6 address. Returns undefined for invalid text, and for forms that programs interpret
 * differently: leading zeros, hexadecimal and short IPv4 forms, and IPv6 zones.
 */
export function parseIp(text: string): Ip | undefined {
  if (dottedQuad.test(text)) return text as Ip;
  const bytes = ipv6Bytes(text);
  return bytes && ipFromBytes(bytes);
}

/** Reports whether the text is an address, in any spelling. */
export function isIp(text: string): boolean {
  return parseIp(text) !== undefined;
}

/** Parses `ADDRESS/LENGTH` and keeps the host bits. */
export function parsePrefix(text: string): Prefix | undefined {
  const [, address = "", length] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  const ip = parseIp(address);
  return ip === undefined || Number(length) > bitsOf[familyOf(ip)] ? undefined : prefixOf(ip, Number(length));
}

/** Like `parsePrefix`, but also accepts an address without a length, as the prefix of that address alone. */
export function parseIpOrPrefix(text: string): Prefix | undefined {
  const ip = parseIp(text);
  return ip === undefined ? parsePrefix(text) : prefixOf(ip);
}

/** Like `parseIpOrPrefix`, but refuses host bits. */
export function parseNetwork(text: string): Prefix | undefined {
  const prefix = parseIpOrPrefix(text);
  return prefix && masked(prefix) === prefix ? prefix : undefined;
}

/** Returns the family of a valid address or prefix. A host name counts as IPv4. */
export function familyOf(text: string): IpFamily {
  return text.includes(":") ? "IPv6" : "IPv4";
}

/** Joins an address and a length. Without a length, the prefix contains only that address. */
export function prefixOf(ip: Ip, length: number = bitsOf[familyOf(ip)]): Prefix {
  return `${ip}/${length}` as Prefix;
}

/** Returns a prefix's address without the `/LENGTH`. It also takes plain text, such as addresses from the API. */
export function ipOf(prefix: Prefix): Ip;
export function ipOf(text: string): string;
export function ipOf(text: string): string {
  return text.replace(/\/.*/, "");
}

/** Returns the number after the slash. */
export function lengthOf(prefix: Prefix): number {
  return Number(prefix.slice(prefix.indexOf("/") + 1));
}

/** Returns 4 or 16 bytes in network order. */
export function ipBytes(ip: Ip): Uint8Array {
  return ipv6Bytes(ip) ?? new Uint8Array(ip.split(".").map(Number));
}

/** Returns the address with these 4 or 16 bytes in network order. @throws RangeError for any other length */
export function ipFromBytes(bytes: ArrayLike<number>): Ip {
  if (bytes.length === 4) return `${bytes[0]}.${bytes[1]}.${bytes[2]}.${bytes[3]}` as Ip;
  if (bytes.length !== 16) throw new RangeError(`an IP address has 4 or 16 bytes, not ${bytes.length}`);
  const groups: string[] = [];
  let longest = { end: 0, zeros: 0 };
  for (let at = 0, zeros = 0; at < 16; at += 2) {
    const group = (bytes[at] as number) * 256 + (bytes[at + 1] as number);
    groups.push(group.toString(16));
    zeros = group === 0 ? zeros + 1 : 0;
    if (zeros > longest.zeros) longest = { end: groups.length, zeros };
  }
  if (longest.zeros < 2) return groups.join(":") as Ip;
  return `${groups.slice(0, longest.end - longest.zeros).join(":")}::${groups.slice(longest.end).join(":")}` as Ip;
}

/** Returns the address as a number, for arithmetic. */
export function ipValue(ip: Ip): bigint {
  if (familyOf(ip) === "IPv4") return BigInt(low32Bits(ip));
  return ipBytes(ip).reduce((value, byte) => (value << 8n) | BigInt(byte), 0n);
}

/** Returns an IPv4 address, or the last 32 bits of an IPv6 address, as an unsigned number. */
export function low32Bits(ip: Ip): number {
  const bytes = ipv6Bytes(ip)?.slice(12) ?? ip.split(".");
  return ((Number(bytes[0]) * 256 + Number(bytes[1])) * 256 + Number(bytes[2])) * 256 + Number(bytes[3]);
}

/** The inverse of `ipValue`. */
export function ipFromValue(family: IpFamily, value: bigint): Ip {
  const length = bitsOf[family] / 8;
  return ipFromBytes(Array.from({ length }, (_, at) => Number((value >> BigInt(8 * (length - 1 - at))) & 255n)));
}

/** Returns all addresses of the prefix's network. */
export function rangeOf(prefix: Prefix): IpRange {
  const family = familyOf(prefix);
  const hostMask = (1n << BigInt(bitsOf[family] - lengthOf(prefix))) - 1n;
  const value = ipValue(ipOf(prefix));
  return { family, first: value & ~hostMask, last: value | hostMask };
}

/** Clears the host bits. */
export function masked(prefix: Prefix): Prefix {
  const { family, first } = rangeOf(prefix);
  return prefixOf(ipFromValue(family, first), lengthOf(prefix));
}

/** Reports whether the text is an address in the prefix's network. An address of the other family is not. */
export function prefixContains(prefix: Prefix, text: string): boolean {
  if (familyOf(text) !== familyOf(prefix)) return false;
  const bytes = dottedQuad.test(text) ? ipBytes(text as Ip) : ipv6Bytes(text);
  const network = ipBytes(ipOf(prefix));
  const length = lengthOf(prefix);
  const maskAt = (at: number) => 0xff00 >> Math.min(8, Math.max(0, length - 8 * at));
  return bytes?.every((byte, at) => ((byte ^ (network[at] as number)) & maskAt(at)) === 0) ?? false;
}

/** Turns `::ffff:a.b.c.d`, which is how a socket of both families shows an IPv4 peer, into `a.b.c.d`. */
export function unmapped(ip: Ip): Ip {
  return /^::ffff:\w+:\w+$/.test(ip) ? ipFromBytes(ipBytes(ip).subarray(12)) : ip;
}

/** IPv6 addresses that are valid on one link only. */
export const linkLocalIpv6 = "fe80::/10" as Prefix;
/** Global unicast addresses (RFC 4291, 2.4). */
export const publicIpv6 = "2000::/3" as Prefix;

/** Addresses that every site may use for itself: RFC 1918, the shared addresses of RFC 6598, and RFC 4193. */
export const privatePrefixes = [
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "100.64.0.0/10",
  "fc00::/7",
] as readonly string[] as readonly Prefix[];

/** Reports whether the text is an address in one of `privatePrefixes`. A host name is not. */
export function isPrivate(text: string): boolean {
  return privatePrefixes.some((prefix) => prefixContains(prefix, text));
}

function ipv6Bytes(text: string): Uint8Array | undefined {
  const lastGroup = text.lastIndexOf(":") + 1;
  if (lastGroup === 0) return undefined;
  // The last 32 bits may be written as an IPv4 address.
  const quad = dottedQuad.exec(text.slice(lastGroup))?.slice(1).map(Number);
  const halves = (quad === undefined ? text : `${text.slice(0, lastGroup)}0:0`).split("::");
  const [head = [], tail = []] = halves.map((half) => (half === "" ? [] : half.split(":")));
  const missing = 8 - head.length - tail.length;
  const hasValidGroupCount = halves.length === 1 ? missing === 0 : halves.length === 2 && missing >= 1;
  if (!hasValidGroupCount) return undefined;
  const bytes = new Uint8Array(16);
  for (const [at, group] of [...head, ...Array<string>(missing).fill("0"), ...tail].entries()) {
    if (!/^[0-9a-f]{1,4}$/i.test(group)) return undefined;
    const value = Number.parseInt(group, 16);
    bytes[2 * at] = value >> 8;
    bytes[2 * at + 1] = value;
  }
  if (quad !== undefined) bytes.set(quad, 12);
  return bytes;
}

export function isLoopback(text: string): boolean {
  return text === "::1" || prefixContains("127.0.0.0/8" as Prefix, text);
}
