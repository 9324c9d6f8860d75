/** The owner of the hooks on a real kernel. test/lab/host/repair.test.ts damages the sections of a whole router. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { listCounters } from "../nftables/listing.ts";
import { accept, counterNamed, drop, goto, jump, match, type Rule, set } from "../nftables/rules.ts";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "./state.ts";
import { removeAllTables, TableWriter } from "./tables.ts";

const toPort = (port: number) => match("th dport", "==", port);

/** A section that drops what the host sends to the ports in its set. */
function blocking(name: string, ports: readonly number[]): TableSpec {
  const rules = [[match("th dport", "==", set("ports")), drop("local_only")]];
  return {
    ...sectionOf("inet", name),
    sets: [setOf({ name: "ports", key: "inet_service" }, ports)],
    chains: ports.length === 0 ? [] : stageChains({ output_access: rules }),
  };
}

async function loopbackHost(): Promise<ScratchNamespace> {
  const host = await scratchNamespace("h");
  await host.run("ip", "link", "set", "lo", "up");
  return host;
}

/** The ports from 1 to 6 to which the host cannot send a datagram, in either version of IP. */
async function blockedPorts(host: ScratchNamespace): Promise<readonly number[]> {
  const program = `import json, socket
def is_blocked(family, address, port):
    try: socket.socket(family, socket.SOCK_DGRAM).sendto(b"x", (address, port))
    except PermissionError: return True
    return False
ipv4, ipv6 = ([port for port in range(1, 7) if is_blocked(family, address, port)] for family, address in ((2, "127.0.0.1"), (10, "::1")))
print(json.dumps(ipv4 if ipv4 == ipv6 else [ipv4, ipv6]))`;
  return JSON.parse((await host.run("python3", "-Sc", program)).stdout);
}

/** Sorted, because the order of chains and sets depends on the history. */
async function listing(host: ScratchNamespace): Promise<string> {
  const { stdout } = await host.run("nft", "-s", "list", "ruleset");
  return (stdout.match(/^\tflags[^\n]*|^\t\w.*?^\t}$/gms) ?? []).toSorted().join("\n");
}

const routerWith = (sections: readonly TableSpec[]) => `
  import { Reconciler } from "${new URL("./reconciler.ts", import.meta.url).pathname}";
  const kernel = Reconciler.real();
  kernel.start(() => {});
  const declare = () => Promise.all(${JSON.stringify(sections)}.map((own) => kernel.set(own.section, { tables: [own] })));
`;

test("a section that accepts a packet does not hide it from the later sections", async () => {
  await using host = await loopbackHost();
  const chains = [{ name: "all", rules: [[accept]] }, ...stageChains({ output_tunnels: [[toPort(2), goto("all")]] })];
  await host.kernel.tables.write({ ...sectionOf("inet", "early"), chains }, undefined);
  await host.kernel.tables.write(blocking("late", [2]), undefined);
  expect(await blockedPorts(host)).toEqual([2]);
});

test("an accept that could not end its section is a programming error", async () => {
  const called = [
    { name: "first", rules: [[goto("second")]] },
    { name: "second", rules: [[accept]] },
  ];
  const chains = [...called, ...stageChains({ output_access: [[jump("first")]] })];
  await expect(new TableWriter(undefined).write({ ...sectionOf("inet", "wrong"), chains }, undefined)).rejects.toThrow(
    "wrong.second accepts",
  );
});

test("a section that the kernel refuses changes nothing, and the others can still change", async () => {
  await using host = await loopbackHost();
  const kernel = host.kernel;
  await kernel.set("a", { tables: [blocking("a", [1])] });
  await kernel.set("b", { tables: [blocking("b", [2])] });
  const unwritable: readonly Rule[] = [[toPort(3), jump("missing")]];
  const refused = { ...blocking("b", [3]), chains: stageChains({ output_access: unwritable }) };
  await expect(kernel.set("b", { tables: [refused] })).rejects.toThrow("table inet weave, section b: ");
  expect(await blockedPorts(host)).toEqual([1, 2]);
  await kernel.set("a", { tables: [blocking("a", [4])] });
  await kernel.set("c", { tables: [blocking("c", [5])] });
  expect(await blockedPorts(host)).toEqual([2, 4, 5]);
});

test("a hook has a base chain only while a section needs it, and counters belong to their section", async () => {
  await using host = await loopbackHost();
  const kernel = host.kernel;
  const hooks = async () => (await listing(host)).match(/(?<=hook )\w+/g)?.toSorted() ?? [];
  const counting = { ...sectionOf("inet", "a"), counters: ["seen"] };
  const chains = stageChains({ input_accounting: [[toPort(1), counterNamed("seen")]] });
  await kernel.set("a", { tables: [{ ...counting, chains }] });
  await kernel.set("b", { tables: [blocking("b", [2])] });
  await kernel.set("c", { tables: [blocking("c", [3])] });
  expect(await hooks()).toEqual(["input", "output"]);
  await blockedPorts(host);
  expect(await listCounters(counting, host.path)).toMatchObject(new Map([["seen", { packets: 2 }]]));
  await kernel.set("a", {});
  await kernel.set("b", {});
  expect(await hooks()).toEqual(["output"]);
  await kernel.set("c", {});
  expect(await listing(host)).toBe("");
});

test("a new router keeps the earlier one's sections in force until it declares them", async () => {
  await using host = await loopbackHost();
  const [a, b] = [blocking("a", [1]), blocking("b", [2])];
  {
    using earlier = scratchProgram(host, routerWith([a, b]));
    await earlier.ask("declare()");
    await earlier.ask("kernel.close()");
  }
  const before = await listing(host);
  await host.kernel.set("a", { tables: [a] });
  expect(await blockedPorts(host)).toEqual([1, 2]);
  await host.kernel.set("b", { tables: [b] });
  expect(await listing(host)).toBe(before);
});

test("each kind of foreign change is undone", async () => {
  await using host = await loopbackHost();
  using router = scratchProgram(host, routerWith([blocking("a", [1]), blocking("b", [2])]));
  await router.ask("declare()");
  const intact = await listing(host);
  const recreated = "delete table inet weave; add table inet weave";
  const damages = [
    "flush ruleset",
    "flush table inet weave",
    "insert rule inet weave output accept",
    "flush chain inet weave b.output_access",
    "add element inet weave a.ports { 3 }",
    "add chain inet weave output { policy drop; }",
    "add table inet weave { flags dormant; }",
    "add set inet weave other { type mark; }; add chain inet weave other { type filter hook output priority 0; policy drop; }",
    "add chain inet weave a.other { type filter hook output priority 0; policy drop; }",
    `${recreated}; add set inet weave b.ports { type mark; }`,
    `${recreated}; add chain inet weave output { type filter hook input priority 5; }`,
  ];
  for (const damage of damages) {
    expect((await host.run("nft", damage)).stderr).toBe("");
    await expect.poll(() => listing(host), { message: damage, timeout: 30_000 }).toBe(intact);
  }
});

test("any sequence of declarations leaves what the last ones alone would leave", async () => {
  await using walked = await loopbackHost();
  await using direct = await loopbackHost();
  const latest = new Map<string, TableSpec>();
  const sections = fc
    .tuple(fc.constantFrom("a", "b", "c"), fc.subarray([1, 2, 3]), fc.boolean(), fc.nat(1))
    .map(([name, ports, hasInput, revision]): TableSpec => {
      const section = blocking(name, ports);
      const input = stageChains({ input_access: hasInput ? [[toPort(9), drop("local_only")]] : [] });
      return { ...section, chains: ports.length === 0 ? [] : [...section.chains, ...input], revision };
    });
  await fc.assert(
    fc.property(sections, async (section) => {
      await walked.kernel.set(section.section as string, { tables: [section] });
      latest.set(section.section as string, section);
      await removeAllTables(direct.path);
      for (const own of latest.values()) await direct.kernel.tables.write(own, undefined);
      expect(await listing(walked)).toBe(await listing(direct));
    }),
    { numRuns: 40 },
  );
});

test("nft prints an exit that loads a name once for several tests, and can load what it printed", async () => {
  await using host = await loopbackHost();
  const toPort2 = (name: string | { set: string }) => [match("oifname", "==", name), toPort(2), drop("local_only")];
  const section = {
    ...sectionOf("inet", "a"),
    sets: [setOf({ name: "ports", key: "ifname" }, ["eth7"])],
    chains: stageChains({ output_access: [toPort2(set("ports")), toPort2("weave*"), toPort2("lo")] }),
  };
  await host.kernel.tables.write(section, undefined);
  const written = await listing(host);
  expect(written).toContain('oifname != "weave*" oifname != "lo" oifname != @a.ports accept');
  expect(await blockedPorts(host)).toEqual([2]);
  await host.run("sh", "-ec", 'saved=$(nft list ruleset); nft flush ruleset; echo "$saved" | nft -f -');
  expect(await listing(host)).toBe(written);
});

test("the early exit holds a hundred ranges of ports, also overlapping ones", async () => {
  await using host = await loopbackHost();
  const ranges = [
    { from: 2, to: 5 },
    { from: 3, to: 4 },
    ...Array.from({ length: 100 }, (_, at) => ({ from: 100 + 10 * at, to: 105 + 10 * at })),
  ];
  const rules = ranges.map((range) => [match("th dport", "==", range), drop("local_only")]);
  const section = { ...sectionOf("inet", "ranges"), chains: stageChains({ output_access: rules }) };
  await host.kernel.tables.write(section, undefined);
  expect(await blockedPorts(host)).toEqual([2, 3, 4, 5]);
});

test("the base chains follow a section that keeps its name: its rules, its common packets and its counters", async () => {
  await using host = await loopbackHost();
  const section = (rules: readonly Rule[], more: Partial<TableSpec> = {}): TableSpec => ({
    ...sectionOf("inet", "same"),
    chains: stageChains({ output_access: rules }),
    ...more,
  });
  for (const port of [1, 2]) {
    await host.kernel.set("same", { tables: [section([[toPort(port), drop("local_only")]])] });
    expect(await blockedPorts(host)).toEqual([port]);
  }
  const hasShortcut = async (hasCounters: boolean, more?: Partial<TableSpec>) => {
    const sets = ["from", "to"].map((name) => setOf({ name, key: "inet_service", hasCounters }, [1]));
    const rules = [
      [match("th sport", "==", set("from")), match("th dport", "==", set("to")), accept],
      [drop("local_only")],
    ];
    await removeAllTables(host.path);
    await host.kernel.tables.write(section(rules, { sets, ...more }), undefined);
    return (await listing(host)).includes('oifname "common"');
  };
  const common = { commonPackets: { output_access: [[match("oifname", "==", "common")]] } };
  expect(await hasShortcut(false)).toBe(false);
  expect(await hasShortcut(false, common)).toBe(true);
  // One rule cannot look up two sets that count.
  expect(await hasShortcut(true, common)).toBe(false);
});
