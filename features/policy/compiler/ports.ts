/**
 * Compiles the ports of the rules that match a pod and its peer to disjoint intervals. Each interval leads to the chain
 * of the rule that decides on it, so tiers and priorities add no work per packet.
 */
import type { NamedPort, Protocol } from "../../../api/policy-types.ts";
import { goto, match, verdictMap } from "../../../host/nftables/rules.ts";
import { type PolicyPort, type PolicyRule, portMax, protocols } from "../objects/policy.ts";
import type { Chain } from "./rule-set.ts";
import { byTier, decidingWithoutPort } from "./tiers.ts";
import { stepsOf, type Work } from "./work.ts";

interface Span<Of = PolicyRule> {
  readonly first: number;
  readonly last: number;
  readonly rule: Of;
}

const everyPort = { first: 0, last: portMax };

/**
 * Builds the nftables rules that decide by port. They cover only the exceptions: the ports on which another rule
 * decides than the one that `decidingWithoutPort` returns.
 * @param named the server's named ports
 * @param chainOf returns the chain of a policy rule. Given undefined, it returns the chain for undecided connections
 */
export function portRules(
  matching: readonly PolicyRule[],
  named: readonly NamedPort[],
  chainOf: (rule: PolicyRule | undefined) => string,
  work: Work,
): Chain {
  for (const { ports = [] } of matching)
    for (const port of ports) work.spend(named.length + stepsOf.element * numbersOf(port, named).length);
  const otherwise = decidingWithoutPort(matching);
  return protocols.flatMap((protocol) => {
    // A Pass rule can leave some ports undecided, although a later rule of its tier accepts all ports.
    const all = withoutOverlaps([...decidedPorts(matching, protocol, named), { ...everyPort, rule: undefined }]);
    const spans = all.filter(({ rule }) => rule !== otherwise);
    if (spans.length === 0) return [];
    const elements = spans.map(({ first, last, rule }) => ({
      key: first === last ? first : { from: first, to: last },
      data: goto(chainOf(rule)),
    }));
    // Use the server's port from connection tracking, which is the port after NAT and is the same in both directions.
    return [[match("meta l4proto", "==", protocol.toLowerCase()), verdictMap("ct reply proto-src", elements)]];
  });
}

/** The ports of a protocol that these rules accept or deny, in order, each with the rule that decides. */
export function decidedPorts(
  matching: readonly PolicyRule[],
  protocol: Protocol,
  named: readonly NamedPort[],
): readonly Span[] {
  const decidedIn = (tier: readonly PolicyRule[]) =>
    withoutOverlaps(tier.flatMap((rule) => spansOf(rule, protocol, named))).filter(
      ({ rule }) => rule.action !== "Pass",
    );
  return withoutOverlaps(byTier(matching).flatMap(decidedIn));
}

/**
 * Resolves a rule's port to port ranges. A port name is looked up in `named`, and gives no range if the pod lacks it.
 */
function numbersOf({ protocol, port }: PolicyPort, named: readonly NamedPort[]): readonly Omit<Span, "rule">[] {
  if (typeof port !== "string") return [port];
  return named
    .filter((namedPort) => namedPort.name === port && namedPort.protocol === protocol)
    .map((namedPort) => ({ first: namedPort.port, last: namedPort.port }));
}

/** The ports of a protocol that a rule matches. */
export function spansOf(rule: PolicyRule, protocol: Protocol, named: readonly NamedPort[]): readonly Span[] {
  if (rule.ports === undefined) return [{ ...everyPort, rule }];
  const ports = rule.ports.filter((port) => port.protocol === protocol);
  return ports.flatMap((port) => numbersOf(port, named)).map((numbers) => ({ ...numbers, rule }));
}

/** Cuts port ranges into sorted, disjoint ranges. Where ranges overlap, the one that comes first in the list wins. */
function withoutOverlaps<Of>(spans: readonly Span<Of>[]): readonly Span<Of>[] {
  const edges = [...new Set(spans.flatMap(({ first, last }) => [first, last + 1]))].sort((a, b) => a - b);
  const places = new Map(edges.map((edge, at) => [edge, at]));
  const owners = new Map<number, Span<Of>>();
  /**
   * For each edge, a pointer towards the next interval that no rule has taken (union-find), to skip taken intervals
   * quickly.
   */
  const next = edges.map((_, at) => at);
  const freeFrom = (start: number) => {
    let at = start;
    while (next[at] !== at) {
      const skipped = next[next[at] as number] as number;
      next[at] = skipped;
      at = skipped;
    }
    return at;
  };
  for (const span of spans)
    for (let at = freeFrom(places.get(span.first) as number); (edges[at] as number) <= span.last; at = freeFrom(at)) {
      owners.set(at, span);
      next[at] = at + 1;
    }
  const cut: Span<Of>[] = [];
  for (const [at, first] of edges.entries()) {
    const owner = owners.get(at);
    const end = edges[at + 1];
    if (owner === undefined || end === undefined) continue;
    const { rule } = owner;
    const before = cut.at(-1);
    if (before?.last === first - 1 && before.rule === rule) cut[cut.length - 1] = { ...before, last: end - 1 };
    else cut.push({ first, last: end - 1, rule });
  }
  return cut;
}
