/** The table of figures in docs/design/scale.md: reads its rows, and formats new ones. */
import { readFileSync } from "node:fs";
import { bytesPerHost, type EventName, eventNames, type Measurement } from "./events.ts";

export interface MeshSize {
  readonly hosts: number;
  readonly connectionLimit: number;
}

export interface Row extends MeshSize {
  readonly event: EventName;
  /** 0 for `idle`, whose cell is empty. */
  readonly agreedMs: number;
  readonly bytesPerHost: number;
}

const page = new URL("../../docs/design/scale.md", import.meta.url);

/** @throws Error if a row that begins with a number has another form than `rowOf` gives it */
export function rowsOfPage(): readonly Row[] {
  const lines = readFileSync(page, "utf8").split("\n");
  return lines.filter((line) => /^\| \d/.test(line)).map(parseRow);
}

function parseRow(line: string): Row {
  const cells = /^\| (\d+) \| (\d+) \| `(\w+)` \|(?: ([\d.]+) s)? \| ([\d.]+) kB \|$/.exec(line.replaceAll(",", ""));
  const event = eventNames.find((name) => name === cells?.[3]);
  if (!cells || !event) throw new Error(`cannot read this row of docs/design/scale.md: ${line}`);
  return {
    hosts: Number(cells[1]),
    connectionLimit: Number(cells[2]),
    event,
    agreedMs: 1_000 * Number(cells[4] ?? 0),
    bytesPerHost: 1_000 * Number(cells[5]),
  };
}

export function rowOf({ hosts, connectionLimit }: MeshSize, measurement: Measurement): string {
  const { event, agreedMs } = measurement;
  const seconds = Number.isFinite(agreedMs) ? ` ${(agreedMs / 1_000).toFixed(1)} s` : " never";
  const kilobytes = (bytesPerHost(measurement) / 1_000).toLocaleString("en", { maximumSignificantDigits: 3 });
  const size = `${hosts.toLocaleString("en")} | ${connectionLimit}`;
  return `| ${size} | \`${event}\` |${event === "idle" ? "" : seconds} | ${kilobytes} kB |`;
}

/** The kinds of messages that cost most, for a person who looks for the cause of a change. */
export function largestKinds({ bytesByKind }: Measurement): string {
  const largest = [...bytesByKind].toSorted(([, a], [, b]) => b - a).slice(0, 4);
  return largest.map(([kind, bytes]) => `${kind} ${Math.round(bytes).toLocaleString("en")} B`).join(", ");
}
