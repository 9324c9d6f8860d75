/** The addon's `Aead` (native/sessions/aead.h), for tests. */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";

export const aeadSuites = ["aes-256-gcm", "chacha20-poly1305"] as const;
export type AeadSuite = (typeof aeadSuites)[number];
export const tagBytes = 16;

/** Whether `./weave --install boringssl` has run in this clone. */
export const hasBoringSsl = existsSync(new URL("../../build/boringssl", import.meta.url));

export interface AeadAddon {
  /** Returns the name of the library. */
  setAead(keyHex: string, suite: AeadSuite): string;
  sealInPlace(nonce: Buffer, associated: Buffer, contentAndTag: Buffer): boolean;
  openInPlace(nonce: Buffer, associated: Buffer, contentAndTag: Buffer): boolean;
}

export function loadAead(path: string): AeadAddon {
  return createRequire(import.meta.url)(path) as AeadAddon;
}
