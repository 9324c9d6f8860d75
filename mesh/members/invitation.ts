/**
 * An invitation is a key pair. `weave invite` prints its secret as a token, and the admin publishes its public half.
 * The new host proves that it has the token by a signature over its own key, so the proof is useless to any other host.
 */
import { base64urlnopad } from "@scure/base";
import { concatBytes, decodeSafely, plain, utf8Encode } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { isPrintable } from "../../base/printable.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { type Identity, identityOf } from "../../crypto/identity.ts";

export interface Token {
  /** The public half of the mesh's recovery key, by which the new host recognizes members. */
  readonly recoveryKey: PeerKey;
  /** 16 random bytes. Empty: the token only names the mesh, and the host waits until an admin admits its key. */
  readonly secret: Uint8Array;
  /** Where members can be reached: `host:port`. */
  readonly addresses: readonly string[];
}

export const tokenSecretBytes = 16;
const addressesMax = 4;
const addressBytesMax = 255;
const prefix = "weave-";
const textLengthMax = 2_048;
const signedFor = utf8Encode("weave invitation\0");

export function formatToken({ recoveryKey, secret, addresses }: Token): string {
  const bytes = wire.Token.encode({ recoveryKey: keyBytes(recoveryKey), secret, addresses: [...addresses] }).finish();
  return prefix + base64urlnopad.encode(bytes);
}

/** Undefined: not a token. */
export function parseToken(text: string): Token | undefined {
  const trimmed = text.trim();
  if (!trimmed.startsWith(prefix) || trimmed.length > textLengthMax) return undefined;
  const decoded = decodeSafely(utf8Encode(trimmed.slice(prefix.length)), (encoded) =>
    wire.Token.decode(base64urlnopad.decode(String.fromCharCode(...encoded))),
  );
  if (!decoded.ok) return undefined;
  const { recoveryKey, secret, addresses } = decoded.value;
  if (recoveryKey.length !== 32 || ![0, tokenSecretBytes].includes(secret.length)) return undefined;
  if (addresses.length > addressesMax || !addresses.every((at) => at !== "" && isPrintable(at, addressBytesMax)))
    return undefined;
  return { recoveryKey: peerKeyOf(recoveryKey), secret: plain(secret), addresses };
}

/** The key pair of an invitation. */
export function invitationKeys(crypto: Crypto, secret: Uint8Array): Identity {
  return identityOf(crypto, crypto.sha256(utf8Encode("weave invitation key\0"), secret));
}

export function signInvitation(
  crypto: Crypto,
  { recoveryKey, secret }: Pick<Token, "recoveryKey" | "secret">,
  host: PeerKey,
): Uint8Array {
  return crypto.sign(invitationKeys(crypto, secret).seed, signedBytes(recoveryKey, host));
}

export function isInvited(
  crypto: Crypto,
  recoveryKey: PeerKey,
  host: PeerKey,
  { invitation, signature }: { readonly invitation: PeerKey; readonly signature: Uint8Array },
): boolean {
  return crypto.verify(keyBytes(invitation), signedBytes(recoveryKey, host), signature);
}

function signedBytes(recoveryKey: PeerKey, host: PeerKey): Uint8Array {
  return concatBytes(signedFor, keyBytes(recoveryKey), keyBytes(host));
}
