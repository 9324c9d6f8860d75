/** Frames for the trials of BPF programs, in hex. They have only the fields that the programs read: all other bytes are zero. */
import { encodeRegisterValue } from "../nftables/types.ts";

export const etherTypes = { ipv4: 0x0800, arp: 0x0806, vlan: 0x8100, ipv6: 0x86dd, outerVlan: 0x88a8, lldp: 0x88cc };
export const protocols = {
  hopByHop: 0,
  icmp: 1,
  ipip: 4,
  tcp: 6,
  udp: 17,
  ipv6: 41,
  routing: 43,
  fragment: 44,
  gre: 47,
  authentication: 51,
  icmpv6: 58,
  options: 60,
  sctp: 132,
};

/** A big-endian number of this many bytes. */
export const hex = (value: number, bytes: number) => value.toString(16).padStart(2 * bytes, "0");
export const zeros = (bytes: number) => "00".repeat(bytes);

export function addressHex(address: string): string {
  return Buffer.from(encodeRegisterValue(address.includes(":") ? "ipv6_addr" : "ipv4_addr", address)).toString("hex");
}

/** All types but the last are those of VLAN tags. */
export function ethernetHeader(destination: string, types: readonly number[]): string {
  return `${destination.replaceAll(":", "")}020000000001${types.map((type) => hex(type, 2)).join(zeros(2))}`;
}

interface Addresses {
  readonly source?: string;
  readonly target?: string;
}

/** `headerWords`: the header's length in words of four bytes. `fragment`: the 16 bits of the flags and the fragment's offset. */
export function ipv4Header(
  fields: Addresses & { readonly protocol: number; readonly headerWords: number; readonly fragment: number },
): string {
  const { protocol, headerWords, fragment, source = "0.0.0.0", target = "0.0.0.0" } = fields;
  const start = `4${headerWords.toString(16)}${zeros(5)}${hex(fragment, 2)}40${hex(protocol, 1)}${zeros(2)}`;
  return start + addressHex(source) + addressHex(target) + zeros(4 * Math.max(0, headerWords - 5));
}

/** `extensions`: the protocols of the extension headers, which each have `extensionBytes`. */
export function ipv6Headers(
  fields: Addresses & {
    readonly protocol: number;
    readonly extensions?: readonly number[];
    readonly extensionBytes?: number;
  },
): string {
  const { protocol, extensions = [], extensionBytes = 8, source = "::", target = "::" } = fields;
  const [first, ...later] = [...extensions, protocol];
  const chain = later.map((next) => hex(next, 1) + hex(extensionBytes / 8 - 1, 1) + zeros(extensionBytes - 2));
  return `60${zeros(5)}${hex(first, 1)}40${addressHex(source)}${addressHex(target)}${chain.join("")}`;
}
