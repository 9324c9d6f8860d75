/**
 * The kernel's own path between hosts: used where nothing is encrypted, left and taken again when VXLAN, the sleeve or
 * one direction fails, also while a router is away, and closed to strangers. Streams of numbered datagrams show that
 * nothing arrives twice or comes back, and how long nothing arrived.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import type { DatapathView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import {
  addressOf,
  awaitCarried,
  backMsMax,
  counter,
  cut,
  expectClean,
  netnsOf,
  peerOf,
  sleevePort,
  vxlanPort,
  vxlanSender,
} from "./fast-path-lab.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { sendNumbered } from "./numbered-datagrams.ts";

type Pair = readonly [from: string, to: string];

describe("a mesh without encryption", () => {
  const lab = meshLab({ hosts: 4, open: true });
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
      { pair: ["h1", "h2"], what: "both ways", directions: ["from", "to"], isOneWayBack: false },
      { pair: ["h1", "h3"], what: "on the stream's way", directions: ["from"], isOneWayBack: false },
      { pair: ["h2", "h4"], what: "on the way back", directions: ["to"], isOneWayBack: true },
    ] as const)(
      "goes on by the sleeve when VXLAN is cut $what, and back",
      async ({ pair, directions, isOneWayBack }) => {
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
        expect(outcome.gapMs).toBeLessThan(isOneWayBack ? 500 : backMsMax);
        if (process.env["WEAVE_TEST_FIGURES"]) console.info(pair.join("-"), { leftMs, takenMs, ...outcome });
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
    expect(after?.fast).toMatchObject({ mtu: 1_376 + 50, probes: expect.any(Number), rttMicros: expect.any(Number) });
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
    const address = "10.47.250.9";
    await using container = await scratchNamespace("moving");
    const pings = lab.start("h3c1", "ping", "-i0.02", address);
    onTestFinished(() => pings.stop());
    await lab.ok("h1", "weave", "attach", `${address}/12`, container.path);
    await awaitCarried(lab, ["h3", "h1"], true);
    await lab.ok("h1", "weave", "detach", container.path);
    await lab.ok("h2", "weave", "attach", `${address}/12`, container.path);
    expect(await awaitCarried(lab, ["h3", "h2"], true)).toBeLessThan(backMsMax);
    expect(await awaitCarried(lab, ["h3", "h1"], false)).toBeLessThan(backMsMax);
    await lab.ok("h2", "weave", "detach", container.path);
  });

  test("takes no VXLAN from strangers", async () => {
    const device = /^\d+: (\S+)\s+inet 10\.99\./m.exec(await lab.ok("h3", "ip", "-o", "addr"))?.[1] ?? "";
    await lab.ok("h3", "ip", "addr", "replace", "10.99.0.77/16", "dev", device);
    const before = await counter(lab, "h1", "stranger");
    await lab.ok("h3", "python3", "-c", vxlanSender("10.99.0.77", addressOf(lab, "h1"), vxlanPort));
    expect(await counter(lab, "h1", "stranger")).toBe(before + 1);
    await until(
      async () => (await lab.json<DatapathView>("h1", "status", "datapath")).drops["stranger"] === before + 1,
      { what: "the status to count the stranger's datagram" },
    );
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

    // A host with another port: the router updates the kernel.
    await lab.ok("h4", "weave", "stop");
    const launch = ["launch", "--open", "--foreground", "--port=7000", "--name=h4", `${addressOf(lab, "h1")}:6783`];
    const router = lab.start("h4", "weave", ...launch);
    await lab.ok("h4", "weave", "status", "--ready", "--wait", "60");
    const anotherPort = (from: string) => connects(from, addressOf(lab, "h4"), 7_000);
    expect(await anotherPort("h1")).toBe(true);
    await until(async () => !(await anotherPort("h1c1")), { what: "the container to be kept out", everyMs: 1_000 });
    await lab.ok("h1", "weave", "hide");
    await router.stop();
  });

  test("stops with the router, and goes with a reset", async () => {
    await lab.ok("h3", "weave", "stop");
    const elements = await lab.ok("h3", "nft", "list", "table", "inet", "weave_fast_path");
    expect(elements).not.toContain("elements");
    await lab.ok("h3", "weave", "reset", "--force");
    for (const device of ["weave-vxlan", "weave-vxlan6"]) {
      expect((await lab.exec("h3", "ip", "link", "show", device)).status).not.toBe(0);
    }
    expect(await lab.ok("h3", "nft", "list", "tables")).not.toContain("weave_fast_path");
  });
});
