/**
 * Joining a mesh with a password: the mesh's recovery key is derived from the password. So each host that has the
 * password signs its own admission, and can make itself an admin.
 */
import { utf8Encode } from "../../base/bytes.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";

/**
 * The minimum length of a password. It must resist offline guessing, which any host that answers a handshake can try.
 * 22 random characters of base64 have 132 bits.
 */
export const passwordLengthMin = 22;

/** Derives the mesh's recovery key from `stretched`, the 32 bytes that `stretchPassword` returns. */
export function passwordKeyOf(crypto: Crypto, stretched: Uint8Array): Identity {
  return deriveIdentity(crypto, crypto.sha256(utf8Encode("weave password key\0"), stretched));
}

/** Returns the recovery key of a mesh that was launched with `--open`. It is a constant that every host knows. */
export function openKeyOf(crypto: Crypto): Identity {
  return passwordKeyOf(crypto, new Uint8Array(32));
}
