/**
 * Classes of peers for one direction. Peers that the same rules match, and that have the same named ports, form a class: every subject
 * of this host treats them alike. In nftables a class leads to its subjects, and each subject to the ports.
 */

import type { NamedPort } from "../../../api/policy-types.ts";
import { type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { getOrCreate } from "../../../base/maps.ts";
import { counterNamed, decide, goto, match, set } from "../../../host/nftables/rules.ts";
import { addressType } from "../../../host/nftables/types.ts";
import { addressOf, version } from "../objects/ip.ts";
import type { Direction, Rule } from "../objects/policy.ts";
import { domainNameRules } from "./domain-names.ts";
import { unmatched } from "./frame.ts";
import { nameOf } from "./names.ts";
import { portRules } from "./ports.ts";
import type { RuleGroup, Table } from "./rule-set.ts";
import type { SubjectGroup, SubjectGroups } from "./subject-groups.ts";
import { decidingWithoutPort } from "./tiers.ts";

export interface PeerIdentity {
  /**
   * The same for peers that the same rules match, with the same ports. It does not contain the rules, so a new subject or policy
   * changes the content of a class and not its name.
   */
  readonly key: string;
  readonly isNamedBy: (rule: Rule) => boolean;
  /** An identity that matches fewer of these rules and no others; absent: the one that matches none. */
  readonly broader?: PeerIdentity | undefined;
  /** The peer's named ports. */
  readonly ports: readonly NamedPort[];
  /** Address families of the peer; absent: both. */
  readonly families?: readonly IpFamily[];
}

/** Matches only rules that allow all peers. */
export const anyone: PeerIdentity = { key: "anyone", isNamedBy: () => false, ports: [] };

export interface PeerClass {
  /** The chain that decides on a new connection with such a peer. */
  readonly verdict: string;
  /** The chains that the verdict leads to, down to the ports. */
  readonly ruleGroups: RuleGroups;
  /** Decides if the subject is not a member. Verdicts that most peers share are stored once, in the broadest class. */
  readonly broader: PeerClass | undefined;
  /** Subjects that treat this class differently from the broader one. */
  readonly members: ReadonlyMap<SubjectGroup, Member>;
  /** The port verdicts of all members. */
  readonly ports: ReadonlySet<PortVerdict>;
}

/** By name. */
export type RuleGroups = readonly (readonly [name: string, RuleGroup])[];

/** How the subjects of a group treat a class. */
interface Member {
  readonly ports: PortVerdict;
  /** The subjects' addresses, which lead there. */
  readonly elements: Readonly<Record<IpFamily, ReadonlyMap<string, string>>>;
}

/** A subject's rules for one peer, in the order in which they decide. */
interface Candidates {
  readonly matching: readonly Rule[];
  /** These, and the rules that match if the subject has got the peer's address for one of their domain names. */
  readonly possible: readonly Rule[];
}

/** The decision by port, for known subject and peer. Many classes share one. */
export interface PortVerdict {
  /** A chain. */
  readonly verdict: string;
  readonly ruleGroups: RuleGroups;
}

/** The name of the counter of new connections that a rule accepted or denied. */
export function counterOf({ id }: Rule): string {
  return nameOf("rule", id);
}

/**
 * All classes of one direction. When the rules of this host's subjects change, a new object reuses the valid classes of
 * the one `before`: how a subject treats a class depends only on the class's key and on the subject's rules.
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

  constructor(direction: Direction, subjectGroups: SubjectGroups, before?: Classes) {
    this.#direction = direction;
    this.#subjectGroups = new Set(subjectGroups.values());
    const past = before === undefined ? new Set<SubjectGroup>() : before.#subjectGroups;
    this.#come = [...this.#subjectGroups.difference(past)];
    this.#gone = [...past.difference(this.#subjectGroups)];
    this.#before = before === undefined ? new Map() : before.#known;
  }

  of(peer: PeerIdentity): PeerClass {
    return getOrCreate(this.#known, peer.key, () => this.#make(peer));
  }

  #make(peer: PeerIdentity): PeerClass {
    const { key, isNamedBy, ports: named, families: spoken = ipFamilies } = peer;
    const broader = peer === anyone ? undefined : this.of(peer.broader ?? anyone);
    const before = this.#before.get(key);
    const come = (before === undefined ? [...this.#subjectGroups] : this.#come).flatMap((group) => {
      const matching = group.rules.filter((rule) => rule.peers === undefined || isNamedBy(rule));
      const possible = withDomainNames(matching, group);
      if (possible.length === 0) return [];
      const ports = this.#ports({ matching, possible }, this.#direction === "ingress" ? group.named : named);
      return ports.verdict === portsOf(broader, group)?.verdict ? [] : [[group, this.#memberOf(group, ports)] as const];
    });
    const gone = this.#gone.filter((group) => before?.members.has(group));
    // The common case.
    if (before !== undefined && come.length + gone.length === 0 && before.broader?.verdict === broader?.verdict)
      return before.broader === broader ? before : { ...before, broader };
    const members = new Map(before?.members);
    for (const group of gone) members.delete(group);
    for (const [group, member] of come) members.set(group, member);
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
    const tables: (readonly [string, Table])[] = [];
    const name = nameOf(direction, key);
    const rules = spoken.flatMap((family) => {
      const elements = [...members.values()].map((member) => member.elements[family]);
      if (elements.every(({ size }) => size === 0)) return [];
      const table = `${name}_${version[family]}`;
      tables.push([table, { key: addressType[family], data: "verdict", elements }]);
      return [[decide(addressOf(direction === "ingress" ? "server" : "client", family), set(table))]];
    });
    if (rules.length === 0) return { verdict: otherwise, ruleGroups: [] };
    const chains = [[name, [...rules, [goto(otherwise)]]]] as const;
    return { verdict: name, ruleGroups: [[name, { tables, chains }]] };
  }

  /** Most classes are the same to a subject. */
  #memberOf(group: SubjectGroup, ports: PortVerdict): Member {
    const known = getOrCreate(this.#members, ports, () => new Map<SubjectGroup, Member>());
    return getOrCreate(known, group, () => ({ ports, elements: elementsOf(group, ports.verdict) }));
  }

  #ports(rules: Candidates, named: readonly NamedPort[]): PortVerdict {
    const key = JSON.stringify([rules.matching.map(({ id }) => id), named, rules.possible.map(({ id }) => id)]);
    return getOrCreate(this.#ofPorts, key, () => this.#makePorts(rules, named));
  }

  #makePorts({ matching, possible }: Candidates, named: readonly NamedPort[]): PortVerdict {
    const counting = new Map<string, RuleGroup>();
    const chainOf = (rule: Rule | undefined) => {
      if (rule === undefined) return unmatched[this.#direction];
      const counter = counterOf(rule);
      // Count only new connections: after a change of policies, a packet of each older connection passes here too.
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
          possible.filter((other) => other === rule || certain.has(other)),
          chainOf(rule),
        ),
      );
    const rules = [...byName, ...portRules(matching, named, chainOf)];
    const otherwise = chainOf(decidingWithoutPort(matching));
    if (rules.length === 0) return { verdict: otherwise, ruleGroups: [...counting] };
    const chain = [...rules, [goto(otherwise)]];
    const name = nameOf(`${this.#direction}_ports`, JSON.stringify(chain));
    return { verdict: name, ruleGroups: [...counting, [name, { chains: [[name, chain]] }]] };
  }
}

/** Returns `matching` itself if the group has no rule with domain names. */
function withDomainNames(matching: readonly Rule[], { rules }: SubjectGroup): readonly Rule[] {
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
