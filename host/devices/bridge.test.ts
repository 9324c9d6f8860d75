/** Bridge, TAP device and forwarding entries, in namespaces of our own; needs root. */
import { expect, test } from "vitest";
import { getLink } from "../netlink/link.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { addBridgePort, ensureBridge, removeBridge } from "./bridge.ts";
import { ensureTap } from "./tap.ts";

const options = { name: "weave", mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 62_400 };

test("the bridge is made once, made right again, and keeps its MAC and MTU whatever joins", async () => {
  await using host = await scratchNamespace("h");
  const first = await ensureBridge(host.kernel, options);
  expect(first).toMatchObject({
    mac: options.mac,
    mtu: 1400,
    options: { IFLA_BR_MCAST_SNOOPING: 1, IFLA_BR_STP_STATE: 0 },
  });
  await ensureTap("weave-tap", 1400, host.path);
  await addBridgePort("weave", "weave-tap", { isolated: true, learning: false }, host.path);
  await host.run("ip", "link", "add", "small", "mtu", "1000", "type", "bridge");
  await host.run("ip", "link", "set", "weave", "address", "02:00:00:00:00:77", "mtu", "900");
  await host.run("ip", "link", "set", "weave", "type", "bridge", "mcast_snooping", "0");
  const again = await ensureBridge(host.kernel, options);
  expect(again).toMatchObject({ index: first.index, mac: options.mac, mtu: 1400 });
  expect(again.options.IFLA_BR_MCAST_SNOOPING).toBe(1);
  expect((await getLink("weave-tap", host.path))?.port).toMatchObject({
    IFLA_BRPORT_ISOLATED: 1,
    IFLA_BRPORT_LEARNING: 0,
  });
  expect((await host.run("ip", "-6", "addr", "show")).stdout).not.toContain("fe80");
  await removeBridge(host.kernel, "weave");
  await removeBridge(host.kernel, "weave");
  expect(await getLink("weave", host.path)).toBeUndefined();
});

test("a name that is something else's is refused", async () => {
  await using host = await scratchNamespace("h");
  for (const name of ["weave", "weave-tap"]) await host.run("ip", "link", "add", name, "type", "ifb");
  await expect(ensureBridge(host.kernel, options)).rejects.toMatchObject({ code: "HOST_INTERFACE_TAKEN" });
  await expect(ensureTap("weave-tap", 1400, host.path)).rejects.toMatchObject({ code: "HOST_INTERFACE_TAKEN" });
});
