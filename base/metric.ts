/**
 * Metrics for Prometheus: a name, kind, help and labels, and how to read the samples from a snapshot. Names begin with
 * `weave_`, units are base units (seconds, bytes), and counters end in `_total`.
 */

type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [value: number | null, labels?: Labels];

/** The definition of one metric. `Reading` is the part of the snapshot from which its samples are read. */
export interface Metric<Reading> {
  readonly name: string;
  readonly kind: "gauge" | "counter";
  /** The metric's HELP text. It must be one line, without a backslash. */
  readonly help: string;
  readonly labels: readonly string[];
  /** Returns the metric's samples. A sample whose value is null is not exported. */
  readonly read: (reading: Reading) => readonly Sample[];
}

type Read<Reading> = (reading: Reading) => readonly Sample[];

export function gauge<Reading>(
  name: string,
  help: string,
  labels: readonly string[],
  read: Read<Reading>,
): Metric<Reading> {
  return { name: `weave_${name}`, kind: "gauge", help, labels, read };
}

export function counter<Reading>(
  name: string,
  help: string,
  labels: readonly string[],
  read: Read<Reading>,
): Metric<Reading> {
  return { name: `weave_${name}`, kind: "counter", help, labels, read };
}

/** Binds the metrics to `reading`, so that their `read` functions need no argument. */
export function withReading<Reading>(metrics: readonly Metric<Reading>[], reading: Reading): readonly Metric<void>[] {
  return metrics.map((metric) => ({ ...metric, read: () => metric.read(reading) }));
}

/** Defines a gauge with one sample and no labels. If `read` returns null, the gauge has no sample. */
export function singleGauge<Reading>(name: string, help: string, read: (reading: Reading) => number | null) {
  return gauge<Reading>(name, help, [], (reading) => [[read(reading)]]);
}

/** A counter with one sample and no labels. */
export function singleCounter<Reading>(name: string, help: string, read: (reading: Reading) => number | null) {
  return counter<Reading>(name, help, [], (reading) => [[read(reading)]]);
}

export const dropPrefix = /^drop(?=[A-Z])/;
export const snake = (name: string) => name.replace(/(?<=.)[A-Z]/g, (letter) => `_${letter}`).toLowerCase();
export const seconds = (ms: number | null) => (ms === null ? null : ms / 1_000);

/** Selects the drop counters from all counters of the datapath process, and returns them keyed by the drop reason. */
export function dropsIn(counts: Readonly<Record<string, number>>): Readonly<Record<string, number>> {
  const drops = Object.entries(counts).filter(([name]) => dropPrefix.test(name));
  return Object.fromEntries(drops.map(([name, count]) => [snake(name.replace(dropPrefix, "")), count]));
}

export function byReason(counts: Readonly<Record<string, number>>): readonly Sample[] {
  return Object.entries(counts).map(([reason, count]) => [count, { reason }]);
}

export function bothWays(inwards: number | undefined, outwards: number | undefined): readonly Sample[] {
  return [
    [inwards ?? null, { direction: "in" }],
    [outwards ?? null, { direction: "out" }],
  ];
}
