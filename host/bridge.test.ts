/** Bridge, TAP device, forwarding entries and other people's firewalls, in namespaces of our own; needs root. */
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { addBridgePort, ensureBridge, removeBridge } from "./bridge.ts";
import { allowForwarding, withdrawForwarding } from "./firewall.ts";
import { getLink } from "./netlink/link.ts";
import { isInstalled } from "./run.ts";
import { ensureTap } from "./tap.ts";
import { scratchNamespace } from "./testing/scratch-namespace.ts";

const options = { name: "weave", mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 62_400 };

test("the bridge is made once, made right again, and keeps its MAC and MTU whatever joins", async () => {
  await using host = await scratchNamespace("h");
  const first = await ensureBridge(options, host.path);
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
  const again = await ensureBridge(options, host.path);
  expect(again).toMatchObject({ index: first.index, mac: options.mac, mtu: 1400 });
  expect(again.options.IFLA_BR_MCAST_SNOOPING).toBe(1);
  expect((await getLink("weave-tap", host.path))?.port).toMatchObject({
    IFLA_BRPORT_ISOLATED: 1,
    IFLA_BRPORT_LEARNING: 0,
  });
  expect((await host.run("ip", "-6", "addr", "show")).stdout).not.toContain("fe80");
  await removeBridge("weave", host.path);
  await removeBridge("weave", host.path);
  expect(await getLink("weave", host.path)).toBeUndefined();
});

test("a name that is something else's is refused", async () => {
  await using host = await scratchNamespace("h");
  for (const name of ["weave", "weave-tap"]) await host.run("ip", "link", "add", name, "type", "ifb");
  await expect(ensureBridge(options, host.path)).rejects.toMatchObject({ code: "HOST_INTERFACE_TAKEN" });
  await expect(ensureTap("weave-tap", 1400, host.path)).rejects.toMatchObject({ code: "HOST_INTERFACE_TAKEN" });
});

test("Docker's chain gets our rules once, more for a gateway, and they go again", async () => {
  if (!(await isInstalled("iptables"))) return;
  await using host = await scratchNamespace("h");
  await allowForwarding("weave", host.path);
  await host.run("iptables", "-N", "DOCKER-USER");
  await host.run("iptables", "-A", "FORWARD", "-j", "DOCKER-USER");
  for (let i = 0; i < 2; i++) {
    await allowForwarding("weave", host.path);
  }
  const ours = [
    "-A DOCKER-USER -i weave -o weave -j ACCEPT",
    "-A DOCKER-USER -i docker_gwbridge -o docker_gwbridge -m conntrack --ctstate DNAT -j ACCEPT",
  ];
  const rules = async () => (await host.run("iptables", "-S", "DOCKER-USER")).stdout.trim().split("\n").slice(1);
  expect(await rules()).toEqual(ours);
  await ensureBridge(options, host.path);
  await host.run("ip", "address", "add", "10.32.0.1/12", "dev", "weave");
  // The administrator's own, and the end that older releases of Docker give the chain.
  const others = ["-A DOCKER-USER -i weave -d 192.0.2.0/24 -j DROP", "-A DOCKER-USER -j RETURN"];
  for (const rule of others) await host.run("iptables", ...rule.split(" "));
  const gateway = [
    "-A DOCKER-USER -i weave -o docker0 -j RETURN",
    "-A DOCKER-USER -i weave -o docker_gwbridge -j RETURN",
    "-A DOCKER-USER -i weave -o br-+ -j RETURN",
    "-A DOCKER-USER -i weave -j ACCEPT",
    "-A DOCKER-USER -o weave -j ACCEPT",
  ];
  const [drop = "", end = ""] = others;
  const listed = "-A DOCKER-USER -d 192.0.2.0/24 -i weave -j DROP";
  for (let i = 0; i < 2; i++) await allowForwarding("weave", host.path);
  expect(await rules()).toEqual([...ours, listed, ...gateway, end]);
  await host.run("iptables", "-D", "DOCKER-USER", "-i", "weave", "-o", "br-+", "-j", "RETURN");
  await allowForwarding("weave", host.path);
  expect(await rules()).toEqual([...ours, listed, ...gateway, end]);
  // Two networks of Docker whose bridges have names of their own. Then it removes one.
  await host.run("iptables", "-N", "DOCKER-BRIDGE");
  for (const name of ["old", "shop", "br-1"])
    await host.run("iptables", "-A", "DOCKER-BRIDGE", "-o", name, "-j", "DROP");
  await allowForwarding("weave", host.path);
  await host.run("iptables", "-D", "DOCKER-BRIDGE", "1");
  await allowForwarding("weave", host.path);
  const named = "-A DOCKER-USER -i weave -o shop -m comment --comment weave -j RETURN";
  expect(await rules()).toEqual([...ours, listed, ...gateway.toSpliced(3, 0, named), end]);
  await host.run("ip", "address", "flush", "dev", "weave");
  await allowForwarding("weave", host.path);
  expect(await rules()).toEqual([...ours, listed, end]);
  for (const rule of [drop, end]) await host.run("iptables", ...rule.replace("-A", "-D").split(" "));
  // In a routed mesh, packets on the bridge also come from and go to other interfaces.
  await allowForwarding("weave", host.path, true);
  expect(await rules()).toContain("-A DOCKER-USER -o weave -j ACCEPT");
  await withdrawForwarding("weave", host.path);
  await withdrawForwarding("weave", host.path);
  expect(await rules()).toEqual([]);
});

test("rules wait while another program holds the lock of iptables-legacy", { timeout: 60_000 }, async () => {
  await using host = await scratchNamespace("h");
  const folder = mkdtempSync(`${tmpdir()}/xtables-`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  symlinkSync("/usr/sbin/iptables-legacy", `${folder}/iptables`);
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  vi.stubEnv("XTABLES_LOCKFILE", `${folder}/lock`);
  await host.run("iptables", "-N", "DOCKER-USER");
  // The lock stays with the child after the shell has ended.
  await host.run("sh", "-c", `exec 3>${folder}/lock; flock 3; sleep 7 >/dev/null 2>&1 &`);
  await allowForwarding("weave", host.path);
  expect((await host.run("iptables", "-S")).stdout).toContain("-A DOCKER-USER -i weave -o weave -j ACCEPT");
});
