/** An early exit lets a packet skip only rules that do nothing for it. The trials of each feature check the same on a real kernel. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { accept, counterNamed, drop, type Match, match, type Rule, type Statement } from "../nftables/rules.ts";
import { earlyExits, ignores } from "./early-exit.ts";

/** The values of the fields that a packet has. A match of a missing field fails with every operator, as in the kernel. */
type Packet = Readonly<Record<string, string | number | undefined>>;

const values = {
  iifname: ["weave", "weave-tap", "weavenet1", "eth0"],
  "th dport": [53, 6783],
  "ip saddr": ["10.0.0.1", "10.0.0.2"],
  "ip6 saddr": ["fd00::1", "fd00::2"],
} as const;

const packets: readonly Packet[] = values.iifname.flatMap((iifname) =>
  [undefined, 80, ...values["th dport"]].flatMap((port) => [
    ...values["ip saddr"].map((source) => ({ iifname, "th dport": port, "meta nfproto": "ipv4", "ip saddr": source })),
    ...values["ip6 saddr"].map((source) => ({
      iifname,
      "th dport": port,
      "meta nfproto": "ipv6",
      "ip6 saddr": source,
    })),
  ]),
);

function passes(packet: Packet, { match: field, operator, operand }: Match): boolean {
  const value = packet[field as string];
  if (value === undefined) return false;
  if (operator === ">") return Number(value) > Number(operand);
  const isPrefix = typeof operand === "string" && operand.endsWith("*");
  const isEqual = isPrefix ? String(value).startsWith(operand.slice(0, -1)) : value === operand;
  return isEqual === (operator === "==");
}

/** The statements other than matches that the chain runs for the packet, up to its first verdict. */
function effectsOf(rules: readonly Rule[], packet: Packet): readonly Statement[] {
  const effects: Statement[] = [];
  for (const rule of rules)
    for (const statement of rule) {
      if ("match" in statement && !passes(packet, statement)) break;
      if ("match" in statement) continue;
      effects.push(statement);
      if (!("counter" in statement)) return effects;
    }
  return effects;
}

const equalities = [
  ...[...values.iifname, "weave*", "weave-*"].map((name) => ["iifname", name] as const),
  ...values["th dport"].map((port) => ["th dport", port] as const),
  ...values["ip saddr"].map((source) => ["ip saddr", source] as const),
  ...values["ip6 saddr"].map((source) => ["ip6 saddr", source] as const),
  ...["ipv4", "ipv6"].map((version) => ["meta nfproto", version] as const),
];
const matches = fc.constantFrom(
  ...equalities.flatMap(([field, value]) => [match(field, "==", value), match(field, "!=", value)]),
  match("th dport", ">", 100),
);
const rules = fc
  .tuple(
    fc.array(fc.oneof({ arbitrary: matches, weight: 12 }, fc.constant(counterNamed("seen"))), { maxLength: 3 }),
    fc.constantFrom(accept, drop("local_only"), counterNamed("seen")),
  )
  .map(([conditions, last]): Rule => [...conditions, last]);

test.each(["inet", "bridge"] as const)(
  "no chain of the family %s does anything for a packet that leaves early",
  (family) => {
    let skipped = 0;
    fc.assert(
      fc.property(fc.array(fc.array(rules, { maxLength: 3 }), { maxLength: 3 }), (entries) => {
        const exits = earlyExits(family, entries);
        const leaving = packets.filter((packet) => effectsOf(exits, packet).length > 0);
        skipped += leaving.length;
        const effects = leaving.flatMap((packet) => entries.flatMap((chain) => effectsOf(chain, packet)));
        return effects.every((effect) => effect === accept);
      }),
      { numRuns: 3_000 },
    );
    expect(skipped).toBeGreaterThan(10_000);
  },
);

test("a chain that ignores the packets of an interface does nothing for any of them", () => {
  let ignoring = 0;
  fc.assert(
    fc.property(fc.array(rules, { maxLength: 3 }), fc.constantFrom(...values.iifname), (chain, name) => {
      if (!ignores(chain, [match("iifname", "==", name)])) return true;
      ignoring += chain.length;
      const effects = packets.filter(({ iifname }) => iifname === name).flatMap((packet) => effectsOf(chain, packet));
      return effects.every((effect) => effect === accept);
    }),
    { numRuns: 3_000 },
  );
  expect(ignoring).toBeGreaterThan(500);
});

test("a match that begins many rules is tested once, and a prefix stands for the names that it covers", () => {
  const fromMesh = (name: string) => [match("iifname", "==", name), match("th dport", "==", 53), drop("local_only")];
  const toPort = [match("th dport", "==", 6783), drop("stranger")];
  expect(
    earlyExits("inet", [
      [toPort, fromMesh("weave")],
      [fromMesh("weave*"), toPort],
    ]),
  ).toEqual([[match("iifname", "!=", "weave*"), match("th dport", "!=", 6783), accept]]);
});

test("many single ports need one look-up, and a range of ports keeps its test", () => {
  const toPorts = (from: number, to = from) => [match("th dport", "==", { from, to }), drop("no_gateway")];
  expect(earlyExits("inet", [[toPorts(1), toPorts(2), toPorts(3, 9), toPorts(4), toPorts(5), toPorts(6)]])).toEqual([
    [match("th dport", "!=", { from: 3, to: 9 }), match("th dport", "!=", [1, 2, 4, 5, 6]), accept],
  ]);
});
