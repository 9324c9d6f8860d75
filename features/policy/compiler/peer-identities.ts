/**
 * Computes a pod's identity as a peer, for the rules of one direction. The identity consists of the rules' selectors
 * that match the pod, and of the pod's named ports that rules mention. Pods with the same identity need the same
 * nftables rules.
 */

import { areSameItems } from "../../../base/lists.ts";
import type { Cluster } from "../objects/cluster.ts";
import type { Pod } from "../objects/pod.ts";
import type { Direction, PolicyRule } from "../objects/policy.ts";
import type { PeerIdentity } from "./classes.ts";
import { PeerIndex, type PodPeers } from "./peers.ts";
import { stepsOf, type Work } from "./work.ts";

/**
 * The identity of a known pod that no selector matches. It is needed when some rule applies only to unknown addresses.
 */
const otherPod: PeerIdentity = { key: "other pod", isNamedBy: () => false, ports: [] };

export class PeerIdentities {
  readonly blocks: PeerIndex["blocks"];
  readonly #direction: Direction;
  readonly #namespaces: Cluster["namespaces"];
  readonly #index: PeerIndex;
  readonly #work: Work;
  readonly #unmatched: PeerIdentity | undefined;
  /** Caches identities, keyed by the indices of the selectors that match a pod and by the pod's named ports. */
  readonly #named = new Map<string, PeerIdentity>();
  /** The pod selectors whose rules have changed since the previous compilation. Undefined if all may have changed. */
  readonly #changed: PodPeers | undefined;

  constructor(
    direction: Direction,
    rules: readonly PolicyRule[],
    namespaces: Cluster["namespaces"],
    work: Work,
    before: PeerIdentities | undefined,
  ) {
    this.#direction = direction;
    this.#namespaces = namespaces;
    this.#index = new PeerIndex(rules, work);
    this.#work = work;
    this.blocks = this.#index.blocks;
    this.#unmatched = rules.some((rule) => rule.isForStrangers) ? otherPod : undefined;
    const isLike =
      before !== undefined &&
      before.#unmatched === this.#unmatched &&
      before.#namespaces === namespaces &&
      areSameItems([...before.#index.portNames], [...this.#index.portNames]);
    this.#changed = isLike ? this.#index.changedSince(before.#index) : undefined;
  }

  /** Whether the pod has the same identity under the previous rules. */
  isAsBefore(pod: Pod): boolean {
    return this.#changed?.matching(pod, this.#namespaces).length === 0;
  }

  /** Returns a pod's identity as a peer, or undefined if the rules treat the pod like any unknown address. */
  of(pod: Pod): PeerIdentity | undefined {
    const peers = this.#index.matching(pod, this.#namespaces);
    const ports = this.#direction === "egress" ? pod.ports.filter(({ name }) => this.#index.portNames.has(name)) : [];
    if (peers.length === 0 && ports.length === 0) return this.#unmatched;
    const portsKey = ports.map(({ name, protocol, port }) => `${name} ${protocol} ${port}`).join();
    const id = `${peers.map(({ text }) => this.#index.numberOf(text)).join()} ${portsKey}`;
    const named = (by: readonly string[], broader?: PeerIdentity): PeerIdentity => {
      return {
        key: `${this.#index.keyOf(by)} ${portsKey}`,
        isNamedBy: namingAnyOf(new Set(by), this.#work),
        broader,
        ports,
      };
    };
    return this.#named.getOrInsertComputed(id, () => {
      this.#work.spend(stepsOf.podClass);
      const knownBy = this.#index.knownBy(peers);
      return named(knownBy, knownBy.length > 1 ? named(knownBy.slice(0, 1)) : undefined);
    });
  }
}

/**
 * Returns a test for whether a rule matches any of these peers. The test outlives the `PeerIdentities` object that made
 * it. It is created outside the class so that its closure does not keep that object's rules in memory.
 */
function namingAnyOf(peers: ReadonlySet<string>, work: Work): PeerIdentity["isNamedBy"] {
  return (rule) => {
    work.spend(rule.peers?.length ?? 0);
    return rule.peers?.some(({ text }) => peers.has(text)) ?? true;
  };
}
