/**
 * The DNS server's responses find their way to containers with and without the host's own address on the mesh. Only a host that needs a
 * routing rule for them gets one, because the first rule slows all of its route look-ups
 * (features/dns/README.md#how-queries-reach-the-server).
 */
import { expect, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { containerLab, soon } from "../support/container-lab.ts";

const lab = containerLab({ hosts: 3, bare: {} });
const { sh, says } = lab;

/** Linux keeps its local and main tables in one trie until the first routing rule is added, and never merges them again. */
async function hasHadRoutingRule(host: string): Promise<boolean> {
  const mainTrie = await sh(host, "awk '/^[A-Z]/ { table = $1 } table == \"Main:\"' /proc/net/fib_trie");
  return !mainTrie.includes("LOCAL");
}

async function expectResponse(host: string, name: string, flags = ""): Promise<void> {
  const container = await lab.attach(host, `--name ${name} ${flags}`);
  expect(await sh(container, `dig +short +tries=1 +time=4 @${linkLocalAddress} ${name}`)).toBe(container.address);
}

test("a host that founds or joins a mesh never has a routing rule, also after its router restarts", async () => {
  await sh("h1", "weave launch");
  const { token } = await lab.json<{ token: string }>("h1", "invite", "--address=10.99.0.1");
  await sh("h2", `weave join ${token}; weave status --ready --wait=60s`);
  for (const host of ["h1", "h2"]) {
    await lab.hostAddress(host);
    await expectResponse(host, `first-${host}`);
  }
  await sh("h2", "weave stop; weave launch; weave status --ready --wait=60s");
  await expectResponse("h2", "second");
  expect([await hasHadRoutingRule("h1"), await hasHadRoutingRule("h2")]).toEqual([false, false]);
});

test("a container of a separate network gets responses, although the host has no address there", async () => {
  await sh("h1", "weave network add db");
  await expectResponse("h1", "third", "--network db");
  expect(await hasHadRoutingRule("h1")).toBe(true);
});

test("a container gets responses from a host that cannot take an address, also after its router restarts", async () => {
  await sh("h3", "ip address add 10.200.3.3/32 dev lo; weave launch --ipalloc-range 10.200.0.0/16");
  await soon(() => says("h3", "weave status")).toContain("has no mesh address");
  const container = await lab.attach("h3", "--name fourth");
  const query = () => sh(container, `dig +short +tries=1 +time=4 @${linkLocalAddress} fourth`);
  expect(await query()).toBe(container.address);
  await sh("h3", "weave stop; weave launch; weave status --ready --wait=60s");
  expect(await query()).toBe(container.address);
});
