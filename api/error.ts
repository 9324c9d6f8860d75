/**
 * Errors of the API: RFC 9457 problem details with stable codes. Codes of other modules (`IPAM_...`, `HOST_...`) pass unchanged.
 */
import { type Facts, WeaveError } from "../base/error.ts";

export type ApiErrorCode =
  /** Nothing answers on the router's socket. Facts: socket. */
  | "API_UNREACHABLE"
  /** The user may not open the socket. Facts: socket. */
  | "API_FORBIDDEN"
  /** No answer in time; the request may have been carried out. Facts: method, path, timeoutMs. */
  | "API_TIMEOUT"
  /** The answer does not match this version of the API. Facts: method, path. */
  | "API_ANSWER_INVALID"
  /** The request is not valid. Facts: field. */
  | "API_REQUEST_INVALID"
  /** No such resource. Facts: path. */
  | "API_NOT_FOUND"
  /** The resource has no such method. Facts: method, allowed. */
  | "API_METHOD_NOT_ALLOWED"
  /** Too many requests are waiting. Facts: limit. */
  | "API_TOO_MANY_REQUESTS"
  /** The router is ending. */
  | "API_ROUTER_ENDING"
  /** An internal error of the router; its log has more. */
  | "API_INTERNAL";

/** Errors of the router's launch and requests. Other modules have their own. */
export type RouterErrorCode =
  /** A flag, or a line of the configuration file, that is unknown or out of bounds. Facts: option, file. */
  | "CONFIG_INVALID"
  /** A file cannot be read. Facts: file. */
  | "CONFIG_FILE_UNREADABLE"
  /** The state directory cannot be created, read or written. Facts: file. */
  | "STATE_UNUSABLE"
  /** A file in the state directory is damaged or from an unknown version. Facts: file. */
  | "STATE_CORRUPT"
  /** A policy or a container's labels are not valid in Kubernetes, or too long. Facts: object, manifest; or file. */
  | "POLICY_INVALID"
  /** The host's policies come from Kubernetes, so the mesh's policies do not apply. */
  | "POLICY_OF_KUBERNETES"
  /** No policy of this name was applied. Facts: namespace, name. */
  | "POLICY_UNKNOWN"
  /** Neither an address nor the name of exactly one pod. Facts: pod. */
  | "POLICY_POD_NOT_FOUND"
  /** The labels of a pod did not arrive in time. Facts: pod. */
  | "POLICY_POD_UNKNOWN"
  /** Not a valid DNS name for a container. Facts: name. */
  | "NAME_INVALID"
  /** DNS servers would ignore the name: it needs an approval, or its address is another host's. Facts: name. */
  | "NAME_REFUSED"
  /** The name was never approved for the host. Facts: name. */
  | "NAME_UNKNOWN"
  /** Another router uses the state directory. Facts: directory, pid. */
  | "STATE_IN_USE"
  /** The state directory comes from another machine. Facts: directory, remembered, found. */
  | "IDENTITY_MACHINE_CHANGED"
  /** Another router answers on the socket. Facts: socket. */
  | "ROUTER_ALREADY_RUNNING"
  /** The mesh's range overlaps a route of this host. Facts: range, routes. */
  | "ROUTE_OVERLAP"
  /** Not a network to which a route can lead. Facts: network. */
  | "ROUTE_INVALID"
  /** This host or this mesh cannot have the route. Facts: network. */
  | "ROUTE_REFUSED"
  /** The route is not announced, or not approved. Facts: network. */
  | "ROUTE_UNKNOWN"
  /** The host has no such approval of published ports, or no container has the name. */
  | "PUBLISH_UNKNOWN"
  /** Not a port or a range of ports. Facts: ports. */
  | "PUBLISH_INVALID"
  /** This host uses the port, a host cannot publish ports, or another approval covers them. */
  | "PUBLISH_REFUSED"
  /** The datapath process does not start. */
  | "DATAPATH_NOT_STARTED"
  /** It hangs in the kernel, or in another PID namespace. Facts: socket. */
  | "DATAPATH_NOT_STOPPED"
  /** This host has as many separate networks as it can. Facts: limit. */
  | "NETWORK_LIMIT_REACHED"
  /** The datapath does not carry the frames of a separate network. Facts: bridge. */
  | "NETWORK_NOT_CARRIED"
  /** No host has this name, id or key. Facts: peer. */
  | "PEER_UNKNOWN"
  /** Several hosts have this name. Facts: peer, matches. */
  | "PEER_AMBIGUOUS"
  /** The request is for meshes with invitations. This one has a password, or is open. */
  | "MESH_HAS_PASSWORD"
  /** Only an admin can do this. */
  | "NOT_AN_ADMIN"
  /** Other hosts accept no more names, labels and policies from this host. */
  | "SHARED_VALUES_FULL"
  /** Other hosts would refuse a name, label, policy or route. */
  | "SHARED_VALUE_REFUSED"
  /** Admins are dismissed first, with the recovery phrase. */
  | "HOST_IS_ADMIN"
  /** Another member has this name, in upper or lower case. */
  | "HOST_NAME_TAKEN"
  /** A host cannot eject or dismiss itself. */
  | "HOST_IS_SELF"
  /** This admin has reached its limit of invitations or admissions. */
  | "ADMIN_FULL"
  /** The admin that must sign is not reachable. */
  | "ADMIN_UNREACHABLE"
  /** Another cluster has this name. */
  | "CLUSTER_NAME_TAKEN"
  /** Each admin undoes its own ejection. */
  | "EJECTED_BY_ANOTHER"
  /** No connected host has this recovery key. */
  | "RECOVERY_KEY_UNKNOWN"
  /** No such invitation is open. Facts: id. */
  | "INVITATION_UNKNOWN"
  /** Not the recovery phrase of this mesh. */
  | "RECOVERY_PHRASE_WRONG"
  /** An admin ejected this host, or its invitation is not valid. */
  | "NOT_A_MEMBER"
  /** The map's port is in use. */
  | "MAP_NOT_SERVED"
  /** Not a valid address, see `address-notation.ts`. Facts: address. */
  | "ADDRESS_INVALID"
  /** The container is not attached. Facts: container. */
  | "CONTAINER_UNKNOWN"
  /** Only the runtime that attached the container can detach it. Facts: container. */
  | "DETACH_REFUSED"
  /** Another container of this host has the same MAC address. Facts: container, mac. */
  | "MAC_TAKEN"
  /** Hosts of a routed mesh cannot have an address on the mesh. */
  | "EXPOSE_REFUSED"
  /** Not a valid name or subnet for a network. Facts: network. */
  | "NETWORK_INVALID"
  /** The mesh has no network of this name. Facts: network. */
  | "NETWORK_UNKNOWN"
  /** A host has containers or other ports on the network. Facts: network. */
  | "NETWORK_IN_USE"
  /** The network conflicts with another one, the mesh is routed, or this host is confined to other networks. Facts: network. */
  | "NETWORK_REFUSED"
  /** The host has no such interface. Facts: port. */
  | "LAN_PORT_UNKNOWN"
  /** The interface cannot be a LAN port. Facts: port. */
  | "LAN_PORT_REFUSED"
  /** This host does not count flows, because of --flows=off or its kernel. */
  | "FLOWS_NOT_COUNTED"
  /** Address management did not answer in time. Facts: request. */
  | "IPAM_TIMEOUT";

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

export function apiError(
  code: ApiErrorCode | RouterErrorCode,
  message: string,
  facts: Facts = {},
  cause?: unknown,
): WeaveError {
  return new WeaveError(code, message, facts, cause);
}

/** API_REQUEST_INVALID. `field`: of the request, or the command's argument. */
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
  return code.startsWith("IPAM_") ? 409 : 500;
}

const statusOfCode: Readonly<Record<string, number>> = {
  API_METHOD_NOT_ALLOWED: 405,
  API_TOO_MANY_REQUESTS: 503,
  API_ROUTER_ENDING: 503,
  API_TIMEOUT: 504,
  MESH_HAS_PASSWORD: 409,
  NOT_AN_ADMIN: 403,
  HOST_IS_ADMIN: 409,
  HOST_IS_SELF: 409,
  ADMIN_FULL: 409,
  NETWORK_LIMIT_REACHED: 409,
  EJECTED_BY_ANOTHER: 409,
  RECOVERY_PHRASE_WRONG: 403,
  MAP_NOT_SERVED: 409,
  FLOWS_NOT_COUNTED: 409,
  NOT_A_MEMBER: 409,
  HOST_CONTAINER_IN_HOST_NETWORK: 409,
  HOST_NAMESPACE_INVALID: 404,
  HOST_TOO_MANY_ADDRESSES: 409,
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
      `permission denied: only root and the group weave can open ${socket}`,
      { socket },
      cause,
    );
  }
  return apiError(
    "API_UNREACHABLE",
    `no router answers on ${socket} (${code ?? cause.message}); weave launch starts one`,
    { socket },
    cause,
  );
}
