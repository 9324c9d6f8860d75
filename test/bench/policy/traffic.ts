/**
 * The cost of policies for an allowed connection between pods of two hosts, in interleaved rounds. Connections are tracked, as on
 * every node with kube-proxy; one condition shows the cost of that alone.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { shuffled } from "../../../base/random.ts";
import { systemRandom } from "../../../crypto/primitives.ts";
import { run, runInBackground } from "../../../host/run.ts";
import { atOnce } from "../../../weave-cli/lab/at-once.ts";
import { say } from "../progress.ts";
import { bitsPerSecondOf } from "../readings.ts";
import { forbiddenPort, policyCounts, servicePort, someOf } from "./cluster.ts";
import { acceptConnections, type ConnectionReading, connectionReading, isLetThrough } from "./connections.ts";
import type { PolicyGround } from "./ground.ts";

export interface TrafficReading extends ConnectionReading {
  /** The throughput of one stream. */
  readonly gigabitsPerSecond: number;
}

/** By condition, a reading for each round. */
export type TrafficReport = Readonly<Record<string, readonly TrafficReading[]>>;

interface Condition {
  readonly name: string;
  readonly policies: number;
  readonly isTracked: boolean;
}

/** The baseline for the other conditions. */
export const reference = "no policies";
const conditions: readonly Condition[] = [
  { name: "no policies, no tracking", policies: 0, isTracked: false },
  { name: reference, policies: 0, isTracked: true },
  ...policyCounts.map((policies) => ({ name: `${policies} policies`, policies, isTracked: true })),
];

const connectingSeconds = 0.5;
const streamSeconds = 1;
const fastMsMax = 20_000;
const tracker = "inet bench_tracking";
const tracking = `add table ${tracker}
add chain ${tracker} forward { type filter hook forward priority 0; }
add rule ${tracker} forward ct state established accept
`;

export async function measureTraffic(
  ground: PolicyGround,
  rounds: number,
  signal: AbortSignal,
): Promise<TrafficReport> {
  const [first, second] = ground.called;
  const servers: number[] = [];
  const readings = new Map(conditions.map(({ name }): [string, TrafficReading[]] => [name, []]));
  try {
    servers.push(await acceptConnections(first.netns, servicePort));
    const words = ["--server", "--port", String(servicePort)];
    servers.push(await runInBackground("iperf3", words, { netns: second.netns }));
    for (const host of ground.hosts) await host.replace({ ...ground.objects, policies: [] });
    await awaitFastPath(ground);
    for (let round = 1; round <= rounds; round++)
      for (const condition of shuffled(systemRandom, conditions)) {
        signal.throwIfAborted();
        await enter(condition, ground);
        const reading = await readingOf(ground);
        readings.get(condition.name)?.push(reading);
        say(`round ${round} of ${rounds}, ${condition.name}: ${reading.perSecond.toFixed(0)} connections a second`);
      }
  } finally {
    for (const pid of servers) process.kill(pid, "SIGTERM");
  }
  return Object.fromEntries(readings);
}

/** @throws Error when a forbidden packet passes, or an allowed one is dropped */
async function enter({ name, policies, isTracked }: Condition, ground: PolicyGround): Promise<void> {
  const { hosts, objects, caller, called } = ground;
  await atOnce(hosts, async (host) => {
    const { netns } = host;
    const input = `add table ${tracker}\ndelete table ${tracker}\n${isTracked ? tracking : ""}`;
    await run("nft", ["-f", "-"], { netns, input });
    await host.keepPolicies(someOf(objects.policies, policies));
  });
  const isOpen = await isLetThrough(caller.netns, called[0].addresses[0], forbiddenPort);
  if (isOpen !== (policies === 0))
    throw new Error(`${name}: a forbidden connection is ${isOpen ? "" : "not "}let through`);
}

async function readingOf({ caller, called: [first, second] }: PolicyGround): Promise<TrafficReading> {
  const connections = await connectionReading(caller.netns, first.addresses[0], servicePort, connectingSeconds);
  const words = ["--client", second.addresses[0], "--port", String(servicePort), "--json", `--time=${streamSeconds}`];
  const { stdout } = await run("iperf3", words, { netns: caller.netns, timeoutMs: 30_000 });
  return { ...connections, gigabitsPerSecond: bitsPerSecondOf(stdout) / 1e9 };
}

/** The kernel's path is agreed on when there is traffic. */
async function awaitFastPath({ hosts: [host], caller, called: [first] }: PolicyGround): Promise<void> {
  for (const deadline = performance.now() + fastMsMax; performance.now() < deadline; await sleep(100)) {
    await run("ping", ["-c", "1", "-W", "1", first.addresses[0]], { netns: caller.netns, acceptStatus: [0, 1] });
    const { datapath } = await host.client.call("GET /v1/status");
    if (datapath.peers.some(({ path }) => path === "fast")) return;
  }
  throw new Error("the hosts did not agree on the kernel's path");
}
