/** In an encrypted mesh, packets travel in plaintext only between two members that both trust the underlay. Captures show it. */

import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { switchNetns } from "../../../weave-cli/lab/state.ts";
import { switchBridge } from "../../../weave-cli/lab/underlay.ts";
import { expectShutOut, reach } from "../support/attacks/intrusion.ts";
import {
  addressOf,
  awaitCarried,
  counter,
  expectClean,
  netnsOf,
  peerOf,
  sleevePort,
  vxlanPort,
  vxlanSender,
} from "../support/datapath/fast-path-lab.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { eventually, stepsOn } from "../support/steps.ts";
import { sendNumbered } from "../support/traffic/numbered-datagrams.ts";
import { startPing } from "../support/traffic/ping-stream.ts";
import { macOf } from "../support/traffic/tap-capture.ts";
import { packetsIn, UnderlayCapture } from "../support/traffic/underlay-capture.ts";
import { isProbe, vxlanIn } from "../support/traffic/vxlan-in-capture.ts";

describe("h1 and h2 trust each other's underlay, and h3 trusts them without being trusted", () => {
  let capture: UnderlayCapture;
  beforeAll(() => {
    capture = new UnderlayCapture(lab.name);
  });
  const lab = meshLab({ hosts: 3, words: ["--flag=--fast-path=trusted=10.99.0.1/32,10.99.0.2/32"] });
  afterAll(() => capture.remove());

  test("there is plaintext between those two only, only after both agreed, and the status says so", async () => {
    const stream = await sendNumbered(lab, "h1c1", "h2c1", { port: 7_001 });
    const sealed = await sendNumbered(lab, "h3c1", "h1c1", { port: 7_002 });
    await awaitCarried(lab, ["h1", "h2"], true);
    const shown = await lab.ok("h1", "weave", "status", "connections");
    expect(shown).toMatch(/h2 +established +PLAINTEXT via VXLAN +direct/);
    expect(shown).toMatch(/h3 +established +encrypted \S+ +direct/);
    expect(await lab.ok("h1", "weave", "status")).toMatch(/^h2 .* direct +NO .*\nh3 .* direct +yes /m);
    expect((await peerOf(lab, "h1", "h2"))?.candidates[0]?.why).toContain("unencrypted");
    expect((await peerOf(lab, "h1", "h3"))?.candidates[0]?.why).toContain("does not trust the underlay of 10.99.0.3");
    expect((await peerOf(lab, "h3", "h1"))?.candidates[0]?.why).toContain("the peer declined it");

    // And agreed anew, while the stream presses.
    await lab.ok("h2", "weave", "stop");
    await awaitCarried(lab, ["h1", "h2"], false);
    const stoppedAt = Date.now();
    await lab.lab("start", "h2");
    await awaitCarried(lab, ["h1", "h2"], true);
    await sealed.stop();
    expectClean(await stream.stop());

    const { frames, others } = vxlanIn(await capture.end(), vxlanPort);
    const pairs = new Set(frames.map(({ from, to }) => `${from} ${to}`));
    expect([...pairs].sort()).toEqual(["10.99.0.1 10.99.0.2", "10.99.0.2 10.99.0.1"]);
    for (const since of [0, stoppedAt]) {
      const seen = frames.filter(({ at }) => at > since);
      const first = seen.findIndex((frame) => !isProbe(frame));
      const senders = new Set(seen.slice(0, first).map(({ from }) => from));
      expect([...senders].sort()).toEqual(["10.99.0.1", "10.99.0.2"]);
    }
    for (const container of ["h1c1", "h2c1", "h3c1"]) {
      const mac = Buffer.from((await macOf(lab, container)).replaceAll(":", ""), "hex");
      expect(others.includes(mac), `the MAC of ${container} outside VXLAN`).toBe(false);
    }
  });

  test("a host takes no VXLAN from an address that it has not agreed with", async () => {
    const drops = async () => (await lab.client("h1").call("GET /v1/status")).datapath.drops["stranger"] ?? 0;
    const before = await counter(lab, "h1", "stranger");
    // From the switch, because a host lets no such packet out.
    const netns = netnsOfName(switchNetns(lab));
    await run("ip", ["address", "add", "10.99.0.77/16", "dev", switchBridge], { netns });
    await run("python3", ["-c", vxlanSender("10.99.0.77", addressOf(lab, "h1"), vxlanPort)], { netns });
    await eventually(() => counter(lab, "h1", "stranger")).toBe(before + 1);
    await eventually(drops).toBe(before + 1);
  });

  test("takes nothing from containers on hosts' own ports, also where a host translates their addresses", async () => {
    // A gateway forwards, and an exposed host translates.
    await lab.client("h1").call("POST /v1/gateway");
    const gateway = (await lab.ok("h1", "weave", "expose")).trim();
    await lab.ok("h1c1", "ip", "route", "replace", "default", "via", gateway);
    const other = addressOf(lab, "h2");
    await lab.ok("h2", "nft", "add table inet t; add chain inet t in { type filter hook input priority -400; }");
    const arrived = async (port: number) => {
      const rule = `udp dport ${port} udp length 11`;
      await lab.ok("h2", "nft", `add rule inet t in ip saddr ${addressOf(lab, "h1")} ${rule} counter`);
      const program = `import socket; socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b"abc", ("${other}", ${port}))`;
      await lab.ok("h1c1", "python3", "-c", program);
      await sleep(300);
      return Number(
        /packets (\d+)/.exec((await lab.ok("h2", "nft", "list", "table", "inet", "t")).split(rule)[1] ?? "")?.[1],
      );
    };
    const connects = async (from: string, to: string, port = sleevePort) => {
      const program = `import socket; socket.create_connection(("${to}", ${port}), 2)`;
      return (await lab.exec(from, "python3", "-c", program)).status === 0;
    };
    expect(await arrived(vxlanPort + 1)).toBe(1);
    expect(await arrived(vxlanPort)).toBe(0);
    expect(await connects("h1", other)).toBe(true);
    for (const address of [other, gateway, addressOf(lab, "h1")]) expect(await connects("h1c1", address)).toBe(false);
    await lab.ok("h1", "weave", "hide");
  });

  test("a host drops the packets of an ejected one, whose kernel goes on sending", async () => {
    const ping = await startPing(lab, "h2c1", "h1c1");
    await awaitCarried(lab, ["h2", "h1"], true);
    await reach(lab, "h2c1", "h1c1");
    await ping.program.stop();
    await expectShutOut(lab, "h2", "h1", ["h1"]);
  });
});

describe("a routed mesh that trusts no underlay", () => {
  let capture: UnderlayCapture;
  beforeAll(() => {
    capture = new UnderlayCapture(lab.name);
  });
  const lab = meshLab({ hosts: 2, words: ["--flag=--mode=routed"] });
  const { pings, reaches, statusOf } = stepsOn(lab);
  afterAll(() => capture.remove());

  test("puts no container's packet on the wire, though a route leads there", async () => {
    const floods = async () => (await statusOf("h1")).datapath.totals["floodsOut"];
    const before = await floods();
    await reaches("h1c1", "h2c1");
    // A host is found by its name, though nothing was heard from it yet.
    expect(await floods()).toBe(before);
    const netns = netnsOf(lab, "h1");
    const route = ["route", "replace", `${lab.address("h2c1")}/32`, "via", addressOf(lab, "h2"), "dev", "eth0"];
    await run("ip", route, { netns });
    expect(await pings("h1c1", "h2c1")).toBe(false);
    const { stdout } = await run("nft", ["list", "counter", "inet", "weave", "routed.dropped_unconsented"], { netns });
    expect(stdout).toMatch(/packets [1-9]/);
    await run("ip", ["route", "del", `${lab.address("h2c1")}/32`], { netns });
    await reaches("h1c1", "h2c1");
    const { bytes } = await capture.end();
    expect(packetsIn(bytes, "udp port 6783").length).toBeGreaterThan(10);
    expect(packetsIn(bytes, "net 10.32.0.0/13")).toEqual([]);
    expect(await lab.ok("h1", "ip", "link")).not.toContain("weave-rt-");
  });
});
