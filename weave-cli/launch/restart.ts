/** `weave restart`, and the restart with which `weave set` applies a change. The datapath process keeps forwarding. */
import { existsSync } from "node:fs";
import { invalidSetting } from "../../api/config-file.ts";
import type { LaunchOrders } from "../../api/launch-orders.ts";
import { runPaths } from "../../api/paths.ts";
import type { StatusView } from "../../api/status.ts";
import type { WeaveError } from "../../base/error.ts";
import type { Millis } from "../../base/time.ts";
import { assertRoot, cliError } from "../error.ts";
import { note, print } from "../output.ts";
import { hasLostSupervisor, supervisorPid } from "../service/processes.ts";
import { checkOrders, runningRouter, startRouter } from "../service/router-service.ts";
import { hasIdentity, readSettings } from "../service/stored-settings.ts";
import { isRouterUnit } from "../service/systemd.ts";
import { assureReady } from "../status/status.ts";
import { awaitHostNames } from "./await-host-names.ts";
import { claimLaunch } from "./launch-claim.ts";

export interface RestartOptions {
  readonly json?: boolean;
  /** How long to wait for the host to be ready, counted from when the new router answers. */
  readonly timeout: Millis;
}

/**
 * Restarts the router with the options in weave.conf, even if it hangs. It never starts a stopped router, which on a
 * host without an identity would create a new mesh.
 * @throws NOT_ROOT, ROUTER_NOT_RUNNING, SETUP_NOT_POSSIBLE, CONFIG_INVALID, and the errors of `startRouter`
 */
export async function restart({ json = false, timeout }: RestartOptions): Promise<void> {
  assertRoot("restart");
  const paths = runPaths(process.env);
  const notRunning = () => cliError("ROUTER_NOT_RUNNING", "the router is not running. To start it, run weave launch");
  if (!existsSync(paths.directory)) throw notRunning();
  using _alone = claimLaunch(paths);
  if (!(await isSupervised()) && !hasLostSupervisor(paths))
    throw (await runningRouter()) === undefined ? notRunning() : notRestartable();
  const before = await runningRouter().catch((error: WeaveError) => {
    if (error.code === "API_TIMEOUT") return undefined;
    throw error;
  });
  const orders = { configuration: readSettings(), arguments: [] };
  // Check first, so that a mistake in weave.conf does not leave the host without a router.
  await checkOrders(orders);
  // A router that starts without its identity would create a new mesh.
  if (!hasIdentity())
    throw invalidSetting(
      "state-dir",
      "the directory does not contain this host's identity. Restore the option in weave.conf, or run weave stop and move the directory first",
    );
  if (!json) note("weave: restarting the router");
  const status = await startRouter(orders);
  await assureReady(timeout, "the router has restarted, but the host is not ready");
  await finishRestart(status, before?.router);
  print({ json }, { changed: true, restarted: true }, () => `restarted the router; ${status.router.name} is ready`);
}

/**
 * Restarts the router with new settings. If that fails, starts it with the stored settings, and throws the first error.
 */
export async function restartWith(orders: LaunchOrders, before: StatusView["router"], json: boolean): Promise<void> {
  if (!json) note("weave: restarting the router");
  const status = await startRouter(orders).catch(async (error: unknown) => {
    await startRouter({ configuration: readSettings(), arguments: [] });
    if (!json) note("weave: the change failed, so the router is running with its previous settings");
    throw error;
  });
  await finishRestart(status, before);
}

/** Waits until names resolve, and reports what has changed. `before` is undefined if the old router did not answer. */
async function finishRestart(status: StatusView, before: StatusView["router"] | undefined): Promise<void> {
  await awaitHostNames(status);
  const { router } = status;
  for (const warning of router.warnings) if (!before?.warnings.includes(warning)) note(`weave: warning: ${warning}`);
  if (before !== undefined && router.mtu !== before.mtu)
    note("weave: set the same MTU on all hosts, then restart the containers. Until then they may lose large packets");
}

/** @throws SETUP_NOT_POSSIBLE */
export async function assertRestartable(): Promise<void> {
  if (!(await isSupervised())) throw notRestartable();
}

/** Whether a router runs that belongs to another program, as in a lab or in Kubernetes. */
export async function runsInForeground(): Promise<boolean> {
  if ((await isSupervised()) || hasLostSupervisor(runPaths(process.env))) return false;
  return (await runningRouter()) !== undefined;
}

async function isSupervised(): Promise<boolean> {
  return supervisorPid(runPaths(process.env)) !== undefined || (await isRouterUnit("active"));
}

function notRestartable(): WeaveError {
  return cliError(
    "SETUP_NOT_POSSIBLE",
    "cannot restart a router without a supervisor. If it was started with --foreground, as in a lab or in Kubernetes, restart it or change its flags wherever it was started; for a lab, use weave lab up --flag=FLAG. If it was not started with --foreground, run weave launch first",
  );
}
