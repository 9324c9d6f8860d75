/**
 * Measures the resources of a pod network on all nodes together: its containers by their control groups, which count the programs
 * that they start, and its CNI plugin by a stopwatch in the plugin's place. Work that the kernel does later counts only for the
 * whole machine.
 */
import { existsSync, readFileSync } from "node:fs";
import { cpus } from "node:os";
import { type Cluster, type List, nodes } from "../cluster/cluster.ts";
import { type PodNetwork, write } from "./kubernetes-networks.ts";
import { usageOf } from "./process-usage.ts";

export interface PluginCall {
  readonly command: string;
  readonly ms: number;
  readonly cpuSeconds: number;
  readonly hasFailed: boolean;
}

/** The usage during one phase. */
export interface Usage {
  readonly seconds: number;
  /** By container name, and `plugin`. */
  readonly cpuSeconds: Readonly<Record<string, number>>;
  readonly machineCpuSeconds: number;
  /** PSS at the end, by container name. */
  readonly memoryBytes: Readonly<Record<string, number>>;
  readonly calls: readonly PluginCall[];
}

export interface PodStatus {
  readonly metadata: { readonly name: string };
  readonly status: {
    readonly containerStatuses?: readonly { name: string; containerID?: string; restartCount: number }[];
  };
}

/** Returns a function that does the work of a phase and measures it. */
export async function startMeter(
  cluster: Cluster,
  { name, plugin }: PodNetwork,
): Promise<(work: () => Promise<unknown>) => Promise<Usage>> {
  const { items } = await cluster.get<List<PodStatus>>(`--namespace=${name}`, "pods");
  const containers = items.flatMap(({ status }) => status.containerStatuses ?? []);
  const sumsOf = (read: (group: string) => number) => {
    const sums: Record<string, number> = {};
    for (const { name: container, containerID = "" } of containers)
      sums[container] =
        (sums[container] ?? 0) + orZero(() => read(`${cgroups}/k8s.io/${containerID.replace("containerd://", "")}`));
    return sums;
  };
  const log = `${cluster.folder()}/${name}-calls`;
  for (const node of nodes) {
    await cluster.lab.ok(node, "install", "-D", `/opt/cni/bin/${plugin}`, `/opt/cni/timed/${plugin}`);
    await write(cluster, node, `/opt/cni/bin/${plugin}`, stopwatch(`/opt/cni/timed/${plugin}`, log));
  }
  const read = () => ({
    at: performance.now(),
    cpu: sumsOf(cpuSecondsOf),
    machine: machineCpuSeconds(),
    calls: callsIn(log),
  });
  return async (work) => {
    const before = read();
    await work();
    const after = read();
    const calls = after.calls.slice(before.calls.length);
    const own = Object.entries(after.cpu).map(([part, seconds]) => [part, seconds - (before.cpu[part] ?? 0)]);
    return {
      seconds: (after.at - before.at) / 1_000,
      cpuSeconds: { ...Object.fromEntries(own), plugin: sum(calls.map(({ cpuSeconds }) => cpuSeconds)) },
      machineCpuSeconds: after.machine - before.machine,
      memoryBytes: sumsOf(memoryBytesOf),
      calls,
    };
  };
}

export const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** Since the machine started. */
export function machineCpuSeconds(): number {
  return sum(cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq)) / 1_000;
}

const isVersion1 = existsSync("/sys/fs/cgroup/cpuacct");
const cgroups = isVersion1 ? "/sys/fs/cgroup/cpuacct" : "/sys/fs/cgroup";

function cpuSecondsOf(group: string): number {
  if (isVersion1) return Number(readFileSync(`${group}/cpuacct.usage`, "utf8")) / 1e9;
  return Number(/^usage_usec (\d+)/m.exec(readFileSync(`${group}/cpu.stat`, "utf8"))?.[1]) / 1e6;
}

function memoryBytesOf(group: string): number {
  const processes = readFileSync(`${group}/cgroup.procs`, "utf8").match(/\d+/g) ?? [];
  return sum(processes.map((pid) => orZero(() => usageOf(Number(pid)).proportionalBytes)));
}

/** A process may end while it is read. A container that ends is reported as a restart. */
function orZero(read: () => number): number {
  try {
    return read();
  } catch {
    return 0;
  }
}

/** Starts no program but the plugin, and appends a line for each call. */
export function stopwatch(plugin: string, log: string): string {
  return `#!/bin/bash
LC_ALL=C
{ time { ${plugin} 2>&3; status=$?; TIMEFORMAT="$CNI_COMMAND $status %R %U %S"; }; } 3>&2 2>>${log}
exit $status
`;
}

/** Reads the stopwatch's lines. */
export function callsIn(log: string): readonly PluginCall[] {
  const lines = existsSync(log) ? readFileSync(log, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line) => {
    const [command = "", status, real, user, system] = line.split(" ");
    return { command, ms: 1_000 * Number(real), cpuSeconds: Number(user) + Number(system), hasFailed: status !== "0" };
  });
}
