/** The text with which `weave status` and `weave host rm --now` explain a takeover that waits (decision 0146). */

/** A large mesh can have hundreds of absent members. */
const namedMax = 10;

/** `members`: the labels of the members that have not answered; at least one. */
export function takeoverWaitText(members: readonly string[]): string {
  const named = members.toSorted().slice(0, namedMax).join(", ");
  const more = members.length > namedMax ? ` and ${members.length - namedMax} more (see weave status --json)` : "";
  return `the addresses of ejected hosts return to the mesh only after an answer from ${named}${more}, because a member may have received some of them. Start or reconnect each named host. If a host is gone for good, remove it with weave host rm`;
}
