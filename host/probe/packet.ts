/** Builds test packets: a TCP SYN, a UDP datagram or an ICMP echo request, in IPv4 or IPv6. */
import { familyOf } from "../../base/ip.ts";
import { encodeIp, encodeMac } from "../netlink/rtnetlink.ts";

export interface ProbePacket {
  readonly protocol: "tcp" | "udp" | "icmp";
  readonly from: string;
  readonly to: string;
  /** The destination port. It is ignored for ICMP, and so is `sourcePort`. */
  readonly port: number;
  readonly sourcePort: number;
  /** Four bytes that identify the packet. TCP carries them in the acknowledgement number, which a SYN does not use. */
  readonly token: Buffer;
  /** For UDP only: the datagram's payload, which is sent instead of the token. */
  readonly payload?: Buffer | undefined;
}

/** The token's offset in bytes from the start of the transport header. It is the same for TCP, UDP and ICMP. */
export const tokenOffset = 8;

const hopLimit = 64;
const checksumOffsets = { tcp: 16, udp: 6, icmp: 2 };
const u16 = (value: number) => [value >> 8, value & 0xff];

export function probeProtocolNumber({ protocol, to }: ProbePacket): number {
  return { tcp: 6, udp: 17, icmp: familyOf(to) === "IPv4" ? 1 : 58 }[protocol];
}

/** Returns the types of echo request and echo reply in ICMP or ICMPv6, depending on the address's family. */
export function echoTypes(address: string): { readonly request: number; readonly reply: number } {
  return familyOf(address) === "IPv4" ? { request: 8, reply: 0 } : { request: 128, reply: 129 };
}

/** @throws HOST_INVALID_ARGUMENT */
export function ipPacket(packet: ProbePacket): Buffer {
  const isIpv4 = familyOf(packet.to) === "IPv4";
  const addresses = [...encodeIp(packet.from).bytes, ...encodeIp(packet.to).bytes];
  const protocol = probeProtocolNumber(packet);
  const segment = Buffer.from(segmentOf(packet));
  const pseudoHeader = isIpv4 && packet.protocol === "icmp" ? [] : [...addresses, 0, protocol, ...u16(segment.length)];
  segment.writeUInt16BE(checksum([...pseudoHeader, ...segment]), checksumOffsets[packet.protocol]);
  if (!isIpv4)
    return Buffer.from([0x60, 0, 0, 0, ...u16(segment.length), protocol, hopLimit, ...addresses, ...segment]);
  const start = [0x45, 0, ...u16(20 + segment.length), 0, 0, 0, 0, hopLimit, protocol];
  return Buffer.from([...start, ...u16(checksum([...start, ...addresses])), ...addresses, ...segment]);
}

export function ethernetFrame(packet: ProbePacket, fromMac: string, toMac: string): Buffer {
  const etherType = Buffer.from(u16(familyOf(packet.to) === "IPv4" ? 0x0800 : 0x86dd));
  return Buffer.concat([encodeMac(toMac), encodeMac(fromMac), etherType, ipPacket(packet)]);
}

/** Builds the transport header and the payload, with a checksum of zero. */
function segmentOf({ protocol, to, port, sourcePort, token, payload = token }: ProbePacket): readonly number[] {
  if (protocol === "icmp") return [echoTypes(to).request, 0, 0, 0, ...token, ...token];
  const ports = [...u16(sourcePort), ...u16(port)];
  if (protocol === "udp") return [...ports, ...u16(8 + payload.length), 0, 0, ...payload];
  const fiveWords = 0x50; // The data offset of a TCP header without options.
  const syn = 0x02;
  const window = 0xffff;
  return [...ports, ...token, ...token, fiveWords, syn, ...u16(window), 0, 0, 0, 0];
}

/** Computes the Internet checksum (RFC 1071). The result is never 0, which in UDP means "no checksum". */
function checksum(bytes: readonly number[]): number {
  return 0xffff - (bytes.reduce((sum, byte, at) => sum + (at % 2 === 0 ? byte << 8 : byte), 0) % 0xffff);
}
