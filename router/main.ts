/**
 * The router's process: `node router/main.ts [FLAGS] [PEER...]`, flags as in `weave launch`. SIGTERM and SIGINT end the
 * router alone, as for an upgrade: the datapath process and containers' traffic go on. SIGPWR does the same, and also
 * announces a power-off (power-off.ts). `exit-status.ts` defines the exit statuses: 0 stopped as asked, 1 a failure
 * that a restart may fix, 64 a wrong flag, 69 the host lacks a requirement, 70 a failed assertion (the log has the
 * stack trace), 73 an unusable state directory, 78 the identity of another machine.
 */

import { rmSync } from "node:fs";
import { apiError } from "../api/error.ts";
import { readOrders } from "../api/launch-orders.ts";
import { runPaths } from "../api/paths.ts";
import { version } from "../api/version.ts";
import { WeaveError } from "../base/error.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { escapeLines } from "../base/printable.ts";
import { proxyVariables } from "../base/proxy.ts";
import { sourceStack } from "../host/system/source-stack.ts";
import { type RouterConfig, readConfig } from "./config/config.ts";
import { launchRouter } from "./launch.ts";
import { exitStatus, permanentStatuses, routerExitStatus } from "./process/exit-status.ts";
import { openLog, type RouterLog } from "./process/log.ts";
import { isBesideHost } from "./state/role.ts";
import { announce, announceFailure, announceReady, removePidFile } from "./state/run-directory.ts";

const paths = runPaths(process.env);
/**
 * Whether this process runs in a Kubernetes pod. The pod shares the run directory with the machine's own router, if
 * there is one, and must leave that router's files alone.
 */
const isInPod = process.argv.some((word) => word.startsWith("--kubernetes="));

async function main(): Promise<void> {
  // Standard error may be a file on a full disk.
  process.stderr.on("error", () => ignoreError("stderr-is-closed"));
  const orders = isInPod ? undefined : readOrders(paths.orders);
  const config = readConfig({
    ...orders,
    arguments: [...process.argv.slice(2), ...(orders?.arguments ?? [])],
    environment: process.env,
  });
  // Other processes could read the password in our environment, and our children would inherit it.
  for (const name of ["WEAVE_PASSWORD", ...proxyVariables]) delete process.env[name];
  const log = openLogOf(config);
  const crash = (error: unknown) => {
    // A failing disk, or a full disk with no reserved space left, is not a bug. But nothing may be sent before it is on
    // disk, so the router exits.
    if (error instanceof WeaveError && error.code.startsWith("STORE_")) {
      log.logger.error({ code: error.code, reason: error.message }, "store-failed");
      announceFailure(paths, error);
      process.exit(exitStatus.failed);
    }
    log.logger.error({ error: sourceStack(error) }, "crash");
    process.exit(exitStatus.crash);
  };
  process.on("uncaughtException", crash);
  log.logger.info({ version, node: process.version, pid: process.pid }, "launch");
  if (isBesideHost(config, paths)) {
    const { runAgentBesideHost } = await import("./kubernetes.ts");
    return runAgentBesideHost(config, (event) => log.event(performance.now(), event));
  }
  try {
    const exit = () => {
      log.logger.info("ended");
      removePidFile(paths);
      process.exit(exitStatus.done);
    };
    const ends = await launchRouter({ config, paths, log, environment: process.env, exit, crash });
    announce(paths);
    announceReady(paths);
    for (const signal of ["SIGTERM", "SIGINT", "SIGPWR"] as const)
      process.on(signal, () => {
        ends.interrupt(signal).catch((error: Error) => log.logger.error({ reason: error.message }, "end-failed"));
      });
  } catch (error) {
    log.logger.error({ code: (error as WeaveError).code, reason: (error as Error).message }, "launch-failed");
    throw error;
  }
}

function openLogOf(config: RouterConfig): RouterLog {
  try {
    return openLog({ file: config.logFile, level: config.logLevel, echo: process.env["WEAVE_FOREGROUND"] === "1" });
  } catch (cause) {
    throw apiError(
      "CONFIG_INVALID",
      `--log-file: cannot write ${config.logFile}: ${(cause as Error).message}`,
      { file: config.logFile },
      cause,
    );
  }
}

if (import.meta.main)
  main().catch((error: unknown) => {
    const known = error instanceof WeaveError ? error : new WeaveError("ROUTER_FAULT", sourceStack(error));
    if (!isInPod) announceFailure(paths, known);
    process.stderr.write(`${escapeLines(`weave: ${known.message} (${known.code})`)}\n`);
    const status = error instanceof WeaveError ? routerExitStatus(known.code) : exitStatus.crash;
    // Remove the file with the settings for this launch here, because `weave launch` may have been interrupted and
    // cannot remove it. After a temporary failure the file stays, because the next attempt needs it.
    if (permanentStatuses.includes(status) && !isInPod) rmSync(paths.orders, { force: true });
    process.exit(status);
  });
