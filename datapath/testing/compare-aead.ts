/**
 * `node compare-aead.ts ADDON`: compares the addon's ciphers with Node's OpenSSL for every length of a datagram, and prints the name
 * of the addon's library. It is a program, so that tests can run it with fewer processor features or in an emulator.
 */
import assert from "node:assert";
import { createCipheriv, createHash } from "node:crypto";
import { type AeadSuite, aeadSuites, loadAead, tagBytes } from "./aead.ts";

const addon = loadAead(process.argv[2] ?? "");
/** The largest datagram has 9,216 bytes. The last lengths cross 16 bits. */
const lengths = [...Array.from({ length: 9_300 }, (_, length) => length), 65_535, 65_536, 65_537];
const noise = createHash("shake128", { outputLength: 140_000 }).update("weave").digest();
const key = noise.subarray(0, 32);

let library = "";
for (const suite of aeadSuites) {
  library = addon.setAead(key.toString("hex"), suite);
  for (const length of lengths) compare(suite, length);
}
process.stdout.write(`${library}\n`);

function compare(suite: AeadSuite, length: number): void {
  const what = `${suite}, ${length} bytes`;
  const nonce = noise.subarray(length, length + 12);
  const header = noise.subarray(length + 12, length + 28);
  // 67 is prime, so each alignment meets each length of the last block.
  const offset = length % 67;
  const before = noise.subarray(length, length + offset + length + tagBytes + 64);
  const plain = before.subarray(offset, offset + length);
  // The two suites have types of their own, with the same calls.
  const cipher = createCipheriv(suite as "aes-256-gcm", key, nonce, { authTagLength: tagBytes }).setAAD(header);
  const sealed = Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]);

  const memory = Buffer.from(before);
  const datagram = memory.subarray(offset, offset + sealed.length);
  const content = datagram.subarray(0, length);
  assert(addon.sealInPlace(nonce, header, datagram) && datagram.equals(sealed), `${what}: sealed differently`);

  const changed = noise.readUInt32BE(length) % datagram.length;
  datagram.writeUInt8(datagram.readUInt8(changed) ^ (1 << (length % 8)), changed);
  assert(!addon.openInPlace(nonce, header, datagram), `${what}: opened although byte ${changed} was changed`);
  assert(content.equals(Buffer.alloc(length)), `${what}: a forged datagram left content`);

  sealed.copy(datagram);
  assert(addon.openInPlace(nonce, header, datagram) && content.equals(plain), `${what}: opened differently`);

  before.copy(datagram, 0, offset);
  assert(memory.equals(before), `${what}: wrote outside the datagram`);
}
