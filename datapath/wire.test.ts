/** The sessions' messages: round trip, limits, and no bytes at which decoding throws. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { decode, encode, type SessionMessage, sessionMessageBytesMax } from "./wire.ts";

const bytes = (fill: number, length: number) => new Uint8Array(length).fill(fill);
const init = {
  index: 0xfffffffe,
  ephemeral: bytes(1, 32),
  suites: ["nacl"],
  meshId: bytes(2, 16),
  settings: bytes(0, 0),
  kem: bytes(3, 1_184),
  sequence: 1,
};
const reply = {
  index: 6,
  ephemeral: bytes(4, 32),
  kem: bytes(5, 1_088),
  suite: "none",
  settings: bytes(0, 0),
  sequence: 1,
};
const refusal = { kind: "refusal", initIndex: 5, reason: "no-common-suite", suites: [], sequence: 0 } as const;
const messages: SessionMessage[] = [
  { kind: "init", init },
  { kind: "init", init: { ...init, meshId: bytes(0, 0), suites: ["nacl", "none"] } },
  { kind: "reply", initIndex: 5, reply },
  { kind: "close", index: 7 },
  { kind: "init", init: { ...init, settings: bytes(8, 256) } },
  { kind: "reply", initIndex: 5, reply: { ...reply, settings: bytes(9, 1) } },
  { kind: "init", init: { ...init, suites: ["aes-256-gcm", "chacha20-poly1305", "nacl"] } },
  { ...refusal, suites: ["nacl"] },
  refusal,
  { ...refusal, reason: "old-init", sequence: 2 ** 52 },
  { kind: "init", init: { ...init, sequence: 1_800_000_000_001 } },
];

it.each(messages)("decode what was encoded: $kind", (message) => {
  expect(decode(encode(message))).toEqual({ ok: true, value: message });
});

it("are refused with a part missing, too long or of the wrong length", () => {
  const wrong: SessionMessage[] = [
    { kind: "init", init: { ...init, index: 0 } },
    { kind: "init", init: { ...init, ephemeral: bytes(1, 31) } },
    { kind: "init", init: { ...init, kem: bytes(1, 1_183) } },
    { kind: "init", init: { ...init, suites: [] } },
    { kind: "init", init: { ...init, suites: Array.from({ length: 9 }, () => "x") } },
    { kind: "init", init: { ...init, suites: ["x".repeat(33)] } },
    { kind: "init", init: { ...init, meshId: bytes(1, 15) } },
    { kind: "init", init: { ...init, settings: bytes(1, 257) } },
    { kind: "reply", initIndex: 5, reply: { ...reply, settings: bytes(1, 257) } },
    { kind: "init", init: { ...init, sequence: 0 } },
    { kind: "init", init: { ...init, sequence: 2 ** 52 + 1 } },
    { kind: "reply", initIndex: 5, reply: { ...reply, sequence: 0 } },
    { ...refusal, initIndex: 0 },
    { ...refusal, reason: "" },
    { ...refusal, reason: "No suite" },
    { ...refusal, suites: Array.from({ length: 9 }, () => "x") },
    { ...refusal, suites: ["x".repeat(33)] },
    { kind: "close", index: 0 },
  ];
  for (const message of wrong) expect(decode(encode(message)).ok).toBe(false);
  expect(decode(new Uint8Array(0)).ok).toBe(false);
  expect(decode(bytes(0, sessionMessageBytesMax + 1)).ok).toBe(false);
});

it("never throw on any bytes", async () => {
  const mutated = fc
    .tuple(fc.constantFrom(...messages.map(encode)), fc.nat(), fc.nat(255), fc.nat(200))
    .map(([message, at, value, length]) =>
      message.map((byte, i) => (i === at % message.length ? value : byte)).slice(0, length),
    );
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 300 }), mutated), (input) => {
      decode(input);
    }),
    { numRuns: 2000 },
  );
});
