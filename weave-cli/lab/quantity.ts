/** Parses percentages, durations and rates as users type them. Errors show the accepted form. */
import { parseDuration } from "../../base/duration.ts";
import { invalidArgument } from "./error.ts";

/** Parses a percentage such as `5%`, `0.1%` or `5`, and returns parts per million. @throws LAB_INVALID_ARGUMENT */
export function parsePercentPpm(text: string): number {
  const percent = number(text, /^(\d+(?:\.\d+)?)%?$/);
  if (percent === undefined || percent > 100) throw invalid(text, "a percentage from 0% to 100%");
  return Math.round(percent * 10_000);
}

/**
 * Parses a duration of at most a minute, such as `20ms`, `1.5s` or `500us`, and returns microseconds.
 * @throws LAB_INVALID_ARGUMENT
 */
export function parseDurationUs(text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined || ms > 60_000) throw invalid(text, "a duration such as 20ms, 1.5s or 500us");
  return Math.round(1_000 * ms);
}

/**
 * Parses a rate such as `10mbit`, `500kbit` or `1gbit`, and returns bits per second, which is also the default unit.
 * `0` and `none` mean no limit, and return 0.
 * @throws LAB_INVALID_ARGUMENT
 */
export function parseRateBps(text: string): number {
  if (text === "none") return 0;
  const rate = scaled(text, { bit: 1, kbit: 1e3, mbit: 1e6, gbit: 1e9 }, "bit");
  if (rate === undefined || rate > 1e12) throw invalid(text, "a rate such as 10mbit, 500kbit or 1gbit");
  return Math.round(rate);
}

/**
 * Parses the size of an IP packet in bytes. `0` and `none` mean no limit, and return 0.
 * @throws LAB_INVALID_ARGUMENT
 */
export function parseMtu(text: string): number {
  const mtu = text === "none" ? 0 : number(text, /^(\d+)$/);
  if (mtu === undefined || mtu > 65_535) throw invalid(text, "a size in bytes, such as 1400");
  return mtu;
}

function scaled(text: string, units: Readonly<Record<string, number>>, unitDefault: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)([a-z]*)$/.exec(text.toLowerCase());
  const factor = units[match?.[2] === "" ? unitDefault : (match?.[2] ?? "")];
  return match === null || factor === undefined ? undefined : Number(match[1]) * factor;
}

function number(text: string, pattern: RegExp): number | undefined {
  const match = pattern.exec(text);
  return match === null ? undefined : Number(match[1]);
}

function invalid(text: string, wanted: string): Error {
  return invalidArgument(text, `${JSON.stringify(text)} is not ${wanted}`);
}
