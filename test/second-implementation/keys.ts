/** Identities and secrets: protocol-control.md, "Identity and password", and protocol-members.md, "Keys". */
import { createHash, createPrivateKey, createPublicKey, hkdfSync, type KeyObject, scryptSync, sign } from "node:crypto";
import { join } from "./encoding.ts";

export const sha256 = (...parts: readonly (Uint8Array | string)[]): Buffer =>
  createHash("sha256")
    .update(join(...parts))
    .digest();

export const hkdf = (key: Uint8Array, salt: Uint8Array | "", info: Uint8Array | string, bytes: number): Buffer =>
  Buffer.from(hkdfSync("sha512", key, salt, info, bytes));

export const rawPublicKeyOf = (privateKey: KeyObject): Buffer =>
  createPublicKey(privateKey).export({ format: "raw-public" });

export interface Host {
  readonly seed: Buffer;
  readonly privateKey: KeyObject;
  readonly publicKey: Buffer;
  sign(...parts: readonly (Uint8Array | string)[]): Buffer;
}

export function hostOf(seed: Buffer): Host {
  const privateKey = createPrivateKey({ key: seed, format: "raw-private", asymmetricKeyType: "ed25519" });
  return {
    seed,
    privateKey,
    publicKey: rawPublicKeyOf(privateKey),
    sign: (...parts) => sign(null, join(...parts), privateKey),
  };
}

export function idOf({ publicKey }: Host): Buffer {
  const id = sha256(publicKey).subarray(0, 6);
  id.writeUInt8((id.readUInt8(0) | 2) & ~1);
  return id;
}

export function stretched(password: string): Buffer {
  const cost = { N: 32_768, r: 8, p: 1, maxmem: 2 ** 26 };
  return scryptSync(password.normalize("NFKC"), "weave mesh password, version 1", 32, cost);
}

export const recoveryKeyOf = (password: string): Host => hostOf(sha256("weave password key\0", stretched(password)));

export const meshSecretOf = (recoveryKey: Host): Buffer => sha256("weave mesh secret\0", recoveryKey.publicKey);
