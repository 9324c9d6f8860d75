/**
 * The messages of address management. Decoding checks limits, returns new objects, and never throws.
 *
 *   channel `ring`   RingDelta: mesh id, genesis, signed records; without the genesis for a host that has it
 *   channel `ipam`   Message: one message between two peers (space requests, record questions, hand-over)
 *
 * The records are in record.ts, the genesis in genesis.ts.
 */
import * as v from "valibot";
import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import {
  anyBytes,
  bytesField,
  bytesUpTo,
  caseOf,
  decodeAs,
  encodeAs,
  numberIn,
  printableUpTo,
  readCase,
  unlessDefault,
} from "../base/wire-fields.ts";
import { payloadBytesMax } from "../gossip/gossip-types.ts";
import { limitedReader } from "../gossip/limited-reader.ts";

export const genesisBytesMax = 1_024;
export const meshIdLength = 16;
/** The maximum number of parts in one answer to a request for records. Even the largest ring needs fewer. */
const answerPartsMax = 16_384;
/** The maximum length of the name of a container or an interface, in bytes. */
export const ownerNameBytesMax = 256;

// wire.proto explains the fields.
const number = v.number();
const genesis = bytesUpTo(genesisBytesMax);

const RingDelta = v.object({ meshId: bytesField(meshIdLength), genesis, records: anyBytes });
export type RingDelta = v.InferOutput<typeof RingDelta>;

const messages = {
  spaceRequest: caseOf("space-request", {
    number,
    address: number,
    prefixLength: numberIn(0, 32),
    sparesLeases: unlessDefault(v.boolean()),
  }),
  spaceAnswer: caseOf("space-answer", {
    number,
    records: anyBytes,
    inUse: v.boolean(),
    busy: v.boolean(),
    // The holder is only displayed, so a text that is not safe in a terminal is replaced by an empty one.
    holder: v.fallback(v.pipe(printableUpTo(ownerNameBytesMax), v.regex(/^[\x20-\x7e]*$/)), ""),
  }),
  recordQuery: caseOf("record-query", { number, digest: anyBytes }),
  recordAnswer: caseOf("record-answer", {
    number,
    genesis,
    records: anyBytes,
    part: numberIn(0, answerPartsMax - 1),
    more: v.boolean(),
    digest: anyBytes,
  }),
  handOver: caseOf("hand-over", { number, records: anyBytes }),
  merged: caseOf("merged", { number, leaves: v.boolean() }),
};

export type KnownMessage = v.InferOutput<(typeof messages)[keyof typeof messages]>;
/** A decoded message. Its kind is `unknown` if a newer version of weave sent a message that this one does not know. */
export type IpamMessage = KnownMessage | { readonly kind: "unknown" };

export function encodeRingDelta(delta: RingDelta): Uint8Array {
  return encodeAs(ipam.RingDelta, delta);
}

export function decodeRingDelta(bytes: Uint8Array): Result<RingDelta> {
  const decode = (input: Uint8Array) => ipam.RingDelta.decode(limitedReader(input));
  return bytes.length > payloadBytesMax ? failed("delta-size") : decodeAs({ decode }, RingDelta, bytes, "delta");
}

export function encodeIpamMessage(meshId: Uint8Array | undefined, message: KnownMessage): Uint8Array {
  const field = message.kind.replace(/-(.)/, (_, letter: string) => letter.toUpperCase());
  return encodeAs(ipam.Message, { meshId, [field]: message });
}

export function decodeIpamMessage(
  bytes: Uint8Array,
): Result<{ readonly meshId: Uint8Array; readonly message: IpamMessage }> {
  if (bytes.length > payloadBytesMax) return failed("message-size");
  const decoded = decodeSafely(bytes, (input) => ipam.Message.decode(input));
  if (!decoded.ok) return decoded;
  const { meshId } = decoded.value;
  if (meshId.length !== 0 && meshId.length !== meshIdLength) return failed("message-mesh-id");
  const message = readCase(messages, decoded.value) ?? ok({ kind: "unknown" } as const);
  return message.ok ? ok({ meshId: plain(meshId), message: message.value }) : message;
}

/** Formats a number as eight hex digits, so that the store's keys sort in numeric order. */
export function hex8(value: number): string {
  return value.toString(16).padStart(8, "0");
}

const Allocation = v.object({
  container: v.string(),
  interface: v.string(),
  prefixLength: number,
  withheld: v.boolean(),
});
export type StoredAllocation = v.InferOutput<typeof Allocation>;

export function encodeAllocation(allocation: StoredAllocation): Uint8Array {
  return encodeAs(ipam.Allocation, allocation);
}

export function decodeAllocation(bytes: Uint8Array): Result<StoredAllocation> {
  return decodeAs(ipam.Allocation, Allocation, bytes, "allocation");
}
