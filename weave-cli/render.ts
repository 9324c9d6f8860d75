/** Columns, durations and sizes as text. Pure. */

/**
 * Formats rows as a table, in which each column is as wide as its widest cell. The last cell of a row is not padded,
 * and does not widen its column.
 * @example table([["a", "bcd"], ["aaa", "b"]]) // "a    bcd\naaa  b"
 */
export function table(rows: readonly (readonly string[])[], indent: string = ""): string {
  const widths: number[] = [];
  for (const row of rows)
    row.slice(0, -1).forEach((cell, at) => {
      widths[at] = Math.max(widths[at] ?? 0, cell.length);
    });
  return rows
    .map(
      (row) =>
        indent +
        row
          .map((cell, at) => (at === row.length - 1 ? cell : cell.padEnd(widths[at] as number)))
          .join("  ")
          .trimEnd(),
    )
    .join("\n");
}

/**
 * Formats `label: value` lines with the colons aligned, as Weave Net's status does. Omits entries without a value.
 * @example labelled([["Name", "h1"], ["Peers", "2"]], 7) // "   Name: h1\n  Peers: 2"
 */
export function labelled(entries: readonly (readonly [string, string | undefined])[], width: number): string {
  return entries
    .filter((entry): entry is readonly [string, string] => entry[1] !== undefined)
    .map(([label, value]) => `${label.padStart(width)}: ${value}`)
    .join("\n");
}

/** @example duration(3_720_000) // "1h 2m" */
export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)}ms`;
  const seconds = Math.floor(ms / 1_000);
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3_600) return `${Math.floor(seconds / 60)}m ${seconds % 60}s`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3_600)}h ${Math.floor((seconds % 3_600) / 60)}m`;
  return `${Math.floor(seconds / 86_400)}d ${Math.floor((seconds % 86_400) / 3_600)}h`;
}

/** Like `duration`, without a second unit that is zero. For periods that a user has chosen, such as "30d". */
export function period(ms: number): string {
  return duration(ms).replace(/ 0[hms]$/, "");
}

/** @example bytes(1536) // "1.5KiB" */
export function bytes(count: number): string {
  let value = count;
  for (const unit of ["B", "KiB", "MiB", "GiB"]) {
    if (value < 1_024) return `${unit === "B" ? value : value.toFixed(1)}${unit}`;
    value /= 1_024;
  }
  return `${value.toFixed(1)}TiB`;
}

/** @example rate(12_500) // "100 kbit/s" */
export function rate(bytesPerSecond: number): string {
  const kbits = (8 * bytesPerSecond) / 1_000;
  if (kbits < 1_000) return `${Math.round(kbits)} kbit/s`;
  return kbits < 1e6 ? `${(kbits / 1e3).toFixed(1)} Mbit/s` : `${(kbits / 1e6).toFixed(1)} Gbit/s`;
}

/** Formats a round-trip time in milliseconds, with two decimals below 10 ms. Returns `-` for null. */
export function roundTrip(micros: number | null): string {
  if (micros === null) return "-";
  return micros < 10_000 ? `${(micros / 1_000).toFixed(2)}ms` : `${Math.round(micros / 1_000)}ms`;
}

/** @example plural(1, "peer") // "1 peer" */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * Formats a loss rate from 0 to 1 as a percentage, or as `-` if it is not measured. Any loss shows as at least 0.1%.
 */
export function lossText(share: number | null): string {
  if (share === null) return "-";
  return share === 0 ? "0%" : `${Math.max(0.1, 100 * share).toFixed(share < 0.1 ? 1 : 0)}%`;
}
