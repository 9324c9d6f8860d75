/** Formats figures for display: short, with their unit, and a dash if unknown. */

const unknown = "–";

/** `0.3 ms`, `12 ms`, `1.2 s`. */
export function formatMicros(micros: number | null): string {
  if (micros === null) return unknown;
  return micros < 1_000_000 ? `${significant(micros / 1_000)} ms` : `${significant(micros / 1_000_000)} s`;
}

/** Formats a share from 0 to 1: `0 %`, `0.4 %`, `12 %`. */
export function formatShare(share: number | null): string {
  return share === null ? unknown : `${significant(share * 100)} %`;
}

const prefixes = ["", "k", "M", "G", "T", "P"];

/** `0 B`, `1.2 kB`, `340 MB`: powers of a thousand. */
export function formatBytes(bytes: number | null): string {
  if (bytes === null) return unknown;
  const power = Math.min(prefixes.length - 1, Math.max(0, Math.floor(Math.log10(Math.max(1, bytes)) / 3)));
  return `${significant(bytes / 1_000 ** power)} ${prefixes[power]}B`;
}

export function formatRate(bytesPerSecond: number | null): string {
  return bytesPerSecond === null ? unknown : `${formatBytes(bytesPerSecond)}/s`;
}

/** `5 s`, `3 min`, `2 h`, `4 d`. */
export function formatAge(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 90) return `${seconds} s`;
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`;
  return seconds < 129_600 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} d`;
}

/** `14:03:22`, of the browser's clock and zone. */
export function formatTime(ms: number): string {
  return new Date(ms).toLocaleTimeString("en-GB");
}

/** `1 host`, `3 hosts`. */
export function count(number: number, noun: string): string {
  return `${number.toLocaleString("en-GB")} ${noun}${number === 1 ? "" : "s"}`;
}

function significant(value: number): string {
  if (value === 0) return "0";
  return value >= 9.95 ? Math.round(value).toLocaleString("en-GB") : String(Number(value.toPrecision(2)));
}
