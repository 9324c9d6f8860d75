/** How soon hosts react to a dead host, and whether they keep a link that only loses packets. */
import { setTimeout as sleep } from "node:timers/promises";
import { createLabClient } from "../../../weave-cli/lab/host-process.ts";
import { labCut } from "../../../weave-cli/lab/link.ts";
import { BenchLab } from "./bench-lab.ts";
import { figureOf, inRounds, type Situation } from "./situation.ts";
import { background, pings } from "./traffic.ts";

/** Long enough for control connections to slow down. */
const quietMs = 45_000;

export const withHeavyLoss: Situation = async ({ rounds, signal }) => {
  await using lab = await BenchLab.up(signal, { hosts: 3 });
  await lab.setLine({ delayUs: 10_000 });
  await pings(lab.containers(), 5);
  const before = await lab.pathChanges();
  await lab.setLine({ lossPpm: 150_000 });
  const { from, address } = lab.containers();
  using _traffic = await background(from, "ping", "-i0.2", address);
  await sleep(rounds * 60_000, undefined, { signal });
  return [figureOf(`changes of path in ${rounds} min`, [(await lab.pathChanges()) - before])];
};

export const withDeadHost: Situation = (options) =>
  inRounds(options, async () => ({
    "with traffic to it, s": await timeToNotice(options.signal, "traffic"),
    "without, s": await timeToNotice(options.signal, "idle"),
  }));

/** Seconds until h1 counts h2 as unreachable. Its links are cut, because a killed process would close its connections. */
async function timeToNotice(signal: AbortSignal, use: "traffic" | "idle"): Promise<number> {
  await using lab = await BenchLab.up(signal, { hosts: 3 });
  const { from, address } = lab.containers();
  using _traffic = use === "traffic" ? await background(from, "ping", "-i0.2", address) : undefined;
  await sleep(quietMs * (1 + Math.random()), undefined, { signal });
  for (const other of ["h1", "h3"]) await labCut(lab.link(other, "h2"));
  const cutAt = performance.now();
  while (performance.now() - cutAt < 180_000) {
    const { peers } = await createLabClient(lab.host("h1")).call("GET /v1/status");
    if (!peers.some(({ name, reachable }) => name === "h2" && reachable)) return (performance.now() - cutAt) / 1_000;
    await sleep(200, undefined, { signal });
  }
  return Number.NaN;
}
