/**
 * Rules with `domainNames`. Such a rule matches a connection if its client has got the server's address for one of these names. That
 * depends on both ends, so no class of peers can hold it. Each rule has a set of such pairs, which is looked up with the ports.
 */
import { matchesDomain } from "../../../base/domain-pattern.ts";
import { familyOf, type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { getOrCreate } from "../../../base/maps.ts";
import { goto, match, set } from "../../../host/nftables/rules.ts";
import { addressType } from "../../../host/nftables/types.ts";
import type { Cluster, NamedAddress } from "../objects/cluster.ts";
import { addressOf, version } from "../objects/ip.ts";
import { protocols, type Rule } from "../objects/policy.ts";
import { nameOf } from "./names.ts";
import { decidedPorts } from "./ports.ts";
import type { Chain, RuleGroup, Table } from "./rule-set.ts";
import type { Subject } from "./subjects.ts";
import { decidingWithoutPort } from "./tiers.ts";

const setOf = ({ id }: Rule, family: IpFamily) => nameOf(`resolved${version[family]}`, id);

export function hasName({ domainNames = [] }: Rule, { name }: NamedAddress): boolean {
  return domainNames.some((pattern) => matchesDomain(pattern, name));
}

/**
 * Rules for a chain, which lead to `accepted` where `rule` decides if its names match. `matching`: this rule, and those that match
 * the peer anyway. Other rules with names do not matter, because they all accept.
 */
export function domainNameRules(rule: Rule, matching: readonly Rule[], accepted: string): Chain {
  const withPorts = protocols.flatMap((protocol) => {
    const spans = decidedPorts(matching, protocol, []).filter((span) => span.rule === rule);
    const ports = spans.map(({ first, last }) => (first === last ? first : { from: first, to: last }));
    return ports.length === 0
      ? []
      : [[match("meta l4proto", "==", protocol.toLowerCase()), match("ct reply proto-src", "==", ports)]];
  });
  const names = protocols.map((protocol) => protocol.toLowerCase());
  const withoutPorts = decidingWithoutPort(matching) === rule ? [[match("meta l4proto", "!=", names)]] : [];
  return ipFamilies.flatMap((family) => {
    const isResolved = match(
      [addressOf("client", family), addressOf("server", family)],
      "==",
      set(setOf(rule, family)),
    );
    return [...withPorts, ...withoutPorts].map((service) => [isResolved, ...service, goto(accepted)]);
  });
}

/** By the addresses that a client has got, and then by rule and client. Only the client that has just got a response has a new list. */
const parts = new WeakMap<readonly NamedAddress[], WeakMap<Rule, Map<string, ReadonlyMap<string, string>>>>();

function pairsOf(rule: Rule, client: string, resolved: readonly NamedAddress[]): ReadonlyMap<string, string> {
  const ofRule = getOrCreate(
    getOrCreate(parts, resolved, () => new WeakMap()),
    rule,
    () => new Map(),
  );
  return getOrCreate(ofRule, client, () => {
    const servers = resolved.filter((named) => familyOf(named.address) === familyOf(client) && hasName(rule, named));
    return new Map(servers.map(({ address }) => [`${client} ${address}`, ""]));
  });
}

/** The sets of all rules with names. Undefined: no subject has such a rule. */
export function resolvedSets(subjects: readonly Subject[], resolved: Cluster["resolved"]): RuleGroup | undefined {
  const clients = new Map<Rule, Set<string>>();
  for (const { pod, rules } of subjects)
    for (const rule of rules.filter(({ domainNames }) => domainNames !== undefined))
      for (const { text } of pod.addresses) getOrCreate(clients, rule, () => new Set()).add(text);
  const tables = [...clients].flatMap(([rule, addresses]) =>
    ipFamilies.map((family): readonly [string, Table] => {
      const elements = [...addresses].flatMap((client) => {
        const got = familyOf(client) === family ? resolved?.get(client) : undefined;
        return got === undefined ? [] : pairsOf(rule, client, got);
      });
      return [setOf(rule, family), { key: [addressType[family], addressType[family]], elements }];
    }),
  );
  return tables.length === 0 ? undefined : { tables };
}
