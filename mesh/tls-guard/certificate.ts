/**
 * The certificate of a host: self-signed, X.509 version 1. Only the key and the signature differ between hosts. So a
 * certificate tells nothing else about its host, and a peer's certificate can be checked by a comparison, without a
 * parser.
 */
import { bytesEqual, concatBytes, joinBytes, utf8Encode } from "../../base/bytes.ts";
import type { Crypto } from "../../crypto/crypto.ts";

const keyBytes = 32;
const signatureBytes = 64;

const tags = {
  integer: 0x02,
  bits: 0x03,
  objectId: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

const ed25519 = sequence(der(tags.objectId, Uint8Array.of(43, 101, 112)));

/** Returns the host's certificate in DER encoding. `identitySeed` is the 32-byte private seed of the host's key. */
export function certificateOf(crypto: Crypto, identitySeed: Uint8Array): Uint8Array {
  const body = bodyWith(crypto.signingPublicKey(identitySeed));
  return sequence(body, ed25519, bitString(crypto.sign(identitySeed, body)));
}

/**
 * Whether the content of a TLS Certificate message (RFC 8446, section 4.4.2) is one host's certificate and nothing
 * else. The key and the signature may have any value: the message CertificateVerify proves the key.
 */
export function isHostCertificateMessage(content: Uint8Array): boolean {
  const noExtensions = Uint8Array.of(0, 0);
  const signatureEnd = content.length - noExtensions.length;
  const signature = content.subarray(signatureEnd - signatureBytes, signatureEnd);
  const keyEnd = signatureEnd - bitString(signature).length - ed25519.length;
  const key = content.subarray(keyEnd - keyBytes, keyEnd);
  if (key.length !== keyBytes || signature.length !== signatureBytes) return false;
  const certificate = sequence(bodyWith(key), ed25519, bitString(signature));
  const entry = concatBytes(Uint8Array.of(0, 0, certificate.length), certificate, noExtensions);
  const noContext = Uint8Array.of(0);
  return bytesEqual(content, concatBytes(noContext, Uint8Array.of(0, 0, entry.length), entry));
}

/** Encodes the signed part of the certificate (TBSCertificate), which ends with the public key. */
function bodyWith(publicKey: Uint8Array): Uint8Array {
  const commonName = der(tags.objectId, Uint8Array.of(85, 4, 3));
  const name = sequence(der(tags.set, sequence(commonName, der(tags.utf8, utf8Encode("weave")))));
  const validity = sequence(
    der(tags.utcTime, utf8Encode("700101000000Z")),
    der(tags.generalizedTime, utf8Encode("99991231235959Z")),
  );
  const serialNumber = der(tags.integer, Uint8Array.of(1));
  return sequence(serialNumber, ed25519, name, validity, name, sequence(ed25519, bitString(publicKey)));
}

function sequence(...parts: readonly Uint8Array[]): Uint8Array {
  return der(tags.sequence, joinBytes(parts));
}

function bitString(bytes: Uint8Array): Uint8Array {
  return der(tags.bits, Uint8Array.of(0), bytes);
}

/** Encodes a DER value whose content is shorter than 256 bytes. */
function der(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = joinBytes(parts);
  const length = content.length < 128 ? [content.length] : [0x81, content.length];
  return concatBytes(Uint8Array.from([tag, ...length]), content);
}
