/**
 * Compiles policy rules with `domainNames`. A rule of this kind matches a connection if one of its names has resolved
 * to the server's address for that client. The match depends on both ends, so a class of peers cannot express it.
 * Instead each rule has a set of (client, server) pairs, which is checked together with the ports.
 */
import { matchesDomain } from "../../../base/domain-pattern.ts";
import { familyOf, type IpFamily, ipFamilies } from "../../../base/ip.ts";
import { goto, match, set } from "../../../host/nftables/rules.ts";
import { addressType } from "../../../host/nftables/types.ts";
import type { Cluster, NamedAddress } from "../objects/cluster.ts";
import { addressOf, setSuffixes } from "../objects/ip.ts";
import { type PolicyRule, protocols } from "../objects/policy.ts";
import { generatedName } from "./names.ts";
import { decidedPorts } from "./ports.ts";
import type { Chain, PolicySet, RuleGroup } from "./rule-set.ts";
import type { PolicySubject } from "./subjects.ts";
import { decidingWithoutPort } from "./tiers.ts";

const setOf = ({ id }: PolicyRule, family: IpFamily) => generatedName(`resolved${setSuffixes[family]}`, id);

/** Whether the rule permits the address. A wildcard permits no container, because any member can register names. */
export function permitsByName({ domainNames = [] }: PolicyRule, { name, isInMesh }: NamedAddress): boolean {
  return domainNames.some((pattern) => (isInMesh ? pattern === name : matchesDomain(pattern, name)));
}

/**
 * Builds the nftables rules for one policy rule with `domainNames`. They go to the chain `accepted` if one of the names
 * has resolved to the server's address, and `rule` is the deciding rule for the port. Other rules with `domainNames`
 * can be ignored: they all accept, so their order does not change the verdict.
 * @param matching `rule` itself, and the rules that match the peer regardless of DNS
 */
export function domainNameRules(rule: PolicyRule, matching: readonly PolicyRule[], accepted: string): Chain {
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

/**
 * Caches the sets' elements by a client's list of resolved addresses, then by rule and client. A list is replaced only
 * when its client receives a DNS response, so the elements of all other clients are reused.
 */
const parts = new WeakMap<readonly NamedAddress[], WeakMap<PolicyRule, Map<string, ReadonlyMap<string, string>>>>();

function pairsOf(rule: PolicyRule, client: string, resolved: readonly NamedAddress[]): ReadonlyMap<string, string> {
  const ofRule = parts.getOrInsertComputed(resolved, () => new WeakMap()).getOrInsertComputed(rule, () => new Map());
  return ofRule.getOrInsertComputed(client, () => {
    const servers = resolved.filter(
      (named) => familyOf(named.address) === familyOf(client) && permitsByName(rule, named),
    );
    return new Map(servers.map(({ address }) => [`${client} ${address}`, ""]));
  });
}

/**
 * Builds the sets of (client, server) pairs for all rules with `domainNames`. Returns undefined if there is no such
 * rule.
 */
export function resolvedSets(subjects: readonly PolicySubject[], resolved: Cluster["resolved"]): RuleGroup | undefined {
  const clients = new Map<PolicyRule, Set<string>>();
  for (const { pod, rules } of subjects)
    for (const rule of rules.filter(({ domainNames }) => domainNames !== undefined))
      for (const { text } of pod.addresses) clients.getOrInsertComputed(rule, () => new Set()).add(text);
  const tables = [...clients].flatMap(([rule, addresses]) =>
    ipFamilies.map((family): readonly [string, PolicySet] => {
      const elements = [...addresses].flatMap((client) => {
        const got = familyOf(client) === family ? resolved?.get(client) : undefined;
        return got === undefined ? [] : pairsOf(rule, client, got);
      });
      return [setOf(rule, family), { key: [addressType[family], addressType[family]], elements }];
    }),
  );
  return tables.length === 0 ? undefined : { tables };
}
