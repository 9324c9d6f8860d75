/**
 * The key of a pair of hosts, with which they recognize each other's probes when they have no session. Each host derives an X25519
 * key from its identity, and sends the public half in its signed handshakes. So a pair's key never changes, and a host that was
 * restored from a backup has the same one as its peer. It only authenticates: no session key follows from it.
 */
import { concatBytes, utf8Encode } from "../base/bytes.ts";
import { keyBytes, type PeerKey } from "../base/host-id.ts";
import type { Crypto } from "./crypto.ts";
import type { Identity } from "./identity.ts";

const none = new Uint8Array(0);

function secretOf(crypto: Crypto, { seed }: Identity): Uint8Array {
  return crypto.hkdf(seed, none, utf8Encode("weave pair 1, secret"), 32);
}

/** This host's share of all its pair keys, 32 bytes. It is public. */
export function pairShareOf(crypto: Crypto, identity: Identity): Uint8Array {
  return crypto.x25519PublicKey(secretOf(crypto, identity));
}

/** 32 bytes, the same at both hosts; undefined for an invalid share. */
export function pairKeyOf(
  crypto: Crypto,
  identity: Identity,
  peer: PeerKey,
  share: Uint8Array,
): Uint8Array | undefined {
  const shared = crypto.x25519(secretOf(crypto, identity), share);
  const hosts = concatBytes(...[identity.key, peer].toSorted().map(keyBytes));
  return shared && crypto.hkdf(shared, hosts, utf8Encode("weave pair 1, key"), 32);
}
