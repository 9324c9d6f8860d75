/**
 * Finds or starts the datapath process. The first of these that applies is used:
 *
 * 1. A process that already serves the socket.
 * 2. The systemd unit that `WEAVE_DATAPATH_UNIT` names, so that the process does not end with the router's unit.
 * 3. If that variable is empty, a process that another program starts (in its own pod) with the flags written here.
 * 4. A detached child process.
 */
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { RunPaths } from "../../api/paths.ts";
import { WeaveError } from "../../base/error.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { whileProgressing } from "../../base/process-progress.ts";
import { isServed } from "../../base/unix-socket.ts";
import {
  ensureProcess,
  killProcess,
  ProcessClient,
  type ProcessEvents,
  type ProcessOptions,
  processFlags,
  startIdleMsMax,
} from "../../datapath/process-client.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import { run } from "../../host/run.ts";
import { mainPidOf } from "../../host/system/unit-pid.ts";
import { userOfUdpPort } from "../../host/underlay/port-holder.ts";
import type { RouterConfig } from "../config/config.ts";
import type { Drive } from "../drive.ts";
import type { RouterLog } from "../process/log.ts";
import { DatapathSupervision, type ProcessConnection } from "./datapath-supervision.ts";

/** How long to wait for a datapath process in another pod, whose image may have to be pulled first. */
const otherPodTimeoutMs = 300_000;

/**
 * Connects to the datapath process, and starts one first if none runs.
 * @throws DATAPATH_NOT_STARTED, DATAPATH_UNREACHABLE
 */
async function openDatapath(
  options: ProcessOptions,
  events: ProcessEvents,
  unit: { readonly name: string; readonly flagsFile: string } | undefined,
): Promise<{ readonly connection: ProcessConnection; readonly started: boolean }> {
  assertPortUnused(options.port);
  if (unit === undefined) {
    const { started } = await ensureProcess(options);
    return { connection: await ProcessClient.connect(options.socket, events), started };
  }
  const found = await ProcessClient.connect(options.socket, events).catch(
    fallBackTo(undefined, "datapath-process-is-not-running"),
  );
  if (found !== undefined) return { connection: found, started: false };
  writeFileSync(unit.flagsFile, `WEAVE_DATAPATH_FLAGS=${processFlags(options).join(" ")}\n`, { mode: 0o600 });
  const isElsewhere = unit.name === "";
  if (!isElsewhere) await run("systemctl", ["start", unit.name], { timeoutMs: 30_000 });
  const progress = {
    pids: async () => (isElsewhere ? [] : [(await mainPidOf(unit.name)) ?? []].flat()),
    idleMsMax: isElsewhere ? otherPodTimeoutMs : startIdleMsMax,
  };
  // Whatever the outcome, the attempt to connect tells whether a process serves the socket, and if not, why.
  await whileProgressing(progress, async () => (await isServed(options.socket)) || undefined);
  return { connection: await ProcessClient.connect(options.socket, events), started: true };
}

/**
 * Fails if a program of a user other than root has bound the UDP port. The router checks this itself, because a
 * datapath process that a service manager starts cannot report the error. Root's sockets are ignored, because the
 * socket of a datapath process that already runs belongs to root.
 * @throws DATAPATH_NOT_STARTED
 */
function assertPortUnused(port: number): void {
  const user = userOfUdpPort(port);
  if (user === undefined) return;
  const text = `cannot bind UDP port ${port}: it is in use by a process owned by user ${user}. Identify the process with weave doctor and stop it, or choose a different port with --port`;
  throw new WeaveError("DATAPATH_NOT_STARTED", text, { port, user });
}

/** The options and the environment of the router's process. */
export interface ProcessEnvironment {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly log: RouterLog;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Starts and watches the datapath process for this configuration. */
export function superviseProcess(
  { config, paths, log, environment }: ProcessEnvironment,
  underlayMtu: number,
  fastPath: boolean,
  feed: Drive<unknown>["feed"],
): DatapathSupervision {
  const options = {
    socket: paths.datapathSocket,
    tap: overlayTap,
    port: config.port,
    underlayMtu,
    fastPath,
    logFile: `${config.logFile === undefined ? paths.directory : dirname(config.logFile)}/datapath.log`,
  };
  const unit = environment["WEAVE_DATAPATH_UNIT"];
  return new DatapathSupervision({
    wanted: { port: options.port, underlayMtu, fastPath: options.fastPath },
    open: (events) =>
      openDatapath(options, events, unit === undefined ? undefined : { name: unit, flagsFile: paths.datapathFlags }),
    kill: () => killProcess(options.socket),
    feed,
    event: (event) => log.event(performance.now(), event),
  });
}
