/** Checks that a member's router runs, and that it starts again after a failure or a reboot. */
import { existsSync } from "node:fs";
import { runPaths } from "../../api/paths.ts";
import { hasLostSupervisor } from "../service/processes.ts";
import { isRouterUnit } from "../service/systemd.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

const notChecked = "so the mesh, routing rules and container connectivity were not checked";

/** Returns the finding for a host on which no router answers. That is a failure only if the host belongs to a mesh. */
export function missingRouterFinding(stateDirectory: string): Finding {
  // Only root can read the state directory. The finding with the code `root` tells the user so.
  if (process.geteuid?.() !== 0)
    return unchecked("router", `the router is not responding, ${notChecked}`, "sudo weave doctor");
  if (!existsSync(`${stateDirectory}/identity.json`))
    return unchecked(
      "router",
      `the router is not running and this host is not in a mesh, ${notChecked}`,
      "run weave launch to start a mesh, or weave join to join one. If either command failed earlier, run it again to see why",
    );
  return fail(
    "router",
    "this host belongs to a mesh, but its router is not running",
    "containers cannot start on weave networks, resolve names or reach other hosts",
    "weave launch (weave logs shows why the router exited)",
  );
}

/**
 * Checks that the running router would be restarted. Returns no findings for a router in the foreground, because a pod
 * or another service manager starts such a router in its own way.
 */
export async function serviceFindings(): Promise<readonly Finding[]> {
  if (hasLostSupervisor(runPaths(process.env))) {
    const why = "nothing will restart the router if it fails";
    return [
      warn("supervisor", "the router's supervisor has exited", why, "weave launch (this does not interrupt traffic)"),
    ];
  }
  if (!(await isRouterUnit("active"))) return [];
  if (await isRouterUnit("enabled")) return [okFinding("unit", "the router starts at boot")];
  const why = "the router will not start after a reboot, and neither will containers on weave networks";
  return [warn("unit", "weave.service is not enabled", why, "systemctl enable weave")];
}
