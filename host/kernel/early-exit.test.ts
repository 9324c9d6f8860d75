/** An early exit lets a packet skip only rules that do nothing for it. The trials of each feature check the same on a real kernel. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { accept, counterNamed, drop, match, type Rule } from "../nftables/rules.ts";
import { effectsOf, matches, packets } from "../testing/rule-model.ts";
import { earlyExits } from "./early-exit.ts";

const rules = fc
  .tuple(
    fc.array(fc.oneof({ arbitrary: matches, weight: 12 }, fc.constant(counterNamed("seen"))), { maxLength: 3 }),
    fc.constantFrom(accept, drop("local_only"), counterNamed("seen")),
  )
  .map(([conditions, last]): Rule => [...conditions, last]);

test.each(["inet", "bridge"] as const)(
  "no chain of the family %s does anything for a packet that leaves early",
  async (family) => {
    let skipped = 0;
    await fc.assert(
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
