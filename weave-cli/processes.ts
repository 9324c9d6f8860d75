/** The processes that a launch leaves running. Their ids are in the run directory, but the kernel may have reused an id. */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunPaths } from "../api/paths.ts";
import { isProgram } from "../host/program.ts";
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
  signal(pid);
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
  try {
    const pid = Number(readFileSync(file, "utf8").trim());
    const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
    return words.some((word) => isProgram(word, program)) ? pid : undefined;
  } catch {
    return undefined;
  }
}

/** False as well for a zombie. */
export function isAlive(pid: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return !/^\) [ZX]/.test(stat.slice(stat.lastIndexOf(")")));
  } catch {
    return false;
  }
}

function signal(pid: number): void {
  try {
    process.kill(pid, "SIGTERM");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
