/**
 * Finds and kills the processes of a lab. A process is identified by its id and start time, because ids are reused.
 * Processes are never found or killed by name, but by the namespaces in which they run and by their parents.
 *
 * The searches read /proc synchronously, because the thread pool would take several times the CPU time.
 */

import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { signalProcess } from "../../host/run.ts";

export interface ProcessRecord {
  readonly pid: number;
  /** Clock ticks since boot, field 22 of /proc/PID/stat. */
  readonly startTime: number;
}

/** Identifies a running process. Returns undefined if the process does not exist or is a zombie. */
export async function recordOf(pid: number): Promise<ProcessRecord | undefined> {
  return statOf(pid)?.record;
}

/** Reads a process's identity and its parent's id at once, so that both are of the same process. */
function statOf(pid: number): { record: ProcessRecord; parent: number } | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // Skip the program's name, which stands in parentheses and may itself contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    if (fields[0] === "Z" || fields[0] === "X") return undefined;
    return { record: { pid, startTime: Number(fields[19]) }, parent: Number(fields[1]) };
  } catch {
    return undefined;
  }
}

export async function isLabProcessAlive(process: ProcessRecord): Promise<boolean> {
  return (await recordOf(process.pid))?.startTime === process.startTime;
}

/** Sends SIGKILL to those of the processes that still run, and waits up to five seconds until they are gone. */
export async function killAndWait(victims: readonly ProcessRecord[]): Promise<void> {
  for (const victim of victims) if (await isLabProcessAlive(victim)) signalProcess(victim.pid, "SIGKILL");
  const deadline = performance.now() + 5_000;
  for (const victim of victims) {
    while ((await isLabProcessAlive(victim)) && performance.now() < deadline) await sleep(5);
  }
}

/**
 * Lists the processes that run in one of the network namespaces `netnsInodes`, or in the mount namespace of one of the
 * processes `mountsOf`. The calling process is never included.
 */
export async function processesIn(
  netnsInodes: ReadonlySet<number>,
  mountsOf: readonly ProcessRecord[],
): Promise<readonly ProcessRecord[]> {
  const mounts = new Set<string>();
  for (const owner of mountsOf) {
    const inode = (await isLabProcessAlive(owner)) ? namespaceOf(owner.pid, "mnt") : undefined;
    if (inode !== undefined) mounts.add(inode);
  }
  const nets = new Set([...netnsInodes].map((inode) => `net:[${inode}]`));
  const found: ProcessRecord[] = [];
  for (const pid of otherProcesses()) {
    const isIn = (kind: "net" | "mnt", wanted: ReadonlySet<string>) =>
      wanted.size > 0 && wanted.has(namespaceOf(pid, kind) ?? "");
    const record = isIn("net", nets) || isIn("mnt", mounts) ? statOf(pid)?.record : undefined;
    if (record !== undefined) found.push(record);
  }
  return found;
}

/**
 * Returns the processes with all their descendants, except the calling process. This finds the containers of a runtime,
 * which have namespaces of their own.
 */
export async function withDescendants(ancestors: readonly ProcessRecord[]): Promise<readonly ProcessRecord[]> {
  const children = new Map<number, ProcessRecord[]>();
  for (const pid of otherProcesses()) {
    const stat = statOf(pid);
    if (stat) children.set(stat.parent, [...(children.get(stat.parent) ?? []), stat.record]);
  }
  const found = new Map(ancestors.map((ancestor) => [ancestor.pid, ancestor]));
  // The loop also visits the entries that it adds.
  for (const parent of found.values()) {
    const now = await recordOf(parent.pid);
    const isIdReused = now !== undefined && now.startTime !== parent.startTime;
    if (!isIdReused) for (const child of children.get(parent.pid) ?? []) found.set(child.pid, child);
  }
  return [...found.values()];
}

/** Returns the arguments of a process, starting with the program. The list is empty if the process is gone. */
export async function commandLineOf(pid: number): Promise<readonly string[]> {
  const line = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(fallBackTo("", "process-is-unreadable"));
  return line.split("\0").filter((word) => word !== "");
}

/** Returns the id of a process's namespace, such as `net:[4026531840]`, or undefined if it cannot be read. */
function namespaceOf(pid: number, kind: "net" | "mnt"): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/${kind}`);
  } catch (error) {
    return fallBackTo(undefined, "process-is-unreadable")(error);
  }
}

/** Lists the ids of all processes except this one. */
function otherProcesses(): readonly number[] {
  return readdirSync("/proc")
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid !== process.pid);
}
