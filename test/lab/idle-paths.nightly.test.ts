/** Paths without traffic are hardly probed, and traffic still leaves one that died meanwhile (decision 0087). */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { addressOf, awaitCarried, backMsMax, cut, vxlanPort } from "./fast-path-lab.ts";
import { counting, type MeshLab, meshLab } from "./mesh-lab.ts";

const vxlan = meshLab({ hosts: 3, open: true });
const routed = meshLab({ hosts: 2, open: true, words: ["--flag=--mode=routed"] });
const blocked = meshLab({ hosts: 2, words: ["--nat=h2=udp-blocked"] });
const ping = (lab: MeshLab, to: string, ...flags: string[]) => lab.ok("h1c1", "ping", "-c1", ...flags, lab.address(to));

beforeAll(async () => {
  for (const lab of [vxlan, routed, blocked]) {
    // Router solicitations are traffic too, and frequent in a container's first minutes.
    for (const { name } of lab.containers()) await lab.ok(name, "sysctl", "net.ipv6.conf.all.disable_ipv6=1");
    await ping(lab, "h2c1", "-w30");
  }
  await ping(vxlan, "h3c1", "-w30");
  await sleep(85_000);
});

test("idle hosts send next to nothing", async () => {
  const sent = (lab: MeshLab, packets: string) => counting(lab, "h1", "sent", "postrouting priority 0", packets);
  const probes = `udp dport ${vxlanPort}`;
  const counts = await Promise.all([sent(vxlan, probes), sent(routed, probes), sent(blocked, "tcp sport 6783")]);
  await sleep(20_000);
  const [byVxlan, byRoutes, byTcp] = await Promise.all(counts.map((count) => count()));
  expect.soft({ byVxlan, byRoutes }).toEqual({ byVxlan: 0, byRoutes: 0 });
  expect(byTcp).toBeLessThan(10);
});

test("traffic returns to a resting fast path", async () => {
  const stream = vxlan.start("h1c1", "ping", "-i0.01", vxlan.address("h2c1"));
  expect(await awaitCarried(vxlan, ["h1", "h2"], true)).toBeLessThan(backMsMax);
  await stream.stop();
});

test("no packet is lost on a fast path that died while it rested", async () => {
  await cut(vxlan, ["h1", "h3"], vxlanPort, ["from", "to"]);
  await ping(vxlan, "h3c1", "-W3");
});

test("broadcasts leave a path that died while it was idle", async () => {
  await vxlan.lab("cut", "h2", "h3");
  const arrived = await counting(vxlan, "h3c1", "arrived", "prerouting priority 0", "ip daddr 255.255.255.255");
  await vxlan.exec("h2c1", "ping", "-b", "-Iethwe", "-c40", "-i0.1", "-W0.1", "255.255.255.255");
  expect(await arrived()).toBeGreaterThan(10);
});

test("traffic leaves a route that died while it was idle", async () => {
  const rule = `iifname eth0 ip saddr != ${addressOf(routed, "h1")} drop`;
  await routed.ok("h2", "nft", `table ip cut { chain c { type filter hook prerouting priority -400; ${rule}; }; }`);
  await ping(routed, "h2c1", "-i0.1", `-w${backMsMax / 1_000}`);
});
