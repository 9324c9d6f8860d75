/** The edges of the rules that accept packets early (decision 0136), with real packets from a neighbour of the host. Needs root. */
import { expect, test } from "vitest";
import { writeTable } from "../../host/kernel/tables.ts";
import { droppedFor } from "../../host/testing/dropped.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { entranceRules } from "./entrance-rules.ts";

const guard = {
  ranges: ["10.32.0.0/12"],
  hidden: ["10.1.0.1"],
  exposed: [{ bridge: "weave", address: "10.47.255.254" }],
  origins: { weave: ["198.51.100.0/24"] },
  dnsAddresses: [],
  opened: [],
  openedBridges: [],
  delegated: [],
  gateways: [],
  announced: [],
  twoWay: [],
  sites: [],
  approved: [],
  isNode: false,
  mac: "02:00:00:00:00:01",
};

test("a neighbour reaches the host, but not at its addresses on the mesh, and not with a forged source", async () => {
  await using host = await scratchNamespace("h");
  await using other = await scratchNamespace("o");
  const ofHost = `ip link add eth0 up type veth peer eth0 netns ${other.name}; ip link add weave up type bridge
    sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0
    ip addr add 192.0.2.1/24 dev eth0; ip addr add 10.47.255.254/12 dev weave; ip addr add 10.1.0.1 dev weave`;
  const ofOther = `ip link set eth0 up; for a in 192.0.2.2/24 10.32.0.9 198.51.100.9; do ip addr add $a dev eth0; done
    ip route add default via 192.0.2.1; sysctl -qw net.ipv4.conf.eth0.arp_announce=2`;
  expect((await host.run("sh", "-ec", ofHost)).stderr).toBe("");
  expect((await other.run("sh", "-ec", ofOther)).stderr).toBe("");
  for (const table of entranceRules(guard)) await writeTable(table, undefined, host.path);
  const drops = () => Promise.all([droppedFor("not_exposed", host.path), droppedFor("forged_source", host.path)]);

  expect((await other.run("ping", "-c1", "-W10", "-I", "192.0.2.2", "192.0.2.1")).status).toBe(0);
  for (const [from, to, expected] of [
    ["192.0.2.2", "10.47.255.254", [1, 0]],
    ["192.0.2.2", "10.1.0.1", [2, 0]],
    ["10.32.0.9", "192.0.2.1", [2, 1]],
    // An origin counts only on the interface that leads back to it.
    ["198.51.100.9", "10.47.255.254", [2, 2]],
  ] as const) {
    await other.run("ping", "-c1", "-W0.1", "-I", from, to);
    await expect.poll(drops, { timeout: 10_000, message: `${from} to ${to}` }).toEqual(expected);
  }
});
