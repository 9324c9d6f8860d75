/**
 * A joining host signs the time. Members see the token's signature over a host's key, and once the mesh has forgotten
 * that host, they could otherwise replay the signature to fill the token's places with machines that no longer exist.
 *
 * A host with a wrong clock signs a challenge too, which it gets with its first refusal. The challenge is a hash of the
 * mesh's floors, so it changes whenever a host is forgotten, and no member can predict the next one.
 */
import { bytesEqual, concatBytes, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";

export interface JoinTime {
  /** Seconds since 1970, by the joining host's clock. */
  readonly seconds: number;
  /** 32 bytes, or none. */
  readonly challenge: Uint8Array;
  readonly signature: Uint8Array;
}

/** Less than half of `retentionSeconds`, so a time that was once recent is too old before its host is forgotten. */
const toleranceSeconds = 3 * 86_400;

export function signJoinTime(
  crypto: Crypto,
  host: Identity,
  recoveryKey: PeerKey,
  seconds: number,
  challenge: Uint8Array = new Uint8Array(0),
): JoinTime {
  return { seconds, challenge, signature: crypto.sign(host.seed, signedBytes(recoveryKey, { seconds, challenge })) };
}

export function isJoinTimeOf(crypto: Crypto, host: PeerKey, recoveryKey: PeerKey, time: JoinTime): boolean {
  return crypto.verify(keyBytes(host), signedBytes(recoveryKey, time), time.signature);
}

/** `seconds` is the current Unix time, and `challenge` the mesh's current one. */
export function isRecent(time: JoinTime, seconds: number, challenge: Uint8Array): boolean {
  return Math.abs(seconds - time.seconds) < toleranceSeconds || bytesEqual(time.challenge, challenge);
}

function signedBytes(recoveryKey: PeerKey, { seconds, challenge }: Omit<JoinTime, "signature">): Uint8Array {
  return concatBytes(utf8Encode("weave join time\0"), keyBytes(recoveryKey), utf8Encode(`${seconds}\0`), challenge);
}
