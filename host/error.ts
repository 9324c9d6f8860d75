/**
 * Errors in reading or changing the host's network. Every code is stable; the message describes the failure and, if
 * there is one, the remedy. Match by `code`, never by message.
 */
import { type ErrorKinds, type Facts, WeaveError } from "../base/error.ts";

export const hostErrors = {
  /** A program ended with an unexpected status, ran too long or printed too much. Facts: command, status, stderr. */
  HOST_COMMAND_FAILED: "failed",
  /** A program is not installed. Facts: command. */
  HOST_COMMAND_MISSING: "unavailable",
  /** The kernel refused to change or to list nftables rules. Facts: errno, as a name such as EPERM. */
  HOST_NFTABLES_REFUSED: "failed",
  /** The kernel refused to change or to list links, addresses, routes or routing rules. Facts: errno, as a name. */
  HOST_NETLINK_REFUSED: "failed",
  /** The kernel refused a BPF program, or a change to its maps. Facts: errno, as a name such as EPERM. */
  HOST_BPF_REFUSED: "failed",
  /** An interface with a name that we need has another type, or belongs to another program. Facts: interface. */
  HOST_INTERFACE_TAKEN: "refused",
  /** Another program uses a TCP or UDP port that weave needs. Facts: port. */
  HOST_PORT_TAKEN: "refused",
  /** The bridge does not exist: the router was not launched here. Facts: bridge. */
  HOST_BRIDGE_MISSING: "unreachable",
  /** An invalid name, address or MAC. Facts: text. */
  HOST_INVALID_ARGUMENT: "usage",
  /** A path does not exist, or is not a network namespace. Facts: path. */
  HOST_NAMESPACE_INVALID: "unknown",
  /** No network namespace, process or container has the given name. Facts: container. */
  HOST_CONTAINER_UNKNOWN: "unknown",
  /** The container runtime returned no information about a container's image. Facts: container, image. */
  HOST_IMAGE_UNKNOWN: "failed",
  /** A container's image has a label that starts with `weave.`. Facts: container, image, label. */
  HOST_IMAGE_REFUSED: "failed",
  /** The given name matches containers in several different network namespaces. Facts: container, matches. */
  HOST_CONTAINER_AMBIGUOUS: "refused",
  /** The container exists and does not run. Facts: container, runtime. */
  HOST_CONTAINER_NOT_RUNNING: "refused",
  /** The container shares the host's network namespace. Facts: container. */
  HOST_CONTAINER_IN_HOST_NETWORK: "refused",
  /** The kernel refuses rules or settings that protect containers, so no container is attached. */
  HOST_NOT_PROTECTED: "unavailable",
  /** The host lacks something that weave needs. Facts: missing. */
  HOST_REQUIREMENT_MISSING: "unavailable",
} satisfies ErrorKinds;

export function hostError(
  code: keyof typeof hostErrors,
  message: string,
  facts: Facts = {},
  cause?: unknown,
): WeaveError {
  return new WeaveError(code, message, facts, cause);
}
