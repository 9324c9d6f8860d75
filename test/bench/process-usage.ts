/** Reads the usage of processes and of the machine from /proc (proc(5)). */
import { readFileSync } from "node:fs";

/** The kernel's USER_HZ. */
const ticksPerSecond = 100;

const sum = (values: readonly (number | string | undefined)[]) =>
  values.reduce<number>((total, one) => total + Number(one), 0);

/** Since they started, with that of the programs that they started and waited for. */
export function cpuSecondsOf(pids: readonly number[]): number {
  const ticks = pids.flatMap((pid) => {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The program's name, in parentheses, may hold anything.
    return stat
      .slice(stat.lastIndexOf(")") + 2)
      .split(" ")
      .slice(11, 15);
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
