/**
 * A joining host signs the time. Members see the token's signature over a host's key, and once the mesh has forgotten
 * that host, they could otherwise replay the signature to fill the token's places with machines that no longer exist.
 */
import { concatBytes, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";

export interface JoinTime {
  /** Seconds since 1970, by the joining host's clock. */
  readonly seconds: number;
  readonly signature: Uint8Array;
}

/** Less than `retentionSeconds`, so a signed time is too old before its host is forgotten. */
const validSeconds = 3 * 86_400;

export function signJoinTime(crypto: Crypto, host: Identity, recoveryKey: PeerKey, seconds: number): JoinTime {
  return { seconds, signature: crypto.sign(host.seed, signedBytes(recoveryKey, seconds)) };
}

export function isJoinTimeOf(crypto: Crypto, host: PeerKey, recoveryKey: PeerKey, time: JoinTime): boolean {
  return crypto.verify(keyBytes(host), signedBytes(recoveryKey, time.seconds), time.signature);
}

/** `seconds` is the current Unix time. */
export function isRecent(time: JoinTime | undefined, seconds: number): boolean {
  return time !== undefined && seconds < time.seconds + validSeconds;
}

function signedBytes(recoveryKey: PeerKey, seconds: number): Uint8Array {
  return concatBytes(utf8Encode("weave join time\0"), keyBytes(recoveryKey), utf8Encode(String(seconds)));
}
