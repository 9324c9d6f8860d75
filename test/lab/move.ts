/** A host that moves while one container pings another: measures the outage and compares it with the promised time. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { MeshLab } from "./mesh-lab.ts";
import { longestSilenceMs, startPing } from "./ping-stream.ts";
import { slownessNow } from "./slowness.ts";

const promisedMs = 3_000;
/** Connections to where the host was before end after 10 s. */
const watchedMs = 12_000;

export async function expectToGoOn(
  lab: MeshLab,
  [from, to]: readonly [string, string],
  what: string,
  move: () => Promise<unknown>,
): Promise<void> {
  const ping = await startPing(lab, from, to);
  await sleep(500);
  await move();
  const slowness = await slownessNow();
  await sleep(watchedMs);
  const silenceMs = longestSilenceMs(ping);
  await ping.program.stop();
  console.info(`${what}: silent for ${silenceMs} ms, on a machine ${slowness.toFixed(1)} times slower than at rest`);
  expect(silenceMs, what).toBeLessThan(promisedMs * slowness);
}
