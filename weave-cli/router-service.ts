/** Starts and ends the router: under systemd or, without systemd, under the supervisor (`router/supervisor.sh`). */

import { mkdirSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../api/client.ts";
import { isProblem } from "../api/error.ts";
import type { LaunchOrders } from "../api/launch-orders.ts";
import { runPaths } from "../api/paths.ts";
import type { StatusView } from "../api/status.ts";
import { WeaveError } from "../base/error.ts";
import { parseJson } from "../base/fields.ts";
import { placeFile } from "../host/place-file.ts";
import { installation, routerProgram } from "../host/program.ts";
import { run, runInBackground } from "../host/run.ts";
import { readText } from "../host/text-file.ts";
import { cliError } from "./error.ts";
import { endRouterProcesses, hasLostSupervisor, isAlive, supervisorPid } from "./processes.ts";
import { storeWithProxy } from "./stored-proxy.ts";
import { controlRouterUnit, isSystemd } from "./systemd.ts";

/** Docker takes up to a second to disconnect a container. */
export const cleanUpMsMax = 300_000;
const readySeconds = 60;
const pollMs = 50;
const supervisorLog = "/var/log/weave/supervisor.log";

/** Undefined: no router runs. */
export function runningRouter(): Promise<StatusView | undefined> {
  return new WeaveClient().call("GET /v1/status").catch((error: WeaveError) => {
    if (error.code === "API_UNREACHABLE") return undefined;
    throw error;
  });
}

/** Whether the router that runs has these options. @throws CONFIG_INVALID, CONFIG_FILE_UNREADABLE */
export async function runsAs(orders: LaunchOrders): Promise<boolean> {
  return (await new WeaveClient().call("POST /v1/options/compare", orders)).same;
}

/** Checks the values without disturbing a router that runs. @throws CONFIG_INVALID, CONFIG_FILE_UNREADABLE */
export function checkOrders(orders: LaunchOrders): Promise<void> {
  return offline(["check"], JSON.stringify(orders));
}

/** Runs `router/offline.ts`. @throws its error */
export async function offline(words: readonly string[], input = ""): Promise<void> {
  const options = { input, timeoutMs: cleanUpMsMax, acceptStatus: [0, 1] };
  const { status, stdout, stderr } = await run(process.execPath, [...routerProgram("offline"), ...words], options);
  if (status !== 0)
    throw errorIn(stdout) ?? new WeaveError("ROUTER_FAULT", `router/offline ${words[0]} failed: ${stderr}`);
}

/**
 * Starts the router, in place of one that runs; the datapath process continues. Stores the configuration when the router is ready.
 * @throws the router's error, LAUNCH_FAILED, LAUNCH_TIMEOUT, SETUP_NOT_POSSIBLE. Then no router runs, and nothing is stored
 */
export async function startRouter(orders: LaunchOrders): Promise<StatusView> {
  const paths = runPaths(process.env);
  await endRouter();
  rmSync(paths.failure, { force: true });
  placeFile(paths.orders, 0o600, JSON.stringify(orders));
  try {
    if (isSystemd()) await controlRouterUnit("start");
    const status = await awaitReady(isSystemd() ? undefined : await startSupervisor());
    storeWithProxy(orders.configuration);
    return status;
  } catch (error) {
    await endRouter();
    for (const file of [paths.orders, paths.token]) rmSync(file, { force: true });
    throw error;
  }
}

async function endRouter(): Promise<void> {
  const paths = runPaths(process.env);
  // A router in the foreground belongs to the program that started it.
  if (supervisorPid(paths) !== undefined || hasLostSupervisor(paths)) await endRouterProcesses(paths);
  if (isSystemd()) await controlRouterUnit("stop");
}

/**
 * One malloc arena for all of Node's threads saves memory.
 *
 * The threshold is the C library's own (bytes). Setting it keeps the library from raising it after the first large
 * message, and with it the amount of freed memory that it does not return to the system, up to 64 MB (mallopt(3)).
 */
export const routerEnvironment = { MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: "131072" } as const;

/** Returns its process id. */
function startSupervisor(): Promise<number> {
  mkdirSync("/var/log/weave", { recursive: true, mode: 0o750 });
  const supervisor = [`${installation}/router/supervisor.sh`, runPaths(process.env).supervisorPid];
  return runInBackground("sh", [...supervisor, process.execPath, ...routerProgram("main")], {
    logFile: supervisorLog,
    workingDirectory: "/",
    // As under systemd, only the stored proxy counts.
    environment: { ...routerEnvironment, https_proxy: "", HTTPS_PROXY: "", no_proxy: "", NO_PROXY: "" },
  });
}

/** `supervisor`: its process id; undefined under systemd. */
async function awaitReady(supervisor: number | undefined): Promise<StatusView> {
  const log = supervisor === undefined ? "journalctl -u weave" : supervisorLog;
  const client = new WeaveClient({ timeoutMs: 5_000 });
  for (const deadline = performance.now() + 1_000 * readySeconds; performance.now() < deadline; await sleep(pollMs)) {
    const status = await client.call("GET /v1/status").catch(() => undefined);
    if (status !== undefined) return status;
    const hasEnded = supervisor !== undefined && !isAlive(supervisor);
    const reason = lastFailure();
    if (reason !== undefined) throw reason;
    if (hasEnded) throw cliError("LAUNCH_FAILED", `the router ended before it was ready; see ${log}`, { log });
  }
  throw cliError("LAUNCH_TIMEOUT", `the router is not ready after ${readySeconds} s; see ${log} and weave logs`, {
    log,
    seconds: readySeconds,
  });
}

/** Why the router's last start failed. Undefined: it did not fail. */
export function lastFailure(): WeaveError | undefined {
  return errorIn(readText(runPaths(process.env).failure) ?? "");
}

function errorIn(text: string): WeaveError | undefined {
  // The file may be empty, or not yet whole.
  const problem = parseJson(text);
  return isProblem(problem) ? new WeaveError(problem.code, problem.detail, problem.facts) : undefined;
}
