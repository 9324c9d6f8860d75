/** `weave flows`: the connections of containers, from the router's live table or from the week's record. */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import type { FlowsView, FlowView } from "../../api/mesh-map.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, print, printNext } from "../output.ts";
import { type FlowFilters, flowsText, headOf, hourMs, linesOf, lossLines, rowOf, weekText } from "./flows-text.ts";

export interface FlowsOptions {
  readonly json?: boolean;
  readonly denied?: boolean;
  readonly follow?: boolean;
  /** The period to list, in milliseconds. The default is an hour. */
  readonly since?: number;
  readonly allHosts?: boolean;
}

const everyMs = 1_000;

/** @param ends if not empty, only flows whose source or destination matches one of these texts are listed */
export async function flows(ends: readonly string[], options: FlowsOptions): Promise<void> {
  const { json = false, denied = false, follow = false, since, allHosts = false } = options;
  const client = new WeaveClient();
  const selection = { ends: [...ends], denied, ...(since !== undefined && { sinceMs: since }) };
  const sinceMs = since ?? hourMs;
  if (follow && sinceMs > hourMs)
    throw invalidField("since", "--follow cannot go back more than an hour. Use --since 1h, or omit --follow");
  if (!allHosts && sinceMs <= hourMs) {
    const read = () => client.call("GET /v1/flows", selection);
    if (follow) return followFlows(read, selection, json);
    const view = await read();
    // Only the record reaches back before the router's start. But the form of the JSON must depend on the flags alone,
    // so scripts get the live table, whose `countedMs` says how much of the period it covers.
    if (json || view.countedMs >= (since ?? 0)) return print({ json }, view, (shown) => flowsText(shown, selection));
  }
  const records = await client.call("GET /v1/flows/week", { ...selection, sinceMs, hosts: allHosts ? "all" : "self" });
  print({ json }, records, (view) => weekText(view, { ...selection, sinceMs }));
  if (records.hosts.some(({ state }) => state !== "answered")) process.exitCode = exitStatuses.timeout.status;
}

/** Prints the flows so far, oldest first, and then each flow again whenever its client has sent more. */
async function followFlows(read: () => Promise<FlowsView>, selection: FlowFilters, json: boolean): Promise<void> {
  let before = new Map<string, FlowView>();
  let losses: readonly string[] = [];
  /** The widest cell of each column so far. Columns only grow, so that later rows line up with earlier ones. */
  let widest: readonly string[] | undefined;
  const textOf = (news: readonly FlowView[]) => {
    const rows = [...(widest === undefined ? [headOf(selection)] : []), ...news.map((flow) => rowOf(flow, selection))];
    for (const { cells } of rows)
      widest = cells.map((cell, at) => ((widest?.[at]?.length ?? 0) > cell.length ? (widest?.[at] as string) : cell));
    return linesOf([{ cells: widest ?? [], remedies: [] }, ...rows])
      .slice(1)
      .join("\n");
  };
  while (process.stdout.writable) {
    const view = await read();
    const news = view.flows.filter((flow) => hasGrown(before.get(keyOf(flow)), flow));
    printNext(
      { json },
      news.toSorted((a, b) => b.lastMs - a.lastMs),
      textOf,
    );
    before = new Map(view.flows.map((flow) => [keyOf(flow), flow]));
    const lost = lossLines(view, selection);
    if (lost.length > losses.length) for (const line of lost) note(line);
    losses = lost;
    await sleep(everyMs);
  }
}

/** The packet count also falls, when old traffic expires, so a younger last packet counts as growth too. */
function hasGrown(before: FlowView | undefined, flow: FlowView): boolean {
  return before === undefined || flow.packetsOut > before.packetsOut || flow.lastMs < before.lastMs;
}

/** Identifies a row over time. All addresses of a DNS name share one row. */
function keyOf({ from, to, protocol, port, verdict, reason, policies }: FlowView): string {
  const addresses = to.type === "name" || from.address === null ? [] : [from.address, to.address];
  return JSON.stringify([from.name, to.name, addresses, protocol, port, verdict === "denied" && reason, policies]);
}
