/**
 * `weave stop`. A running router answers the request, and then ends itself and the datapath process. If no router runs,
 * `router/offline.ts` ends the datapath process, in a process of its own.
 */
import { WeaveClient } from "../../api/client.ts";
import { runPaths } from "../../api/paths.ts";
import type { WeaveError } from "../../base/error.ts";
import { isServed } from "../../base/unix-socket.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import { isDockerRunning } from "../../host/runtimes/docker-daemon.ts";
import { containersOn, isEgressBridgeUnisolated, listDockerNetworks } from "../../host/runtimes/docker-network.ts";
import { assertRoot } from "../error.ts";
import { note, print, reportError } from "../output.ts";
import { endRouterProcesses, routerPid, supervisorPid } from "../service/processes.ts";
import { offline } from "../service/router-service.ts";
import { isRouterActivating, isRouterUnit, isSystemd, stopUnits } from "../service/systemd.ts";

/** The time limit for the router's answer. The router itself waits up to 10 s for the datapath process to end. */
const stopMsMax = 20_000;

/**
 * Runs `weave stop`. With `uninstall`, which the scripts of packages use, it also removes weave's Docker networks,
 * because Docker would otherwise wait in vain for their driver.
 */
export async function stop(options: { readonly json?: boolean; readonly uninstall?: boolean }): Promise<void> {
  assertRoot("stop");
  const hadDatapath = await isServed(runPaths(process.env).datapathSocket);
  const wasRunning = await stopRouter().catch(async (error: unknown) => {
    // Clean up Docker even after an error, because the package manager removes the package anyway.
    if (options.uninstall === true) await leaveDocker().catch((second: unknown) => reportError(second, false));
    throw error;
  });
  if (options.uninstall === true) await leaveDocker();
  const startsAtBoot = await isRouterUnit("enabled");
  const withoutRouter = `the router was not running${hadDatapath ? "; stopped its datapath process" : ""}`;
  print(options, { changed: wasRunning || hadDatapath, startsAtBoot }, () =>
    [
      wasRunning ? "stopped the router; run weave launch to start it again" : withoutRouter,
      startsAtBoot
        ? "it will start automatically at boot. To prevent that, run: systemctl disable weave"
        : "it will not start at boot",
    ].join("\n"),
  );
}

async function leaveDocker(): Promise<void> {
  for (const { id, name } of (await listDockerNetworks()) ?? []) {
    const containers = (await containersOn(id)).toSorted().join(", ");
    if (containers === "") continue;
    note(`weave: disconnecting ${containers} from Docker network ${name}`);
    note(`weave: if you reinstall weave, recreate these containers or run docker network connect ${name} CONTAINER`);
  }
  await offline(["uninstall"]);
  await warnIfEgressBridgeRemains();
}

/**
 * Warns if docker_gwbridge remains without isolation. The router creates that network without Docker's isolation, and
 * cannot remove it while other containers use it.
 */
export async function warnIfEgressBridgeRemains(): Promise<void> {
  if (!isDockerRunning() || !(await isEgressBridgeUnisolated())) return;
  note(
    `weave: warning: without weave's rules, other containers, such as Swarm's, can reach each other on ${egressBridge}. Stop them and run docker network rm ${egressBridge}; Docker will then recreate the network with its own isolation`,
  );
}

/** Ends router and datapath process. Returns false if no router was running. */
export async function stopRouter(): Promise<boolean> {
  const paths = runPaths(process.env);
  const wasLaunched = (routerPid(paths) ?? supervisorPid(paths)) !== undefined || (await isRouterActivating());
  const answered = await endRunning((client) => client.call("POST /v1/stop", {}, stopMsMax));
  if (!answered) await offline(["stop"]);
  return answered || wasLaunched;
}

/**
 * Sends the request `ask`, which makes the router exit, and then ends its supervisor or systemd unit. Throws if the
 * router refuses. Returns false if no router answered, so that the caller must still do the request's work.
 */
export async function endRunning(ask: (client: WeaveClient) => Promise<unknown>): Promise<boolean> {
  const paths = runPaths(process.env);
  const exitingPid = routerPid(paths);
  let failure: WeaveError | undefined;
  const answered = await ask(new WeaveClient()).then(
    () => true,
    async (error: WeaveError) => {
      // The router exits despite this error, so finish the cleanup and throw the error afterwards.
      if (error.code === "DATAPATH_NOT_STOPPED") failure = error;
      else if (error.code !== "API_UNREACHABLE") await killHungRouter(error);
      return failure !== undefined;
    },
  );
  // Do this even if no router answered, because a supervisor may be waiting to start the router again.
  await endRouterProcesses(paths, { exitingPid });
  if (isSystemd()) await stopUnits();
  if (failure !== undefined) throw failure;
  return answered;
}

/**
 * Kills the router if an API call has timed out. Nothing is lost, because the router stores each change before it acts.
 * @throws `error` itself if it is not a timeout, or if no router process is found
 */
export async function killHungRouter(error: WeaveError): Promise<undefined> {
  const paths = runPaths(process.env);
  if (error.code !== "API_TIMEOUT" || routerPid(paths) === undefined) throw error;
  await endRouterProcesses(paths, { timeoutMs: 0 });
}
