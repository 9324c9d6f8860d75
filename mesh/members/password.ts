/**
 * A password as a way into a mesh: the mesh's recovery key follows from it. So each host that has the password signs its own
 * admission, and can make itself an admin.
 */
import { utf8Encode } from "../../base/bytes.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { type Identity, identityOf } from "../../crypto/identity.ts";

/** A host that answers a handshake can test guesses offline. 22 random characters of base64 have 132 bits. */
export const passwordLengthMin = 22;

/** `stretched`: the 32 bytes of `stretchPassword`. */
export function passwordKeyOf(crypto: Crypto, stretched: Uint8Array): Identity {
  return identityOf(crypto, crypto.sha256(utf8Encode("weave password key\0"), stretched));
}

/** The key of `--open`, which every host knows. */
export function openKeyOf(crypto: Crypto): Identity {
  return passwordKeyOf(crypto, new Uint8Array(32));
}
