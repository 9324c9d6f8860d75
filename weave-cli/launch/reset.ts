/** `weave reset`: leaves the mesh, and removes everything that `weave launch` and the router created on this host. */
import { WeaveClient } from "../../api/client.ts";
import { configFile } from "../../api/launch-options.ts";
import { runPaths } from "../../api/paths.ts";
import type { StatusView } from "../../api/status.ts";
import { WeaveError } from "../../base/error.ts";
import { isServed } from "../../base/unix-socket.ts";
import { unlinkPodmanPlugin } from "../../host/runtimes/cni-files.ts";
import { hasDockerPlugin, listDockerNetworks } from "../../host/runtimes/docker-network.ts";
import { assertRoot, cliError } from "../error.ts";
import { note, print } from "../output.ts";
import { cleanUpMsMax, offline, runningRouter } from "../service/router-service.ts";
import { storeWithProxy } from "../service/stored-proxy.ts";
import { hasIdentity, readSettings, withoutSettings } from "../service/stored-settings.ts";
import { isSystemd, ownsMachine, removeUnits, startAtBoot } from "../service/systemd.ts";
import { endRunning, killHungRouter, warnIfEgressBridgeRemains } from "./stop.ts";

/** What a reset of this host would take away: the network of its containers, and the host's role as an admin. */
interface Losses {
  /** Names of the attached containers. */
  readonly containers: readonly string[];
  readonly role: "the only admin" | "an admin" | null;
}

export async function reset(options: { readonly json?: boolean; readonly force?: boolean }): Promise<void> {
  assertRoot("reset");
  const { json = false, force = false } = options;
  const running = await runningRouter().catch((error: WeaveError) => {
    if (force) return killHungRouter(error);
    if (error.code !== "API_TIMEOUT") throw error;
    throw new WeaveError(error.code, `${error.message}. Run weave restart first, or weave reset --force`);
  });
  const wasInMesh = running !== undefined || hasIdentity();
  if (!wasInMesh && !force)
    return print({ json }, { changed: false }, () => "this host is not in a mesh; use --force to remove any leftovers");
  const losses = running && (await lossesOf(running));
  if (!force) assertHarmless(losses);
  const networks = await dockerNetworkNames();
  if (!json) note("weave: leaving the mesh");
  const wasRunning = await endRunning((client) => client.call("POST /v1/leave", { force }, cleanUpMsMax));
  // Disable the start at boot before any step that may fail, because a router without state would found a new mesh.
  const wasEnabled = await startAtBoot(false);
  if (!wasRunning) await offline(["reset"]);
  const removed = [
    ...(wasInMesh ? ["this host's identity, interfaces and rules"] : []),
    ...networks.map((name) => `Docker network ${name}`),
    ...(isSystemd() ? await removeUnits() : []),
    ...(ownsMachine() ? unlinkPodmanPlugin() : []),
    ...(storeWithProxy(withoutSettings(readSettings())) ? [`the settings in ${configFile}`] : []),
  ];
  await assertDatapathHasEnded();
  await assertDockerIsClean();
  const changed = removed.length > 0 || wasEnabled;
  print({ json }, { changed, wasRunning, disconnected: losses?.containers ?? [], removed }, (done) =>
    [
      ...(done.disconnected.length > 0 ? [`disconnected ${done.disconnected.join(", ")}`] : []),
      ...done.removed.map((what) => `removed ${what}`),
      ...(wasEnabled ? ["the router no longer starts at boot"] : []),
      ...(losses?.role === "the only admin"
        ? ["the mesh no longer has an admin. If other hosts remain, run weave admin add on one of them"]
        : []),
      running?.router.fenced
        ? "the other host with this identity stays in the mesh and will recover automatically"
        : `if the mesh has other hosts, they still list this host as a member. To remove it, run this on an admin host: weave host rm ${running?.router.id ?? "HOST"}`,
    ].join("\n"),
  );
}

async function lossesOf({ router }: StatusView): Promise<Losses> {
  const client = new WeaveClient();
  const attached = (await client.call("GET /v1/containers")).filter(
    ({ id, hostInterface }) => hostInterface !== null && !id.startsWith("weave:"),
  );
  const { admission, admin, members } = await client.call("GET /v1/members");
  // If this host is fenced, another host has its identity, and that host remains an admin.
  const hasOtherAdmin =
    router.fenced !== null || members.some(({ id, state }) => state === "admin" && id !== router.id);
  let role: Losses["role"] = null;
  // The role matters only in a mesh with invitations. With a password, every host can become an admin.
  if (admin && admission === "invitation") role = hasOtherAdmin ? "an admin" : "the only admin";
  return { containers: [...new Set(attached.map(({ id, name }) => name ?? id))].toSorted(), role };
}

/**
 * Refuses a reset that would cut off containers or remove an admin. `losses` is undefined if no router runs.
 * @throws ROUTER_NOT_RUNNING, RESET_REFUSED
 */
function assertHarmless(losses: Losses | undefined): void {
  if (losses === undefined)
    throw cliError(
      "ROUTER_NOT_RUNNING",
      "the router is not running, so this host cannot hand over its addresses or check whether it has containers or is an admin. Run weave launch first, or weave reset --force",
    );
  const { containers, role } = losses;
  if (containers.length === 0 && role === null) return;
  const lines = [
    "nothing was reset, because this host is in use.",
    ...(containers.length > 0 ? [`These containers would be disconnected: ${containers.join(", ")}.`] : []),
    ...(role === null ? [] : [`This host is ${role} of its mesh.`]),
    ...(role === "the only admin" ? ["To keep the mesh, first run weave admin add on another host."] : []),
    "To reset this host anyway, run weave reset --force",
  ];
  throw cliError("RESET_REFUSED", lines.join("\n"), { containers: containers.length, admin: role !== null });
}

async function dockerNetworkNames(): Promise<readonly string[]> {
  return (await listDockerNetworks())?.map(({ name }) => name).toSorted() ?? [];
}

/**
 * Fails if the datapath process still runs, because it would keep the UDP port and its session keys.
 * @throws RESET_INCOMPLETE
 */
async function assertDatapathHasEnded(): Promise<void> {
  const socket = runPaths(process.env).datapathSocket;
  if (!(await isServed(socket))) return;
  throw cliError(
    "RESET_INCOMPLETE",
    `this host left the mesh, but its datapath process is still running. Find it with ss -xlp src ${socket} and kill it, or reboot`,
    { socket },
  );
}

/** @throws RESET_INCOMPLETE */
async function assertDockerIsClean(): Promise<void> {
  const left = await dockerNetworkNames();
  if (left.length > 0)
    throw cliError(
      "RESET_INCOMPLETE",
      `this host left the mesh, but Docker did not remove these networks: ${left.join(", ")}. Restart Docker, then run weave reset --force`,
    );
  await warnIfEgressBridgeRemains();
  if (ownsMachine() && hasDockerPlugin())
    note(
      "weave: warning: Docker is not responding, so its networks were not removed. Start Docker, then run weave reset --force",
    );
}
