/**
 * A pod's identity for the rules of one direction: the peers in rules that match it, and its named ports that rules
 * mention. Pods with the same identity need the same nftables rules.
 */

import { areSameItems } from "../../../base/lists.ts";
import { getOrCreate } from "../../../base/maps.ts";
import type { Cluster } from "../objects/cluster.ts";
import type { Pod } from "../objects/pod.ts";
import type { Direction, Rule } from "../objects/policy.ts";
import type { PeerIdentity } from "./classes.ts";
import { PeerIndex, type PodPeers } from "./peers.ts";

/** A pod that no rule matches, where that differs from being unknown. */
const otherPod: PeerIdentity = { key: "other pod", isNamedBy: () => false, ports: [] };

export class PeerIdentities {
  readonly blocks: PeerIndex["blocks"];
  readonly #direction: Direction;
  readonly #namespaces: Cluster["namespaces"];
  readonly #index: PeerIndex;
  readonly #unmatched: PeerIdentity | undefined;
  /** By the numbers of the matching peers, and the pod's named ports. */
  readonly #named = new Map<string, PeerIdentity>();
  /** Peers whose rules changed since the previous rules; undefined: possibly all. */
  readonly #changed: PodPeers | undefined;

  constructor(
    direction: Direction,
    rules: readonly Rule[],
    namespaces: Cluster["namespaces"],
    before: PeerIdentities | undefined,
  ) {
    this.#direction = direction;
    this.#namespaces = namespaces;
    this.#index = new PeerIndex(rules);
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

  /** Undefined when the rules treat the pod as any other address. */
  of(pod: Pod): PeerIdentity | undefined {
    const peers = this.#index.matching(pod, this.#namespaces);
    const ports = this.#direction === "egress" ? pod.ports.filter(({ name }) => this.#index.portNames.has(name)) : [];
    if (peers.length === 0 && ports.length === 0) return this.#unmatched;
    const portsKey = ports.map(({ name, protocol, port }) => `${name} ${protocol} ${port}`).join();
    const id = `${peers.map(({ text }) => this.#index.numberOf(text)).join()} ${portsKey}`;
    const named = (by: readonly string[], broader?: PeerIdentity): PeerIdentity => {
      return { key: `${this.#index.keyOf(by)} ${portsKey}`, isNamedBy: namingAnyOf(new Set(by)), broader, ports };
    };
    return getOrCreate(this.#named, id, () => {
      const knownBy = this.#index.knownBy(peers);
      return named(knownBy, knownBy.length > 1 ? named(knownBy.slice(0, 1)) : undefined);
    });
  }
}

/** Outside of the class, because the closure outlives the rules and must not keep them in memory. */
function namingAnyOf(peers: ReadonlySet<string>): PeerIdentity["isNamedBy"] {
  return (rule) => rule.peers?.some(({ text }) => peers.has(text)) ?? true;
}
