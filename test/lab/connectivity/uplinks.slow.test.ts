/** A host's first uplink loses the internet and keeps its link. uplinks.nightly.test.ts has the rarer cases. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import type { DoctorView } from "../../../weave-cli/doctor/doctor.ts";
import { isProblemFinding } from "../../../weave-cli/doctor/finding.ts";
import { counting, meshLab, until } from "../support/mesh-lab.ts";
import { expectQuietBackup, expectStates, seenAt, statusOf } from "../support/topologies/uplinks.ts";
import { startEchoes } from "../support/traffic/tcp-echoes.ts";

const lab = meshLab({ hosts: 2, words: ["--layout=h2=two-uplinks"] });

async function doctorsProblems(): Promise<readonly string[]> {
  const { findings }: DoctorView = JSON.parse((await lab.exec("h2", "weave", "doctor", "--json")).stdout);
  const problems = findings.filter(isProblemFinding).filter(({ code }) => /^(uplink|rp-filter|tcp)$/.test(code));
  return problems.map(({ code, what, next }) => `${code}: ${what}: ${next}`);
}

const expectConnectionFrom = (address: string) =>
  until(
    async () =>
      (await statusOf(lab, "h1")).connections.some(
        ({ state, remote }) => state === "established" && remote.startsWith(`${address}:`),
      ),
    { what: `a control connection from ${address}` },
  );

test("doctor names a strict reverse-path filter before the backup is needed", async () => {
  await lab.ok("h2", "sysctl", "-w", "net.ipv4.conf.all.rp_filter=1", "net.ipv4.conf.eth1.rp_filter=1");
  const problems = await doctorsProblems();
  await lab.ok("h2", "sysctl", "-w", "net/ipv4/conf/eth1/rp_filter=2");
  expect(problems).toEqual([
    expect.stringMatching(/^rp-filter: .* eth1 .*sysctl -w net\/ipv4\/conf\/eth1\/rp_filter=2/),
  ]);
});

test("packets and control connections move to the backup and back, and a TCP connection survives", async () => {
  const routing = () => lab.ok("h2", "sh", "-c", "ip route; ip rule");
  const routingBefore = await routing();
  const echoes = await startEchoes(lab, "h2", "h1");
  await lab.lab("cut", "h2", "uplink1");
  await expectStates(lab, "dead in-use");
  await Promise.all([echoes.continues(), expectConnectionFrom(seenAt.backup)]);
  expect(await doctorsProblems()).toEqual([expect.stringMatching(/^uplink: uplink eth0 is dead.* backup eth1/)]);
  expect(await lab.ok("h2", "weave", "status")).toContain("! uplink eth0 is dead");
  expect(await routing()).toBe(routingBefore);

  // Such answers would keep h1 on the backup wherever the first uplink's NAT accepts any source.
  const fromBackup = "oifname eth0 ip saddr 192.168.8.2 ip daddr 198.51.100.1 meta l4proto udp";
  const strays = await counting(lab, "h2", "strays", "postrouting priority 0", fromBackup);
  await lab.lab("heal", "h2", "uplink1");
  await expectStates(lab, "in-use standby");
  await expectConnectionFrom(seenAt.first);
  await expectQuietBackup(lab, echoes);
  expect(await strays()).toBe(0);
});

test("a VPN that appears while the backup is in use is not bypassed", async () => {
  await lab.lab("cut", "h2", "uplink1");
  await expectStates(lab, "dead in-use");
  await lab.ok(
    "h2",
    "sh",
    "-ec",
    `ip tuntap add vpn mode tun; ip link set vpn up; ip route add default dev vpn table 51820
     ip rule add not fwmark 51820 table 51820; ip rule add table main suppress_prefixlength 0`,
  );
  await expectStates(lab, "");
  const sent = await counting(lab, "h2", "bypassing", "postrouting priority 0", "oifname eth1 ip daddr 198.51.100.1");
  // A path in use is probed at least every 2 s.
  const isBackupQuiet = async () => {
    const before = await sent();
    await sleep(3_000);
    return (await sent()) === before;
  };
  await until(isBackupQuiet, { what: "h2 to stop sending on the backup", timeoutMs: 20_000 });
  expect(await lab.ok("h2", "ss", "-Htn", "dport", "=", "6783")).not.toContain("%eth1");
  expect(await lab.ok("h2", "weave", "status")).toMatch(/Uplinks: no failover, because routing rule \d+/);
});
