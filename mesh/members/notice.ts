/**
 * A notice is an ephemeral host's own request to leave the mesh, or to return. The host numbers and signs its notices.
 * An admin's record repeats the number, and admins honour only higher ones, so a replayed notice does nothing.
 */
import { concatBytes, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";

export interface Notice {
  /** The notice's sequence number, from 1 to 2^32 - 1. */
  readonly sequence: number;
  /** True if the host asks to leave, and false if it asks to return. */
  readonly leaves: boolean;
  readonly signature: Uint8Array;
}

export type UnsignedNotice = Omit<Notice, "signature">;

export function signNotice(crypto: Crypto, host: Identity, recoveryKey: PeerKey, notice: UnsignedNotice): Notice {
  return { ...notice, signature: crypto.sign(host.seed, signedBytes(recoveryKey, notice)) };
}

export function isNoticeOf(crypto: Crypto, host: PeerKey, recoveryKey: PeerKey, notice: Notice): boolean {
  return crypto.verify(keyBytes(host), signedBytes(recoveryKey, notice), notice.signature);
}

function signedBytes(recoveryKey: PeerKey, { sequence, leaves }: UnsignedNotice): Uint8Array {
  const number = new Uint8Array(4);
  new DataView(number.buffer).setUint32(0, sequence);
  return concatBytes(utf8Encode(leaves ? "weave departure\0" : "weave return\0"), keyBytes(recoveryKey), number);
}
