/** The text and the JSON document of a plan. Pure. */
import type { PlannedConnectionView, PlanView } from "../../api/plan.ts";
import { abridged, abridgedLines } from "../../base/lists.ts";
import { escapeControls } from "../../base/printable.ts";
import { gapLines, protocolPortText, watchedLines } from "../diagnosis/flow-records-text.ts";
import { inline } from "../policy/manifest-text.ts";
import { duration, plural, table } from "../render.ts";
import type { Change } from "./changes.ts";

/** The effect of some changes on the recorded connections. */
export interface Effect extends Omit<PlanView, "unchecked"> {
  /** The settings whose effect is not known, as in `Change.setting`. */
  readonly unchecked: readonly string[];
  /** The sentences of `checkOutdated`, if there are any. The lists of connections omit what those hosts will block. */
  readonly outdated?: readonly string[];
}

export interface Plan {
  readonly changes: readonly Change[];
  /** Null if no change concerns connections, or if the router could not check them. */
  readonly connections: Effect | null;
}

const signs = { add: "+", change: "~", remove: "-" } as const;
const rowsShown = 200;
const itemsShown = 10;

/** Returns the fields that the output of `--json` has for every command with a plan. */
export function planJson({ changes, connections }: Plan) {
  return {
    changed: changes.length > 0,
    changes: changes.map(({ action, host = null, setting, replaces = null, fields = [] }) => ({
      action,
      host,
      setting,
      replaces,
      fields,
    })),
    connections,
  };
}

/** Describes a plan that was not carried out. */
export function planLines({ changes, connections }: Plan): readonly string[] {
  return [...changes.flatMap(changeLines), ...effectLines(connections, true)];
}

/**
 * @example
 * ~ policy shop/db
 *     spec.ingress[0].ports[0].port: 6379 -> 6380
 */
export function changeLines({ action, host, setting, replaces, fields = [] }: Change): readonly string[] {
  const owner = replaces === undefined ? "" : `; replaces the setting made by admin ${replaces}`;
  return [
    `${signs[action]} ${host === undefined ? "" : `${host}: `}${setting}${owner}`,
    ...(action === "change" ? fields : []).map(({ path, before, after }) => {
      if (before === null) return `    + ${path}: ${inline(after)}`;
      if (after === null) return `    - ${path}: ${inline(before)}`;
      return `    ${path}: ${inline(before)} -> ${inline(after)}`;
    }),
  ].map((line) => escapeControls(line));
}

/**
 * Describes the effect on the recorded connections. After a real change, there are no lines unless there is an effect
 * or a gap in the records.
 * @example
 * would deny 1 of 12 recorded connections:
 *   FROM        TO         PORT      LAST    DENIED BY
 *   shop-web-1  shop-db-1  tcp/5432  3m 10s  policy_ingress: shop/db
 * h1, h2 watched for 7d 0h
 */
export function effectLines(effect: Effect | null, isDryRun: boolean): readonly string[] {
  if (effect === null) return [];
  const { denied, allowed, stillDenied, recorded, hosts } = effect;
  const gaps = gapsOf(effect);
  const all = plural(recorded, "recorded connection");
  const section = (verb: string, column: string, connections: readonly PlannedConnectionView[]) =>
    connections.length === 0 ? [] : [`${verb} ${connections.length} of ${all}:`, ...rowsOf(connections, column)];
  const changes = [
    ...section(isDryRun ? "would deny" : "the change denies", "DENIED BY", denied),
    ...section(isDryRun ? "would allow" : "the change allows", "WAS DENIED BY", allowed),
  ];
  const closed = stillDenied.filter(({ partly }) => !partly).length;
  const none =
    recorded === 0
      ? "there are no recorded connections to check the change against"
      : `would not affect ${recorded === 1 ? "the only recorded connection" : `any of the ${all}`}${gaps.length > 0 ? ", as far as is known" : ""}`;
  const summary = [
    ...(changes.length === 0 ? [none] : []),
    ...(closed === 0 ? [] : [`${plural(closed, "connection")} that worked earlier would stay denied; see --json`]),
    ...watchedLines(hosts),
  ];
  return [...changes, ...(isDryRun ? summary : []), ...gaps.map((line) => `! ${line}`)].map((line) =>
    escapeControls(line),
  );
}

/** Says why the lists of connections may be incomplete. There are no lines if they are complete. */
export function gapsOf({ hosts, unknown, unchecked, outdated = [] }: Effect): readonly string[] {
  const bySentence = Map.groupBy(unknown, ({ sentence }) => sentence);
  const unknownLines = Array.from(bySentence, ([sentence, same]) => {
    const listed = same.map(
      (connection) => `${clientText(connection)} to ${endText(connection.to)} ${protocolPortText(connection)}`,
    );
    return `the verdict on ${plural(same.length, "connection")} is unknown, because ${sentence}: ${abridged(listed, 3)}`;
  });
  return [
    ...abridgedLines(
      outdated.map((sentence) => `${sentence}; this plan does not list those connections`),
      itemsShown,
      "changes that some hosts are too old to support (use --json to list all)",
    ),
    ...gapLines(hosts).map((line) => `some connections were not checked: ${line}`),
    ...abridgedLines(unknownLines, itemsShown, "reasons for unknown verdicts (use --json to list all)"),
    ...(unchecked.length === 0
      ? []
      : [`the effect of these changes is unknown: ${abridged(unchecked, itemsShown, "; ")}`]),
  ];
}

function rowsOf(connections: readonly PlannedConnectionView[], column: string): readonly string[] {
  const rows = connections
    .toSorted((a, b) => a.lastMs - b.lastMs)
    .map((connection) => [
      clientText(connection),
      endText(connection.to),
      protocolPortText(connection),
      duration(connection.lastMs),
      `${connection.reason}: ${connection.policies.join(", ") || connection.sentence}`,
    ]);
  const lines = table([["FROM", "TO", "PORT", "LAST", column], ...rows], "  ").split("\n");
  return abridgedLines(lines, 1 + rowsShown, "connections (use --json to list all)");
}

function clientText({ from, partly }: PlannedConnectionView): string {
  return from.address === null ? `${partly ? "some " : ""}external clients` : endText(from);
}

function endText({ name, address, ended }: PlannedConnectionView["to"]): string {
  return `${name ?? address}${ended ? " (ended)" : ""}`;
}
