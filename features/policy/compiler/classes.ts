/**
 * Groups the peers of one direction into classes. Peers that the same rules match, and that have the same named ports,
 * form a class, because every subject (a pod of this host that a policy selects) treats them alike. In nftables, a
 * class's chain looks up the subject's address, and jumps to a chain that decides by port.
 */

import type { NamedPort } from "../../../api/policy-types.ts";
import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { counterNamed, goto, match, set, verdictMap } from "../../../host/nftables/rules.ts";
import { addressType } from "../../../host/nftables/types.ts";
import { addressOf, setSuffixes } from "../objects/ip.ts";
import type { Direction, PolicyRule } from "../objects/policy.ts";
import { domainNameRules } from "./domain-names.ts";
import { unmatched } from "./frame.ts";
import { generatedName } from "./names.ts";
import { portRules } from "./ports.ts";
import type { PolicySet, RuleGroup } from "./rule-set.ts";
import type { SubjectGroup, SubjectGroups } from "./subject-groups.ts";
import { decidingWithoutPort } from "./tiers.ts";
import { stepsOf, type Work } from "./work.ts";

export interface PeerIdentity {
  /**
   * A key that is equal for peers that the same rules match and that have the same named ports. The key does not
   * contain the rules. So a new policy or a newly selected pod changes the content of a class's chain, but not its
   * name.
   */
  readonly key: string;
  readonly isNamedBy: (rule: PolicyRule) => boolean;
  /**
   * The identity to fall back on, which is matched by a subset of the rules that match this identity. If absent, the
   * fallback is the identity `anyone`.
   */
  readonly broader?: PeerIdentity | undefined;
  /** The peer's named ports. */
  readonly ports: readonly NamedPort[];
  /** The IP families of the peer's addresses. If absent, the peer may have both. */
  readonly families?: readonly IpFamily[];
}

/** The identity of a peer that no selector or IP block matches. Only rules that apply to all peers match it. */
export const anyone: PeerIdentity = { key: "anyone", isNamedBy: () => false, ports: [] };

export interface PeerClass {
  /** The name of the nftables chain that decides on a new connection with a peer of this class. */
  readonly verdict: string;
  /** The class's own chain and verdict maps, which lead to the chains that decide by port. */
  readonly ruleGroups: RuleGroups;
  /**
   * The class that decides for those selected pods of this host that are not in `members`. Through this fallback,
   * verdicts that most peers share are stored only once, in the broadest class.
   */
  readonly broader: PeerClass | undefined;
  /** The groups of this host's selected pods that treat this class of peers differently from the `broader` class. */
  readonly members: ReadonlyMap<SubjectGroup, Member>;
  /** The port verdicts of all members. */
  readonly ports: ReadonlySet<PortVerdict>;
}

/** A list of groups of nftables rules, each with its name. */
export type RuleGroups = readonly (readonly [name: string, RuleGroup])[];

/** The verdicts that one group of subjects (selected pods of this host) has for one class of peers. */
interface Member {
  readonly ports: PortVerdict;
  /** The elements for the class's verdict map: from each subject's address to the chain that decides by port. */
  readonly elements: Readonly<Record<IpFamily, ReadonlyMap<string, string>>>;
}

/** The rules of one selected pod that can apply to one peer, in the order in which they decide. */
interface Candidates {
  readonly matching: readonly PolicyRule[];
  /**
   * The `matching` rules, plus those that match only if one of their `domainNames` has resolved to the peer's address.
   */
  readonly possible: readonly PolicyRule[];
}

/** The nftables rules that decide by port, once the subject and the peer are known. Many classes share one object. */
export interface PortVerdict {
  /** The name of the nftables chain that decides. */
  readonly verdict: string;
  readonly ruleGroups: RuleGroups;
}

/** The name of the counter of new connections that a rule accepted or denied. */
export function counterOf({ id }: PolicyRule): string {
  return generatedName("rule", id);
}

/**
 * All classes of peers for one direction. When the rules of this host's selected pods change, a new object reuses the
 * still valid classes of its predecessor `before`. That is safe because a pod's verdict for a class depends only on the
 * class's key and on the pod's rules.
 */
export class Classes {
  readonly #direction: Direction;
  readonly #subjectGroups: ReadonlySet<SubjectGroup>;
  readonly #come: readonly SubjectGroup[];
  readonly #gone: readonly SubjectGroup[];
  readonly #before: ReadonlyMap<string, PeerClass>;
  readonly #known = new Map<string, PeerClass>();
  readonly #ofPorts = new Map<string, PortVerdict>();
  readonly #members = new Map<PortVerdict, Map<SubjectGroup, Member>>();
  readonly #work: Work;

  constructor(direction: Direction, subjectGroups: SubjectGroups, work: Work, before?: Classes) {
    this.#work = work;
    this.#direction = direction;
    this.#subjectGroups = new Set(subjectGroups.values());
    const past = before === undefined ? new Set<SubjectGroup>() : before.#subjectGroups;
    this.#come = [...this.#subjectGroups.difference(past)];
    this.#gone = [...past.difference(this.#subjectGroups)];
    this.#before = before === undefined ? new Map() : before.#known;
  }

  of(peer: PeerIdentity): PeerClass {
    return this.#known.getOrInsertComputed(peer.key, () => this.#make(peer));
  }

  /** Whether `of` would make a class that the kernel does not have yet. */
  isNew({ key }: PeerIdentity): boolean {
    return !this.#known.has(key) && !this.#before.has(key);
  }

  #make(peer: PeerIdentity): PeerClass {
    const { key, isNamedBy, ports: named, families: spoken = ipFamilies } = peer;
    const broader = peer === anyone ? undefined : this.of(peer.broader ?? anyone);
    const before = this.#before.get(key);
    const come = (before === undefined ? [...this.#subjectGroups] : this.#come).flatMap((group) => {
      this.#work.spend(group.rules.length);
      const matching = group.rules.filter((rule) => rule.peers === undefined || isNamedBy(rule));
      const possible = withDomainNames(matching, group);
      if (possible.length === 0) return [];
      const ports = this.#ports({ matching, possible }, this.#direction === "ingress" ? group.named : named);
      return ports.verdict === portsOf(broader, group)?.verdict ? [] : [[group, this.#memberOf(group, ports)] as const];
    });
    const gone = this.#gone.filter((group) => before?.members.has(group));
    // Usually neither the members nor the fallback have changed, so the previous class is reused.
    if (before !== undefined && come.length + gone.length === 0 && before.broader?.verdict === broader?.verdict)
      return before.broader === broader ? before : { ...before, broader };
    const members = new Map(before?.members);
    for (const group of gone) members.delete(group);
    for (const [group, member] of come) {
      this.#work.spend(stepsOf.element * group.addresses.length);
      members.set(group, member);
    }
    const ports = new Set(Array.from(members.values(), (member) => member.ports));
    const otherwise = broader?.verdict ?? unmatched[this.#direction];
    return { ...this.#leadingTo(members, key, spoken, otherwise), broader, members, ports };
  }

  #leadingTo(
    members: PeerClass["members"],
    key: string,
    spoken: readonly IpFamily[],
    otherwise: string,
  ): Pick<PeerClass, "verdict" | "ruleGroups"> {
    const direction = this.#direction;
    const tables: (readonly [string, PolicySet])[] = [];
    const name = generatedName(direction, key);
    const rules = spoken.flatMap((family) => {
      const elements = [...members.values()].map((member) => member.elements[family]);
      if (elements.every(({ size }) => size === 0)) return [];
      const table = `${name}_${setSuffixes[family]}`;
      tables.push([table, { key: addressType[family], data: "verdict", elements }]);
      return [[verdictMap(addressOf(direction === "ingress" ? "server" : "client", family), set(table))]];
    });
    if (rules.length === 0) return { verdict: otherwise, ruleGroups: [] };
    const chains = [[name, [...rules, [goto(otherwise)]]]] as const;
    return { verdict: name, ruleGroups: [[name, { tables, chains }]] };
  }

  /**
   * Returns the verdict map's elements that send a group of selected pods to the chain of `ports`. They are cached,
   * because a group has the same verdict for most classes.
   */
  #memberOf(group: SubjectGroup, ports: PortVerdict): Member {
    const known = this.#members.getOrInsertComputed(ports, () => new Map<SubjectGroup, Member>());
    return known.getOrInsertComputed(group, () => ({ ports, elements: elementsOf(group, ports.verdict) }));
  }

  #ports(rules: Candidates, named: readonly NamedPort[]): PortVerdict {
    this.#work.spend(stepsOf.listedRule * (rules.possible.length + named.length));
    const key = JSON.stringify([rules.matching.map(({ id }) => id), named, rules.possible.map(({ id }) => id)]);
    return this.#ofPorts.getOrInsertComputed(key, () => this.#makePorts(rules, named));
  }

  #makePorts({ matching, possible }: Candidates, named: readonly NamedPort[]): PortVerdict {
    const counting = new Map<string, RuleGroup>();
    const chainOf = (rule: PolicyRule | undefined) => {
      if (rule === undefined) return unmatched[this.#direction];
      const counter = counterOf(rule);
      // Count only new connections: after a change of policies, one packet of each established connection passes here
      // too.
      const count = [match("ct state", "==", "new"), counterNamed(counter)];
      const chain = rule.action === "Deny" ? [count, [goto(`denied_${this.#direction}`)]] : [count];
      counting.set(counter, { counters: [counter], chains: [[counter, chain]] });
      return counter;
    };
    const certain = new Set(matching);
    const byName = possible
      .filter((rule) => !certain.has(rule))
      .flatMap((rule) =>
        domainNameRules(
          rule,
          possible.filter((candidate) => candidate === rule || certain.has(candidate)),
          chainOf(rule),
        ),
      );
    const rules = [...byName, ...portRules(matching, named, chainOf, this.#work)];
    const otherwise = chainOf(decidingWithoutPort(matching));
    if (rules.length === 0) return { verdict: otherwise, ruleGroups: [...counting] };
    const chain = [...rules, [goto(otherwise)]];
    const name = generatedName(`${this.#direction}_ports`, JSON.stringify(chain));
    return { verdict: name, ruleGroups: [...counting, [name, { chains: [[name, chain]] }]] };
  }
}

/**
 * Adds the group's rules with `domainNames` to `matching`, in rule order. Returns `matching` itself if there are none.
 */
function withDomainNames(matching: readonly PolicyRule[], { rules }: SubjectGroup): readonly PolicyRule[] {
  if (rules.every(({ domainNames }) => domainNames === undefined)) return matching;
  const certain = new Set(matching);
  return rules.filter((rule) => rule.domainNames !== undefined || certain.has(rule));
}

function portsOf(of: PeerClass | undefined, group: SubjectGroup): PortVerdict | undefined {
  return of && (of.members.get(group)?.ports ?? portsOf(of.broader, group));
}

function elementsOf({ addresses }: SubjectGroup, verdict: string): Member["elements"] {
  const of = (family: IpFamily) =>
    new Map(addresses.filter((ip) => ip.family === family).map(({ text }) => [text, verdict]));
  return { IPv4: of("IPv4"), IPv6: of("IPv6") };
}
