/**
 * The messages of address management. Data from other hosts is decoded into new objects with limits, and never throws.
 *
 *   channel `ring`   RingDelta: mesh id, genesis, signed records; without the genesis for a host that has it
 *   channel `ipam`   Message: one message between two peers (Paxos, space requests, record questions, hand-over)
 *
 * The records are in record.ts, the genesis in genesis.ts.
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import { payloadBytesMax } from "../gossip/gossip-types.ts";

export const genesisBytesMax = 32_768;
/** Limit of a value in a vote: a genesis, or a decision that names 4,096 owners. */
const valueBytesMax = 65_536;
export const meshIdLength = 16;
const none = new Uint8Array(0);
/** Limit of one answer to a record question. The largest ring needs fewer parts. */
const answerPartsMax = 16_384;
/** Names of containers, interfaces and members. */
export const nameBytesMax = 256;

export interface RingDelta {
  readonly meshId: Uint8Array;
  readonly genesis: Uint8Array;
  readonly records: Uint8Array;
}

export interface Ballot {
  readonly round: number;
  readonly proposer: PeerKey;
}

export type Message =
  | {
      readonly kind: "prepare";
      readonly instance: number;
      readonly ballot: Ballot;
      readonly removes: PeerKey | undefined;
    }
  | {
      readonly kind: "promise";
      readonly instance: number;
      readonly ballot: Ballot;
      readonly accepted: { readonly ballot: Ballot; readonly value: Uint8Array } | undefined;
      readonly expected: number;
      /** Set by the acceptor's user. */
      readonly range: { readonly address: number; readonly prefixLength: number } | undefined;
    }
  | { readonly kind: "accept"; readonly instance: number; readonly ballot: Ballot; readonly value: Uint8Array }
  | { readonly kind: "accepted"; readonly instance: number; readonly ballot: Ballot }
  | {
      readonly kind: "refused";
      readonly instance: number;
      readonly ballot: Ballot;
      readonly promised: Ballot | undefined;
      readonly reason: string;
    }
  | {
      readonly kind: "space-request";
      readonly number: number;
      readonly address: number;
      readonly prefixLength: number;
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
    case "prepare":
      return {
        prepare: {
          instance: message.instance,
          ballot: ballotOut(message.ballot),
          removes: message.removes ? keyBytes(message.removes) : none,
        },
      };
    case "promise":
      return {
        promise: {
          instance: message.instance,
          ballot: ballotOut(message.ballot),
          acceptedBallot: message.accepted ? ballotOut(message.accepted.ballot) : null,
          acceptedValue: message.accepted?.value ?? none,
          expected: message.expected,
          rangeAddress: message.range?.address ?? 0,
          rangePrefixLength: message.range?.prefixLength ?? 0,
        },
      };
    case "accept":
      return { accept: { instance: message.instance, ballot: ballotOut(message.ballot), value: message.value } };
    case "accepted":
      return {
        accepted: { instance: message.instance, ballot: ballotOut(message.ballot) },
      };
    case "refused":
      return {
        refused: {
          instance: message.instance,
          ballot: ballotOut(message.ballot),
          promised: message.promised ? ballotOut(message.promised) : null,
          reason: message.reason,
        },
      };
    case "space-request": {
      const { number, address, prefixLength } = message;
      return { spaceRequest: { number, address, prefixLength } };
    }
    case "space-answer":
      return {
        spaceAnswer: {
          number: message.number,
          records: message.records,
          inUse: message.inUse,
          busy: message.busy,
          holder: holderText(message.holder),
        },
      };
    case "record-question":
      return { recordQuestion: { number: message.number, digest: message.digest } };
    case "record-answer":
      return {
        recordAnswer: {
          number: message.number,
          genesis: message.genesis,
          records: message.records,
          part: message.part,
          more: message.more,
          digest: message.digest,
        },
      };
    case "hand-over":
      return { handOver: { number: message.number, records: message.records } };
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
    return { kind: "space-request", number, address, prefixLength };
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
  return paxosOf(message);
}

function paxosOf(message: ipam.Message): Message | undefined {
  const body = message.prepare ?? message.promise ?? message.accept ?? message.accepted ?? message.refused;
  if (!body) return { kind: "unknown" };
  const ballot = ballotIn(body.ballot);
  const instance = body.instance ?? 0;
  if (!ballot || instance > instanceMax) return undefined;
  if (message.prepare) {
    const removes = message.prepare.removes ?? none;
    if (removes.length !== 0 && removes.length !== 32) return undefined;
    return { kind: "prepare", instance, ballot, removes: removes.length === 32 ? peerKeyOf(removes) : undefined };
  }
  if (message.promise) return promiseOf(message.promise, instance, ballot);
  if (message.accept) {
    const value = plain(message.accept.value ?? none);
    return value.length > valueBytesMax ? undefined : { kind: "accept", instance, ballot, value };
  }
  if (message.accepted) return { kind: "accepted", instance, ballot };
  const reason = message.refused?.reason ?? "";
  if (!/^[a-z-]{1,20}$/.test(reason)) return undefined;
  return { kind: "refused", instance, ballot, promised: ballotIn(message.refused?.promised), reason };
}

function promiseOf(promise: ipam.Promise.$Properties, instance: number, ballot: Ballot): Message | undefined {
  const value = plain(promise.acceptedValue ?? none);
  if (value.length > valueBytesMax) return undefined;
  const acceptedBallot = ballotIn(promise.acceptedBallot);
  const prefixLength = promise.rangePrefixLength ?? 0;
  if (prefixLength > 32) return undefined;
  return {
    kind: "promise",
    instance,
    ballot,
    accepted: acceptedBallot ? { ballot: acceptedBallot, value } : undefined,
    expected: Math.min(promise.expected ?? 0, 65_535),
    range: prefixLength > 0 ? { address: promise.rangeAddress ?? 0, prefixLength } : undefined,
  };
}

const instanceMax = 2 ** 31;
/** Above it a ballot is refused, so that a higher one always exists. */
export const roundMax: number = 2 ** 31;

function ballotIn(ballot: ipam.Ballot.$Properties | null | undefined): Ballot | undefined {
  const proposer = ballot?.proposer;
  const round = ballot?.round ?? 0;
  if (proposer?.length !== 32 || round > roundMax) return undefined;
  return { round, proposer: peerKeyOf(proposer) };
}

function ballotOut(ballot: Ballot): ipam.Ballot.$Properties {
  return { round: ballot.round, proposer: keyBytes(ballot.proposer) };
}

/** Eight digits, so that keys of the store are in order. */
export function hex8(number: number): string {
  return number.toString(16).padStart(8, "0");
}

export interface StoredAcceptor {
  readonly promised: Ballot | undefined;
  readonly accepted: { readonly ballot: Ballot; readonly value: Uint8Array } | undefined;
}

export function encodeAcceptor(state: StoredAcceptor): Uint8Array {
  return plain(
    ipam.AcceptorState.encode({
      promised: state.promised ? ballotOut(state.promised) : null,
      acceptedBallot: state.accepted ? ballotOut(state.accepted.ballot) : null,
      acceptedValue: state.accepted?.value ?? none,
    }).finish(),
  );
}

export function decodeAcceptor(bytes: Uint8Array): Result<StoredAcceptor> {
  const decoded = decodeSafely(bytes, (input) => ipam.AcceptorState.decode(input));
  if (!decoded.ok) return decoded;
  const ballot = ballotIn(decoded.value.acceptedBallot);
  return ok({
    promised: ballotIn(decoded.value.promised),
    accepted: ballot ? { ballot, value: plain(decoded.value.acceptedValue) } : undefined,
  });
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
