/**
 * Tracks the stale subjects: the containers of this host that may have connections which the rules have come to forbid.
 * Only their connections need a check (features/policy/README.md#which-containers-are-checked). In doubt, a subject is
 * stale. Pure.
 */
import { isDeepStrictEqual } from "node:util";
import { areSameItems } from "../../base/lists.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Compiled } from "./compiler/compile.ts";
import type { PolicySubject } from "./compiler/subjects.ts";
import type { Cluster, NamedAddress } from "./objects/cluster.ts";
import type { Pod } from "./objects/pod.ts";
import { type Direction, directions, type PolicyRule, selectsPod } from "./objects/policy.ts";
import { withFloating } from "./pod-interface.ts";

/** If more pods than this change at once, all subjects become stale, because comparing would block the router. */
const comparedPodsMax = 256;

/** One version of the rules, with the objects from which it was compiled. It is immutable. */
interface Version extends Pick<Cluster, "policies" | "namespaces" | "here" | "resolved"> {
  readonly pods: ReadonlySet<Pod>;
  readonly rows: readonly EndpointRow[];
  /** The subjects that refuse some connections, by address. */
  readonly subjects: Readonly<Record<Direction, ReadonlyMap<string, PolicySubject>>>;
}

export class StaleSubjects {
  #inForce: Version | undefined;
  #addresses = new Set<string>();
  /** All subjects are stale at first, because the previous router may have exited before it could check them. */
  #areAllStale = true;

  /** Makes all subjects stale, for when connections may have passed that the rules would have denied. */
  invalidate(): void {
    this.#areAllStale = true;
  }

  /**
   * Calls `write`, which puts the compiled rules into force, and notes the subjects for which they are stricter. Every
   * version counts, because a connection may begin under rules that last only a moment. Calls must not overlap.
   * @param rows all endpoints of this host, including those that `cluster` lacks
   */
  async follow(
    cluster: Cluster,
    rows: readonly EndpointRow[],
    compiled: Compiled,
    write: () => Promise<void>,
  ): Promise<void> {
    const next = versionOf(cluster, rows, compiled);
    try {
      await write();
    } catch (error) {
      // The kernel may have either version.
      this.invalidate();
      throw error;
    }
    const before = this.#inForce;
    this.#inForce = next;
    for (const address of before === undefined ? addressesIn(next) : tightened(before, next))
      this.#addresses.add(address);
    for (const address of this.#addresses)
      if (!directions.some((direction) => next.subjects[direction].has(address))) this.#addresses.delete(address);
  }

  /**
   * Passes the addresses of the stale subjects to `check`, if there are any. They stay stale if it throws, and those
   * that become stale meanwhile are left for the next call. Calls must not overlap.
   * @param inForce resolves when the latest rules are in force
   */
  async take(inForce: () => Promise<void>, check: (stale: ReadonlySet<string>) => Promise<void>): Promise<void> {
    // Read this first, so that the rules which were due at the time of `invalidate` are in force for the check.
    const areAllStale = this.#areAllStale;
    this.#areAllStale = false;
    let stale = new Set<string>();
    try {
      await inForce();
      stale = areAllStale && this.#inForce !== undefined ? addressesIn(this.#inForce) : this.#addresses;
      this.#addresses = new Set();
      if (stale.size > 0) await check(stale);
    } catch (error) {
      this.#areAllStale ||= areAllStale;
      this.#addresses = this.#addresses.union(stale);
      throw error;
    }
  }
}

function versionOf(
  cluster: Cluster,
  rows: readonly EndpointRow[],
  { subjects, closed, restricted }: Compiled,
): Version {
  const byAddress = (all: readonly PolicySubject[], refusing: ReadonlySet<string>) => {
    const found = new Map<string, PolicySubject>();
    // As in the kernel's rules, the first subject with an address decides.
    for (const subject of all)
      for (const { text } of subject.pod.addresses)
        if (refusing.has(text)) found.getOrInsertComputed(text, () => subject);
    return found;
  };
  const { policies, namespaces, here, resolved } = cluster;
  return {
    policies,
    namespaces,
    here,
    resolved,
    rows,
    pods: new Set(closed.size + restricted.size > 0 ? cluster.pods.values() : []),
    subjects: { egress: byAddress(subjects.egress, restricted), ingress: byAddress(subjects.ingress, closed) },
  };
}

function addressesIn({ subjects }: Version): Set<string> {
  return new Set([...subjects.egress.keys(), ...subjects.ingress.keys()]);
}

/** Yields the addresses of the subjects for which `after` may deny a connection that `before` allows. */
function* tightened(before: Version, after: Version): Generator<string> {
  const wasRunning = new Set([
    ...[...before.here].flatMap(({ addresses }) => addresses.map(({ text }) => text)),
    ...before.rows.filter(({ phase }) => phase === "open").flatMap(withFloating),
  ]);
  const hasStricterPeers = peerComparison(before, after);
  for (const direction of directions)
    for (const [address, subject] of after.subjects[direction]) {
      const earlier = before.subjects[direction].get(address);
      if (earlier === undefined) {
        // A starting container has no connections, because its port is shut until its rules are in force.
        if (wasRunning.has(address) || before.policies !== after.policies) yield address;
      } else if (
        hasOtherRules(earlier, subject) ||
        hasLostExemption(earlier.pod, subject.pod) ||
        subject.rules.some(hasStricterPeers) ||
        (subject.rules.some(({ domainNames }) => domainNames !== undefined) &&
          hasLostName(before.resolved?.get(address), after.resolved?.get(address)))
      )
        yield address;
    }
}

/** Compares the rules' contents too, because a policy is parsed again whenever it is applied, even unchanged. */
function hasOtherRules(before: PolicySubject, after: PolicySubject): boolean {
  return !areSameItems(before.rules, after.rules, (a, b) => a === b || isDeepStrictEqual(a, b));
}

/** A pod may always reach itself, and its resolvers (`compiler/frame.ts`). */
function hasLostExemption(before: Pod, after: Pod): boolean {
  if (before === after) return false;
  const exemptionsOf = (pod: Pod) => new Set([...peerAddressesOf([pod]), ...(pod.resolvers ?? [])]);
  return !exemptionsOf(before).isSubsetOf(exemptionsOf(after));
}

function hasLostName(before: readonly NamedAddress[] = [], after: readonly NamedAddress[] = []): boolean {
  if (before === after) return false;
  const textsOf = (all: readonly NamedAddress[]) => new Set(all.map(({ name, address }) => `${name} ${address}`));
  return !textsOf(before).isSubsetOf(textsOf(after));
}

/** Returns a test for whether a rule that is in both versions may deny more, because the pods that it matches differ. */
function peerComparison(before: Version, after: Version): (rule: PolicyRule) => boolean {
  const changedIn = (own: Version, other: Version) =>
    [...own.pods].filter(
      (pod) => !other.pods.has(pod) || own.namespaces.get(pod.namespace) !== other.namespaces.get(pod.namespace),
    );
  const gone = changedIn(before, after);
  const come = changedIn(after, before);
  if (gone.length + come.length > comparedPodsMax) return () => true;
  const hasNamedPorts = [...gone, ...come].some(({ ports }) => ports.length > 0);
  const hasNewStrangers = !peerAddressesOf(gone).isSubsetOf(peerAddressesOf(come));
  const isStricter = ({ action, peers = [], ports = [], isForStrangers }: PolicyRule) => {
    if (hasNamedPorts && ports.some(({ port }) => typeof port === "string")) return true;
    if (isForStrangers && hasNewStrangers) return true;
    const matching = (pods: readonly Pod[], { namespaces }: Version) =>
      peerAddressesOf(
        pods.filter((pod) => peers.some((peer) => peer.kind === "pods" && selectsPod(peer, pod, namespaces))),
      );
    const earlier = matching(gone, before);
    const later = matching(come, after);
    // A Pass rule is stricter either way, because the next tier may accept or deny.
    return (action !== "Deny" && !earlier.isSubsetOf(later)) || (action !== "Accept" && !later.isSubsetOf(earlier));
  };
  const results = new Map<PolicyRule, boolean>();
  return (rule) => gone.length + come.length > 0 && results.getOrInsertComputed(rule, () => isStricter(rule));
}

function peerAddressesOf(pods: readonly Pod[]): ReadonlySet<string> {
  return new Set(pods.flatMap(({ peerAddresses }) => peerAddresses.map(({ text }) => text)));
}
