/** Measures the usage of a row's first host while no container sends. */
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../../host/run.ts";
import { type Ground, thirdLink, underlayLink } from "./ground.ts";
import type { Reading } from "./measure.ts";
import { childCpuSecondsOf, cpuNanosecondsOf, megabytesOf, wakeUpsOf, withDescendants } from "./process-usage.ts";
import type { Way } from "./row.ts";

/** Until the networks have stopped probing the path of the first pings. */
export const settleSeconds = 75;
export const countedSeconds = 120;

export async function measureAtRest(way: Way, ground: Ground, signal: AbortSignal): Promise<Reading> {
  await sleep(1_000 * settleSeconds, undefined, { signal });
  const before = usageOf(way);
  const restTraffic = await megabytesPerDay(ground.places[0].host, [underlayLink, thirdLink], countedSeconds, signal);
  if (way.processes.length === 0) return { restTraffic };
  const after = usageOf(way);
  const seconds = (after.atMs - before.atMs) / 1_000;
  return {
    restTraffic,
    restCpu: (100 * (after.cpuSeconds - before.cpuSeconds)) / seconds,
    restWakeUps: (after.wakeUps - before.wakeUps) / seconds,
    restMemory: megabytesOf(way.processes, "Rss"),
    restPrivate: megabytesOf(way.processes, "Anonymous"),
  };
}

/** The totals of a host's processes, with the helper programs that they run or have run. */
function usageOf({ processes }: Way) {
  const all = withDescendants(processes);
  const cpuSeconds = cpuNanosecondsOf(all) / 1e9 + childCpuSecondsOf(all);
  return { atMs: performance.now(), cpuSeconds, wakeUps: wakeUpsOf(all) };
}

/** Counts TCP and UDP on these interfaces for `seconds`: sent and received, with IP headers. */
export async function megabytesPerDay(
  netns: string,
  links: readonly string[],
  seconds: number,
  signal: AbortSignal,
): Promise<number> {
  const count = `{ ${links.join(", ")} } meta l4proto { tcp, udp } counter`;
  const input = `table inet bench {
    chain in { type filter hook prerouting priority -1000; iifname ${count}; }
    chain out { type filter hook postrouting priority 1000; oifname ${count}; }
  }`;
  await run("nft", ["-f", "-"], { netns, input });
  await sleep(1_000 * seconds, undefined, { signal });
  const { stdout } = await run("nft", ["list table inet bench"], { netns });
  await run("nft", ["delete table inet bench"], { netns });
  const bytes = [...stdout.matchAll(/bytes (\d+)/g)].reduce((sum, [, counted]) => sum + Number(counted), 0);
  return ((bytes / 1e6) * 86_400) / seconds;
}
