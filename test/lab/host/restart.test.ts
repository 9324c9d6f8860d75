/** Routers die, restart and change their settings while containers talk. A router's death is not its host's: no packet is lost. */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { recoveryPhraseFile } from "../../../api/paths.ts";
import { hasBoringSsl } from "../../../datapath/testing/aead.ts";
import { readHardwareAes } from "../../../host/system/hardware-aes.ts";
import { awaitRouter, startLabRouter } from "../../../weave-cli/lab/host-process.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import {
  addressOf,
  backMsMax,
  counter,
  pathBecomes,
  peerOf,
  vxlanPort,
  vxlanSender,
} from "../support/datapath/fast-path-lab.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { eventually, isFull, stepsOn } from "../support/steps.ts";
import { longestGapMs, pingAllPairs, stopPings } from "../support/traffic/ping-stream.ts";

const lab = meshLab({ hosts: 3 });
const { weave, tries, statusOf, stateOf, pings, reaches, membersOn } = stepsOn(lab);
const hosts = ["h1", "h2", "h3"];

const allConnected = () =>
  eventually(async () => {
    const all = await Promise.all(hosts.map(statusOf));
    return all.map(({ connections }) => connections.filter(({ state }) => state === "established").length);
  }).toEqual([2, 2, 2]);

/** Pings between all pairs of containers, 100 a second, during the change. */
async function expectNoLoss(change: () => Promise<unknown>): Promise<void> {
  const streams = await pingAllPairs(lab);
  await change();
  // The datapath's tables follow a change within a second.
  await sleep(1_000);
  expect((await stopPings(streams)).filter(({ lost }) => lost.length > 0)).toEqual([]);
}

test("the hosts are one Ethernet, encrypted, and no VXLAN leaves them", async () => {
  for (const to of ["h2c1", "h3c1"]) await reaches("h1c1", to);
  const linkLocalOf = async (name: string) =>
    /fe80::[\w:]+/.exec(await lab.ok(name, "ip", "-6", "addr", "show", "ethwe"))?.[0];
  const all = lab.start("h1c1", "ping", "-n", "-i0.2", "ff02::1%ethwe");
  for (const name of ["h2c1", "h3c1"]) await all.printed(`from ${await linkLocalOf(name)}%`);
  await all.stop();

  await pathBecomes(lab, "sleeve", ["h1", "h2"]);
  expect((await lab.exec("h1", "ip", "link", "show", "weave-vxlan")).status).not.toBe(0);
  const peer = await peerOf(lab, "h1", "h2");
  expect(peer?.path).toBe("sleeve");
  expect(peer?.candidates[0]).toMatchObject({ path: "fast", state: "unavailable" });
  expect(peer?.candidates[0]?.why).toContain("encrypted");
  const before = await counter(lab, "h1", "unconsented");
  await lab.ok("h1", "python3", "-c", vxlanSender(addressOf(lab, "h1"), addressOf(lab, "h2"), vxlanPort));
  expect(await counter(lab, "h1", "unconsented")).toBe(before + 1);
});

test("no ping is lost while each router is killed and started again, and weave events shows it", async () => {
  const events = lab.start("h3", "weave", "events", "connection", "--json");
  await expectNoLoss(async () => {
    for (const host of hosts) {
      await labKill(lab.name, host, "router");
      // Its peers notice, and keep their state for it.
      const seenByOther = async () =>
        (await statusOf(host === "h1" ? "h2" : "h1")).peers.find(({ name }) => name === host);
      await eventually(seenByOther).toMatchObject({ stale: true });
      if (host === "h1") expect(await lab.ok("h2", "weave", "status", "connections")).not.toContain("indirect");
      if (host === "h1" || isFull) await sleep(10_000);
      await labStart(lab.name, host);
      await allConnected();
    }
  });
  const [first = ""] = events.stdout().split("\n");
  expect(JSON.parse(first)).toMatchObject({ name: expect.stringMatching(/^connection/), level: expect.any(String) });
  expect(events.stdout()).toContain("connection-up");
  await events.stop();
});

test("no ping is lost while the admin is replaced", async () => {
  await expectNoLoss(async () => {
    await weave("h2", "admin", "rm", "h1", `--phrase-file=${recoveryPhraseFile(stateOf("h1"))}`);
    await lab.settled(...hosts);
    for (const host of hosts) expect(await membersOn(host)).toBe("h2 admin, h1 member, h3 member");
  });
});

test("a router restarts its killed datapath process, after a loss that is bounded", async () => {
  const before = (await statusOf("h2")).datapath;
  const streams = await pingAllPairs(lab);
  expect(await labKill(lab.name, "h2", "datapath")).toBe(1);
  await eventually(async () => (await statusOf("h2")).datapath.starts).toBe(before.starts + 1);
  for (const host of ["h1", "h3"]) await reaches(`${host}c1`, "h2c1");
  // Other hosts take the broadcasts of the new process, although it counts them from the start.
  await lab.ok("h2c1", "ip", "neigh", "flush", "all");
  await reaches("h2c1", "h1c1");
  for (const count of await stopPings(streams)) {
    // Traffic between others does not notice.
    if (!count.pair.includes("h2")) expect(count.lost).toEqual([]);
    else expect(longestGapMs(count), count.pair).toBeLessThan(backMsMax);
  }
  expect((await statusOf("h2")).datapath.pid).not.toBe(before.pid);
  await allConnected();
});

test("an address is on the disk before it is answered, or shared with other hosts", async () => {
  const allocate = (container: string) =>
    lab.client("h1").call("PUT /v1/addresses/{container}/{interface}", { container, interface: "eth0" });
  await allocate("before-the-trace");
  const calls = "trace=write,writev,pwrite64,sendto,sendmsg,fsync,fdatasync";
  const { pid } = (await statusOf("h1")).router;
  const trace = lab.start("h1", "strace", "-f", "-y", "-s", "4096", "-e", calls, "-p", String(pid));
  await until(async () => /attached/.test(trace.stderr()), { what: "strace to attach" });
  const { addresses } = await allocate("under-the-trace");
  await until(async () => /HTTP\/1.1 200.*under-the-trace/.test(trace.stderr()), { what: "the answer in the trace" });
  await trace.stop("SIGINT");

  const lines = trace.stderr().split("\n");
  const answer = lines.findIndex((line) => line.includes("HTTP/1.1 200") && line.includes("under-the-trace"));
  expect(lines[answer]).toContain(addresses[0]);
  const before = lines.slice(0, answer);
  const written = before.findLastIndex((line) => /pwrite64\(\d+<\/var\/lib\/weave\/[^>]+>/.test(line));
  const synced = before.findLastIndex((line) => /f(data)?sync\(\d+<\/var\/lib\/weave\/[^>]+>\) += 0/.test(line));
  expect(written, lines.join("\n")).toBeGreaterThan(-1);
  expect(synced, lines.join("\n")).toBeGreaterThan(written);
  // And neighbours hear of it after that only: nothing leaves between the two.
  const overtaking = before.slice(written, synced).filter((line) => line.includes("<socket:"));
  expect(overtaking).toEqual([]);
});

describe("ciphers", () => {
  const pair = [
    ["h1", "h2"],
    ["h2", "h1"],
  ] as const;
  const atBothEnds = () => Promise.all(pair.map(([host, other]) => peerOf(lab, host, other).catch(() => undefined)));

  /** The router alone: its datapath process, sessions and containers stay. */
  async function restart(host: string, ...flags: readonly string[]): Promise<void> {
    await labKill(lab.name, host, "router");
    const state = { ...(await readLab(lab.name)), launchFlags: flags };
    await startLabRouter(state, hostNamed(state, host));
    // This waits for as long as the router makes progress, so a slow start does not count against later deadlines.
    await awaitRouter(state, hostNamed(state, host));
  }

  test("hosts use the best one, and change to the only one that a restarted router accepts", async () => {
    const suite = readHardwareAes() ? "aes-256-gcm" : "chacha20-poly1305";
    await eventually(atBothEnds).toMatchObject([{ suite }, { suite }]);
    const { pid } = (await statusOf("h2")).datapath;
    expect(await weave("h2", "status", "datapath")).toMatch(
      hasBoringSsl ? /Crypto: +BoringSSL$/m : /Crypto: +OpenSSL$/m,
    );
    await expectNoLoss(async () => {
      await restart("h2", "--cipher=nacl");
      await eventually(atBothEnds).toMatchObject([{ suite: "nacl" }, { suite: "nacl" }]);
    });
    expect((await statusOf("h2")).datapath).toMatchObject({ pid, suites: ["nacl"] });
    expect(await lab.ok("h1", "weave", "status", "connections")).toContain("encrypted nacl");
  });

  test("with none in common they carry nothing, and both report why", async () => {
    await restart("h1", "--cipher=chacha20-poly1305");
    const refused = { refusal: "no-common-suite", suite: null, path: "none" };
    await eventually(atBothEnds).toMatchObject([refused, refused]);
    expect(await pings("h1c1", "h2c1")).toBe(false);
    expect((await peerOf(lab, "h1", "h2"))?.why).toContain(
      "this host accepts chacha20-poly1305 and the peer accepts nacl",
    );
    expect(await weave("h2", "status", "connections")).toContain("no-common-suite");
    expect(await tries("h2", "trace", "h1")).toMatchObject({
      status: 1,
      stdout: expect.stringContaining("no-common-suite"),
    });
    expect(await weave("h2", "logs", "-n", "200")).toContain("session-refused");
  });
});
