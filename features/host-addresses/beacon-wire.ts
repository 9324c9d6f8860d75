/**
 * Beacons: the broadcasts by which a member tells others on its LAN where it listens (docs/design/protocol-sleeve.md,
 * "Beacons").
 *
 *     0 version, 1 type, 2 kind, 3 reserved, 4 index 0, 8 nonce, 24 the sender's key and port, encrypted, 58 MAC
 *
 * The first eight bytes are the same in all meshes. Without the mesh's key, all other bytes look random.
 */
import { bytesEqual, concatBytes, secretsEqual, toHex, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { type Ip, ipBytes } from "../../base/ip.ts";
import type { Crypto } from "../../crypto/crypto.ts";

/** The first eight bytes of every beacon. They must match datapath/native/wire.h. */
const header = new Uint8Array([1, 3, 5, 0, 0, 0, 0, 0]);
export const beaconNonceBytes = 16;
const contentAt = header.length + beaconNonceBytes;
const contentBytes = 34;
const macBytes = 16;

export interface Beacon {
  readonly nonce: Uint8Array;
  readonly sender: PeerKey;
  /** The sender's control port. */
  readonly port: number;
}

/**
 * Derives the key for beacons from the secret of the mesh's handshakes. The salt is the random mesh id, so a recorded
 * beacon does not help to guess a password.
 */
export function beaconKeyOf(crypto: Crypto, secret: Uint8Array, meshId: Uint8Array): Uint8Array {
  return crypto.hkdf(secret, meshId, utf8Encode("weave beacon 1"), 32);
}

/**
 * Encrypts and authenticates a beacon. The MAC covers the address `source`, so a replay from elsewhere cannot lead
 * members to another address.
 */
export function encodeBeacon(crypto: Crypto, key: Uint8Array, source: Ip, { nonce, sender, port }: Beacon): Uint8Array {
  const content = concatBytes(keyBytes(sender), new Uint8Array([port >> 8, port & 255]));
  const body = concatBytes(header, nonce, applyKeyStream(crypto, key, nonce, content));
  return concatBytes(body, macOf(crypto, key, source, body));
}

/** Returns undefined if the datagram is malformed, or was not made with this key for this source address. */
export function decodeBeacon(crypto: Crypto, key: Uint8Array, source: Ip, datagram: Uint8Array): Beacon | undefined {
  const body = datagram.subarray(0, -macBytes);
  if (body.length !== contentAt + contentBytes || !bytesEqual(body.subarray(0, header.length), header))
    return undefined;
  if (!secretsEqual(macOf(crypto, key, source, body), datagram.subarray(-macBytes))) return undefined;
  const nonce = body.slice(header.length, contentAt);
  const content = applyKeyStream(crypto, key, nonce, body.subarray(contentAt));
  const port = new DataView(content.buffer).getUint16(32);
  return port === 0 ? undefined : { nonce, sender: peerKeyOf(content.slice(0, -2)), port };
}

/**
 * Whether a datagram, given in hexadecimal, has a beacon's header. The datapath process also passes on other kinds of
 * probes.
 */
export function looksLikeBeacon(datagram: string): boolean {
  return datagram.startsWith(toHex(header));
}

function applyKeyStream(crypto: Crypto, key: Uint8Array, nonce: Uint8Array, content: Uint8Array): Uint8Array {
  const stream = crypto.hkdf(key, nonce, utf8Encode("content"), contentBytes);
  return Uint8Array.from(content, (byte, at) => byte ^ (stream[at] as number));
}

function macOf(crypto: Crypto, key: Uint8Array, source: Ip, body: Uint8Array): Uint8Array {
  return crypto.hkdf(key, crypto.sha256(body, ipBytes(source)), utf8Encode("MAC"), macBytes);
}
