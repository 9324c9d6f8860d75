/**
 * The text with which `weave status` and `weave host rm --now` explain why a takeover is waiting. A takeover returns
 * the address ranges of an ejected host to the mesh, and needs an answer from the other members first
 * (ipam-crdt/README.md#takeovers).
 */

/** The maximum number of members that the text names. A large mesh can have hundreds of absent members. */
const namedMax = 10;

/** Explains the wait. `members` has the labels of the members that have not answered, and must not be empty. */
export function takeoverWaitText(members: readonly string[]): string {
  const named = members.toSorted().slice(0, namedMax).join(", ");
  const more = members.length > namedMax ? ` and ${members.length - namedMax} more (see weave status --json)` : "";
  return `the addresses of removed hosts cannot be reclaimed without a response from ${named}${more}, because a member may have received some of them. Until then, the mesh also cannot clean up ephemeral hosts that have disappeared. Start or reconnect each of these hosts. If a host is permanently offline, remove it with weave host rm`;
}
