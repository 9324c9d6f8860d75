/**
 * The handshake's frames, decoded and bounded. Decoding never throws: it returns a Result.
 *
 *   HandshakeFrame   exactly one of hello | proof | refusal; at most `handshakeFrameBytesMax`
 *   Hello            offer (an encoded Offer, kept as received because the keys depend on its bytes), 1 to `secretsMax` shares
 *                    (32 bytes each), kem (1184 bytes from the dialer, 1088 from the listener)
 *   Proof            sealed, 1 to `secretsMax` times; public key (32), signature (64), the mesh's payload (at most
 *                    `payloadBytesMax`)
 *   Refusal          code and message, not authenticated, for display only
 *
 * Unknown fields are ignored.
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { weave_crypto as wire } from "../base/generated/crypto.js";
import { printable } from "../base/printable.ts";
import { type RefusalCode, refusalCodeOf } from "./refusal.ts";

/** Room for the largest proof, sealed for `secretsMax` secrets. */
export const handshakeFrameBytesMax = 8192;
/** Secrets that a listener accepts. */
export const secretsMax = 2;
/** The mesh's payload in a proof. */
export const payloadBytesMax = 2048;
/** Bytes. */
const refusalMessageMax = 256;

const roleNumber = { dialer: 1, listener: 2 } as const;
export type Role = keyof typeof roleNumber;

/** The unencrypted part of a hello. */
export interface Offer {
  readonly role: Role;
  readonly versionMin: number;
  readonly versionMax: number;
  readonly passwordRequired: boolean;
  /** The six bytes of the host id. */
  readonly id: Uint8Array;
  /** 16 bytes, or none. */
  readonly meshId: Uint8Array;
  /** 16 random bytes. */
  readonly nonce: Uint8Array;
}

export interface Proof {
  readonly publicKey: Uint8Array;
  readonly signature: Uint8Array;
  readonly payload: Uint8Array;
}

export interface Hello {
  /** An encoded `Offer`. */
  readonly offer: Uint8Array;
  /** CPace, 32 bytes each. */
  readonly shares: readonly Uint8Array[];
  /** ML-KEM-768: the dialer's public key, or the listener's ciphertext. */
  readonly kem: Uint8Array;
}

export type HandshakeFrame =
  | ({ readonly kind: "hello" } & Hello)
  | { readonly kind: "proof"; readonly sealed: readonly Uint8Array[] }
  | { readonly kind: "refusal"; readonly code: RefusalCode; readonly message: string };

export function encodeFrame(frame: HandshakeFrame): Uint8Array {
  if (frame.kind === "hello") {
    const { offer, shares, kem } = frame;
    return finish(wire.HandshakeFrame.encode({ hello: { offer, share: [...shares], kem } }));
  }
  if (frame.kind === "proof") return finish(wire.HandshakeFrame.encode({ proof: [...frame.sealed] }));
  return finish(
    wire.HandshakeFrame.encode({ refusal: { code: frame.code, message: printable(frame.message, refusalMessageMax) } }),
  );
}

export function decodeFrame(bytes: Uint8Array): Result<HandshakeFrame> {
  if (bytes.length > handshakeFrameBytesMax) return failed("frame too long");
  const decoded = decodeSafely(bytes, (input) => wire.HandshakeFrame.decode(input), undecodable);
  if (!decoded.ok) return decoded;
  const { hello, proof, refusal } = decoded.value;
  if (refusal) {
    return ok({
      kind: "refusal",
      code: refusalCodeOf(refusal.code ?? ""),
      message: printable(refusal.message ?? "", refusalMessageMax),
    });
  }
  if (proof.length > secretsMax) return failed("too many proofs");
  if (proof.length > 0) return ok({ kind: "proof", sealed: proof.map(plain) });
  if (!hello) return failed("a frame that is neither hello, proof nor refusal");
  const { offer, share, kem } = hello;
  if (!offer || !share || !kem) return failed("a hello with a part missing");
  if (share.length === 0 || share.length > secretsMax || share.some((one) => one.length !== 32))
    return failed("a hello without valid shares");
  return ok({ kind: "hello", offer: plain(offer), shares: share.map(plain), kem: plain(kem) });
}

export function encodeOffer(offer: Offer): Uint8Array {
  return finish(wire.Offer.encode({ ...offer, protocol: "weave", role: roleNumber[offer.role] }));
}

export function decodeOffer(bytes: Uint8Array): Result<Offer> {
  const decoded = decodeSafely(bytes, (input) => wire.Offer.decode(input), undecodable);
  if (!decoded.ok) return decoded;
  const offer = decoded.value;
  if (offer.protocol !== "weave") return failed("another protocol");
  if (offer.role !== roleNumber.dialer && offer.role !== roleNumber.listener) return failed("an unknown role");
  if (offer.versionMin === 0 || offer.versionMin > offer.versionMax) return failed("an empty range of versions");
  if (offer.id.length !== 6) return failed("an id that is not six bytes");
  if (offer.meshId.length !== 0 && offer.meshId.length !== 16) return failed("a mesh id that is not 16 bytes");
  if (offer.nonce.length !== 16) return failed("a nonce that is not 16 bytes");
  return ok({
    role: offer.role === roleNumber.dialer ? "dialer" : "listener",
    versionMin: offer.versionMin,
    versionMax: offer.versionMax,
    passwordRequired: offer.passwordRequired,
    id: plain(offer.id),
    meshId: plain(offer.meshId),
    nonce: plain(offer.nonce),
  });
}

export function encodeProof(proof: Proof): Uint8Array {
  return finish(wire.Proof.encode(proof));
}

export function decodeProof(bytes: Uint8Array): Result<Proof> {
  const decoded = decodeSafely(bytes, (input) => wire.Proof.decode(input), undecodable);
  if (!decoded.ok) return decoded;
  const { publicKey, signature, payload } = decoded.value;
  if (publicKey.length !== 32 || signature.length !== 64) return failed("a proof without key or signature");
  if (payload.length > payloadBytesMax) return failed("a payload that is too long");
  return ok({ publicKey: plain(publicKey), signature: plain(signature), payload: plain(payload) });
}

const undecodable = "undecodable bytes";

function finish(writer: { finish(): Uint8Array }): Uint8Array {
  return plain(writer.finish());
}
