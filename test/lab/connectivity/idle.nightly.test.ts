/**
 * Paths without traffic are hardly probed, and a failure is still noticed when it matters
 * (docs/design/paths.md#detecting-a-dead-path and mesh/README.md#pings-and-roll-calls).
 */

import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import {
  addressOf,
  awaitCarried,
  backMsMax,
  cut,
  pathBecomes,
  peerOf,
  vxlanPort,
} from "../support/datapath/fast-path-lab.ts";
import { counting, type MeshLab, meshLab, until } from "../support/mesh-lab.ts";
import { eventually } from "../support/steps.ts";

/** Stops the host's processes. Unlike killed ones, they do not close their connections. */
async function freeze(lab: MeshLab, host: string): Promise<Disposable> {
  const { router, datapath } = await lab.client(host).call("GET /v1/status");
  const signal = (name: string) => [router.pid, datapath.pid as number].map((pid) => process.kill(pid, name));
  signal("SIGSTOP");
  return { [Symbol.dispose]: () => void signal("SIGCONT") };
}

describe("after 85 s of rest", () => {
  const vxlan = meshLab({ hosts: 3, open: true });
  const routed = meshLab({ hosts: 2, open: true, words: ["--flag=--mode=routed"] });
  const blocked = meshLab({ hosts: 2, words: ["--nat=h2=udp-blocked"] });
  const ping = (lab: MeshLab, to: string, ...flags: string[]) =>
    lab.ok("h1c1", "ping", "-c1", ...flags, lab.address(to));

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
});

describe("in an idle mesh", () => {
  const lab = meshLab({ hosts: 3, topology: "line" });

  test("a query for a name tests the way to its host", async () => {
    const connections = async () =>
      (await lab.client("h2").call("GET /v1/status")).connections.filter(({ state }) => state === "established").length;
    const ask = async () =>
      expect(await lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, "h3c1")).toContain(lab.address("h3c1"));
    await sleep(25_000);
    // The next answer comes from the cache.
    await ask();
    await sleep(3_000);
    // Its datapath still answers, so nothing else shows the failure.
    const { pid } = (await lab.client("h3").call("GET /v1/status")).router;
    process.kill(pid, "SIGSTOP");
    try {
      await sleep(11_000);
      expect(await connections()).toBe(2);
      await ask();
      await until(async () => (await connections()) === 1, { what: "h2 to drop h3", timeoutMs: 15_000, everyMs: 500 });
    } finally {
      process.kill(pid, "SIGCONT");
    }
  });
});

describe.each([
  ["on the fast path", "h2", []],
  ["on the TCP fallback", "h1", ["--nat=h3=udp-blocked"]],
  ["behind a relay", "h2", ["--nat=h2=symmetric,h3=symmetric"]],
])("a host with traffic %s", (_, sender, words) => {
  const lab = meshLab({ hosts: 3, open: words.length === 0, words });

  test("is missed long before the keepalive would show it", async () => {
    await lab.start(`${sender}c1`, "ping", "-i0.5", lab.address("h3c1")).printed("bytes from");
    await sleep(20_000);
    const { id } = (await lab.client("h3").call("GET /v1/status")).router;
    const isGone = async () =>
      !(await lab.client(sender).call("GET /v1/status")).peers.some((one) => one.id === id && one.reachable);
    using _h3 = await freeze(lab, "h3");
    await eventually(isGone, 20_000).toBe(true);
  });
});

describe("two hosts behind NATs that forget soon, in an open mesh, where only keepalives are sealed", () => {
  const natTimeoutMs = 4_000;
  const nats = "--nat=h2=port-restricted,h3=port-restricted";
  const lab = meshLab({ hosts: 3, open: true, words: [nats, `--nat-timeout=${natTimeoutMs}ms`] });
  const pings = async () => (await lab.exec("h2c1", "ping", "-c1", "-W5", lab.address("h3c1"))).status === 0;

  test("are direct without encryption, and stay so without traffic", async () => {
    expect(await pings()).toBe(true);
    await pathBecomes(lab, "sleeve", ["h2", "h3"], ["h3", "h2"]);
    for (const began = performance.now(); performance.now() - began < 4 * natTimeoutMs; await sleep(250)) {
      expect((await peerOf(lab, "h2", "h3"))?.path).toBe("sleeve");
    }
    expect(await pings()).toBe(true);
    expect((await peerOf(lab, "h2", "h3"))?.path).toBe("sleeve");
  });
});
