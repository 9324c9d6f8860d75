/**
 * The frames that a LAN port sends by itself (docs/design/protocol-lan.md): its hellos, announcements of MACs, and
 * multicast queries. Pure.
 *
 * A hello is a signed record (gossip/signed-record.ts) behind a header that the kernel's rules can read.
 */
import { concatBytes, fromHex, joinBytes, latin1Decode, toHex, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import { isSigned, openRecord, type SignatureDomain, signRecord } from "../../gossip/signed-record.ts";
import { interfaceNamePattern } from "../../host/netlink/link.ts";
import type { LanMac } from "./lan-macs.ts";
import { helloEtherType, helloHeader, type LanRole, lanRoles } from "./lan-rules.ts";

export interface LanHello {
  readonly host: PeerKey;
  /** Identifies one run of the port: 32 random bits that are chosen each time the router starts to use the port. */
  readonly session: number;
  /** Increases with each hello of a session, so that receivers can reject replays. */
  readonly sequence: number;
  readonly role: LanRole;
  /**
   * The number of hosts that the sender's host reaches, itself included, or 0 if it reaches no other. At most 65,535.
   */
  readonly reach: number;
  /** The number of the network to which the sender bridges the LAN. */
  readonly network: number;
  /** The name of the sender's interface. */
  readonly port: string;
  /** Up to `macsPerHelloMax` of the MACs that the sender has seen. Only a forwarding port lists MACs. */
  readonly macs: readonly LanMac[];
}

/** A hello with this many MACs is 1,191 bytes long. */
export const macsPerHelloMax = 149;

const domain: SignatureDomain = { kind: "lan-hello", context: new Uint8Array(0) };
/** The destination MAC of all hellos: a locally administered multicast address. */
const helloGroup = "03:77:65:61:76:65";
const headerAt = 14;
const lengthAt = 18;
const recordAt = 20;
const nameBytes = 16;
/** The offset of the MACs in the record's content. Before them are role, reach, network, port name and MAC count. */
const macsAt = 1 + 2 + 2 + nameBytes + 1;
const macBytes = 7;

const bytesOfMac = (mac: string) => fromHex(mac.replaceAll(":", "")) ?? new Uint8Array(6);
const bigEndian = (value: number) => Uint8Array.of(value >> 8, value);
const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns the Ethernet frame of a signed hello. `source` is the MAC of the sending port. */
export function encodeHello(
  crypto: Crypto,
  identity: Identity,
  source: string,
  hello: Omit<LanHello, "host">,
): Uint8Array {
  const content = joinBytes([
    Uint8Array.of(lanRoles.indexOf(hello.role)),
    bigEndian(hello.reach),
    bigEndian(hello.network),
    utf8Encode(hello.port.padEnd(nameBytes, "\0")),
    Uint8Array.of(hello.macs.length),
    ...hello.macs.flatMap(({ mac, isDevice }) => [bytesOfMac(mac), Uint8Array.of(isDevice ? 1 : 0)]),
  ]);
  const { bytes } = signRecord(crypto, identity, domain, { epoch: hello.session, version: hello.sequence, content });
  const header = new Uint8Array(4);
  viewOf(header).setUint32(0, helloHeader(hello.role), true);
  const ethernet = [bytesOfMac(helloGroup), bytesOfMac(source), bigEndian(helloEtherType)];
  return joinBytes([...ethernet, header, bigEndian(bytes.length), bytes]);
}

/**
 * Parses and verifies a hello frame. Returns undefined if the frame is malformed, its signature is wrong, or `isKnown`
 * rejects its sender. Bytes after the MACs are ignored, so that later versions can add fields.
 */
export function decodeHello(
  crypto: Crypto,
  frame: Uint8Array,
  isKnown: (host: PeerKey, network: number) => boolean,
): LanHello | undefined {
  if (frame.length < recordAt) return undefined;
  const record = openRecord(crypto, frame.subarray(recordAt, recordAt + viewOf(frame).getUint16(lengthAt)));
  if (record === undefined || record.content.length < macsAt) return undefined;
  const { author: host, epoch: session, version: sequence, content } = record;
  const fields = viewOf(content);
  const role = lanRoles[fields.getUint8(0)];
  const port = latin1Decode(content.subarray(5, 5 + nameBytes)).replace(/\0+$/, "");
  const count = fields.getUint8(macsAt - 1);
  if (role === undefined || viewOf(frame).getUint32(headerAt, true) !== helloHeader(role)) return undefined;
  if (!interfaceNamePattern.test(port) || content.length < macsAt + count * macBytes) return undefined;
  if (!isKnown(host, fields.getUint16(3)) || !isSigned(crypto, domain, record)) return undefined;
  const macs = Array.from({ length: count }, (_, index) => macsAt + index * macBytes)
    // Skip multicast MACs, which are never the source of a frame.
    .filter((at) => (fields.getUint8(at) & 1) === 0)
    .map((at) => ({
      mac: toHex(content.subarray(at, at + 6)).replace(/..(?!$)/g, "$&:"),
      isDevice: fields.getUint8(at + 6) === 1,
    }));
  return { host, session, sequence, role, reach: fields.getUint16(1), network: fields.getUint16(3), port, macs };
}

/**
 * Returns a broadcast frame from `mac` that teaches switches where that MAC is, and that hosts ignore. It is a RARP
 * request (RFC 903), as hypervisors send it.
 */
export function announcementOf(mac: string): Uint8Array {
  const hardwareAndIp = concatBytes(bytesOfMac(mac), new Uint8Array(4));
  const request = Uint8Array.of(0x80, 0x35, 0, 1, 0x08, 0, 6, 4, 0, 3);
  const padding = new Uint8Array(18);
  return concatBytes(new Uint8Array(6).fill(0xff), bytesOfMac(mac), request, hardwareAndIp, hardwareAndIp, padding);
}

/**
 * General queries of IGMPv3 (RFC 3376) and MLDv2 (RFC 3810) with a maximum response time of one second. They have the
 * same source addresses as the datapath's own queries (features/multicast/README.md#the-multicast-querier). The port
 * sends them itself, because the datapath's next queries may be two minutes away.
 */
export const groupQueries: readonly Uint8Array[] = [
  // Each frame has three parts: the Ethernet header, the IP header with the Router Alert option, and the query.
  ["01005e000001 027765617665 0800", "46c00024000000000102441300000000e000000194040000", "110aeef50000000000000000"],
  [
    "ffffffffffff 027765617665 86dd",
    "6000000000240001 fe80000000000000ffffffffffffffff ff020000000000000000000000000001 3a00050200000100",
    "82007c3c03e800000000000000000000000000000000000000000000",
  ],
].map((parts) => fromHex(parts.join("").replaceAll(" ", "")) as Uint8Array);
