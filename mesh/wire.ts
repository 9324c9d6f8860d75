/**
 * The wire format of control connections, decoded and bounded. Decoding never throws: it returns a Result.
 *
 *   frame in TLS    4 bytes length (big endian), then that many bytes: a Control, or the batch that a `datagrams`
 *                   message announced
 *   Control         one of proof | hello | gossip | ping | pong | close | accept | fence | need | addresses |
 *                   datagrams | receipt; any other message comes from a newer version and is ignored
 *   TopologyDelta   at most `recordsPerDeltaMax` signed records (peer-record.ts), and patches of them (record-patch.ts)
 *
 * Strings that are shown to users (name, reasons, addresses) have no control characters and a length limit, so that
 * a peer cannot forge log lines.
 */

import * as v from "valibot";
import { decodeSafely } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { mesh } from "../base/generated/mesh.js";
import { isIp } from "../base/ip.ts";
import {
  anyBytes,
  bytesField,
  bytesUpTo,
  caseOf,
  decodeAs,
  encodeAs,
  listField,
  numberIn,
  printableUpTo,
  readCase,
  unlessDefault,
} from "../base/wire-fields.ts";
import { limitedReader, plainFieldsMax } from "../gossip/limited-reader.ts";

export const protocolVersion = 1;

/** The longest frame, in bytes, that is accepted from a peer that the mesh has not admitted yet. */
export const handshakeFrameBytesMax = 8_192;
/** The maximum size of a hello's credentials. It limits how many signatures a hello makes its receiver check. */
export const credentialsBytesMax = 2_048;
const secretsMax = 2;
export const secretProofBytes = 32;
/** The longest frame on a control connection, in bytes. */
export const frameBytesMax = 524_288;
/** The longest payload of gossip: a frame without its field tags. */
export const gossipBytesMax: number = frameBytesMax - 256;
/** The size range of a frame with datagrams of the datapath. Each datagram is prefixed with its length in two bytes. */
const datagramsBytesMin = 3;
const datagramsBytesMax = 66_000;
export const hostNameBytesMax = 63;
export const reasonBytesMax = 256;
export const addressTextMax = 64;
export const recordsPerDeltaMax = 64;
export const patchesPerDeltaMax = 64;
export const linksPerRecordMax = 1_024;
export const targetsMax = 1_024;
export const alternativesMax = 4;
const addressesMax = 8;
/** The Unix time in seconds of the year 10000. Later times are rejected, because their dates have more digits. */
const unixTimeMax = 253_402_300_800;

// wire.proto explains the fields.
const nonce = bytesField(8);
const address = printableUpTo(addressTextMax);

const Hello = v.object({
  name: printableUpTo(hostNameBytesMax),
  bootNonce: nonce,
  port: v.pipe(v.number(), v.check(isPort)),
  connectionNonce: nonce,
  range: printableUpTo(64),
  rangeExplicit: v.boolean(),
  mode: unlessDefault(printableUpTo(16)),
  meshId: bytesField(0, 16),
  credentials: unlessDefault(bytesUpTo(credentialsBytesMax)),
  tunnelled: unlessDefault(v.boolean()),
  address: v.fallback(v.optional(v.pipe(v.string(), v.check(isIp))), undefined),
});
export type Hello = v.InferOutput<typeof Hello>;

/** How much an end needs a connection: not at all, by its own choice, or because its user named the peer. */
const needs = ["none", "wanted", "named"] as const;
export type Need = (typeof needs)[number];

/**
 * A router's signature over its incarnation (launch counter) and boot nonce, which identify one run of the router (see
 * connections/launch-proof.ts).
 */
const LaunchProof = v.object({ incarnation: v.number(), bootNonce: nonce, signature: bytesField(64) });
export type LaunchProof = v.InferOutput<typeof LaunchProof>;

const controls = {
  proof: v.pipe(
    caseOf("proof", {
      versionMin: v.number(),
      versionMax: v.number(),
      secrets: listField(bytesField(secretProofBytes), secretsMax),
      helloFollows: v.boolean(),
    }),
    v.check(({ versionMin, versionMax }) => versionMin >= 1 && versionMin <= versionMax),
  ),
  hello: v.pipe(
    Hello,
    v.transform((hello) => ({ kind: "hello", hello }) as const),
  ),
  ping: caseOf("ping", {
    number: v.number(),
    cannotDial: v.boolean(),
    rollCallHops: unlessDefault(v.number()),
    wantsLaunch: unlessDefault(v.boolean()),
    slowestMs: unlessDefault(v.number()),
  }),
  pong: caseOf("pong", {
    number: v.number(),
    // The peer's clock is for display only, so an invalid time is ignored.
    unixTime: v.fallback(unlessDefault(numberIn(0, unixTimeMax)), undefined),
    launch: unlessDefault(LaunchProof),
    slowestMs: unlessDefault(v.number()),
  }),
  close: caseOf("close", {
    code: v.pipe(v.string(), v.regex(/^[a-z][a-z0-9-]{0,39}$/)),
    message: printableUpTo(reasonBytesMax),
    record: anyBytes,
    alternatives: listField(address, alternativesMax),
  }),
  accept: caseOf("accept", {}),
  fence: caseOf("fence", { firstAddress: address, secondAddress: address, twin: LaunchProof }),
  need: v.pipe(
    v.object({ level: v.number() }),
    // An unknown level comes from a newer version, and is read as the default.
    v.transform(({ level }) => ({ kind: "need", need: needs[level] ?? "wanted" }) as const),
  ),
  addresses: caseOf("addresses", {
    addresses: v.pipe(
      v.array(v.string()),
      v.transform((texts): readonly string[] => texts.filter(isIp).slice(0, addressesMax)),
    ),
  }),
  datagrams: caseOf("datagrams", { length: numberIn(datagramsBytesMin, datagramsBytesMax), wantsReceipt: v.boolean() }),
  receipt: caseOf("receipt", { clock: numberIn(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER) }),
};

export type Control =
  | v.InferOutput<(typeof controls)[keyof typeof controls]>
  | { readonly kind: "gossip"; readonly bytes: Uint8Array }
  /** A message that this version does not know, because a newer version sent it. */
  | { readonly kind: "unknown" };
export type Proof = Extract<Control, { kind: "proof" }>;

/**
 * Encodes a control message. The result is a view of the encoder's buffer and not a copy,
 * because every frame passes through here and the caller frames the result at once.
 */
export function encodeControl(control: Exclude<Control, { kind: "unknown" }>): Uint8Array {
  const { buffer, byteOffset, length } = mesh.Control.encode({ [control.kind]: bodyOf(control) }).finish();
  return new Uint8Array(buffer, byteOffset, length);
}

function bodyOf(control: Control): unknown {
  if (control.kind === "gossip") return control.bytes;
  if (control.kind === "hello") return control.hello;
  if (control.kind === "need") return { level: needs.indexOf(control.need) };
  return control.kind === "addresses" ? { addresses: control.addresses.slice(0, addressesMax) } : control;
}

/** Decodes a control message. A gossip payload is a view of `bytes`, which must not change; copy it to keep it. */
export function decodeControl(bytes: Uint8Array): Result<Control> {
  const decoded = decodeSafely(bytes, (input) => mesh.Control.decode(limitedReader(input)));
  if (!decoded.ok) return decoded;
  const { gossip } = decoded.value;
  if (gossip) return ok({ kind: "gossip", bytes: gossip });
  return readCase(controls, decoded.value) ?? ok({ kind: "unknown" });
}

const TopologyDelta = v.object({
  /** Signed records. Each is verified on its own, so that an invalid one does not affect the others. */
  records: listField(anyBytes, recordsPerDeltaMax),
  /** Encoded patches of records (record-patch.ts). */
  patches: listField(anyBytes, patchesPerDeltaMax),
});
type TopologyDelta = v.InferOutput<typeof TopologyDelta>;

export function encodeTopologyDelta(delta: TopologyDelta): Uint8Array {
  return encodeAs(mesh.TopologyDelta, delta);
}

export function decodeTopologyDelta(bytes: Uint8Array): Result<TopologyDelta> {
  const fieldsMax = recordsPerDeltaMax + patchesPerDeltaMax + plainFieldsMax;
  const decode = (input: Uint8Array) => mesh.TopologyDelta.decode(limitedReader(input, fieldsMax));
  return decodeAs({ decode }, TopologyDelta, bytes, "delta");
}

export function encodeTargetList(targets: readonly string[]): Uint8Array {
  return encodeAs(mesh.TargetList, { targets });
}

export function decodeTargetList(bytes: Uint8Array): Result<readonly string[]> {
  const decoded = decodeSafely(bytes, (input) => mesh.TargetList.decode(input));
  if (!decoded.ok) return decoded;
  return decoded.value.targets.length > targetsMax ? failed("targets") : ok(decoded.value.targets);
}

export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}
