/**
 * Reads sender and receiver of a logged packet from its first bytes: an IPv4 or IPv6 header (RFC 791, RFC 8200), and
 * the ports behind it. It skips the extension headers that the kernel skips when a rule asks for the protocol. The
 * bytes are not trusted and may end anywhere: fields beyond their end are undefined, and no error is thrown.
 */
import { ipFromBytes } from "../../base/ip.ts";

export interface LoggedPacket {
  /** The log prefix of the rule that logged it. */
  readonly prefix: string;
  readonly from: string;
  readonly to: string;
  /** IANA's number where it is none of these: an IPv6 extension's when the packet was cut there. */
  readonly protocol: "TCP" | "UDP" | "SCTP" | "ICMP" | "ICMPv6" | number;
  /** The destination's. Absent where there is none: other protocols, later fragments, a packet that was cut before it. */
  readonly port?: number;
}

/** `start` is where the protocol's own header begins; undefined in later fragments, which have none. */
interface Transport {
  readonly protocol: number;
  readonly start: number | undefined;
}

/** Undefined unless the bytes contain an IP header with both addresses. */
export function decodeLoggedPacket(prefix: string, bytes: Uint8Array): LoggedPacket | undefined {
  const packet = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const version = packet.byteLength > 0 ? packet.getUint8(0) >> 4 : 0;
  if (version === 4 && packet.byteLength >= ipv4HeaderBytes) {
    const [from, to] = [ipFromBytes(bytes.subarray(12, 16)), ipFromBytes(bytes.subarray(16, 20))];
    return { prefix, from, to, ...described(packet, ipv4Transport(packet)) };
  }
  if (version === 6 && packet.byteLength >= ipv6HeaderBytes) {
    const [from, to] = [ipFromBytes(bytes.subarray(8, 24)), ipFromBytes(bytes.subarray(24, 40))];
    return { prefix, from, to, ...described(packet, ipv6Transport(packet)) };
  }
  return undefined;
}

/** Options lie between the header's fixed part and the length that it gives. */
function ipv4Transport(packet: DataView): Transport {
  const isLaterFragment = (packet.getUint16(6) & 0x1fff) !== 0;
  return { protocol: packet.getUint8(9), start: isLaterFragment ? undefined : (packet.getUint8(0) & 15) * 4 };
}

/** Each extension header begins with the next one's number, and has its length in a unit that depends on its type. */
function ipv6Transport(packet: DataView): Transport {
  let protocol = packet.getUint8(6);
  let start = ipv6HeaderBytes;
  while (start + extensionBytesMin <= packet.byteLength) {
    const bytesOf = extensionBytes.get(protocol);
    if (bytesOf === undefined) break;
    const isLaterFragment = protocol === fragment && packet.getUint16(start + 2) >> 3 !== 0;
    protocol = packet.getUint8(start);
    if (isLaterFragment) return { protocol, start: undefined };
    start += bytesOf(packet.getUint8(start + 1));
  }
  return { protocol, start };
}

function described(packet: DataView, { protocol, start }: Transport): Pick<LoggedPacket, "protocol" | "port"> {
  const name = protocolNames.get(protocol) ?? protocol;
  const hasPort = name === "TCP" || name === "UDP" || name === "SCTP";
  if (!hasPort || start === undefined || start + 4 > packet.byteLength) return { protocol: name };
  return { protocol: name, port: packet.getUint16(start + 2) };
}

const ipv4HeaderBytes = 20;
const ipv6HeaderBytes = 40;

const protocolNames: ReadonlyMap<number, Exclude<LoggedPacket["protocol"], number>> = new Map([
  [1, "ICMP"],
  [6, "TCP"],
  [17, "UDP"],
  [58, "ICMPv6"],
  [132, "SCTP"],
]);

const fragment = 44;
const extensionBytesMin = 8;
const inEights = (length: number) => 8 * (length + 1);
/** By number, from the length that the header gives. */
const extensionBytes: ReadonlyMap<number, (length: number) => number> = new Map([
  [0, inEights],
  [43, inEights],
  [fragment, () => 8],
  [51, (length) => 4 * (length + 2)],
  [60, inEights],
]);
