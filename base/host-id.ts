/**
 * A host's id: six bytes derived from its public key, shown like a MAC address, and used as one (locally
 * administered, unicast). An attacker can find a key with a given 48-bit id by brute force, so everything that matters
 * for security is keyed by the whole public key, `PeerKey`.
 */
import { fromHex, toHex } from "./bytes.ts";

/** A host's id in the form that users read and type: `aa:bb:cc:dd:ee:ff`, in lower case. */
export type HostId = string & { readonly hostId: unique symbol };

/** The Ed25519 public key in 64 lower-case hex digits. Protocols identify a peer by it. */
export type PeerKey = string & { readonly peerKey: unique symbol };

const keyPattern = /^[0-9a-f]{64}$/;

/** The id of the host whose public key hashes (SHA-256) to `keyHash`. */
export function hostIdOfKeyHash(keyHash: Uint8Array): HostId {
  const bytes = keyHash.slice(0, 6);
  bytes[0] = ((bytes[0] as number) | 0x02) & 0xfe;
  return toHex(bytes).replace(/..(?!$)/g, "$&:") as HostId;
}

/**
 * Returns the number that names a host in datagrams: the last four bytes of its id, or 1 in place of 0. Hosts with
 * different short ids therefore have different ids and MAC addresses too.
 */
export function shortIdOf(id: HostId): number {
  return Number.parseInt(id.replaceAll(":", "").slice(-8), 16) || 1;
}

export function peerKeyOf(publicKey: Uint8Array): PeerKey {
  return toHex(publicKey) as PeerKey;
}

/** The 32 bytes of a key. */
export function keyBytes(key: PeerKey): Uint8Array {
  return fromHex(key) as Uint8Array;
}

export function parsePeerKey(text: string): PeerKey | undefined {
  return keyPattern.test(text) ? (text as PeerKey) : undefined;
}
