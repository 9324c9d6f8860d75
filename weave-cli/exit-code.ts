/** Exit statuses of `weave`, by the kind of error. Scripts may rely on them; `weave --help-all` lists them. */
import { apiErrors } from "../api/error.ts";
import type { ErrorKind, ErrorKinds } from "../base/error.ts";
import { hostErrors } from "../host/error.ts";
import { kubeErrors } from "../kube/error.ts";
import { cliErrors } from "./error.ts";
import { labErrors } from "./lab/error.ts";

export const exitStatuses = {
  ok: { status: 0, meaning: "success" },
  failed: { status: 1, meaning: "failure; for a check, the result is denied, not enforced or different" },
  usage: { status: 2, meaning: "invalid command line, argument or configuration file" },
  running: { status: 3, meaning: "the router is already running with different options, or the lab already exists" },
  unknown: { status: 4, meaning: "unknown container, pod, policy, name, host or lab" },
  refused: { status: 5, meaning: "the request conflicts with the current state, such as an address in use" },
  timeout: { status: 6, meaning: "the request timed out or the result is incomplete, often due to other hosts" },
  unreachable: { status: 7, meaning: "the router on this host is not running or not responding" },
  forbidden: { status: 8, meaning: "permission denied; run as root or as a member of the weave group" },
  unavailable: { status: 9, meaning: "a required program, kernel feature or state directory is missing or unusable" },
  undecided: { status: 10, meaning: "weave cannot determine whether the connection is allowed" },
  fault: { status: 70, meaning: "internal error; please file a bug with the output of weave report" },
} as const;

export function exitStatusText(): string {
  const lines = Object.values(exitStatuses).map(({ status, meaning }) => `  ${String(status).padStart(2)}  ${meaning}`);
  return ["", "Exit status:", ...lines].join("\n");
}

const kinds: ErrorKinds = { ...apiErrors, ...hostErrors, ...kubeErrors, ...labErrors, ...cliErrors };

/** The exit status for an error's code. */
export function exitStatusOf(code: string): number {
  return exitStatuses[kinds[code] ?? kindByEnding(code)].status;
}

/** Guesses an error's kind from its code, for the codes of other modules and of routers with another version. */
function kindByEnding(code: string): ErrorKind {
  if (/_(UNKNOWN|NOT_FOUND)$/.test(code)) return "unknown";
  if (/_(INVALID|OUT_OF_RANGE)$/.test(code)) return "usage";
  if (code.endsWith("_TIMEOUT")) return "timeout";
  if (/_(REFUSED|TAKEN|AMBIGUOUS)$/.test(code)) return "refused";
  if (code === "MESH_LISTEN_FAILED" || code.startsWith("STORE_")) return "unavailable";
  return code.startsWith("IPAM_") ? "refused" : "failed";
}
