/**
 * Explains why two routers have no session: they support no common suite. The end that refuses an init sends this in a
 * signed message, so both ends know the reason.
 */

/** The stable code, for programs, of a session that is refused because the hosts have no cipher suite in common. */
export const noCommonSuite = "no-common-suite";

/**
 * Explains the refusal in a sentence that ends with its code, without a full stop. Both lists are ordered best first.
 */
export function refusalText(ours: readonly string[], theirs: readonly string[]): string {
  return `the hosts have no cipher in common: this host accepts ${listed(ours)} and the peer accepts ${listed(theirs)}. On both hosts, run \`weave set --cipher auto\` (${noCommonSuite})`;
}

/** Joins suite names. They come from the network, so every character that a terminal could interpret is replaced. */
function listed(suites: readonly string[]): string {
  return suites.length === 0 ? "no usable cipher" : suites.map((name) => name.replace(/[^\w-]/g, "?")).join(", ");
}
