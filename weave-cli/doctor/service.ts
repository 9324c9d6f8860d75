/** Checks that a member's router runs, and that it starts again after a failure or a reboot. */
import { existsSync } from "node:fs";
import { runPaths } from "../../api/paths.ts";
import { hasLostSupervisor } from "../service/processes.ts";
import { isRouterUnit } from "../service/systemd.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

const notChecked = "so the mesh, the routing rules and the paths of containers were not checked";

/** Returns the finding for a host on which no router answers. That is a failure only if the host belongs to a mesh. */
export function missingRouterFinding(stateDirectory: string): Finding {
  // Only root can read the state directory. The finding with the code `root` tells the user so.
  if (process.geteuid?.() !== 0) return unchecked("router", `no router answers, ${notChecked}`, "sudo weave doctor");
  if (!existsSync(`${stateDirectory}/identity.json`))
    return unchecked(
      "router",
      `no router runs and this host is in no mesh, ${notChecked}`,
      "weave launch starts a mesh, and weave join joins one. If one of them has failed, repeat it to see why",
    );
  return fail(
    "router",
    "this host belongs to a mesh, but its router does not run",
    "containers cannot start on weave's networks, find no names, and do not reach other hosts",
    "weave launch (weave logs shows why the router ended)",
  );
}

/**
 * Checks that the running router would be restarted. Returns no findings for a router in the foreground, because a pod
 * or another service manager starts such a router in its own way.
 */
export async function serviceFindings(): Promise<readonly Finding[]> {
  if (hasLostSupervisor(runPaths(process.env))) {
    const why = "nothing starts the router again if it fails";
    return [warn("supervisor", "the router's supervisor has ended", why, "weave launch (traffic continues)")];
  }
  if (!(await isRouterUnit("active"))) return [];
  if (await isRouterUnit("enabled")) return [okFinding("unit", "the router starts at boot")];
  const why = "after a reboot no router runs, and containers on weave's networks do not start";
  return [warn("unit", "weave.service is not enabled", why, "systemctl enable weave")];
}
