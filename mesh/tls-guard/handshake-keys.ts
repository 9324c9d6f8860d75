/**
 * Decrypts a peer's handshake records (RFC 8446, sections 5.2 and 7.3), so that record-filter.ts sees them before
 * OpenSSL does.
 */
import { createDecipheriv, createHmac } from "node:crypto";

/** The only cipher suite of control connections. */
export const cipherSuite = "TLS_AES_256_GCM_SHA384";

export const recordHeaderBytes = 5;
const tagBytes = 16;

export class HandshakeKeys {
  readonly #key: Buffer;
  readonly #iv: Buffer;
  #sequenceNumber = 0;

  /** Derives the record key and IV from the peer's handshake traffic secret. */
  constructor(trafficSecret: Uint8Array) {
    this.#key = expandLabel(trafficSecret, "key", 32);
    this.#iv = expandLabel(trafficSecret, "iv", 12);
  }

  /**
   * Returns the plaintext of the peer's next record, which ends with its content type. Returns undefined if the record
   * is forged.
   */
  open(record: Uint8Array): Uint8Array | undefined {
    if (record.length < recordHeaderBytes + tagBytes) return undefined;
    const nonce = Buffer.from(this.#iv);
    nonce.writeInt32BE(nonce.readInt32BE(8) ^ this.#sequenceNumber++, 8);
    const decipher = createDecipheriv("aes-256-gcm", this.#key, nonce);
    decipher.setAAD(record.subarray(0, recordHeaderBytes)).setAuthTag(record.subarray(-tagBytes));
    try {
      return Buffer.concat([decipher.update(record.subarray(recordHeaderBytes, -tagBytes)), decipher.final()]);
    } catch {
      return undefined; // the tag is wrong
    }
  }
}

/** HKDF-Expand-Label with an empty context, for at most 48 bytes. Node's `hkdf` cannot skip the extraction. */
function expandLabel(secret: Uint8Array, label: string, length: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.concat([Buffer.of(0, length, name.length), name, Buffer.of(0)]);
  return createHmac("sha384", secret).update(info).update(Buffer.of(1)).digest().subarray(0, length);
}
