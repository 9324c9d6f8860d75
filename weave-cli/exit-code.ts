/**
 * Exit statuses of `weave`, by error code. Scripts may rely on them; `weave --help` lists them. Unknown codes, from a router of another
 * version, get a status by their ending.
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
  running: { status: 3, meaning: "a router, or a lab with this name, is already running" },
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

/** Exhaustive: a new code does not compile until it has its place here. */
const kindOfCode: Readonly<Record<KnownCode, ExitKind>> = {
  API_UNREACHABLE: "unreachable",
  API_FORBIDDEN: "forbidden",
  API_TIMEOUT: "timeout",
  API_ANSWER_INVALID: "failed",
  API_REQUEST_INVALID: "usage",
  API_NOT_FOUND: "failed",
  API_METHOD_NOT_ALLOWED: "failed",
  API_TOO_MANY_REQUESTS: "timeout",
  API_ROUTER_ENDING: "unreachable",
  API_INTERNAL: "fault",
  MESH_HAS_PASSWORD: "refused",
  NOT_AN_ADMIN: "refused",
  HOST_IS_ADMIN: "refused",
  HOST_NAME_TAKEN: "refused",
  HOST_IS_SELF: "refused",
  ADMIN_FULL: "refused",
  SHARED_VALUES_FULL: "refused",
  SHARED_VALUE_REFUSED: "refused",
  EJECTED_BY_ANOTHER: "refused",
  RECOVERY_KEY_UNKNOWN: "unknown",
  INVITATION_UNKNOWN: "unknown",
  RECOVERY_PHRASE_WRONG: "refused",
  LAN_PORT_UNKNOWN: "unknown",
  LAN_PORT_REFUSED: "refused",
  FLOWS_NOT_COUNTED: "unavailable",
  NOT_A_MEMBER: "refused",
  NAME_INVALID: "usage",
  NAME_REFUSED: "refused",
  NAME_UNKNOWN: "unknown",
  POLICY_INVALID: "usage",
  POLICY_OF_KUBERNETES: "refused",
  POLICY_POD_NOT_FOUND: "unknown",
  POLICY_POD_UNKNOWN: "timeout",
  POLICY_UNKNOWN: "unknown",
  POLICY_AMBIGUOUS: "refused",
  CONFIG_INVALID: "usage",
  CONFIG_FILE_UNREADABLE: "usage",
  STATE_UNUSABLE: "unavailable",
  STATE_CORRUPT: "unavailable",
  STATE_IN_USE: "running",
  IDENTITY_MACHINE_CHANGED: "refused",
  ROUTER_ALREADY_RUNNING: "running",
  ROUTE_OVERLAP: "refused",
  ROUTE_INVALID: "usage",
  ROUTE_REFUSED: "refused",
  ROUTE_UNKNOWN: "unknown",
  DATAPATH_NOT_STARTED: "unavailable",
  DATAPATH_NOT_STOPPED: "unavailable",
  NETWORK_NOT_CARRIED: "unavailable",
  NETWORK_LIMIT_REACHED: "refused",
  PEER_UNKNOWN: "unknown",
  PEER_AMBIGUOUS: "refused",
  MAP_NOT_SERVED: "refused",
  TRACE_END_UNKNOWN: "unknown",
  ADDRESS_INVALID: "usage",
  CONTAINER_UNKNOWN: "unknown",
  DETACH_REFUSED: "refused",
  EXPOSE_REFUSED: "refused",
  NETWORK_INVALID: "usage",
  NETWORK_UNKNOWN: "unknown",
  NETWORK_IN_USE: "refused",
  NETWORK_REFUSED: "refused",
  MAC_TAKEN: "refused",
  IPAM_TIMEOUT: "timeout",
  HOST_COMMAND_FAILED: "failed",
  HOST_NETLINK_REFUSED: "failed",
  HOST_NFTABLES_REFUSED: "failed",
  HOST_BPF_REFUSED: "failed",
  HOST_COMMAND_MISSING: "unavailable",
  HOST_INTERFACE_TAKEN: "refused",
  HOST_PORT_TAKEN: "refused",
  HOST_LOG_GROUP_TAKEN: "refused",
  HOST_BRIDGE_MISSING: "unreachable",
  HOST_TOO_MANY_ADDRESSES: "refused",
  HOST_INVALID_ARGUMENT: "usage",
  HOST_NAMESPACE_INVALID: "unknown",
  HOST_CONTAINER_UNKNOWN: "unknown",
  HOST_CONTAINER_AMBIGUOUS: "refused",
  HOST_IMAGE_UNKNOWN: "failed",
  HOST_CONTAINER_NOT_RUNNING: "refused",
  HOST_CONTAINER_IN_HOST_NETWORK: "refused",
  HOST_REQUIREMENT_MISSING: "unavailable",
  HOST_NOT_PROTECTED: "unavailable",
  KUBE_UNREACHABLE: "failed",
  KUBE_ANSWER_INVALID: "failed",
  KUBE_CONFLICT: "failed",
  KUBE_VERSION_GONE: "failed",
  KUBE_REFUSED: "refused",
  KUBE_CONFIG_INVALID: "usage",
  KUBE_FOLDER_UNWRITABLE: "failed",
  LAB_UNKNOWN: "unknown",
  LAB_EXISTS: "running",
  LAB_INVALID_ARGUMENT: "usage",
  LAB_MEMBER_UNKNOWN: "unknown",
  LAB_LINK_ABSENT: "unknown",
  LAB_HOST_DOWN: "refused",
  LAB_NOT_READY: "failed",
  LAB_LINE_FAILED: "failed",
  LAB_NAT_DIFFERS: "failed",
  LAB_NOT_ROOT: "forbidden",
  LAUNCH_FAILED: "failed",
  LAUNCH_TIMEOUT: "timeout",
  ROUTER_NOT_RUNNING: "unreachable",
  ROUTER_DOES_NOT_END: "timeout",
  LOG_UNREADABLE: "unavailable",
  CONNECT_REFUSED: "refused",
  RESET_REFUSED: "refused",
  RESET_INCOMPLETE: "failed",
  SETUP_NOT_POSSIBLE: "unavailable",
  NAMES_NOT_SERVED: "unavailable",
  MAP_NOT_BUILT: "unavailable",
  NOT_ROOT: "forbidden",
};

/** The exit status for an error's code. */
export function exitStatusOf(code: string): number {
  const known = kindOfCode[code as KnownCode] as ExitKind | undefined;
  return exitStatuses[known ?? kindByEnding(code)].status;
}

function kindByEnding(code: string): ExitKind {
  if (/_(UNKNOWN|NOT_FOUND)$/.test(code)) return "unknown";
  if (/_(INVALID|OUT_OF_RANGE)$/.test(code)) return "usage";
  if (code.endsWith("_TIMEOUT")) return "timeout";
  if (code === "MESH_LISTEN_FAILED" || code.startsWith("STORE_")) return "unavailable";
  return code.startsWith("IPAM_") ? "refused" : "failed";
}
