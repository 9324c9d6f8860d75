/** The route for resets, in a real kernel. */
import { expect, test } from "vitest";
import type { Prefix } from "../../base/ip.ts";
import { Reconciler } from "../../host/kernel/reconciler.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { setResetRoute } from "./reset-route.ts";

const range = "fd00:1::/96" as Prefix;

test("only packets between two mesh addresses get the route, which each later comparison keeps", async () => {
  await using host = await scratchNamespace("host");
  await host.run("ip", "link", "set", "lo", "up");
  const hasRoute = async (...from: string[]) =>
    (await host.run("ip", "route", "get", "fd00:1::2", ...from)).status === 0;
  for (const _launch of [1, 2]) {
    await setResetRoute(Reconciler.real(host.path), range);
    expect([await hasRoute("from", "fd00:1::3"), await hasRoute()]).toEqual([true, false]);
  }
  await setResetRoute(Reconciler.real(host.path), undefined);
  expect(await hasRoute("from", "fd00:1::3")).toBe(false);
});

test("a host with IPv6 disabled does without the route", async () => {
  await using host = await scratchNamespace("host");
  await host.run("sh", "-c", "ip link set lo up; sysctl -qw net.ipv6.conf.all.disable_ipv6=1");
  await setResetRoute(Reconciler.real(host.path), range);
  expect((await host.run("ip", "-6", "rule")).stdout).not.toContain(range);
});
