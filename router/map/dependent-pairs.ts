/**
 * Finds single points of failure: the pairs of hosts that lose each other if one other host fails. Two hosts reach each
 * other over a chain of direct paths whose inner hosts relay. This file does no I/O. The cost is O(inner hosts of a
 * spanning tree × paths), plus O(hosts²) for each host on which pairs depend.
 */

export interface PathGraph<Host> {
  /** For each host, the hosts to which it has a direct path. A path is listed at both of its ends. */
  readonly neighbours: ReadonlyMap<Host, ReadonlySet<Host>>;
  readonly relays: (host: Host) => boolean;
}

export interface DependentPairs<Host> {
  readonly count: number;
  /** The first `pairsMax` pairs, in the order in which the hosts were passed to `dependentPairs`. */
  readonly pairs: readonly (readonly [Host, Host])[];
}

export const pairsMax = 16;
/** The search ends after this many single points of failure. A long chain of hosts would take too much time. */
const singleHostsMax = 8;

/** Returns, for each host, the pairs that lose each other if that host fails. Only pairs of hosts in `among` count. */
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
    // Skip the usual case, in which all other hosts are still in one connected group.
    if (others.every((host) => then.of(host).includes(0))) continue;
    const pairs: (readonly [Host, Host])[] = [];
    let count = 0;
    for (const [at, first] of others.entries())
      for (const second of others.slice(at + 1)) {
        if (then.connect(first, second) || !now.connect(first, second)) continue;
        count++;
        if (count <= pairsMax) pairs.push([first, second]);
      }
    if (count > 0) found.set(failed, { count, pairs });
  }
  return found;
}

/**
 * Numbers the connected groups of relaying hosts, without the host `failed`. A host that does not relay belongs to the
 * groups of all its neighbours. The result's `inner` has the hosts through which the search found other hosts. Only
 * these hosts can be single points of failure.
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
    // Breadth-first search: the queue grows while the loop runs.
    for (const host of queue)
      for (const next of neighbours.get(host) ?? []) {
        if (next === failed || of(next).includes(group)) continue;
        groups.set(next, [...of(next), group]);
        inner.add(host);
        if (relays(next)) queue.push(next);
      }
  }
  const connect = (from: Host, to: Host) =>
    neighbours.get(from)?.has(to) === true || of(from).some((number) => of(to).includes(number));
  return { of, inner, connect };
}
