/**
 * The cryptographic functions that the other modules use. All are synchronous, and all except `encapsulate` are
 * deterministic. `primitives.ts` is the real implementation; `testing/stand-in.ts` is a fast one for large simulations.
 */

export interface Crypto {
  /** Returns the SHA-256 hash (32 bytes) of the concatenated parts. */
  sha256(...parts: readonly Uint8Array[]): Uint8Array;
  /** Returns the SHA-512 hash (64 bytes) of the concatenated parts. */
  sha512(...parts: readonly Uint8Array[]): Uint8Array;
  /** Derives `length` bytes with HKDF-SHA-512 (RFC 5869). */
  hkdf(key: Uint8Array, salt: Uint8Array, info: Uint8Array, length: number): Uint8Array;

  /** Returns the Ed25519 public key (RFC 8032) of a 32-byte seed. */
  signingPublicKey(seed: Uint8Array): Uint8Array;
  sign(seed: Uint8Array, message: Uint8Array): Uint8Array;
  verify(publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean;

  /** Returns the X25519 public key (RFC 7748) of a 32-byte secret. */
  x25519PublicKey(secret: Uint8Array): Uint8Array;
  /** Returns the X25519 shared secret, or undefined if `publicKey` is invalid or a low-order point. */
  x25519(secret: Uint8Array, publicKey: Uint8Array): Uint8Array | undefined;

  /**
   * Encrypts and authenticates with NaCl's box. The keys are X25519 keys of 32 bytes, and the nonce has 24 bytes.
   * The result is `boxOverheadBytes` longer than the plaintext.
   */
  box(plaintext: Uint8Array, nonce: Uint8Array, publicKey: Uint8Array, secret: Uint8Array): Uint8Array;
  /** Decrypts the result of `box`. Returns undefined if it was sealed with another key or nonce, or was altered. */
  openBox(sealed: Uint8Array, nonce: Uint8Array, publicKey: Uint8Array, secret: Uint8Array): Uint8Array | undefined;

  /** Derives an ML-KEM-768 key pair (FIPS 203) from a 64-byte seed (d || z). */
  kemKeyPair(seed: Uint8Array): KemKeyPair;
  /**
   * Creates a random 32-byte secret, and the ML-KEM ciphertext from which the owner of `publicKey` recovers it.
   * Returns undefined if the key is invalid. This function draws its own randomness.
   */
  encapsulate(publicKey: Uint8Array): { readonly secret: Uint8Array; readonly ciphertext: Uint8Array } | undefined;
}

export const boxOverheadBytes = 16;

/** The sizes of an ML-KEM-768 public key and ciphertext (FIPS 203). */
export const kemPublicKeyBytes = 1_184;
export const kemCiphertextBytes = 1_088;

export interface KemKeyPair {
  /** The encapsulation key, `kemPublicKeyBytes` long. */
  readonly publicKey: Uint8Array;
  /**
   * Returns the secret in a ciphertext. An altered ciphertext yields a different secret instead of an error.
   * Returns undefined if the ciphertext has the wrong length.
   */
  decapsulate(ciphertext: Uint8Array): Uint8Array | undefined;
}

/** The session keys that a finished handshake gives a host: one of 32 bytes for each direction. */
export interface DirectionalKeys {
  readonly send: Uint8Array;
  readonly receive: Uint8Array;
}
