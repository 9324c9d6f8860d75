/** The processes that a launch leaves running. Their ids are in the run directory, but the kernel may have reused an id. */

import { setTimeout as sleep } from "node:timers/promises";
import type { RunPaths } from "../api/paths.ts";
import { isProgram } from "../host/program.ts";
import { signalProcess } from "../host/run.ts";
import { readText } from "../host/text-file.ts";
import { cliError } from "./error.ts";

const endMsMax = 15_000;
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

/** Asks it to end, with the router under it, and waits. @throws ROUTER_DOES_NOT_END */
export async function endSupervisor(pid: number): Promise<void> {
  signalProcess(pid, "SIGTERM");
  await awaitEnd(pid);
}

/** @throws ROUTER_DOES_NOT_END */
export async function awaitEnd(pid: number | undefined): Promise<void> {
  if (pid === undefined) return;
  for (const deadline = performance.now() + endMsMax; performance.now() < deadline; await sleep(pollMs)) {
    if (!isAlive(pid)) return;
  }
  throw cliError(
    "ROUTER_DOES_NOT_END",
    `process ${pid} still runs ${endMsMax / 1_000} s after the request to end; see weave logs, then run kill ${pid}`,
    { pid },
  );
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
