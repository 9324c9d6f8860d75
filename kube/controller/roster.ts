/**
 * Compares the mesh's members with the cluster's Nodes: which keys to admit, and which to eject.
 *
 * A node can write any key on its Node. So a key stays a member as long as any Node has it. Otherwise a node could get
 * another node ejected by claiming that node's key for a while.
 */
import type { MemberView } from "../../api/members.ts";
import type { Millis } from "../../base/time.ts";
import { asHostName, freeName } from "../../mesh/members/host-name.ts";
import type { NodeFacts } from "../nodes.ts";

type Claim = Pick<NodeFacts, "name" | "key">;
type Host = Pick<MemberView, "key" | "name" | "state" | "cluster">;

/**
 * A node that has this many former keys in the mesh gets no new key admitted until they are ejected. The limit exists
 * because all hosts store every key that was ever admitted.
 */
const formerKeysMax = 2;

/**
 * Returns the keys on Nodes that the mesh does not know, neither as members nor as ejected hosts. `hosts` lists the
 * hosts of the whole mesh.
 */
export function newcomers(
  nodes: readonly Claim[],
  hosts: readonly Host[],
  cluster: string,
): readonly Pick<Host, "key" | "name">[] {
  const known = new Set(hosts.map(({ key }) => key));
  const ours = hosts.filter((host) => host.cluster === cluster);
  const former = Map.groupBy(unclaimed(nodes, ours), ({ name }) => name);
  const others = hosts.filter((host) => host.cluster !== cluster && host.state !== "removed");
  const taken = new Set(others.map(({ name }) => name.toLowerCase()));
  return nodes.flatMap((node) => {
    // Compute the name in the same way as the admin, because the node's former keys are listed under that name.
    const name = freeName(node.name, (candidate) => taken.has(candidate));
    const hasRoom = (former.get(name)?.length ?? 0) < formerKeysMax;
    return node.key !== undefined && !known.has(node.key) && hasRoom ? [{ key: node.key, name }] : [];
  });
}

/** Tracks the members that no longer have a Node, and decides when each is due for ejection. */
export class Departures {
  readonly #afterMs: Millis;
  #since: ReadonlyMap<string, Millis> = new Map();
  #brakedUntil: Millis = 0;

  constructor(afterMs: Millis) {
    this.#afterMs = afterMs;
  }

  /**
   * Returns the members to eject: those whose Node was gone, or had another key, at every call for `afterMs`. Of the
   * members whose router may still run, only the one that has waited longest is returned. If there are many, Nodes were
   * probably deleted by mistake, or etcd was restored. `hosts` lists only the cluster's own members.
   */
  update<Member extends Host>(
    now: Millis,
    nodes: readonly Claim[],
    hosts: readonly Member[],
    mayRun: (host: Member) => boolean = () => false,
  ): readonly Member[] {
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

  /** Call it after ejecting a router that may still run. The next ejection of a running router waits for `afterMs`. */
  brake(now: Millis): void {
    this.#brakedUntil = now + this.#afterMs;
  }
}

/**
 * Returns the members whose key is on no Node. A member is spared if the Node with its name has no key: that Node was
 * created again, and its agent has not written the key yet.
 */
function unclaimed<Member extends Host>(nodes: readonly Claim[], hosts: readonly Member[]): readonly Member[] {
  const claimed = new Set<string | undefined>(nodes.map(({ key }) => key));
  const silent = new Set(nodes.filter(({ key }) => key === undefined).map(nameOf));
  return hosts.filter(({ key, name, state }) => state !== "removed" && !claimed.has(key) && !silent.has(name));
}

function nameOf({ name }: Claim): string {
  return asHostName(name);
}
