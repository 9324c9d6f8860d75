/**
 * Encodes and decodes the survey's messages, with size limits. Decoding never throws. Version history: 1.
 *
 *   Question     nonce (24), key (32)
 *   Answer       nonce (24), description (up to `descriptionBytesMax`) in a NaCl box, key (32)
 *   PageQuery nonce (24), key (32), after (up to `cursorLengthMax`)
 *   PageAnswer   nonce (24), key (32), page (up to `pageBytesMax`) in a NaCl box
 *   Probe        two addresses, protocol, port
 *   AppliedQuery  nonce (24), key (32), up to `recordsPerQueryMax` versions of records, a kind of restriction
 *   AppliedAnswer    nonce (24), state, cause, and optionally a key (32) and reasons in a NaCl box
 *   LabelsQuery   nonce (24), key (32), up to `idsPerQueryMax` container ids
 *   LabelsAnswer     nonce (24), key (32), page (up to `labelPageBytesMax`) in a NaCl box
 *   Description  with the limits of `description.ts`
 */

import * as v from "valibot";
import { RecordVersionView } from "../../api/barrier.ts";
import { anyReason } from "../../api/decision.ts";
import { FlowEndView, WorkloadView } from "../../api/mesh-map.ts";
import { decodeSafely } from "../../base/bytes.ts";
import { weave_survey as wire } from "../../base/generated/survey.js";
import { isIp } from "../../base/ip.ts";
import { restrictionKinds } from "../../base/restriction-kinds.ts";
import { warningKinds } from "../../base/warning-kinds.ts";
import {
  bytesField,
  bytesUpTo,
  caseOf,
  decodeAs,
  encodeAs,
  listField,
  numberIn,
  printableUpTo,
  readCase,
} from "../../base/wire-fields.ts";
import { boxOverheadBytes } from "../../crypto/crypto.ts";
import {
  cutOffMax,
  flowsMax,
  type HostDescription,
  pathsMax,
  policiesMax,
  publishedMax,
  textLengthMax,
  trafficMax,
  warningsMax,
} from "./description.ts";

/** The size of a nonce of NaCl's box. */
export const boxNonceBytes = 24;
export const boxKeyBytes = 32;
/** The maximum size of an encoded description. A description in which all lists are full is smaller. */
export const descriptionBytesMax = 131_072;
export const pageBytesMax = 98_304;
export const cursorLengthMax = 64;
/** A question with this many records fits into one unicast, even if all have the longest key. */
export const recordsPerQueryMax = 128;
export const idsPerQueryMax = 256;
/** A page of shared labels holds at least the largest container, and fits into one unicast. */
export const labelPageBytesMax = 200 * 1_024;
export const surveyReasonsMax = 16;
export const surveyReasonBytesMax = 512;
/** Protobuf adds a tag and a length to each reason. */
const reasonsBytesMax = surveyReasonsMax * (surveyReasonBytesMax + 3);

/** Policy ids must be free of shell syntax, because the map shows them in commands that users copy into a shell. */
const policyId = /^\w[\w./-]*$/;

const query = { nonce: bytesField(boxNonceBytes), key: bytesField(boxKeyBytes) };
const address = v.pipe(v.string(), v.check(isIp));
const messages = {
  answer: caseOf("answer", { ...query, description: bytesUpTo(descriptionBytesMax + boxOverheadBytes) }),
  query: caseOf("query", query),
  pageQuery: caseOf("pageQuery", { ...query, after: v.pipe(v.string(), v.maxLength(cursorLengthMax)) }),
  pageAnswer: caseOf("pageAnswer", { ...query, page: bytesUpTo(pageBytesMax + boxOverheadBytes) }),
  settingsQuery: caseOf("settingsQuery", query),
  settingsAnswer: caseOf("settingsAnswer", { ...query, page: bytesUpTo(pageBytesMax + boxOverheadBytes) }),
  labelsQuery: caseOf("labelsQuery", { ...query, ids: listField(printableUpTo(128), idsPerQueryMax) }),
  labelsAnswer: caseOf("labelsAnswer", { ...query, page: bytesUpTo(labelPageBytesMax + boxOverheadBytes) }),
  factsQuery: caseOf("factsQuery", { ...query, after: v.pipe(v.string(), v.regex(/^\d{1,3}$/)) }),
  factsAnswer: caseOf("factsAnswer", { ...query, page: bytesUpTo(pageBytesMax + boxOverheadBytes) }),
  appliedQuery: caseOf("appliedQuery", {
    ...query,
    records: listField(RecordVersionView, recordsPerQueryMax),
    restriction: v.fallback(v.optional(v.picklist(restrictionKinds)), undefined),
    isComplete: v.optional(v.boolean()),
  }),
  appliedAnswer: caseOf("appliedAnswer", {
    nonce: query.nonce,
    state: v.fallback(v.picklist(["applied", "pending", "failed"]), "pending"),
    key: bytesField(0, boxKeyBytes),
    reasons: bytesUpTo(reasonsBytesMax + boxOverheadBytes),
    cause: v.fallback(v.optional(v.picklist(["missing-record", "not-admin", "failing"])), undefined),
  }),
  probe: caseOf("probe", {
    from: address,
    to: address,
    protocol: v.picklist(["tcp", "udp", "icmp"]),
    port: numberIn(0, 65_535),
  }),
};
export type SurveyQuery = v.InferOutput<typeof messages.query>;
export type SurveyAnswer = v.InferOutput<typeof messages.answer>;
export type PageQuery = v.InferOutput<typeof messages.pageQuery>;
export type PageAnswer = v.InferOutput<typeof messages.pageAnswer>;
export type AnnouncedProbe = Omit<v.InferOutput<typeof messages.probe>, "kind">;
export type FlowMessage = PageQuery | PageAnswer | v.InferOutput<typeof messages.probe>;
export type SettingsQuery = v.InferOutput<typeof messages.settingsQuery>;
export type SettingsAnswer = v.InferOutput<typeof messages.settingsAnswer>;
export type LabelsQuery = v.InferOutput<typeof messages.labelsQuery>;
export type LabelsAnswer = v.InferOutput<typeof messages.labelsAnswer>;
export type FactsQuery = v.InferOutput<typeof messages.factsQuery>;
export type FactsAnswer = v.InferOutput<typeof messages.factsAnswer>;
export type AppliedQuery = v.InferOutput<typeof messages.appliedQuery>;
export type AppliedAnswer = v.InferOutput<typeof messages.appliedAnswer>;
type Message =
  | SurveyQuery
  | SurveyAnswer
  | FlowMessage
  | SettingsQuery
  | SettingsAnswer
  | LabelsQuery
  | LabelsAnswer
  | FactsQuery
  | FactsAnswer
  | AppliedQuery
  | AppliedAnswer;

export function encodeSurveyMessage(message: Message): Uint8Array {
  return encodeAs(wire.Message, { [message.kind]: message });
}

/** Decodes a survey message. Returns undefined if the bytes are malformed. */
export function decodeSurveyMessage(bytes: Uint8Array): Message | undefined {
  const decoded = decodeSafely(bytes, (payload) => wire.Message.decode(payload));
  const message = decoded.ok ? readCase(messages, decoded.value) : undefined;
  return message?.ok ? message.value : undefined;
}

const reasonsSchema = v.object({ reasons: listField(printableUpTo(surveyReasonBytesMax), surveyReasonsMax) });

export function encodeReasons(reasons: readonly string[]): Uint8Array {
  return encodeAs(wire.Reasons, { reasons });
}

/** Decodes the reasons of an `AppliedAnswer`. Returns undefined if they are malformed, too long or not printable. */
export function decodeReasons(bytes: Uint8Array): readonly string[] | undefined {
  const decoded = decodeAs(wire.Reasons, reasonsSchema, bytes, "reasons");
  return decoded.ok ? decoded.value.reasons : undefined;
}

const text = v.pipe(v.string(), v.maxLength(textLengthMax));
/** A finite number that is not negative. A double on the wire can be infinite or NaN, which JSON cannot represent. */
const quantity = numberIn(0, Number.MAX_VALUE);
const byteCount = v.pipe(quantity, v.transform(Math.round));
const workload = v.object({ kind: WorkloadView.entries.kind, project: printableUpTo(63), service: printableUpTo(253) });
const flowEnd = v.object({
  type: v.fallback(FlowEndView.entries.type, "route"),
  address: v.nullable(text),
  name: v.nullable(text),
  host: v.nullable(text),
  workload: v.fallback(v.optional(workload), undefined),
});
const flow = v.object({
  from: flowEnd,
  to: flowEnd,
  protocol: text,
  port: v.nullable(v.number()),
  bytesOut: byteCount,
  bytesIn: byteCount,
  lastMs: v.number(),
  verdict: v.fallback(v.picklist(["allowed", "denied", "unknown"]), "unknown"),
  reason: v.fallback(v.optional(anyReason), undefined),
  policies: v.pipe(
    listField(text, policiesMax),
    v.transform((ids) => ids.filter((id) => policyId.test(id))),
  ),
});
const path = v.object({
  to: text,
  path: text,
  via: v.pipe(
    text,
    v.transform((via) => via || null),
  ),
  why: text,
  rttMicros: v.nullable(v.number()),
  loss: v.nullable(quantity),
  endpoint: v.nullable(v.pipe(v.string(), v.maxLength(64))),
  interface: v.nullable(v.pipe(v.string(), v.maxLength(15))),
  encrypted: v.boolean(),
});
const word = v.pipe(v.string(), v.maxLength(64));
const port = v.object({
  address: v.nullable(word),
  hostPorts: word,
  ports: word,
  name: text,
  target: v.nullable(word),
  dead: v.boolean(),
});
/** The maximum number of warning kinds in a description. It leaves room for the kinds that later releases add. */
const warningKindsMax = 32;
const descriptionSchema = v.object({
  version: text,
  cutOff: listField(v.object({ address: text, reason: text }), cutOffMax),
  traffic: listField(v.object({ id: text, bytesIn: byteCount, bytesOut: byteCount }), trafficMax),
  paths: listField(path, pathsMax),
  published: listField(port, publishedMax),
  warnings: listField(text, warningsMax),
  warningCounts: listField(
    v.object({ kind: v.fallback(v.picklist(warningKinds), "other"), count: v.number() }),
    warningKindsMax,
  ),
  behindNat: v.boolean(),
  address: v.nullable(v.number()),
  exposed: v.boolean(),
  ready: v.boolean(),
  flows: listField(flow, flowsMax),
});

export function encodeDescription(description: HostDescription): Uint8Array {
  return encodeAs(wire.Description, description);
}

/** Decodes a description. Returns undefined if it is malformed, or exceeds the limits of `description.ts`. */
export function decodeDescription(bytes: Uint8Array): HostDescription | undefined {
  const decoded = decodeAs(wire.Description, descriptionSchema, bytes, "description");
  return decoded.ok ? decoded.value : undefined;
}
