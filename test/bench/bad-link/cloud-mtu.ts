/** TCP over the MTUs of clouds, beside the same mesh over 1,500 bytes. No host has a setting for its MTU. */
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../../host/netns.ts";
import { createLabClient, processesOf } from "../../../weave-cli/lab/host-process.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { cpuSecondsOf } from "../process-usage.ts";
import { BenchLab } from "./bench-lab.ts";
import { inRounds, type Situation } from "./situation.ts";
import { goodput, pings } from "./traffic.ts";

/** Ethernet, Google Cloud, and Hetzner's private networks. The first is the reference. */
const mtus = [1_500, 1_460, 1_450] as const;

export const overCloudMtus: Situation = async (options) => {
  await using cleanup = new AsyncDisposableStack();
  const meshes: Mesh[] = [];
  for (const mtu of mtus) meshes.push(await narrow(cleanup.use(await BenchLab.up(options.signal)), mtu));
  return await inRounds(options, async (round) => {
    const streams = new Map<number, Stream>();
    // Each mesh is the first in turn, because a measurement finds the machine as the one before left it.
    const first = round % meshes.length;
    for (const mesh of [...meshes.slice(first), ...meshes.slice(0, first)]) {
      streams.set(mesh.mtu, await stream(mesh, options.seconds));
    }
    const reference = streams.get(mtus[0]) as Stream;
    const readings: Record<string, number> = { [`${mtus[0]}, Mbit/s`]: reference.megabitsPerSecond };
    for (const mtu of mtus.slice(1)) {
      const { megabitsPerSecond, megabitsPerCpuSecond } = streams.get(mtu) as Stream;
      readings[`${mtu}, ratio of speed`] = megabitsPerSecond / reference.megabitsPerSecond;
      readings[`${mtu}, ratio of bytes per processor time`] = megabitsPerCpuSecond / reference.megabitsPerCpuSecond;
    }
    return readings;
  });
};

interface Mesh {
  readonly lab: BenchLab;
  readonly mtu: number;
  /** The process ids of both datapath processes. */
  readonly pids: readonly number[];
}

interface Stream {
  readonly megabitsPerSecond: number;
  /** By the processor time of both datapath processes, which other programs on the machine disturb less. */
  readonly megabitsPerCpuSecond: number;
}

/** Gives the hosts' interfaces the MTU, and waits until both hosts have found it. */
async function narrow(lab: BenchLab, mtu: number): Promise<Mesh> {
  for (const host of lab.hosts)
    await ipBatch([`link set dev ${underlayInterface} mtu ${mtu}`], netnsOfName(host.netns));
  for (let tries = 0; tries < 60; tries++) {
    // Only a path with traffic is probed.
    await pings(lab.containers(), 1);
    const statuses = await Promise.all(lab.hosts.map((host) => createLabClient(host).call("GET /v1/status")));
    if (statuses.every(({ datapath }) => datapath.peers[0]?.mtu === mtu)) {
      const processes = await Promise.all(lab.hosts.map((host) => processesOf(host, "datapath")));
      return { lab, mtu, pids: processes.flat().map(({ pid }) => pid) };
    }
    await sleep(100);
  }
  throw new Error(`the hosts did not find the MTU ${mtu}`);
}

async function stream({ lab, pids }: Mesh, seconds: number): Promise<Stream> {
  const before = cpuSecondsOf(pids);
  const megabitsPerSecond = await goodput(lab.containers(), seconds, "cubic");
  return { megabitsPerSecond, megabitsPerCpuSecond: (megabitsPerSecond * seconds) / (cpuSecondsOf(pids) - before) };
}
