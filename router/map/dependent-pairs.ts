/**
 * Finds the pairs of hosts that lose each other if one other host fails. Two hosts reach each other over a chain of direct paths whose
 * inner hosts relay. Pure. O(inner hosts of a spanning tree × paths), and O(hosts²) for each host on which pairs depend.
 */

export interface PathGraph<Host> {
  /** For each host, those to which it has a direct path. Both ends list a path. */
  readonly neighbours: ReadonlyMap<Host, ReadonlySet<Host>>;
  readonly relays: (host: Host) => boolean;
}

export interface DependentPairs<Host> {
  readonly count: number;
  /** The first `pairsMax`, in the order of `among`. */
  readonly pairs: readonly (readonly [Host, Host])[];
}

export const pairsMax = 16;
/** A longer chain of hosts would cost more time than its list is worth. */
const singleHostsMax = 8;

/** By the host on which they depend. Only pairs of the hosts `among` count. */
export function dependentPairs<Host>(
  graph: PathGraph<Host>,
  among: readonly Host[],
): ReadonlyMap<Host, DependentPairs<Host>> {
  const found = new Map<Host, DependentPairs<Host>>();
  const now = groupsOf(graph);
  for (const failed of now.inner) {
    if (found.size === singleHostsMax) break;
    const then = groupsOf(graph, failed);
    const others = among.filter((host) => host !== failed);
    // The usual case: one group still has all hosts.
    if (others.every((host) => then.of(host).includes(0))) continue;
    const pairs: (readonly [Host, Host])[] = [];
    let count = 0;
    for (const [at, one] of others.entries())
      for (const other of others.slice(at + 1))
        if (!then.connect(one, other) && now.connect(one, other) && ++count <= pairsMax) pairs.push([one, other]);
    if (count > 0) found.set(failed, { count, pairs });
  }
  return found;
}

/**
 * Numbers the groups of relaying hosts that reach each other. A host that does not relay is in the groups of all its neighbours.
 * `inner`: the hosts over which the search has found others. No pair depends on any of the rest.
 */
function groupsOf<Host>({ neighbours, relays }: PathGraph<Host>, failed?: Host) {
  const groups = new Map<Host, readonly number[]>();
  const of = (host: Host) => groups.get(host) ?? [];
  const inner = new Set<Host>();
  let group = -1;
  for (const first of neighbours.keys()) {
    if (first === failed || !relays(first) || groups.has(first)) continue;
    groups.set(first, [++group]);
    const queue = [first];
    // Grows while it is walked.
    for (const host of queue)
      for (const next of neighbours.get(host) ?? []) {
        if (next === failed || of(next).includes(group)) continue;
        groups.set(next, [...of(next), group]);
        inner.add(host);
        if (relays(next)) queue.push(next);
      }
  }
  const connect = (one: Host, other: Host) =>
    neighbours.get(one)?.has(other) === true || of(one).some((number) => of(other).includes(number));
  return { of, inner, connect };
}
