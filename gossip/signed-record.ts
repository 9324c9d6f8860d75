/**
 * One signed record on the wire and on disk. Every kind of record has this form; only `content` differs.
 *
 *   64 bytes   Ed25519 signature over "weave ", the kind's name, a zero byte, the kind's context, and the rest
 *   32         the author's public key
 *   4, 6       epoch and version, big-endian: the greater pair is the newer record
 *   the rest   content, encoded by the kind
 *
 * Every host stores and forwards the bytes as they were signed. Several records in one payload each have their length
 * in front, 4 bytes big-endian.
 */
import { concatBytes, plain, toHex, utf8Encode } from "../base/bytes.ts";
import { type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";

/** The maximum size of a record's content. It leaves room for the record's header in one gossip payload. */
export const contentBytesMax = 196_608;
/** A payload may exceed this size by one record. */
const payloadBytesSoftMax = 32_768;
/** The highest version that the 6 bytes in a record's header can hold. */
export const versionMax: number = 2 ** 48 - 1;

const signatureLength = 64;
const keyLength = 32;
const epochLength = 4;
const versionLength = 6;
const epochStart = signatureLength + keyLength;
const versionStart = epochStart + epochLength;
const contentStart = versionStart + versionLength;
/** Size of the header in front of a record's content. */
export const envelopeBytes: number = contentStart;
/** Bytes of the hash that identifies a record. */
const idLength = 16;

/** The scope of a signature: it is valid only for this kind and this context. */
export interface SignatureDomain {
  readonly kind: string;
  /** Further signed bytes, for example the id of a mesh. Their length is the same for all records of a kind. */
  readonly context: Uint8Array;
}

export interface Envelope {
  readonly author: PeerKey;
  readonly epoch: number;
  readonly version: number;
  readonly content: Uint8Array;
  /** The whole record, as it was signed. */
  readonly bytes: Uint8Array;
  /** The first 16 bytes of the SHA-256 of `bytes`, in hex. */
  readonly id: string;
}

export function signRecord(
  crypto: Crypto,
  { seed, publicKey }: Pick<Identity, "seed" | "publicKey">,
  domain: SignatureDomain,
  fields: Pick<Envelope, "epoch" | "version" | "content">,
): Envelope {
  const bytes = joinRecord(new Uint8Array(signatureLength), publicKey, fields);
  bytes.set(crypto.sign(seed, concatBytes(prefixOf(domain), bytes.subarray(signatureLength))));
  return { ...fields, author: peerKeyOf(publicKey), bytes, id: recordId(crypto, bytes) };
}

/** The bytes of a record from its parts. The signature is not checked. */
export function joinRecord(
  signature: Uint8Array,
  publicKey: Uint8Array,
  { epoch, version, content }: Pick<Envelope, "epoch" | "version" | "content">,
): Uint8Array {
  const order = new DataView(new ArrayBuffer(epochLength + versionLength));
  order.setUint32(0, epoch);
  order.setUint16(epochLength, Math.floor(version / 2 ** 32));
  order.setUint32(epochLength + 2, version % 2 ** 32);
  return concatBytes(signature, publicKey, new Uint8Array(order.buffer), content);
}

/** Parses a record's header. Returns undefined if the record is too short or too long. `isSigned` verifies it. */
export function openRecord(crypto: Crypto, received: Uint8Array): Envelope | undefined {
  if (received.length < contentStart || received.length > contentStart + contentBytesMax) return undefined;
  const bytes = plain(received);
  const view = new DataView(bytes.buffer);
  return {
    author: authorOf(bytes),
    epoch: view.getUint32(epochStart),
    version: view.getUint16(versionStart) * 2 ** 32 + view.getUint32(versionStart + 2),
    content: bytes.subarray(contentStart),
    bytes,
    id: recordId(crypto, bytes),
  };
}

/** Whether the record has a valid signature of its author for `domain`. */
export function isSigned(crypto: Crypto, domain: SignatureDomain, { bytes }: Pick<Envelope, "bytes">): boolean {
  const publicKey = bytes.subarray(signatureLength, epochStart);
  const message = concatBytes(prefixOf(domain), bytes.subarray(signatureLength));
  return crypto.verify(publicKey, message, bytes.subarray(0, signatureLength));
}

export function recordId(crypto: Crypto, bytes: Uint8Array): string {
  return toHex(crypto.sha256(bytes).subarray(0, idLength));
}

/** Reads the author without decoding or verifying the record. */
export function authorOf(bytes: Uint8Array): PeerKey {
  return peerKeyOf(bytes.subarray(signatureLength, epochStart));
}

/** Returns the 10 bytes of a record's epoch and version. Compared bytewise, the greater value is the newer record. */
export function orderBytes(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(epochStart, contentStart);
}

/** Returns a positive number if `a` is newer than `b`, and zero if both have the same epoch and version. */
export function compareAge(a: Pick<Envelope, "epoch" | "version">, b: Pick<Envelope, "epoch" | "version">): number {
  return a.epoch - b.epoch || a.version - b.version;
}

export function encodeRecords(records: readonly Pick<Envelope, "bytes">[]): Uint8Array {
  const payload = new Uint8Array(records.reduce((sum, { bytes }) => sum + 4 + bytes.length, 0));
  const view = new DataView(payload.buffer);
  let at = 0;
  for (const { bytes } of records) {
    view.setUint32(at, bytes.length);
    payload.set(bytes, at + 4);
    at += 4 + bytes.length;
  }
  return payload;
}

/** Packs the records into as few payloads as possible. */
export function* payloadsOf(records: Iterable<Envelope>): Generator<Uint8Array> {
  let open: Envelope[] = [];
  let bytes = 0;
  for (const record of records) {
    open.push(record);
    bytes += record.bytes.length;
    if (bytes < payloadBytesSoftMax) continue;
    yield encodeRecords(open);
    open = [];
    bytes = 0;
  }
  if (open.length > 0) yield encodeRecords(open);
}

/** Splits a payload into the bytes of its records. Returns undefined if a length prefix is invalid. */
export function decodeRecords(payload: Uint8Array): readonly Uint8Array[] | undefined {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  const records: Uint8Array[] = [];
  for (let at = 0; at < payload.length;) {
    if (at + 4 > payload.length) return undefined;
    const length = view.getUint32(at);
    const end = at + 4 + length;
    if (length < contentStart || end > payload.length) return undefined;
    records.push(payload.subarray(at + 4, end));
    at = end;
  }
  return records;
}

function prefixOf({ kind, context }: SignatureDomain): Uint8Array {
  return concatBytes(utf8Encode(`weave ${kind}\0`), context);
}
