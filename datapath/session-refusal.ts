/**
 * Explains why two routers have no session: they support no common suite. The end that refuses an init sends this in a
 * signed message, so both ends know the reason.
 */

/** A stable code for programs. */
export const noCommonSuite = "no-common-suite";

/** One sentence without a full stop, with the code. The suites are listed best first. */
export function refusalText(ours: readonly string[], theirs: readonly string[]): string {
  return `the hosts have no cipher in common: this one accepts ${listed(ours)} and the peer ${listed(theirs)}. On both, run \`weave set cipher=auto\` (${noCommonSuite})`;
}

/** The names come from the network, so replace everything that a terminal could interpret. */
function listed(suites: readonly string[]): string {
  return suites.length === 0 ? "none that it can use" : suites.map((name) => name.replace(/[^\w-]/g, "?")).join(", ");
}
