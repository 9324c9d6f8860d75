/** Hosts move under traffic, and their containers go on within 3 s. h1 is behind a NAT. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { hostNamed, readLab, switchNetns } from "../../../weave-cli/lab/state.ts";
import { addressLines, switchBridge, unplug } from "../../../weave-cli/lab/underlay.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { slownessNow } from "../support/slowness.ts";
import { eventually, stepsOn } from "../support/steps.ts";
import { longestSilenceMs, startPing } from "../support/traffic/ping-stream.ts";

const lab = meshLab({ hosts: 3, words: ["--nat=h1=port-restricted"] });
const { weave, reaches, statusOf } = stepsOn(lab);
const promisedMs = 3_000;
/** Connections to where the host was before end after 10 s. */
const watchedMs = 12_000;

async function expectToGoOn(from: string, to: string, move: () => Promise<unknown>): Promise<void> {
  const ping = await startPing(lab, from, to);
  await sleep(500);
  await move();
  const slowness = await slownessNow();
  await sleep(watchedMs);
  const silenceMs = longestSilenceMs(ping);
  await ping.program.stop();
  expect(silenceMs).toBeLessThan(promisedMs * slowness);
}

test.for(["h1", "h2"])("%s gets another public address", (host) =>
  expectToGoOn("h1c1", "h2c1", () => lab.lab("roam", host)),
);

test("a host moves from IPv4 to IPv6 and back", async () => {
  for (const family of ["ipv6", "ipv4"])
    await expectToGoOn("h2c1", "h3c1", () => lab.lab("roam", "h3", "--to", family));
});

test("a host's addresses move to another interface", () => expectToGoOn("h2c1", "h3c1", () => changeLink("h3")));

/** As when Wi-Fi takes over from a cable: eth0 goes, and another interface comes. */
async function changeLink(name: string): Promise<void> {
  const current = await readLab(lab.name);
  const host = hostNamed(current, name);
  const netns = netnsOfName(host.netns);
  await unplug(current, host);
  await ipBatch(
    [
      `link add name ${name} type veth peer name wlan0 netns ${netns}`,
      `link set dev ${name} master ${switchBridge} up`,
    ],
    netnsOfName(switchNetns(current)),
  );
  await ipBatch([...addressLines(host, "wlan0"), "link set dev wlan0 up"], netns);
}

test("a host whose NAT forwards the TCP port alone is dialled, and sends to the host that dialled it", async () => {
  const { routers, address } = hostNamed(await readLab(lab.name), "h1");
  const forward = "add rule ip nat inbound iifname eth0 tcp dport 6783 dnat to 192.168.1.2";
  await run("nft", forward.split(" "), { netns: netnsOfName(routers[0] as string) });
  const targets = await lab.json<{ target: string }[]>("h1", "status", "targets");
  await weave("h1", "forget", ...targets.map(({ target }) => target));
  await weave("h1", "stop");
  await weave("h1", "launch", "--no-peer-discovery");
  expect(await lab.json("h1", "status", "targets")).toEqual([]);
  await weave("h2", "connect", address);
  await reaches("h1c1", "h2c1");
  const direct = { name: "h2", path: "sleeve", why: expect.stringContaining("direct") };
  await eventually(async () => (await statusOf("h1")).datapath.peers).toContainEqual(expect.objectContaining(direct));
  const accepted = { name: "h2", state: "established", outbound: false };
  await eventually(async () => (await statusOf("h1")).connections).toContainEqual(expect.objectContaining(accepted));
});
