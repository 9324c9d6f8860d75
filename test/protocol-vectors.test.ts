/**
 * The examples in docs/design/protocol-control.md, docs/design/protocol-gossip.md and docs/design/protocol-sleeve.md: the product produces
 * them, and so does a second implementation that follows only these texts.
 */
import { createHash, createPrivateKey, createPublicKey, decapsulate, hkdfSync, verify } from "node:crypto";
import { readFileSync } from "node:fs";
import nacl from "tweetnacl";
import { describe, expect, test } from "vitest";
import { protocolVectors, type Vectors } from "./protocol-vectors.ts";

const file = new URL("../docs/design/protocol-vectors.json", import.meta.url);
const vectors = JSON.parse(readFileSync(file, "utf8")) as Vectors;
const part = (example: string, name: string) => Buffer.from(vectors[example]?.[name] ?? "", "hex");
const publicKeys = ["first identity", "second identity"].map((identity) => part(identity, "public key"));
const [dialerKey, listenerKey] = publicKeys as [Buffer, Buffer];

test("docs/design/protocol-vectors.json is what the product makes", () => {
  expect(protocolVectors()).toEqual(vectors);
});

describe("by the texts alone", () => {
  test("a session's keys follow from its messages", () => {
    const init = fields(field(part("session", "init"), 1));
    const reply = fields(field(part("session", "reply"), 2));
    const suites = [...init.all(3)].map(counted);
    const offered = [
      init.of(1).reverse(),
      ...[0, 1].map(number),
      init.of(2),
      init.of(6),
      counted(init.of(4)),
      counted(init.of(5)),
      number(suites.length),
      ...suites,
    ];
    const chosen = [
      reply.of(2).reverse(),
      ...[0, 2].map(number),
      reply.of(3),
      reply.of(6),
      counted(reply.of(5)),
      counted(reply.of(4)),
    ];
    const transcript = sha512(text("weave session 1, transcript\0"), dialerKey, listenerKey, ...offered, ...chosen);

    const shared = nacl.scalarMult(new Uint8Array(32).fill(1), Uint8Array.from(reply.of(3)));
    const secret = Buffer.concat([shared, kemSecret(reply.of(6))]);
    const keys = Buffer.from(hkdfSync("sha512", secret, transcript, "weave session 1, keys", 64));
    expect(keys.subarray(0, 32)).toEqual(part("session", "key of what the initiator sends"));
    expect(keys.subarray(32)).toEqual(part("session", "key of what the responder sends"));
  });

  test.each(["dialer", "listener"])("the %s's proof follows from the secret and the exporter", (role) => {
    const proof = fields(field(part("handshake", `${role}'s proof`), 10));
    const info = `weave control 1, proof of the ${role}`;
    const expected = hkdfSync("sha512", part("password", "stretched"), part("handshake", "exporter"), info, 32);
    expect(proof.of(3)).toEqual(Buffer.from(expected));
  });

  test("a launch proof signs the incarnation and the boot nonce", () => {
    const twin = fields(fields(field(part("handshake", "fence, to another host with the second identity"), 6)).of(3));
    expect(isSigned(listenerKey, Buffer.concat([text("weave launch\0"), number(3), twin.of(2)]), twin.of(3))).toBe(
      true,
    );
  });

  test("a record's signature, a mesh id and a digest's hash", () => {
    const record = part("peer record", "signed");
    const signed = Buffer.concat([text("weave peer\0"), record.subarray(64)]);
    expect(isSigned(dialerKey, signed, record.subarray(0, 64))).toBe(true);
    const value = part("shared value", "signed");
    expect(isSigned(dialerKey, Buffer.concat([text("weave value\0"), value.subarray(64)]), value.subarray(0, 64))).toBe(
      true,
    );
    expect(createHash("sha256").update(value).digest().subarray(0, 16)).toEqual(part("shared value", "id"));
    const hash = createHash("sha256").update("weave mesh id v2\0").update(part("genesis", "encoded")).digest();
    expect(hash.subarray(0, 16)).toEqual(part("genesis", "mesh id"));
    expect(digestHash(part("digest hash", "of"))).toBe(vectors["digest hash"]?.["hash"]);
  });
});

/** In a ciphertext for the initiator, whose seed is 64 bytes of 01. */
function kemSecret(ciphertext: Buffer): Buffer {
  const key = Buffer.alloc(64, 1);
  return decapsulate(createPrivateKey({ key, format: "raw-seed", asymmetricKeyType: "ml-kem-768" }), ciphertext);
}

/** As docs/design/protocol-gossip.md writes it down. */
function digestHash(digest: Buffer): string {
  let [a, b] = [0x243f6a88, 0x85a308d3];
  const rotl = (x: number, by: number) => (x << by) | (x >>> (32 - by));
  const padded = Buffer.concat([digest, Buffer.alloc((4 - (digest.length % 4)) % 4)]);
  for (let at = 0; at < padded.length; at += 4) {
    const w = padded.readInt32LE(at);
    a = rotl(Math.imul(a ^ w, 0x9e3779b1), 15);
    b = rotl(Math.imul(b + w, 0x85ebca77), 13);
  }
  const mix = (from: number) => {
    let x = from ^ (from >>> 16);
    x = Math.imul(x, 0x85ebca6b);
    x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
    return x ^ (x >>> 16);
  };
  const high = mix(a ^ digest.length);
  return Buffer.concat([number(high >>> 0), number(mix(mix(b ^ high) ^ a) >>> 0)]).toString("hex");
}

/** Fields of a protocol buffer by number, read without a schema; of fixed width as their little-endian bytes. */
function fields(message: Buffer): { of(number: number): Buffer; all(number: number): readonly Buffer[] } {
  const found: [number, Buffer][] = [];
  for (let at = 0; at < message.length; ) {
    const [tag, afterTag] = varint(message, at);
    const [length, start] = tag % 8 === 5 ? [4, afterTag] : varint(message, afterTag);
    const end = tag % 8 === 0 ? start : start + length;
    found.push([tag >>> 3, Buffer.from(message.subarray(start, end))]);
    at = end;
  }
  const all = (wanted: number) => found.filter(([one]) => one === wanted).map(([, value]) => value);
  return { all, of: (wanted) => all(wanted)[0] ?? Buffer.alloc(0) };
}

function field(message: Buffer, wanted: number): Buffer {
  return fields(message).of(wanted);
}

function varint(bytes: Buffer, from: number): [value: number, end: number] {
  let value = 0;
  for (let at = from; ; at++) {
    const byte = bytes[at] ?? 0;
    value += (byte & 127) * 2 ** (7 * (at - from));
    if (byte < 128) return [value, at + 1];
  }
}

function isSigned(key: Buffer, signed: Buffer, signature: Buffer): boolean {
  const der = Buffer.concat([Buffer.from("302a300506032b6570032100", "hex"), key]);
  return verify(null, signed, createPublicKey({ key: der, format: "der", type: "spki" }), signature);
}

function sha512(...parts: readonly Uint8Array[]): Buffer {
  return createHash("sha512").update(Buffer.concat(parts)).digest();
}

/** Behind its length in 4 bytes. */
function counted(bytes: Buffer): Buffer {
  return Buffer.concat([number(bytes.length), bytes]);
}

function number(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function text(value: string): Buffer {
  return Buffer.from(value);
}
