/**
 * `weave doctor` on a host without a router: every possible obstacle to a launch is created at once, found by its code,
 * and removed. The lab (4 hosts, no password) has two hosts behind NATs, which is not a fault although no host can dial
 * them.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import type { ConnectionView } from "../../api/status.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { expectHealth, troublesAt } from "./doctor-ground.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 4, words: ["--nat=h1=port-restricted,h2=symmetric-sequential"] });

test("a mesh without a password is healthy, NATs or not", () => expectHealth(lab));

test("each thing that is in a router's way is found, and gone when it is mended", async () => {
  const shell = (script: string) => lab.ok("h4", "sh", "-ec", script);
  await lab.ok("h4", "weave", "expose");
  await shell("sysctl -w net.ipv4.ip_forward=0");
  const isRestored = async () => (await lab.ok("h4", "weave", "logs")).includes("setting=net.ipv4.ip_forward found=0");
  await until(isRestored, { what: "the router to set it again and log that", everyMs: 300 });
  expect((await shell("sysctl -n net.ipv4.ip_forward")).trim()).toBe("1");
  await lab.lab("kill", "h4");
  expect(await troublesAt(lab, "h4")).toEqual(["fail router"]);
  await shell("weave stop; echo peers = 10.99.0.3 > /etc/weave/weave.conf");
  expect(await troublesAt(lab, "h4")).toEqual([]);

  const original = join(hostNamed(await readLab(lab.name), "h3").folder, "state/identity.json");
  await shell(`
    # A copied identity and a damaged store, on a disk that is full.
    mount -t tmpfs -o size=1m none /var/lib/weave
    cp -p ${original} /var/lib/weave
    yes | dd of=/var/lib/weave/weave.db bs=4k 2>/dev/null || true
    mount --make-private /dev
    mount -t tmpfs none /dev/net
    ip link add site type bridge
    ip address add 10.40.0.1/16 dev site
    ip link set site up
    ip link set eth0 mtu 1400
    sysctl -w net.ipv4.ip_forward=0
    nft 'add table inet site; add chain inet site in { type filter hook input priority 0; policy drop; }'
    nft 'add rule inet site in tcp dport 6783 accept; add rule inet site in ct state established accept'`);
  const listen = `require("node:net").createServer().listen(6783, () => console.log("taken"))`;
  const taker = lab.start("h4", process.execPath, "-e", listen);
  await taker.printed("taken");
  expect(await troublesAt(lab, "h4")).toEqual([
    "fail control-port",
    "fail disk",
    "fail firewall-udp-input",
    "fail identity",
    "fail ip-forward",
    "fail range",
    "fail state-files",
    "fail tun",
    "warn underlay-mtu",
  ]);

  await taker.stop();
  await shell(`
    mount -o remount,size=1g /var/lib/weave
    rm /var/lib/weave/*
    umount /dev/net
    ip link del site
    ip link set eth0 mtu 1500
    sysctl -w net.ipv4.ip_forward=1
    nft delete table inet site`);
  expect(await troublesAt(lab, "h4")).toEqual([]);
  await shell("umount /var/lib/weave");
});

test("who cannot be dialled since it is behind a NAT is healthy, also when all know that", async () => {
  await lab.lab("start", "h4");
  const isKnown = async (host: string) => {
    const connections = await lab.json<readonly ConnectionView[]>(host, "status", "connections");
    return connections.some(({ state, oneWay }) => state === "established" && oneWay);
  };
  for (const host of ["h1", "h2"]) await until(() => isKnown(host), { what: `${host} to know`, everyMs: 500 });
  await expectHealth(lab);
});
