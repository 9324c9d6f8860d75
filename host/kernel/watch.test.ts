/** In a network namespace of its own: each change is reported once, by kind, and nothing else is. */
import { expect, test } from "vitest";
import { attachContainer, detachContainers } from "../containers/attach.ts";
import { ensureBridge, overlayBridge } from "../devices/bridge.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";

const setUp = `
  import { linkSummaries, watchKernel } from "${new URL("./watch.ts", import.meta.url).pathname}";
  import { commit } from "${new URL("../nftables/kernel.ts", import.meta.url).pathname}";
  import { Transaction } from "${new URL("../nftables/transaction.ts", import.meta.url).pathname}";
  const watch = watchKernel();
  await linkSummaries();
  const takeFrom = (one) => { const { table, allTables, ownTables, settings, ...rest } = one.take(); return { ...rest, policy: table("weave_policy") }; };
  const addChains = (from, to) => {
    const transaction = new Transaction({ family: "inet", name: "weave_policy" });
    for (let at = from; at < to; at++) transaction.addChain("ours" + at);
    return commit(transaction);
  };
`;
const nothing = {
  interfaces: false,
  routes: false,
  rules: false,
  devices: false,
  policy: false,
  host: false,
};

test("each change is reported once, by its kind", async () => {
  await using namespace = await scratchNamespace("watch");
  using watcher = scratchProgram(namespace, setUp);
  const take = () => watcher.ask<typeof nothing>("takeFrom(watch)");
  expect(await take()).toEqual(nothing);
  await namespace.run("ip", "link", "add", "bridge0", "type", "bridge");
  expect(await take()).toMatchObject({ interfaces: true, devices: true, host: true, rules: false });
  await namespace.run("nft", "add", "table", "ip", "other");
  expect(await take()).toEqual({ ...nothing, rules: true });
  await namespace.run("ip", "route", "add", "blackhole", "10.9.0.0/16");
  expect(await take()).toEqual({ ...nothing, routes: true, host: true });
  await namespace.run("ip", "rule", "add", "to", "10.9.0.0/16", "table", "7");
  expect(await take()).toEqual({ ...nothing, routes: true, host: true });
  await namespace.run("ip", "link", "set", "bridge0", "mtu", "1300");
  expect(await take()).toMatchObject({ interfaces: true, devices: true, host: true, rules: false });
  expect(await take()).toEqual(nothing);
  await namespace.run("nft", "add", "table", "inet", "weave_policy");
  expect(await take()).toEqual({ ...nothing, rules: true, policy: true });
  await namespace.run("nft", "flush", "ruleset");
  expect(await take()).toEqual({ ...nothing, rules: true, policy: true });
  // A process is not notified of its own transaction.
  await namespace.run("nft", "add", "table", "inet", "weave_policy");
  await take();
  await watcher.ask("addChains(0, 1)");
  expect((await namespace.run("nft", "list", "chains")).stdout).toContain("ours0");
  expect(await take()).toMatchObject({ policy: false });
  // Any number of its own changes leaves room for those of others.
  await watcher.ask("addChains(1, 20_000)");
  await take();
  await watcher.ask("addChains(20_000, 40_000)");
  expect(await take()).toMatchObject({ policy: false });
  await namespace.run("nft", "delete", "chain", "inet", "weave_policy", "ours1");
  await watcher.ask("addChains(40_000, 60_000)");
  expect(await take()).toMatchObject({ rules: true, policy: true });
});

test("the removal of an address is reported although no route goes with it", async () => {
  await using namespace = await scratchNamespace("watch");
  await namespace.run("ip", "address", "add", "10.9.0.1/32", "dev", "lo");
  await namespace.run("ip", "route", "del", "local", "10.9.0.1", "table", "local");
  using watcher = scratchProgram(namespace, setUp);
  await watcher.ask("takeFrom(watch)");
  await namespace.run("ip", "address", "del", "10.9.0.1/32", "dev", "lo");
  expect(await watcher.ask("takeFrom(watch)")).toEqual({ ...nothing, routes: true, host: true });
});

test("a container that comes or goes changes no device, and each watch reports it", async () => {
  await using namespace = await scratchNamespace("watch");
  await using container = await scratchNamespace("container");
  await ensureBridge(namespace.kernel, {
    name: overlayBridge,
    mac: "02:00:00:00:00:01",
    mtu: 1400,
    gsoMaxSize: 62_400,
  });
  const named = (name: string) => ({ containerId: container.name, interface: name });
  const attach = (name: string) =>
    attachContainer(
      namespace.spoofing,
      { ...named(name), netns: container.path, addresses: [], ipv6: [], mtu: 1400, network: 0 },
      [],
    );
  // With its first port the bridge gets a carrier, and then a route for IPv6 multicast.
  await attach("first");
  const localRoutes = async () => (await namespace.run("ip", "-6", "route", "show", "table", "local")).stdout;
  await expect.poll(localRoutes, { timeout: 30_000 }).toContain(`dev ${overlayBridge}`);
  using watcher = scratchProgram(namespace, `${setUp} const other = watchKernel();`);
  const take = () => watcher.ask<(typeof nothing)[]>("[watch, other].map(takeFrom)");
  await take();
  const portsOnly = { ...nothing, interfaces: true };
  // Anti-spoofing rules are written by this process, which is another one to the watcher.
  const changed = async () => (await take()).map((changes) => ({ ...changes, rules: false }));
  await attach("second");
  expect(await changed()).toEqual([portsOnly, portsOnly]);
  await detachContainers(namespace.spoofing, [named("second")]);
  expect(await changed()).toEqual([portsOnly, portsOnly]);
  // As Docker does it. The port gets IPv6 routes.
  const pair = `link add outer type veth peer name inner; link set outer master ${overlayBridge}; link set outer up; link set inner netns ${container.path}`;
  for (const line of pair.split("; ")) await namespace.run("ip", ...line.split(" "));
  await container.run("ip", "link", "set", "inner", "up");
  await expect.poll(localRoutes, { timeout: 30_000 }).toMatch(/local fe80:.* dev outer/);
  expect(await changed()).toEqual([portsOnly, portsOnly]);
  // A veth that is up outside a bridge may be the host's uplink.
  await namespace.run("ip", "link", "set", "outer", "nomaster");
  expect(await take()).toMatchObject([{ devices: true }, { devices: true, host: true }]);
  await namespace.run("ip", "link", "set", "outer", "down");
  expect(await take()).toMatchObject([{ devices: true }, { devices: true, host: true }]);
});

test("the copy of the links has each change at once, also after notifications were lost", async () => {
  await using namespace = await scratchNamespace("watch");
  // It does not read notifications while `ip` runs.
  using watcher = scratchProgram(
    namespace,
    `${setUp}
    import { execFileSync } from "node:child_process";
    const after = async (input) => {
      execFileSync("ip", ["-batch", "-"], { input });
      const sorted = (links) => [...links.values()].toSorted((a, b) => a.index - b.index);
      return [sorted(await linkSummaries()), sorted(await linkSummaries("/proc/self/ns/net"))];
    };`,
  );
  const flood = Array.from({ length: 30_000 }, (_, at) => `link set br0 mtu ${1300 + (at % 2)}`).join("\n");
  for (const batch of [
    "link add br0 type bridge\nlink add v1 type veth peer name v2",
    "link set v1 master br0 up",
    "link set v2 name v3",
    "link set v1 nomaster",
    `${flood}\nlink del v1\nlink add v4 type veth peer name v5`,
    "link set v4 master br0\nlink del br0",
  ]) {
    const [copied, dumped] = await watcher.ask<unknown[]>(`after(${JSON.stringify(batch)})`);
    expect(copied, batch.slice(-60)).toEqual(dumped);
  }
  expect((await namespace.run("cat", "/proc/net/netlink")).stdout, "a socket has dropped messages").toMatch(
    /^(\S+ +){8}[1-9]/m,
  );
});
