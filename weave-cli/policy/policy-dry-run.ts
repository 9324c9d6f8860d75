/**
 * Lists the recorded connections that a file's policies refuse, for `weave policy apply` with or without `--dry-run`.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { WeaveClient } from "../../api/client.ts";
import type { PolicyDryRunView, RefusedConnectionView } from "../../api/policy-suggestion.ts";
import type { AnswerOf, RequestOf } from "../../api/routes.ts";
import { abridgedLines } from "../../base/lists.ts";
import { gapLines, serviceText, watchedLines } from "../diagnosis/flow-records-text.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, print, withProgress } from "../output.ts";
import { duration, plural, table } from "../render.ts";

type Request = RequestOf<"POST /v1/policy/objects">;

export const askingHosts = "asking all hosts for their recorded connections";
/** How long to wait for the flow records of all hosts. It is long, because a large mesh sends them in many pages. */
export const recordsTimeoutMs = 300_000;
/**
 * How long to wait for the dry run before the policies are applied. The dry run's request must reach the router first,
 * because the router compares the new policies with those that it has at that moment. The wait is limited, so that a
 * host that does not answer cannot delay the new policies.
 */
const headStartMs = 1_000;
const rowsShown = 200;

/**
 * Prints what the policies would refuse. Sets the exit status to 1 if they refuse something, or to 6 if records are
 * missing.
 */
export async function printDryRun(client: WeaveClient, request: Request, json: boolean): Promise<void> {
  const view = await withProgress(askingHosts, client.call("POST /v1/policy/dry-run", request, recordsTimeoutMs));
  print({ json }, view, dryRunText);
  if (view.refused.some((refusal) => isDueTo(view, refusal))) process.exitCode = exitStatuses.failed.status;
  else if (gapLines(view.hosts).length > 0) process.exitCode = exitStatuses.timeout.status;
}

/**
 * Applies the policies, and lists the recorded connections that they refuse. Applies them even if no record can be
 * read.
 */
export async function applyAndReport(
  client: WeaveClient,
  request: Request,
  options: WaitOptions,
  appliedText: (view: AnswerOf<"POST /v1/policy/objects">) => string,
): Promise<void> {
  const { manifests } = request;
  const judging = client
    .call("POST /v1/policy/dry-run", { manifests }, recordsTimeoutMs)
    .catch((error: Error) => error);
  await Promise.race([judging, sleep(headStartMs, undefined, { ref: false })]);
  const applied = await client.call("POST /v1/policy/objects", request);
  if (!options.json) print({}, applied, appliedText);
  const view = await withProgress(askingHosts, judging);
  if (view instanceof Error && !options.json)
    note(`cannot list the recorded connections that are refused now: ${view.message}`);
  const result = { ...applied, recorded: view instanceof Error ? null : view };
  await printEnforced(client, options, { kinds: ["policies"] }, result, ({ recorded }) =>
    recorded === null ? "" : reportText(recorded),
  );
}

/**
 * @example
 * would refuse 1 of 12 recorded connections:
 *   FROM        TO         PORT      LAST    REFUSED BY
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

/**
 * Lists the connections that the applied file refuses. The text is empty if there are none and the records are
 * complete.
 */
export function reportText(view: PolicyDryRunView): string {
  const due = view.refused.filter((refusal) => isDueTo(view, refusal));
  const head = `the policies now refuse ${due.length} of ${plural(view.judged, "recorded connection")}:`;
  return [...(due.length === 0 ? [] : [head, ...rowsOf(due)]), ...gapWarnings(view)].join("\n");
}

/**
 * Whether the file's policies cause a refusal. They do not if other policies refuse the connection with or without the
 * file, or if a port stays open to the same few networks as before.
 */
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
  const lines = table([["FROM", "TO", "PORT", "LAST", "REFUSED BY"], ...rows], "  ").split("\n");
  return abridgedLines(lines, 1 + rowsShown, "connections, which --json lists");
}

function endText({ name, address, ended }: RefusedConnectionView["to"]): string {
  return `${name ?? address}${ended ? " (ended)" : ""}`;
}
