/**
 * The rules of one direction, egress or ingress: they lead from the address of a subject's peer to the peer's class. Policies,
 * namespaces and this host's pods are compiled once; after that, each pod of another host that comes or goes is looked up once.
 */

import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { areSameItems } from "../../../base/lists.ts";
import { getOrCreate } from "../../../base/maps.ts";
import { decide, goto, set } from "../../../host/nftables/rules.ts";
import { addressType } from "../../../host/nftables/types.ts";
import type { Cluster } from "../objects/cluster.ts";
import { addressOf, blockKey, version } from "../objects/ip.ts";
import type { Pod } from "../objects/pod.ts";
import type { Part, PodGroup } from "../objects/pod-group.ts";
import type { PodGroups } from "../objects/pod-groups.ts";
import type { Direction, Rule } from "../objects/policy.ts";
import { areTogether, type Interval, intervalAt, intervalsOf } from "./blocks.ts";
import { anyone, Classes, type PeerClass, type PeerIdentity, type PortVerdict, type RuleGroups } from "./classes.ts";
import { nameOf } from "./names.ts";
import { PeerIdentities } from "./peer-identities.ts";
import { type PeerIndex, representativesOf } from "./peers.ts";
import type { Chain, RuleGroup, Table } from "./rule-set.ts";
import { type SubjectGroups, subjectGroupsOf } from "./subject-groups.ts";
import { areSame, type Subject } from "./subjects.ts";

/** The interval of IP blocks that an address is in; undefined: none. */
type Place = Interval | undefined;

/** The decision for a group of pods. */
interface Judged {
  readonly group: PodGroup;
  readonly shared: PodGroups["shared"];
  /** Undefined when no rule matches the pods. */
  readonly peer: PeerIdentity | undefined;
  readonly by: Readonly<Record<IpFamily, JudgedAddresses>>;
}

interface JudgedAddresses {
  /** Nearly always one. */
  readonly places: readonly Place[];
  /** The verdict in `part` for all addresses; undefined when they differ, or without `part`. */
  readonly verdict: string | undefined;
  /** Undefined when the rules for blocks, or the last rule, already decide the same. */
  readonly part: Part | undefined;
}

const unjudged: JudgedAddresses = { places: [], verdict: undefined, part: undefined };

export class DirectionRules {
  readonly #direction: Direction;
  readonly #subjects: readonly Subject[];
  readonly #namespaces: Cluster["namespaces"];
  readonly #subjectGroups: SubjectGroups;
  readonly #identities: PeerIdentities;
  readonly #classes: Classes;
  readonly #intervals: Readonly<Record<IpFamily, readonly Interval[]>>;
  readonly #areIntervalsAsBefore: boolean;
  readonly #anyone: PeerClass;
  /** The identity and class of an address in an interval that is not a pod's. */
  readonly #placed = new Map<Place, { readonly peer: PeerIdentity; readonly of: PeerClass }>();
  readonly #blocks: readonly (readonly [string, Table])[];
  /** Pods by their addresses, then blocks. */
  readonly #lookUps: Chain;
  /** Classes by identity and place. */
  readonly #of = new Map<PeerIdentity, Map<Place, PeerClass>>();
  /** In the order of the pod groups, from the last `compile`; at first, from the previous rules. */
  readonly #judged: Judged[];
  #isNew = true;
  /** Classes with members, and their rules. Adding or removing a pod of an existing class does not change this. */
  #used: { readonly classes: ReadonlySet<PeerClass>; readonly ruleGroups: RuleGroups } = {
    classes: new Set(),
    ruleGroups: [],
  };

  /** `before`: the rules that these replace; do not use that object afterwards. */
  constructor(
    direction: Direction,
    subjects: readonly Subject[],
    namespaces: Cluster["namespaces"],
    before?: DirectionRules,
  ) {
    this.#direction = direction;
    this.#subjects = subjects;
    this.#namespaces = namespaces;
    this.#judged = before === undefined || before.#isNew ? [] : before.#judged;
    const [groupsBefore, identitiesBefore, classesBefore] =
      before === undefined ? [] : [before.#subjectGroups, before.#identities, before.#classes];
    this.#subjectGroups = subjectGroupsOf(direction, subjects, groupsBefore);
    const rules = [...this.#subjectGroups.values()].flatMap((group) => group.rules);
    this.#identities = new PeerIdentities(direction, rules, namespaces, identitiesBefore);
    this.#classes = new Classes(direction, this.#subjectGroups, classesBefore);
    this.#anyone = this.#classes.of(anyone);
    const { blocks } = this.#identities;
    this.#areIntervalsAsBefore = before !== undefined && areSameBlocks(before.#identities.blocks, blocks);
    this.#intervals =
      before !== undefined && this.#areIntervalsAsBefore
        ? before.#intervals
        : { IPv4: intervalsOf(blocks, "IPv4"), IPv6: intervalsOf(blocks, "IPv6") };
    for (const family of ipFamilies)
      for (const [interval, { first }] of representativesOf(this.#intervals[family].map((one) => [one, one.rules]))) {
        const those = new Set(interval.rules);
        const isNamedBy = (rule: Rule) => those.has(rule);
        const peer = { key: `${family} ${first}`, isNamedBy, ports: [], families: [family] };
        this.#placed.set(interval, { peer, of: this.#classes.of(peer) });
      }
    const tables = { IPv4: this.#blocksOf("IPv4"), IPv6: this.#blocksOf("IPv6") };
    this.#blocks = [...tables.IPv4, ...tables.IPv6];
    this.#lookUps = [
      ...ipFamilies.flatMap((family) =>
        [`${direction}_pods${version[family]}`, ...tables[family].map(([name]) => name)].map((name) => [
          decide(addressOf(direction === "ingress" ? "client" : "server", family), set(name)),
        ]),
      ),
      [goto(this.#anyone.verdict)],
    ];
  }

  isFor(subjects: readonly Subject[], namespaces: Cluster["namespaces"]): boolean {
    return namespaces === this.#namespaces && areSame(subjects, this.#subjects);
  }

  /** Adds the rules, with the pods as they are now. */
  compile({ podGroups, pods }: Cluster, to: Map<string, RuleGroup>): void {
    const used = new Set<PeerClass>();
    const use = (one: PeerClass | undefined) => {
      if (one === undefined || used.has(one)) return;
      used.add(one);
      use(one.broader);
    };
    use(this.#anyone);
    for (const { of } of this.#placed.values()) use(of);
    const parts: Record<IpFamily, Part[]> = { IPv4: [], IPv6: [] };
    this.#judgeAll(podGroups);
    for (const { peer, by } of this.#judged) {
      if (peer === undefined) continue;
      for (const family of ipFamilies) {
        const { places, part } = by[family];
        for (const place of places) use(this.#classOf(peer, place));
        if (part !== undefined) parts[family].push(part);
      }
    }
    if (podGroups.shared.size > 0) {
      const shared = this.#judgeShared(pods.values(), podGroups.shared, use);
      for (const family of ipFamilies) parts[family].push(shared[family]);
    }
    if (used.size !== this.#used.classes.size || !used.isSubsetOf(this.#used.classes))
      this.#used = { classes: used, ruleGroups: ruleGroupsOf(used) };
    to.set(`${this.#direction}_peers`, this.#peers(parts));
    for (const [name, ruleGroup] of this.#used.ruleGroups) to.set(name, ruleGroup);
  }

  #peers(parts: Readonly<Record<IpFamily, readonly Part[]>>): RuleGroup {
    const pods = ipFamilies.map((family): readonly [string, Table] => [
      `${this.#direction}_pods${version[family]}`,
      { key: addressType[family], data: "verdict", elements: parts[family] },
    ]);
    return { tables: [...pods, ...this.#blocks], chains: [[`${this.#direction}_peers`, this.#lookUps]] };
  }

  #blocksOf(family: IpFamily): readonly (readonly [string, Table])[] {
    const elements = new Map(
      this.#intervals[family]
        .map((interval): [string, string] => [blockKey(interval), this.#classAt(interval).verdict])
        .filter(([, verdict]) => verdict !== this.#anyone.verdict),
    );
    if (elements.size === 0) return [];
    // Under a new name whenever it changes: intervals cannot be replaced one by one where the old and the new overlap.
    const name = nameOf(`${this.#direction}_blocks${version[family]}`, JSON.stringify([...elements]));
    return [[name, { key: addressType[family], data: "verdict", flags: ["interval"], elements: [elements] }]];
  }

  /** Nearly all decisions stay valid, because usually only one of thousands of pods changed. */
  #judgeAll({ all, shared }: PodGroups): void {
    const judged = this.#judged;
    judged.length = Math.min(judged.length, all.length);
    all.forEach((group, at) => {
      const before = judged[at];
      const isSame = before?.group === group && before.shared === shared;
      if (!isSame || (this.#isNew && !this.#isStillSo(before))) judged[at] = this.#judge(group, shared);
    });
    this.#isNew = false;
  }

  /** Whether the new rules decide the same for these pods. */
  #isStillSo({ group, peer, by }: Judged): boolean {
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

  #judge(group: PodGroup, shared: PodGroups["shared"]): Judged {
    const peer = this.#identities.of(group.any);
    const judgeIn = (family: IpFamily) => (peer === undefined ? unjudged : this.#judgeIn(family, peer, group, shared));
    return { group, shared, peer, by: { IPv4: judgeIn("IPv4"), IPv6: judgeIn("IPv6") } };
  }

  #judgeIn(family: IpFamily, peer: PeerIdentity, group: PodGroup, shared: PodGroups["shared"]): JudgedAddresses {
    const place = this.#placeOf(family, group);
    if (place === "none") return unjudged;
    if (place !== "several") {
      const verdict = this.#verdictOf(peer, place);
      const part = verdict === undefined ? undefined : group.part(this.#direction, family, verdict, shared);
      return { places: [place], verdict, part };
    }
    const each = group
      .addresses(family, shared)
      .map((ip) => ({ text: ip.text, at: intervalAt(this.#intervals[family], ip) }));
    const part = each.flatMap(({ text, at }) => {
      const verdict = this.#verdictOf(peer, at);
      return verdict === undefined ? [] : [[text, verdict] as const];
    });
    return { places: [...new Set(each.map(({ at }) => at))], verdict: undefined, part: new Map(part) };
  }

  /** The place of the group's addresses of a family, if they have one in common. */
  #placeOf(family: IpFamily, group: PodGroup): Place | "none" | "several" {
    const span = group.span(family);
    if (span === null) return "none";
    const intervals = this.#intervals[family];
    return areTogether(intervals, ...span) ? intervalAt(intervals, span[0]) : "several";
  }

  /** For addresses that several pods have, the last pod decides. Those of other policy domains come last, because the ring proves their addresses. */
  #judgeShared(
    pods: Iterable<Pod>,
    shared: PodGroups["shared"],
    use: (one: PeerClass) => void,
  ): Readonly<Record<IpFamily, Part>> {
    const parts = { IPv4: new Map<string, string>(), IPv6: new Map<string, string>() };
    const { own = [], other = [] } = Object.groupBy(pods, ({ otherDomain }) => (otherDomain ? "other" : "own"));
    for (const pod of [...own, ...other])
      for (const ip of pod.peerAddresses.filter(({ text }) => shared.has(text))) {
        const [peer, place] = [this.#identities.of(pod), intervalAt(this.#intervals[ip.family], ip)];
        const verdict = this.#verdictOf(peer, place);
        if (peer !== undefined) use(this.#classOf(peer, place));
        if (verdict === undefined) parts[ip.family].delete(ip.text);
        else parts[ip.family].set(ip.text, verdict);
      }
    return parts;
  }

  /** Undefined when the rules for blocks, or the last rule, already decide the same. */
  #verdictOf(peer: PeerIdentity | undefined, place: Place): string | undefined {
    if (peer === undefined) return undefined;
    const { verdict } = this.#classOf(peer, place);
    return verdict === this.#classAt(place).verdict ? undefined : verdict;
  }

  #classAt(place: Place): PeerClass {
    return this.#placed.get(place)?.of ?? this.#anyone;
  }

  #classOf(peer: PeerIdentity, place: Place): PeerClass {
    const classes = getOrCreate(this.#of, peer, () => new Map<Place, PeerClass>());
    return getOrCreate(classes, place, () => this.#classes.of(this.#peerAt(place, peer)));
  }

  #peerAt(place: Place, peer: PeerIdentity): PeerIdentity {
    const there = this.#placed.get(place)?.peer;
    if (there === undefined) return peer;
    const isNamedBy = (rule: Rule) => peer.isNamedBy(rule) || (!rule.isForStrangers && there.isNamedBy(rule));
    return { ...there, key: `${peer.key} ${there.key}`, isNamedBy, broader: peer, ports: peer.ports };
  }
}

function areSameBlocks(a: PeerIndex["blocks"], b: PeerIndex["blocks"]): boolean {
  return a.size === b.size && [...a].every(([peer, rules]) => areSameItems(rules, b.get(peer) ?? []));
}

/** All rules that the classes lead to. */
function ruleGroupsOf(classes: ReadonlySet<PeerClass>): RuleGroups {
  const ports = new Set<PortVerdict>();
  for (const one of classes) for (const each of one.ports) ports.add(each);
  return [...classes, ...ports].flatMap(({ ruleGroups }) => ruleGroups);
}
