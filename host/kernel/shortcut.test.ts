/** A shortcut changes no packet's fate. The trials of each feature check the same on a real kernel. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  accept,
  addToMark,
  counterNamed,
  drop,
  goto,
  jump,
  match,
  type Rule,
  type Statement,
  set,
  update,
} from "../nftables/rules.ts";
import { effectsOf, matches, packets, passes } from "../testing/rule-model.ts";
import { shortcutFor } from "./shortcut.ts";

type Chains = Readonly<Record<string, readonly Rule[]>>;

const leave: Statement = { verdict: "return" };
const refuse = drop("local_only");
const entries = ["first", "second"];
const fromMesh = match("iifname", "==", "weave");

function shortcutIn(chains: Chains, packet = [fromMesh]): Rule | undefined {
  return shortcutFor(packet, entries, {
    rulesOf: (name) => chains[name] ?? [],
    countsLookups: (name) => name.startsWith("counting"),
  });
}

function chainOf(name: string, ...targets: readonly string[]): fc.Arbitrary<readonly Rule[]> {
  const actions = [leave, refuse, counterNamed(name), ...targets.flatMap((target) => [jump(target), goto(target)])];
  const rule = fc.tuple(fc.array(matches, { maxLength: 2 }), fc.constantFrom(...actions));
  return fc.array(
    rule.map(([tests, action]): Rule => [...tests, action]),
    { maxLength: 3 },
  );
}

test("a packet that takes a shortcut would pass the sections, and is counted as there", async () => {
  const tables = fc.record({
    first: chainOf("first", "inner", "last"),
    second: chainOf("second", "inner", "last"),
    inner: chainOf("inner", "last"),
    last: chainOf("last"),
  });
  const taken = { accepted: 0, counted: 0 };
  await fc.assert(
    fc.property(tables, fc.array(matches, { maxLength: 3 }), (chains, description) => {
      const shortcut = shortcutIn(chains, description);
      for (const packet of packets) {
        if (!shortcut?.every((statement) => !("match" in statement) || passes(packet, statement))) continue;
        const actual = effectsOf([shortcut], packet, chains).filter((effect) => effect !== accept);
        const expected = effectsOf(
          entries.map((entry) => [jump(entry)]),
          packet,
          chains,
        );
        taken[actual.length === 0 ? "accepted" : "counted"]++;
        if (actual.length !== expected.length || actual.some((effect, at) => effect !== expected[at])) return false;
      }
      return true;
    }),
    { numRuns: 10_000 },
  );
  expect(Math.min(taken.accepted, taken.counted)).toBeGreaterThan(1_000);
});

test("a shortcut has only the matches that its description does not decide", () => {
  const isKnown = match("ip saddr", "==", set("known"));
  const first = [[match("iifname", "==", "weave-*"), refuse], [match("th dport", "==", 53), refuse], [goto("count")]];
  const second = [[match("iifname", "==", "weave*"), isKnown, leave], [refuse]];
  expect(shortcutIn({ first, second, count: [[counterNamed("seen")]] })).toEqual([
    fromMesh,
    match("th dport", "!=", 53),
    isKnown,
    goto("count"),
  ]);
});

test("there is none if a section changes the packet, or a set that a later one reads", () => {
  expect(shortcutIn({ first: [[goto("mark")]], mark: [[addToMark(1)]] })).toBeUndefined();
  const second = [[match("ip saddr", "==", set("seen")), refuse]];
  expect(shortcutIn({ first: [[goto("note")]], note: [[update("seen", "ip saddr")]], second })).toBeUndefined();
});

test("a look-up that counts is kept and comes last, so that each packet counts once", () => {
  const isPeer = match("ip saddr", "==", set("counting"));
  const first = [[isPeer, leave]];
  const second = [[match("th dport", "==", 53), refuse]];
  expect(shortcutIn({ first, second })).toEqual([fromMesh, match("th dport", "!=", 53), isPeer, accept]);
  expect(shortcutIn({ first, second: [[match("ip daddr", "==", set("counting2")), leave]] })).toBeUndefined();
});

test("published ports do not lengthen the shortcut of another port, and none is too long for the kernel", () => {
  const first = Array.from({ length: 200 }, (_, port) => [match("th dport", "==", { from: port, to: port }), refuse]);
  const toPort = (port: number) => [match("th dport", "==", port)];
  expect(shortcutIn({ first }, toPort(200))).toEqual([...toPort(200), accept]);
  for (const packet of [toPort(0), toPort(199), [fromMesh]]) expect(shortcutIn({ first }, packet)).toBeUndefined();
});
