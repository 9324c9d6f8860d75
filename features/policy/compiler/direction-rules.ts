/**
 * The nftables rules of one direction, egress or ingress, that map a peer's address to the peer's class. Policies,
 * namespaces and this host's pods are compiled once. After that, adding or removing a pod on another host costs only
 * one look-up.
 */

import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { areSameItems } from "../../../base/lists.ts";
import { goto, set, verdictMap } from "../../../host/nftables/rules.ts";
import { addressType } from "../../../host/nftables/types.ts";
import type { Cluster } from "../objects/cluster.ts";
import { addressOf, blockKey, setSuffixes } from "../objects/ip.ts";
import type { Pod } from "../objects/pod.ts";
import type { PodGroup, VerdictMapPart } from "../objects/pod-group.ts";
import type { PodGroups } from "../objects/pod-groups.ts";
import type { Direction, PolicyRule } from "../objects/policy.ts";
import { areTogether, type BlockInterval, intervalAt, splitIntoIntervals } from "./blocks.ts";
import { anyone, Classes, type PeerClass, type PeerIdentity, type PortVerdict, type RuleGroups } from "./classes.ts";
import { generatedName } from "./names.ts";
import { PeerIdentities } from "./peer-identities.ts";
import { type PeerIndex, representativesOf } from "./peers.ts";
import type { Chain, PolicySet, RuleGroup } from "./rule-set.ts";
import { type SubjectGroups, subjectGroupsOf } from "./subject-groups.ts";
import { areSame, type PolicySubject } from "./subjects.ts";
import { stepsOf, type Work } from "./work.ts";

/** The interval of IP blocks that contains an address, or undefined if no IP block contains the address. */
type Place = BlockInterval | undefined;

/** The result of classifying one group of pods as peers: the chains to which their addresses lead. */
interface ClassifiedGroup {
  readonly group: PodGroup;
  readonly shared: PodGroups["shared"];
  /** The identity of the pods as peers. Undefined if no rule matches them. */
  readonly peer: PeerIdentity | undefined;
  readonly by: Readonly<Record<IpFamily, ClassifiedAddresses>>;
}

interface ClassifiedAddresses {
  /** The intervals of IP blocks in which the group's addresses lie. Nearly always the list has one item. */
  readonly places: readonly Place[];
  /**
   * The chain to which `part` maps all addresses. Undefined if the addresses have different chains, or `part` is
   * undefined.
   */
  readonly verdict: string | undefined;
  /**
   * The group's elements in the verdict map of pods. Undefined if none are needed, because the map of IP blocks or the
   * default leads these addresses to the right chain already.
   */
  readonly part: VerdictMapPart | undefined;
}

const unclassified: ClassifiedAddresses = { places: [], verdict: undefined, part: undefined };

export class DirectionRules {
  readonly #direction: Direction;
  readonly #subjects: readonly PolicySubject[];
  readonly #namespaces: Cluster["namespaces"];
  readonly #subjectGroups: SubjectGroups;
  readonly #identities: PeerIdentities;
  readonly #classes: Classes;
  readonly #intervals: Readonly<Record<IpFamily, readonly BlockInterval[]>>;
  readonly #areIntervalsAsBefore: boolean;
  readonly #anyone: PeerClass;
  /** For each interval of IP blocks, the identity and the class of its addresses that do not belong to a pod. */
  readonly #placed = new Map<Place, { readonly peer: PeerIdentity; readonly of: PeerClass }>();
  readonly #blocks: readonly (readonly [string, PolicySet])[];
  /**
   * The chain that finds a peer's class. It looks up the address among the pods first, and then among the IP blocks.
   */
  readonly #lookUps: Chain;
  /**
   * Caches the class for each combination of a pod's identity and the interval of IP blocks that contains its address.
   */
  readonly #of = new Map<PeerIdentity, Map<Place, PeerClass>>();
  /**
   * The classification of each pod group from the last `compile`, in the groups' order. At first it is the list of the
   * object that this one replaces.
   */
  readonly #classified: ClassifiedGroup[];
  #isNew = true;
  /**
   * The classes that are in use, and their nftables rules. Adding or removing a pod of an existing class changes
   * neither.
   */
  #used: { readonly classes: ReadonlySet<PeerClass>; readonly ruleGroups: RuleGroups } = {
    classes: new Set(),
    ruleGroups: [],
  };

  /** @param before the object that this one replaces. Its state is taken over, so do not use it afterwards */
  constructor(
    direction: Direction,
    subjects: readonly PolicySubject[],
    namespaces: Cluster["namespaces"],
    work: Work,
    before?: DirectionRules,
  ) {
    this.#direction = direction;
    this.#subjects = subjects;
    this.#namespaces = namespaces;
    this.#classified = before === undefined || before.#isNew ? [] : before.#classified;
    const groupsBefore = before === undefined ? undefined : before.#subjectGroups;
    const identitiesBefore = before === undefined ? undefined : before.#identities;
    const classesBefore = before === undefined ? undefined : before.#classes;
    this.#subjectGroups = subjectGroupsOf(direction, subjects, work, groupsBefore);
    const rules = [...this.#subjectGroups.values()].flatMap((group) => group.rules);
    this.#identities = new PeerIdentities(direction, rules, namespaces, work, identitiesBefore);
    this.#classes = new Classes(direction, this.#subjectGroups, work, classesBefore);
    this.#anyone = this.#classes.of(anyone);
    const { blocks } = this.#identities;
    this.#areIntervalsAsBefore = before !== undefined && areSameBlocks(before.#identities.blocks, blocks);
    this.#intervals =
      before !== undefined && this.#areIntervalsAsBefore
        ? before.#intervals
        : { IPv4: splitIntoIntervals(blocks, "IPv4", work), IPv6: splitIntoIntervals(blocks, "IPv6", work) };
    for (const family of ipFamilies)
      for (const [interval, { first }] of representativesOf(
        this.#intervals[family].map((span) => [span, span.rules]),
      )) {
        const those = new Set(interval.rules);
        const isNamedBy = (rule: PolicyRule) => those.has(rule);
        const peer = { key: `${family} ${first}`, isNamedBy, ports: [], families: [family] };
        if (this.#classes.isNew(peer)) work.spend(stepsOf.blockClass);
        this.#placed.set(interval, { peer, of: this.#classes.of(peer) });
      }
    const tables = { IPv4: this.#blocksOf("IPv4"), IPv6: this.#blocksOf("IPv6") };
    this.#blocks = [...tables.IPv4, ...tables.IPv6];
    this.#lookUps = [
      ...ipFamilies.flatMap((family) =>
        [`${direction}_pods${setSuffixes[family]}`, ...tables[family].map(([name]) => name)].map((name) => [
          verdictMap(addressOf(direction === "ingress" ? "client" : "server", family), set(name)),
        ]),
      ),
      [goto(this.#anyone.verdict)],
    ];
  }

  isFor(subjects: readonly PolicySubject[], namespaces: Cluster["namespaces"]): boolean {
    return namespaces === this.#namespaces && areSame(subjects, this.#subjects);
  }

  /** Adds this direction's nftables rules for the cluster's current pods to the map `to`. */
  compile({ podGroups, pods }: Cluster, to: Map<string, RuleGroup>): void {
    const used = new Set<PeerClass>();
    const use = (peerClass: PeerClass | undefined) => {
      if (peerClass === undefined || used.has(peerClass)) return;
      used.add(peerClass);
      use(peerClass.broader);
    };
    use(this.#anyone);
    for (const { of } of this.#placed.values()) use(of);
    const parts: Record<IpFamily, VerdictMapPart[]> = { IPv4: [], IPv6: [] };
    this.#classifyAll(podGroups);
    for (const { peer, by } of this.#classified) {
      if (peer === undefined) continue;
      for (const family of ipFamilies) {
        const { places, part } = by[family];
        for (const place of places) use(this.#classOf(peer, place));
        if (part !== undefined) parts[family].push(part);
      }
    }
    if (podGroups.shared.size > 0) {
      const shared = this.#classifyShared(pods.values(), podGroups.shared, use);
      for (const family of ipFamilies) parts[family].push(shared[family]);
    }
    if (used.size !== this.#used.classes.size || !used.isSubsetOf(this.#used.classes))
      this.#used = { classes: used, ruleGroups: ruleGroupsOf(used) };
    to.set(`${this.#direction}_peers`, this.#peers(parts));
    for (const [name, ruleGroup] of this.#used.ruleGroups) to.set(name, ruleGroup);
  }

  #peers(parts: Readonly<Record<IpFamily, readonly VerdictMapPart[]>>): RuleGroup {
    const pods = ipFamilies.map((family): readonly [string, PolicySet] => [
      `${this.#direction}_pods${setSuffixes[family]}`,
      { key: addressType[family], data: "verdict", elements: parts[family] },
    ]);
    return { tables: [...pods, ...this.#blocks], chains: [[`${this.#direction}_peers`, this.#lookUps]] };
  }

  #blocksOf(family: IpFamily): readonly (readonly [string, PolicySet])[] {
    const elements = new Map(
      this.#intervals[family]
        .map((interval): [string, string] => [blockKey(interval), this.#classAt(interval).verdict])
        .filter(([, verdict]) => verdict !== this.#anyone.verdict),
    );
    if (elements.size === 0) return [];
    // The map gets a new name whenever its content changes, because nftables cannot replace single intervals where the
    // old and the new ones overlap.
    const name = generatedName(`${this.#direction}_blocks${setSuffixes[family]}`, JSON.stringify([...elements]));
    return [[name, { key: addressType[family], data: "verdict", flags: ["interval"], elements: [elements] }]];
  }

  /**
   * Updates the classification of each pod group. Nearly all results are reused, because usually only one of thousands
   * of pods has changed.
   */
  #classifyAll({ all, shared }: PodGroups): void {
    const classified = this.#classified;
    classified.length = Math.min(classified.length, all.length);
    all.forEach((group, at) => {
      const before = classified[at];
      const isSame = before?.group === group && before.shared === shared;
      if (!isSame || (this.#isNew && !this.#isStillSo(before))) classified[at] = this.#classify(group, shared);
    });
    this.#isNew = false;
  }

  /** Whether a pod group's classification under the previous rules is still correct under the new rules. */
  #isStillSo({ group, peer, by }: ClassifiedGroup): boolean {
    if (ipFamilies.every((family) => group.span(family) === null)) return true;
    if (!this.#identities.isAsBefore(group.any)) return false;
    const isStill = (family: IpFamily) => {
      const { places, verdict, part } = by[family];
      if (places.length === 0) return true;
      const hasOne = verdict !== undefined || part === undefined;
      const [place] = places;
      const isThere = this.#areIntervalsAsBefore || place === this.#placeOf(family, group);
      return hasOne && isThere && this.#verdictOf(peer, place) === verdict;
    };
    return isStill("IPv4") && isStill("IPv6");
  }

  #classify(group: PodGroup, shared: PodGroups["shared"]): ClassifiedGroup {
    // Pods without an address are no peers, and the capacity of the nodes does not bound their number.
    const hasAddress = ipFamilies.some((family) => group.span(family) !== null);
    const peer = hasAddress ? this.#identities.of(group.any) : undefined;
    const classifyIn = (family: IpFamily) =>
      peer === undefined ? unclassified : this.#classifyIn(family, peer, group, shared);
    return { group, shared, peer, by: { IPv4: classifyIn("IPv4"), IPv6: classifyIn("IPv6") } };
  }

  #classifyIn(family: IpFamily, peer: PeerIdentity, group: PodGroup, shared: PodGroups["shared"]): ClassifiedAddresses {
    const place = this.#placeOf(family, group);
    if (place === "none") return unclassified;
    if (place !== "several") {
      const verdict = this.#verdictOf(peer, place);
      const part = verdict === undefined ? undefined : group.part(this.#direction, family, verdict, shared);
      return { places: [place], verdict, part };
    }
    const located = group
      .addresses(family, shared)
      .map((ip) => ({ text: ip.text, at: intervalAt(this.#intervals[family], ip) }));
    const part = located.flatMap(({ text, at }) => {
      const verdict = this.#verdictOf(peer, at);
      return verdict === undefined ? [] : [[text, verdict] as const];
    });
    return { places: [...new Set(located.map(({ at }) => at))], verdict: undefined, part: new Map(part) };
  }

  /**
   * Returns the interval of IP blocks that contains all of the group's addresses in one family. The result is "none" if
   * the group has no address in that family, and "several" if an interval's boundary lies between its addresses.
   */
  #placeOf(family: IpFamily, group: PodGroup): Place | "none" | "several" {
    const span = group.span(family);
    if (span === null) return "none";
    const intervals = this.#intervals[family];
    return areTogether(intervals, span[0], span[1]) ? intervalAt(intervals, span[0]) : "several";
  }

  /**
   * Computes the verdicts for addresses that several pods claim. The last pod wins. Pods of other policy domains come
   * last, because the address ring proves that their hosts own these addresses.
   */
  #classifyShared(
    pods: Iterable<Pod>,
    shared: PodGroups["shared"],
    use: (peerClass: PeerClass) => void,
  ): Readonly<Record<IpFamily, VerdictMapPart>> {
    const parts = { IPv4: new Map<string, string>(), IPv6: new Map<string, string>() };
    const { own = [], foreign = [] } = Object.groupBy(pods, ({ otherDomain }) => (otherDomain ? "foreign" : "own"));
    for (const pod of [...own, ...foreign])
      for (const ip of pod.peerAddresses.filter(({ text }) => shared.has(text))) {
        const peer = this.#identities.of(pod);
        const place = intervalAt(this.#intervals[ip.family], ip);
        const verdict = this.#verdictOf(peer, place);
        if (peer !== undefined) use(this.#classOf(peer, place));
        if (verdict === undefined) parts[ip.family].delete(ip.text);
        else parts[ip.family].set(ip.text, verdict);
      }
    return parts;
  }

  /**
   * Returns the chain for a pod's address. Returns undefined if the IP blocks or the default already lead to that
   * chain.
   */
  #verdictOf(peer: PeerIdentity | undefined, place: Place): string | undefined {
    if (peer === undefined) return undefined;
    const { verdict } = this.#classOf(peer, place);
    return verdict === this.#classAt(place).verdict ? undefined : verdict;
  }

  #classAt(place: Place): PeerClass {
    return this.#placed.get(place)?.of ?? this.#anyone;
  }

  #classOf(peer: PeerIdentity, place: Place): PeerClass {
    const classes = this.#of.getOrInsertComputed(peer, () => new Map<Place, PeerClass>());
    return classes.getOrInsertComputed(place, () => this.#classes.of(this.#peerAt(place, peer)));
  }

  #peerAt(place: Place, peer: PeerIdentity): PeerIdentity {
    const there = this.#placed.get(place)?.peer;
    if (there === undefined) return peer;
    const isNamedBy = (rule: PolicyRule) => peer.isNamedBy(rule) || (!rule.isForStrangers && there.isNamedBy(rule));
    return { ...there, key: `${peer.key} ${there.key}`, isNamedBy, broader: peer, ports: peer.ports };
  }
}

function areSameBlocks(a: PeerIndex["blocks"], b: PeerIndex["blocks"]): boolean {
  return a.size === b.size && [...a].every(([peer, rules]) => areSameItems(rules, b.get(peer) ?? []));
}

/** Collects the nftables rules of these classes and of all port verdicts that they use. */
function ruleGroupsOf(classes: ReadonlySet<PeerClass>): RuleGroups {
  const ports = new Set<PortVerdict>();
  for (const peerClass of classes) for (const portVerdict of peerClass.ports) ports.add(portVerdict);
  return [...classes, ...ports].flatMap(({ ruleGroups }) => ruleGroups);
}
