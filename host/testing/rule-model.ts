/** A model of nftables with a few fields, for the properties of the rules that the router derives from other rules. */
import * as fc from "fast-check";
import { type Match, match, type Rule, type Statement } from "../nftables/rules.ts";

/** The values of the fields that a packet has. A match of a missing field fails with every operator, as in the kernel. */
type Packet = Readonly<Record<string, string | number | undefined>>;

const values = {
  iifname: ["weave", "weave-tap", "weavenet1", "eth0"],
  "th dport": [53, 6783],
  "ip saddr": ["10.0.0.1", "10.0.0.2"],
  "ip6 saddr": ["fd00::1", "fd00::2"],
} as const;

const transports = ["tcp", "udp"].flatMap((protocol) =>
  [undefined, 80, ...values["th dport"]].map((port) => ({
    "meta l4proto": protocol,
    "th dport": port,
    [`${protocol} dport`]: port,
  })),
);
const networks = [
  ...values["ip saddr"].map((source) => ({ "meta nfproto": "ipv4", "ip saddr": source })),
  ...values["ip6 saddr"].map((source) => ({ "meta nfproto": "ipv6", "ip6 saddr": source })),
];

/** Each combination of the fields' values. */
export const packets: readonly Packet[] = values.iifname.flatMap((iifname) =>
  transports.flatMap((transport) => networks.map((network) => ({ iifname, ...transport, ...network }))),
);

const equalities = [
  ...[...values.iifname, "weave*", "weave-*"].map((name) => ["iifname", name] as const),
  ...values["th dport"].map((port) => ["th dport", port] as const),
  ...values["ip saddr"].map((source) => ["ip saddr", source] as const),
  ...values["ip6 saddr"].map((source) => ["ip6 saddr", source] as const),
  ...["ipv4", "ipv6"].map((version) => ["meta nfproto", version] as const),
  ["meta l4proto", "udp"] as const,
  ["udp dport", 53] as const,
  ["tcp dport", 53] as const,
];

export const matches: fc.Arbitrary<Match> = fc.constantFrom(
  ...equalities.flatMap(([field, value]) => [match(field, "==", value), match(field, "!=", value)]),
  match("th dport", ">", 100),
);

export function passes(packet: Packet, { match: field, operator, operand }: Match): boolean {
  const value = packet[field as string];
  if (value === undefined) return false;
  if (operator === ">") return Number(value) > Number(operand);
  const isPrefix = typeof operand === "string" && operand.endsWith("*");
  const isEqual = isPrefix ? String(value).startsWith(operand.slice(0, -1)) : value === operand;
  return isEqual === (operator === "==");
}

/** The counters that a chain runs for the packet, and its final `accept` or `drop`. `chains`: those that `jump` and `goto` lead to. */
export function effectsOf(
  rules: readonly Rule[],
  packet: Packet,
  chains: Readonly<Record<string, readonly Rule[]>> = {},
): readonly Statement[] {
  const effects: Statement[] = [];
  for (const rule of rules)
    for (const statement of rule) {
      if ("match" in statement && !passes(packet, statement)) break;
      if ("match" in statement) continue;
      const { verdict, chain } = "verdict" in statement ? statement : {};
      if (verdict === "return") return effects;
      effects.push(...(chain === undefined ? [statement] : effectsOf(chains[chain] ?? [], packet, chains)));
      if (verdict === "goto" || effects.some((effect) => !("counter" in effect))) return effects;
    }
  return effects;
}
