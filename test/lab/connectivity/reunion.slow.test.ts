/** Homes keep direct paths without traffic, and find each other again without their server. nat-survival.nightly.test.ts has more NATs. */

import { describe, expect, test } from "vitest";
import { parsePeerKey } from "../../../base/host-id.ts";
import { realCrypto } from "../../../crypto/primitives.ts";
import { probeKeyOf } from "../../../datapath/probe-wire.ts";
import { labRoam } from "../../../weave-cli/lab/roam.ts";
import { type HomesLab, homesLab } from "../support/topologies/homes-lab.ts";

const storeEachOther = (lab: HomesLab) =>
  Promise.all([lab.stores("h2", lab.host("h3").address), lab.stores("h3", lab.host("h2").address)]);

/** Lets in only answers, as ufw and firewalld do. */
const firewall = `nft 'table inet wall { chain c { type filter hook input priority 0; iifname eth0 ct state new drop; }; }'`;

test.concurrent("idle homes have a direct path, and meet after a reboot, also at a new public address", async () => {
  await using lab = await homesLab(["full-cone", "port-restricted"], ["--port=7000"]);
  await storeEachOther(lab);
  await lab.off("h1");
  await lab.off("h3");
  const { to } = await labRoam(lab.name, "h3");
  await lab.reboot("h2", "h3");
  expect(await lab.talk("h2", "h3")).toBe(true);
  await lab.stores("h2", to);
  // Only h3's new address, stored by h2, opens this firewall.
  await lab.sh("h2", `weave stop; ${firewall}`);
  await lab.off("h3");
  await lab.sh("h2", "weave launch --port=7000");
  await lab.reboot("h3");
  expect(await lab.talk("h3", "h2")).toBe(true);
});

test.concurrent("two hosts on one LAN meet when one has a new address, although TCP does not pass", async () => {
  await using lab = await homesLab(["none", "none"]);
  await storeEachOther(lab);
  await lab.off("h1");
  const noTcp = `nft 'table inet wall { chain c { type filter hook input priority 0; iifname eth0 tcp dport 6783 drop; }; }'`;
  await Promise.all(["h2", "h3"].map((host) => lab.sh(host, `weave stop; ${noTcp}`)));
  await labRoam(lab.name, "h3");
  await Promise.all(["h2", "h3"].map((host) => lab.sh(host, "weave launch")));
  expect(await lab.talk("h2", "h3")).toBe(true);
});

describe("probes", () => {
  const poll = <Value>(read: () => Value) => expect.poll(read, { timeout: 120_000, interval: 500 });

  test("probes with a pair's index are not a flood, and only a few reach the router; strangers' never do", async () => {
    await using lab = await homesLab(["none"]);
    const { pairKey } = await lab.stores("h1", lab.host("h2").address);
    const numberIn = async (script: string, pattern: RegExp) => Number(pattern.exec(await lab.sh("h1", script))?.[1]);
    const total = (name: string) => numberIn("weave report --json", new RegExp(`"${name}": (\\d+)`));
    const excess = () => numberIn("nft list counter inet weave flood.excess", /packets (\d+)/);
    const { key } = JSON.parse(await lab.sh("h1", "weave status --json")).router;
    const { index } = probeKeyOf(realCrypto, Buffer.from(pairKey, "hex"), parsePeerKey(key)!);
    const flood = (to: number) =>
      lab.sh(
        "h2",
        `python3 -c 'import socket, struct
s = socket.socket(type=socket.SOCK_DGRAM)
for _ in range(20000): s.sendto(struct.pack("!4BI36x", 1, 3, 1, 0, ${to}), ("${lab.host("h1").address}", 6783))'`,
      );
    await poll(() => lab.sh("h1", "nft -j list set inet weave flood.sessions")).toContain(String(index));
    await flood(index + 1);
    await poll(() => total("dropUnknownSession")).toBeGreaterThan(100);
    const filtered = await excess();
    expect([filtered > 0, await total("probesIn")]).toEqual([true, 0]);
    await flood(index);
    await poll(() => total("dropProbeLimited")).toBeGreaterThan(100);
    expect([await excess(), await total("probesOut")]).toEqual([filtered, 0]);
  });

  test("a host forgets a member that has left, and an ephemeral one while no admin can eject it", async () => {
    await using lab = await homesLab(["none", "none"]);
    const { address } = lab.host("h3");
    const known = () => lab.contacts("h2").map(({ host }) => host);
    await lab.stores("h2", address);
    await lab.sh("h3", "weave reset --force");
    await poll(known).not.toContain(address);
    const { token } = JSON.parse(await lab.sh("h1", "weave invite --ephemeral 1m --json"));
    await lab.sh("h3", `weave join ${token} --name visitor`);
    await lab.stores("h2", address);
    await lab.off("h1");
    await lab.off("h3");
    await expect.poll(known, { timeout: 240_000, interval: 1_000 }).toEqual([lab.host("h1").address]);
  });
});
