/**
 * The files that a router leaves in the run directory for the command: its process id, and why the last start failed.
 * Both are only hints; its socket shows whether a router runs.
 */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { problemOf } from "../api/error.ts";
import type { RunPaths } from "../api/paths.ts";
import type { WeaveError } from "../base/error.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { isServed } from "../base/unix-socket.ts";
import { holderSocketOf, tapSocketOf } from "../datapath/process-client.ts";
import { readText } from "../host/text-file.ts";

export function announce(paths: RunPaths): void {
  mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
  writeFileSync(paths.routerPid, `${process.pid}\n`);
}

/** The orders of the launch are done: a restart reads weave.conf. */
export function announceReady(paths: RunPaths): void {
  for (const file of [paths.failure, paths.orders]) rmSync(file, { force: true });
}

/**
 * Removes the process id of a router that ends, unless it is the next router's. Leaves the socket: ours vanished when
 * its server closed, so any socket there is the next router's.
 */
export function withdraw(paths: RunPaths): void {
  if (Number(readText(paths.routerPid)) === process.pid) rmSync(paths.routerPid, { force: true });
}

/** Removes the files of a killed router. Call it only when no router runs. */
export function clearLeftOver(paths: RunPaths): void {
  for (const file of [paths.routerPid, paths.supervisorPid, paths.socket, paths.orders]) rmSync(file, { force: true });
}

/**
 * Removes all files when the host leaves the mesh, including a token that a launch stored. Only the empty lock file
 * stays: otherwise a launch that waits for the lock would hold another file than the next launch.
 */
export async function clearRunDirectory(paths: RunPaths): Promise<void> {
  const { datapathSocket, mapKey, failure, datapathFlags, token } = paths;
  for (const file of [mapKey, failure, datapathFlags, token]) rmSync(file, { force: true });
  // The command finds a process that survived by its socket, and reports it.
  if (await isServed(datapathSocket)) return;
  rmSync(datapathSocket, { force: true });
  for (const socketOf of [tapSocketOf, holderSocketOf]) rmSync(socketOf(datapathSocket), { force: true });
}

/** An error here is ignored, because it must not hide the failure itself. */
export function announceFailure(paths: RunPaths, error: WeaveError): void {
  try {
    mkdirSync(paths.directory, { recursive: true, mode: 0o755 });
    writeFileSync(paths.failure, `${JSON.stringify(problemOf(error))}\n`);
  } catch {
    // Standard error and exit status remain.
    ignoreError("launch-failure-is-on-stderr");
  }
}
