/**
 * The pair key is a secret of two hosts, with which they authenticate each other's probes while they have no session.
 * Each host derives an X25519 key from its identity, and sends the public half (its share) in its signed handshakes.
 * So a pair key never changes, and a host that was restored from a backup still agrees with its peer on it.
 * The pair key serves only for authentication: no session key is derived from it.
 */
import { joinBytes, utf8Encode } from "../base/bytes.ts";
import { keyBytes, type PeerKey } from "../base/host-id.ts";
import type { Crypto } from "./crypto.ts";
import type { Identity } from "./identity.ts";

const none = new Uint8Array(0);

function secretOf(crypto: Crypto, { seed }: Identity): Uint8Array {
  return crypto.hkdf(seed, none, utf8Encode("weave pair 1, secret"), 32);
}

/** Returns the public X25519 key (32 bytes) that this host contributes to all its pair keys. */
export function pairShareOf(crypto: Crypto, identity: Identity): Uint8Array {
  return crypto.x25519PublicKey(secretOf(crypto, identity));
}

/** Derives the 32-byte key that this host and `peer` have in common. Undefined if the peer's `share` is invalid. */
export function pairKeyOf(
  crypto: Crypto,
  identity: Identity,
  peer: PeerKey,
  share: Uint8Array,
): Uint8Array | undefined {
  const shared = crypto.x25519(secretOf(crypto, identity), share);
  const hosts = joinBytes([identity.key, peer].toSorted().map(keyBytes));
  return shared && crypto.hkdf(shared, hosts, utf8Encode("weave pair 1, key"), 32);
}
