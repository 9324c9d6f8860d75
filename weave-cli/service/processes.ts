/**
 * Finds and ends the router and its supervisor. Their PID files are in the run directory, but each id is checked
 * against the process's command line, because the kernel may have reused it.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { RunPaths } from "../../api/paths.ts";
import { whileProgressing } from "../../base/process-progress.ts";
import { readText } from "../../host/files/text-file.ts";
import { isProgram } from "../../host/program.ts";
import { signalProcess } from "../../host/run.ts";
import { cliError } from "../error.ts";
import { note } from "../output.ts";

const endMsMax = 15_000;
const killMsMax = 10_000;
const pollMs = 25;

/** Returns the process id of the router's supervisor, or undefined if no supervisor runs. */
export function supervisorPid(paths: RunPaths): number | undefined {
  return pidIn(paths.supervisorPid, "router/supervisor");
}

/** Returns the process id of the router, or undefined if no router runs. */
export function routerPid(paths: RunPaths): number | undefined {
  // Rule out the supervisor first: its command line also contains the router's program, as an argument.
  return pidIn(paths.routerPid, "router/supervisor") === undefined ? pidIn(paths.routerPid, "router/main") : undefined;
}

/** Whether the router was started under a supervisor that has ended since. Only root can find that out. */
export function hasLostSupervisor(paths: RunPaths): boolean {
  const pid = routerPid(paths);
  if (pid === undefined || supervisorPid(paths) !== undefined) return false;
  return readText(`/proc/${pid}/environ`)?.split("\0").includes("WEAVE_FOREGROUND=1") === false;
}

/**
 * Ends the router and its supervisor, and kills them if they take longer than `timeoutMs`. Time in which they wait
 * for a CPU does not count. The datapath process continues.
 * @param options.exitingPid a router that is already exiting. It removes its PID file some time before it exits.
 * @throws ROUTER_DOES_NOT_END
 */
export async function endRouterProcesses(
  paths: RunPaths,
  { timeoutMs = endMsMax, exitingPid }: { timeoutMs?: number; exitingPid?: number | undefined } = {},
): Promise<void> {
  const supervisor = supervisorPid(paths);
  const pids = [supervisor, routerPid(paths)].filter((pid) => pid !== undefined);
  // Signal only the supervisor if one runs, because it passes the signal on to the router.
  if (pids[0] !== undefined) signalProcess(pids[0], "SIGTERM");
  const isExiting = exitingPid !== undefined && !pids.includes(exitingPid) && runs(exitingPid, "router/main");
  // An id is never checked again once its process has ended, because the kernel may give it to another process.
  let hung = isExiting ? [...pids, exitingPid] : pids;
  await whileProgressing({ pids: () => hung, idleMsMax: timeoutMs, cpuMsMax: timeoutMs }, () => {
    hung = hung.filter(isAlive);
    return hung.length === 0 || undefined;
  });
  if (hung.length === 0) return;
  note("weave: warning: killing the router, because it is not responding");
  // Kill the supervisor's whole process group, which includes a router that hangs before it has written its PID file.
  if (supervisor !== undefined && hung.includes(supervisor)) signalProcess(-supervisor, "SIGKILL");
  for (const pid of hung) signalProcess(pid, "SIGKILL");
  const pid = (await survivorsOf(hung, killMsMax)).at(-1);
  if (pid === undefined) return;
  const text = `process ${pid} is stuck in the kernel and cannot be killed. Check dmesg for a failing disk, or reboot`;
  throw cliError("ROUTER_DOES_NOT_END", text, { pid });
}

/**
 * Waits for the processes to end, and returns those that still run after `withinMs`. An id is never checked again once
 * its process has ended, because the kernel may give it to another process.
 */
async function survivorsOf(pids: readonly number[], withinMs: number): Promise<readonly number[]> {
  const deadline = performance.now() + withinMs;
  let left = pids.filter(isAlive);
  while (left.length > 0 && performance.now() < deadline) {
    await sleep(pollMs);
    left = left.filter(isAlive);
  }
  return left;
}

function pidIn(file: string, program: string): number | undefined {
  const pid = Number(readText(file));
  return runs(pid, program) ? pid : undefined;
}

function runs(pid: number, program: string): boolean {
  const words = readText(`/proc/${pid}/cmdline`)?.split("\0") ?? [];
  return words.some((word) => isProgram(word, program));
}

/** Whether the process exists and is not a zombie. */
export function isAlive(pid: number): boolean {
  const stat = readText(`/proc/${pid}/stat`);
  return stat !== undefined && !/^\) [ZX]/.test(stat.slice(stat.lastIndexOf(")")));
}
