/**
 * Types of packet fields and set elements, by nft's names (nft(8), "data types"), with nft's numbers for them: `nft
 * list` needs them to print a set. Values are given and returned as text or numbers.
 */
import { ipBytes, ipFromBytes, parseIp } from "../../base/ip.ts";
import { hostError } from "../error.ts";

/** A single value: an address as text, an interface name, a number, or a symbolic name for a number, such as `tcp`. */
export type Scalar = string | number;

interface Type {
  readonly number: number;
  readonly bytes: number;
  /** The byte order of the type's numbers in a register. */
  readonly order: "big" | "host";
  readonly names?: Readonly<Record<string, number>>;
  /** The values are bit flags, so a list of values is combined into a mask and not into a set. */
  readonly isMask?: boolean;
}

const networks = { ip: 0x0800, arp: 0x0806, ip6: 0x86dd };

const table = {
  boolean: { number: 39, bytes: 1, order: "host" },
  classid: { number: 23, bytes: 4, order: "host" },
  ct_dir: { number: 27, bytes: 1, order: "big", names: { original: 0, reply: 1 } },
  ct_state: {
    number: 26,
    bytes: 4,
    order: "host",
    isMask: true,
    names: { invalid: 1, established: 2, related: 4, new: 8, untracked: 64 },
  },
  ct_status: {
    number: 28,
    bytes: 4,
    order: "host",
    isMask: true,
    names: { assured: 4, confirmed: 8, snat: 16, dnat: 32 },
  },
  ether_addr: { number: 9, bytes: 6, order: "big" },
  ether_type: { number: 10, bytes: 2, order: "big", names: networks },
  /** The offset and flags of a fragment. nft has no such type, and treats it as an integer. */
  fragment_bits: { number: 4, bytes: 2, order: "big", isMask: true },
  /** The length of an IPv4 header, in 32-bit words. nft treats it as an integer. */
  header_words: { number: 4, bytes: 1, order: "big" },
  /** The hop limit of IPv6. nft has no such type, and treats it as an integer. */
  hop_limit: { number: 4, bytes: 1, order: "big" },
  icmp_code: { number: 32, bytes: 1, order: "big" },
  icmp_type: {
    number: 14,
    bytes: 1,
    order: "big",
    names: {
      "echo-reply": 0,
      "destination-unreachable": 3,
      "source-quench": 4,
      redirect: 5,
      "echo-request": 8,
      "time-exceeded": 11,
      "parameter-problem": 12,
    },
  },
  icmpv6_code: { number: 33, bytes: 1, order: "big" },
  icmpv6_type: {
    number: 29,
    bytes: 1,
    order: "big",
    names: {
      "destination-unreachable": 1,
      "packet-too-big": 2,
      "time-exceeded": 3,
      "parameter-problem": 4,
      "echo-request": 128,
      "echo-reply": 129,
      "mld-listener-query": 130,
      "mld-listener-report": 131,
      "mld-listener-done": 132,
      "nd-router-solicit": 133,
      "nd-router-advert": 134,
      "nd-neighbor-solicit": 135,
      "nd-neighbor-advert": 136,
      "nd-redirect": 137,
      "mld2-listener-report": 143,
    },
  },
  fib_addrtype: { number: 38, bytes: 4, order: "host", names: { local: 2, broadcast: 3, multicast: 5 } },
  ifindex: { number: 20, bytes: 4, order: "host" },
  ifname: { number: 41, bytes: 16, order: "host" },
  igmp_type: { number: 42, bytes: 1, order: "big", names: { "membership-query": 0x11 } },
  inet_proto: {
    number: 12,
    bytes: 1,
    order: "big",
    names: { icmp: 1, igmp: 2, tcp: 6, udp: 17, ah: 51, icmpv6: 58, sctp: 132 },
  },
  inet_service: { number: 13, bytes: 2, order: "big" },
  integer: { number: 4, bytes: 4, order: "host" },
  ipv4_addr: { number: 7, bytes: 4, order: "big" },
  ipv6_addr: { number: 8, bytes: 16, order: "big" },
  mark: { number: 19, bytes: 4, order: "host" },
  mark_bits: { number: 19, bytes: 4, order: "host", isMask: true },
  /** The Next Header field of an IPv6 extension header, read by its offset. nft treats it as an integer. */
  next_header: { number: 4, bytes: 1, order: "big" },
  nf_proto: { number: 2, bytes: 1, order: "host", names: { ipv4: 2, ipv6: 10 } },
  pkt_type: { number: 31, bytes: 1, order: "host", names: { host: 0, broadcast: 1, multicast: 2, other: 3 } },
  /** The session index in the datagrams of the sleeve, weave's UDP tunnel. nft treats it as an integer. */
  session_index: { number: 4, bytes: 4, order: "big" },
  tcp_flag: { number: 15, bytes: 1, order: "big", isMask: true, names: { syn: 2, rst: 4, ack: 16 } },
  uid: { number: 24, bytes: 4, order: "host" },
  /** A conntrack zone. nft has no such type, and treats it as an integer. */
  zone: { number: 4, bytes: 2, order: "host" },
} as const satisfies Record<string, Type>;

export type TypeName = keyof typeof table;

/** The type of each family's addresses. */
export const addressType = { IPv4: "ipv4_addr", IPv6: "ipv6_addr" } as const;
export const types: Readonly<Record<TypeName, Type>> = table;

/** Encodes a value as a register holds it. @throws HOST_INVALID_ARGUMENT */
export function encodeRegisterValue(type: TypeName, value: Scalar): Uint8Array {
  const { bytes, order, names } = types[type];
  const number = typeof value === "number" ? value : names?.[value];
  if (number !== undefined) {
    const result = Buffer.alloc(bytes);
    if (order === "big") result.writeUIntBE(number, 0, bytes);
    else result.writeUIntLE(number, 0, bytes);
    return result;
  }
  const result = parse(type, value as string);
  if (result?.length !== bytes) throw hostError("HOST_INVALID_ARGUMENT", `${value} is not a valid ${type}`, { type });
  return result;
}

function parse(type: TypeName, text: string): Uint8Array | undefined {
  if (type === "ipv4_addr" || type === "ipv6_addr") {
    const ip = parseIp(text);
    return ip && ipBytes(ip);
  }
  if (type === "ether_addr")
    return /^([0-9a-f]{2}(:|$)){6}$/i.test(text) ? Buffer.from(text.replaceAll(":", ""), "hex") : undefined;
  if (type !== "ifname") return undefined;
  // An interface name is padded with NUL bytes, and must end with at least one.
  const name = Buffer.from(text.padEnd(types.ifname.bytes, "\0"));
  return name.at(-1) === 0 ? name : undefined;
}

/** Decodes a register's bytes, the inverse of `encodeRegisterValue`. It returns numbers, and never their symbolic names. */
export function scalarOf(type: TypeName, bytes: Buffer): Scalar {
  if (type === "ipv4_addr" || type === "ipv6_addr") return ipFromBytes(bytes);
  if (type === "ether_addr") return (bytes.toString("hex").match(/../g) ?? []).join(":");
  if (type === "ifname") return bytes.toString("utf8").replace(/\0.*/s, "");
  const { bytes: length, order } = types[type];
  return order === "big" ? bytes.readUIntBE(0, length) : bytes.readUIntLE(0, length);
}

/** Decodes the bytes of a concatenation into one value for each type in `parts`. */
export function scalarsOf(parts: readonly TypeName[], bytes: Buffer): readonly Scalar[] {
  let at = 0;
  return parts.map((type) => {
    const value = scalarOf(type, bytes.subarray(at, at + types[type].bytes));
    at += paddedBytes(type);
    return value;
  });
}

/** Returns a type's size within a concatenation, where each part is padded to a multiple of 4 bytes. */
export function paddedBytes(type: TypeName): number {
  return (types[type].bytes + 3) & ~3;
}
