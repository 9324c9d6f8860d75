/** Ethernet frames in hex for the thread bench. IPv4 addresses are numbers, and IPv6 addresses are in hex. */
import { hex, ipv6Prefix, zeros } from "./thread-bench.ts";

export const broadcast = "ffffffffffff";
/** MACs that follow from no address. */
export const chosenMac = (number: number) => `06000000${hex(number, 2)}`;
export const macOf = (address: number) => `0257${hex(address, 4)}`;
export const ipv6Of = (address: number) => ipv6Prefix + hex(address, 4);
export const allNodes = `ff02${zeros(13)}01`;
/** 192.168.0.LAST, which is outside the mesh's range. */
export const outside = (last: number) => 0xc0a80000 + last;

export interface Macs {
  readonly toMac: string;
  readonly fromMac: string;
}

/** The first `bytes` of a frame; all by default. */
export const cut = (frame: string, bytes = Number.POSITIVE_INFINITY) => frame.slice(0, 2 * bytes);

export interface Ipv4Frame extends Macs {
  readonly source: number;
  readonly target: number;
  /** By default UDP. */
  readonly protocol?: number;
  readonly payload?: string;
  /** The offset of a later fragment, in units of 8 bytes. */
  readonly fragmentOffset?: number;
  /** Replaces the frame's type. */
  readonly type?: number;
  readonly bytes?: number;
}

export function ipv4({ toMac, fromMac, source, target, protocol = 17, type = 0x0800, ...rest }: Ipv4Frame): string {
  const { payload = zeros(8), fragmentOffset = 0, bytes } = rest;
  const header = `4500${hex(20 + payload.length / 2, 2)}0000${hex(fragmentOffset, 2)}40${hex(protocol, 1)}0000${hex(source, 4)}${hex(target, 4)}`;
  return cut(toMac + fromMac + hex(type, 2) + header + payload, bytes);
}

export interface ArpFrame extends Macs {
  readonly operation: "request" | "reply";
  readonly senderMac: string;
  readonly source: number;
  readonly target: number;
  /** Of a MAC and an address. */
  readonly lengths?: string;
  readonly bytes?: number;
}

export function arp({
  toMac,
  fromMac,
  operation,
  senderMac,
  source,
  target,
  lengths = "0604",
  bytes,
}: ArpFrame): string {
  const header = `080600010800${lengths}000${operation === "request" ? 1 : 2}`;
  return cut(toMac + fromMac + header + senderMac + hex(source, 4) + zeros(6) + hex(target, 4), bytes);
}

/** The type of an extension header, and its bytes after the first. */
export type Extension = readonly [type: number, rest: string];

export interface Ipv6Frame extends Macs {
  readonly source: string;
  readonly target: string;
  readonly extensions?: readonly Extension[];
  /** By default ICMPv6. */
  readonly protocol?: number;
  readonly payload: string;
  readonly bytes?: number;
}

export function ipv6({ toMac, fromMac, source, target, extensions = [], protocol = 58, ...rest }: Ipv6Frame): string {
  const [first, ...later] = [...extensions.map(([type]) => type), protocol].map((type) => hex(type, 1));
  const payload = extensions.map(([, bytes], at) => later[at] + bytes).join("") + rest.payload;
  return cut(
    `${toMac}${fromMac}86dd60000000${hex(payload.length / 2, 2)}${first}ff${source}${target}${payload}`,
    rest.bytes,
  );
}

/** A neighbour solicitation (135) or advertisement (136) about an address. */
export const discovery = (type: number, subject: number, options = "") =>
  `${hex(type, 1)}${zeros(7)}${ipv6Of(subject)}${options}`;

/** The option with the MAC of the source (1) or of the subject (2). */
export const macOption = (type: number, mac: string) => `${hex(type, 1)}01${mac}`;
