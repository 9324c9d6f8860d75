/** The direct link between a row's hosts: whether traffic takes it, and how long traffic pauses when it fails silently. */
import { setTimeout as sleep } from "node:timers/promises";
import { run, runInBackground, signalProcess } from "../../host/run.ts";
import { type Ground, thirdLink, underlayLink } from "./ground.ts";
import type { Reading } from "./measure.ts";
import { prioritize } from "./priority.ts";
import type { Way } from "./row.ts";

const directSecondsMax = 90;
const pauseSecondsMax = 60;
const cut = `table inet cut { chain in { type filter hook prerouting priority -1000; iifname ${underlayLink} drop; }; }`;

/** Waits until pings and their answers take only the direct link. While it doubts that link, Tailscale also sends them to its relay. */
export async function awaitDirect({ from, address }: Way, ground: Ground, signal: AbortSignal): Promise<void> {
  const [count, bytes] = [100, 1_000];
  for (const deadline = performance.now() + 1_000 * directSecondsMax; performance.now() < deadline;) {
    signal.throwIfAborted();
    const [direct, relayed] = [await countBytes(ground, underlayLink), await countBytes(ground, thirdLink)];
    const words = ["-nq", `-c${count}`, `-s${bytes}`, "-i0.002", "-W1", address];
    const { status } = await run("ping", words, { netns: from, acceptStatus: [0, 1, 2] });
    if (status === 0 && (await direct()) >= 2 * count * bytes && (await relayed()) < 5 * bytes) return;
  }
  throw new Error(`no direct path to ${address} within ${directSecondsMax} s`);
}

/** Returns a function that reads the bytes that the first host has sent and received on `link` since this call. */
async function countBytes({ places: [{ host }] }: Ground, link: string): Promise<() => Promise<number>> {
  const read = async () => {
    const { stdout } = await run("ip", ["-json", "-stats", "link", "show", link], { netns: host });
    const [{ stats64 }] = JSON.parse(stdout) as [{ stats64: Record<"rx" | "tx", { bytes: number }> }];
    return stats64.rx.bytes + stats64.tx.bytes;
  };
  const before = await read();
  return async () => (await read()) - before;
}

/** Cuts the link under a stream of pings, and restores it after the first answer through the third host. */
export async function measureFailover(way: Way, ground: Ground, signal: AbortSignal): Promise<Reading> {
  if (way.hasRelay !== true) return {};
  const onBoth = (command: string) =>
    Promise.all(ground.places.map(({ host }) => run("nft", [command], { netns: host })));
  const pings = ["-nq", "-i0.05", way.address];
  const stream = prioritize(await runInBackground("ping", pings, { netns: way.from }));
  using _stream = { [Symbol.dispose]: () => void signalProcess(stream, "SIGTERM") };
  await awaitDirect(way, ground, signal);
  // At a random moment between the network's own probes.
  await sleep(3_000 * (1 + Math.random()), undefined, { signal });
  await onBoth(cut);
  const cutAt = performance.now();
  try {
    const options = { netns: way.from, timeoutMs: 2_000 * pauseSecondsMax, acceptStatus: [0, 1] };
    const { status } = await run("ping", ["-c1", `-w${pauseSecondsMax}`, ...pings], options);
    if (status !== 0) throw new Error("no answer through the relay");
    return { failover: (performance.now() - cutAt) / 1_000 };
  } finally {
    await onBoth("delete table inet cut");
  }
}
