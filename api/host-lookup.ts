/** Finds the host that a user names. Pure; O(hosts). */
import { apiError } from "./error.ts";

/** The minimum length of a key prefix that identifies a host. Shorter text is matched only against ids and names. */
export const keyDigitsMin = 12;

interface Candidate {
  readonly key: string;
  readonly id: string;
  /** The host's name, or an empty string if the name is unknown. */
  readonly name: string;
  readonly reachable: boolean;
}

/**
 * Finds a host by id, by a prefix of its key, or by name, ignoring case. If several hosts have the name and
 * `isPreferred` accepts some of them, only those count. Returns undefined if no host matches.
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
  throw apiError("PEER_AMBIGUOUS", `multiple hosts are named ${typed}: ${list}. Use the ID instead of the name`, {
    peer: typed,
    matches: matches.map(({ id }) => id).join(", "),
  });
}
