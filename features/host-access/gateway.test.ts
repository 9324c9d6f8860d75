/** The host's addresses among its containers, in real namespaces. */
import { expect, test } from "vitest";
import { ensureBridge } from "../../host/devices/bridge.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { gatewayState } from "./gateway.ts";

test("the bridge gets IPv6 addresses also where the host has IPv6 switched off for new interfaces", async () => {
  await using host = await scratchNamespace("host");
  await host.run("sysctl", "-qw", "net.ipv6.conf.default.disable_ipv6=1");
  await ensureBridge(host.kernel, { name: "weave", mac: "02:00:00:00:00:01", mtu: 1376, gsoMaxSize: 62_400 });
  await host.kernel.set("gateway", gatewayState([{ device: "weave", address: "fd00::a20:1/108" }], ["weave"]));
  expect((await host.run("ip", "-6", "address", "show", "dev", "weave")).stdout).toContain("fd00::a20:1/108");
});
