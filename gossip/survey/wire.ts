/**
 * Questions, answers and descriptions as bytes, decoded and bounded. Nothing here throws on foreign ones. Version history: 1.
 *
 *   Question     nonce (24), key (32)
 *   Answer       nonce (24), description (to `descriptionBytesMax`) in a box, key (32)
 *   Description  as `description.ts` bounds it
 */
import type { FlowEndView, MapFlowView, MapPathView } from "../../api/mesh-map.ts";
import { decodeSafely, plain } from "../../base/bytes.ts";
import { weave_survey as wire } from "../../base/generated/survey.js";
import { boxOverheadBytes } from "../../crypto/crypto.ts";
import {
  cutOffMax,
  type Description,
  flowsMax,
  pathsMax,
  policiesMax,
  textLengthMax,
  trafficMax,
  warningsMax,
} from "./description.ts";

export interface Question {
  readonly kind: "question";
  readonly nonce: Uint8Array;
  /** The X25519 key for which the answer is sealed. */
  readonly key: Uint8Array;
}

export interface Answer {
  readonly kind: "answer";
  readonly nonce: Uint8Array;
  readonly description: Uint8Array;
  /** The X25519 key with which the description is sealed. */
  readonly key: Uint8Array;
}

/** The size that NaCl's box needs. */
export const nonceBytes = 24;
export const boxKeyBytes = 32;
/** More than a description with full lists. */
export const descriptionBytesMax = 131_072;

/** The map shows the id as part of a command, which users copy into a shell. */
const policyId = /^\w[\w./-]*$/;

export function encodeMessage(message: Question | Answer): Uint8Array {
  const { nonce, key } = message;
  if (message.kind === "question") {
    return plain(wire.Message.encode({ question: { nonce, key: message.key } }).finish());
  }
  return plain(wire.Message.encode({ answer: { nonce, description: message.description, key } }).finish());
}

/** Undefined: malformed. */
export function decodeMessage(bytes: Uint8Array): Question | Answer | undefined {
  const decoded = decodeSafely(bytes, (payload) => wire.Message.decode(payload));
  if (!decoded.ok) return undefined;
  const { question, answer } = decoded.value;
  const nonce = plain((answer ?? question)?.nonce ?? nothing);
  const key = plain((answer ?? question)?.key ?? nothing);
  if (nonce.length !== nonceBytes || key.length !== boxKeyBytes) return undefined;
  if (!answer) return { kind: "question", nonce, key };
  const description = plain(answer.description ?? nothing);
  if (description.length > descriptionBytesMax + boxOverheadBytes) return undefined;
  return { kind: "answer", nonce, description, key };
}

export function encodeDescription(description: Description): Uint8Array {
  const { cutOff, paths, warnings, flows } = description;
  const encoded = wire.Description.encode({
    ...description,
    cutOff: [...cutOff],
    paths: paths.map(({ via, ...path }) => ({ ...path, via: via ?? "" })),
    warnings: [...warnings],
    flows: flows.map((flow) => ({ ...flow, policies: [...flow.policies] })),
    traffic: [...description.traffic],
  });
  return plain(encoded.finish());
}

/** Undefined: malformed, or beyond its bounds. */
export function decodeDescription(bytes: Uint8Array): Description | undefined {
  const decoded = decodeSafely(bytes, (payload) => wire.Description.decode(payload));
  if (!decoded.ok) return undefined;
  const { version, cutOff, paths, warnings, behindNat, flows } = decoded.value;
  const traffic = decoded.value.traffic.map(({ id, bytesIn, bytesOut }) => ({
    id: id ?? "",
    bytesIn: Math.round(bytesIn ?? 0),
    bytesOut: Math.round(bytesOut ?? 0),
  }));
  const isBounded =
    traffic.length <= trafficMax &&
    traffic.every((one) => areTexts([one.id], 1) && areQuantities(one.bytesIn, one.bytesOut)) &&
    cutOff.length <= cutOffMax &&
    paths.length <= pathsMax &&
    areTexts(warnings, warningsMax) &&
    areTexts([version], 1) &&
    cutOff.every(({ address, reason }) => areTexts([address, reason], 2)) &&
    paths.every(({ to, path, via, why }) => areTexts([to, path, via, why], 4)) &&
    flows.length <= flowsMax &&
    flows.flatMap(({ from, to }) => [from, to]).every((end) => areTexts([end?.address, end?.name, end?.host], 3)) &&
    flows.every(
      (one) =>
        areTexts([one.protocol], 1) &&
        areTexts(one.policies ?? [], policiesMax) &&
        areQuantities(one.bytesOut, one.bytesIn),
    ) &&
    paths.every((path) => areQuantities(path.loss));
  if (!isBounded) return undefined;
  return {
    version,
    cutOff: cutOff.map(({ address, reason }) => ({ address: address ?? "", reason: reason ?? "" })),
    paths: paths.map(pathOf),
    warnings,
    behindNat,
    address: decoded.value.address ?? null,
    exposed: decoded.value.exposed,
    ready: decoded.value.ready,
    flows: flows.map(flowOf),
    traffic,
  };
}

function pathOf(path: wire.Path.$Properties): MapPathView {
  return {
    to: path.to ?? "",
    path: path.path ?? "",
    via: path.via || null,
    why: path.why ?? "",
    rttMicros: path.rttMicros ?? null,
    loss: path.loss ?? null,
    encrypted: path.encrypted ?? false,
  };
}

function flowOf(flow: wire.Flow.$Properties): MapFlowView {
  return {
    from: endOf(flow.from),
    to: endOf(flow.to),
    protocol: flow.protocol ?? "",
    port: flow.port ?? null,
    bytesOut: Math.round(flow.bytesOut ?? 0),
    bytesIn: Math.round(flow.bytesIn ?? 0),
    lastMs: flow.lastMs ?? 0,
    verdict: (["allowed", "denied"] as const).find((known) => known === flow.verdict) ?? "unjudged",
    policies: (flow.policies ?? []).filter((id) => policyId.test(id)),
  };
}

function endOf(end: wire.FlowEnd.$Properties | null | undefined): FlowEndView {
  return { address: end?.address ?? "", name: end?.name ?? null, host: end?.host ?? null };
}

function areTexts(texts: readonly (string | null | undefined)[], countMax: number): boolean {
  return texts.length <= countMax && texts.every((text) => (text?.length ?? 0) <= textLengthMax);
}

/** A double can be infinite or NaN, which JSON cannot represent. */
function areQuantities(...values: readonly (number | null | undefined)[]): boolean {
  return values.every((value) => value === null || value === undefined || (Number.isFinite(value) && value >= 0));
}

const nothing = new Uint8Array(0);
