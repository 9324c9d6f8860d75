/** Changes and lists in a real kernel, beside tables that other programs made. */
import { expect, test } from "vitest";
import { physdevRule } from "../devices/bridged-frames.ts";
import { run } from "../run.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { check, commit } from "./kernel.ts";
import { hasTable, listChains, listCounters, listElements, listRules } from "./listing.ts";
import { accept, discard, goto, match, type NamedSet } from "./rules.ts";
import { Transaction } from "./transaction.ts";

const table = { family: "inet", name: "ours" } as const;
const own = () => new Transaction(table);
const blocks: NamedSet = { name: "blocks", key: "ipv4_addr", flags: ["interval"] };

test("a refused transaction changes nothing and names what the kernel refused, and why", async () => {
  await using host = await scratchNamespace("refused");
  const refused = own();
  refused.addTable();
  refused.addChain("first");
  refused.addRule("first", [accept]);
  refused.addRule("first", [goto("missing")]);
  refused.addChain("last");
  const error = { code: "HOST_NFTABLES_REFUSED", facts: { errno: "ENOENT" } };
  await expect(commit(refused, host.path)).rejects.toMatchObject(error);
  await expect(commit(refused, host.path)).rejects.toThrow("inet ours: add rules of chain first: no such file");
  expect(await hasTable(table, host.path)).toBe(false);
  expect(await listCounters(table, host.path)).toBeUndefined();
  expect(await listElements(table, blocks, host.path)).toBeUndefined();
});

test("a refused message of any size is answered", async () => {
  await using host = await scratchNamespace("refused-large");
  const to = own();
  to.addTable();
  const decisions: NamedSet = { name: "decisions", key: "ipv6_addr", data: "verdict" };
  to.addSet(decisions);
  const missing = goto("missing".padEnd(100, "_"));
  to.addElements(
    decisions,
    Array.from({ length: 400 }, (_, at) => ({ key: `fd00::${at.toString(16)}`, data: missing })),
  );
  await expect(commit(to, host.path)).rejects.toMatchObject({ facts: { errno: "ENOENT" } });
});

test("a rule that the kernel does not support names the option and the module", async () => {
  await using host = await scratchNamespace("unsupported");
  // No kernel has `fib` for bridges.
  const to = new Transaction({ family: "bridge", name: "ours" });
  to.addTable();
  to.addChain("in");
  to.addRule("in", [match("fib saddr type", "==", "local"), discard]);
  await expect(commit(to, host.path)).rejects.toThrow("kernel has CONFIG_NFT_FIB_INET (module nft_fib_inet)");
});

test("the kernel accepts the rule that makes it load br_netfilter", async () => {
  await using host = await scratchNamespace("physdev");
  await check(physdevRule(), host.path);
  expect(await listChains(host.path)).toEqual([]);
});

test("tables of a newer nft and of iptables are listed like our own", async () => {
  await using host = await scratchNamespace("beside");
  const { stdout } = await run("sh", [new URL("testing/newer-nft.sh", import.meta.url).pathname], {
    // In a new clone it downloads packages.
    timeoutMs: 120_000,
  });
  const newer = (...words: readonly string[]) => host.run(stdout.trim(), ...words);
  const foreign = [
    "table inet filter {",
    "set blocked { type ipv4_addr; }",
    "set seen { typeof ip saddr . tcp dport; flags dynamic; }",
    "chain input { type filter hook input priority 5; policy drop;",
    "tcp dport { 22, 80 } accept; fib saddr type local accept; ip saddr @blocked reject; }",
    "}",
  ];
  expect(await newer(foreign.join("\n"))).toMatchObject({ status: 0, stderr: "" });
  expect((await host.run("iptables-nft", "-A", "INPUT", "-m", "comment", "--comment", "x", "-j", "DROP")).status).toBe(
    0,
  );
  const to = own();
  to.addTable();
  to.addSet(blocks);
  await commit(to, host.path);
  const chains = await listChains(host.path);
  expect(chains.find(({ name }) => name === "input")?.base).toMatchObject({ hook: 1, priority: 5, drops: true });
  const rules = await listRules(undefined, host.path);
  const names = rules.map(({ expressions }) =>
    expressions.map((one) => (one.name === "other" ? one.kernel : one.name)).join(" "),
  );
  expect(names).toContain("fib cmp immediate");
  expect(names.some((one) => one.startsWith("match "))).toBe(true);
  // The older nft fails only on the other table.
  await newer("delete", "table", "inet", "filter");
  expect(await host.run("nft", "-j", "list", "sets")).toMatchObject({ status: 0 });
});

test("thousands of elements are listed whole while the rules change", async () => {
  await using host = await scratchNamespace("many");
  const many: NamedSet = { name: "many", key: "ipv4_addr" };
  const keys = Array.from({ length: 5_000 }, (_, at) => ({ key: `10.0.${at >> 8}.${at & 255}` }));
  const to = own();
  to.addTable();
  to.addSet(many);
  to.addElements(many, keys);
  await commit(to, host.path);
  const change = own();
  change.addChain("other");
  change.deleteChain("other");
  const changes = Array.from({ length: 10 }, () => commit(change, host.path));
  const lists = await Promise.all(Array.from({ length: 3 }, () => listElements(table, many, host.path)));
  await Promise.all(changes);
  for (const list of lists) expect(new Set(list?.map(({ key }) => key[0])).size).toBe(keys.length);
});
