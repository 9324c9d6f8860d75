/** Hellos and settings are read from bytes that a LAN device or a member chose. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { decodeHello, encodeHello, macsPerHelloMax } from "./hello.ts";
import { lanRoles } from "./lan-rules.ts";
import { lanPorts } from "./settings.ts";

const identity = deriveIdentity(realCrypto, new Uint8Array(32).fill(7));
const byte = fc.nat(255).map((value) => value.toString(16).padStart(2, "0"));
const hellos = fc.record({
  session: fc.nat(2 ** 31 - 1),
  sequence: fc.integer({ min: 0, max: 2 ** 48 - 1 }),
  role: fc.constantFrom(...lanRoles),
  reach: fc.nat(65_535),
  network: fc.nat(65_535),
  port: fc.stringMatching(/^[a-z0-9.]{1,15}$/),
  macs: fc.array(fc.record({ mac: byte.map((last) => `02:00:00:00:00:${last}`), isDevice: fc.boolean() }), {
    maxLength: macsPerHelloMax,
    size: "max",
  }),
});
const source = "02:00:00:00:00:01";
const decode = (frame: Uint8Array) => decodeHello(realCrypto, frame, () => true);

test("a hello of a known host is read as it was written, and fits the smallest MTU of IPv6", async () => {
  await fc.assert(
    fc.property(hellos, (hello) => {
      const frame = encodeHello(realCrypto, identity, source, hello);
      expect(frame.length).toBeLessThanOrEqual(1_280);
      expect(decode(frame)).toEqual({ ...hello, host: identity.key });
      expect(decodeHello(realCrypto, frame, () => false)).toBeUndefined();
    }),
  );
});

test("a hello that was cut or changed behind its Ethernet header is refused", async () => {
  await fc.assert(
    fc.property(
      hellos,
      fc.oneof(
        fc.nat(3),
        fc.nat().map((at) => at + 6),
      ),
      fc.nat(7),
      (hello, place, bit) => {
        const frame = encodeHello(realCrypto, identity, source, hello);
        const at = 14 + (place % (frame.length - 14));
        // A length that exceeds the frame changes nothing that is read.
        fc.pre(at !== 18 && at !== 19);
        expect(decode(frame.subarray(0, at))).toBeUndefined();
        expect(decode(frame.with(at, (frame[at] as number) ^ (1 << bit)))).toBeUndefined();
      },
    ),
  );
});

test("an invalid setting costs only itself", async () => {
  const valid = { port: "eth1", network: "weave", shareDhcp: false };
  await fc.assert(
    fc.property(fc.jsonValue(), fc.uint8Array(), (other, bytes) => {
      const ports = [other, { ...valid, port: "eth1 up" }, { ...valid, later: true }];
      expect(lanPorts.read(utf8Encode(JSON.stringify({ ports })))?.ports).toEqual([valid]);
      expect(lanPorts.read(bytes)).toBeUndefined();
    }),
  );
});
