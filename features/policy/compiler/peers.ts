/** The peers that the rules of this host's subjects name, found by pod without trying each of them. */

import type { Labels } from "../../../api/policy-types.ts";
import { areSameItems } from "../../../base/lists.ts";
import { getOrCreate } from "../../../base/maps.ts";
import type { Pod } from "../objects/pod.ts";
import { type BlockPeer, type PodPeer, type Rule, selectsPod } from "../objects/policy.ts";
import { selects } from "../objects/selector.ts";
import { nameOf } from "./names.ts";

type Namespaces = ReadonlyMap<string, Labels>;

export class PeerIndex {
  /** With the rules that name them. */
  readonly blocks: ReadonlyMap<BlockPeer, readonly Rule[]>;
  /** The port names that rules use. */
  readonly portNames: ReadonlySet<string>;
  readonly #pods: PodPeers;
  /** The rules that name a peer, by its text. */
  readonly #naming: ReadonlyMap<string, readonly Rule[]>;
  /** Each peer's index, by its text. */
  readonly #numbers: ReadonlyMap<string, number>;
  /** Peers that appear in the same rules share one representative. */
  readonly #representatives: ReadonlyMap<string, string>;
  /** Short names for the representatives, because selectors may be of any length. */
  readonly #names: ReadonlyMap<string, string>;

  constructor(allRules: readonly Rule[]) {
    const rules = new Set(allRules);
    const peers = new Map<string, BlockPeer | PodPeer>();
    const naming = new Map<string, Rule[]>();
    for (const rule of rules)
      for (const peer of rule.peers ?? []) {
        peers.set(peer.text, peer);
        getOrCreate(naming, peer.text, () => []).push(rule);
      }
    this.#naming = naming;
    const blocks = [...peers.values()].filter((peer) => peer.kind === "block");
    this.blocks = new Map(blocks.map((peer) => [peer, naming.get(peer.text) ?? []]));
    this.#pods = new PodPeers([...peers.values()].filter((peer) => peer.kind === "pods"));
    const ports = [...rules].flatMap(({ ports = [] }) => ports.map(({ port }) => port));
    this.portNames = new Set(ports.filter((port) => typeof port === "string"));
    this.#numbers = new Map([...naming.keys()].map((text, number) => [text, number]));
    this.#representatives = representativesOf([...naming].sort(([a], [b]) => (a < b ? -1 : 1)));
    this.#names = new Map([...new Set(this.#representatives.values())].map((text) => [text, nameOf("peer", text)]));
  }

  matching(pod: Pod, namespaces: Namespaces): readonly PodPeer[] {
    return this.#pods.matching(pod, namespaces);
  }

  numberOf(text: string): number | undefined {
    return this.#numbers.get(text);
  }

  /** The representatives that identify a pod which `peers` match. The one in the most rules comes first. */
  knownBy(peers: readonly PodPeer[]): readonly string[] {
    const found = new Set(peers.flatMap(({ text }) => this.#representatives.get(text) ?? []));
    const rulesOf = (text: string) => this.#naming.get(text) ?? [];
    const byRules = [...found].sort((a, b) => rulesOf(b).length - rulesOf(a).length || (a < b ? -1 : 1));
    const named = new Set<Rule>();
    // Keep only those that add a rule, so that labels which change no verdict do not split a class.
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

  /** The pod peers whose rules changed. A pod that matches none of them keeps its key. */
  changedSince(before: PeerIndex): PodPeers {
    const isAsBefore = ({ text }: PodPeer) =>
      before.#representatives.get(text) === this.#representatives.get(text) &&
      areSameItems(before.#naming.get(text) ?? [], this.#naming.get(text) ?? []);
    const all = new Map([...before.#pods.all, ...this.#pods.all].map((peer) => [peer.text, peer]));
    return new PodPeers([...all.values()].filter((peer) => !isAsBefore(peer)));
  }
}

/** Few peers are about a pod's namespace. */
export class PodPeers {
  readonly all: readonly PodPeer[];
  /** Keyed by the namespace that they select; undefined for those that select namespaces by labels. */
  readonly #of: ReadonlyMap<string | undefined, readonly PodPeer[]>;
  /** By namespace. */
  readonly #about = new Map<string, readonly PodPeer[]>();
  readonly #aboutOtherDomains: readonly PodPeer[];

  constructor(all: readonly PodPeer[]) {
    this.all = all;
    this.#aboutOtherDomains = all.filter(({ otherDomains }) => otherDomains !== "none");
    this.#of = Map.groupBy(all, ({ namespaces }) => (typeof namespaces === "string" ? namespaces : undefined));
  }

  /** `namespaces`: the same in all calls. */
  matching(pod: Pod, namespaces: Namespaces): readonly PodPeer[] {
    if (pod.otherDomain !== undefined)
      return this.#aboutOtherDomains.filter((peer) => selectsPod(peer, pod, namespaces));
    return this.#aboutOf(pod, namespaces).filter(({ pods }) => selects(pods, pod.labels));
  }

  #aboutOf({ namespace }: Pod, namespaces: Namespaces): readonly PodPeer[] {
    return getOrCreate(this.#about, namespace, () => {
      const labels = namespaces.get(namespace);
      const selecting = (this.#of.get(undefined) ?? []).filter(
        (peer) => typeof peer.namespaces !== "string" && labels !== undefined && selects(peer.namespaces, labels),
      );
      return [...(this.#of.get(namespace) ?? []), ...selecting];
    });
  }
}

/** Maps each item to the first one with the same rules. */
export function representativesOf<T>(
  items: readonly (readonly [item: T, rules: readonly Rule[]])[],
): ReadonlyMap<T, T> {
  const firsts = new Map<string, T>();
  return new Map(
    items.map(([item, rules]) => {
      const key = JSON.stringify(rules.map(({ id, isForStrangers }) => `${id} ${isForStrangers}`).sort());
      return [item, getOrCreate(firsts, key, () => item)];
    }),
  );
}
