/** Builds the frames of forged and malformed packets. Each packet is an ordinary one, with up to two kinds of damage. */
import { familyOf, type Ip, ipBytes } from "../../base/ip.ts";
import type { Draw } from "./draw.ts";

export type Protocol = "tcp" | "udp" | "icmp";

export interface PacketRequest {
  readonly sourceMac: string;
  readonly destinationMac: string;
  readonly source: string;
  readonly destination: string;
  readonly protocol: Protocol;
  /** For ICMP, the identifier of the echo request. */
  readonly sourcePort: number;
  readonly port: number;
  readonly marker: Buffer;
  /** Addresses of the same family that options and routing headers may name. */
  readonly hops: readonly string[];
}

export interface Shaped {
  /** Such as `options` or `VLAN tag, fragments`. Empty for an ordinary packet. */
  readonly shape: string;
  readonly frames: readonly Buffer[];
}

const damages = [
  "options",
  "options",
  "options",
  "fragments",
  "fragments",
  "VLAN tag",
  "IP length",
  "transport length",
  "hop limit",
  "TCP flags",
  "IP version",
  "EtherType",
] as const;
type Damage = (typeof damages)[number];

const bytes = (...parts: readonly (number | Uint8Array)[]) =>
  Buffer.concat(parts.map((part) => (typeof part === "number" ? Buffer.of(part) : part)));
const uint16 = (value: number) => Buffer.of(value >> 8, value);
const addressBytes = (address: string) => ipBytes(address as Ip);
const macBytes = (mac: string) => Buffer.from(mac.replaceAll(":", ""), "hex");
/** Appends zeros until the length, plus `before`, is a multiple of `unit`. */
const padded = (data: Buffer, unit: number, before = 0) =>
  bytes(data, Buffer.alloc((unit - ((data.length + before) % unit)) % unit));

/** The Internet checksum (RFC 1071). */
function checksum(data: Buffer): Buffer {
  const words = padded(data, 2);
  let sum = 0;
  for (let at = 0; at < words.length; at += 2) sum += words.readUInt16BE(at);
  return uint16(0xffff - (sum % 0xffff));
}

/** Returns the frames of a packet with random damage, or with none. */
export function drawPacket(draw: Draw, request: PacketRequest): Shaped {
  const chosen = new Set(draw.list(0, 2, (): Damage => draw.pick(damages)));
  const isIpv4 = familyOf(request.source) === "IPv4";
  const segment = buildSegment(draw, request, chosen);
  const pieces = chosen.has("fragments") ? drawFragments(draw, segment) : [{ data: segment }];
  const extensions = !isIpv4 && chosen.has("options") ? draw.list(1, 3, () => drawExtension(draw, request)) : [];
  const packets = isIpv4
    ? buildIpv4(draw, request, chosen, pieces)
    : buildIpv6(draw, request, chosen, pieces, extensions);
  const drawTag = () => bytes(uint16(draw.pick([0x8100, 0x88a8])), uint16(draw.pick([0, 0, 5])));
  const tags = chosen.has("VLAN tag") ? draw.list(1, 2, drawTag) : [];
  const type = uint16(isIpv4 ? 0x0800 : 0x86dd);
  // The wrong family, an experimental type, and IEEE 802.2 with SNAP.
  const wrongTypes = [
    uint16(isIpv4 ? 0x86dd : 0x0800),
    uint16(0x88b5),
    bytes(uint16(100), 0xaa, 0xaa, 3, 0, 0, 0, type),
  ];
  const header = bytes(
    macBytes(request.destinationMac),
    macBytes(request.sourceMac),
    ...tags,
    chosen.has("EtherType") ? draw.pick(wrongTypes) : type,
  );
  const shape = [...chosen, ...(extensions.some(([protocol]) => protocol === 51) ? ["IPsec"] : [])].join(", ");
  return { shape, frames: packets.map((packet) => bytes(header, packet)) };
}

/** Returns an ARP request or a neighbour solicitation for the destination, which carries the marker. */
export function buildNeighbourQuery(request: PacketRequest): Shaped {
  const [source, target] = [addressBytes(request.source), addressBytes(request.destination)];
  const mac = macBytes(request.sourceMac);
  const header = bytes(macBytes(request.destinationMac), mac);
  if (source.length === 4) {
    const arp = bytes(uint16(0x0806), 0, 1, 8, 0, 6, 4, 0, 1, mac, source, Buffer.alloc(6), target, request.marker);
    return { shape: "neighbour query", frames: [bytes(header, arp)] };
  }
  // The marker is a nonce option (RFC 3971, 5.3.2).
  const message = bytes(135, Buffer.alloc(7), target, 14, 2, padded(request.marker, 8, 2));
  checksum(bytes(source, target, uint16(58), uint16(message.length), message)).copy(message, 2);
  const packet = bytes(uint16(0x86dd), 0x60, 0, 0, 0, uint16(message.length), 58, 255, source, target, message);
  return { shape: "neighbour query", frames: [bytes(header, packet)] };
}

function protocolNumber({ protocol, source }: PacketRequest): number {
  return { tcp: 6, udp: 17, icmp: familyOf(source) === "IPv4" ? 1 : 58 }[protocol];
}

/** Returns the transport header and the data. The marker is repeated, so that both halves of a fragmented packet have it. */
function buildSegment(draw: Draw, request: PacketRequest, chosen: ReadonlySet<Damage>): Buffer {
  const { protocol, sourcePort, port, marker } = request;
  const data = bytes(marker, Buffer.alloc(32), marker);
  const number = protocolNumber(request);
  const isLengthWrong = chosen.has("transport length");
  const ports = bytes(uint16(sourcePort), uint16(port));
  const tcpFlags = chosen.has("TCP flags") ? draw.pick([0, 0x01, 0x03, 0x04, 0x10, 0x12, 0x18, 0x29]) : 0x02;
  const tcpWords = isLengthWrong ? draw.pick([0, 4, 15]) : 5;
  const { header, checksumAt } = {
    tcp: {
      header: bytes(ports, Buffer.alloc(8, 1), tcpWords << 4, tcpFlags, uint16(1_000), 0, 0, 0, 0),
      checksumAt: 16,
    },
    udp: {
      header: bytes(ports, uint16(isLengthWrong ? draw.pick([0, 7, 8, 999]) : 8 + data.length), 0, 0),
      checksumAt: 6,
    },
    icmp: { header: bytes(number === 1 ? 8 : 128, 0, 0, 0, uint16(sourcePort), 0, 0), checksumAt: 2 },
  }[protocol];
  const segment = bytes(header, data);
  const addresses = bytes(addressBytes(request.source), addressBytes(request.destination));
  const pseudoHeader = number === 1 ? bytes() : bytes(addresses, uint16(number), uint16(segment.length));
  checksum(bytes(pseudoHeader, segment)).copy(segment, checksumAt);
  return segment;
}

interface Piece {
  readonly data: Buffer;
  /** Absent if the packet is not a fragment. `offset` is in bytes. */
  readonly fragment?: { readonly offset: number; readonly hasMore: boolean };
}

function drawFragments(draw: Draw, segment: Buffer): readonly Piece[] {
  const piece = (offset: number, end?: number) => ({
    data: segment.subarray(offset, end),
    fragment: { offset, hasMore: end !== undefined },
  });
  const [first, last] = [piece(0, 40), piece(40)];
  const [tinyFirst, overlapping, atomic] = [[piece(0, 8), piece(8)], [first, piece(8)], [piece(0)]];
  return draw.pick([[first, last], [last, first], [first], [last], tinyFirst, overlapping, atomic]);
}

const drawHopLimit = (draw: Draw, chosen: ReadonlySet<Damage>) => (chosen.has("hop limit") ? draw.below(3) : 64);
const drawLength = (draw: Draw, chosen: ReadonlySet<Damage>, length: number) =>
  uint16(chosen.has("IP length") ? draw.pick([0, 8, 20, 24, length - 1, length + 1, 0xffff]) : length);
const drawHops = (draw: Draw, { hops }: PacketRequest) => draw.list(1, 2, () => addressBytes(draw.pick(hops)));

/** Returns a well-formed option of RFC 791 or RFC 2113, or an unknown one. */
function drawIpv4Option(draw: Draw, request: PacketRequest): Buffer {
  const [recordRoute, looseRoute, strictRoute] = [7, 131, 137];
  const type = draw.pick([recordRoute, looseRoute, strictRoute, 68, 148, draw.pick([134, 158])]);
  const hops = drawHops(draw, request);
  const isRoute = [recordRoute, looseRoute, strictRoute].includes(type);
  const body = isRoute ? bytes(4 + 4 * draw.below(hops.length + 1), ...hops) : bytes(type === 68 ? 5 : 0, 0);
  return bytes(...draw.subset([1], 0.2), type, 2 + body.length, body);
}

/** A kernel stops at the first malformed option, so only the last one may have an impossible length or pointer. */
function drawIpv4Options(draw: Draw, request: PacketRequest): readonly Buffer[] {
  const malformed = bytes(draw.pick([7, 68, 131, 148]), draw.pick([0, 1, 2, 3, 41]), draw.below(4));
  return [
    ...draw.list(0, 2, () => drawIpv4Option(draw, request)),
    draw.chance(0.5) ? malformed : drawIpv4Option(draw, request),
  ];
}

function buildIpv4(draw: Draw, request: PacketRequest, chosen: ReadonlySet<Damage>, pieces: readonly Piece[]) {
  const drawn = chosen.has("options") ? drawIpv4Options(draw, request) : [];
  const options = padded(bytes(...drawn), 4);
  const words = 5 + options.length / 4;
  const first = chosen.has("IP version") ? draw.pick([0x60 | words, words, 0x44, 0x4f]) : 0x40 | words;
  const hopLimit = drawHopLimit(draw, chosen);
  return pieces.map(({ data, fragment }) => {
    const header = bytes(
      first,
      0,
      drawLength(draw, chosen, 4 * words + data.length),
      uint16(request.sourcePort),
      uint16(fragment ? (fragment.hasMore ? 0x2000 : 0) | (fragment.offset / 8) : 0),
      hopLimit,
      protocolNumber(request),
      0,
      0,
      addressBytes(request.source),
      addressBytes(request.destination),
      options,
    );
    checksum(header).copy(header, 10);
    return bytes(header, data);
  });
}

/** An extension header without its first byte, which names the next header. */
type Extension = readonly [protocol: number, rest: Buffer];

/** Returns a header of RFC 8200 or RFC 4302. Some have a wrong length, or an option that asks for an ICMP error. */
function drawExtension(draw: Draw, request: PacketRequest): Extension {
  const hops = drawHops(draw, request);
  const [routerAlert, tunnelLimit, unknown] = [
    bytes(5, 2, 0, 0, 1, 0),
    bytes(4, 1, 4, 1, 1, 0),
    bytes(0x9e, 4, 0, 0, 0, 0),
  ];
  const homeAddress = bytes(1, 2, 0, 0, 0xc9, 16, ...hops.slice(0, 1));
  const [protocol, body] = draw.pick([
    [0, draw.pick([routerAlert, unknown, bytes(0xc2, 4, 0, 1, 0, 0)])],
    [60, draw.pick([tunnelLimit, unknown, homeAddress])],
    [43, bytes(draw.pick([0, 2, 3, 4]), draw.below(hops.length + 2), hops.length - 1, 0, 0, 0, ...hops)],
    [51, Buffer.alloc(14)],
  ]);
  const length = protocol === 51 ? 2 : (body.length + 2) / 8 - 1;
  return [protocol, bytes(draw.chance(0.15) ? draw.pick([0, 1, 255]) : length, body)];
}

function buildIpv6(
  draw: Draw,
  request: PacketRequest,
  chosen: ReadonlySet<Damage>,
  pieces: readonly Piece[],
  extensions: readonly Extension[],
) {
  const first = chosen.has("IP version") ? draw.pick([0x45, 0]) : 0x60;
  const hopLimit = drawHopLimit(draw, chosen);
  return pieces.map(({ data, fragment }) => {
    const headers = [...extensions];
    if (fragment)
      headers.push([
        44,
        bytes(0, uint16(fragment.offset | Number(fragment.hasMore)), 0, 0, uint16(request.sourcePort)),
      ]);
    let [next, payload] = [protocolNumber(request), data];
    for (const [protocol, rest] of headers.toReversed()) [next, payload] = [protocol, bytes(next, rest, payload)];
    const addresses = [addressBytes(request.source), addressBytes(request.destination)];
    return bytes(first, 0, 0, 0, drawLength(draw, chosen, payload.length), next, hopLimit, ...addresses, payload);
  });
}
