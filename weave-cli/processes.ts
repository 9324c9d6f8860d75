/** The processes that a launch leaves running. Their ids are in the run directory, but the kernel may have reused an id. */

import { setTimeout as sleep } from "node:timers/promises";
import type { RunPaths } from "../api/paths.ts";
import { isProgram } from "../host/program.ts";
import { signalProcess } from "../host/run.ts";
import { readText } from "../host/text-file.ts";
import { cliError } from "./error.ts";
import { note } from "./output.ts";

const endMsMax = 15_000;
const killMsMax = 10_000;
const pollMs = 25;

/** Undefined unless it runs. */
export function supervisorPid(paths: RunPaths): number | undefined {
  return pidIn(paths.supervisorPid, "router/supervisor");
}

/** Undefined unless it runs. */
export function routerPid(paths: RunPaths): number | undefined {
  // The supervisor has the router's command as its arguments.
  return pidIn(paths.routerPid, "router/supervisor") === undefined ? pidIn(paths.routerPid, "router/main") : undefined;
}

/** Whether the router was started under a supervisor that has ended since. Only root can find that out. */
export function hasLostSupervisor(paths: RunPaths): boolean {
  const pid = routerPid(paths);
  if (pid === undefined || supervisorPid(paths) !== undefined) return false;
  return readText(`/proc/${pid}/environ`)?.split("\0").includes("WEAVE_FOREGROUND=1") === false;
}

/**
 * Ends the router and its supervisor, and kills them if they still run after `patienceMs`. The datapath process continues.
 * @throws ROUTER_DOES_NOT_END
 */
export async function endRouterProcesses(paths: RunPaths, patienceMs = endMsMax): Promise<void> {
  const [supervisor, router] = [supervisorPid(paths), routerPid(paths)];
  const pids = [supervisor, router].filter((pid) => pid !== undefined);
  // A supervisor passes the signal on.
  if (pids[0] !== undefined) signalProcess(pids[0], "SIGTERM");
  if (await haveEnded(pids, patienceMs)) return;
  note("weave: warning: killing the router, because it hangs");
  // Its process group includes a router that hangs before it has written its id.
  if (supervisor !== undefined) signalProcess(-supervisor, "SIGKILL");
  for (const pid of pids) signalProcess(pid, "SIGKILL");
  if (await haveEnded(pids, killMsMax)) return;
  const pid = pids.at(-1);
  const text = `process ${pid} hangs in the kernel, and cannot be killed. Look for a failing disk with dmesg, or reboot`;
  throw cliError("ROUTER_DOES_NOT_END", text, { pid });
}

async function haveEnded(pids: readonly number[], withinMs: number): Promise<boolean> {
  for (const deadline = performance.now() + withinMs; pids.some(isAlive); await sleep(pollMs))
    if (performance.now() >= deadline) return false;
  return true;
}

function pidIn(file: string, program: string): number | undefined {
  const pid = Number(readText(file));
  const words = readText(`/proc/${pid}/cmdline`)?.split("\0") ?? [];
  return words.some((word) => isProgram(word, program)) ? pid : undefined;
}

/** False as well for a zombie. */
export function isAlive(pid: number): boolean {
  const stat = readText(`/proc/${pid}/stat`);
  return stat !== undefined && !/^\) [ZX]/.test(stat.slice(stat.lastIndexOf(")")));
}
