/**
 * The cryptographic functions that the other modules use, synchronous and, but for `encapsulate`, deterministic. `primitives.ts` is the real implementation;
 * `testing/stand-in.ts` is a fast one for large simulations.
 */

export interface Crypto {
  /** SHA-256 of the concatenation: 32 bytes. */
  sha256(...parts: readonly Uint8Array[]): Uint8Array;
  /** SHA-512 of the concatenation: 64 bytes. */
  sha512(...parts: readonly Uint8Array[]): Uint8Array;
  /** HKDF-SHA-512 (RFC 5869). */
  hkdf(key: Uint8Array, salt: Uint8Array, info: Uint8Array, length: number): Uint8Array;

  /** Ed25519 (RFC 8032) from a 32-byte seed. */
  signingPublicKey(seed: Uint8Array): Uint8Array;
  sign(seed: Uint8Array, message: Uint8Array): Uint8Array;
  verify(publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean;

  /** X25519 (RFC 7748). `undefined` for a low-order point. */
  x25519PublicKey(secret: Uint8Array): Uint8Array;
  x25519(secret: Uint8Array, publicKey: Uint8Array): Uint8Array | undefined;

  /** NaCl box between two X25519 keys of 32 bytes, with a nonce of 24: `boxOverheadBytes` longer than the plaintext. */
  box(plaintext: Uint8Array, nonce: Uint8Array, publicKey: Uint8Array, secret: Uint8Array): Uint8Array;
  /** `undefined`: it was sealed for another key or nonce, or was changed. */
  openBox(sealed: Uint8Array, nonce: Uint8Array, publicKey: Uint8Array, secret: Uint8Array): Uint8Array | undefined;

  /** ML-KEM-768 (FIPS 203) from a 64-byte seed (d || z). */
  kemKeyPair(seed: Uint8Array): KemKeyPair;
  /** A new secret (32 bytes) for the owner of the key; `undefined` for an invalid key. Draws its own randomness. */
  encapsulate(publicKey: Uint8Array): { readonly secret: Uint8Array; readonly ciphertext: Uint8Array } | undefined;
}

export const boxOverheadBytes = 16;

/** Sizes of ML-KEM-768. */
export const kemPublicKeyBytes = 1_184;
export const kemCiphertextBytes = 1_088;

export interface KemKeyPair {
  /** `kemPublicKeyBytes`. */
  readonly publicKey: Uint8Array;
  /** The secret in a ciphertext, and another one if it was altered; `undefined` for a wrong length. */
  decapsulate(ciphertext: Uint8Array): Uint8Array | undefined;
}

/** The keys that a finished handshake gives each side, by direction. 32 bytes each. */
export interface DirectionalKeys {
  readonly send: Uint8Array;
  readonly receive: Uint8Array;
}
