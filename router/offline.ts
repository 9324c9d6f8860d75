/**
 * Does the router's work for the `weave` command while no router runs: `node router/offline.ts WHAT`.
 *
 * - `check` reads launch orders (the options from `weave launch`) from standard input, and checks their values.
 * - `prepare` reads a request from standard input, and writes the files of a new mesh.
 * - `stop` ends a datapath process that outlived its router.
 * - `discard-identity [FLAGS]` also removes interfaces, rules and state.
 * - `uninstall` also removes Docker's networks, and turns forwarding off where the router turned it on.
 * - `reset` also removes bridge, containers' interfaces, rules, and the state in the configured directory.
 *
 * It prints a failure as a `Problem`, so that the command can report it as its own.
 */

import { existsSync } from "node:fs";
import { text } from "node:stream/consumers";
import { splitLine } from "../api/config-file.ts";
import { defaultStateDirectory } from "../api/defaults.ts";
import { problemOf } from "../api/error.ts";
import { configFile } from "../api/launch-options.ts";
import { parseOrders } from "../api/launch-orders.ts";
import { runPaths } from "../api/paths.ts";
import type { PrepareRequest } from "../api/prepare-request.ts";
import { WeaveError } from "../base/error.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { removeFloodFilter } from "../datapath/flood-filter/flood-filter.ts";
import { stopProcess } from "../datapath/process-client.ts";
import { leaveDockerOffline } from "../features/docker/offline-driver.ts";
import { forwardFrom, noInterfaces } from "../features/host-access/forwarding-interfaces.ts";
import { overlayBridge } from "../host/devices/bridge.ts";
import { Reconciler } from "../host/kernel/reconciler.ts";
import { resolvedInstance, unrouteDomain } from "../host/system/resolved.ts";
import { sourceStack } from "../host/system/source-stack.ts";
import { readConfig } from "./config/config.ts";
import { readIfAny } from "./config/settings.ts";
import { writePreparedFiles } from "./joining/prepared-files.ts";
import { takeDownNetwork } from "./network/network.ts";
import { clearLeftOver, clearRunDirectory } from "./state/run-directory.ts";
import { removeState } from "./state/state-dir.ts";

/** Returns the configured state directory. It ignores mistakes in other lines, so that `weave reset` still works. */
function stateDirectory(): string {
  const lines = readIfAny(configFile).split("\n").map(splitLine);
  return lines.findLast(({ name }) => name === "state-dir")?.value ?? defaultStateDirectory;
}

async function main(what: string | undefined): Promise<void> {
  if (what === "check")
    return void readConfig({ ...parseOrders(await text(process.stdin), "standard input"), environment: {} });
  if (what === "prepare") return writePreparedFiles(JSON.parse(await text(process.stdin)) as PrepareRequest);
  const paths = runPaths(process.env);
  await stopProcess(paths.datapathSocket).catch((error: unknown) => {
    // Except for `stop`, go on: a removal must not end halfway. The command reports a surviving process afterwards.
    if (what === "stop") throw error;
  });
  const kernel = Reconciler.real();
  await removeFloodFilter(kernel);
  if (resolvedInstance() !== undefined)
    await unrouteDomain(overlayBridge).catch(() => ignoreError("resolved-may-have-ended"));
  try {
    // Turn IP forwarding off now. A purge of the package deletes the rules that limit forwarding to the mesh, and the
    // host would then forward any packet.
    if (what === "uninstall") await forwardFrom(kernel, noInterfaces, paths.forwarding, async () => {});
  } finally {
    if (what === "uninstall" || what === "reset") await leaveDockerOffline(paths.socket);
  }
  if (what === "reset") {
    await takeDownNetwork(paths);
    await clearRunDirectory(paths);
    if (existsSync(stateDirectory())) removeState(stateDirectory());
  }
  if (what === "discard-identity") {
    const { stateDirectory } = readConfig({ arguments: process.argv.slice(3), environment: process.env });
    await takeDownNetwork(paths);
    if (existsSync(stateDirectory)) removeState(stateDirectory);
  }
  clearLeftOver(paths);
}

if (import.meta.main) {
  // Presume failure, so that the exit status is 1 even if the event loop runs empty before the work is done.
  process.exitCode = 1;
  main(process.argv[2]).then(
    () => {
      process.exitCode = 0;
    },
    (error: unknown) => {
      const known = error instanceof WeaveError ? error : new WeaveError("ROUTER_FAULT", sourceStack(error));
      process.stdout.write(JSON.stringify(problemOf(known)));
    },
  );
}
