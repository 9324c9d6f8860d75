/**
 * The real `Crypto`: Ed25519, X25519, ML-KEM, HKDF, SHA and scrypt by node:crypto, and the cipher of box by tweetnacl.
 * Signing keys are converted to key objects once and cached, because building a key object costs as much as using it.
 * Costs on one core: signature 0.05 ms, verification 0.1 ms, X25519 0.1 ms, ML-KEM 0.3 ms for both sides.
 */

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  decapsulate,
  diffieHellman,
  encapsulate,
  hkdfSync,
  type KeyObject,
  randomBytes,
  scryptSync,
  sign,
  verify,
} from "node:crypto";
import { openSync, readSync } from "node:fs";
import nacl from "tweetnacl";
import { assert } from "../base/assert.ts";
import { toHex, utf8Encode } from "../base/bytes.ts";
import { setLatest } from "../base/maps.ts";
import type { Random } from "../base/random.ts";
import { type Crypto, kemCiphertextBytes } from "./crypto.ts";

export const realCrypto: Crypto = {
  sha256: (...parts) => digest("sha256", parts),
  sha512: (...parts) => digest("sha512", parts),
  hkdf: (key, salt, info, length) => new Uint8Array(hkdfSync("sha512", key, salt, info, length)),

  signingPublicKey: (seed) => rawPublicKey(privateKey("ed25519", seed)),
  sign: (seed, message) => new Uint8Array(sign(null, message, privateKey("ed25519", seed))),
  verify(key, message, signature) {
    if (key.length !== 32 || signature.length !== 64) return false;
    const object = publicKey("ed25519", key);
    return object !== undefined && verify(null, message, object, signature);
  },

  x25519PublicKey: (secret) => rawPublicKey(freshPrivateKey("x25519", secret)),
  x25519,

  box: (plaintext, nonce, key, secret) => nacl.box.after(plaintext, nonce, boxKey(secret, key)),
  openBox: (sealed, nonce, key, secret) => nacl.box.open.after(sealed, nonce, boxKey(secret, key)) ?? undefined,

  kemKeyPair(seed) {
    const key = createPrivateKey({ key: Buffer.from(seed), format: "raw-seed", asymmetricKeyType: kem });
    return {
      publicKey: rawPublicKey(key),
      decapsulate: (ciphertext) =>
        ciphertext.length === kemCiphertextBytes ? new Uint8Array(decapsulate(key, ciphertext)) : undefined,
    };
  },
  encapsulate(publicKey) {
    const key = freshPublicKey(kem, publicKey);
    if (key === undefined) return undefined;
    const { sharedKey, ciphertext } = encapsulate(key);
    return { secret: new Uint8Array(sharedKey), ciphertext: new Uint8Array(ciphertext) };
  },
};

function x25519(secret: Uint8Array, key: Uint8Array): Uint8Array | undefined {
  const object = freshPublicKey("x25519", key);
  if (object === undefined) return undefined;
  try {
    return new Uint8Array(diffieHellman({ privateKey: freshPrivateKey("x25519", secret), publicKey: object }));
  } catch {
    return undefined; // a low-order point: OpenSSL refuses the all-zero result
  }
}

/** tweetnacl exports this function, but its type declarations omit it. */
const { lowlevel } = nacl as unknown as {
  lowlevel: {
    crypto_core_hsalsa20(output: Uint8Array, input: Uint8Array, key: Uint8Array, constant: Uint8Array): void;
  };
};

/**
 * Derives the symmetric key of a box, as NaCl's `crypto_box_beforenm` does. tweetnacl's own X25519 is written in
 * JavaScript, and takes milliseconds.
 */
function boxKey(secret: Uint8Array, key: Uint8Array): Uint8Array {
  assert(key.length === nacl.box.publicKeyLength, "the public key of a box has 32 bytes");
  // NaCl accepts a low-order point, whose shared secret is zero. That exposes only the box of the host that chose it.
  const shared = x25519(secret, key) ?? new Uint8Array(32);
  const derived = new Uint8Array(nacl.box.sharedKeyLength);
  lowlevel.crypto_core_hsalsa20(derived, new Uint8Array(16), shared, utf8Encode("expand 32-byte k"));
  return derived;
}

export const systemRandom: Random = {
  bytes: (length) => new Uint8Array(kernelRandomBytes(length)),
  uint32: () => kernelRandomBytes(4).readUInt32LE(0),
};

let urandom: number | undefined;

/**
 * Returns bytes of /dev/urandom, XORed with bytes of OpenSSL's generator. OpenSSL's generator alone is not enough: its
 * state is in this process, so it repeats its output after a memory snapshot is restored. The kernel reseeds its own
 * generator then, if the hypervisor reports the restore. OpenSSL's bytes are mixed in because OpenSSL waits for the
 * kernel's first seed at boot, and /dev/urandom does not.
 */
function kernelRandomBytes(length: number): Buffer {
  const bytes = randomBytes(length);
  const fresh = Buffer.alloc(length);
  urandom ??= openSync("/dev/urandom", "r");
  for (let filled = 0; filled < length;) {
    const count = readSync(urandom, fresh, filled, length - filled, null);
    assert(count > 0, "/dev/urandom is the kernel's device");
    filled += count;
  }
  for (const [at, byte] of fresh.entries()) bytes[at] = (bytes[at] as number) ^ byte;
  return bytes;
}

/**
 * Stretches a password to the 32 bytes that every handshake uses: scrypt (RFC 7914), N = 2^15, r = 8, p = 1, about
 * 80 ms and 32 MiB, once at launch. Text is normalized (NFKC), so that a password typed on two systems gives the same
 * bytes.
 */
export function stretchPassword(password: string): Uint8Array {
  return new Uint8Array(
    scryptSync(password.normalize("NFKC"), "weave mesh password, version 1", 32, {
      N: 2 ** 15,
      r: 8,
      p: 1,
      maxmem: 64 * 1024 * 1024,
    }),
  );
}

const kem = "ml-kem-768";

type Curve = "ed25519" | "x25519";

/** The size of the cache of key objects. The oldest entry is evicted, so other hosts cannot make the cache grow. */
const keyObjectsMax = 4096;
const keyObjects = new Map<string, KeyObject>();

function privateKey(curve: Curve, secret: Uint8Array): KeyObject {
  return kept(`secret ${curve} ${toHex(secret)}`, () => freshPrivateKey(curve, secret)) as KeyObject;
}

function publicKey(curve: Curve, key: Uint8Array): KeyObject | undefined {
  return kept(`public ${curve} ${toHex(key)}`, () => freshPublicKey(curve, key));
}

function kept(name: string, make: () => KeyObject | undefined): KeyObject | undefined {
  const found = keyObjects.get(name);
  if (found !== undefined) return found;
  const made = make();
  if (made !== undefined) setLatest(keyObjects, name, made, keyObjectsMax);
  return made;
}

function freshPrivateKey(curve: Curve, secret: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.from(secret), format: "raw-private", asymmetricKeyType: curve });
}

/** Builds a key object without the cache. Returns undefined if the key has the wrong length or is invalid. */
function freshPublicKey(type: Curve | typeof kem, key: Uint8Array): KeyObject | undefined {
  try {
    return createPublicKey({ key: Buffer.from(key), format: "raw-public", asymmetricKeyType: type });
  } catch {
    return undefined;
  }
}

function rawPublicKey(secret: KeyObject): Uint8Array {
  return new Uint8Array(createPublicKey(secret).export({ format: "raw-public" }));
}

function digest(algorithm: "sha256" | "sha512", parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash(algorithm);
  for (const part of parts) hash.update(part);
  return new Uint8Array(hash.digest());
}
