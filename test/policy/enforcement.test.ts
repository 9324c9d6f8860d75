/** The rules in a real kernel: from each cluster to the next, after a restart, and whatever others do to them. */
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { Enforcement } from "../../features/policy/enforcement.ts";
import { goto } from "../../host/nftables/rules.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { drawObjects } from "./draw.ts";
import { drawChange } from "./draw-change.ts";
import { withTiers } from "./draw-tiers.ts";
import { clusterOnHost } from "./hosts.ts";

const size = { namespaces: 3, pods: 8, policies: 5 };

test("one transaction leads from any cluster's rules to any other's, also for a router that was started anew", async () => {
  await using host = await scratchNamespace("policy");
  const compiler = new Compiler("keep");
  let enforcement = new Enforcement(host.path);
  for (let seed = 0; seed < 12; seed++) {
    const random = seededRandom(seed);
    let objects = drawObjects(random, size);
    for (let round = 0; round < 3; round++) {
      if (seed % 2 === 1) objects = withTiers(random, objects);
      await enforcement.enforce(compiler.compile(clusterOnHost(objects, round % 2)).rules);
      expect(await enforcement.holds(), `seed ${seed}, round ${round}`).toBe(true);
      if ((seed + round) % 2 === 0) {
        await enforcement.align();
        expect(await enforcement.holds(), `aligned: seed ${seed}, round ${round}`).toBe(true);
      }
      objects = drawChange(random, objects);
    }
    if (seed % 3 === 2) enforcement = new Enforcement(host.path);
  }
  await enforcement.enforce(new Map());
  expect((await host.run("nft", "list", "ruleset")).stdout).toBe("");
});

test("what others did to the rules is seen and mended", async () => {
  await using host = await scratchNamespace("policy");
  const { rules } = new Compiler("keep").compile(clusterOnHost(drawObjects(seededRandom(3), size), 0));
  const enforcement = new Enforcement(host.path);
  await enforcement.enforce(rules);
  const [table, element] = [...wholeOf(rules.values()).tables].flatMap(([name, { elements }]) =>
    elements.flatMap((part) => [...part.keys()]).map((key) => [name, key]),
  )[0]!;
  const harms = [
    ["flush", "ruleset"],
    ["flush", "chain", "inet", "weave_policy", "forward"],
    ["insert", "rule", "inet", "weave_policy", "forward", "accept"],
    ["delete", "element", "inet", "weave_policy", `a_${table}`, `{ ${element!.split(" ").join(" . ")} }`],
  ];
  for (const [at, harm] of harms.entries()) {
    expect((await host.run("nft", ...harm)).stderr).toBe("");
    // A quick look sees the harms that open the host.
    if (at < 3) {
      expect(await enforcement.holds("entry"), harm.join(" ")).toBe(false);
      await enforcement.enforce(rules);
      expect(await enforcement.holds("entry"), `after ${harm.join(" ")}`).toBe(true);
      await host.run("nft", ...harm);
    }
    expect(await enforcement.holds(), harm.join(" ")).toBe(false);
    await enforcement.enforce(rules);
    expect(await enforcement.holds(), `after ${harm.join(" ")}`).toBe(true);
  }
});

test("what others did while we changed something is seen all the same", async () => {
  await using host = await scratchNamespace("policy");
  const objects = drawObjects(seededRandom(3), size);
  const [rules, others] = [0, 1].map((at) => new Compiler("keep").compile(clusterOnHost(objects, at)).rules);
  const enforcement = new Enforcement(host.path);
  await enforcement.enforce(others!);
  await enforcement.enforce(rules!);
  for (const change of [() => enforcement.align(), () => enforcement.enforce(others!)]) {
    const base = (await host.run("nft", "list", "chain", "inet", "weave_policy", "forward")).stdout;
    const entered = /goto ([ab])_start/.exec(base)?.[1];
    await host.run("nft", "flush", "chain", "inet", "weave_policy", `${entered}_denied_ingress`);
    const look = enforcement.holds();
    await Promise.all([change(), look]);
    expect(await look).toBe(false);
    await enforcement.enforce(rules!);
    expect(await enforcement.holds()).toBe(true);
  }
});

test("an update under way is no harm that others did", async () => {
  await using host = await scratchNamespace("policy");
  const [first, second] = [0, 1].map(
    (at) => new Compiler("keep").compile(clusterOnHost(drawObjects(seededRandom(at), size), at)).rules,
  );
  const enforcement = new Enforcement(host.path);
  await enforcement.enforce(first!);
  const update = enforcement.enforce(second!);
  expect(await enforcement.holds()).toBe(true);
  await update;
});

test("a failure changes nothing, and the next attempt begins with what the kernel has", async () => {
  await using host = await scratchNamespace("policy");
  const [first, second] = [0, 1].map(
    (at) => new Compiler("keep").compile(clusterOnHost(drawObjects(seededRandom(at), size), at)).rules,
  );
  const enforcement = new Enforcement(host.path);
  await enforcement.enforce(first!);
  const listed = async () => (await host.run("nft", "list", "ruleset")).stdout;
  const before = await listed();
  const wrong = new Map([...second!, ["wrong", { chains: [["wrong", [[goto("missing")]]] as const] }]]);
  await expect(enforcement.enforce(wrong)).rejects.toThrow("rules of chain a_wrong: no such file");
  expect(await listed()).toBe(before);
  expect(await enforcement.holds()).toBe(false);
  await enforcement.enforce(second!);
  expect(await enforcement.holds()).toBe(true);
});

test("while rules cannot be read nothing is taken to be in force", async () => {
  await using host = await scratchNamespace("policy");
  const { rules } = new Compiler("keep").compile(clusterOnHost(drawObjects(seededRandom(3), size), 0));
  const folder = mkdtempSync(`${tmpdir()}/weave-policy-`);
  const path = `${folder}/netns`;
  try {
    symlinkSync(host.path, path);
    const enforcement = new Enforcement(path);
    await enforcement.enforce(rules);
    rmSync(path);
    expect(await enforcement.holds()).toBe(false);
    await expect(enforcement.enforce(new Map())).rejects.toThrow("no such file");
    await expect(enforcement.counts()).rejects.toThrow("no such file");
    symlinkSync(host.path, path);
    await enforcement.enforce(rules);
    expect(await enforcement.holds()).toBe(true);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
