/**
 * A host keeps the role of its first launch: an ordinary host, or a Kubernetes node
 * (docs/design/router.md#a-hosts-role). A launch in another role would give a cluster the rights of the host's key, or
 * would cut a node's pods off from their cluster's policies.
 */
import { apiError } from "../../api/error.ts";
import type { RunPaths } from "../../api/paths.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { readText } from "../../host/files/text-file.ts";
import type { RouterConfig } from "../config/config.ts";
import { type ProcessRole, roles, storedRole } from "./state-dir.ts";

type RoleConfig = Pick<RouterConfig, "kubernetes" | "stateDirectory">;

export function roleOf({ kubernetes }: Pick<RouterConfig, "kubernetes">): ProcessRole {
  return kubernetes ?? "host";
}

/**
 * Checks that this launch has the same role as earlier ones. It changes nothing, so it may run beside another router.
 * @throws STATE_OTHER_ROLE if the state directory or the running containers belong to another role; STATE_CORRUPT,
 * STATE_UNUSABLE
 */
export function assertSameRole(config: RoleConfig, paths: RunPaths): void {
  const wanted = roleOf(config);
  const ofState = storedRole(config.stateDirectory);
  if (ofState !== undefined && ofState !== wanted) throw otherRole(ofState, wanted, config.stateDirectory);
  // Also check the role in the run directory. Containers stay attached when their router ends, even if its state
  // directory is deleted or another one is used.
  const ofNetwork = roles.find((role) => role === readText(paths.role)?.trim());
  if (ofNetwork !== undefined && ofNetwork !== wanted) throw otherRole(ofNetwork, wanted, paths.directory);
}

/**
 * Whether this launch is in a Kubernetes pod, on a machine that already has a router of its own outside the cluster.
 * The pod then runs only the Kubernetes agent, and no router.
 * @throws STATE_CORRUPT, STATE_UNUSABLE
 */
export function isBesideHost(config: RoleConfig, paths: RunPaths): boolean {
  if (config.kubernetes !== "primary") return false;
  return storedRole(config.stateDirectory) === "host" || readText(paths.role)?.trim() === "host";
}

/** Records the role for as long as the host's network exists: until `weave reset` or a reboot. */
export function recordRole(config: RoleConfig, paths: RunPaths): void {
  placeFile(paths.role, 0o644, `${roleOf(config)}\n`);
}

/** Returns the error for a launch in the wrong role. `directory` is where the router found the other role. */
function otherRole(found: ProcessRole, wanted: ProcessRole, directory: string): Error {
  const refusal = (text: string) => apiError("STATE_OTHER_ROLE", text, { role: found, wanted, directory });
  if (found === "host")
    return refusal(
      `cannot run as a Kubernetes node: ${directory} belongs to a mesh host. A mesh host can be a node only if weave is the cluster's pod network. Use another machine as the node, or run \`weave reset\` directly on this machine to remove the machine and its containers from the mesh`,
    );
  const reinstall =
    "remove weave from the cluster and run `weave reset --force` directly on the machine. If the weave command is not installed there, delete the node's state directory and reboot";
  if (wanted === "host")
    return refusal(
      `cannot run without --kubernetes: ${directory} belongs to a Kubernetes node, whose pods would no longer be subject to the cluster's policies. Run commands in the router's pod. To use the machine as a host instead, ${reinstall}`,
    );
  return refusal(
    `cannot run with --kubernetes ${wanted}: ${directory} belongs to a node that was installed as ${found}, and different policies would apply to its pods. Restore the chart's \`secondary\` value. To change the role instead, ${reinstall}`,
  );
}
