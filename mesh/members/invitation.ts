/**
 * An invitation is a key pair. `weave invite` prints its secret as a token, and the admin publishes its public half.
 * The new host proves that it has the token by a signature over its own key, so the proof is useless to any other host.
 */

import { base64urlnopad } from "@scure/base";
import { type Cidr, networkOf } from "../../base/address.ts";
import { concatBytes, decodeSafely, latin1Decode, plain, utf8Encode } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { isPrintable } from "../../base/printable.ts";
import { encodeAs } from "../../base/wire-fields.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import type { AdmissionRequest } from "./credentials.ts";
import { isClusterName } from "./terms.ts";

export interface InvitationToken {
  /** The public half of the mesh's recovery key, by which the new host recognizes members. */
  readonly recoveryKey: PeerKey;
  /** 16 random bytes. If it is empty, the token only names the mesh, and the host waits for an admin to admit it. */
  readonly secret: Uint8Array;
  /** The addresses at which members can be reached, each as `host:port`. */
  readonly addresses: readonly string[];
  /** The mesh's address range. Only the token of a Kubernetes cluster has it. */
  readonly range?: Cidr | undefined;
  /** The name of the Kubernetes cluster, if the token was issued for a cluster. */
  readonly cluster?: string | undefined;
}

export const tokenSecretBytes = 16;
/** The limit keeps a token short enough to copy: an IPv4 address adds about 25 characters, an IPv6 address up to 65. */
export const tokenAddressesMax = 8;
const addressBytesMax = 255;
export const tokenPrefix = "weave-";
const textLengthMax = 2_048;
const signedFor = { admission: utf8Encode("weave invitation\0"), ejection: utf8Encode("weave node ejection\0") };

export function formatToken({ recoveryKey, range, ...others }: InvitationToken): string {
  const bytes = encodeAs(wire.Token, { ...others, ...range, recoveryKey: keyBytes(recoveryKey) });
  return tokenPrefix + base64urlnopad.encode(bytes);
}

/** Returns undefined if the text is not a valid token. */
export function parseToken(text: string): InvitationToken | undefined {
  const trimmed = text.trim();
  if (!trimmed.startsWith(tokenPrefix) || trimmed.length > textLengthMax) return undefined;
  const decoded = decodeSafely(utf8Encode(trimmed.slice(tokenPrefix.length)), (encoded) =>
    wire.Token.decode(base64urlnopad.decode(latin1Decode(encoded))),
  );
  if (!decoded.ok) return undefined;
  const { recoveryKey, secret, addresses, address, prefixLength, cluster } = decoded.value;
  if (recoveryKey.length !== 32 || ![0, tokenSecretBytes].includes(secret.length)) return undefined;
  if (addresses.length > tokenAddressesMax || !addresses.every((at) => at !== "" && isPrintable(at, addressBytesMax)))
    return undefined;
  const range = prefixLength === 0 ? undefined : { address, prefixLength };
  if (range && (prefixLength < 8 || prefixLength > 29 || networkOf(range) !== address)) return undefined;
  if (cluster !== "" && !isClusterName(cluster)) return undefined;
  const ofCluster = { ...(range && { range }), ...(cluster !== "" && { cluster }) };
  return { recoveryKey: peerKeyOf(recoveryKey), secret: plain(secret), addresses, ...ofCluster };
}

/** Derives the key pair of an invitation from its token's secret. */
export function invitationKeys(crypto: Crypto, secret: Uint8Array): Identity {
  return deriveIdentity(crypto, crypto.sha256(utf8Encode("weave invitation key\0"), secret));
}

export function signInvitation(
  crypto: Crypto,
  { recoveryKey, secret }: Pick<InvitationToken, "recoveryKey" | "secret">,
  host: PeerKey,
  ejects = false,
): Uint8Array {
  return crypto.sign(invitationKeys(crypto, secret).seed, signedBytes(recoveryKey, host, ejects));
}

export function isInvited(
  crypto: Crypto,
  recoveryKey: PeerKey,
  host: PeerKey,
  { invitation, signature, ejects = false }: Omit<AdmissionRequest, "peer" | "name">,
): boolean {
  return crypto.verify(keyBytes(invitation), signedBytes(recoveryKey, host, ejects), signature);
}

function signedBytes(recoveryKey: PeerKey, host: PeerKey, ejects: boolean): Uint8Array {
  return concatBytes(signedFor[ejects ? "ejection" : "admission"], keyBytes(recoveryKey), keyBytes(host));
}

/** Shortens an invitation's key for display. 12 hex digits are enough to distinguish invitations. */
export function shortId(invitation: PeerKey): string {
  return invitation.slice(0, 12);
}
