/** The enforcement report as text, for the commands that restrict access, `weave status` and `weave policy ls`. Pure. */
import type { EnforcementView } from "../api/enforcement.ts";
import { abridged, abridgedLines } from "../base/lists.ts";
import { plural } from "./render.ts";

const namesShown = 8;
const exceptionsShown = 20;

/**
 * Returns an empty text if no host has anything to enforce.
 * @example
 * enforced on 1 of 3 hosts
 *   ! office does not answer. Run weave status on office, and weave launch if its router is down.
 *   laptop is offline, and may not enforce this until it reconnects
 */
export function enforcementText({ kinds, hosts }: EnforcementView): string {
  if (hosts.length === 0) return "";
  const noun = kinds.every((kind) => kind === "invitations") ? "admin" : "host";
  const enforcing = hosts.filter(({ state }) => state === "enforced");
  const exceptions = hosts.flatMap(({ name, state, cause, reason, remedy }) =>
    state === "enforced" || state === "offline" ? [] : `  ${cause === "busy" ? "" : "! "}${name} ${reason}. ${remedy}`,
  );
  const offline = hosts.flatMap(({ name, state }) => (state === "offline" ? name : []));
  const later =
    offline.length === 1
      ? "is offline, and may not enforce this until it reconnects"
      : "are offline, and may not enforce this until they reconnect";
  return [
    `enforced on ${enforcing.length} of ${plural(hosts.length, noun)}`,
    ...abridgedLines(exceptions, exceptionsShown, "hosts (use --json to list all)"),
    ...(offline.length === 0 ? [] : [`  ${abridged(offline, namesShown)} ${later}`]),
  ].join("\n");
}
