/** Reads the usage of processes and of the machine from /proc (proc(5)). */
import { readdirSync, readFileSync } from "node:fs";

/** The kernel's USER_HZ. */
const ticksPerSecond = 100;

const sum = (values: readonly (number | string | undefined)[]) =>
  values.reduce<number>((total, one) => total + Number(one), 0);

/** Since they started, with that of the programs that they started and waited for. */
export const cpuSecondsOf = (pids: readonly number[]): number => secondsInStat(pids, 11);

/** The CPU time of the programs that the processes started and waited for. */
export const childCpuSecondsOf = (pids: readonly number[]): number => secondsInStat(pids, 13);

/** Adds the times in /proc/PID/stat from `first` (11: utime, 13: cutime) to cstime, counted from the process's state. */
function secondsInStat(pids: readonly number[], first: number): number {
  const ticks = pids.flatMap((pid) => {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The program's name, in parentheses, may hold anything.
    return stat
      .slice(stat.lastIndexOf(")") + 2)
      .split(" ")
      .slice(first, 15);
  });
  return sum(ticks) / ticksPerSecond;
}

/** In 10^6 bytes. `Anonymous` is private memory, which no file backs. Node's own program file is most of the difference. */
export function megabytesOf(pids: readonly number[], kind: "Rss" | "Anonymous"): number {
  const line = new RegExp(`^${kind}:\\s+(\\d+) kB`, "m");
  return (sum(pids.map((pid) => line.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1])) * 1_024) / 1e6;
}

/** Seconds that all processors together were busy since boot. */
export function busySeconds(): number {
  const [, user, nice, system, , , interrupts, softInterrupts] = readFileSync("/proc/stat", "utf8").split(/ +/);
  return sum([user, nice, system, interrupts, softInterrupts]) / ticksPerSecond;
}

/** The file `name` of each thread that is running now. */
function readThreadFiles(pids: readonly number[], name: string): string[] {
  return pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
      try {
        return [readFileSync(`/proc/${pid}/task/${thread}/${name}`, "utf8")];
      } catch {
        return []; // The thread has just exited.
      }
    }),
  );
}

/** Returns the processes with all their running descendants, each once. */
export function withDescendants(pids: readonly number[]): readonly number[] {
  const children = readThreadFiles(pids, "children").flatMap((text) => text.match(/\d+/g)?.map(Number) ?? []);
  return children.length === 0 ? pids : [...new Set([...pids, ...withDescendants(children)])];
}

const fieldOf = (text: string, name: string) => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)?.[1]);

/** The CPU time of all running threads. It is more precise than `cpuSecondsOf`, but omits child processes and threads that have exited. */
export function cpuNanosecondsOf(pids: readonly number[]): number {
  return sum(readThreadFiles(pids, "schedstat").map((text) => text.split(" ")[0]));
}

/** How often the running threads have gone to sleep and woken up again (voluntary context switches). */
export function wakeUpsOf(pids: readonly number[]): number {
  return sum(readThreadFiles(pids, "status").map((text) => fieldOf(text, "voluntary_ctxt_switches")));
}

/** Like `wakeUpsOf`, for the main thread of one process. */
export function mainThreadWakeUpsOf(pid: number): number {
  return fieldOf(readFileSync(`/proc/${pid}/status`, "utf8"), "voluntary_ctxt_switches");
}

/** The bytes that the processes have caused to be written to disk, in whole pages. Writes to a tmpfs do not count. */
export function writtenBytesOf(pids: readonly number[]): number {
  return sum(pids.map((pid) => fieldOf(readFileSync(`/proc/${pid}/io`, "utf8"), "write_bytes")));
}

/** The byte counters of an interface in the network namespace of the process `pid`. */
export function interfaceBytesOf(pid: number, name: string): { received: number; sent: number } {
  const lines = readFileSync(`/proc/${pid}/net/dev`, "utf8").split("\n");
  const line = lines.find((one) => one.trimStart().startsWith(`${name}:`));
  if (line === undefined) throw new Error(`process ${pid} has no interface named ${name}`);
  const counters = line.trim().split(/[:\s]+/);
  return { received: Number(counters[1]), sent: Number(counters[9]) };
}
