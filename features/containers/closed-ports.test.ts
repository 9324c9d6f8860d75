/** A closed port, with real packets. Needs root. */
import { expect, test } from "vitest";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { closedPortsState } from "./closed-ports.ts";
import type { EndpointRow } from "./endpoint-row.ts";

test("the bridge learns the groups that a container joins behind a closed port, and nothing else passes", async () => {
  await using host = await scratchNamespace("h");
  await using container = await scratchNamespace("c");
  const { tables = [] } = closedPortsState([
    { hostInterface: "port", phase: "plugged", runtime: { kind: "podman" } } as EndpointRow,
  ]);
  for (const table of tables) await host.kernel.tables.write(table, undefined);
  const ofHost = `ip link add weave up type bridge mcast_snooping 1; ip addr add 10.32.0.1/12 dev weave
    sysctl -qw net.ipv4.icmp_echo_ignore_broadcasts=0
    ip link add port master weave up type veth peer eth0 netns ${container.name}`;
  expect((await host.run("sh", "-ec", ofHost)).stderr).toBe("");
  await container.run("sh", "-ec", "ip link set eth0 up; ip addr add 10.32.0.2/12 dev eth0");
  await expect.poll(async () => (await host.run("bridge", "link")).stdout, { timeout: 10_000 }).toContain("forwarding");

  for (const group of ["239.1.2.3", "ff05::5"]) {
    await container.run("ip", "addr", "add", group, "dev", "eth0", "autojoin");
    await expect.poll(async () => (await host.run("bridge", "mdb")).stdout, { timeout: 10_000 }).toContain(group);
  }
  for (const to of ["10.32.0.1", "224.0.0.1"])
    expect((await container.run("ping", "-c1", "-W1", "-I", "eth0", to)).status, to).toBe(1);
});
