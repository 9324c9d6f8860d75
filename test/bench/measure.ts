/** The figures of a row that is up, one after the other. A figure that a program could not take is left out. */

import { setTimeout as sleep } from "node:timers/promises";
import { anyStatus } from "../../host/run.ts";
import type { Ground } from "./ground.ts";
import { runPrioritized } from "./priority.ts";
import { busySeconds, megabytesOf } from "./process-usage.ts";
import { pingTimes, type Sums, sumsOf } from "./readings.ts";
import type { Way } from "./row.ts";
import { summaryOf } from "./statistics.ts";

/** Taken in each round, from one row at a time. */
const roundFigures = {
  tcp1: "TCP, one stream, Gbit/s",
  udpMax: "UDP of 64 bytes, thousands received in a second",
  rttIdle: "round trip, idle, ms",
  rttLoaded: "round trip beside a TCP stream, ms",
  cpuPerGigabyte: "CPU of the whole machine, s/GB",
  memory: "resident memory after traffic, MB",
} as const;
type RoundFigure = keyof typeof roundFigures;
export const restFigures = {
  restMemory: "resident memory at rest, MB",
  restPrivate: "private memory at rest, MB",
  restCpu: "CPU at rest, % of a core",
  restWakeUps: "wake-ups at rest, in a second",
  restTraffic: "traffic at rest, MB a day",
} as const;
export const figures = { ...roundFigures, ...restFigures, failover: "failover to a relay, s" } as const;
export type Figure = keyof typeof figures;
export type Reading = Partial<Record<Figure, number>>;

export interface MeasureOptions {
  /** The duration of each timed measurement. */
  readonly seconds: number;
  /** By default all but those at rest and the failover, which take minutes. */
  readonly figures?: readonly Figure[] | undefined;
}

const datagramBytes = 64;
const pingsPerSecond = 100;
/** Until a TCP stream has found its speed. */
const rampUpSeconds = 0.3;

/** Starts the receiving end of all figures. It ends with the ground. */
export async function serve(way: Way, ground: Ground): Promise<void> {
  await ground.start(way.to, "iperf3", ["--server"]);
  await sleep(300);
}

/** Call `serve` first. */
export async function measure(way: Way, { seconds, figures: wanted }: MeasureOptions): Promise<Reading> {
  let stream: Promise<Reading> | undefined;
  const oneStream = () => (stream ??= streamWithCost(way, seconds));
  const takers: Readonly<Record<RoundFigure, () => Promise<number | undefined>>> = {
    rttIdle: () => roundTrip(way, seconds),
    tcp1: async () => (await oneStream()).tcp1,
    cpuPerGigabyte: async () => (await oneStream()).cpuPerGigabyte,
    udpMax: () => kilopacketsReceived(way, seconds),
    rttLoaded: async () => (await Promise.all([loadedRoundTrip(way, seconds), iperf(way, seconds)]))[0],
    memory: async () => (way.processes.length === 0 ? undefined : megabytesOf(way.processes, "Rss")),
  };
  const reading: Reading = {};
  for (const figure of Object.keys(takers) as RoundFigure[]) {
    const value = wanted?.includes(figure) === false ? undefined : await takers[figure]();
    if (value !== undefined) reading[figure] = value;
  }
  return reading;
}

async function streamWithCost(way: Way, seconds: number): Promise<Reading> {
  const before = busySeconds();
  const { sum_received: received } = await iperf(way, seconds);
  if (received === undefined) return {};
  return { tcp1: received.bits_per_second / 1e9, cpuPerGigabyte: (busySeconds() - before) / (received.bytes / 1e9) };
}

/**
 * A second, by the receiver's bytes: its count of lost packets misses those at the end. The share of lost packets would mislead: on the
 * kernel's paths the sender does the receiver's work too, so it sends less and loses nothing.
 */
async function kilopacketsReceived(way: Way, seconds: number): Promise<number | undefined> {
  const words = ["--udp", `--length=${datagramBytes}`, "--bitrate=0"];
  const { sum_received: received, sum_sent: sent } = await iperf(way, seconds, words);
  return received && sent?.seconds ? received.bytes / sent.seconds / datagramBytes / 1_000 : undefined;
}

/** Empty if it failed. */
async function iperf({ from, address }: Way, seconds: number, words: readonly string[] = []): Promise<Sums> {
  const common = ["--client", address, "--json", `--time=${seconds}`, ...words];
  const options = { netns: from, timeoutMs: 1_000 * (seconds + 20), acceptStatus: anyStatus };
  return sumsOf((await runPrioritized("iperf3", common, options)).stdout);
}

/** The median, in milliseconds. */
async function roundTrip({ from, address }: Way, seconds: number): Promise<number | undefined> {
  const words = ["-n", `-c${Math.round(seconds * pingsPerSecond)}`, `-i${1 / pingsPerSecond}`, "-W1", address];
  const options = { netns: from, acceptStatus: anyStatus, timeoutMs: 1_000 * (2 * seconds + 20) };
  const { stdout } = await runPrioritized("ping", words, options);
  return summaryOf(pingTimes(stdout))?.median;
}

/** Ends before the stream does: ping often takes longer than its interval. */
async function loadedRoundTrip(way: Way, seconds: number): Promise<number | undefined> {
  await sleep(1_000 * rampUpSeconds);
  return roundTrip(way, 0.6 * (seconds - rampUpSeconds));
}
