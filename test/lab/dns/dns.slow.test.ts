/**
 * Names of containers as programs find them, beside a name server for everything else, and beside clients that abuse the server.
 * reference/ has the C libraries and other clients. Each test builds on the ones before it.
 */
import { mkdir, rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { linkLocalAddress as server } from "../../../host/devices/bridge.ts";
import { run } from "../../../host/run.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { approveName } from "../support/admin.ts";
import { containerLab, type Member, soon } from "../support/container-lab.ts";
import { type LabProgram, until } from "../support/mesh-lab.ts";

const lab = containerLab({ hosts: 3, ipv6: true });
const { sh, says } = lab;
const here = (name: string) => fileURLToPath(new URL(name, import.meta.url));
const dig = (words: string, from: Member = "h1c1", to: string = server) =>
  sh(from, `dig +short +tries=1 +time=4 @${to} ${words}`);
const whole = (words: string) => sh("h1c1", `dig +tries=1 +time=8 @${server} ${words}`);
const status = async (words: string) => /status: (\w+)/.exec(await whole(words))?.[1];
const names = () => lab.client("h1").call("GET /v1/names");

/** Starts a program for this test, and waits until it has printed something. */
async function running(member: Member, ...command: string[]): Promise<LabProgram> {
  const program = lab.start(member, ...command);
  onTestFinished(() => program.stop());
  return program.printed("\n").then(() => program);
}

/**
 * Keeps 1,200 queries under way that no server answers, over one connection so that none is lost, and holds 300 more connections. Each
 * failure is a response of 40 bytes.
 */
const greedyClient = `
const { connect } = require("node:net");
const server = process.argv[1];
let sent = 0, received = 0;
const name = () => String(sent++).padStart(8, "0") + "\\x06silent\\x04test\\0";
const query = () => Buffer.from("\\0\\x26\\0\\x01\\x01\\0\\0\\x01\\0\\0\\0\\0\\0\\0\\x08" + name() + "\\0\\x01\\0\\x01", "latin1");
const asking = connect(53, server).on("data", ({ length }) => (received += length));
setInterval(() => {
  asking.write(Buffer.concat(Array.from({ length: 1200 - sent + Math.floor(received / 40) }, query)));
  if (received > 0) console.log("asking");
}, 250);
const hold = () => connect(53, server).on("error", () => {}).on("close", () => setTimeout(hold, 1000));
asking.on("connect", () => { for (let at = 0; at < 300; at++) hold(); });`;

/** Sends queries on 40 connections as fast as the server reads them, and reads the responses. */
const streamingClient = `
const query = Buffer.from("\\0\\x16\\0\\x01\\x01\\0\\0\\x01\\0\\0\\0\\0\\0\\0\\x04h2c1\\0\\0\\x01\\0\\x01", "latin1");
const many = Buffer.concat(Array(10000).fill(query));
for (let at = 0; at < 40; at++) {
  const connection = require("node:net").connect(53, process.argv[1]).on("error", () => {});
  const write = (error) => error || connection.write(many, write);
  connection.once("data", () => console.log("asking")).resume();
  write();
}`;

/**
 * Asks for a name of the mesh from 200 addresses that do not answer ARP; more would fill the machine's neighbour table. Also asks for
 * names that no other server answers, each from another address.
 */
const forgingClient = `
import itertools, socket, struct, sys, time
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
for at in itertools.count():
    name, source = b"\\x08%08d\\6silent\\4test" % at, (198, 18, at >> 8 & 255, at & 255)
    if at % 5 == 0: name, source = b"\\4h2c1", (172, 17, 1, at // 5 % 200)
    query = b"\\0\\1\\1\\0\\0\\1" + bytes(6) + name + b"\\0\\0\\1\\0\\1"
    ip = struct.pack("!B7xBB2x4B4s", 0x45, 64, 17, *source, socket.inet_aton(sys.argv[1]))
    raw.sendto(ip + struct.pack("!HHHH", 5353, 53, 8 + len(query), 0) + query, (sys.argv[1], 0))
    if at % 20 == 0: time.sleep(0.005)
    if at == 5000: print("asking")`;

/** A broadcast from 0.0.0.0, as a DHCP client sends it. */
const fromNoAddress = `
import socket, struct
port = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
header = struct.pack("!BBHIBBH", 0x45, 0, 36, 0, 64, 17, 0) + bytes(4) + b"\\xff" * 4
checksum = struct.pack("!H", -sum(struct.unpack("!10H", header)) % 0xffff)
packet = header[:10] + checksum + header[12:] + struct.pack("!4H", 68, 5300, 16, 0) + b"intruder"
port.sendto(packet, ("ethwe", 0x0800, 0, 0, b"\\xff" * 6))`;

const floodingClient = `
import itertools, socket, sys
asking = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); asking.connect((sys.argv[1], 53))
for at in itertools.count():
    asking.send(b"\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\4h2c1\\0\\0\\1\\0\\1")
    if at == 20000: print("asking")`;

/** A query for `h2c1.weave.internal` whose UDP header has the source port 0, which no ordinary socket sends. */
const fromPortZero = `
import socket, struct, sys
query = b"\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\4h2c1\\5weave\\10internal\\0\\0\\1\\0\\1"
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
raw.bind((sys.argv[1], 0))
for _ in range(3): raw.sendto(struct.pack("!HHHH", 0, 53, 8 + len(query), 0) + query, (sys.argv[2], 0))`;

test("each container is found by its name, and each address by its container", async () => {
  await lab.settled("h1", "h2", "h3");
  for (const name of ["h2c1", "h3c1"]) expect(await dig(`-x ${lab.address(name)}`)).toBe(`${name}.weave.internal.`);
  expect(await dig("H3C1.Weave.Internal AAAA +tcp")).toBe(lab.ipv6("h3c1"));
  expect(await dig(`-x ${lab.ipv6("h2c1")}`)).toBe("h2c1.weave.internal.");
  expect(await status("h2c1.weave.internal MX")).toBe("NOERROR");
  for (const name of ["h2c", "h2c11", "x.h2c1"]) expect(await status(`${name}.weave.internal`), name).toBe("NXDOMAIN");
  expect(await sh("h1", "weave dns lookup h2c1")).toContain(lab.address("h2c1"));
  expect((await lab.exec("h1", "weave", "dns", "lookup", "absent.weave.internal")).status).toBe(4);
});

test("a container reaches the DNS server of a host that is not exposed, and nothing else of it", async () => {
  // Loose, as systemd sets it.
  await sh(
    "h2",
    "sysctl net.ipv4.conf.all.rp_filter=2; ip route replace default via 10.99.0.1; weave expose; weave hide",
  );
  await sh("h2c1", `ip route add 10.99.0.2 via ${server} dev ethwe onlink`);
  const listener = `require("node:dgram").createSocket("udp4").on("message", (text) => console.log(String(text)))
    .bind(5300, () => console.log("bound"));`;
  const service = await running("h2", process.execPath, "--eval", listener);
  await soon(() => dig("h1c1", "h2c1")).toBe(lab.address("h1c1"));
  for (const address of [server, "10.99.0.2"]) await sh("h2c1", `bash -c 'echo intruder >/dev/udp/${address}/5300'`);
  await lab.ok("h2c1", "python3", "-c", fromNoAddress);
  await sh("h2", `bash -c 'echo last >/dev/udp/${server}/5300'`);
  await service.printed("last");
  expect(service.stdout()).not.toContain("intruder");
});

test("another program can have port 53 of all addresses, and its NAT does not take the server's queries", async () => {
  const bindBoth = `require("node:dgram").createSocket("udp4").bind(53, () =>
    require("node:net").createServer().listen(53, "0.0.0.0", () => console.log("bound")));`;
  await running("h1", process.execPath, "--eval", bindBoth);
  // As Docker publishes a port, and as a firewall admits DNS.
  const publish = "fib daddr type local meta l4proto { tcp, udp } th dport 53 dnat to 192.0.2.1";
  const rules = `table ip other {
    chain a { type nat hook prerouting priority -100; ${publish}; }
    chain b { type nat hook output priority -100; ${publish}; }
    chain c { type filter hook input priority 0; ct state invalid drop; ct state established accept; ip daddr ${server} meta l4proto { tcp, udp } ct original proto-dst != 53 drop; }
  }`;
  await lab.ok("h1", "nft", rules);
  for (const from of ["h1c1", "h1"])
    for (const transport of ["+notcp", "+tcp"]) expect(await dig(`${transport} h1c1`, from)).toBe(lab.address("h1c1"));
  await sh("h1", "nft delete table ip other");
});

test("a client that keeps its source port is answered again after a flush", async () => {
  // As Docker's NAT does, this rule keeps connection tracking on while weave's rules are missing.
  const flush = "flush ruleset; table ip other { chain a { type nat hook output priority 0; ct state new accept; }; }";
  const query = "-b 127.0.0.1#5301 +time=1 +tries=1 h1c1";
  const [pid] = (await lab.pidsOf("h1")) as [number];
  process.kill(pid, "SIGSTOP");
  try {
    await lab.ok("h1", "nft", flush);
    expect((await lab.exec("h1", "sh", "-c", `dig @${server} ${query}`)).status).not.toBe(0);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await soon(async () => (await lab.exec("h1", "sh", "-c", `dig +short @${server} ${query}`)).stdout).toContain(
    lab.address("h1c1"),
  );
  await sh("h1", "nft delete table ip other");
  await soon(() => dig("h2c1")).toBe(lab.address("h2c1"));
});

test("the DNS server answers neither the underlay nor containers of other hosts", async () => {
  const { id: mac } = (await lab.client("h1").call("GET /v1/status")).router;
  await sh("h3c1", `ip neighbour replace ${server} lladdr ${mac} dev ethwe`);
  // The local route of h3 would take the query.
  await sh("h3", `ip route add ${server} via 10.99.0.1 table 7; ip rule add pref 2 lookup local`);
  await sh("h3", "ip rule add pref 1 dport 53 lookup 7; ip rule del pref 0");
  const answers = await Promise.all(["h3c1", "h3"].map((from) => dig("+time=2 h1c1 || true", from)));
  expect(answers.join()).not.toContain(lab.address("h1c1"));
  await sh("h3c1", `ip neighbour del ${server} dev ethwe`);
  await sh("h3", "ip rule del pref 1");
});

test("a container whose name DNS cannot have is found by another one, which weave attach says", async () => {
  const name = `${lab.name}-web-`;
  onTestFinished(async () => {
    await sh("h2", `weave detach ${name}; ip netns delete ${name}`);
  });
  const { addresses, warnings } = JSON.parse(await sh("h2", `ip netns add ${name}; weave attach --json ${name}`));
  await lab.settled();
  expect(await dig(`${/resolves as (\S+);/.exec(warnings.join())?.[1]}`)).toBe(addresses[0].split("/")[0]);
});

test("a host finds containers through systemd-resolved without a command, also after that restarts", async () => {
  const resolved = `${lab.directory}/resolved`;
  await mkdir(resolved);
  await run("sh", [here("../support/dns/resolved.sh"), "get", resolved], { timeoutMs: 120_000 });
  // The router finds resolvectl there.
  await sh("h2", `mount --bind ${resolved} /usr/local/sbin`);
  const asked = await running(
    "h2",
    "sh",
    "-c",
    `exec tcpdump -ln --immediate-mode -T domain -i any udp and dst ${server} 2>&1`,
  );
  let service: LabProgram | undefined;
  for (const _start of [1, 2]) {
    await service?.stop();
    await rm(`${resolved}/bus`, { force: true });
    service = lab.start("h2", "sh", here("../support/dns/resolved.sh"), "run", resolved);
    await soon(() => says("h2", `${resolved}/resolvectl query h3c1`)).toContain(`${lab.address("h3c1")} `);
    await says("h2", "dig +tries=1 +time=1 @127.0.0.53 example.org");
    expect(await sh("h2", "dig +short @127.0.0.53 h1c1.weave.internal")).toBe(lab.address("h1c1"));
  }
  await asked.printed("h1c1.weave.internal");
  expect(asked.stdout()).not.toContain("example.org");
  // The host's own queries wait during a restart too.
  await lab.signal("h2", "SIGTERM");
  await soon(() => lab.pidsOf("h2")).toEqual([]);
  expect(await sh("h2", `${resolved}/resolvectl domain`)).toContain("weave.internal");
  expect(await sh("h2", `weave stop; ${resolved}/resolvectl domain`)).not.toContain("weave.internal");
  await service?.stop();
  await lab.lab("start", "h2");
  // resolved would send this query back.
  expect(await status("-x 10.33.3.3")).toBe("NXDOMAIN");
});

test("a member's wildcards and outside addresses count with an approval of that name, and fifty addresses need TCP", async () => {
  const many = Array.from({ length: 50 }, (_, at) => `192.0.2.${at}`);
  const count = async () => (await dig("many.weave.internal")).split("\n").length;
  for (const name of ["many", "*.apps"]) await approveName(lab, "h2", name);
  await says("h3", "weave dns add many 192.0.2.200");
  await says("h2", "weave dns add many2 192.0.2.201 || true; weave dns add '*.apps2' 192.0.2.202");
  await sh("h2", `weave dns add '*.apps' 192.0.2.99 --service http=8080; weave dns add many ${many.join(" ")}`);
  await lab.settled("h1", "h2", "h3");
  expect(await count()).toBe(50);
  expect(await dig("many2.weave.internal x.apps2.weave.internal xapps.weave.internal")).toBe("");
  expect(await whole("+ignore +bufsize=700 many.weave.internal")).toMatch(/flags: qr aa tc rd ra/);
  expect(await dig("x.apps.weave.internal")).toBe("192.0.2.99");
  expect(await dig("_http._tcp.x.apps.weave.internal SRV")).toBe("0 0 8080 x.apps.weave.internal.");
  await sh("h2", "weave dns rm many --address 192.0.2.7");
  await lab.settled();
  expect(await count()).toBe(49);
  await sh("h2", "weave dns rm many");
  await lab.settled();
  expect(await dig("many.weave.internal")).toBe("");
});

test("what the mesh does not know others are asked for, and a server that asks us back does no harm", async () => {
  const flags = `-d -R -h -z -a 127.0.0.4 --address=/example.org/198.51.100.1 --server=/loop.test/${server}`;
  await running("h1", "sh", "-c", `exec dnsmasq ${flags} 2>&1`);
  await sh(
    "h1",
    `mount --bind ${await lab.file("upstream.conf", `nameserver ${server}\nnameserver 127.0.0.4\n`)} /etc/resolv.conf`,
  );
  await soon(() => dig("+tcp example.org")).toBe("198.51.100.1");
  const failed = async () => (await names()).queries.failed;
  const before = await failed();
  expect(await status("x.loop.test")).toBe("SERVFAIL");
  await soon(failed).toBeGreaterThan(before);
  // How often the two servers ask each other depends on their timers; a loop without end would be thousands.
  expect(await failed()).toBeLessThan(before + 100);
});

/** A stopped server stands for one that is slower than a flood, whatever the speed of this machine. */
async function expectNoLossInStall(client: Member, to?: string): Promise<void> {
  const [pid] = (await lab.pidsOf("h1")) as [number];
  process.kill(pid, "SIGSTOP");
  const resumed = sleep(600).then(() => process.kill(pid, "SIGCONT"));
  await sleep(200);
  const [answers] = await Promise.all([dig(`+time=5 ${"h2c1.weave.internal ".repeat(20)}`, client, to), resumed]);
  expect(answers.split("\n")).toEqual(Array(20).fill(lab.address("h2c1")));
}

describe("with two servers in resolv.conf, of which the first refuses everything,", () => {
  let servers: LabProgram;
  beforeAll(async () => {
    await sh(
      "h1",
      `mount --bind ${await lab.file("two.conf", "nameserver 127.0.0.2\nnameserver 127.0.0.3\n")} /etc/resolv.conf`,
    );
    servers = lab.start("h1", process.execPath, here("../support/dns/name-servers.ts"));
    await servers.printed("127.0.0.3");
    await until(async () => (await names()).upstream.length === 2, { what: "both servers" });
  });

  test("the second one is asked, also for a name without a dot or like the mesh's, and again if a query is lost", async () => {
    for (const name of ["printer", "h2c1.xweave.internal", "h2c1.weave.internal.example", "lossy.test"])
      expect(await dig(name), name).toBe("192.0.2.99");
    expect(await dig("h2c1")).toBe(lab.address("h2c1"));
  });

  test("a client that takes all it can leaves others their share", async () => {
    // Not h1c1, which the next test needs: a client's queries count against its share until they time out, even after it has ended.
    await running(await lab.attach("h1"), process.execPath, "--eval", greedyClient, server);
    for (const label of "abcde") expect(await dig(`+tries=3 ${label}.example.com`, "h1")).toContain("192.0.2.99");
    expect(await dig("+tries=3 +tcp h2c1", "h1")).toContain(lab.address("h2c1"));
  });

  test("a container on Docker's bridge that forges addresses costs the mesh no query, and does not lock its neighbour out", async () => {
    const docker = await lab.newPod();
    await sh(
      "h1",
      `ip link add docker0 up type veth peer name eth0 netns ${docker.path}; ip address add 172.17.0.1/16 dev docker0`,
    );
    await sh("h1", "ip route add 198.18.0.0/16 via 172.17.0.2 dev docker0 onlink");
    await sh(docker, "ip address add 172.17.0.2/16 dev eth0; ip link set eth0 up; ip route add default via 172.17.0.1");
    await running(docker, "python3", "-uc", forgingClient, server);
    // The neighbour cannot be told from the forger, so on a slow host it may have to ask again.
    expect(await dig("+tries=20 +time=1 h2c1.weave.internal", docker)).toContain(lab.address("h2c1"));
    for (const label of "fgh") expect(await dig(`+tries=2 ${label}.example.com`)).toContain("192.0.2.99");
    await expectNoLossInStall("h1c1");
  });

  test("a client that streams queries without end does not delay datagrams", async () => {
    await running("h1c1", process.execPath, "--eval", streamingClient, server);
    for (const transport of ["+notcp", "+notcp", "+notcp", "+tcp"])
      expect(await dig(`+time=2 ${transport} h2c1`, "h1")).toBe(lab.address("h2c1"));
  });

  test("without a response a name with a dot is a failure, and one without does not exist", async () => {
    await servers.stop();
    expect([await status("example.org"), await status("printer")]).toEqual(["SERVFAIL", "NXDOMAIN"]);
  });
});

test("a container that floods the server with datagrams leaves its neighbour a response", async () => {
  const neighbour = await lab.attach("h1");
  await running("h1c1", "python3", "-uc", floodingClient, server);
  await expectNoLossInStall(neighbour);
});

test("such a flood also leaves a response to a client whose queries are redirected", async () => {
  const laptop = await lab.newPod();
  await sh(
    "h1",
    `ip link add lan up type veth peer name eth0 netns ${laptop.path}; ip address add 192.168.7.1/24 dev lan`,
  );
  await sh(laptop, "ip address add 192.168.7.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.7.1");
  await sh("h1", "weave expose --from lan");
  onTestFinished(async () => {
    await sh("h1", "weave hide; ip link delete lan");
  });
  const host = await lab.hostAddress("h1");
  await soon(() => dig("h2c1.weave.internal", laptop, host)).toBe(lab.address("h2c1"));
  await running("h1c1", "python3", "-uc", floodingClient, server);
  await expectNoLossInStall(laptop, host);
});

test("a container that asks more than its share gets every response, and a datagram from port 0 does not end the server", async () => {
  expect((await dig("h2c1.weave.internal ".repeat(300))).split("\n")).toHaveLength(300);
  const before = (await names()).queries.answered;
  await lab.ok("h1c1", "python3", "-c", fromPortZero, lab.address("h1c1"), server);
  expect(await dig("h2c1")).toBe(lab.address("h2c1"));
  // A server that was started again counts from 0.
  await soon(async () => (await names()).queries.answered).toBeGreaterThan(before);
});

test("a name has the addresses of all interfaces of its container, and goes with the last one", async () => {
  const path = lab.pathOf("h2c1");
  const second = await sh("h2", `weave attach --interface=eth7 --name=h2c1 ${path}`);
  await lab.settled();
  expect(await dig("h2c1")).toContain(second);
  await sh("h2", `weave detach --interface=eth7 ${path}`);
  // This shows that a name follows a change without the barrier.
  await soon(() => dig("h2c1")).toBe(lab.address("h2c1"));
  await sh("h2", `weave detach ${path}`);
  await lab.settled();
  expect(await status("h2c1.weave.internal")).toBe("NXDOMAIN");
});

test("names are marked while their host is away, and an exposed host has its name until weave hide, also over a reboot", async () => {
  const address = await sh("h3", "weave expose");
  const isAway = async () =>
    (await names()).names.some(({ name, offline }) => name === "h3c1.weave.internal" && offline);
  await labKill(lab.name, "h3", "host");
  await soon(isAway).toBe(true);
  expect(await dig("h3c1")).toBe(lab.address("h3c1"));
  await lab.lab("start", "h3");
  await soon(isAway).toBe(false);
  await lab.reaches("h2", address);
  await lab.settled();
  expect(await dig("h3")).toBe(address);
  await sh("h3", "weave hide");
  expect(await lab.pings("h2", address)).toBe(false);
  await lab.settled();
  expect(await status("h3.weave.internal")).toBe("NXDOMAIN");
});
