/** Flows as text, for `weave flows`. Pure. */
import { allowlistName } from "../../api/allowlists.ts";
import type { FlowEndView, FlowRecordsView, FlowsView, FlowView, RecordedFlowView } from "../../api/mesh-map.ts";
import { maxOf } from "../../base/lists.ts";
import { dnsPort } from "../../host/filter/dns-ports.ts";
import { bytes, duration, table } from "../render.ts";
import { gapLines, protocolPortText, watchedLines } from "./flow-records-text.ts";

/** The filters of `weave flows`. */
export interface FlowFilters {
  readonly ends: readonly string[];
  readonly denied: boolean;
  /** The length of the period. The default is an hour. */
  readonly sinceMs?: number;
}

/** A row of a table, and the lines below it. */
export interface Row {
  readonly cells: readonly string[];
  readonly remedies: readonly string[];
}

export const hourMs = 3_600_000;

/**
 * @example
 * FROM  TO  PORT      SENT    RETURNED  LAST  VERDICT
 * web   db  tcp/5432  1.2MiB  34.5MiB   3s    allowed by default/db
 */
export function flowsText(view: FlowsView, selection: FlowFilters): string {
  const { flows, countedMs } = view;
  const isFiltered = flows.some(({ verdict, policies }) => verdict !== "allowed" || policies.length > 0);
  const rows = [headOf(selection), ...flows.map((flow) => rowOf(flow, selection))];
  const shown = isFiltered ? rows : rows.map((row) => ({ ...row, cells: row.cells.slice(0, -1) }));
  const isWholePeriod = countedMs >= (selection.sinceMs ?? hourMs);
  const period = isWholePeriod
    ? periodText(selection)
    : `since the router started recording ${duration(countedMs)} ago`;
  const none = `this host's containers had no ${soughtText(selection)} ${period}`;
  return [
    ...(flows.length === 0 ? [none] : linesOf(shown)),
    ...(flows.length > 0 && !isWholePeriod
      ? [`these are the ${soughtText({ ...selection, ends: [] })} ${period}`]
      : []),
    ...lossLines(view, selection),
    ...hintLines(flows, selection),
  ].join("\n");
}

export function headOf({ denied }: FlowFilters): Row {
  return { cells: ["FROM", "TO", "PORT", ...(denied ? [] : ["SENT", "RETURNED"]), "LAST", "VERDICT"], remedies: [] };
}

export function rowOf(flow: FlowView, { denied }: FlowFilters): Row {
  const traffic = denied ? [] : [bytes(flow.bytesOut), bytes(flow.bytesIn)];
  const ends = [endText(flow.from), endText(flow.to)];
  return {
    cells: [...ends, protocolPortText(flow), ...traffic, duration(flow.lastMs), verdictText(flow)],
    remedies: denied ? remediesOf(flow) : [],
  };
}

/** Aligns the rows, and indents each remedy on a line of its own, so that a command is easy to copy. */
export function linesOf(rows: readonly Row[]): readonly string[] {
  const aligned = table(rows.map(({ cells }) => cells)).split("\n");
  return rows.flatMap(({ remedies }, at) => [aligned[at] as string, ...remedies.map((remedy) => `  ${remedy}`)]);
}

/** Says which flows the view lacks. */
export function lossLines({ omitted, missed }: FlowsView, { ends, denied }: FlowFilters): readonly string[] {
  const which = denied ? "older connections" : "more connections with less traffic";
  const remedy = ends.length === 0 ? ". To see one container's connections, run weave flows NAME" : "";
  return [
    ...(omitted > 0 ? [`${omitted} ${which} are not shown${remedy}`] : []),
    ...(missed > 0 ? [`${missed} packets were not counted, because there were too many connections`] : []),
  ];
}

/**
 * @example
 * FROM  TO  PORT      ANSWERED  FIRST  LAST  VERDICT
 * web   db  tcp/5432  yes       6d     3s    allowed by default/db
 */
export function weekText({ hosts }: FlowRecordsView, selection: FlowFilters): string {
  const recorded = withoutUsedNames(hosts.flatMap((host) => host.flows)).toSorted((a, b) => a.lastMs - b.lastMs);
  // Merge duplicates, because the client's host and the server's host both record a connection.
  const same = Map.groupBy(recorded, ({ from, to, protocol, port, verdict }) =>
    JSON.stringify([from.host, nameOf(from), to.host, nameOf(to), protocol, port, verdict === "denied"]),
  );
  // Containers on different hosts may have the same name.
  const hostNames = new Map(hosts.length > 1 ? hosts.map(({ id, name }) => [id, name || id]) : []);
  const placed = (end: FlowEndView) =>
    endText(end, end.type === "container" && end.host !== null ? hostNames.get(end.host) : undefined);
  const reporters = new Map(hosts.slice(1).flatMap(({ id, name, flows }) => flows.map((flow) => [flow, name || id])));
  const rows = Array.from(same.values(), (copies) => {
    const latest = copies[0] as RecordedFlowView;
    const evaluated = copies.find(({ verdict }) => verdict !== "unknown") ?? latest;
    const answered = copies.some((flow) => flow.answered) ? "yes" : "no";
    const ages = [maxOf(copies.map(({ firstMs }) => firstMs)), latest.lastMs].map((ms) => duration(ms));
    return {
      cells: [
        placed(latest.from),
        placed(latest.to),
        protocolPortText(latest),
        answered,
        ...ages,
        verdictText(evaluated),
      ],
      remedies: selection.denied ? remediesOf(evaluated, reporters.get(evaluated)) : [],
    };
  });
  const head = { cells: ["FROM", "TO", "PORT", "ANSWERED", "FIRST", "LAST", "VERDICT"], remedies: [] };
  const list =
    rows.length === 0
      ? [`no ${soughtText(selection)} were recorded ${periodText(selection)}`]
      : linesOf([head, ...rows]);
  return [...list, ...watchedLines(hosts), ...gapLines(hosts), ...hintLines(recorded, selection)].join("\n");
}

/** Leaves out the query for a name to which its client has connected, because that connection's row says more. */
function withoutUsedNames(flows: readonly RecordedFlowView[]): readonly RecordedFlowView[] {
  const pairsOf = ({ from, to }: RecordedFlowView) =>
    [to.name, ...(to.services ?? [])].map((name) => JSON.stringify([from.host, from.name, name]));
  const used = new Set(flows.filter(({ protocol }) => protocol !== "dns").flatMap(pairsOf));
  return flows.filter(
    (flow) => flow.protocol !== "dns" || flow.verdict === "denied" || !pairsOf(flow).some((pair) => used.has(pair)),
  );
}

/**
 * Returns what would allow a denied flow.
 * @param otherHost the name of the host that recorded the flow, unless that is this host
 */
function remediesOf({ missing = [], remedy, port }: RecordedFlowView, otherHost?: string): readonly string[] {
  // The prefix also keeps a pasted line from changing a container of the same name on this host.
  const place = otherHost === undefined ? "" : `on ${otherHost}: `;
  if (missing.length === 0) return remedy === undefined ? [] : [place + remedy];
  const isToDnsServer = port === dnsPort && missing.some(({ command }) => command !== undefined);
  const warning = "warning: with another DNS server, the container can send queries for any name";
  const lines = missing.map((item) => {
    const { scope, entry, state, command } = item;
    if (command !== undefined) return scope === "mesh" ? command : place + command;
    if (state === "added") return `the allowlist of ${allowlistName(item)} now allows ${entry}`;
    if (scope === "mesh") return `the allowlist of ${allowlistName(item)} no longer exists`;
    // A flow knows its container by name, so it loses a renamed one too.
    const fate = scope === "container" ? "removed or renamed" : "removed";
    return `${allowlistName(item)} was ${fate}. If you create it again, add ${entry} to its weave.egress label`;
  });
  return isToDnsServer ? [warning, ...lines] : lines;
}

function hintLines(flows: readonly RecordedFlowView[], { denied }: FlowFilters): readonly string[] {
  const lacking = flows.flatMap(({ missing = [] }) => missing.filter(({ state }) => state === "missing"));
  if (!denied) return lacking.length > 0 ? ["to see how to allow a denied connection, add --denied"] : [];
  return lacking.some(({ scope }) => scope === "mesh") ? ["commands with --mesh must be run on an admin host"] : [];
}

function periodText({ sinceMs = hourMs }: FlowFilters): string {
  return `in the last ${sinceMs === hourMs ? "hour" : duration(sinceMs)}`;
}

function soughtText({ ends, denied }: FlowFilters): string {
  const matching = ends.length === 0 ? "" : ` that match ${ends.map((end) => `"${end}"`).join(" or ")}`;
  return `${denied ? "denied " : ""}connections${matching}`;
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
  return name ?? address ?? "(external)";
}
