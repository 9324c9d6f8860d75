/** Formats figures for display: short, with their unit. */
import type { MapFlowView, MapPortView } from "../../../api/mesh-map.ts";

/** Formats microseconds: `0.3 ms`, `12 ms`, `1.2 s`. */
export function formatMicros(micros: number): string {
  return micros < 1_000_000 ? `${significant(micros / 1_000)} ms` : `${significant(micros / 1_000_000)} s`;
}

/** Formats a share from 0 to 1: `0 %`, `0.4 %`, `12 %`. */
export function formatShare(share: number): string {
  return `${significant(share * 100)} %`;
}

const prefixes = ["", "k", "M", "G", "T", "P"];

/** Formats bytes in powers of a thousand: `0 B`, `1.2 kB`, `340 MB`. */
export function formatBytes(bytes: number): string {
  const power = Math.min(prefixes.length - 1, Math.max(0, Math.floor(Math.log10(Math.max(1, bytes)) / 3)));
  return `${significant(bytes / 1_000 ** power)} ${prefixes[power]}B`;
}

/** Formats the protocol and port of a flow: `tcp/80`, `icmp`. */
export function formatPort({ protocol, port }: MapFlowView): string {
  return port === null ? protocol : `${protocol}/${port}`;
}

/** Formats the distinct ports of some flows, and names at most two of them: `tcp/80, udp/53 +2`. */
export function formatPorts(flows: readonly MapFlowView[]): string {
  const [first, second, ...rest] = [...new Set(flows.map(formatPort))].sort();
  return [first, second].filter(Boolean).join(", ") + (rest.length > 0 ? ` +${rest.length}` : "");
}

/** Formats the ports of a host for a row, and names at most `most` of them: `80, 443, 53/udp +2`. */
export function formatHostPorts(ports: readonly MapPortView[], most: number): string {
  const texts = [...new Set(ports.map(({ hostPorts }) => hostPorts.replace("/tcp", "")))];
  return texts.slice(0, most).join(", ") + (texts.length > most ? ` +${texts.length - most}` : "");
}

/** Cuts ids and keys to the 12 digits that Docker shows. */
export function withShortIds(text: string): string {
  return text.replace(/\b([0-9a-f]{12})[0-9a-f]{52}\b/g, "$1");
}

/** Formats a duration: `5 s`, `3 min`, `2 h`, `4 d`. */
export function formatAge(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 90) return `${seconds} s`;
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`;
  return seconds < 129_600 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} d`;
}

/** Formats a time in the browser's time zone: `14:03` if it is today, and otherwise `3 Jan, 14:03`. */
export function formatTime(ms: number): string {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  const day = isToday ? {} : ({ day: "numeric", month: "short" } as const);
  return new Date(ms).toLocaleString("en-GB", { ...day, hour: "2-digit", minute: "2-digit" });
}

/** Formats a number with its noun: `1 host`, `3 hosts`. */
export function count(number: number, noun: string, plural = `${noun}s`): string {
  return `${number.toLocaleString("en-GB")} ${number === 1 ? noun : plural}`;
}

function significant(value: number): string {
  if (value === 0) return "0";
  return value >= 9.95 ? Math.round(value).toLocaleString("en-GB") : String(Number(value.toPrecision(2)));
}
