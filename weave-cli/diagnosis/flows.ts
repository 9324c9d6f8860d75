/**
 * `weave flows`: the connections of this host's containers in the last hour, most traffic first, or those of the last
 * week.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import type { FlowEndView, FlowRecordsView, FlowsView, RecordedFlowView } from "../../api/mesh-map.ts";
import { maxOf } from "../../base/lists.ts";
import { exitStatuses } from "../exit-code.ts";
import { print, printNext } from "../output.ts";
import { bytes, duration, table } from "../render.ts";
import { gapLines, serviceText, watchedLines } from "./flow-records-text.ts";

export interface FlowsOptions {
  readonly json?: boolean;
  readonly follow?: boolean;
  readonly week?: boolean;
  /** Like `week`, but lists the connections of all hosts. */
  readonly all?: boolean;
}

const everyMs = 2_000;
const hourMs = 3_600_000;

/** @param ends if not empty, only flows whose source or destination contains one of these texts are listed */
export async function flows(ends: readonly string[], options: FlowsOptions): Promise<void> {
  const { json = false, follow = false, week = false, all = false } = options;
  const client = new WeaveClient();
  if (week || all) {
    const records = await client.call("GET /v1/flows/week", { ends: [...ends], hosts: all ? "all" : "self" });
    print({ json }, records, (view) => weekText(view, ends));
    if (records.hosts.some(({ state }) => state !== "answered")) process.exitCode = exitStatuses.timeout.status;
    return;
  }
  const read = () => client.call("GET /v1/flows", { ends: [...ends] });
  const text = (view: FlowsView) => flowsText(view, ends);
  if (!follow) return print({ json }, await read(), text);
  while (process.stdout.writable) {
    printNext({ json }, await read(), text);
    await sleep(everyMs);
  }
}

/**
 * @example
 * FROM  TO  PORT      SENT    RETURNED  LAST  VERDICT
 * web   db  tcp/5432  1.2MiB  34.5MiB   3s    allowed by default/db
 */
function flowsText({ flows: all, omitted, missed, countedMs }: FlowsView, ends: readonly string[]): string {
  const isJudged = all.some(({ verdict, policies }) => verdict !== "allowed" || policies.length > 0);
  const rows = all.map((flow) => [
    endText(flow.from),
    endText(flow.to),
    serviceText(flow),
    bytes(flow.bytesOut),
    bytes(flow.bytesIn),
    duration(flow.lastMs),
    ...(isJudged ? [verdictText(flow)] : []),
  ]);
  const head = ["FROM", "TO", "PORT", "SENT", "RETURNED", "LAST", ...(isJudged ? ["VERDICT"] : [])];
  const isWholeHour = countedMs >= hourMs;
  const period = isWholeHour ? "in the last hour" : `since the router began to count ${duration(countedMs)} ago`;
  const none = `this host's containers had no connections${soughtText(ends)} ${period}`;
  const lines = [rows.length === 0 ? none : table([head, ...rows])];
  if (rows.length > 0 && !isWholeHour) lines.push(`these are the connections ${period}`);
  const remedy = ends.length === 0 ? ". For those of one container: weave flows NAME" : "";
  if (omitted > 0) lines.push(`${omitted} more with less traffic are not shown${remedy}`);
  if (missed > 0) lines.push(`${missed} packets were not counted, because there were too many connections`);
  return lines.join("\n");
}

/**
 * @example
 * FROM  TO  PORT      ANSWERED  FIRST  LAST  VERDICT
 * web   db  tcp/5432  yes       6d     3s    allowed by default/db
 */
function weekText({ hosts }: FlowRecordsView, ends: readonly string[]): string {
  const recorded = hosts.flatMap((host) => host.flows).toSorted((a, b) => a.lastMs - b.lastMs);
  // Merge duplicates, because the client's host and the server's host both record a connection.
  const same = Map.groupBy(recorded, ({ from, to, protocol, port, verdict }) =>
    JSON.stringify([from.host, nameOf(from), to.host, nameOf(to), protocol, port, verdict === "denied"]),
  );
  // Containers on different hosts may have the same name.
  const hostNames = new Map(hosts.length > 1 ? hosts.map(({ id, name }) => [id, name || id]) : []);
  const placed = (end: FlowEndView) =>
    endText(end, end.type === "container" && end.host !== null ? hostNames.get(end.host) : undefined);
  const rows = Array.from(same.values(), (copies) => {
    const latest = copies[0] as RecordedFlowView;
    const judged = copies.find(({ verdict }) => verdict !== "unknown") ?? latest;
    const answered = copies.some((flow) => flow.answered) ? "yes" : "no";
    const ages = [maxOf(copies.map(({ firstMs }) => firstMs)), latest.lastMs].map((ms) => duration(ms));
    return [placed(latest.from), placed(latest.to), serviceText(latest), answered, ...ages, verdictText(judged)];
  });
  const head = ["FROM", "TO", "PORT", "ANSWERED", "FIRST", "LAST", "VERDICT"];
  const list = rows.length === 0 ? `no connections${soughtText(ends)} are recorded` : table([head, ...rows]);
  return [list, ...watchedLines(hosts), ...gapLines(hosts)].join("\n");
}

function soughtText(ends: readonly string[]): string {
  return ends.length === 0 ? "" : ` that match ${ends.map((end) => `"${end}"`).join(" or ")}`;
}

/** @example "denied by shop/db (policy_ingress)" */
function verdictText({ verdict, reason, policies }: RecordedFlowView): string {
  const by = reason === "egress_label" ? ["weave.egress"] : policies;
  const rules = by.length === 0 || verdict === "unknown" ? "" : ` by ${by.join(", ")}`;
  return `${verdict}${rules}${reason === undefined ? "" : ` (${reason})`}`;
}

/** @example "shop-web-1 (office, service web)" */
function endText(end: FlowEndView, host?: string): string {
  const notes = [host ?? [], end.services?.map((service) => `service ${service}`) ?? []].flat();
  return notes.length === 0 ? nameOf(end) : `${nameOf(end)} (${notes.join(", ")})`;
}

function nameOf({ address, name }: FlowEndView): string {
  return name ?? address ?? "(visitors)";
}
