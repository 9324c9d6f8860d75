/** A mesh that routes: containers' own packets on the underlay, and a tunnel or the sleeve for a host whose segment drops them. */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import type { TraceView } from "../../../api/diagnosis.ts";
import { containerInterface } from "../../../host/containers/attach.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { expectShutOut, reach } from "../support/attacks/intrusion.ts";
import { addressOf, backMsMax, expectClean, pathBecomes } from "../support/datapath/fast-path-lab.ts";
import { sectionText } from "../support/host/shared-tables.ts";
import { meshLab, trustedUnderlay, until } from "../support/mesh-lab.ts";
import { container, netavarkCaller, network } from "../support/runtimes/netavark-calls.ts";
import { isFull, stepsOn } from "../support/steps.ts";
import { carrierBecomes, moveToOwnSegment } from "../support/topologies/segments.ts";
import { sendNumbered } from "../support/traffic/numbered-datagrams.ts";
import { expectUnchanged } from "../support/traffic/transfer.ts";
import { packetsIn, UnderlayCapture } from "../support/traffic/underlay-capture.ts";

const routed = "--flag=--mode=routed";

describe("without encryption", () => {
  const lab = meshLab({ hosts: 3, open: true, words: [routed] });
  const { sh, reaches } = stepsOn(lab);

  test("refuses separate networks and LAN ports", async () => {
    const creating = lab.client("h1").call("POST /v1/networks", { name: "db" });
    await expect(creating).rejects.toThrow("a routed mesh (--mode routed) has only one network");
    const bridging = lab.client("h1").call("PUT /v1/lan-ports/{port}", { port: "eth0" });
    await expect(bridging).rejects.toThrow("a routed mesh (--mode routed) has no shared Ethernet");
  });

  test("connects podman's containers by an internal network only", async () => {
    await using pod = await scratchNamespace("pod");
    const plugin = netavarkCaller(lab);
    expect((await plugin(["setup", pod.path], container("a")))?.error).toContain("--internal");
    const internal = container("a", {}, { network: { ...network, internal: true } });
    expect(await plugin(["setup", pod.path], internal)).toMatchObject({ dns_server_ips: [linkLocalAddress] });
    await pod.run("ping", "-c1", "-w30", lab.address("h2c1"));
    await plugin(["teardown", pod.path], internal);
  });

  test("containers reach the DNS server of their host, and no other host itself", async () => {
    for (const host of ["h2", "h3"]) await carrierBecomes(lab, ["h1", host], "route");
    await carrierBecomes(lab, ["h2", "h3"], "route");

    // Other hosts themselves answer no container, by whichever address it calls them.
    const shown = await lab.ok("h2", "ip", "-4", "-o", "address", "show", "dev", "weave-tap");
    const [, hostAddress = ""] = /inet ([0-9.]+)/.exec(shown) ?? [];
    const underlay = addressOf(lab, "h2");
    await lab.ok("h1c1", "ip", "route", "add", underlay, "via", linkLocalAddress, "dev", containerInterface, "onlink");
    for (const address of [hostAddress, underlay])
      expect([address, (await lab.exec("h1c1", "ping", "-c1", "-W1", address)).status]).toEqual([address, 1]);
    expect(await lab.ok("h1", "nft", "list", "counter", "inet", "weave", "routed.dropped_unconsented")).toMatch(
      /packets [1-9]/,
    );

    // Its own host answers DNS queries.
    expect(await lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, "h2c1")).toContain(lab.address("h2c1"));
  });

  test("carries containers' packets as they are", async () => {
    const capture = new UnderlayCapture(lab.name);
    onTestFinished(() => capture.remove());
    await capture.begun();
    await expectUnchanged(lab, "h1c1", "h2c1", [lab.address("h2c1")], 200_000);
    const packets = packetsIn((await capture.end()).bytes, `src ${lab.address("h1c1")} and dst ${lab.address("h2c1")}`);
    const lengths = packets.map((line) => Number(/tcp (\d+)$/.exec(line)?.[1] ?? 0));
    expect(lengths.reduce((sum, length) => sum + length, 0)).toBeGreaterThanOrEqual(200_000);
  });

  test("takes a tunnel where the segment drops them, then the sleeve, and returns", async () => {
    const stream = await sendNumbered(lab, "h1c1", "h3c1", { port: 7_200 });
    const dropAtH3 = (packets: string) =>
      lab.ok(
        "h3",
        "nft",
        `table inet segment { chain in { type filter hook prerouting priority -400; ${packets} drop; }; }`,
      );
    await dropAtH3("iifname eth0 ip saddr 10.32.0.0/13");
    await carrierBecomes(lab, ["h1", "h3"], "ipip", "vxlan");
    expect(await lab.ok("h1", "weave", "status")).toMatch(/Routes: 2 of 2 hosts directly, 1 by (IPIP|VXLAN)/);
    expect(await lab.ok("h1", "weave", "route", "ls")).toMatch(/h3 +using (IPIP|VXLAN) .*no plain route/);
    const { stdout: findings } = await lab.exec("h1", "weave", "doctor", "--verbose");
    expect(findings).toMatch(/h3 responds .*using (IPIP|VXLAN) .*no plain route/);
    // The tunnels' addresses are in the range, which is not a conflict.
    expect(findings).not.toContain("weave-rt-");
    expect(findings).toMatch(/ok +firewall-forward/);
    for (const tunnel of ["ip protocol 4", "udp dport 6785"]) await dropAtH3(tunnel);
    await pathBecomes(lab, "sleeve", ["h1", "h3"], ["h3", "h1"]);
    await reaches("h3c1", "h1c1");
    const { path: why } = await lab.json<{ readonly path: TraceView }>("h1", "trace", "h3");
    expect(why.candidates[0]).toMatchObject({
      path: "fast",
      state: "down",
      why: expect.stringMatching(/get no reply/),
    });
    expect(await lab.ok("h1", "weave", "status")).toMatch(/Routes: 1 of 2 hosts directly; not h3: .* get no reply/);
    expect(await lab.ok("h1", "ip", "-4", "route", "show", "table", "6783")).toContain("dev weave-tap");
    await lab.ok("h3", "nft", "delete table inet segment");
    await carrierBecomes(lab, ["h1", "h3"], "route");
    const outcome = await stream.stop();
    expectClean(outcome);
    expect(outcome.gapMs).toBeLessThan(backMsMax);
  });

  test("weave reset leaves nothing", async () => {
    expect(await sh("h2", "weave reset --force >&2; nft list tables; ip rule; ip link")).not.toMatch(/weave|\b678\d\b/);
  });
});

describe.runIf(isFull).each([
  { path: "plain routes", isApart: false },
  { path: "tunnels between segments", isApart: true },
])("with encryption and a trusted underlay, by $path", ({ isApart }) => {
  const lab = meshLab({ hosts: 3, words: [routed, trustedUnderlay] });
  const { pings, reaches } = stepsOn(lab);

  test("members drop the packets of an ejected host", async () => {
    if (isApart) {
      await moveToOwnSegment(lab, "h3");
      for (const host of ["h1", "h2"]) await carrierBecomes(lab, ["h3", host], "ipip", "vxlan");
    }
    for (const to of ["h1c1", "h2c1"]) await reach(lab, "h3c1", to);
    const peersOf = async (host: string) => (await lab.client(host).call("GET /v1/status")).datapath.peers;
    await until(async () => (await peersOf("h3")).every(({ path }) => path === "fast"), { what: "h3's fast paths" });
    await expectShutOut(lab, "h3", "h2", ["h1", "h2"]);
    // The reverse-path filter drops its containers' addresses too, but in a tunnel it could use other ones.
    for (const host of isApart ? ["h1", "h2"] : []) {
      const guard = () => sectionText(lab, host, "inet", "routed");
      await until(async () => !(await guard()).includes(`${addressOf(lab, "h3")} . `), {
        what: `${host} to refuse the tunnels of h3`,
        timeoutMs: 30_000,
      });
    }
    await reaches("h1c1", "h2c1");
  });

  test.skipIf(isApart)("sends plain packets for as long as a router answers for it", { timeout: 420_000 }, async () => {
    const restartWindowMs = 120_000;
    await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
    const agreed = async () =>
      (await lab.ok("h1", "nft", "list", "set", "inet", "weave", "routed.next_hops")).includes(addressOf(lab, "h2"));
    for (const began = performance.now(); performance.now() - began < restartWindowMs + 3_000; await sleep(500))
      expect(await agreed()).toBe(true);
    const { pid } = (await lab.client("h1").call("GET /v1/status")).router;
    process.kill(pid, "SIGSTOP");
    try {
      await until(async () => !(await agreed()), {
        what: "the agreement to end",
        timeoutMs: restartWindowMs + 30_000,
        everyMs: 1_000,
      });
      expect(await pings("h1c1", "h2c1")).toBe(false);
    } finally {
      process.kill(pid, "SIGCONT");
    }
    // The resumed router answers probes, and so both hosts report the path, a moment before it renews the agreement.
    await until(agreed, { what: "the agreement to be renewed" });
    await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
    expect(await pings("h1c1", "h2c1")).toBe(true);
  });
});

describe("with a host behind a NAT", () => {
  const lab = meshLab({ hosts: 3, open: true, words: ["--nat=h3=port-restricted", "--flag=--mode=routed"] });

  test("reaches that one by the sleeve, and the others directly", async () => {
    await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
    await pathBecomes(lab, "sleeve", ["h1", "h3"], ["h3", "h1"], ["h3", "h2"]);
    for (const [from, to] of ["h1c1 h2c1", "h1c1 h3c1", "h3c1 h2c1"].map((pair) => pair.split(" ")))
      await stepsOn(lab).reaches(from!, to!);
    expect(await lab.ok("h1", "weave", "status")).toMatch(/Routes: 1 of 2 hosts directly; not h3: /);
  });
});
