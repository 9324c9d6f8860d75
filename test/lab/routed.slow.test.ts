/**
 * A mesh that routes, with real packets: containers' own packets on the underlay and no tunnel around them, a tunnel or the
 * sleeve for a host whose segment drops them, and back; and in an encrypted mesh none of them, regardless of the routes.
 */
import { createHash, randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { TraceView } from "../../api/diagnosis.ts";
import type { StatusView } from "../../api/status.ts";
import { containerInterface } from "../../host/attach.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { run } from "../../host/run.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { addressOf, backMsMax, expectClean, netnsOf, pathBecomes } from "./fast-path-lab.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { container, netavarkCaller, network } from "./netavark-calls.ts";
import { sendNumbered } from "./numbered-datagrams.ts";
import { carrierBecomes } from "./segments.ts";
import { hashTransferred } from "./transfer.ts";
import { UnderlayCapture } from "./underlay-capture.ts";

const range = "10.32.0.0/12";
let folder = "";
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-routed-"));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** The packets of a capture that a filter of tcpdump selects, each as a line. */
async function packetsIn(capture: Buffer, ...filter: string[]): Promise<readonly string[]> {
  const file = join(folder, "selected");
  await writeFile(file, capture);
  const { stdout } = await run("tcpdump", ["-nn", "-q", "-r", file, ...filter]);
  return stdout.split("\n").filter((line) => line !== "");
}

/** Whether packets that a filter selects hold these bytes. */
async function hold(capture: Buffer, content: Buffer, ...filter: string[]): Promise<boolean> {
  const file = join(folder, "searched");
  await writeFile(file, capture);
  const { stdout } = await run("tcpdump", ["-nn", "-q", "-x", "-r", file, ...filter]);
  const hex = stdout.replaceAll(/^\t0x[0-9a-f]+: *|[ \n]/gm, "");
  return hex.includes(content.toString("hex"));
}

const pings = async (lab: MeshLab, from: string, to: string) =>
  (await lab.exec(from, "ping", "-c1", "-W1", lab.address(to))).status === 0;

describe("a mesh that routes, without encryption", () => {
  const lab = meshLab({ hosts: 3, open: true, words: ["--flag=--mode=routed"] });

  test("refuses separate networks", async () => {
    const creating = lab.client("h1").call("POST /v1/networks", { name: "db" });
    await expect(creating).rejects.toThrow("a routed mesh (--mode routed) has only one network");
  });

  test("refuses LAN ports", async () => {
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

  test("carries containers' packets as they are, and by a tunnel or the sleeve where the segment drops them", async () => {
    for (const host of ["h2", "h3"]) await carrierBecomes(lab, ["h1", host], "route");
    await carrierBecomes(lab, ["h2", "h3"], "route");

    // Other hosts themselves answer no container, by whichever address it calls them.
    const shown = await lab.ok("h2", "ip", "-4", "-o", "address", "show", "dev", "weave-tap");
    const [, hostAddress = ""] = /inet ([0-9.]+)/.exec(shown) ?? [];
    const underlay = addressOf(lab, "h2");
    await lab.ok("h1c1", "ip", "route", "add", underlay, "via", linkLocalAddress, "dev", containerInterface, "onlink");
    for (const address of [hostAddress, underlay])
      expect([address, (await lab.exec("h1c1", "ping", "-c1", "-W1", address)).status]).toEqual([address, 1]);
    expect(await lab.ok("h1", "nft", "list", "counter", "inet", "weave_routed", "dropped_unconsented")).toMatch(
      /packets [1-9]/,
    );

    // Its own host answers DNS questions.
    expect(await lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, "h2c1")).toContain(lab.address("h2c1"));

    const file = join(folder, "content");
    const content = randomBytes(200_000);
    await writeFile(file, content);
    const capture = new UnderlayCapture(lab.name);
    await capture.begun();
    const hash = await pings(lab, "h1c1", "h2c1")
      .then(() => hashTransferred(lab, { from: "h1c1", to: "h2c1", address: lab.address("h2c1"), file }))
      .catch(async (error: Error) => {
        await capture.remove();
        throw error;
      });
    expect(hash).toBe(createHash("sha256").update(content).digest("hex"));
    const { bytes } = await capture.end();
    const between = ["host", lab.address("h1c1"), "and", "host", lab.address("h2c1")];
    expect((await packetsIn(bytes, "icmp", "and", ...between)).length).toBeGreaterThanOrEqual(2);
    const needle = content.subarray(100, 116);
    expect(await hold(bytes, needle, "tcp", "and", ...between)).toBe(true);
    expect(await hold(bytes, needle, "udp")).toBe(false);

    const stream = await sendNumbered(lab, "h1c1", "h3c1", { port: 7_200 });
    const netns = netnsOf(lab, "h3");
    const rules = `
add table inet segment
add chain inet segment in { type filter hook prerouting priority -400; }
add rule inet segment in iifname "eth0" ip saddr ${range} drop
`;
    await run("nft", ["-f", "-"], { netns, input: rules });
    await carrierBecomes(lab, ["h1", "h3"], "ipip", "vxlan");
    expect(await lab.ok("h1", "weave", "status")).toMatch(/Routes: 2 of 2 hosts directly, 1 by (IPIP|VXLAN)/);
    expect(await lab.ok("h1", "weave", "route", "ls")).toMatch(/h3 +by (IPIP|VXLAN) .*no plain route/);
    const { stdout: findings } = await lab.exec("h1", "weave", "doctor", "--verbose");
    expect(findings).toMatch(/h3 answers .* by (IPIP|VXLAN) .*no plain route/);
    // The tunnels' addresses are in the range, which is not a conflict.
    expect(findings).not.toContain("weave-rt-");
    expect(findings).toMatch(/ok +firewall-forward/);
    for (const tunnel of ["ip protocol 4", "udp dport 6785"])
      await run("nft", [`add rule inet segment in ${tunnel} drop`], { netns });
    await pathBecomes(lab, "sleeve", ["h1", "h3"], ["h3", "h1"]);
    expect(await pings(lab, "h3c1", "h1c1")).toBe(true);
    const { path: why } = await lab.json<{ readonly path: TraceView }>("h1", "trace", "h3");
    expect(why.candidates[0]).toMatchObject({
      path: "fast",
      state: "down",
      why: expect.stringMatching(/not answered/),
    });
    expect(await lab.ok("h1", "weave", "status")).toMatch(/Routes: 1 of 2 hosts directly; not h3: .* not answered/);
    expect(await lab.ok("h1", "ip", "-4", "route", "show", "table", "6783")).toContain("dev weave-tap");
    await run("nft", ["delete", "table", "inet", "segment"], { netns });
    await carrierBecomes(lab, ["h1", "h3"], "route");
    const outcome = await stream.stop();
    expectClean(outcome);
    expect(outcome.gapMs).toBeLessThan(backMsMax);
    if (process.env["WEAVE_TEST_FIGURES"]) console.info(outcome);

    await lab.ok("h2", "weave", "reset", "--force");
    const left = [
      ["nft", "list", "tables"],
      ["ip", "rule"],
      ["ip", "link"],
    ].map((words) => lab.ok("h2", ...words));
    expect((await Promise.all(left)).join("\n")).not.toMatch(/weave|\b678\d\b/);
  });
});

describe("a mesh that routes, with encryption", () => {
  let capture: UnderlayCapture;
  beforeAll(() => {
    capture = new UnderlayCapture(lab.name);
  });
  const lab = meshLab({ hosts: 2, words: ["--flag=--mode=routed"] });
  afterAll(() => capture.remove());

  test("puts no container's packet on the wire, though a route leads there", async () => {
    const floods = async () => (await lab.json<StatusView>("h1", "status")).datapath.totals["floodsOut"];
    const before = await floods();
    await until(() => pings(lab, "h1c1", "h2c1"), { what: "h2c1 to answer h1c1" });
    // A host is found by its name, though nothing was heard from it yet.
    expect(await floods()).toBe(before);
    const netns = netnsOf(lab, "h1");
    const route = ["route", "replace", `${lab.address("h2c1")}/32`, "via", addressOf(lab, "h2"), "dev", "eth0"];
    await run("ip", route, { netns });
    expect(await pings(lab, "h1c1", "h2c1")).toBe(false);
    const { stdout } = await run("nft", ["list", "counter", "inet", "weave_routed", "dropped_unconsented"], { netns });
    expect(stdout).toMatch(/packets [1-9]/);
    await run("ip", ["route", "del", `${lab.address("h2c1")}/32`], { netns });
    expect(await pings(lab, "h1c1", "h2c1")).toBe(true);
    const { bytes } = await capture.end();
    expect((await packetsIn(bytes, "udp", "port", "6783")).length).toBeGreaterThan(10);
    expect(await packetsIn(bytes, "net", range)).toEqual([]);
    expect(await lab.ok("h1", "ip", "link")).not.toContain("weave-rt-");
  });
});

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")(
  "a mesh that routes, with encryption and a trusted underlay",
  () => {
    const restartWindowMs = 120_000;
    const flags = ["--mode=routed", "--fast-path=trusted=10.99.0.0/16"];
    const lab = meshLab({ hosts: 2, words: flags.map((flag) => `--flag=${flag}`) });

    test("sends plain packets for as long as a router answers for it", { timeout: 420_000 }, async () => {
      await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
      const agreed = async () =>
        (await lab.ok("h1", "nft", "list", "set", "inet", "weave_routed", "next_hops")).includes(addressOf(lab, "h2"));
      for (const began = performance.now(); performance.now() - began < restartWindowMs + 3_000; await sleep(500))
        expect(await agreed()).toBe(true);
      const { pid } = (await lab.json<StatusView>("h1", "status")).router;
      process.kill(pid, "SIGSTOP");
      try {
        await until(async () => !(await agreed()), {
          what: "the agreement to end",
          timeoutMs: restartWindowMs + 30_000,
          everyMs: 1_000,
        });
        expect(await pings(lab, "h1c1", "h2c1")).toBe(false);
      } finally {
        process.kill(pid, "SIGCONT");
      }
      await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
      expect(await pings(lab, "h1c1", "h2c1")).toBe(true);
    });
  },
);

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("a mesh that routes, with a host behind a NAT", () => {
  const lab = meshLab({ hosts: 3, open: true, words: ["--nat=h3=port-restricted", "--flag=--mode=routed"] });

  test("reaches that one by the sleeve, and the others directly", async () => {
    await pathBecomes(lab, "fast", ["h1", "h2"], ["h2", "h1"]);
    await pathBecomes(lab, "sleeve", ["h1", "h3"], ["h3", "h1"], ["h3", "h2"]);
    for (const [from, to] of [
      ["h1c1", "h2c1"],
      ["h1c1", "h3c1"],
      ["h3c1", "h2c1"],
    ] as const)
      expect([from, to, await pings(lab, from, to)]).toEqual([from, to, true]);
    expect(await lab.ok("h1", "weave", "status")).toMatch(/Routes: 1 of 2 hosts directly; not h3: /);
  });
});
