/** The host's addresses among its containers, in real namespaces. */
import { expect, test } from "vitest";
import { parseAddressWithPrefix } from "../../base/address.ts";
import { ensureBridge } from "../../host/bridge.ts";
import { ipv4Addresses } from "../../host/netlink/address.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { addBridgeAddresses, removeBridgeAddresses, setForwarding } from "./gateway.ts";

const address = parseAddressWithPrefix("10.32.0.1/12")!;

test("addresses are added beside those that are there, and taken away alone", async () => {
  await using host = await scratchNamespace("host");
  await ensureBridge({ name: "weave", mac: "02:00:00:00:00:01", mtu: 1376, gsoMaxSize: 62_400 }, host.path);
  await host.run("ip", "address", "add", "192.0.2.1/24", "dev", "weave");
  for (let time = 0; time < 2; time++) await addBridgeAddresses("weave", [address], [], host.path);
  expect(await ipv4Addresses("weave", host.path)).toEqual([parseAddressWithPrefix("192.0.2.1/24"), address]);
  await setForwarding(true, host.path);
  expect((await host.run("sysctl", "-n", "net.ipv4.ip_forward")).stdout).toBe("1\n");
  for (let time = 0; time < 2; time++) await removeBridgeAddresses("weave", ["10.32.0.1/12"], host.path);
  expect(await ipv4Addresses("weave", host.path)).toHaveLength(1);
});

test("the bridge gets IPv6 addresses also where the host has IPv6 switched off for new interfaces", async () => {
  await using host = await scratchNamespace("host");
  await host.run("sysctl", "-qw", "net.ipv6.conf.default.disable_ipv6=1");
  await ensureBridge({ name: "weave", mac: "02:00:00:00:00:01", mtu: 1376, gsoMaxSize: 62_400 }, host.path);
  await addBridgeAddresses("weave", [], ["fd00::a20:1/108"], host.path);
  expect((await host.run("ip", "-6", "address", "show", "dev", "weave")).stdout).toContain("fd00::a20:1/108");
});
