/** Exit statuses of the router's process. */
export const exitStatus = {
  /** The router was asked to stop. */
  done: 0,
  /** A failure that a new start may fix. */
  failed: 1,
  /** A flag or the configuration file is wrong, or a range must be chosen. */
  usage: 64,
  /** The host lacks a required kernel feature or command. */
  unavailable: 69,
  /** An assertion failed. The log has the stack trace. */
  crash: 70,
  /** The state directory is unusable or in use, or another router runs. */
  state: 73,
  /** The identity belongs to another machine. */
  identity: 78,
} as const;

/** The exit statuses after which neither weave.service nor supervisor.sh restarts the router. */
export const permanentStatuses: readonly number[] = [
  exitStatus.usage,
  exitStatus.unavailable,
  exitStatus.state,
  exitStatus.identity,
];

/** Store errors that are temporary: disk space may be freed, or the process that locks the store may end. */
const passing: readonly string[] = ["STORE_FULL", "STORE_LOCKED"];

/** The exit status for an error that ended the router. */
export function routerExitStatus(code: string): number {
  if (passing.includes(code)) return exitStatus.failed;
  if (code.startsWith("CONFIG_") || code === "ROUTE_OVERLAP") return exitStatus.usage;
  if (code.startsWith("STATE_") || code.startsWith("STORE_") || code === "ROUTER_ALREADY_RUNNING")
    return exitStatus.state;
  if (code === "IDENTITY_MACHINE_CHANGED") return exitStatus.identity;
  if (code === "HOST_REQUIREMENT_MISSING" || code === "HOST_COMMAND_MISSING") return exitStatus.unavailable;
  return exitStatus.failed;
}
