/** The recorded connections that a file refuses, for `weave policy apply` with and without `--dry-run`. */
import { setTimeout as sleep } from "node:timers/promises";
import type { WeaveClient } from "../api/client.ts";
import type { PolicyDryRunView, RefusedConnectionView } from "../api/policy-suggestion.ts";
import type { AnswerOf, RequestOf } from "../api/routes.ts";
import { abridgedLines } from "../base/lists.ts";
import { exitStatuses } from "./exit-code.ts";
import { gapLines, serviceText, watchedLines } from "./flow-records-text.ts";
import { note, print, withProgress } from "./output.ts";
import { duration, plural, table } from "./render.ts";

type Request = RequestOf<"POST /v1/policy/objects">;

export const askingHosts = "asking all hosts for their recorded connections";
/** A large mesh sends its records in many pages. */
export const recordsTimeoutMs = 300_000;
/** The router compares with the policies that it has when the dry run arrives. A silent host must not delay the new ones for longer. */
const headStartMs = 1_000;
const rowsShown = 200;

/** Sets the exit status. */
export async function printDryRun(client: WeaveClient, request: Request, json: boolean): Promise<void> {
  const view = await withProgress(askingHosts, client.call("POST /v1/policy/dry-run", request, recordsTimeoutMs));
  print({ json }, view, dryRunText);
  if (view.refused.some((refusal) => isDueTo(view, refusal))) process.exitCode = exitStatuses.failed.status;
  else if (gapLines(view.hosts).length > 0) process.exitCode = exitStatuses.timeout.status;
}

/** The policies are applied also if the records cannot be read. */
export async function applyAndReport(
  client: WeaveClient,
  request: Request,
  json: boolean,
  appliedText: (view: AnswerOf<"POST /v1/policy/objects">) => string,
): Promise<void> {
  const judging = client.call("POST /v1/policy/dry-run", request, recordsTimeoutMs).catch((error: Error) => error);
  await Promise.race([judging, sleep(headStartMs, undefined, { ref: false })]);
  const applied = await client.call("POST /v1/policy/objects", request);
  if (!json) print({}, applied, appliedText);
  const view = await withProgress(askingHosts, judging);
  if (json) print({ json }, { ...applied, recorded: view instanceof Error ? null : view }, () => "");
  else if (view instanceof Error) note(`cannot list the recorded connections that are refused now: ${view.message}`);
  else print({}, view, reportText);
}

/**
 * @example
 * would refuse 1 of 12 recorded connections:
 *   FROM        TO         SERVICE   LAST    REFUSED BY
 *   shop-web-1  shop-db-1  tcp/5432  3m 10s  shop/db
 * h1, h2 watched for 7d 0h
 * nothing was applied
 */
export function dryRunText(view: PolicyDryRunView): string {
  const due = view.refused.filter((refusal) => isDueTo(view, refusal));
  const others = view.refused.filter((refusal) => !refusal.partly && !isDueTo(view, refusal)).length;
  const all = plural(view.judged, "recorded connection");
  return [
    ...(due.length === 0 ? [`would refuse none of ${all}`] : [`would refuse ${due.length} of ${all}:`, ...rowsOf(due)]),
    ...(others === 0 ? [] : [`other policies already refuse ${others}, which --json lists`]),
    ...watchedLines(view.hosts),
    ...gapWarnings(view),
    "nothing was applied",
  ].join("\n");
}

/** Empty if the complete records have no connection that the file refuses. */
export function reportText(view: PolicyDryRunView): string {
  const due = view.refused.filter((refusal) => isDueTo(view, refusal));
  const head = `the policies now refuse ${due.length} of ${plural(view.judged, "recorded connection")}:`;
  return [...(due.length === 0 ? [] : [head, ...rowsOf(due)]), ...gapWarnings(view)].join("\n");
}

/** False if policies outside the file refuse the connection with and without it, or if a port stays open to the same few networks. */
function isDueTo(view: PolicyDryRunView, { already, partly, policies }: RefusedConnectionView): boolean {
  return !already || (!partly && policies.some((id) => view.policies.includes(id)));
}

function gapWarnings({ hosts }: PolicyDryRunView): readonly string[] {
  return gapLines(hosts).map((line) => `! some connections were not checked: ${line}`);
}

function rowsOf(refused: readonly RefusedConnectionView[]): readonly string[] {
  const rows = refused
    .toSorted((a, b) => a.lastMs - b.lastMs)
    .map((refusal) => [
      refusal.from.address === null ? `${refusal.partly ? "some " : ""}visitors` : endText(refusal.from),
      endText(refusal.to),
      serviceText(refusal),
      duration(refusal.lastMs),
      refusal.policies.join(", ") || "-",
    ]);
  const lines = table([["FROM", "TO", "SERVICE", "LAST", "REFUSED BY"], ...rows], "  ").split("\n");
  return abridgedLines(lines, 1 + rowsShown, "connections, which --json lists");
}

function endText({ name, address, ended }: RefusedConnectionView["to"]): string {
  return `${name ?? address}${ended ? " (ended)" : ""}`;
}
