/** Starts and ends the router: under systemd or, without systemd, under the supervisor (`router/supervisor.sh`). */

import { mkdirSync, rmSync } from "node:fs";
import { WeaveClient } from "../../api/client.ts";
import { isProblem } from "../../api/error.ts";
import type { LaunchOrders } from "../../api/launch-orders.ts";
import { runPaths } from "../../api/paths.ts";
import type { StatusView } from "../../api/status.ts";
import { WeaveError } from "../../base/error.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { parseJson } from "../../base/json/values.ts";
import { whileProgressing } from "../../base/process-progress.ts";
import type { Millis } from "../../base/time.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { readText } from "../../host/files/text-file.ts";
import { installation, routerProgram } from "../../host/program.ts";
import { run, runInBackground } from "../../host/run.ts";
import { cliError } from "../error.ts";
import { note } from "../output.ts";
import { endRouterProcesses, hasLostSupervisor, isAlive, supervisorPid } from "./processes.ts";
import { storeWithProxy } from "./stored-proxy.ts";
import { controlRouterUnit, isRouterActivating, isSystemd, routerUnitPid } from "./systemd.ts";

/** The time limit for leaving the mesh and cleaning up. Docker takes up to a second to disconnect each container. */
export const cleanUpMsMax = 300_000;
const supervisorLog = "/var/log/weave/supervisor.log";

/** Returns the status of the running router, or undefined if no router runs. */
export function runningRouter(): Promise<StatusView | undefined> {
  return new WeaveClient().call("GET /v1/status").catch((error: WeaveError) => {
    if (error.code === "API_UNREACHABLE") return undefined;
    throw error;
  });
}

/** Whether the running router has the options in `orders`. @throws CONFIG_INVALID, CONFIG_FILE_UNREADABLE */
export async function routerRunsAs(orders: LaunchOrders): Promise<boolean> {
  return (await new WeaveClient().call("POST /v1/options/compare", orders)).same;
}

/**
 * Validates the launch options in a separate process, so a running router is not disturbed.
 * @throws CONFIG_INVALID, CONFIG_FILE_UNREADABLE
 */
export function checkOrders(orders: LaunchOrders): Promise<void> {
  return offline(["check"], JSON.stringify(orders));
}

/**
 * Runs a subcommand of `router/offline.ts`, which needs no running router.
 * @throws that program's error, or ROUTER_FAULT
 */
export async function offline(words: readonly string[], input = ""): Promise<void> {
  const options = { input, timeoutMs: cleanUpMsMax, acceptStatus: [0, 1] };
  const { status, stdout, stderr } = await run(process.execPath, [...routerProgram("offline"), ...words], options);
  if (status !== 0)
    throw errorIn(stdout) ?? new WeaveError("ROUTER_FAULT", `router/offline ${words[0]} failed: ${stderr}`);
}

/**
 * Starts the router, and replaces a running router; the datapath process continues. Stores the configuration when the
 * router is ready. After a failure no router runs, and nothing is stored.
 * @param idleMsMax how long the router may make no progress. A router that is only slow gets as long as it needs.
 * @throws the router's error, LAUNCH_FAILED, LAUNCH_TIMEOUT, SETUP_NOT_POSSIBLE
 */
export async function startRouter(orders: LaunchOrders, idleMsMax: Millis = 60_000): Promise<StatusView> {
  const paths = runPaths(process.env);
  await endRouter();
  for (const file of [paths.failure, paths.startStep]) rmSync(file, { force: true });
  placeFile(paths.orders, 0o600, JSON.stringify(orders));
  try {
    if (isSystemd()) await controlRouterUnit("start");
    const status = await awaitReady(isSystemd() ? undefined : await startSupervisor(), idleMsMax);
    storeWithProxy(orders.configuration);
    return status;
  } catch (error) {
    await endRouter(error instanceof WeaveError && error.code === "LAUNCH_TIMEOUT");
    for (const file of [paths.orders, paths.token, paths.startStep]) rmSync(file, { force: true });
    throw error;
  }
}

async function endRouter(isStuck = false): Promise<void> {
  const paths = runPaths(process.env);
  // Leave a router in the foreground alone, because it belongs to the program that started it.
  if (supervisorPid(paths) !== undefined || hasLostSupervisor(paths))
    await endRouterProcesses(paths, isStuck ? { timeoutMs: 0 } : {});
  if (isSystemd()) await controlRouterUnit("stop");
}

/**
 * Settings of glibc's malloc that save memory in the router. All of Node's threads share one arena.
 *
 * The mmap threshold is set to glibc's default, in bytes. If it were not set, glibc would raise it after the first
 * large message, and would then keep up to 64 MB of freed memory instead of returning it to the system (mallopt(3)).
 */
export const routerEnvironment = { MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: "131072" } as const;

/** Starts the supervisor, which starts the router. Returns the supervisor's process id. */
function startSupervisor(): Promise<number> {
  mkdirSync("/var/log/weave", { recursive: true, mode: 0o750 });
  const supervisor = [`${installation}/router/supervisor.sh`, runPaths(process.env).supervisorPid];
  return runInBackground("sh", [...supervisor, process.execPath, ...routerProgram("main")], {
    logFile: supervisorLog,
    workingDirectory: "/",
    // Clear the user's proxy variables, so that only the stored proxy counts, as it does under systemd.
    environment: { ...routerEnvironment, https_proxy: "", HTTPS_PROXY: "", no_proxy: "", NO_PROXY: "" },
  });
}

/**
 * Waits until the router answers, and reports its progress if that takes long. `supervisor` is the supervisor's process
 * id, or undefined under systemd.
 */
async function awaitReady(supervisor: number | undefined, idleMsMax: Millis): Promise<StatusView> {
  const log = supervisor === undefined ? "journalctl -u weave" : supervisorLog;
  const step = () => readText(runPaths(process.env).startStep) || "loading its program";
  const began = performance.now();
  using _progress = setInterval(() => {
    const seconds = Math.round((performance.now() - began) / 1_000);
    note(`weave: the router is still starting after ${seconds} s: it is ${step()}`);
  }, idleMsMax / 4);

  let pid = supervisor;
  const pids = async () => {
    // systemd restarts a router that has crashed, which then has another process id.
    if (supervisor === undefined && (pid === undefined || !isAlive(pid))) pid = await routerUnitPid();
    return pid === undefined ? [] : [pid];
  };
  const client = new WeaveClient({ timeoutMs: idleMsMax });
  const ready = await whileProgressing({ pids, step, idleMsMax }, async () => {
    const status = await client.call("GET /v1/status").catch(fallBackTo(undefined, "starting-router-is-asked-again"));
    if (status !== undefined) return status;
    const hasEnded = supervisor !== undefined && !isAlive(supervisor);
    const reason = lastFailure();
    if (reason !== undefined) throw reason;
    if (hasEnded) throw cliError("LAUNCH_FAILED", `the router exited before it was ready; see ${log}`, { log });
    return undefined;
  });
  if (ready.ok) return ready.value;
  const text = `the router was stopped because it ${ready.error} while ${step()}. Look for the cause in weave logs, ${log} and dmesg, then run the command again`;
  throw cliError("LAUNCH_TIMEOUT", text, { log, step: step() });
}

/** Returns what a starting router is doing, to complete the phrase "it is". Undefined unless a router is starting. */
export async function currentStartStep(): Promise<string | undefined> {
  const paths = runPaths(process.env);
  const step = readText(paths.startStep) || undefined;
  // A router that was killed during its start leaves the file behind.
  return step && (supervisorPid(paths) !== undefined || (await isRouterActivating())) ? step : undefined;
}

/** Returns the error with which the router's last start failed, or undefined if it did not fail. */
export function lastFailure(): WeaveError | undefined {
  return errorIn(readText(runPaths(process.env).failure) ?? "");
}

function errorIn(text: string): WeaveError | undefined {
  // The text may be empty or incomplete, because the router may still be writing the file.
  const problem = parseJson(text);
  return isProblem(problem) ? new WeaveError(problem.code, problem.detail, problem.facts) : undefined;
}
