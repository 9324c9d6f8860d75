/** Round trips and fuzz of the control wire and its framing. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { utf8Encode } from "../base/bytes.ts";
import { isPrintable, printable } from "../base/printable.ts";
import { FrameReader, frame } from "./connections/framing.ts";
import {
  type Control,
  decodeControl,
  decodeTargetList,
  decodeTopologyDelta,
  encodeControl,
  encodeTargetList,
  encodeTopologyDelta,
  type Hello,
} from "./wire.ts";

const hello = {
  name: "höst-1",
  bootNonce: new Uint8Array(8).fill(1),
  port: 6783,
  connectionNonce: new Uint8Array(8).fill(2),
  range: "10.32.0.0/12",
  rangeExplicit: true,
  meshId: new Uint8Array(0),
};
const sent = (one: Hello) => decodeControl(encodeControl({ kind: "hello", hello: one }));

const twin = { incarnation: 3, bootNonce: new Uint8Array(8).fill(1), signature: new Uint8Array(64).fill(2) };
const proof = {
  kind: "proof",
  versionMin: 1,
  versionMax: 2,
  secrets: [new Uint8Array(32)],
  helloFollows: true,
} as const;
const controls: readonly Exclude<Control, { kind: "unknown" }>[] = [
  { kind: "gossip", bytes: Uint8Array.of(1, 2, 3) },
  { kind: "gossip", bytes: new Uint8Array() },
  { kind: "ping", number: 7, cannotDial: false },
  { kind: "pong", number: 0 },
  { kind: "pong", number: 7, unixTime: 1_800_000_000.25 },
  { kind: "close", code: "other-mesh", message: "why", record: Uint8Array.of(9), alternatives: [] },
  { kind: "accept" },
  { kind: "fence", firstAddress: "10.0.0.1:1", secondAddress: "[fd00::1]:2", twin },
  { kind: "need", need: "none" },
  { kind: "need", need: "named" },
  { kind: "datagrams", length: 5, wantsReceipt: true },
  { kind: "receipt", clock: 1_234.5 },
  { kind: "close", code: "connection-limit", message: "", record: new Uint8Array(), alternatives: ["10.0.0.9:1"] },
  { kind: "ping", number: 7, cannotDial: true },
  proof,
  { kind: "ping", number: 7, cannotDial: false, wantsLaunch: true },
  { kind: "pong", number: 7, launch: twin },
  { kind: "hello", hello: { ...hello, name: "h" } },
];

describe("the control wire", () => {
  it("reads what it wrote", () => {
    for (const control of controls) expect(decodeControl(encodeControl(control))).toEqual({ ok: true, value: control });
    const addresses = ["192.0.2.1", "2001:db8::1"];
    const said = encodeControl({ kind: "addresses", addresses: ["h2", ...addresses] });
    expect(decodeControl(said)).toEqual({ ok: true, value: { kind: "addresses", addresses } });
    const founded = { ...hello, meshId: new Uint8Array(16).fill(1) };
    expect(sent(founded)).toEqual({ ok: true, value: { kind: "hello", hello: founded } });
    const records = [Uint8Array.of(1), Uint8Array.of(2, 3)];
    for (const patches of [[], [Uint8Array.of(4)]])
      expect(decodeTopologyDelta(encodeTopologyDelta({ records, patches }))).toEqual({
        ok: true,
        value: { records, patches },
      });
    expect(decodeTargetList(encodeTargetList(["a", "b:1"]))).toEqual({ ok: true, value: ["a", "b:1"] });
  });

  it("skips a message of a newer version", () => {
    expect(decodeControl(Uint8Array.of(0xfa, 0x01, 0x01, 0x05))).toEqual({ ok: true, value: { kind: "unknown" } });
    expect(decodeControl(new Uint8Array())).toEqual({ ok: true, value: { kind: "unknown" } });
  });

  it("never throws on random bytes, and keeps to its limits", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 400 }), (bytes) => {
        for (const decode of [decodeControl, decodeTopologyDelta, decodeTargetList])
          expect(typeof decode(bytes).ok).toBe("boolean");
      }),
      { numRuns: 2_000 },
    );
  });

  it("never throws on a message with one byte altered or missing", async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...controls), fc.nat(), fc.nat(255), (control, at, byte) => {
        const bytes = encodeControl(control);
        bytes[at % bytes.length] = byte;
        expect(typeof decodeControl(bytes).ok).toBe("boolean");
        expect(typeof decodeControl(bytes.subarray(0, at % bytes.length)).ok).toBe("boolean");
      }),
    );
  });

  it("refuses records that are none: their length alone takes two bytes", () => {
    for (const length of [0, 1, 2, 66_001])
      expect(decodeControl(encodeControl({ kind: "datagrams", length, wantsReceipt: false }))).toEqual({
        ok: false,
        error: "datagrams-length",
      });
  });

  it("limits the secrets that a peer may try, and the credentials that it may show", () => {
    const secrets = Array.from({ length: 3 }, () => new Uint8Array(32));
    for (const wrong of [{ secrets }, { secrets: [new Uint8Array(0)] }, { versionMin: 3 }])
      expect(decodeControl(encodeControl({ ...proof, ...wrong })).ok).toBe(false);
    expect(sent({ ...hello, credentials: new Uint8Array(2_049) })).toEqual({ ok: false, error: "hello-credentials" });
  });

  it("refuses text that could forge a log line", () => {
    for (const name of ["a\nb", "a\u001b[31m", "x".repeat(64), "\u2028"])
      expect(sent({ ...hello, name })).toEqual({ ok: false, error: "hello-name" });
    expect(sent({ ...hello, port: 65_536 }).ok).toBe(false);
    expect(sent({ ...hello, bootNonce: new Uint8Array(7) }).ok).toBe(false);
  });

  it("cuts our own text to what it would accept", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "binary", maxLength: 100 }), fc.integer({ min: 4, max: 80 }), (text, bytesMax) => {
        const shown = printable(text, bytesMax);
        expect(isPrintable(shown, bytesMax)).toBe(true);
        expect(utf8Encode(shown).length).toBeLessThanOrEqual(bytesMax);
      }),
    );
  });
});

describe("framing", () => {
  it("gives back the frames however the stream is cut", async () => {
    const someFrames = fc.array(fc.uint8Array({ minLength: 1, maxLength: 50 }), { maxLength: 10 });
    await fc.assert(
      fc.property(
        someFrames,
        fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 5 }),
        (frames, cuts) => {
          const stream = Uint8Array.from(frames.flatMap((bytes) => [...frame(bytes)]));
          const reader = new FrameReader();
          const read: Uint8Array[] = [];
          for (let at = 0, i = 0; at < stream.length; i++) {
            const cut = cuts[i % cuts.length] as number;
            reader.push(stream.subarray(at, at + cut));
            at += cut;
            for (let next = reader.next(50); next.kind !== "more"; next = reader.next(50))
              read.push(next.kind === "frame" ? next.bytes : new Uint8Array());
          }
          expect(read).toEqual(frames);
        },
      ),
    );
  });

  it("refuses a length of zero or above the limit before the frame is there", () => {
    const oversized = new FrameReader();
    oversized.push(Uint8Array.of(0, 0, 0, 11));
    expect(oversized.next(10).kind).toBe("oversized");
    const empty = new FrameReader();
    empty.push(new Uint8Array(4));
    expect(empty.next(10).kind).toBe("oversized");
  });
});
