/**
 * Errors of the command itself. Other errors come from the router, the host or the lab. "Facts" lists the fields that
 * an error carries besides its message.
 */
import { type ErrorKinds, type Facts, WeaveError } from "../base/error.ts";

export const cliErrors = {
  /** The command line has an unknown command or flag, or the wrong arguments. */
  COMMAND_LINE_INVALID: "usage",
  /** The router ended before it was ready, and gave no reason. Facts: log. */
  LAUNCH_FAILED: "failed",
  /** The router is not ready in time. Facts: log, seconds. */
  LAUNCH_TIMEOUT: "timeout",
  /** The command needs a running router. */
  ROUTER_NOT_RUNNING: "unreachable",
  /** A process of weave still runs after it was told to end. Facts: pid. */
  ROUTER_DOES_NOT_END: "timeout",
  /** The log file is missing, or the user may not read it. Facts: file. */
  LOG_UNREADABLE: "unavailable",
  /** The host has containers or is an admin, and `--force` is missing. Facts: containers, admin. */
  RESET_REFUSED: "refused",
  /** A host refused the connection for a reason that only the user can remove. Facts: targets. */
  CONNECT_REFUSED: "refused",
  /** `weave reset` could not remove all of weave's networks from Docker. */
  RESET_INCOMPLETE: "failed",
  /** The command cannot install a file or restart the router, or the router is not ready. */
  SETUP_NOT_POSSIBLE: "unavailable",
  /** No policy has the given name. Facts: policy. */
  POLICY_UNKNOWN: "unknown",
  /** Policies in several namespaces have the given name. Facts: policy. */
  POLICY_AMBIGUOUS: "refused",
  /** A DNS name still resolves after `weave dns rm`, because it has another owner. Facts: name. */
  NAME_STILL_EXISTS: "refused",
  /** The DNS server of this host does not run or has no address. */
  NAMES_NOT_SERVED: "unavailable",
  /** The map's page cannot be built. */
  MAP_NOT_BUILT: "unavailable",
  /** The source or destination of `weave trace` is not a host, a container, a name or an address. */
  TRACE_END_UNKNOWN: "unknown",
  /** The files of `-f` cannot be read, are empty, or do not go with each other or with a flag. Nothing has changed. */
  INPUT_INVALID: "usage",
  /** A mesh file is not valid or contradicts the mesh. Nothing has changed. Facts: file, line. */
  MESH_FILE_INVALID: "usage",
  /** The mesh has a password or is open, so it has no admin that could trust keys. */
  MESH_FILE_REFUSED: "refused",
  /** `weave apply` changed a setting, but afterwards the setting differs from the mesh file again. */
  MESH_FILE_CONTESTED: "refused",
  /**
   * A grant or a policy in a mesh file names a host whose key no admin has trusted. Everything except that host's
   * grants has been applied. Facts: hosts.
   */
  HOST_NOT_TRUSTED: "refused",
  /** A change that restricts access is stored, but some hosts do not enforce it. Facts: hosts. */
  NOT_ENFORCED: "failed",
  /** Some hosts did not send their settings to `weave export`. Facts: hosts. */
  EXPORT_INCOMPLETE: "timeout",
  /** Only root can run the command. */
  NOT_ROOT: "forbidden",
} satisfies ErrorKinds;

export function cliError(
  code: keyof typeof cliErrors,
  message: string,
  facts: Facts = {},
  cause?: unknown,
): WeaveError {
  return new WeaveError(code, message, facts, cause);
}

/** @throws NOT_ROOT */
export function assertRoot(command: string): void {
  if (process.geteuid?.() === 0) return;
  throw cliError("NOT_ROOT", `weave ${command} changes the host's network configuration; run it as root`);
}
