/** The rarer cases of a second uplink: restarts, captive portals, HTTPS only, proxies, IPv6, and the cost of a backup that is not needed. */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { overheadBytes } from "../../../features/uplinks/probe.ts";
import { netnsOf } from "../support/datapath/fast-path-lab.ts";
import { counting, type MeshLab, meshLab, until } from "../support/mesh-lab.ts";
import { backupBytes, expectQuietBackup, expectStates, statusOf } from "../support/topologies/uplinks.ts";
import { startEchoes } from "../support/traffic/tcp-echoes.ts";

const words = ["--layout=h2=two-uplinks"];
const sh = (lab: MeshLab, host: string, script: string) => lab.ok(host, "sh", "-ec", script);
const relaunch = (lab: MeshLab, host: string, flags = "") =>
  sh(lab, host, `weave stop; weave launch --name=${host} ${flags}`);

const expectConnected = (lab: MeshLab, remote: RegExp) =>
  until(
    async () =>
      (await statusOf(lab, "h2")).connections.some(
        (connection) => connection.state === "established" && remote.test(connection.remote),
      ),
    { what: `h2's control connection to ${remote}` },
  );

/** An HTTP proxy that permits each CONNECT. */
const proxy = `import asyncio
async def pipe(reader, writer):
  while data := await reader.read(65536): writer.write(data)
  writer.close()
async def serve(reader, writer):
  host, port = (await reader.readuntil(b"\\r\\n\\r\\n")).split()[1].decode().split(":")
  far = await asyncio.open_connection(host, port); writer.write(b"HTTP/1.1 200 OK\\r\\n\\r\\n")
  await asyncio.gather(pipe(reader, far[1]), pipe(far[0], writer), return_exceptions=True)
async def main():
  server = await asyncio.start_server(serve, "0.0.0.0", 3128); print("ready", flush=True); await server.serve_forever()
asyncio.run(main())`;

const portal = `import socket
server = socket.create_server(("", 8080)); print("ready", flush=True)
while True: client, _ = server.accept(); client.send(b"HTTP/1.1 302 Found\\r\\n\\r\\n"); client.close()`;

describe("a host with two uplinks", () => {
  const lab = meshLab({ hosts: 2, words });

  test("stays on the backup behind a captive portal, also when its router or its datapath process restarts", async () => {
    const echoes = await startEchoes(lab, "h2", "h1");
    await lab.start("h1", "python3", "-c", portal).printed("ready");
    await sh(
      lab,
      "h1",
      `nft 'table ip portal { chain web { type nat hook prerouting priority -100; ip saddr 198.51.100.2 tcp dport 6783 redirect to 8080; }
        chain others { type filter hook input priority -10; ip saddr 198.51.100.2 th dport 6783 drop; }; }'`,
    );
    await expectStates(lab, "dead in-use");
    await echoes.continues();
    await relaunch(lab, "h2");
    expect((await statusOf(lab, "h2")).uplinks.map(({ state }) => state)).toEqual(["dead", "in-use"]);
    await expectConnected(lab, /198\.51\.100\.1/);
    await lab.ok("h2", "kill", "-KILL", String((await statusOf(lab, "h2")).datapath.pid));
    // Longer than the process keeps a choice that the router does not repeat.
    await sleep(65_000);
    await echoes.continues();
    expect(await sh(lab, "h2", "curl -s 127.0.0.1:6782/metrics")).toContain(
      'weave_uplink_state{interface="eth0",family="IPv4",state="dead"} 1',
    );
  });

  test("sends to a network with a route of its own by that route, while it uses the backup", async () => {
    await lab.ok("h2", "ip", "route", "add", "198.51.100.1", "via", "192.168.1.1");
    await until(async () => (await statusOf(lab, "h2")).connections.every(({ state }) => state !== "established"), {
      what: "the control connection on the backup to end",
    });
    const sent = await counting(
      lab,
      "h2",
      "routed",
      "postrouting priority 0",
      "oifname eth1 ip daddr 198.51.100.1 meta l4proto udp",
    );
    await sleep(3_000);
    expect(await sent()).toBe(0);
    await lab.ok("h2", "ip", "route", "del", "198.51.100.1");
    await expectConnected(lab, /198\.51\.100\.1/);
  });

  test("leaves the backup within about a minute after its router has stopped", async () => {
    await expectStates(lab, "dead in-use");
    await lab.ok("h2", "weave", "stop");
    await sleep(63_000);
    const sent = await counting(lab, "h2", "expired", "postrouting priority 0", "oifname eth1 udp sport 6783");
    await sleep(5_000);
    expect(await sent()).toBe(0);
  });
});

describe("a host whose first default route goes and returns", () => {
  const lab = meshLab({ hosts: 2, words });

  test("makes its peer leave the backup, although the kernel has chosen the uplinks", async () => {
    const echoes = await startEchoes(lab, "h2", "h1");
    const route = ["default", "via", "192.168.1.1", "metric", "100"];
    await lab.lab("cut", "h2", "uplink1");
    await lab.ok("h2", "ip", "route", "del", ...route);
    await expectStates(lab, "");
    await echoes.continues();
    await lab.lab("heal", "h2", "uplink1");
    await lab.ok("h2", "ip", "route", "add", ...route);
    await expectQuietBackup(lab, echoes);
  });
});

describe("a host whose only peer is off", () => {
  const lab = meshLab({ hosts: 2, words });

  test("spends on its backup no more than the budget assumes, and doctor names the uplinks", async () => {
    const tests = await counting(
      lab,
      "h2",
      "probes",
      "output priority 0",
      "oifname eth1 tcp flags syn ct status & confirmed == 0",
    );
    const before = await backupBytes(lab);
    await lab.lab("cut", "h1", "h2");
    await expectStates(lab, "unanswered standby");
    await sleep(60_000);
    expect((await backupBytes(lab)) - before).toBeLessThan(overheadBytes.unanswered * (await tests()));
    expect((await lab.exec("h2", "weave", "doctor")).stdout).toContain(
      "no host is responding through any uplink (eth0, eth1)",
    );
  });
});

describe("a host that may use only port 443 and a proxy", () => {
  const lab = meshLab({ hosts: 2, words: [...words, "--flag=--tls-port=443"] });

  test("moves to the backup, also after a restart, while the name of its target does not resolve", async () => {
    await sh(lab, "h2", "echo 198.51.100.1 hub.example >>/etc/hosts; weave connect --replace tls://hub.example");
    await lab.ok(
      "h1",
      "nft",
      "table inet closed { chain c { type filter hook input priority -10; th dport 6783 drop; }; }",
    );
    await expectConnected(lab, /hub\.example/);
    const echoes = await startEchoes(lab, "h2", "h1");
    await sh(lab, "h2", 'hosts=$(grep -v hub.example /etc/hosts); echo "$hosts" >/etc/hosts');
    await lab.lab("cut", "h2", "uplink1");
    await expectStates(lab, "dead in-use");
    await echoes.continues();
    await relaunch(lab, "h2");
    await expectConnected(lab, /hub\.example/);
    await lab.lab("heal", "h2", "uplink1");
    await expectStates(lab, "in-use standby");
  });

  test("reaches the proxy through the backup", async () => {
    await sh(lab, "h2", "echo 198.51.100.1 hub.example >>/etc/hosts");
    await lab.ok("h1", "nft", "add rule inet closed c iifname != lo tcp dport 443 drop");
    await lab.start("h1", "python3", "-c", proxy).printed("ready");
    await sh(lab, "h2", "HTTPS_PROXY=http://198.51.100.1:3128 weave set --proxy env");
    await expectConnected(lab, /hub\.example/);
    await lab.lab("cut", "h2", "uplink1");
    await expectStates(lab, "dead in-use");
    await expectConnected(lab, /hub\.example/);
  });
});

describe("a host with two uplinks for IPv6", () => {
  const lab = meshLab({ hosts: 2 });

  test("is warned of a reverse-path filter, moves to the backup, and leaves it again", async () => {
    const h1 = netnsOf(lab, "h1");
    for (const n of [1, 2]) {
      await sh(
        lab,
        "h2",
        `ip link add up${n} up type veth peer name up${n} netns ${h1}
        ip address add 2001:db8:${n}::2/64 dev up${n} nodad; ip route add default via fe80::1 dev up${n} metric ${n}`,
      );
      // h1 gets no address in the uplink's subnet. It would be a neighbour there, to which failover does not apply.
      await sh(
        lab,
        "h1",
        `ip link set up${n} up; ip address add fe80::1/64 dev up${n} nodad; ip route add 2001:db8:${n}::/64 dev up${n}`,
      );
    }
    await sh(lab, "h1", "ip address add 2001:db8:ff::1/128 dev lo");
    await lab.lab("cut", "h1", "h2");
    await lab.ok("h2", "weave", "connect", "--replace", "2001:db8:ff::1");
    await expectConnected(lab, /2001:db8:ff::1/);
    const echoes = await startEchoes(lab, "h2", "h1");

    const filter = "meta nfproto ipv6 meta l4proto != icmpv6 fib saddr . mark . iif oif missing drop";
    await lab.ok(
      "h2",
      "nft",
      `table inet firewalld { chain filter_PREROUTING { type filter hook prerouting priority 10; ${filter}; }; }`,
    );
    expect((await lab.exec("h2", "weave", "doctor")).stdout).toMatch(
      /up2 cannot take over: IPv6 .*\n.*\n.*IPv6_rpfilter=no/,
    );
    await lab.ok("h2", "nft", "delete table inet firewalld");

    await lab.ok(
      "h1",
      "nft",
      `table inet cut { chain in { type filter hook input priority -10; iifname up1 meta l4proto != icmpv6 drop; }
      chain out { type filter hook output priority -10; oifname up1 meta l4proto != icmpv6 drop; }; }`,
    );
    await expectStates(lab, "dead in-use", "IPv6");
    await echoes.continues();
    await lab.ok("h1", "nft", "delete table inet cut");
    await expectStates(lab, "in-use standby", "IPv6");
    await sleep(10_000);
    const arrived = await counting(lab, "h2", "on_backup", "input priority 0", "iifname up2 udp dport 6783");
    await sleep(10_000);
    await echoes.continues();
    expect(await arrived(), "the echoes alone would be about a hundred datagrams").toBeLessThan(20);
  });
});
