/**
 * Compares the mesh's members with the cluster's Nodes: which keys to admit, and which to eject.
 *
 * A node can write any key on its Node. So a key stays as long as any Node names it: a node that names the key of another one
 * for a while cannot have it ejected.
 */
import type { MemberView } from "../../api/members.ts";
import type { Millis } from "../../base/time.ts";
import { asHostName, freeName } from "../../mesh/members/host-name.ts";
import type { NodeFacts } from "../nodes.ts";

type Claim = Pick<NodeFacts, "name" | "key">;
type Host = Pick<MemberView, "key" | "name" | "state" | "cluster">;

/** A node with this many former keys gets no new one until they are ejected. All hosts store each key that was admitted. */
const formerKeysMax = 2;

/** Keys on Nodes that were never admitted or ejected. `hosts`: of the whole mesh. */
export function newcomers(
  nodes: readonly Claim[],
  hosts: readonly Host[],
  cluster: string,
): readonly Pick<Host, "key" | "name">[] {
  const known = new Set(hosts.map(({ key }) => key));
  const ours = hosts.filter((host) => host.cluster === cluster);
  const former = Map.groupBy(unclaimed(nodes, ours), ({ name }) => name);
  const others = hosts.filter((host) => host.cluster !== cluster && host.state !== "ejected");
  const taken = new Set(others.map(({ name }) => name.toLowerCase()));
  return nodes.flatMap((node) => {
    // As the admin chooses it, because the node's former keys have that name.
    const name = freeName(node.name, (one) => taken.has(one));
    const hasRoom = (former.get(name)?.length ?? 0) < formerKeysMax;
    return node.key !== undefined && !known.has(node.key) && hasRoom ? [{ key: node.key, name }] : [];
  });
}

export class Departures {
  readonly #afterMs: Millis;
  #since: ReadonlyMap<string, Millis> = new Map();
  #brakedUntil: Millis = 0;

  constructor(afterMs: Millis) {
    this.#afterMs = afterMs;
  }

  /**
   * Members whose Node was gone, or named another key, at every call for `afterMs`. It returns at most one whose router
   * may still run, the one that waited longest: many of them mean that Nodes were deleted by mistake, or that etcd was
   * restored. `hosts`: the cluster's own.
   */
  update<One extends Host>(
    now: Millis,
    nodes: readonly Claim[],
    hosts: readonly One[],
    mayRun: (host: One) => boolean = () => false,
  ): readonly One[] {
    const departed = unclaimed(nodes, hosts).map((host) => ({ host, since: this.#since.get(host.key) ?? now }));
    this.#since = new Map(departed.map(({ host, since }) => [host.key, since]));
    const due = departed
      .filter(({ since }) => now - since >= this.#afterMs)
      .toSorted((a, b) => a.since - b.since)
      .map(({ host }) => host);
    const next = now < this.#brakedUntil ? undefined : due.find(mayRun);
    return due.filter((host) => host === next || !mayRun(host));
  }

  /** Whether a member had no Node at the last update. */
  get arePending(): boolean {
    return this.#since.size > 0;
  }

  /** A router that may still run was ejected. The next one waits for `afterMs`. */
  brake(now: Millis): void {
    this.#brakedUntil = now + this.#afterMs;
  }
}

/** A Node without a key keeps its members: it was created again, and its agent has not written yet. */
function unclaimed<One extends Host>(nodes: readonly Claim[], hosts: readonly One[]): readonly One[] {
  const claimed = new Set<string | undefined>(nodes.map(({ key }) => key));
  const silent = new Set(nodes.filter(({ key }) => key === undefined).map(nameOf));
  return hosts.filter(({ key, name, state }) => state !== "ejected" && !claimed.has(key) && !silent.has(name));
}

function nameOf({ name }: Claim): string {
  return asHostName(name);
}
