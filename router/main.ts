/**
 * The router's process: `node router/main.ts [FLAGS] [PEER...]`, flags as in `weave launch`. SIGTERM and SIGINT end the
 * router alone, as for an upgrade: the datapath process and containers' traffic go on. SIGPWR does the same, and
 * announces a power-off (power-off.ts). Exit statuses are those of
 * `exit-status.ts`: 0 as asked, 1 a failure that a new start may fix, 64 a flag, 69 the host, 70 a broken assertion
 * (the log has its stack), 73 the state directory, 78 the identity.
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
import { sourceStack } from "../host/source-stack.ts";
import { type RouterConfig, readConfig } from "./config/config.ts";
import { exitStatus, exitStatusOf, permanentStatuses } from "./exit-status.ts";
import { launchRouter } from "./launch.ts";
import { openLog, type RouterLog } from "./log.ts";
import { announce, announceFailure, announceReady, withdraw } from "./run-directory.ts";

const paths = runPaths(process.env);

async function main(): Promise<void> {
  // Standard error may be a file on a full disk.
  process.stderr.on("error", () => ignoreError("stderr-is-closed"));
  const orders = readOrders(paths.orders);
  const config = readConfig({
    ...orders,
    arguments: [...process.argv.slice(2), ...(orders?.arguments ?? [])],
    environment: process.env,
  });
  // Other processes could read the password in our environment, and our children would inherit it.
  for (const name of ["WEAVE_PASSWORD", ...proxyVariables]) delete process.env[name];
  const log = openLogOf(config);
  const crash = (error: unknown) => {
    // A failing disk, or a full one without a reserve, is not a bug. Nothing may be sent that is not durable, so exit.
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
  try {
    const exit = () => {
      log.logger.info("ended");
      withdraw(paths);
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
    announceFailure(paths, known);
    process.stderr.write(`${escapeLines(`weave: ${known.message} (${known.code})`)}\n`);
    const status = error instanceof WeaveError ? exitStatusOf(known.code) : exitStatus.crash;
    // The command may have been interrupted. After other failures the next attempt needs the orders.
    if (permanentStatuses.includes(status)) rmSync(paths.orders, { force: true });
    process.exit(status);
  });
