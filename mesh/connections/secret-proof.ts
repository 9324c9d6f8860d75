/**
 * Proves that an end of a control connection has the mesh's secret. The proof depends on the TLS exporter and on the
 * sender's role, so it is useless on another connection, and the receiver cannot reflect it as its own proof.
 */
import { utf8Encode } from "../../base/bytes.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { secretProofBytes } from "../wire.ts";

export type HandshakeRole = "dialer" | "listener";

export function secretProofOf(
  crypto: Crypto,
  secret: Uint8Array,
  exporter: Uint8Array,
  role: HandshakeRole,
): Uint8Array {
  return crypto.hkdf(secret, exporter, utf8Encode(`weave control 1, proof of the ${role}`), secretProofBytes);
}
