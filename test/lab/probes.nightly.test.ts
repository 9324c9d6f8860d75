/** The limits of probes: which ones pass the flood filter and the datapath process, and when they end. */
import { expect, test } from "vitest";
import { parsePeerKey } from "../../base/host-id.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { probeKeyOf } from "../../datapath/probe-wire.ts";
import { homesLab } from "./homes-lab.ts";

const poll = <Value>(read: () => Value) => expect.poll(read, { timeout: 120_000, interval: 500 });

test("probes with a pair's index are not a flood, and only a few reach the router; strangers' never do", async () => {
  await using lab = await homesLab(["none"]);
  const { pairKey } = await lab.stores("h1", lab.host("h2").address);
  const numberIn = async (script: string, pattern: RegExp) => Number(pattern.exec(await lab.sh("h1", script))?.[1]);
  const total = (name: string) => numberIn("weave report --json", new RegExp(`"${name}": (\\d+)`));
  const excess = () => numberIn("nft list counter inet weave_flood excess", /packets (\d+)/);
  const { key } = JSON.parse(await lab.sh("h1", "weave status --json")).router;
  const { index } = probeKeyOf(realCrypto, Buffer.from(pairKey, "hex"), parsePeerKey(key)!);
  const flood = (to: number) =>
    lab.sh(
      "h2",
      `python3 -c 'import socket, struct
s = socket.socket(type=socket.SOCK_DGRAM)
for _ in range(20000): s.sendto(struct.pack("!4BI36x", 1, 3, 1, 0, ${to}), ("${lab.host("h1").address}", 6783))'`,
    );
  await poll(() => lab.sh("h1", "nft -j list set inet weave_flood sessions")).toContain(String(index));
  await flood(index);
  await poll(() => total("dropProbeLimited")).toBeGreaterThan(100);
  expect(await excess()).toBe(0);
  const passed = await total("probesIn");
  await flood(index + 1);
  await poll(() => total("dropUnknownSession")).toBeGreaterThan(100);
  expect(await excess()).toBeGreaterThan(0);
  expect({ in: await total("probesIn"), out: await total("probesOut") }).toEqual({ in: passed, out: 0 });
});

test("a host forgets a member that has left, and an ephemeral one while no admin can eject it", async () => {
  await using lab = await homesLab(["none", "none"]);
  const { address } = lab.host("h3");
  const known = () => lab.contacts("h2").map(({ host }) => host);
  await lab.stores("h2", address);
  await lab.sh("h3", "weave reset --force");
  await poll(known).not.toContain(address);
  const { token } = JSON.parse(await lab.sh("h1", "weave invite --ephemeral 1m --json"));
  await lab.sh("h3", `weave join ${token} --name guest`);
  await lab.stores("h2", address);
  await lab.off("h1");
  await lab.off("h3");
  await expect.poll(known, { timeout: 240_000, interval: 1_000 }).toEqual([lab.host("h1").address]);
});
