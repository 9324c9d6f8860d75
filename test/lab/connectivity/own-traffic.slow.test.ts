/** The overlay is never its own underlay. h2 and h3 reach each other only through h1, so they look for a direct path all the time. */
import { expect, test } from "vitest";
import { counting, meshLab, until } from "../support/mesh-lab.ts";
import { lanLab } from "../support/topologies/lan-lab.ts";
import { machine, siteNetwork, siteOf } from "../support/topologies/site.ts";

const lab = meshLab({ hosts: 3, ipv6: true, topology: "star" });
const lan = lanLab(lab);
const site = siteOf(lab);
const longWait = { timeout: 60_000, interval: 200 };
const reason = "routed through the mesh itself";
const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);

/** Traffic makes h2 probe the addresses of h3. */
async function awaitProbes(tried: () => Promise<number>): Promise<void> {
  const ping = lab.start("h2c1", "ping", "-i", "0.2", lab.address("h3c1"));
  await expect.poll(tried, longWait).toBeGreaterThan(1);
  await ping.stop();
}

async function expectRefused(target: string): Promise<void> {
  const request = lab.client("h2").call("POST /v1/connect", { targets: [target], replace: false });
  await expect(request).rejects.toThrow(reason);
}

test("not through an exposed address", async () => {
  await Promise.all(["h2", "h3"].map((host) => lab.ok(host, "weave", "expose")));
  const exposed = await lab.hostAddress("h3");
  const { status, stderr } = await lab.exec("h2", "weave", "connect", exposed);
  expect([status, stderr]).toEqual([2, expect.stringContaining(reason)]);
  await expectRefused(`[${lab.ipv6("h3c1")}]:7000`);
  await expectRefused(await lab.hostAddress("h2"));
});

test("containers keep the port for a mesh of their own", async () => {
  const bind = "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 6783))";
  const receiver = lab.start("h3c1", "python3", "-c", `${bind}; print(s.recv(9))`);
  const send = `${bind}; s.sendto(b'nested', ('${lab.address("h3c1")}', 6783))`;
  await expect
    .poll(() => lab.ok("h2c1", "python3", "-c", send).then(() => receiver.stdout()), longWait)
    .toContain("nested");
});

test("not through a route to a network in which a peer has an address", async () => {
  await Promise.all(["h1", "h3"].map((host) => site.connect(host)));
  await lab.client("h2").call("POST /v1/connect", { targets: [`${machine}:80`], replace: false });
  const datagrams = "oifname weave udp sport 6783";
  const tried = await counting(lab, "h2", "tried", "output priority -400", datagrams);
  const left = await counting(lab, "h2", "left", "postrouting priority 0", datagrams);
  await sh("h3", `ip route add default via ${machine} metric 900`);
  await lab.ok("h1", "weave", "route", "add", siteNetwork);
  await site.becomes("h2", machine, "192.168.5.1");
  // The datapath process sends no probe with a source of the overlay. A route of the user's own can have another source.
  await sh("h2", "ip route add 192.168.5.3 dev weave src 10.99.0.2 table 77; ip rule add pref 1 ipproto udp lookup 77");
  await awaitProbes(tried);
  await sh("h2", "ip rule del pref 1");
  expect(await left()).toBe(0);
  await expectRefused("192.168.5.3");
  // This target is older than the route.
  await expect.poll(() => lab.ok("h2", "weave", "status", "connections"), longWait).toContain(reason);
});

test("not through LAN ports, also if they are on other hosts", async () => {
  // h1 bridges two LANs. h2 has an uplink in one of them, and h3 in the other.
  for (const n of [2, 3]) {
    await lan.plug("h1", `l${n}`, `lan${n}`);
    await lan.plug(`h${n}`, `l${n}`, "up0");
    const uplink = `ip addr add 192.168.7.${n}/24 dev up0; ip addr add fd07::${n}/64 dev up0 nodad; ip link set up0 up`;
    await sh(`h${n}`, `${uplink}; ip route add default via 192.168.7.254 metric 901`);
  }
  await Promise.all([2, 3].map((n) => lab.ok("h1", "weave", "lan", "add", `lan${n}`)));
  for (const address of ["192.168.7.3", "fd07::3"])
    await until(async () => (await lab.exec("h2", "ping", "-c1", "-W1", address)).status === 0, { what: address });
  for (const address of ["192.168.7.3", "[fd07::3]"]) {
    const dial = () => lab.exec("h2", "curl", "--noproxy", "*", "--connect-timeout", "0.3", `http://${address}:6783/`);
    await expect.poll(dial, longWait).toMatchObject({ status: 28 });
  }
  const arrived = await counting(lab, "h3", "arrived", "prerouting priority -400", "iifname up0 udp dport 6783");
  await awaitProbes(await counting(lab, "h2", "sent", "output priority 0", "oifname up0 udp sport 6783"));
  expect(await arrived()).toBe(0);
});
