/**
 * `./test/bench/run --policy`: the cost of NetworkPolicy with 1,000 policies and 5,000 pods, 100 of them here: until it
 * is in force, in memory, and of connections.
 */

import { say } from "../progress.ts";
import { quantileOf, ratioOf, summaryOf } from "../statistics.ts";
import { policyGround } from "./ground.ts";
import { measureTraffic, reference, type TrafficReading, type TrafficReport } from "./traffic.ts";
import { type Changes, measureUpdates, type UpdatesReport } from "./updates.ts";

export interface PolicyReport {
  readonly updates: UpdatesReport;
  readonly traffic: TrafficReport;
}

/** Undefined when it was interrupted. */
export async function measurePolicy(rounds: number, signal: AbortSignal): Promise<PolicyReport | undefined> {
  try {
    await using ground = await policyGround(signal);
    say("loading all objects, then changing single ones");
    const updates = await measureUpdates(ground, signal);
    return { updates, traffic: await measureTraffic(ground, rounds, signal) };
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

export function policyText({ updates: { loadMs, changeMs, memory }, traffic }: PolicyReport): string {
  return [
    `all objects in force after: ${loadMs.toFixed(0)} ms`,
    `router's resident memory: ${memory.before.toFixed(0)} MB before, ${memory.loaded.toFixed(0)} MB with the policies, ${memory.changed.toFixed(0)} MB after the changes`,
    "",
    `${"until in force, ms".padEnd(32)}${"p50".padStart(8)}${"p99".padStart(8)}`,
    ...changesText("pods of other hosts", changeMs.elsewhere),
    ...changesText("pods here, and their policies", changeMs.here),
    "",
    `${"".padEnd(26)}${["connections/s", "ratio", "us each", "ratio", "Gbit/s", "ratio"].map((name) => name.padStart(14)).join("")}`,
    ...Object.entries(traffic).map(
      ([name, readings]) => `${name.padEnd(26)}${trafficText(readings, traffic[reference])}`,
    ),
  ].join("\n");
}

function changesText(name: string, changes: Changes): readonly string[] {
  const line = (what: string, times: readonly number[]) =>
    what.padEnd(32) + [0.5, 0.99].map((part) => (quantileOf(times, part)?.toFixed(0) ?? "-").padStart(8)).join("");
  return [
    line(name, Object.values(changes).flat()),
    ...Object.entries(changes).map(([kind, times]) => line(`  ${kind}`, times)),
  ];
}

function trafficText(readings: readonly TrafficReading[], references: readonly TrafficReading[] = []): string {
  const figure = (digits: number, read: (reading: TrafficReading) => number | undefined) => {
    const [values, others] = [readings.map(read), references.map(read)];
    const median = summaryOf(values.filter((value) => value !== undefined))?.median;
    return [median?.toFixed(digits), ratioOf(values, others)?.toFixed(2)];
  };
  const figures = [
    ...figure(0, ({ perSecond }) => perSecond),
    ...figure(0, ({ microseconds }) => microseconds),
    ...figure(1, ({ gigabitsPerSecond }) => gigabitsPerSecond),
  ];
  return figures.map((text) => (text ?? "-").padStart(14)).join("");
}
