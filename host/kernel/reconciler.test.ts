/** The reconciler on a real kernel. test/lab/host/repair.test.ts damages the tables of a whole router. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { accept, counterNamed, discard, jump, match, set } from "../nftables/rules.ts";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";
import { Reconciler } from "./reconciler.ts";
import { chainsFrom, setOf, type TableSpec } from "./state.ts";
import { removeAllTables } from "./tables.ts";

const input = { type: "filter", hook: "input", priority: 0 } as const;
const table: TableSpec = {
  family: "inet",
  name: "weave_test",
  counters: ["refused"],
  sets: [setOf({ name: "allowed", key: "inet_service" }, [80, 443]), { name: "kept", key: "ipv4_addr" }],
  chains: chainsFrom(
    {
      arriving: [[match("tcp dport", "==", set("allowed")), accept], [jump("refusing")]],
      refusing: [[counterNamed("refused"), discard]],
    },
    { arriving: input },
  ),
};

/** Sorted, because the order of chains and sets depends on the history. */
async function listing(host: ScratchNamespace): Promise<string> {
  const listed = await host.run("nft", "-s", "list", "ruleset");
  // These empty tables come with the first other one.
  const stdout = listed.stdout.replace(/table \w+ weave_gate {\n}\n/g, "");
  return (stdout.match(/^(\tflags|table)[^\n]*|^\t\w.*?^\t}$/gms) ?? []).toSorted().join("\n");
}

const started = `
  import { Reconciler } from "${new URL("./reconciler.ts", import.meta.url).pathname}";
  const kernel = Reconciler.real(), events = [];
  kernel.start(({ name, facts }) => events.push(name + " " + facts.owner));
  const declare = () => kernel.set("test", { protection: "the test's rules", tables: [${JSON.stringify(table)}] });
`;

test("each kind of foreign change is undone, and reported with the owner", async () => {
  await using host = await scratchNamespace("h");
  using router = scratchProgram(host, started);
  await router.ask("declare()");
  const intact = await listing(host);
  const damages = [
    "flush ruleset",
    "insert rule inet weave_test arriving accept",
    "flush chain inet weave_test refusing",
    "add element inet weave_test allowed { 22 }",
    "add chain inet weave_test arriving { policy drop; }",
    "add table inet weave_test { flags dormant; }",
    "add set inet weave_test other { type mark; }; add chain inet weave_test other { type filter hook output priority 0; }",
    "delete table inet weave_test; add table inet weave_test; add set inet weave_test allowed { type mark; }",
  ];
  for (const damage of damages) {
    expect((await host.run("nft", damage)).stderr).toBe("");
    await expect.poll(() => listing(host), { message: damage, timeout: 30_000 }).toBe(intact);
  }
  await host.run("nft", "add table inet of_another_program");
  await expect.poll(() => router.ask("events")).toEqual(damages.map(() => "kernel-restored test"));
});

test("state that the kernel refuses is a missing protection until a retry succeeds", async () => {
  await using host = await scratchNamespace("h");
  using router = scratchProgram(host, started);
  const owning = `import { spawn } from "node:child_process";
    const nft = spawn("nft", ["-i"], { stdio: ["pipe", "ignore", "inherit"] });
    nft.stdin.write("add table inet weave_test { flags owner; }\\n");`;
  using other = scratchProgram(host, owning);
  await expect.poll(() => listing(host), { timeout: 30_000 }).toContain("owner");
  expect(await router.ask("declare().catch(({ code }) => code)")).toBe("HOST_NFTABLES_REFUSED");
  expect(await router.ask("kernel.protections.missing()")).toEqual([expect.stringContaining("the test's rules")]);
  await other.ask("void nft.stdin.end()");
  await expect.poll(() => router.ask("kernel.protections.missing()"), { timeout: 30_000 }).toEqual([]);
  expect(await listing(host)).toContain("443");
});

/** `damage` blocks the event loop, so the router has not read the kernel's notification when the next statement runs. */
const withBarrier = `${started}
  import { execFileSync } from "node:child_process";
  import { Barrier } from "${new URL("../../base/barrier.ts", import.meta.url).pathname}";
  import { Controllers } from "${new URL("../../base/controller.ts", import.meta.url).pathname}";
  import { systemClock as clock } from "${new URL("../system/clock.ts", import.meta.url).pathname}";
  const barrier = new Barrier(clock);
  barrier.track(kernel);
  const nft = (command) => execFileSync("nft", [command], { encoding: "utf8" });
  const damage = () => nft("delete table inet weave_test");
  const isIntact = () => nft("list ruleset").includes("443");
  const settled = () => barrier.settled(60_000);
`;
const applied = { pending: [], failed: [] };

test("the barrier waits until a deleted table is restored and the watchers have run, and skips their pause", async () => {
  await using host = await scratchNamespace("h");
  using router = scratchProgram(
    host,
    `${withBarrier}
    const calls = [];
    kernel.watch(async ({ ownTables }) => void (ownTables && calls.push(await clock.sleep(20).then(isIntact))), 3_600_000);`,
  );
  await router.ask("declare()");
  for (const calls of [[true], [true, true]])
    expect(await router.ask("damage(), settled().then((result) => [result, isIntact(), calls])")).toEqual([
      applied,
      true,
      calls,
    ]);
  expect(await router.ask("barrier.isIdle()")).toBe(true);
});

test("the barrier waits for a write in progress, and reports one that the kernel refuses", async () => {
  await using host = await scratchNamespace("h");
  using router = scratchProgram(host, withBarrier);
  await router.ask("settled()");
  expect(await router.ask("declare(), settled().then((result) => [result, isIntact()])")).toEqual([applied, true]);
  const unwritable = { ...table, chains: chainsFrom({ arriving: [[jump("missing")]] }, { arriving: input }) };
  await router.ask(`void kernel.set("test", { tables: [${JSON.stringify(unwritable)}] }).catch(() => {})`);
  expect(await router.ask("settled()")).toEqual({
    pending: [],
    failed: [{ name: "the kernel's state", reason: expect.stringMatching(/^test: /) }],
  });
  expect(await router.ask("declare().then(settled)")).toEqual(applied);
});

test("a controller that follows the kernel's changes finds the declared state restored", async () => {
  await using host = await scratchNamespace("h");
  using router = scratchProgram(
    host,
    `${withBarrier}
    const runs = [];
    const inputs = { tables: kernel.changes(({ ownTables }) => ownTables) };
    const spec = { name: "the test", warningKind: "other", inputs, apply: () => runs.push(isIntact()) };
    const controller = new Controllers({ clock, event() {}, barrier }).add(spec);`,
  );
  await router.ask("declare().then(() => controller.start())");
  expect(await router.ask("damage(), controller.applied().then(() => runs)")).toEqual([true, true]);
});

test("closing finishes the write in progress, and refuses later ones", async () => {
  await using host = await scratchNamespace("h");
  let isWritten = false;
  void host.kernel.set("test", { tables: [table] }).then(() => {
    isWritten = true;
  });
  await host.kernel.close();
  expect(isWritten).toBe(true);
  await expect(host.kernel.set("test", {})).rejects.toMatchObject({ code: "API_ROUTER_ENDING" });
  expect(await listing(host)).toContain("443");
});

test("a route is written only after the table that guards it, and removed before it", async () => {
  await using host = await scratchNamespace("h");
  const kernel = Reconciler.real(host.path);
  const claims = { routingNumbers: [7] };
  const routes = [{ table: 7, destination: "192.0.2.0/24", type: "unreachable" } as const];
  const hasRoute = async () => (await host.run("ip", "route", "show", "table", "7")).stdout.includes("192.0.2.0/24");
  const unwritable = { ...table, chains: chainsFrom({ arriving: [[jump("missing")]] }, { arriving: input }) };
  await expect(kernel.set("test", { claims, routes, tables: [unwritable] })).rejects.toThrow();
  expect(await hasRoute()).toBe(false);
  await kernel.set("test", { claims, routes, tables: [table] });
  expect(await hasRoute()).toBe(true);

  const owning = `import { spawn } from "node:child_process";
    const nft = spawn("nft", ["-i"], { stdio: ["pipe", "ignore", "inherit"] });
    nft.stdin.write("delete table inet weave_test; add table inet weave_test { flags owner; }\\n");`;
  using _owner = scratchProgram(host, owning);
  await expect.poll(() => listing(host), { timeout: 30_000 }).toContain("owner");
  await expect(kernel.set("test", { claims })).rejects.toThrow();
  expect(await hasRoute()).toBe(false);
});

test("a new process keeps what it has not named, and the sets that it does not fill", async () => {
  await using host = await scratchNamespace("h");
  await Reconciler.real(host.path).set("test", { tables: [table, { ...table, name: "weave_later" }] });
  await host.run("nft", "add element inet weave_test kept { 192.0.2.1 }; add table ip weaver");
  const before = await listing(host);
  const next = Reconciler.real(host.path);
  await next.set("test", { tables: [table] });
  expect(await listing(host)).toBe(before);
  await next.set("test", {});
  expect(await listing(host)).not.toContain("weave_test");
  await removeAllTables(host.path);
  expect(await listing(host)).toBe("table ip weaver {");
});

test("any sequence of declarations leaves what the last one alone would leave", async () => {
  await using walked = await scratchNamespace("walked");
  await using direct = await scratchNamespace("direct");
  const some = <T>(values: T[]) => fc.subarray(values);
  const states = fc
    .record({ ports: some([1, 2, 3]), networks: some(["10.0.0.0/24", "10.0.1.0/24"]), chains: some(["a", "b"]) })
    .map(({ ports, networks, chains }): TableSpec => {
      const hasPorts = ports.length > 0;
      const rules = [
        [match("ip saddr", "==", set("networks")), accept],
        ...(hasPorts ? [[match("tcp dport", "==", set("ports")), discard]] : []),
      ];
      return {
        family: "ip",
        name: "weave_test",
        sets: [
          setOf({ name: "networks", key: "ipv4_addr", flags: ["interval"] }, networks),
          ...(hasPorts ? [setOf({ name: "ports", key: "inet_service" }, ports)] : []),
        ],
        chains: chains.map((name) => ({ name, hook: input, rules })),
      };
    });
  await fc.assert(
    fc.property(states, async (state) => {
      await walked.kernel.set("test", { tables: [state] });
      await removeAllTables(direct.path);
      await Reconciler.real(direct.path).set("test", { tables: [state] });
      expect(await listing(walked)).toBe(await listing(direct));
    }),
    { numRuns: 40 },
  );
});
