/**
 * The proof of the mesh's secret in a ClientHello. It travels as an ALPN protocol name, which proxies and SNI fronts
 * pass on.
 *
 * Node fixes the name before OpenSSL makes the key share, so the proof cannot be bound to the key share, and an
 * eavesdropper can copy it into a ClientHello of its own. Therefore this proof only permits the TLS handshake, and the
 * peer proves the secret again inside TLS (connections/secret-proof.ts).
 */
import { bytesEqual, fromHex, joinBytes, latin1Decode, secretsEqual, toHex, utf8Encode } from "../../base/bytes.ts";
import type { Crypto } from "../../crypto/crypto.ts";

/** A new nonce for each connection keeps an eavesdropper from seeing that two hosts are in one mesh. */
export const helloNonceBytes = 16;
const macBytes = 16;
const prefix = "weave/";
const prefixBytes = utf8Encode(prefix);

/** `absent`: the client is not a router. `wrong`: the client is a router with another password or recovery key. */
export type HelloVerdict = "right" | "wrong" | "absent";

/** Returns the ALPN protocol name, with one MAC per secret. A host has two secrets while the recovery key changes. */
export function helloProofOf(crypto: Crypto, secrets: readonly Uint8Array[], nonce: Uint8Array): string {
  return prefix + toHex(joinBytes([nonce, ...secrets.map((secret) => macOf(crypto, secret, nonce))]));
}

/** Verifies the proof in a ClientHello. Only the first name with our prefix is checked, which bounds the CPU cost. */
export function checkHelloProof(
  crypto: Crypto,
  secrets: readonly Uint8Array[],
  alpnNames: readonly Uint8Array[],
): HelloVerdict {
  const name = alpnNames.find((offered) => bytesEqual(offered.subarray(0, prefix.length), prefixBytes));
  if (!name) return "absent";
  const proof = fromHex(latin1Decode(name.subarray(prefix.length)));
  if (!proof) return "wrong";
  const nonce = proof.subarray(0, helloNonceBytes);
  const macs = proof.subarray(helloNonceBytes);
  const shown = [macs.subarray(0, macBytes), macs.subarray(macBytes)];
  const expected = secrets.map((secret) => macOf(crypto, secret, nonce));
  return expected.some((mac) => shown.some((shownMac) => secretsEqual(shownMac, mac))) ? "right" : "wrong";
}

function macOf(crypto: Crypto, secret: Uint8Array, nonce: Uint8Array): Uint8Array {
  return crypto.hkdf(secret, nonce, utf8Encode("weave control 1, proof in the ClientHello"), macBytes);
}
