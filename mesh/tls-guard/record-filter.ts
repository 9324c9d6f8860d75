/**
 * Decides which TLS records of a peer OpenSSL gets until the mesh has authenticated that peer
 * (mesh/README.md#the-tls-guard).
 *
 * A limit on bytes is not enough: one certificate of a few hundred bytes can hold a key that takes OpenSSL very long to
 * decode. So the filter decrypts the handshake, and passes only the messages that a router sends. OpenSSL still checks
 * all that passes.
 */
import { concatBytes } from "../../base/bytes.ts";
import { isHostCertificateMessage } from "./certificate.ts";
import { splitVector } from "./client-hello.ts";
import { HandshakeKeys, recordHeaderBytes } from "./handshake-keys.ts";

export const recordLimits = {
  /** The most bytes up to the peer's Finished message. A router sends under 2,000, and a server name adds up to 262. */
  handshakeBytes: 2_560,
  /**
   * The most bytes until the peer is authenticated, including the TLS handshake.
   * The proof, the hello and a `close` have at most 8,192 bytes each.
   */
  bytes: 32_768,
  /** The most records until the peer is authenticated. Even a record of 27 bytes can make OpenSSL derive new keys. */
  records: 32,
} as const;

const noBytes: Uint8Array = new Uint8Array(0);
const contentTypes = { changeCipherSpec: 20, alert: 21, handshake: 22, encrypted: 23 } as const;
const messageTypes = {
  encryptedExtensions: 8,
  certificate: 11,
  certificateRequest: 13,
  certificateVerify: 15,
  finished: 20,
} as const;

/**
 * `hello`: the ClientHello or the ServerHello; `message` is the content of its record. `record`: any other record that
 * may pass. `more`: the next record is incomplete. After `refused` the caller must close the connection.
 */
export type Filtered =
  | { readonly kind: "hello"; readonly record: Uint8Array; readonly message: Uint8Array }
  | { readonly kind: "record"; readonly record: Uint8Array }
  | { readonly kind: "more" }
  | { readonly kind: "refused"; readonly reason: string };

export class RecordFilter {
  #phase: "hello" | "handshake" | "finished" = "hello";
  #unread: Uint8Array = noBytes;
  #bytes = 0;
  #records = 0;
  #keys: HandshakeKeys | undefined;

  /** Removes and returns the bytes that `next` has not returned. */
  takeUnread(): Uint8Array {
    const unread = this.#unread;
    this.#unread = noBytes;
    return unread;
  }

  push(bytes: Uint8Array): void {
    this.#unread = concatBytes(this.#unread, bytes);
  }

  /** Sets the peer's handshake traffic secret, which OpenSSL derives from the hello. Call it before the next `next`. */
  useSecret(trafficSecret: Uint8Array): void {
    this.#keys = new HandshakeKeys(trafficSecret);
  }

  next(): Filtered {
    const [contentType, , , lengthHigh, lengthLow] = this.#unread;
    if (contentType === undefined) return { kind: "more" };
    if (!this.#expects(contentType)) return refused(this.#records === 0 ? "it is not TLS" : "unexpected record");
    if (lengthHigh === undefined || lengthLow === undefined) return { kind: "more" };
    const length = recordHeaderBytes + 256 * lengthHigh + lengthLow;
    const bytesMax = this.#phase === "finished" ? recordLimits.bytes : recordLimits.handshakeBytes;
    if (this.#bytes + length > bytesMax) return refused(`the handshake has more than ${bytesMax} bytes`);
    if (this.#records === recordLimits.records)
      return refused(`the handshake has more than ${recordLimits.records} records`);
    if (this.#unread.length < length) return { kind: "more" };

    const record = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(length);
    this.#bytes += length;
    this.#records++;
    if (contentType === contentTypes.handshake) return this.#hello(record);
    const isEncryptedHandshake = this.#phase === "handshake" && contentType === contentTypes.encrypted;
    const problem = isEncryptedHandshake ? this.#inspect(record) : undefined;
    return problem === undefined ? { kind: "record", record } : refused(problem);
  }

  /**
   * Whether a record of this type is allowed in the current phase. A second hello is not:
   * routers support a single key exchange group, so they need no HelloRetryRequest.
   */
  #expects(contentType: number): boolean {
    switch (contentType) {
      case contentTypes.handshake:
        return this.#phase === "hello";
      case contentTypes.changeCipherSpec:
        return this.#phase === "handshake";
      case contentTypes.alert:
        return this.#phase !== "finished";
      case contentTypes.encrypted:
        return this.#phase !== "hello";
      default:
        return false;
    }
  }

  /**
   * Checks a record with a ClientHello or ServerHello. The hello must fill its record, or OpenSSL would read the rest
   * as further messages.
   */
  #hello(record: Uint8Array): Filtered {
    const message = record.subarray(recordHeaderBytes);
    if (splitVector(message.subarray(1), 3)?.rest.length !== 0)
      return refused("the hello does not fill exactly one record");
    this.#phase = "handshake";
    return { kind: "hello", record, message };
  }

  /**
   * Returns why an encrypted record of the handshake is refused. Each record must hold whole messages, without padding.
   */
  #inspect(record: Uint8Array): string | undefined {
    const plaintext = this.#keys?.open(record);
    if (!plaintext) return "cannot decrypt a record";
    const contentType = plaintext.at(-1);
    if (contentType === contentTypes.alert) return undefined;
    if (contentType !== contentTypes.handshake) return "unexpected record";
    let messages = plaintext.subarray(0, -1);
    while (messages.length > 0) {
      const messageType = messages[0];
      const message = splitVector(messages.subarray(1), 3);
      if (!message) return "a message extends past the end of its record";
      // This also refuses a compressed certificate, which has a message type of its own.
      if (this.#phase === "finished" || !Object.values(messageTypes).some((known) => known === messageType))
        return `unexpected message type ${messageType}`;
      if (messageType === messageTypes.certificate && !isHostCertificateMessage(message.content))
        return "the certificate is not a router certificate";
      if (messageType === messageTypes.finished) this.#phase = "finished";
      messages = message.rest;
    }
    return undefined;
  }
}

function refused(reason: string): Filtered {
  return { kind: "refused", reason };
}
