/**
 * `weave stop`. A running router answers, then ends itself and the datapath process. Without a router, `router/offline.ts` ends
 * the rest in a process of its own.
 */
import { WeaveClient } from "../api/client.ts";
import { runPaths } from "../api/paths.ts";
import type { WeaveError } from "../base/error.ts";
import { containersOn, listDockerNetworks } from "../host/docker-network.ts";
import { routerProgram } from "../host/program.ts";
import { run } from "../host/run.ts";
import { assertRoot, cliError } from "./error.ts";
import { note, print } from "./output.ts";
import { awaitEnd, endSupervisor, routerPid, supervisorPid } from "./processes.ts";
import { isRouterUnit, isSystemd, stopUnits } from "./systemd.ts";

/** Docker takes up to a second to disconnect a container. */
export const cleanUpMsMax = 300_000;

/** `uninstall`: the program is about to be removed. Docker would wait for its driver in vain, so Docker's networks go too. */
export async function stop(options: { readonly json?: boolean; readonly uninstall?: boolean }): Promise<void> {
  assertRoot("stop");
  let wasRunning: boolean;
  try {
    wasRunning = await stopRouter();
  } finally {
    if (options.uninstall === true) await leaveDocker();
  }
  const startsAtBoot = await isRouterUnit("enabled");
  print(options, { changed: wasRunning, startsAtBoot }, () =>
    [
      wasRunning ? "stopped the router; weave launch starts it again" : "the router was not running",
      startsAtBoot ? "it starts again at boot. To prevent that: systemctl disable weave" : "it does not start at boot",
    ].join("\n"),
  );
}

async function leaveDocker(): Promise<void> {
  for (const { id, name } of (await listDockerNetworks()) ?? []) {
    const containers = (await containersOn(id)).toSorted().join(", ");
    if (containers === "") continue;
    note(`weave: disconnecting ${containers} from Docker's network ${name}`);
    note(`weave: if you install weave again, create them again or run docker network connect ${name} CONTAINER`);
  }
  await offline("uninstall");
}

/** Ends router and datapath process. Returns false if no router was running. */
export async function stopRouter(): Promise<boolean> {
  const wasRunning = await endRunning((client) => client.call("POST /v1/stop"));
  if (!wasRunning) await offline("stop");
  return wasRunning;
}

/** False: no router answers. Ends its supervisor or unit too, unless the router refuses or hangs. */
export async function endRunning(ask: (client: WeaveClient) => Promise<unknown>): Promise<boolean> {
  const paths = runPaths(process.env);
  const pids = [routerPid(paths), supervisorPid(paths)];
  let failure: WeaveError | undefined;
  const answered = await ask(new WeaveClient()).then(
    () => true,
    (error: WeaveError) => {
      if (error.code === "API_UNREACHABLE") return false;
      // The router ends all the same.
      if (error.code === "DATAPATH_NOT_STOPPED") {
        failure = error;
        return true;
      }
      const [pid] = pids;
      if (error.code !== "API_TIMEOUT" || pid === undefined) throw error;
      throw cliError("ROUTER_DOES_NOT_END", `${error.message}. Run kill -9 ${pid}, then try again`, { pid });
    },
  );
  if (answered) for (const pid of pids) await awaitEnd(pid);
  // A supervisor may be waiting to start the router again.
  const waiting = supervisorPid(paths);
  if (waiting !== undefined) await endSupervisor(waiting);
  if (isSystemd()) await stopUnits();
  if (failure !== undefined) throw failure;
  return answered;
}

export async function offline(
  what: "stop" | "uninstall" | "reset" | "discard-identity",
  ...flags: string[]
): Promise<void> {
  await run(process.execPath, [...routerProgram("offline"), what, ...flags], { timeoutMs: cleanUpMsMax });
}
