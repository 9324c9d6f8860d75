/**
 * The budget for weave's base chains of nftables, and for their early exits. Every packet enters each base chain at the hooks that it
 * passes, and passes the tests of its exit, also a packet that has nothing to do with weave (decision 0152). If a number grows, look for
 * a first match that the stage has already.
 */
import { describe, expect, test } from "vitest";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";

/** For each base chain, the tests that a packet of IPv4 passes in its early exit. `all`: there is none, and the packet meets all rules. */
type Counts = Readonly<Record<string, number | "all">>;

const afterLaunch: Counts = {
  "bridge weave prerouting": 3,
  "bridge weave forward": 2,
  "bridge weave input": 3,
  "bridge weave_gate input": "all",
  "bridge weave_gate postrouting": "all",
  "inet weave prerouting": 5,
  "inet weave prerouting_nat": 1,
  "inet weave input": 6,
  "inet weave forward": 4,
  "inet weave output": 6,
  "inet weave output_nat": 1,
  "inet weave postrouting": 3,
  "inet weave_gate postrouting": "all",
};
const withDocker: Counts = {
  ...afterLaunch,
  "bridge weave prerouting": 4,
  "bridge weave forward": 4,
  "inet weave prerouting": 7,
  "inet weave prerouting_nat": 2,
  "inet weave output": 7,
  "inet weave output_nat": 2,
  "inet weave postrouting_nat": 1,
};
const withFeatures: Counts = {
  ...withDocker,
  "bridge weave forward": 5,
  "bridge weave output": 1,
  "inet weave prerouting_nat": 3,
  "inet weave prerouting_translated": 1,
  "inet weave input": 7,
  "inet weave output_nat": 3,
  "inet weave postrouting_nat": 5,
  "inet weave_policy forward": "all",
  "inet weave_policy output": "all",
  "netdev weave_lan_lan0 arriving": "all",
  "netdev weave_lan_lan0 leaving": "all",
};

/** An entry of `nft --json list ruleset`. Only a base chain has a hook. */
interface Listed {
  readonly chain?: { readonly family: string; readonly table: string; readonly name: string; readonly hook?: string };
  readonly rule?: { readonly family: string; readonly table: string; readonly chain: string; readonly expr: object[] };
}

describe("the number of base chains", () => {
  const lab = containerLab({ hosts: 2, containers: 1 });

  async function baseChains(): Promise<Counts> {
    const { nftables }: { nftables: readonly Listed[] } = JSON.parse(
      await lab.ok("h1", "nft", "--json", "--terse", "list", "ruleset"),
    );
    const counts: Record<string, number | "all"> = {};
    for (const { chain } of nftables) {
      if (chain?.hook === undefined || !chain.table.startsWith("weave")) continue;
      const { family, table, name } = chain;
      const rules = nftables.flatMap(({ rule }) =>
        rule?.family === family && rule.table === table && rule.chain === name ? [rule.expr] : [],
      );
      const isExit = (rule: readonly object[]) =>
        "accept" in (rule.at(-1) ?? {}) && !/"lo"|ip6|ipv6/.test(JSON.stringify(rule));
      const firstJump = rules.findIndex(([first = {}]) => "jump" in first);
      const exit = rules.slice(0, Math.max(0, firstJump)).find(isExit);
      counts[`${family} ${table} ${name}`] = exit === undefined ? "all" : exit.length - 1;
    }
    return counts;
  }

  /** Looks twice, because a router that is still adding chains may have the expected number for a moment. */
  async function expectBaseChains(budget: Counts): Promise<void> {
    await soon(baseChains).toEqual(budget);
    await lab.settled();
    expect(await baseChains()).toEqual(budget);
  }

  test("is the budget on a host with containers", async () => {
    await lab.reaches("h1c1", lab.address("h2c1"));
    await expectBaseChains(afterLaunch);
  });

  test("is the budget with a container of Docker", async () => {
    await lab.startDocker("h1");
    await lab.sh("h1", "docker run -d --network weave --name web --label app=web nginx");
    await expectBaseChains(withDocker);
  });

  test("the most common of weave's own packets have shortcuts", async () => {
    // A shortcut begins with an equality, and an early exit with an inequality.
    const shortcutsIn = async (chain: string) =>
      (await lab.sh("h1", `nft list chain ${chain}`)).match(
        /^\s*(iifname "|(th|udp) [sd]port \d).* (accept|goto \S+)$/gm,
      );
    for (const hook of ["prerouting", "input", "forward", "output"])
      expect(await shortcutsIn(`inet weave ${hook}`), hook).toHaveLength(2);
    expect(await shortcutsIn("inet weave postrouting")).toHaveLength(1);
    await soon(() => shortcutsIn("bridge weave prerouting")).toHaveLength(2);
  });

  test("is the budget with also a policy, a separate network, a route, a published port and a LAN port", async () => {
    await lab.apply(networkPolicy("default/web", selecting("web")));
    await lab.sh(
      "h1",
      `weave network add db; weave expose --network db
      weave route add 192.168.5.0/24
      weave publish add web 8080:80
      ip link add lan0 type veth peer name lan0x; ip link set lan0x up; weave lan add lan0`,
    );
    await expectBaseChains(withFeatures);
  });
});
