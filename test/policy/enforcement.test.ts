/** The rules in a real kernel: from each cluster to the next, after a restart, and whatever others do to them. */

import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { type Elements, type RuleSet, type Whole, wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { PolicyEnforcement } from "../../features/policy/enforcement.ts";
import { policyTables, readTable } from "../../features/policy/listing.ts";
import { goto } from "../../host/nftables/rules.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { drawObjects } from "./draw.ts";
import { drawChange } from "./draw-change.ts";
import { withTiers } from "./draw-tiers.ts";
import { clusterOnHost } from "./hosts.ts";

const size = { namespaces: 3, pods: 8, policies: 5 };

test("one transaction leads from any cluster's rules to any other's, also for a router that was started anew", async () => {
  await using host = await scratchNamespace("policy");
  const compiler = new Compiler();
  let enforcement = new PolicyEnforcement(policyTables.mesh, host.path);
  for (let seed = 0; seed < 12; seed++) {
    const random = seededRandom(seed);
    let objects = drawObjects(random, size);
    for (let round = 0; round < 3; round++) {
      if (seed % 2 === 1) objects = withTiers(random, objects);
      const { rules } = compiler.compile(clusterOnHost(objects, round % 2));
      await enforcement.enforce(rules);
      expect(await holds(rules, host.path), `seed ${seed}, round ${round}`).toBe(true);
      if ((seed + round) % 2 === 0) {
        await enforcement.align();
        expect(await holds(rules, host.path), `aligned: seed ${seed}, round ${round}`).toBe(true);
      }
      objects = drawChange(random, objects);
    }
    if (seed % 3 === 2) enforcement = new PolicyEnforcement(policyTables.mesh, host.path);
  }
  await enforcement.enforce(new Map());
  expect((await host.run("nft", "list", "tables")).stdout).not.toContain("weave_policy");
});

test("after a foreign change all rules are written again", async () => {
  await using host = await scratchNamespace("policy");
  const { rules } = new Compiler().compile(clusterOnHost(drawObjects(seededRandom(3), size), 0));
  const enforcement = new PolicyEnforcement(policyTables.mesh, host.path);
  await enforcement.enforce(rules);
  const [table, element] = [...wholeOf(rules.values()).tables].flatMap(([name, { elements }]) =>
    elements.flatMap((part) => [...part.keys()]).map((key) => [name, key]),
  )[0]!;
  const listed = async () => (await host.run("nft", "list", "table", "inet", "weave_policy")).stdout;
  const harms = [
    "flush ruleset",
    "flush chain inet weave_policy forward",
    "insert rule inet weave_policy forward accept",
    "add chain inet weave_policy forward { policy drop; }",
    "add table inet weave_policy { flags dormant; }",
    "add chain inet weave_policy other { type filter hook input priority 0; policy drop; }",
    `delete table inet weave_policy; add table inet weave_policy; ${["a", "b"].map((copy) => `add set inet weave_policy ${copy}_${table} { type ether_addr; }`).join("; ")}`,
    `delete element inet weave_policy COPY_${table} { ${element!.split(" ").join(" . ")} }`,
  ];
  for (const harm of harms) {
    const { entered } = (await readTable(policyTables.mesh, host.path))!;
    expect((await host.run("nft", harm.replace("COPY", entered))).stderr).toBe("");
    await enforcement.invalidate();
    await enforcement.enforce(rules);
    expect(await holds(rules, host.path), harm).toBe(true);
    expect(await listed(), harm).toMatch(/chain forward \{\n.*policy accept;\n\s*goto [ab]_start\n\s*\}/);
    expect(await listed(), harm).not.toMatch(/dormant|chain other/);
  }
});

test("a failure changes nothing, and the next attempt begins with what the kernel has", async () => {
  await using host = await scratchNamespace("policy");
  const [first, second] = [0, 1].map(
    (at) => new Compiler().compile(clusterOnHost(drawObjects(seededRandom(at), size), at)).rules,
  );
  const enforcement = new PolicyEnforcement(policyTables.mesh, host.path);
  await enforcement.enforce(first!);
  const listed = async () => (await host.run("nft", "list", "ruleset")).stdout;
  const before = await listed();
  const wrong = new Map([...second!, ["wrong", { chains: [["wrong", [[goto("missing")]]] as const] }]]);
  await expect(enforcement.enforce(wrong)).rejects.toThrow("rules of chain a_wrong: no such file");
  expect(await listed()).toBe(before);
  await enforcement.enforce(second!);
  expect(await holds(second!, host.path)).toBe(true);
});

test("while rules cannot be read nothing is taken to be in force", async () => {
  await using host = await scratchNamespace("policy");
  const { rules } = new Compiler().compile(clusterOnHost(drawObjects(seededRandom(3), size), 0));
  const directory = mkdtempSync(`${tmpdir()}/weave-policy-`);
  const path = `${directory}/netns`;
  try {
    symlinkSync(host.path, path);
    const enforcement = new PolicyEnforcement(policyTables.mesh, path);
    await enforcement.enforce(rules);
    rmSync(path);
    await enforcement.invalidate();
    await expect(enforcement.enforce(new Map())).rejects.toThrow(path);
    await expect(enforcement.counts()).rejects.toThrow(path);
    symlinkSync(host.path, path);
    await enforcement.enforce(rules);
    expect(await holds(rules, host.path)).toBe(true);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

/** Whether packets enter a copy with these chains, sets and counters. */
async function holds(rules: RuleSet, netns: string): Promise<boolean> {
  const found = await readTable(policyTables.mesh, netns);
  if (found === null) return rules.size === 0;
  return haveSameShape(wholeOf(found.copies[found.entered].values()), wholeOf(rules.values()));
}

/** Compares only the number of a chain's rules. */
function haveSameShape(found: Whole, wanted: Whole): boolean {
  const sameNames = (a: { keys(): Iterable<string>; size: number }, b: { has(name: string): boolean; size: number }) =>
    a.size === b.size && [...a.keys()].every((name) => b.has(name));
  return (
    sameNames(wanted.counters, found.counters) &&
    sameNames(wanted.chains, found.chains) &&
    sameNames(wanted.tables, found.tables) &&
    [...wanted.chains].every(([name, rules]) => found.chains.get(name)?.length === rules.length) &&
    [...wanted.tables].every(([name, { elements }]) => {
      // A table that was read from the kernel has one part.
      const present = found.tables.get(name)?.elements[0];
      return present !== undefined && holdsJust(present, elements);
    })
  );
}

function holdsJust(present: ReadonlyMap<string, string>, due: Elements): boolean {
  for (const part of due) for (const [key, chain] of part) if (present.get(key) !== chain) return false;
  return present.size === due.reduce((sum, { size }) => sum + size, 0);
}
