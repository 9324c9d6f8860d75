/**
 * Compares the mesh's members with the cluster's Nodes: which keys to admit, and which to eject.
 *
 * A node can write any key on its Node. So a key stays as long as any Node names it: a node that names the key of another one
 * for a while cannot have it ejected.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { printable } from "../../base/printable.ts";
import type { Millis } from "../../base/time.ts";
import type { HostStatus, NamedPeer } from "../../mesh/members/members-types.ts";
import { hostNameBytesMax } from "../../mesh/members/statement.ts";
import type { NodeFacts } from "../nodes.ts";

type Claim = Pick<NodeFacts, "name" | "key">;
type Host = Pick<HostStatus, "peer" | "name" | "state">;

/** A node with this many former keys gets no new one until they are ejected. All hosts store each key that was admitted. */
const formerKeysMax = 2;

/** Keys on Nodes that were never admitted or ejected. */
export function newcomers(nodes: readonly Claim[], hosts: readonly Host[]): readonly NamedPeer[] {
  const known = new Set(hosts.map(({ peer }) => peer));
  const former = Map.groupBy(unclaimed(nodes, hosts), ({ name }) => name);
  return nodes.flatMap((node) => {
    const name = nameOf(node);
    const hasRoom = (former.get(name)?.length ?? 0) < formerKeysMax;
    return node.key !== undefined && !known.has(node.key) && hasRoom ? [{ peer: node.key, name }] : [];
  });
}

export class Departures {
  readonly #afterMs: Millis;
  #since: ReadonlyMap<PeerKey, Millis> = new Map();
  #brakedUntil: Millis = 0;

  constructor(afterMs: Millis) {
    this.#afterMs = afterMs;
  }

  /**
   * Members whose Node was gone, or named another key, at every call for `afterMs`. It returns at most one whose router
   * may still run, the one that waited longest: many of them mean that Nodes were deleted by mistake, or that etcd was
   * restored.
   */
  update(
    now: Millis,
    nodes: readonly Claim[],
    hosts: readonly Host[],
    mayRun: (peer: PeerKey) => boolean = () => false,
  ): readonly NamedPeer[] {
    const departed = unclaimed(nodes, hosts).map((host) => ({ ...host, since: this.#since.get(host.peer) ?? now }));
    this.#since = new Map(departed.map(({ peer, since }) => [peer, since]));
    const due = departed.filter(({ since }) => now - since >= this.#afterMs).toSorted((a, b) => a.since - b.since);
    const next = now < this.#brakedUntil ? undefined : due.find(({ peer }) => mayRun(peer));
    return due.filter((host) => host === next || !mayRun(host.peer)).map(({ peer, name }) => ({ peer, name }));
  }

  /** A router that may still run was ejected. The next one waits for `afterMs`. */
  brake(now: Millis): void {
    this.#brakedUntil = now + this.#afterMs;
  }
}

/** A Node without a key keeps its members: it was created again, and its agent has not written yet. */
function unclaimed(nodes: readonly Claim[], hosts: readonly Host[]): readonly Host[] {
  const claimed = new Set(nodes.map(({ key }) => key));
  const silent = new Set(nodes.filter(({ key }) => key === undefined).map(nameOf));
  return hosts.filter(({ peer, name, state }) => state === "member" && !claimed.has(peer) && !silent.has(name));
}

function nameOf({ name }: Claim): string {
  return printable(name, hostNameBytesMax);
}
