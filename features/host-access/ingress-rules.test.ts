/** The guard of a host with an address on the mesh, with real packets. Needs root. */
import { expect, test } from "vitest";
import { droppedFor } from "../../host/testing/dropped.ts";
import { frameMaker } from "../../host/testing/frame-maker.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { spoofSetUps } from "../../host/testing/spoof-trials.ts";
import { ingressRules, markingTable } from "./ingress-rules.ts";
import { ingressSetUps } from "./testing/ingress-trials.ts";

const guard = {
  ranges: ["10.32.0.0/12"],
  hidden: ["10.1.0.1"],
  exposed: [{ bridge: "weave", address: "10.47.255.254" }],
  origins: { weave: ["198.51.100.0/24"] },
  dnsAddresses: [],
  opened: { IPv4: [], IPv6: [] },
  published: { IPv4: [], IPv6: [] },
  exitAddresses: [],
  openedBridges: [],
  beyond: [],
  delegated: [],
  gateways: [],
  announced: [],
  twoWay: [],
  sites: [],
  approved: [],
  isNode: false,
  hasNodeRole: false,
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
  for (const table of ingressRules(guard)) await host.kernel.tables.write(table, undefined);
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

test("origins, routes and the host's addresses each belong to one network", async () => {
  await using host = await scratchNamespace("h");
  await using other = await scratchNamespace("o");
  // The rules know a bridge only by its name. The host has the address 1 on each link.
  const links = { eth0: "192.0.2", wg0: "198.51.100", weave: "10.32.0", weavenet0007: "10.40.0" };
  const machines = {
    stranger: "192.0.2.2",
    origin: "192.0.2.3",
    site: "192.0.2.4",
    dbOrigin: "198.51.100.2",
    web: "10.32.0.2",
    db: "10.40.0.2",
  };
  const targets = { ...machines, host: "10.32.0.1", dbHost: "10.40.0.1" };
  const mac = "02:00:00:00:00:01";
  const ofHost = Object.entries(links).map(
    ([name, net]) => `ip link add ${name} up address ${mac} type veth peer ${name} netns ${other.name}
      ip addr add ${net}.1/24 dev ${name}; ip -n ${other.name} link set ${name} up`,
  );
  const record = (hook: string) =>
    `chain ${hook} { type filter hook ${hook} priority 0; udp dport 9 add @seen { ip saddr . ip daddr }; }`;
  ofHost.push(`sysctl -qw net.ipv4.ip_forward=1
    nft 'table ip t { set seen { type ipv4_addr . ipv4_addr; flags dynamic; }; ${record("input")}; ${record("forward")}; }'`);
  expect((await host.run("sh", "-ec", ofHost.join("\n"))).stderr).toBe("");
  const site = { from: machines.site, to: machines.site };
  const tables = ingressRules({
    ...guard,
    ranges: [...guard.ranges, "fd00::/96"],
    exposed: [
      { bridge: "weave", address: targets.host },
      { bridge: "weave", address: "fd00::a20:1" },
      { bridge: "weavenet0007", address: targets.dbHost },
    ],
    origins: { weave: [`${machines.origin}/32`, "2001:db8::/64"], weavenet0007: ["wg0"] },
    opened: { IPv4: ["eth0", "wg0"], IPv6: [] },
    announced: [site],
    twoWay: [site],
  });
  for (const table of tables) await host.kernel.tables.write(table, undefined);

  const pairs = Object.entries(machines).flatMap(([from, source]) =>
    Object.entries(targets).flatMap(([to, target]) => (from === to ? [] : { name: `${from} > ${to}`, source, target })),
  );
  const sends = pairs.map(({ source, target }) => {
    const [link] = Object.entries(links).find(([, net]) => source.startsWith(net)) ?? [];
    return `raw.sendto(ipv4("${mac}", "${source}", "${target}", 17, udp(999, 9)), ("${link}", 0x800))`;
  });
  expect((await other.run("python3", "-c", [frameMaker.replace("ethwe", "eth0"), ...sends].join("\n"))).stderr).toBe(
    "",
  );
  const passed = async () => {
    const { stdout } = await host.run("nft", "list set ip t seen");
    const names = pairs
      .filter(({ source, target }) => stdout.includes(`${source} . ${target}`))
      .map(({ name }) => name);
    // Another table keeps the containers of two networks apart.
    return names.filter((name) => name !== "web > db" && name !== "db > web").join(", ");
  };
  await expect
    .poll(passed, { timeout: 10_000 })
    .toBe(
      "origin > web, origin > host, site > web, site > host, dbOrigin > db, dbOrigin > dbHost, web > site, web > host, db > dbHost",
    );
});

test.each(ingressSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});

// Both sections use the frame's priority on its way to the host.
test.each(spoofSetUps)("a gateway's marks hide no forgery from anti-spoofing: $name", async ({ open, trials }) => {
  await using bench = await open();
  const tables = ingressRules({ ...guard, gateways: [{ bridge: "weave", address: "10.32.255.1" }] });
  for (const table of tables)
    if (table.family === markingTable.family) await bench.host.kernel.tables.write(table, undefined);
  const flooded = trials.filter(({ packets }) => packets.at(-1)?.nextHop === "all");
  expect(flooded).not.toEqual([]);
  expect(await bench.failures(flooded)).toEqual([]);
});
