/** Guard, interfaces and routes of a mesh that routes, in a namespace of our own; needs root. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import type { HostId } from "../../base/host-id.ts";
import { addBridgePort, ensureBridge } from "../../host/devices/bridge.ts";
import { ensureTap } from "../../host/devices/tap.ts";
import { removeAllRouting } from "../../host/kernel/routing.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { declareRoutes, kernelRouteFor } from "./host-routes.ts";
import { ensureRouted, guardRouted, type RoutedConsent, setRoutedConsent } from "./routed.ts";

const range = { address: 0x0a200000, prefixLength: 12 };
const settings = { mac: "02:00:00:00:00:01", range, port: 6784, consent: "plain", consentMs: undefined } as const;
const peer = "02:00:00:00:00:02" as HostId;

/** With bridge and TAP device as a mesh of one segment has them. */
async function ground(label: string): Promise<ScratchNamespace> {
  const host = await scratchNamespace(label);
  await ensureBridge(host.kernel, { name: "weave", mac: settings.mac, mtu: 1376, gsoMaxSize: 65_536 });
  await ensureTap("weave-tap", 1376, host.path);
  await addBridgePort("weave", "weave-tap", { isolated: true, learning: true }, host.path);
  return host;
}

test("what was agreed outlives a launch with the same consent, and no other", async () => {
  await using host = await ground("consent");
  const elements = async () => (await host.run("nft", "list", "set", "inet", "weave", "routed.next_hops")).stdout;
  await guardRouted(host.kernel, settings);
  await ensureRouted(host.kernel, settings);
  await setRoutedConsent(
    { nextHops: [["eth0", "10.0.0.2"]], blocks: new Set(["10.36.0.0/14", "10.44.0.1/32"]), hosts: new Set() },
    undefined,
    host.path,
  );
  const former = async () => (await host.run("nft", "list", "set", "inet", "weave", "routed.former_blocks")).stdout;
  await guardRouted(host.kernel, settings);
  expect(await elements()).toContain("10.0.0.2");
  // A router that starts has no agreements yet, and may end soon.
  await setRoutedConsent({ nextHops: [], blocks: new Set(), hosts: new Set() }, undefined, host.path);
  await guardRouted(host.kernel, settings);
  for (const block of ["10.36.0.0/14", "10.44.0.1"]) expect(await former()).toContain(`${block} timeout 2m`);
  await guardRouted(host.kernel, { ...settings, consent: "guarded" });
  expect(await elements()).not.toContain("10.0.0.2");
  expect(await former()).not.toContain("10.36.0.0");
});

test("what was agreed for a while ends by itself, unless it is renewed", async () => {
  await using host = await ground("lifetime");
  await guardRouted(host.kernel, settings);
  const agreed: RoutedConsent = {
    nextHops: [["eth0", "10.0.0.2"]],
    blocks: new Set(["10.36.0.0/14"]),
    hosts: new Set(["10.36.0.1"]),
  };
  const listed = async () => (await host.run("nft", "list", "table", "inet", "weave")).stdout;
  await setRoutedConsent(agreed, 2_000, host.path);
  await setRoutedConsent(agreed, 60_000, host.path);
  await sleep(2_500);
  const renewed = await listed();
  for (const one of ["10.0.0.2", "10.36.0.0/14", "10.36.0.1"]) expect(renewed).toContain(`${one} timeout 1m`);
  await setRoutedConsent(agreed, 500, host.path);
  await vi.waitFor(async () => expect(await listed()).not.toMatch(/10\.(0|36)\.0/), 5_000);
});

test("what the kernel does not take leaves nothing agreed, rather than what was", async () => {
  await using host = await ground("refused");
  await guardRouted(host.kernel, settings);
  const nextHops = [["eth0", "10.0.0.2"]] as const;
  await setRoutedConsent({ nextHops, blocks: new Set(["10.40.0.0/14"]), hosts: new Set() }, undefined, host.path);
  const overlapping = new Set(["10.36.0.0/14", "10.36.0.0/15"]);
  const failing = setRoutedConsent({ nextHops: [], blocks: overlapping, hosts: new Set() }, undefined, host.path);
  await expect(failing).rejects.toMatchObject({ code: "HOST_NFTABLES_REFUSED" });
  expect((await host.run("nft", "list", "table", "inet", "weave")).stdout).not.toMatch(/10\.(0|40)\.0/);
});

test("the host's own networks keep their routes, older or newer than ours, and ours go without a trace", async () => {
  await using host = await ground("own");
  const show = async (...what: string[]) => (await host.run("ip", "-4", ...what)).stdout;
  const addNetwork = async (name: string, address: string) => {
    await host.run("ip", "link", "add", name, "type", "veth", "peer", "name", `${name}-end`);
    await host.run("ip", "address", "add", address, "dev", name);
    for (const end of [name, `${name}-end`]) await host.run("ip", "link", "set", end, "up");
  };
  await addNetwork("older", "10.40.0.1/16");
  const [rules, routes] = [await show("rule"), await show("route")];
  await guardRouted(host.kernel, settings);
  // As a launch with another range would have left them.
  await ensureRouted(host.kernel, { ...settings, range: { address: 0x0a000000, prefixLength: 8 } });
  await ensureRouted(host.kernel, settings);
  expect(await show("rule")).not.toContain("10.0.0.0/8");
  const blocks = ["10.40.0.0/16", "10.41.0.0/16", "10.42.0.0/16"];
  await declareRoutes(
    host.kernel,
    blocks.map((block) => kernelRouteFor(block, { kind: "sleeve", owner: peer }, 1376)),
  );
  await addNetwork("newer", "10.41.0.1/16");
  expect(await show("route", "get", "10.40.0.9")).toContain("dev older");
  expect(await show("route", "get", "10.41.0.9")).toContain("dev newer");
  expect(await show("route", "get", "10.42.0.9")).toContain("dev weave-tap");
  await host.run("ip", "link", "del", "newer");
  await removeAllRouting(host.path);
  expect([await show("rule"), await show("route")]).toEqual([rules, routes]);
});
