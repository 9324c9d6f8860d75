/**
 * A host's identity: an Ed25519 key made at first launch. The host's id is derived from the
 * SHA-256 of the public key (six bytes). Programs identify a peer by its whole key.
 */
import { type HostId, hostIdOfKeyHash, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { Crypto } from "./crypto.ts";

export interface Identity {
  /** The private Ed25519 seed, 32 bytes. */
  readonly seed: Uint8Array;
  /** The Ed25519 public key, 32 bytes. */
  readonly publicKey: Uint8Array;
  readonly key: PeerKey;
  readonly id: HostId;
}

/** Derives the key pair and the host id from a 32-byte seed. */
export function deriveIdentity(crypto: Crypto, seed: Uint8Array): Identity {
  const publicKey = crypto.signingPublicKey(seed);
  return { seed, publicKey, key: peerKeyOf(publicKey), id: hostIdOf(crypto, publicKey) };
}

/** The id of the host with this public key. */
export function hostIdOf(crypto: Crypto, publicKey: Uint8Array): HostId {
  return hostIdOfKeyHash(crypto.sha256(publicKey));
}
