/** The router's decisions as text, for `weave policy explain` and `weave trace`. Pure. */
import type { DecisionView, OutcomeView, PortRangeView, Translator } from "../../api/decision.ts";
import { table } from "../render.ts";

export type DecisionVerdict = OutcomeView["verdict"];

/**
 * Returns the outcome for each server that the kernel may choose. Only a service has several. Other alternatives rest
 * on the claim of a confined host, which must not change the verdict, and which the outcome has as a note.
 */
export function outcomesOf({ outcome, alternatives }: DecisionView): readonly OutcomeView[] {
  return outcome.translatedBy.includes("service") ? [outcome, ...alternatives] : [outcome];
}

/** Returns the least permissive verdict. A connection is dependable only if every server that it may go to allows it. */
export function worstVerdict(all: readonly { readonly verdict: DecisionVerdict }[]): DecisionVerdict {
  return (["denied", "unknown"] as const).find((wanted) => all.some(({ verdict }) => verdict === wanted)) ?? "allowed";
}

/** Returns the range that represents all ports: the first allowed one, else the first unknown one, else the first. */
export function bestRange(ranges: readonly PortRangeView[]): PortRangeView {
  const first = (verdict: DecisionVerdict) => ranges.find(({ outcome }) => outcome.verdict === verdict);
  return (first("allowed") ?? first("unknown") ?? ranges[0]) as PortRangeView;
}

/** Joins a denial's or an unknown verdict's sentence with its remedy. */
export function stopText({ sentence, remedy }: Pick<OutcomeView["notes"][number], "sentence" | "remedy">): string {
  return remedy === null ? sentence : `${sentence}. ${remedy}`;
}

/** @example "denied on office (policy_ingress): the policy shop/db does not admit web. Add a rule" */
export function reasonLines(outcome: OutcomeView): readonly string[] {
  if (outcome.verdict === "allowed") return [];
  const label = outcome.verdict === "denied" ? `denied on ${outcome.host.name}` : "unknown";
  return [`  ${label} (${outcome.reason}): ${stopText(outcome)}`];
}

/** Says why an allowed packet probably misses the server that the user means. */
export function noteLines({ notes }: OutcomeView): readonly string[] {
  return notes.map((note) => `  ! ${stopText(note)}`);
}

const translators: Readonly<Record<Translator, string>> = {
  service: "the service address",
  publish: "weave publish",
  runtime_port: "the runtime's published port",
  recorded: "the host",
};

function placeText({ address, port }: OutcomeView["server"]): string {
  if (port === null) return address;
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}

/** Returns the name of the container at which the packet arrives, if it gets that far. */
export function serverName({ hops }: OutcomeView): string | undefined {
  const exit = hops.at(-1)?.exit;
  return exit?.kind === "container" || exit?.kind === "egress" ? (exit.name ?? undefined) : undefined;
}

/** @example "weave publish translates 198.51.100.1:8080 to 10.32.0.2:80 (db), which sees the client as 10.32.0.1" */
export function translationLines(outcome: OutcomeView): readonly string[] {
  const { dialled, server, client, translatedBy } = outcome;
  if (translatedBy.length === 0) return [];
  const by = [...new Set(translatedBy)].map((code) => translators[code]);
  const name = serverName(outcome);
  const target = name === undefined ? placeText(server) : `${placeText(server)} (${name})`;
  const seen = name === undefined ? "" : `, which sees the client as ${client}`;
  return [`  ${by.join(" and ")} translate${by.length === 1 ? "s" : ""} ${placeText(dialled)} to ${target}${seen}`];
}

/** Returns a line for each end that a policy selects. */
export function policyLines({ policies }: OutcomeView): readonly string[] {
  const rows = policies.map(({ direction, pod, sentence }) => [`${direction} of ${pod}`, sentence]);
  return rows.length === 0 ? [] : [table(rows, "  ")];
}

/** Whether all ranges are allowed without the help of any rule or translation, so that listing them says nothing. */
export function isUnrestricted(ranges: readonly PortRangeView[]): boolean {
  return ranges.every(
    ({ outcome }) => outcome.verdict === "allowed" && outcome.policies.length + outcome.translatedBy.length === 0,
  );
}

/**
 * Lists the ranges that are not denied.
 * @example
 *   TCP 5432        by shop/db ingress 1
 *   every UDP port  by shop/web egress 1, shop/db ingress 2
 */
export function openRangeLines(ranges: readonly PortRangeView[]): readonly string[] {
  const rows = ranges
    .filter(({ outcome }) => outcome.verdict !== "denied")
    .map((range) => [portsText(range), rangeNote(range)]);
  return rows.length === 0 ? [] : [table(rows, "  ")];
}

function portsText({ protocol, firstPort, lastPort }: PortRangeView): string {
  if (protocol === "other") return "other protocols";
  const name = protocol.toUpperCase();
  if (firstPort === null) return name;
  if (firstPort === 1 && lastPort === 65_535) return `every ${name} port`;
  return `${name} ${firstPort}${lastPort === firstPort ? "" : `-${lastPort}`}`;
}

function rangeNote(range: PortRangeView): string {
  const { outcome } = range;
  const rules = outcome.policies.flatMap(({ rule }) => rule ?? []);
  const denied = outcomesOf(range).filter(({ verdict }) => verdict === "denied").length;
  return [
    outcome.translatedBy.length > 0 && `forwarded to ${placeText(outcome.server)}`,
    outcome.verdict === "unknown" ? `unknown (${outcome.reason})` : rules.length > 0 && `by ${rules.join(", ")}`,
    denied > 0 && `denied at ${denied} of ${outcomesOf(range).length} servers`,
  ]
    .filter(Boolean)
    .join("; ");
}
