/**
 * Errors of the API: RFC 9457 problem details with stable codes. Codes of other modules (`IPAM_...`, `HOST_...`) pass
 * unchanged.
 */
import { type ErrorKinds, type Facts, WeaveError } from "../base/error.ts";

export const apiErrors = {
  /** Nothing answers on the router's socket. Facts: socket. */
  API_UNREACHABLE: "unreachable",
  /** The user may not open the socket. Facts: socket. */
  API_FORBIDDEN: "forbidden",
  /** No answer in time; the request may have been carried out. Facts: method, path, timeoutMs. */
  API_TIMEOUT: "timeout",
  /** The router's answer does not match this version of the API. Facts: method, path. */
  API_ANSWER_INVALID: "failed",
  /** The request is not valid. Facts: field. */
  API_REQUEST_INVALID: "usage",
  /** The API has no resource at the request's path. Facts: path. */
  API_NOT_FOUND: "failed",
  /** The resource has no such method. Facts: method, allowed. */
  API_METHOD_NOT_ALLOWED: "failed",
  /** Too many requests are waiting. Facts: limit. */
  API_TOO_MANY_REQUESTS: "timeout",
  /** The router is ending. */
  API_ROUTER_ENDING: "unreachable",
  /** An internal error of the router; its log has more. */
  API_INTERNAL: "fault",
  // The following errors come from the router's launch, and from the handlers of requests.
  /** A flag, or a line of the configuration file, that is unknown or out of bounds. Facts: option, file. */
  CONFIG_INVALID: "usage",
  /** A file cannot be read. Facts: file. */
  CONFIG_FILE_UNREADABLE: "usage",
  /** The state directory cannot be created, read or written. Facts: file. */
  STATE_UNUSABLE: "unavailable",
  /** A file in the state directory is damaged or from an unknown version. Facts: file. */
  STATE_CORRUPT: "unavailable",
  /** A policy or a container's labels are not valid in Kubernetes, or too long. Facts: object, manifest; or file. */
  POLICY_INVALID: "usage",
  /** Members run a release that is too old to enforce a change, or to read a policy. Facts, for a change: hosts, level. */
  HOSTS_OUTDATED: "refused",
  /**
   * A container or a DNS name exceeds a limit of the record that this host publishes to the mesh, so other hosts would
   * ignore all or part of its entry. Facts: object.
   */
  RECORD_ENTRY_REFUSED: "refused",
  /** No container of this policy namespace is running or was recorded. Facts: namespace. */
  POLICY_NAMESPACE_UNKNOWN: "unknown",
  /** The policy belongs to Kubernetes, so only kubectl can delete it. */
  POLICY_OF_KUBERNETES: "refused",
  /** No policy of this name was applied. Facts: namespace, name. */
  POLICY_UNKNOWN: "unknown",
  /** The argument is neither an address nor the name of exactly one pod. Facts: pod. */
  POLICY_POD_NOT_FOUND: "unknown",
  /** The labels of a pod did not arrive in time. Facts: pod. */
  POLICY_POD_UNKNOWN: "timeout",
  /** Not a valid DNS name for a container. Facts: name. */
  NAME_INVALID: "usage",
  /**
   * The mesh's DNS servers would ignore the name, because it needs an admin's approval or because its address belongs
   * to another host. Facts: name.
   */
  NAME_REFUSED: "refused",
  /** The name has no address, or is not approved for the host. Facts: name. */
  NAME_UNKNOWN: "unknown",
  /** Another router uses the state directory. Facts: directory, pid. */
  STATE_IN_USE: "running",
  /** The launch would turn a host into a Kubernetes node, or the reverse. Facts: role, wanted, directory. */
  STATE_OTHER_ROLE: "refused",
  /** The state directory comes from another machine. Facts: directory, remembered, found. */
  IDENTITY_MACHINE_CHANGED: "refused",
  /** Another router answers on the socket. Facts: socket. */
  ROUTER_ALREADY_RUNNING: "running",
  /** The mesh's range overlaps a route of this host. Facts: range, routes. */
  ROUTE_OVERLAP: "refused",
  /** The given network is not valid as the destination of a route. Facts: network. */
  ROUTE_INVALID: "usage",
  /** This host or this mesh cannot have the route. Facts: network. */
  ROUTE_REFUSED: "refused",
  /** The route is not announced, or not approved. Facts: network. */
  ROUTE_UNKNOWN: "unknown",
  /** No admin has approved these published ports for the host, or no container has the given name. */
  PUBLISH_UNKNOWN: "unknown",
  /** Not a port or a range of ports. Facts: ports. */
  PUBLISH_INVALID: "usage",
  /** This host uses the port itself, the chosen host cannot publish ports, or another approval covers the ports. */
  PUBLISH_REFUSED: "refused",
  /** The datapath process does not start. */
  DATAPATH_NOT_STARTED: "unavailable",
  /** The datapath process does not end: it hangs in the kernel, or runs in another PID namespace. Facts: socket. */
  DATAPATH_NOT_STOPPED: "unavailable",
  /** This host has reached its maximum number of separate networks. Facts: limit. */
  NETWORK_LIMIT_REACHED: "refused",
  /** The datapath does not carry the frames of a separate network. Facts: bridge. */
  NETWORK_NOT_CARRIED: "unavailable",
  /** No host has this name, id or key. Facts: peer. */
  PEER_UNKNOWN: "unknown",
  /** Several hosts have this name. Facts: peer, matches. */
  PEER_AMBIGUOUS: "refused",
  /** The request works only in a mesh with invitations, but this mesh has a password or is open. */
  MESH_HAS_PASSWORD: "refused",
  /** Only an admin can do this. */
  NOT_AN_ADMIN: "refused",
  /** Other hosts accept no more names, labels and policies from this host. */
  SHARED_VALUES_FULL: "refused",
  /** Other hosts would refuse a name, label, policy or route. */
  SHARED_VALUE_REFUSED: "refused",
  /** The request is not allowed for an admin. Dismiss the admin first, which needs the recovery phrase. */
  HOST_IS_ADMIN: "refused",
  /** Another member has this name, in upper or lower case. */
  HOST_NAME_TAKEN: "refused",
  /** A host cannot eject or dismiss itself. */
  HOST_IS_SELF: "refused",
  /** This admin has reached its limit of invitations or admissions. */
  ADMIN_FULL: "refused",
  /** The admin that must sign is not reachable. */
  ADMIN_UNREACHABLE: "unavailable",
  /** Another cluster has this name. */
  CLUSTER_NAME_TAKEN: "refused",
  /** No invitation and no node has this cluster's name. Facts: cluster. */
  CLUSTER_UNKNOWN: "unknown",
  /**
   * The host cannot be a Kubernetes node, has not asked to become one (the node role), or refuses pods because it is
   * not a node.
   */
  NODE_ROLE_REFUSED: "refused",
  /** A cluster cannot admit this key: it was ejected, or is a former member from outside that cluster. */
  NODE_KEY_REFUSED: "refused",
  /** Another admin has ejected the host too, and only that admin can undo its ejection. */
  REMOVED_BY_ANOTHER: "refused",
  /**
   * The admin cannot admit an ejected host again. It has not received the host's earlier admission, so it does not know
   * which networks and which cluster the host had.
   */
  ADMISSION_UNKNOWN: "refused",
  /** No connected host has this recovery key. */
  RECOVERY_KEY_UNKNOWN: "unknown",
  /** No open invitation has this id. Facts: id. */
  INVITATION_UNKNOWN: "unknown",
  /** The given phrase is not the recovery phrase of this mesh. */
  RECOVERY_PHRASE_WRONG: "refused",
  /** An admin ejected this host, or its invitation is not valid. */
  NOT_A_MEMBER: "refused",
  /** The map's port is in use. */
  MAP_NOT_SERVED: "refused",
  /** Not a valid address, see `address-notation.ts`. Facts: address. */
  ADDRESS_INVALID: "usage",
  /** The container is not attached. Facts: container. */
  CONTAINER_UNKNOWN: "unknown",
  /** Only the runtime that attached the container can detach it. Facts: container. */
  DETACH_REFUSED: "refused",
  /** Another container of this host has the same MAC address. Facts: container, mac. */
  MAC_TAKEN: "refused",
  /**
   * The host cannot take or give up an address on the mesh, because the mesh is routed or because the address would
   * divert the host's other traffic.
   */
  EXPOSE_REFUSED: "refused",
  /** Not a valid name or subnet for a network. Facts: network. */
  NETWORK_INVALID: "usage",
  /** The mesh has no network of this name. Facts: network. */
  NETWORK_UNKNOWN: "unknown",
  /** A host has containers or other ports on the network. Facts: network. */
  NETWORK_IN_USE: "refused",
  /**
   * The network conflicts with another one, the mesh is routed, or this host is confined to other networks. Facts:
   * network.
   */
  NETWORK_REFUSED: "refused",
  /** The container or network has no allowlist, or the list lacks the entry. Facts: container, network or entry. */
  ALLOWLIST_UNKNOWN: "unknown",
  /** This host does not serve discovery for the network. Facts: network. */
  DISCOVERY_UNKNOWN: "unknown",
  /** This host or the named host may not use the network, or a limit is reached. Facts: network. */
  DISCOVERY_REFUSED: "refused",
  /** The host has no such interface. Facts: port. */
  LAN_PORT_UNKNOWN: "unknown",
  /** The interface cannot be a LAN port. Facts: port. */
  LAN_PORT_REFUSED: "refused",
  /** This host does not count flows, because of --no-flows or its kernel. */
  FLOWS_NOT_COUNTED: "unavailable",
  /** Address management did not answer in time. Facts: request. */
  IPAM_TIMEOUT: "timeout",
} satisfies ErrorKinds;

export type ApiErrorCode = keyof typeof apiErrors;

/** The body of an error answer, `application/problem+json`. */
export interface Problem {
  /** `urn:weave:error:CODE`. */
  readonly type: string;
  readonly title: string;
  /** The HTTP status; absent in the output of a command. */
  readonly status?: number;
  /** The failure, its cause, and the next step. */
  readonly detail: string;
  readonly code: string;
  readonly facts: Facts;
}

export function apiError(code: ApiErrorCode, message: string, facts: Facts = {}, cause?: unknown): WeaveError {
  return new WeaveError(code, message, facts, cause);
}

/** Returns an API_REQUEST_INVALID error. `field` names the request's field or the command's argument that is wrong. */
export function invalidField(field: string, message: string): WeaveError {
  return new WeaveError("API_REQUEST_INVALID", message, { field });
}

export function problemOf(error: WeaveError, status?: number): Problem {
  const title = error.code.toLowerCase().replaceAll("_", " ");
  return {
    type: `urn:weave:error:${error.code}`,
    title,
    ...(status !== undefined && { status }),
    detail: error.message,
    code: error.code,
    facts: error.facts,
  };
}

export function isProblem(value: unknown): value is Problem {
  if (typeof value !== "object" || value === null) return false;
  const { code, detail } = value as Partial<Problem>;
  return typeof code === "string" && typeof detail === "string";
}

/** The HTTP status for an error's code. */
export function httpStatusOf(code: string): number {
  const known = statusOfCode[code];
  if (known !== undefined) return known;
  if (/_(UNKNOWN|NOT_FOUND|MISSING)$/.test(code)) return 404;
  if (/_(TAKEN|AMBIGUOUS|IN_USE|CONFLICT|NOT_RUNNING|REFUSED)$/.test(code)) return 409;
  if (/_(INVALID|INVALID_ARGUMENT|OUT_OF_RANGE)$/.test(code)) return 400;
  return apiErrors[code as ApiErrorCode] === "refused" || code.startsWith("IPAM_") ? 409 : 500;
}

const statusOfCode: Readonly<Record<string, number>> = {
  API_METHOD_NOT_ALLOWED: 405,
  API_TOO_MANY_REQUESTS: 503,
  API_ROUTER_ENDING: 503,
  API_TIMEOUT: 504,
  NOT_AN_ADMIN: 403,
  RECOVERY_PHRASE_WRONG: 403,
  FLOWS_NOT_COUNTED: 409,
  HOST_CONTAINER_IN_HOST_NETWORK: 409,
  HOST_NAMESPACE_INVALID: 404,
  HOST_NETLINK_REFUSED: 500,
  HOST_NFTABLES_REFUSED: 500,
  HOST_COMMAND_MISSING: 500,
  HOST_REQUIREMENT_MISSING: 500,
  HOST_NOT_PROTECTED: 503,
};

/** The error for a socket that refuses connections. */
export function unreachableError(socket: string, cause: Error): WeaveError {
  const { code } = cause as { readonly code?: string };
  if (code === "EACCES" || code === "EPERM") {
    return apiError(
      "API_FORBIDDEN",
      `permission denied: only root and members of the weave group can open ${socket}`,
      { socket },
      cause,
    );
  }
  return apiError(
    "API_UNREACHABLE",
    `cannot connect to the router at ${socket} (${code ?? cause.message}); run weave launch to start it`,
    { socket },
    cause,
  );
}
