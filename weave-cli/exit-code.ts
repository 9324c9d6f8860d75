/**
 * Exit statuses of `weave`, by error code. Scripts may rely on them; `weave --help` lists them. Most codes get their status by
 * their ending, and so do unknown codes from a router of another version.
 */
import type { ApiErrorCode, RouterErrorCode } from "../api/error.ts";
import type { HostErrorCode } from "../host/error.ts";
import type { KubeErrorCode } from "../kube/error.ts";
import type { CliErrorCode } from "./error.ts";
import type { LabErrorCode } from "./lab/error.ts";

export const exitStatuses = {
  ok: { status: 0, meaning: "done" },
  failed: { status: 1, meaning: "failed; see the message" },
  usage: { status: 2, meaning: "the command line, the configuration file or an argument is invalid" },
  running: { status: 3, meaning: "a router with other options, or a lab with this name, is already running" },
  unknown: { status: 4, meaning: "unknown container, pod, policy, host or lab" },
  refused: { status: 5, meaning: "refused because of a conflict, such as an address in use" },
  timeout: { status: 6, meaning: "no answer in time, often because other hosts do not answer" },
  unreachable: { status: 7, meaning: "no router answers on this host" },
  forbidden: { status: 8, meaning: "permission denied: run as root or as a member of the group weave" },
  unavailable: { status: 9, meaning: "a program, a kernel feature or the state directory is missing or unusable" },
  fault: { status: 70, meaning: "internal error; please file a bug with the output of weave report" },
} as const;

export function exitStatusText(): string {
  const lines = Object.values(exitStatuses).map(({ status, meaning }) => `  ${String(status).padStart(2)}  ${meaning}`);
  return ["", "Exit status:", ...lines].join("\n");
}

export type ExitKind = keyof typeof exitStatuses;

type KnownCode = ApiErrorCode | RouterErrorCode | HostErrorCode | KubeErrorCode | LabErrorCode | CliErrorCode;

type TellingEnding = "UNKNOWN" | "NOT_FOUND" | "INVALID" | "TIMEOUT" | "REFUSED" | "TAKEN" | "AMBIGUOUS";
type OtherCode = Exclude<KnownCode, `${string}_${TellingEnding}`>;

/** The codes whose ending says nothing, or misleads. A new code of the first kind does not compile until it is here. */
const kindOfCode: Readonly<Record<OtherCode, ExitKind> & Partial<Record<KnownCode, ExitKind>>> = {
  API_UNREACHABLE: "unreachable",
  API_FORBIDDEN: "forbidden",
  API_ANSWER_INVALID: "failed",
  API_NOT_FOUND: "failed",
  API_METHOD_NOT_ALLOWED: "failed",
  API_TOO_MANY_REQUESTS: "timeout",
  API_ROUTER_ENDING: "unreachable",
  API_INTERNAL: "fault",
  MESH_HAS_PASSWORD: "refused",
  NOT_AN_ADMIN: "refused",
  HOST_IS_ADMIN: "refused",
  HOST_IS_SELF: "refused",
  ADMIN_FULL: "refused",
  ADMIN_UNREACHABLE: "unavailable",
  SHARED_VALUES_FULL: "refused",
  EJECTED_BY_ANOTHER: "refused",
  RECOVERY_PHRASE_WRONG: "refused",
  FLOWS_NOT_COUNTED: "unavailable",
  NOT_A_MEMBER: "refused",
  POLICY_OF_KUBERNETES: "refused",
  POLICY_POD_UNKNOWN: "timeout",
  CONFIG_FILE_UNREADABLE: "usage",
  STATE_UNUSABLE: "unavailable",
  STATE_CORRUPT: "unavailable",
  STATE_IN_USE: "running",
  IDENTITY_MACHINE_CHANGED: "refused",
  ROUTER_ALREADY_RUNNING: "running",
  ROUTE_OVERLAP: "refused",
  DATAPATH_NOT_STARTED: "unavailable",
  DATAPATH_NOT_STOPPED: "unavailable",
  NETWORK_NOT_CARRIED: "unavailable",
  NETWORK_LIMIT_REACHED: "refused",
  MAP_NOT_SERVED: "refused",
  NETWORK_IN_USE: "refused",
  HOST_COMMAND_FAILED: "failed",
  HOST_NETLINK_REFUSED: "failed",
  HOST_NFTABLES_REFUSED: "failed",
  HOST_BPF_REFUSED: "failed",
  HOST_COMMAND_MISSING: "unavailable",
  HOST_BRIDGE_MISSING: "unreachable",
  HOST_TOO_MANY_ADDRESSES: "refused",
  HOST_INVALID_ARGUMENT: "usage",
  HOST_NAMESPACE_INVALID: "unknown",
  HOST_IMAGE_UNKNOWN: "failed",
  HOST_IMAGE_REFUSED: "failed",
  HOST_CONTAINER_NOT_RUNNING: "refused",
  HOST_CONTAINER_IN_HOST_NETWORK: "refused",
  HOST_REQUIREMENT_MISSING: "unavailable",
  HOST_NOT_PROTECTED: "unavailable",
  KUBE_UNREACHABLE: "failed",
  KUBE_ANSWER_INVALID: "failed",
  KUBE_CONFLICT: "failed",
  KUBE_VERSION_GONE: "failed",
  KUBE_FOLDER_UNWRITABLE: "failed",
  LAB_EXISTS: "running",
  LAB_INVALID_ARGUMENT: "usage",
  LAB_LINK_ABSENT: "unknown",
  LAB_HOST_DOWN: "refused",
  LAB_NOT_READY: "failed",
  LAB_LINE_FAILED: "failed",
  LAB_NOT_ROOT: "forbidden",
  LAUNCH_FAILED: "failed",
  ROUTER_NOT_RUNNING: "unreachable",
  ROUTER_DOES_NOT_END: "timeout",
  LOG_UNREADABLE: "unavailable",
  RESET_INCOMPLETE: "failed",
  SETUP_NOT_POSSIBLE: "unavailable",
  NAMES_NOT_SERVED: "unavailable",
  MAP_NOT_BUILT: "unavailable",
  NOT_ROOT: "forbidden",
};

/** The exit status for an error's code. */
export function exitStatusOf(code: string): number {
  return exitStatuses[kindOfCode[code as KnownCode] ?? kindByEnding(code)].status;
}

function kindByEnding(code: string): ExitKind {
  if (/_(UNKNOWN|NOT_FOUND)$/.test(code)) return "unknown";
  if (/_(INVALID|OUT_OF_RANGE)$/.test(code)) return "usage";
  if (code.endsWith("_TIMEOUT")) return "timeout";
  if (/_(REFUSED|TAKEN|AMBIGUOUS)$/.test(code)) return "refused";
  if (code === "MESH_LISTEN_FAILED" || code.startsWith("STORE_")) return "unavailable";
  return code.startsWith("IPAM_") ? "refused" : "failed";
}
