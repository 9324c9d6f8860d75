/**
 * The messages of address management. Data from other hosts is decoded into new objects with limits, and never throws.
 *
 *   channel `ring`   RingDelta: mesh id, genesis, signed records; without the genesis for a host that has it
 *   channel `ipam`   Message: one message between two peers (space requests, record questions, hand-over)
 *
 * The records are in record.ts, the genesis in genesis.ts.
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import { payloadBytesMax } from "../gossip/gossip-types.ts";

export const genesisBytesMax = 1_024;
export const meshIdLength = 16;
const none = new Uint8Array(0);
/** Limit of one answer to a record question. The largest ring needs fewer parts. */
const answerPartsMax = 16_384;
/** Names of containers and interfaces. */
export const nameBytesMax = 256;

export interface RingDelta {
  readonly meshId: Uint8Array;
  readonly genesis: Uint8Array;
  readonly records: Uint8Array;
}

export type Message =
  | {
      readonly kind: "space-request";
      readonly number: number;
      readonly address: number;
      readonly prefixLength: number;
      readonly sparesLeases?: boolean;
    }
  | {
      readonly kind: "space-answer";
      readonly number: number;
      readonly records: Uint8Array;
      readonly inUse: boolean;
      /** For an address in use: the container and its interface; empty: unknown. */
      readonly holder: string;
      readonly busy: boolean;
    }
  | { readonly kind: "record-question"; readonly number: number; readonly digest: Uint8Array }
  | {
      readonly kind: "record-answer";
      readonly number: number;
      readonly genesis: Uint8Array;
      readonly records: Uint8Array;
      /** Counted from 0. */
      readonly part: number;
      readonly more: boolean;
      /** In place of records: where the rings differ. */
      readonly digest: Uint8Array;
    }
  | { readonly kind: "hand-over"; readonly number: number; readonly records: Uint8Array }
  | { readonly kind: "merged"; readonly number: number; readonly leaves: boolean }
  /** A message of a newer version. */
  | { readonly kind: "unknown" };

export type KnownMessage = Exclude<Message, { readonly kind: "unknown" }>;

export function encodeRingDelta(delta: RingDelta): Uint8Array {
  return plain(ipam.RingDelta.encode(delta).finish());
}

export function decodeRingDelta(bytes: Uint8Array): Result<RingDelta> {
  if (bytes.length > payloadBytesMax) return failed("delta-size");
  const decoded = decodeSafely(bytes, (input) => ipam.RingDelta.decode(input));
  if (!decoded.ok) return decoded;
  const { meshId, genesis, records } = decoded.value;
  if (meshId.length !== meshIdLength) return failed("delta-mesh-id");
  if (genesis.length > genesisBytesMax) return failed("delta-genesis");
  return ok({ meshId: plain(meshId), genesis: plain(genesis), records: plain(records) });
}

export function encodeMessage(meshId: Uint8Array | undefined, message: KnownMessage): Uint8Array {
  return plain(ipam.Message.encode({ meshId: meshId ?? none, ...messageBody(message) }).finish());
}

function messageBody(message: KnownMessage): ipam.Message.$Properties {
  switch (message.kind) {
    case "space-request": {
      const { number, address, prefixLength, sparesLeases } = message;
      return { spaceRequest: { number, address, prefixLength, ...(sparesLeases && { sparesLeases }) } };
    }
    case "space-answer":
      return { spaceAnswer: { ...message, holder: holderText(message.holder) } };
    case "record-question":
      return { recordQuestion: message };
    case "record-answer":
      return { recordAnswer: message };
    case "hand-over":
      return { handOver: message };
    case "merged":
      return { merged: { number: message.number, leaves: message.leaves ? true : null } };
  }
}

export function decodeMessage(bytes: Uint8Array): Result<{ readonly meshId: Uint8Array; readonly message: Message }> {
  if (bytes.length > payloadBytesMax) return failed("message-size");
  const decoded = decodeSafely(bytes, (input) => ipam.Message.decode(input));
  if (!decoded.ok) return decoded;
  const { meshId } = decoded.value;
  if (meshId.length !== 0 && meshId.length !== meshIdLength) return failed("message-mesh-id");
  const message = messageOf(decoded.value);
  return message ? ok({ meshId: plain(meshId), message }) : failed("message-content");
}

/** Returns the text only if it is safe to print in a terminal. */
function holderText(text: string): string {
  return text.length <= nameBytesMax && /^[\x20-\x7e]*$/.test(text) ? text : "";
}

/** Undefined when a field is out of bounds. */
function messageOf(message: ipam.Message): Message | undefined {
  if (message.spaceRequest) {
    const number = message.spaceRequest.number ?? 0;
    const address = message.spaceRequest.address ?? 0;
    const prefixLength = message.spaceRequest.prefixLength ?? 0;
    if (prefixLength > 32) return undefined;
    const { sparesLeases } = message.spaceRequest;
    return { kind: "space-request", number, address, prefixLength, ...(sparesLeases && { sparesLeases }) };
  }
  if (message.spaceAnswer) {
    const number = message.spaceAnswer.number ?? 0;
    const inUse = message.spaceAnswer.inUse ?? false;
    const busy = message.spaceAnswer.busy ?? false;
    const records = plain(message.spaceAnswer.records ?? none);
    const holder = holderText(message.spaceAnswer.holder ?? "");
    return { kind: "space-answer", number, records, inUse, busy, holder };
  }
  if (message.recordQuestion) {
    const digest = plain(message.recordQuestion.digest ?? none);
    return { kind: "record-question", number: message.recordQuestion.number ?? 0, digest };
  }
  if (message.recordAnswer) {
    const records = plain(message.recordAnswer.records ?? none);
    const genesis = plain(message.recordAnswer.genesis ?? none);
    const number = message.recordAnswer.number ?? 0;
    const more = message.recordAnswer.more ?? false;
    const part = message.recordAnswer.part ?? 0;
    const digest = plain(message.recordAnswer.digest ?? none);
    if (genesis.length > genesisBytesMax || part >= answerPartsMax) return undefined;
    return { kind: "record-answer", number, genesis, records, part, more, digest };
  }
  if (message.handOver) {
    return {
      kind: "hand-over",
      number: message.handOver.number ?? 0,
      records: plain(message.handOver.records ?? none),
    };
  }
  if (message.merged) {
    return { kind: "merged", number: message.merged.number ?? 0, leaves: message.merged.leaves ?? false };
  }
  return { kind: "unknown" };
}

/** Eight digits, so that keys of the store are in order. */
export function hex8(number: number): string {
  return number.toString(16).padStart(8, "0");
}

export interface StoredAllocation {
  readonly container: string;
  readonly interface: string;
  readonly prefixLength: number;
  readonly withheld: boolean;
}

export function encodeAllocation(allocation: StoredAllocation): Uint8Array {
  return plain(ipam.Allocation.encode(allocation).finish());
}

export function decodeAllocation(bytes: Uint8Array): Result<StoredAllocation> {
  const decoded = decodeSafely(bytes, (input) => ipam.Allocation.decode(input));
  if (!decoded.ok) return decoded;
  const { container, interface: name, prefixLength, withheld } = decoded.value;
  return ok({ container, interface: name, prefixLength, withheld });
}
