/**
 * The files that a router leaves in the run directory for the `weave` command: its process id, how far its start
 * has come, and why the last start failed. All are only hints; the API socket shows whether a router runs.
 */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { problemOf } from "../../api/error.ts";
import type { RunPaths } from "../../api/paths.ts";
import type { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { isServed } from "../../base/unix-socket.ts";
import { holderSocketOf, tapSocketOf } from "../../datapath/process-client.ts";
import { removeSocketFiles } from "../../features/discovery/socket/socket-file.ts";
import { readText } from "../../host/files/text-file.ts";

export function announce(paths: RunPaths): void {
  mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
  writeFileSync(paths.routerPid, `${process.pid}\n`);
}

/** Tells a waiting command which step of the start begins now. `step` completes the phrase "the router is". */
export function announceStep(paths: RunPaths, step: string): void {
  try {
    writeFileSync(paths.startStep, step);
  } catch {
    ignoreError("start-step-is-only-a-hint");
  }
}

/** Removes the last failure and the launch orders (the options from `weave launch`). A restart reads weave.conf. */
export function announceReady(paths: RunPaths): void {
  for (const file of [paths.startStep, paths.failure, paths.orders]) rmSync(file, { force: true });
}

/**
 * Removes the PID file when this router ends, unless the next router has already overwritten it. Leaves the API socket:
 * this router's socket vanished when its server closed, so any socket there belongs to the next router.
 */
export function removePidFile(paths: RunPaths): void {
  if (Number(readText(paths.routerPid)) === process.pid) rmSync(paths.routerPid, { force: true });
}

/** Removes the files of a killed router. Call it only when no router runs. */
export function clearLeftOver(paths: RunPaths): void {
  for (const file of [paths.routerPid, paths.supervisorPid, paths.socket, paths.orders, paths.startStep])
    rmSync(file, { force: true });
}

/**
 * Removes all files when the host leaves the mesh, including a token that a launch stored. Only the empty lock file
 * stays, and the empty directories of discovery, which containers may have mounted. If the lock file were deleted, a
 * waiting launch would lock the deleted file and the next launch a new one, so both would run at once.
 */
export async function clearRunDirectory(paths: RunPaths): Promise<void> {
  const { datapathSocket, mapKey, failure, datapathFlags, token } = paths;
  for (const file of [mapKey, failure, datapathFlags, token]) rmSync(file, { force: true });
  removeSocketFiles(paths);
  // If the datapath process has survived, keep its socket: the `weave` command finds the process by it, and reports it.
  if (await isServed(datapathSocket)) return;
  rmSync(datapathSocket, { force: true });
  for (const socketOf of [tapSocketOf, holderSocketOf]) rmSync(socketOf(datapathSocket), { force: true });
}

/**
 * Writes a launch's error to a file for the `weave` command. A write error is ignored, so that it cannot hide `error`.
 */
export function announceFailure(paths: RunPaths, error: WeaveError): void {
  try {
    mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
    writeFileSync(paths.failure, `${JSON.stringify(problemOf(error))}\n`);
    rmSync(paths.startStep, { force: true });
  } catch {
    // The failure is still reported on standard error and by the exit status.
    ignoreError("launch-failure-is-on-stderr");
  }
}
