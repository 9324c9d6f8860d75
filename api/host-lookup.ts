/** Finds the host that a user names. Pure; O(hosts). */
import { apiError } from "./error.ts";

/** A shorter beginning of a key is a name. */
export const keyDigitsMin = 12;

interface Candidate {
  readonly key: string;
  readonly id: string;
  /** Empty: unknown. */
  readonly name: string;
  readonly reachable: boolean;
}

/**
 * By id, by the beginning of a key, or by name in upper or lower case. Of several hosts with the name, only the preferred ones count,
 * if there are any. Undefined: no host is called so.
 * @throws PEER_AMBIGUOUS
 */
export function findHost<Host extends Candidate>(
  typed: string,
  hosts: readonly Host[],
  isPreferred: (host: Host) => boolean = () => true,
): Host | undefined {
  const text = typed.toLowerCase();
  const exact = hosts.filter(({ key, id }) => id === text || (text.length >= keyDigitsMin && key.startsWith(text)));
  const called = hosts.filter(({ name }) => name !== "" && name.toLowerCase() === text);
  const matches = [exact, called.filter(isPreferred)].find((found) => found.length > 0) ?? called;
  if (matches.length <= 1) return matches[0];
  const list = matches.map(({ id, reachable }) => `${id} is ${reachable ? "running" : "down"}`).join(", ");
  throw apiError("PEER_AMBIGUOUS", `several hosts are called ${typed}: ${list}. Use the id instead of the name`, {
    peer: typed,
    matches: matches.map(({ id }) => id).join(", "),
  });
}
