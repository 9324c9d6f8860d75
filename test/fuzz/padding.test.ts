/** A message that is padded with tiny fields costs far more to decode than its sender is charged, so it is refused. */
import { expect, test } from "vitest";
import { concatBytes } from "../../base/bytes.ts";
import { peerKeyOf } from "../../base/host-id.ts";
import {
  channelsMax,
  decodeFrame,
  encodeBroadcast,
  encodeBroadcastFrame,
  encodeExchange,
  encodeUnicast,
  encodeUnicastFrame,
} from "../../gossip/wire.ts";
import { decodeRingDelta, encodeRingDelta } from "../../ipam-crdt/wire.ts";
import {
  decodeControl,
  decodeTopologyDelta,
  encodeControl,
  encodeTopologyDelta,
  patchesPerDeltaMax,
  recordsPerDeltaMax,
} from "../../mesh/wire.ts";

const filled = (length: number, byte = 1) => new Uint8Array(length).fill(byte);
const times = <T>(length: number, item: T) => Array.from({ length }, () => item);
const message = { source: peerKeyOf(filled(32)), nonce: filled(8), channel: "values", payload: filled(1) };

/** Returns `count` copies of the field 100, which no message has. */
const unknownFields = (count: number) => Uint8Array.from(times(count, [0xa0, 0x06, 0]).flat());
/** Nests fields in a group with the number 100. */
const grouped = (fields: Uint8Array) => concatBytes(Uint8Array.of(0xa3, 0x06), fields, Uint8Array.of(0xa4, 0x06));

test.each<[string, Uint8Array, (bytes: Uint8Array) => { readonly ok: boolean }]>([
  ["a control message", encodeControl({ kind: "gossip", bytes: filled(1) }), decodeControl],
  [
    "the largest summary",
    encodeExchange({
      kind: "summary",
      channels: times(channelsMax, { channel: "a", hash: "01".repeat(8) }),
      answer: true,
    }),
    decodeFrame,
  ],
  ["a broadcast", encodeBroadcast(message), (original) => decodeFrame(encodeBroadcastFrame(original, 1, undefined))],
  [
    "a unicast",
    encodeUnicast({ ...message, destination: peerKeyOf(filled(32, 2)) }),
    (original) => decodeFrame(encodeUnicastFrame({ original, signature: filled(64) }, 1)),
  ],
  [
    "the largest topology delta",
    encodeTopologyDelta({
      records: times(recordsPerDeltaMax, filled(1)),
      patches: times(patchesPerDeltaMax, filled(1)),
    }),
    decodeTopologyDelta,
  ],
  ["a ring delta", encodeRingDelta({ meshId: filled(16), genesis: filled(0), records: filled(1) }), decodeRingDelta],
])("%s may gain fields in a later release, but cannot be padded", (_, bytes, decode) => {
  expect(decode(concatBytes(bytes, unknownFields(16))).ok).toBe(true);
  expect(decode(concatBytes(bytes, unknownFields(33))).ok).toBe(false);
  expect(decode(concatBytes(bytes, grouped(unknownFields(33)))).ok).toBe(false);
});
