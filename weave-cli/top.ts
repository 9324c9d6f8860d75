/** `weave top`: the traffic with each host, most first. */

import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../api/client.ts";
import { invalidField } from "../api/error.ts";
import { hostLabels } from "../api/host-label.ts";
import { type HostPath, pathText, pathTo } from "../api/host-path.ts";
import type { DatapathPeerView, DatapathView } from "../api/status.ts";
import { printNext } from "./output.ts";
import { rate, roundTrip, table } from "./render.ts";

export interface TopOptions {
  readonly json?: boolean;
  /** Number of tables, as text. */
  readonly count?: string;
}

export interface PeerRate extends HostPath {
  readonly id: string;
  readonly name: string;
  readonly inPerSecond: number;
  readonly outPerSecond: number;
  /** Bytes that this host relays to it. */
  readonly relayedPerSecond: number;
  readonly dropsPerSecond: number;
}

const everyMs = 1_000;

/** Prints a table every second, `count` times or until Ctrl-C. */
export async function top({ json = false, count }: TopOptions): Promise<void> {
  const wanted = count === undefined ? Number.POSITIVE_INFINITY : Number(count);
  if (!(wanted >= 1)) throw invalidField("count", "--count must be a number above 0");
  const client = new WeaveClient();
  let before = await read(client);
  for (let shown = 0; shown < wanted && process.stdout.writable; shown++) {
    await sleep(everyMs);
    const now = await read(client);
    const rates = ratesBetween(before.view, now.view, (now.at - before.at) / 1_000);
    before = now;
    printNext({ json }, rates, topText);
  }
}

async function read(client: WeaveClient): Promise<{ readonly at: number; readonly view: DatapathView }> {
  const view = (await client.call("GET /v1/status")).datapath;
  return { at: performance.now(), view };
}

/** Only for peers that are in both views. */
export function ratesBetween(before: DatapathView, now: DatapathView, seconds: number): readonly PeerRate[] {
  const earlier = new Map(before.peers.map((one) => [one.id, one]));
  const rates = now.peers.flatMap((one) => {
    const then = earlier.get(one.id);
    if (then === undefined) return [];
    // Counters start at 0 when the datapath process starts again.
    const grown = (count: (view: DatapathPeerView) => number) => Math.max(0, count(one) - count(then)) / seconds;
    const { id, name } = one;
    return {
      id,
      name,
      ...pathTo(one),
      inPerSecond: grown(({ bytesIn, fast }) => bytesIn + (fast?.bytesIn ?? 0)),
      outPerSecond: grown(({ bytesOut, fast }) => bytesOut + (fast?.bytesOut ?? 0)),
      relayedPerSecond: grown(({ relayedBytes }) => relayedBytes),
      dropsPerSecond: grown(({ drops }) => Object.values(drops).reduce((sum, one) => sum + one, 0)),
    };
  });
  return rates.toSorted((a, b) => b.inPerSecond + b.outPerSecond - a.inPerSecond - a.outPerSecond);
}

/**
 * @example
 * HOST  PATH    RTT     IN       OUT       RELAYED  DROPS/S
 * h2    direct  0.13ms  12 kB/s  1.2 MB/s  0 B/s    0
 */
export function topText(rates: readonly PeerRate[]): string {
  if (rates.length === 0) return "no other host is known";
  const label = hostLabels(rates);
  const rows = rates.map((one) => [
    label(one),
    pathText(one),
    roundTrip(one.rttMicros),
    rate(one.inPerSecond),
    rate(one.outPerSecond),
    rate(one.relayedPerSecond),
    one.dropsPerSecond.toFixed(0),
  ]);
  return table([["HOST", "PATH", "RTT", "IN", "OUT", "RELAYED", "DROPS/S"], ...rows]);
}
