/** The table of figures in docs/design/scale.md: reads its rows, compares measurements with them, and formats new ones. */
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

/** Any change of the router shifts its random timers, and so changes the figures as another `--seed` does. */
const tolerance = { idleBytes: 0.1, eventBytes: 0.25, lateMs: 5_000 };

/** Returns a message if the hosts agreed later than the row says, or sent more or fewer bytes. */
export function differenceFrom(row: Row, measurement: Measurement): string | undefined {
  const share = row.event === "idle" ? tolerance.idleBytes : tolerance.eventBytes;
  const isInTime = measurement.agreedMs <= row.agreedMs + tolerance.lateMs;
  const hasSameBytes = Math.abs(bytesPerHost(measurement) - row.bytesPerHost) <= share * row.bytesPerHost;
  if (isInTime && hasSameBytes) return undefined;
  const measured = `${rowOf(row, measurement)} (${largestKinds(measurement)})`;
  return `measured ${measured}, but the page has ${row.agreedMs / 1_000} s and ${row.bytesPerHost / 1_000} kB. If that is intended, correct docs/design/scale.md`;
}

/** The kinds of messages that cost most, for a person who looks for the cause of a change. */
export function largestKinds({ bytesByKind }: Measurement): string {
  const largest = [...bytesByKind].toSorted(([, a], [, b]) => b - a).slice(0, 4);
  return largest.map(([kind, bytes]) => `${kind} ${Math.round(bytes).toLocaleString("en")} B`).join(", ");
}
