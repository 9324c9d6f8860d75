/** Settings survive encoding, and no invalid input does harm. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeSettings, encodeSettings, type SessionSettings } from "./session-settings.ts";

const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
const anAddress = fc.integer({ min: 1, max: 2 ** 32 - 1 });
const vxlan = { consents: fc.boolean(), port: fc.nat(65_535) };
const tunnelAddresses = optional(fc.record({ vxlan: optional(anAddress), ipip: optional(anAddress) }));
const someSettings = fc.record<SessionSettings>({
  overlayMtu: optional(fc.integer({ min: 576, max: 65_535 })),
  relays: fc.boolean(),
  fastPath: optional(fc.oneof(fc.record(vxlan), fc.record({ ...vxlan, hostAddress: anAddress, tunnelAddresses }))),
});

test("settings are read as they were written, also beside a field of a later release", async () => {
  await fc.assert(
    fc.property(someSettings, (settings) => {
      const bytes = encodeSettings(settings);
      expect(decodeSettings(bytes)).toEqual(settings);
      expect(decodeSettings(Uint8Array.of(15 << 3, 1, ...bytes))).toEqual(settings);
    }),
  );
});

test.each([575, 65_536])("an MTU of %i, which the datapath process would refuse, counts as unknown", (overlayMtu) => {
  const settings = decodeSettings(encodeSettings({ overlayMtu, relays: false, fastPath: undefined }));
  expect(settings).toEqual({ overlayMtu: undefined, relays: false, fastPath: undefined });
});

test("no bytes make the decoder throw", async () => {
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => void decodeSettings(bytes)));
  expect(decodeSettings(Uint8Array.of(0x1a, 5, 8))).toBeUndefined();
});
