/**
 * Why a connection was refused: stable codes that both ends, the log and `weave status connections` show.
 */
import { newIdentityRemedy } from "../base/remedies.ts";

/** The meaning of each code, with advice for the user. */
export const refusalMeanings = {
  /** The hosts cannot prove a common secret: their passwords or recovery keys differ, or only one has --open. */
  "wrong-password":
    "the hosts are in different meshes, or their passwords differ. Join with a token from this mesh, or with the same password. Use --open only if the mesh is open",
  /** The ranges of protocol versions do not overlap. */
  "no-common-version": "the two hosts have no common protocol version: upgrade the older one",
  /** The connection leads back to this very host. */
  self: "the address points back to this host",
  /** Another peer of the mesh with another key has the same short id, the last four bytes of its id. */
  "duplicate-id": `another host has the same short ID. On the rejected host, run ${newIdentityRemedy}`,
  /** Two running hosts have proved that they own the same identity key. */
  "cloned-identity": `two running hosts have the same identity. On the copy, run ${newIdentityRemedy}`,
  /** The two sides belong to meshes that were created independently. */
  "other-mesh": "the two hosts belong to different meshes: reset one of them to join the other",
  /** The hosts were launched with different address ranges, and neither has begun to allocate addresses. */
  "other-range": "the two hosts were launched with different address ranges",
  /** One host is in routed mode, and the other host was not launched with --mode routed. */
  "other-mode":
    "only one of the two hosts is in routed mode. Reset the new host, and use --mode routed only if the mesh is routed",
  /** No admin admitted the host. */
  "not-a-member":
    "the new host is not a member: run `weave invite` on an admin host, and `weave join TOKEN` on the new host. In Kubernetes, wait for the controller",
  /** The invitation expired, was cancelled, or another host used it. */
  "invitation-invalid":
    "the new host's invitation has expired, was removed, or was already used; create a new one with `weave invite`",
  /** The refusing host replaces this default text with a message that also reports the hosts' clocks. */
  "invitation-expired": "the new host's invitation has expired; create a new one with `weave invite`",
  /** An admin was asked to admit the host, or one of the two hosts is still receiving the membership records. */
  "admission-pending": "the new host is waiting for an admin to admit it",
  removed: "an admin removed this host from the mesh",
  /** The peer has as many connections as it may have. */
  "connection-limit": "the rejecting host has reached its --conn-limit",
  /**
   * Neither host needs the control connection, and one of them is above its connection limit. Containers' packets still
   * travel directly between the two hosts.
   */
  "not-needed": "not needed: both hosts have enough control connections, and traffic flows directly without this one",
  /** There were too many connection attempts, either from this source address or in total. */
  "rate-limited": "too many connection attempts; the host will retry later",
  /** A frame did not decode, or was not expected. */
  malformed: "the peer sent an invalid message",
  /** The handshake took too long. */
  timeout: "the handshake timed out",
  /** The two hosts have a second connection, and keep that connection instead. */
  "duplicate-connection": "the two hosts are already connected",
  /** The peer's router is shutting down. */
  stopping: "the peer is stopping",
} as const;

export type RefusalCode = keyof typeof refusalMeanings;

/** Parses the refusal code that a peer sent. An unknown code becomes `malformed`. */
export function refusalCodeOf(text: string): RefusalCode {
  return Object.hasOwn(refusalMeanings, text) ? (text as RefusalCode) : "malformed";
}
