/**
 * An index of the peers (selectors and IP blocks) in the policy rules that apply on this host. It finds the peers that
 * match a pod without testing every peer.
 */

import type { Labels } from "../../../api/policy-types.ts";
import { areSameItems } from "../../../base/lists.ts";
import type { Pod } from "../objects/pod.ts";
import { type BlockPeer, type PodPeer, type PolicyRule, selectsPod } from "../objects/policy.ts";
import { selects } from "../objects/selector.ts";
import { generatedName } from "./names.ts";
import { stepsOf, type Work } from "./work.ts";

type Namespaces = ReadonlyMap<string, Labels>;

export class PeerIndex {
  /** The `ipBlock` peers, each with the rules that contain it. */
  readonly blocks: ReadonlyMap<BlockPeer, readonly PolicyRule[]>;
  /** The port names that rules use. */
  readonly portNames: ReadonlySet<string>;
  readonly #pods: PodPeers;
  /** The rules that contain each peer, keyed by the peer's canonical text. */
  readonly #naming: ReadonlyMap<string, readonly PolicyRule[]>;
  /** A unique number for each peer, keyed by the peer's canonical text. */
  readonly #numbers: ReadonlyMap<string, number>;
  /**
   * Maps each peer's text to that of its representative: one peer that stands for all that appear in exactly the same
   * rules.
   */
  readonly #representatives: ReadonlyMap<string, string>;
  /** A short hash for each representative peer, for use in keys, because a selector's text may be of any length. */
  readonly #names: ReadonlyMap<string, string>;
  readonly #work: Work;

  constructor(allRules: readonly PolicyRule[], work: Work) {
    this.#work = work;
    const rules = new Set(allRules);
    const peers = new Map<string, BlockPeer | PodPeer>();
    const naming = new Map<string, PolicyRule[]>();
    for (const rule of rules)
      for (const peer of rule.peers ?? []) {
        peers.set(peer.text, peer);
        naming.getOrInsertComputed(peer.text, () => []).push(rule);
      }
    this.#naming = naming;
    const blocks = [...peers.values()].filter((peer) => peer.kind === "block");
    this.blocks = new Map(blocks.map((peer) => [peer, naming.get(peer.text) ?? []]));
    this.#pods = new PodPeers(
      [...peers.values()].filter((peer) => peer.kind === "pods"),
      work,
    );
    const ports = [...rules].flatMap(({ ports = [] }) => ports.map(({ port }) => port));
    this.portNames = new Set(ports.filter((port) => typeof port === "string"));
    this.#numbers = new Map([...naming.keys()].map((text, number) => [text, number]));
    this.#representatives = representativesOf([...naming].sort(([a], [b]) => (a < b ? -1 : 1)));
    this.#names = new Map(
      [...new Set(this.#representatives.values())].map((text) => [text, generatedName("peer", text)]),
    );
  }

  matching(pod: Pod, namespaces: Namespaces): readonly PodPeer[] {
    return this.#pods.matching(pod, namespaces);
  }

  numberOf(text: string): number | undefined {
    return this.#numbers.get(text);
  }

  /**
   * Given the selectors that match a pod, returns those of their representatives (`#representatives`) that identify the
   * pod. The representative that appears in the most rules comes first.
   */
  knownBy(peers: readonly PodPeer[]): readonly string[] {
    const found = new Set(peers.flatMap(({ text }) => this.#representatives.get(text) ?? []));
    const rulesOf = (text: string) => this.#naming.get(text) ?? [];
    const byRules = [...found].sort((a, b) => rulesOf(b).length - rulesOf(a).length || (a < b ? -1 : 1));
    const named = new Set<PolicyRule>();
    // Skip a representative whose rules are all covered by earlier ones. Otherwise pods with equal verdicts would get
    // different classes, only because of a label that changes nothing.
    return byRules.filter((text) => {
      const more = rulesOf(text).filter((rule) => !named.has(rule));
      for (const rule of more) named.add(rule);
      return more.length > 0;
    });
  }

  /** A key that is equal for lists with the same first item and the same set of other items. */
  keyOf(known: readonly string[]): string {
    const [first, ...others] = known.flatMap((text) => this.#names.get(text) ?? []);
    return [first, ...others.sort()].join();
  }

  /**
   * Returns the pod selectors whose rules differ from those in `before`. A pod that matches none of them keeps its
   * identity.
   */
  changedSince(before: PeerIndex): PodPeers {
    const isAsBefore = ({ text }: PodPeer) =>
      before.#representatives.get(text) === this.#representatives.get(text) &&
      areSameItems(before.#naming.get(text) ?? [], this.#naming.get(text) ?? []);
    const all = new Map([...before.#pods.all, ...this.#pods.all].map((peer) => [peer.text, peer]));
    return new PodPeers(
      [...all.values()].filter((peer) => !isAsBefore(peer)),
      this.#work,
    );
  }
}

/** The pod selectors of policy rules, indexed by namespace, because only a few of them concern any one namespace. */
export class PodPeers {
  readonly all: readonly PodPeer[];
  /** The selectors by the namespace that they select. The key undefined has those that select namespaces by labels. */
  readonly #of: ReadonlyMap<string | undefined, readonly PodPeer[]>;
  /** Caches, for each namespace, all selectors that can match its pods. */
  readonly #about = new Map<string, readonly PodPeer[]>();
  readonly #aboutOtherDomains: readonly PodPeer[];
  readonly #work: Work;

  constructor(all: readonly PodPeer[], work: Work) {
    this.#work = work;
    this.all = all;
    this.#aboutOtherDomains = all.filter(({ otherDomains }) => otherDomains !== "none");
    this.#of = Map.groupBy(all, ({ namespaces }) => (typeof namespaces === "string" ? namespaces : undefined));
  }

  /** Returns the selectors that match a pod. `namespaces` must be the same in all calls, because results are cached. */
  matching(pod: Pod, namespaces: Namespaces): readonly PodPeer[] {
    if (pod.otherDomain !== undefined)
      return this.#filter(this.#aboutOtherDomains, (peer) => selectsPod(peer, pod, namespaces));
    return this.#filter(this.#aboutOf(pod, namespaces), ({ pods }) => selects(pods, pod.labels));
  }

  #filter(peers: readonly PodPeer[], matches: (peer: PodPeer) => boolean): readonly PodPeer[] {
    return peers.filter((peer) => {
      const { pods, namespaces } = peer;
      this.#work.spend(
        1 + pods.requirements.length + (typeof namespaces === "string" ? 0 : namespaces.requirements.length),
      );
      const isMatch = matches(peer);
      if (isMatch) this.#work.spend(stepsOf.listedRule);
      return isMatch;
    });
  }

  #aboutOf({ namespace }: Pod, namespaces: Namespaces): readonly PodPeer[] {
    return this.#about.getOrInsertComputed(namespace, () => {
      const labels = namespaces.get(namespace);
      const selecting = this.#filter(
        this.#of.get(undefined) ?? [],
        (peer) => typeof peer.namespaces !== "string" && labels !== undefined && selects(peer.namespaces, labels),
      );
      return [...(this.#of.get(namespace) ?? []), ...selecting];
    });
  }
}

/** Maps each item to its representative, which is the first item in the list that has the same rules. */
export function representativesOf<T>(
  items: readonly (readonly [item: T, rules: readonly PolicyRule[]])[],
): ReadonlyMap<T, T> {
  const firsts = new Map<string, T>();
  return new Map(
    items.map(([item, rules]) => {
      const key = JSON.stringify(rules.map(({ id, isForStrangers }) => `${id} ${isForStrangers}`).sort());
      return [item, firsts.getOrInsertComputed(key, () => item)];
    }),
  );
}
