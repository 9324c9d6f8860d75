/**
 * Reads a process's usage from /proc (proc(5)): processor time with that of the programs it started and waited for,
 * resident memory, and private memory. Node's own program file is most of the difference.
 */
import { readFileSync } from "node:fs";

export interface ProcessUsage {
  /** Since it started. */
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  /** Private memory: the part that no file backs. */
  readonly anonymousBytes: number;
}

/** `hertz` is the kernel's USER_HZ, 100. Undefined when the text is none. */
function cpuOf(stat: string, hertz = 100): { readonly cpuSeconds: number } | undefined {
  // The program's name, in parentheses, may hold anything.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  // In user space and in the kernel, its own and its children's.
  const ticks = fields.slice(11, 15).map(Number);
  return ticks.length < 4 ? undefined : { cpuSeconds: ticks.reduce((sum, one) => sum + one) / hertz };
}

/** Parses /proc/PID/smaps_rollup. */
function memoryOf(rollup: string): Omit<ProcessUsage, "cpuSeconds"> | undefined {
  const kibibytes = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(rollup)?.[1] ?? Number.NaN);
  const resident = kibibytes("Rss");
  if (Number.isNaN(resident)) return undefined;
  return {
    residentBytes: resident * 1_024,
    anonymousBytes: kibibytes("Anonymous") * 1_024,
  };
}

/** @throws Error when there is no such process */
export function usageOf(pid: number): ProcessUsage {
  const cpu = cpuOf(readFileSync(`/proc/${pid}/stat`, "utf8"));
  const memory = memoryOf(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"));
  if (cpu === undefined || memory === undefined) throw new Error(`process ${pid} is gone`);
  return { ...cpu, ...memory };
}
