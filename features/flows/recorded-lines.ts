/**
 * The text format of the week's record, for its file and for other hosts: one JSON line with a heading, then one line
 * for each connection. A damaged or invalid line is skipped, and the other lines are still read. Every string is
 * validated, because users copy names from the record into policies and commands. The module is pure.
 */
import * as v from "valibot";
import { FlowEndView, FlowView, MissingEntryView, type RecordedFlowView } from "../../api/mesh-map.ts";
import { labels } from "../../api/schema.ts";
import { parseIp } from "../../base/ip.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import { fieldsIn } from "../../base/json/values.ts";
import { isLabelKey, isNamespace } from "../../base/labels.ts";
import { listField, printableUpTo } from "../../base/wire-fields.ts";
import { isValidMissing } from "./missing-entries.ts";

/** The maximum length of one connection's line, which includes the labels of its client and its server. */
export const lineBytesMax = 16_384;
export const recordedNameBytesMax = 512;

export const milliseconds = wholeNumber(0, Number.MAX_SAFE_INTEGER);
export const sentence = printableUpTo(1_024);

const name = printableUpTo(recordedNameBytesMax);
const address = v.pipe(
  v.string(),
  v.check((text) => parseIp(text) !== undefined),
);
const dnsName = v.pipe(
  name,
  v.check((text) => text === dnsNameText(text)),
);
const port = wholeNumber(0, 65_535);
const checkedLabels = v.pipe(
  labels,
  v.check((all) => Object.entries(all).every(([key, value]) => isLabelKey(key) && v.is(name, value))),
);
const namedPort = v.object({ name, protocol: v.picklist(["TCP", "UDP", "SCTP"]), port });
const end = v.pipe(
  v.object({
    type: FlowEndView.entries.type,
    address: v.nullable(address),
    name: v.nullable(name),
    host: v.nullable(name),
    ended: v.optional(v.boolean()),
    services: v.optional(v.array(dnsName)),
    networks: v.optional(v.array(wholeNumber(1, 65_535))),
    namespace: v.optional(v.pipe(v.string(), v.check(isNamespace))),
    labels: v.optional(checkedLabels),
    resolvers: v.optional(v.array(address)),
    cluster: v.optional(name),
    namespaceLabels: v.optional(checkedLabels),
    ports: v.optional(v.array(namedPort)),
  }),
  v.check((read) => read.type !== "name" || (read.name !== null && read.name === dnsNameText(read.name))),
);
// The command is left out, because a user pastes it into a root shell. The host that shows it builds it itself.
const missingEntry = v.pipe(
  v.omit(MissingEntryView, ["command"]),
  v.check((read) => isValidMissing(read)),
);
const flow = v.object({
  from: end,
  to: end,
  protocol: v.pipe(v.string(), v.regex(/^[a-z0-9]{1,8}$/)),
  port: v.nullable(port),
  firstMs: milliseconds,
  lastMs: milliseconds,
  verdict: FlowView.entries.verdict,
  // A later release may have more reasons.
  reason: v.fallback(FlowView.entries.reason, undefined),
  policies: listField(v.pipe(v.string(), v.regex(/^\w[\w./-]*$/)), 1_024),
  missing: v.optional(listField(missingEntry, 1_024)),
  remedy: v.fallback(v.optional(sentence), undefined),
  answered: v.boolean(),
});

/**
 * Makes a queried DNS name safe to show. A name may contain any byte, so the characters that could have a meaning in a
 * shell, a terminal or the label `weave.egress` are replaced by `?`.
 */
export function dnsNameText(queried: string): string {
  return queried.toLowerCase().replace(/^-|[^a-z0-9_.-]/g, "?");
}

export interface Lines<Heading> {
  /** The parsed first line, or undefined if that line is damaged or invalid. */
  readonly heading: Heading | undefined;
  readonly flows: readonly RecordedFlowView[];
  /** The number of connection lines that were skipped because they are damaged or invalid. */
  readonly invalid: number;
}

export function recordedLinesOf(heading: object, flows: readonly RecordedFlowView[]): string {
  return [heading, ...flows].map((line) => `${JSON.stringify(line)}\n`).join("");
}

/**
 * Parses the text of a record, whose heading must match `schema`. Invalid lines are counted, and never cause an
 * exception.
 */
export function readLines<Heading>(text: string, schema: v.GenericSchema<unknown, Heading>): Lines<Heading> {
  const [first = "", ...lines] = text.split("\n").filter((line) => line !== "");
  const heading = v.safeParse(schema, fieldsIn(first));
  const flows = lines.flatMap((line) => {
    const read = line.length <= lineBytesMax ? v.safeParse(flow, fieldsIn(line), { abortEarly: true }) : undefined;
    return read?.success ? [read.output] : [];
  });
  return { heading: heading.success ? heading.output : undefined, flows, invalid: lines.length - flows.length };
}
