/**
 * The kernel's own path between hosts: used where nothing is encrypted, left and taken again when VXLAN, the sleeve or one direction
 * fails, also while a router is away. Streams of numbered datagrams show that nothing arrives twice or comes back, and how long nothing
 * arrived. plaintext.slow.test.ts has the fast path of encrypted meshes, and strangers.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import { run } from "../../../host/run.ts";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import {
  addressOf,
  awaitCarried,
  backMsMax,
  cut,
  expectClean,
  netnsOf,
  pathBecomes,
  peerOf,
  sleevePort,
  vxlanPort,
} from "../support/datapath/fast-path-lab.ts";
import { sectionText } from "../support/host/shared-tables.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { stepsOn } from "../support/steps.ts";
import { sendNumbered } from "../support/traffic/numbered-datagrams.ts";

type Pair = readonly [from: string, to: string];

describe("a mesh without encryption", () => {
  const lab = meshLab({ hosts: 4, ipv6: true, open: true });
  const { tries, statusOf, reaches } = stepsOn(lab);
  let port = 7_000;

  /** A stream that the kernel carries. */
  async function carried([from, to]: Pair) {
    const stream = await sendNumbered(lab, `${from}c1`, `${to}c1`, { port: ++port });
    await awaitCarried(lab, [from, to], true);
    return stream;
  }

  describe.concurrent("of whose pairs each loses something else", () => {
    // Each pair has one scenario, so that no flap of another one damps it; cut at the second host.
    test.each([
      { pair: ["h1", "h2"], what: "both ways", directions: ["from", "to"], isOnlyReturnPath: false },
      { pair: ["h1", "h3"], what: "on the stream's way", directions: ["from"], isOnlyReturnPath: false },
      { pair: ["h2", "h4"], what: "on the return path", directions: ["to"], isOnlyReturnPath: true },
    ] as const)(
      "goes on by the sleeve when VXLAN is cut $what, and back",
      async ({ pair, directions, isOnlyReturnPath }) => {
        const stream = await carried(pair);
        const heal = await cut(lab, [pair[1], pair[0]], vxlanPort, directions);
        const leftMs = await awaitCarried(lab, pair, false);
        // Longer than the damping of one death.
        await sleep(1_000);
        await heal();
        const takenMs = await awaitCarried(lab, pair, true);
        const outcome = await stream.stop();
        expectClean(outcome);
        expect(leftMs).toBeLessThan(backMsMax);
        expect(takenMs).toBeLessThan(backMsMax);
        expect(outcome.gapMs).toBeLessThan(isOnlyReturnPath ? 500 : backMsMax);
      },
    );

    test.each([
      { pair: ["h3", "h4"], what: "both ways", directions: ["from", "to"] },
      { pair: ["h2", "h3"], what: "one way", directions: ["from"] },
    ] as const)("notices nothing when the sleeve is cut $what", async ({ pair, directions }) => {
      const stream = await carried(pair);
      // Over both families, or it would go on over the other one.
      const heal = await cut(lab, [pair[1], pair[0]], sleevePort, directions);
      const healIpv6 = await cut(lab, [pair[1], pair[0]], sleevePort, directions, `fd99::${pair[0].slice(1)}`);
      const isLeft = async () => {
        const sleeve = (await peerOf(lab, pair[0], pair[1]))?.candidates[1];
        return sleeve?.state !== "ready" || sleeve.why.includes("control connection (TCP)");
      };
      await until(isLeft, { what: "the sleeve to be found dead", everyMs: 500 });
      await awaitCarried(lab, pair, true);
      await Promise.all([heal(), healIpv6()]);
      const outcome = await stream.stop();
      expectClean(outcome);
      expect(outcome.lost).toBe(0);
    });

    test("takes a path that flaps back later each time", async () => {
      const pair = ["h1", "h4"] as const;
      const stream = await carried(pair);
      let takenMs = 0;
      for (let flap = 0; flap < 3; flap++) {
        const heal = await cut(lab, [pair[1], pair[0]], vxlanPort, ["from", "to"]);
        await awaitCarried(lab, pair, false);
        // It heals before the command returns, on a busy machine long before.
        const healedAt = performance.now();
        await heal();
        await awaitCarried(lab, pair, true);
        takenMs = performance.now() - healedAt;
      }
      // Twelve answers in a row, 200 ms apart.
      expect(takenMs).toBeGreaterThan(2_000);
      expectClean(await stream.stop());
    });
  });

  test("tells what the kernel carries, and the sleeve counts none of it", async () => {
    // On a slow machine the path may rest by now.
    await lab.ok("h3c1", "ping", "-c2", "-i0.5", lab.address("h1c1"));
    const before = await peerOf(lab, "h3", "h1");
    await lab.ok("h3c1", "ping", "-q", "-c200", "-i0.002", "-s1300", lab.address("h1c1"));
    // Listings serve for a second.
    await sleep(1_000);
    const after = await peerOf(lab, "h3", "h1");
    expect(after?.path).toBe("fast");
    expect((after?.framesOut ?? 0) - (before?.framesOut ?? 0)).toBeLessThan(10);
    for (const direction of ["In", "Out"] as const) {
      const grown = (after?.fast?.[`bytes${direction}`] ?? 0) - (before?.fast?.[`bytes${direction}`] ?? 0);
      expect(grown).toBeGreaterThanOrEqual(200 * 1_350);
    }
    expect(after?.fast).toMatchObject({ probes: expect.any(Number), rttMicros: expect.any(Number) });
    expect(await lab.ok("h3", "weave", "status", "connections")).toMatch(/unencrypted +direct .* vxlan-in=\d/);
  });

  describe.concurrent("of which parts die", () => {
    test("loses nothing when a router dies, and leaves a dead path without it", async () => {
      const pair = ["h1", "h2"] as const;
      const quiet = await carried(pair);
      await lab.lab("kill", "h1");
      await sleep(1_000);
      await awaitCarried(lab, pair, true);
      const undisturbed = await quiet.stop();
      expect(undisturbed.lost).toBe(0);

      const stream = await carried(pair);
      const heal = await cut(lab, ["h2", "h1"], vxlanPort, ["from", "to"]);
      await awaitCarried(lab, pair, false);
      await heal();
      await lab.lab("start", "h1");
      await awaitCarried(lab, pair, true);
      const outcome = await stream.stop();
      expectClean(outcome);
      expect(outcome.gapMs).toBeLessThan(backMsMax);
    });

    test("is back after its rules were flushed, the bridge got another MAC, and its datapath process died", async () => {
      const pair = ["h3", "h4"] as const;
      const stream = await carried(pair);
      await run("nft", ["flush", "ruleset"], { netns: netnsOf(lab, "h3") });
      // The router's periodic check may repair both faults before an interruption shows. The counters went with the rules.
      await awaitCarried(lab, pair, true);
      await run("ip", ["link", "set", "weave", "address", "02:11:22:33:44:55"], { netns: netnsOf(lab, "h3") });
      // Without a repair, the probes have failed by then.
      await sleep(3_000);
      await awaitCarried(lab, pair, true);
      await lab.lab("kill", "h3", "--datapath");
      await awaitCarried(lab, pair, true);
      const outcome = await stream.stop();
      expectClean(outcome);
      expect(outcome.gapMs).toBeLessThan(backMsMax);
    });
  });

  test("follows an address, and with it its MAC, to another host", async () => {
    const address = "10.39.250.9";
    await using container = await scratchNamespace("moving");
    const pings = lab.start("h3c1", "ping", "-i0.02", address);
    onTestFinished(() => pings.stop());
    await lab.ok("h1", "weave", "attach", `${address}/13`, container.path);
    await awaitCarried(lab, ["h3", "h1"], true);
    await lab.ok("h1", "weave", "detach", container.path);
    await lab.ok("h2", "weave", "attach", `${address}/13`, container.path);
    expect(await awaitCarried(lab, ["h3", "h2"], true)).toBeLessThan(backMsMax);
    expect(await awaitCarried(lab, ["h3", "h1"], false)).toBeLessThan(backMsMax);
    await lab.ok("h2", "weave", "detach", container.path);
  });

  test("does not call a host ready whose datapath process hangs, and is fast again when it runs", async () => {
    const isReady = async (host: string) => (await tries(host, "status", "--ready")).status === 0;
    const stream = await carried(["h3", "h4"]);
    // Its router lives, and so do its connections.
    const { pid } = (await statusOf("h4")).datapath;
    process.kill(pid as number, "SIGSTOP");
    try {
      await until(async () => !(await isReady("h4")), { what: "h4 to say that it is not ready" });
      await awaitCarried(lab, ["h3", "h4"], false);
      expect(await isReady("h3")).toBe(true);
    } finally {
      process.kill(pid as number, "SIGCONT");
    }
    await awaitCarried(lab, ["h3", "h4"], true);
    await until(() => isReady("h4"), { what: "h4 to be ready" });
    await stream.stop();
  });

  test("leaves one path that is too narrow, for unicast and multicast, and no other", async () => {
    const streams = await Promise.all([carried(["h2", "h3"]), carried(["h2", "h4"])]);
    await lab.lab("mtu", "h2", "h3", "1400");
    // As long as containers send, and never in fragments.
    await reaches("h2c1", "h3c1", "-Mdo", "-s1348");
    await lab.ok("h3c1", "sysctl", "-w", "net.ipv4.icmp_echo_ignore_broadcasts=0");
    await lab.ok("h3c1", "ip", "address", "add", "239.1.2.3/32", "dev", "ethwe", "autojoin");
    await reaches("h2c1", "239.1.2.3", "-Iethwe", "-Mdo", "-s1348");
    await pathBecomes(lab, "sleeve", ["h2", "h3"]);
    await awaitCarried(lab, ["h2", "h4"], true);
    await lab.lab("mtu", "h2", "h3", "0");
    await awaitCarried(lab, ["h2", "h3"], true);
    await Promise.all(streams.map((stream) => stream.stop()));
  });

  test("keeps containers from the port of a host that has another one", async () => {
    // A gateway forwards, and an exposed host translates.
    await lab.client("h1").call("POST /v1/gateway");
    const gateway = (await lab.ok("h1", "weave", "expose")).trim();
    await lab.ok("h1c1", "ip", "route", "replace", "default", "via", gateway);
    const connects = async (from: string, to: string, port: number) => {
      const program = `import socket; socket.create_connection(("${to}", ${port}), 2)`;
      return (await lab.exec(from, "python3", "-c", program)).status === 0;
    };
    await lab.ok("h4", "weave", "stop");
    const launch = ["launch", "--open", "--foreground", "--port=7000", "--name=h4", `${addressOf(lab, "h1")}:6783`];
    const router = lab.start("h4", "weave", ...launch);
    await lab.ok("h4", "weave", "status", "--ready", "--wait", "60s");
    const anotherPort = (from: string) => connects(from, addressOf(lab, "h4"), 7_000);
    expect(await anotherPort("h1")).toBe(true);
    await until(async () => !(await anotherPort("h1c1")), { what: "the container to be kept out", everyMs: 1_000 });
    await lab.ok("h1", "weave", "hide");
    await router.stop();
  });

  test("stops with the router, and goes with a reset", async () => {
    await lab.ok("h3", "weave", "stop");
    const elements = await sectionText(lab, "h3", "inet", "fast_path");
    expect(elements).toContain("senders");
    expect(elements).not.toContain("elements");
    await lab.ok("h3", "weave", "reset", "--force");
    for (const device of ["weave-vxlan", "weave-vxlan6"]) {
      expect((await lab.exec("h3", "ip", "link", "show", device)).status).not.toBe(0);
    }
    expect(await lab.ok("h3", "nft", "list", "tables")).not.toContain("weave");
  });
});

describe("a mesh whose underlay is IPv6", () => {
  const lab = meshLab({ hosts: 2, open: true, words: ["--underlay=ipv6"] });

  test("has a fast path like any, which is left and taken", async () => {
    const stream = await sendNumbered(lab, "h1c1", "h2c1", { port: 7_001 });
    await awaitCarried(lab, ["h1", "h2"], true, "fd99::2");
    const sent = async () => (await peerOf(lab, "h1", "h2"))?.fast?.bytesOut ?? 0;
    const before = await sent();
    await lab.ok("h1c1", "ping", "-c200", "-w30", "-A", "-Mdo", "-s1348", lab.address("h2c1"));
    await expect.poll(sent, { message: "full-size packets", timeout: 10_000 }).toBeGreaterThan(before + 200 * 1_376);
    const heal = await cut(lab, ["h2", "h1"], vxlanPort, ["from", "to"], "fd99::1");
    await awaitCarried(lab, ["h1", "h2"], false, "fd99::2");
    await heal();
    await awaitCarried(lab, ["h1", "h2"], true, "fd99::2");
    const outcome = await stream.stop();
    expectClean(outcome);
    expect(outcome.gapMs).toBeLessThan(backMsMax);
  });
});
