/**
 * The budget for base chains of nftables. Every packet enters each base chain at the hooks that it passes, also packets that have
 * nothing to do with weave. So each new base chain slows down the whole host (decision 0136). Prefer a rule in a chain that exists.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { containerLab, networkPolicy, selecting, soon } from "./container-lab.ts";

/** The number of weave's base chains by family and hook. */
type Counts = Readonly<Record<string, Readonly<Record<string, number>>>>;

const afterLaunch: Counts = {
  bridge: { prerouting: 2, input: 2, forward: 1, postrouting: 1 },
  inet: { prerouting: 3, input: 4, forward: 3, output: 4, postrouting: 3 },
  ip: { prerouting: 2, input: 1, output: 3 },
};
const withDocker: Counts = {
  bridge: { prerouting: 1, input: 2, forward: 1, output: 1, postrouting: 1 },
  inet: { prerouting: 3, input: 4, forward: 4, output: 4, postrouting: 4 },
  ip: { prerouting: 4, input: 1, output: 5 },
};
const withFeatures: Counts = {
  bridge: { prerouting: 1, input: 2, forward: 2, output: 2, postrouting: 1 },
  inet: { prerouting: 4, input: 5, forward: 7, output: 6, postrouting: 6 },
  ip: { prerouting: 5, input: 2, output: 6, postrouting: 1 },
  netdev: { ingress: 1, egress: 1 },
};

/** An entry of `nft --json list chains`. Only a base chain has a hook. */
interface Listed {
  readonly chain?: { readonly family: string; readonly table: string; readonly hook?: string };
}

describe("the number of base chains", () => {
  const lab = containerLab({ hosts: 2, containers: 1 });

  async function baseChains(): Promise<Counts> {
    const { nftables }: { nftables: readonly Listed[] } = JSON.parse(
      await lab.ok("h1", "nft", "--json", "list", "chains"),
    );
    const counts: Record<string, Record<string, number>> = {};
    for (const { chain } of nftables) {
      if (chain?.hook === undefined || !chain.table.startsWith("weave")) continue;
      const hooks = counts[chain.family] ?? {};
      counts[chain.family] = { ...hooks, [chain.hook]: (hooks[chain.hook] ?? 0) + 1 };
    }
    return counts;
  }

  /** Looks twice, because a router that is still adding chains may have the expected number for a moment. */
  async function expectBaseChains(budget: Counts): Promise<void> {
    await soon(baseChains).toEqual(budget);
    await sleep(3_000);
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

  test("is the budget with also a policy, a separate network, a route, a published port and a LAN port", async () => {
    await lab.apply(networkPolicy("default/web", selecting("web")));
    await lab.sh(
      "h1",
      `weave network create db; weave expose --network db
      weave route add 192.168.5.0/24
      weave publish add web 8080:80
      ip link add lan0 type veth peer name lan0x; ip link set lan0x up; weave lan add lan0`,
    );
    await expectBaseChains(withFeatures);
  });
});
