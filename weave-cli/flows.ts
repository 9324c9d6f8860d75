/** `weave flows`: the connections of this host's containers in the last hour, most traffic first. */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../api/client.ts";
import type { FlowEndView, FlowsView, FlowView } from "../api/mesh-map.ts";
import { print, printNext } from "./output.ts";
import { bytes, duration, table } from "./render.ts";

export interface FlowsOptions {
  readonly json?: boolean;
  readonly follow?: boolean;
}

const everyMs = 2_000;
const hourMs = 3_600_000;

/** `ends`: only flows with one of these in a name or address. */
export async function flows(ends: readonly string[], { json = false, follow = false }: FlowsOptions): Promise<void> {
  const client = new WeaveClient();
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
 * FROM             TO              SERVICE   SENT  RETURNED  LAST  POLICY
 * web   db  tcp/5432  1.2M  34.5M     3s    allowed by default/db
 */
function flowsText({ flows: all, omitted, missed, countedMs }: FlowsView, ends: readonly string[]): string {
  const isJudged = all.some(({ verdict }) => verdict !== "unjudged");
  const rows = all.map((flow) => [
    endText(flow.from),
    endText(flow.to),
    serviceText(flow),
    bytes(flow.bytesOut),
    bytes(flow.bytesIn),
    duration(flow.lastMs),
    ...(isJudged ? [flow.verdict === "unjudged" ? "-" : verdictText(flow)] : []),
  ]);
  const head = ["FROM", "TO", "SERVICE", "SENT", "RETURNED", "LAST", ...(isJudged ? ["POLICY"] : [])];
  const isWholeHour = countedMs >= hourMs;
  const period = isWholeHour ? "in the last hour" : `since the router began to count ${duration(countedMs)} ago`;
  const sought = ends.length === 0 ? "" : ` that match ${ends.map((end) => `"${end}"`).join(" or ")}`;
  const none = `this host's containers had no connections${sought} ${period}`;
  const lines = [rows.length === 0 ? none : table([head, ...rows])];
  if (rows.length > 0 && !isWholeHour) lines.push(`these are the connections ${period}`);
  const remedy = ends.length === 0 ? ". For those of one container: weave flows NAME" : "";
  if (omitted > 0) lines.push(`${omitted} more with less traffic are not shown${remedy}`);
  if (missed > 0) lines.push(`${missed} packets were not counted, because there were too many connections`);
  return lines.join("\n");
}

function verdictText({ verdict, policies }: FlowView): string {
  return policies.length === 0 ? verdict : `${verdict} by ${policies.join(", ")}`;
}

function endText({ address, name }: FlowEndView): string {
  return name ?? address ?? "visitors";
}

function serviceText({ protocol, port }: FlowView): string {
  return port === null ? protocol : `${protocol}/${port}`;
}
