/** Parses the output of iperf3 (JSON of 3.12) and of iputils' ping. */
import { fieldsIn } from "../../base/json/values.ts";

/** The end of iperf3's JSON. */
export type Sums = Partial<
  Record<"sum_received" | "sum_sent", Record<"bits_per_second" | "bytes" | "seconds", number>>
>;

/** Empty if iperf3 failed. */
export function sumsOf(json: string): Sums {
  const { error, end = {} } = fieldsIn(json);
  return error === undefined ? (end as Sums) : {};
}

/** The bits that arrived in a second. NaN if iperf3 failed. */
export function bitsPerSecondOf(json: string): number {
  return sumsOf(json).sum_received?.bits_per_second ?? Number.NaN;
}

/** The round trip of each reply, in milliseconds. */
export function pingTimes(text: string): readonly number[] {
  return Array.from(text.matchAll(/ time=([0-9.]+) ms/g), ([, time]) => Number(time));
}
