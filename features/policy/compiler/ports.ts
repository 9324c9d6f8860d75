/**
 * Compiles the ports of the rules that match a subject and a peer to disjoint intervals. Each leads to the chain of the
 * rule that decides it, so tiers and priorities cost a packet nothing.
 */
import type { NamedPort, Protocol } from "../../../api/policy-types.ts";
import { decide, goto, match } from "../../../host/nftables/rules.ts";
import { type Port, portMax, protocols, type Rule } from "../objects/policy.ts";
import type { Chain } from "./rule-set.ts";
import { byTier, decidingWithoutPort } from "./tiers.ts";

interface Span<Of = Rule> {
  readonly first: number;
  readonly last: number;
  readonly rule: Of;
}

const everyPort = { first: 0, last: portMax };

/**
 * Rules for a chain, for the ports on which another rule decides than `decidingWithoutPort`. `named`: ports of the server;
 * `chainOf`: the chain of a rule, or of connections on which no rule decides.
 */
export function portRules(
  matching: readonly Rule[],
  named: readonly NamedPort[],
  chainOf: (rule: Rule | undefined) => string,
): Chain {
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
    // The server's port as connection tracking has it: the same in both directions, behind every translation.
    return [[match("meta l4proto", "==", protocol.toLowerCase()), decide("ct reply proto-src", elements)]];
  });
}

/** The ports of a protocol that these rules accept or deny, in order, each with the rule that decides. */
export function decidedPorts(
  matching: readonly Rule[],
  protocol: Protocol,
  named: readonly NamedPort[],
): readonly Span[] {
  const decidedIn = (tier: readonly Rule[]) =>
    withoutOverlaps(tier.flatMap((rule) => spansOf(rule, protocol, named))).filter(
      ({ rule }) => rule.action !== "Pass",
    );
  return withoutOverlaps(byTier(matching).flatMap(decidedIn));
}

/** The numbers that `port` means for a pod with these named ports; none if it does not have the name. */
function numbersOf({ protocol, port }: Port, named: readonly NamedPort[]): readonly Omit<Span, "rule">[] {
  if (typeof port !== "string") return [port];
  return named
    .filter((one) => one.name === port && one.protocol === protocol)
    .map((one) => ({ first: one.port, last: one.port }));
}

/** The ports of a protocol that a rule matches. */
export function spansOf(rule: Rule, protocol: Protocol, named: readonly NamedPort[]): readonly Span[] {
  if (rule.ports === undefined) return [{ ...everyPort, rule }];
  const ports = rule.ports.filter((port) => port.protocol === protocol);
  return ports.flatMap((port) => numbersOf(port, named)).map((numbers) => ({ ...numbers, rule }));
}

/** Where spans overlap the first counts. */
function withoutOverlaps<Of>(spans: readonly Span<Of>[]): readonly Span<Of>[] {
  const edges = [...new Set(spans.flatMap(({ first, last }) => [first, last + 1]))].sort((a, b) => a - b);
  const places = new Map(edges.map((edge, at) => [edge, at]));
  const owners = new Map<number, Span<Of>>();
  /** For each edge, a pointer towards the next interval that no rule has taken, so that taken ones are skipped quickly. */
  const next = edges.map((_, at) => at);
  const freeFrom = (start: number) => {
    let at = start;
    while (next[at] !== at) at = next[at] = next[next[at] as number] as number;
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
