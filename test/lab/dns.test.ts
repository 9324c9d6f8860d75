/**
 * Names of containers as programs find them: by dig, and by the C libraries of Debian and Alpine with a plain resolv.conf; beside a
 * name server for everything else.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { AttachedView } from "../../api/containers.ts";
import type { NamesView } from "../../api/names.ts";
import type { StatusView } from "../../api/status.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { run } from "../../host/run.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { approveName } from "./admin.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 3, ipv6: true });
const folder = mkdtempSync(join(tmpdir(), "weave-dns-"));
const server = linkLocalAddress;
/** h1's address after `weave expose`. */
let gateway = "";

const dig = async (...words: string[]) => {
  const text = await lab.ok("h1c1", "dig", "+short", "+tries=1", "+time=4", `@${server}`, ...words);
  return text.split("\n").filter((line) => line !== "");
};
const status = async (...words: string[]) =>
  /status: (\w+)/.exec(await lab.ok("h1c1", "dig", "+tries=1", "+time=8", `@${server}`, ...words))?.[1];
const names = (host: string) => lab.json<NamesView>(host, "status", "dns");

beforeAll(async () => {
  const source = fileURLToPath(new URL("resolve.c", import.meta.url));
  await run("gcc", ["-o", join(folder, "glibc"), source]);
  await run("musl-gcc", ["-static", "-o", join(folder, "musl"), source]);
  gateway = (await lab.ok("h1", "weave", "expose", "--name", "gateway")).trim();
  writeFileSync(join(folder, "resolv.conf"), `search weave.internal\nnameserver ${server}\n`);
  writeFileSync(join(folder, "upstream.conf"), `nameserver ${server}\nnameserver 127.0.0.4\n`);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/**
 * Keeps 1,200 questions under way that no server answers, over one connection so that none is lost, and holds 300 more connections. Each
 * failure is an answer of 40 bytes.
 */
const greedyClient = `
const { connect } = require("node:net");
const server = process.argv[1];
let sent = 0, received = 0;
const name = () => String(sent++).padStart(8, "0") + "\\x06silent\\x04test\\0";
const question = () => Buffer.from("\\0\\x26\\0\\x01\\x01\\0\\0\\x01\\0\\0\\0\\0\\0\\0\\x08" + name() + "\\0\\x01\\0\\x01", "latin1");
const asking = connect(53, server).on("data", ({ length }) => (received += length));
setInterval(() => {
  asking.write(Buffer.concat(Array.from({ length: 1200 - sent + Math.floor(received / 40) }, question)));
  if (received > 0) console.log("asking");
}, 250);
const hold = () => connect(53, server).on("error", () => {}).on("close", () => setTimeout(hold, 1000));
asking.on("connect", () => { for (let at = 0; at < 300; at++) hold(); });`;

/** Sends questions on 40 connections as fast as the server reads them, and reads the answers. */
const streamingClient = `
const question = Buffer.from("\\0\\x16\\0\\x01\\x01\\0\\0\\x01\\0\\0\\0\\0\\0\\0\\x04h2c1\\0\\0\\x01\\0\\x01", "latin1");
const many = Buffer.concat(Array(10000).fill(question));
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
    question = b"\\0\\1\\1\\0\\0\\1" + bytes(6) + name + b"\\0\\0\\1\\0\\1"
    ip = struct.pack("!B7xBB2x4B4s", 0x45, 64, 17, *source, socket.inet_aton(sys.argv[1]))
    raw.sendto(ip + struct.pack("!HHHH", 5353, 53, 8 + len(question), 0) + question, (sys.argv[1], 0))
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

/** A question for `h2c1.weave.internal` whose UDP header has the source port 0, which no ordinary socket sends. */
const fromPortZero = `
import socket, struct, sys
question = b"\\0\\1\\1\\0\\0\\1" + bytes(6) + b"\\4h2c1\\5weave\\10internal\\0\\0\\1\\0\\1"
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
raw.bind((sys.argv[1], 0))
for _ in range(3): raw.sendto(struct.pack("!HHHH", 0, 53, 8 + len(question), 0) + question, (sys.argv[2], 0))`;

test("each container is found by its name, and each address by its container", async () => {
  // Names arrive by gossip.
  for (const name of ["h2c1", "h3c1"])
    await expect.poll(() => dig("-x", lab.address(name)), { timeout: 30_000 }).toEqual([`${name}.weave.internal.`]);
  expect(await dig("h2c1.weave.internal")).toEqual([lab.address("h2c1")]);
  expect(await dig("H3C1.Weave.Internal", "AAAA", "+tcp")).toEqual([lab.ipv6("h3c1")]);
  expect(await dig("-x", lab.ipv6("h2c1"))).toEqual(["h2c1.weave.internal."]);
  expect(await dig("gateway.weave.internal")).toEqual([gateway]);
  expect([await status("h2c1.weave.internal", "MX"), await status("unknown.weave.internal")]).toEqual([
    "NOERROR",
    "NXDOMAIN",
  ]);
  expect((await lab.ok("h1", "weave", "dns-lookup", "h2c1")).split("\n")).toContain(lab.address("h2c1"));
});

/** Prints the payload of each datagram to port 5300 of any address. */
const listener = `require("node:dgram").createSocket("udp4").on("message", (text) => console.log(String(text)))
  .bind(5300, () => console.log("bound"));`;
const asks = async (from: string) =>
  (await lab.exec(from, "dig", "+short", "+tries=1", "+time=4", `@${server}`, "h1c1")).stdout.trim();

test("a container reaches the DNS server of a host that is not exposed, and nothing else of it", async () => {
  // Loose, as systemd sets it.
  await lab.ok("h2", "sysctl", "net.ipv4.conf.all.rp_filter=2");
  await lab.ok("h2", "ip", "route", "replace", "default", "via", "10.99.0.1");
  await lab.ok("h2c1", "ip", "route", "add", "10.99.0.2", "via", server, "dev", "ethwe", "onlink");
  const service = lab.start("h2", process.execPath, "--eval", listener);
  onTestFinished(() => service.stop());
  await service.printed("bound");
  await until(async () => (await asks("h2c1")) === lab.address("h1c1"), { what: "an answer" });
  const send = (from: string, to: string, text: string) =>
    lab.ok(from, "bash", "-c", `echo ${text} >/dev/udp/${to}/5300`);
  for (const address of [server, "10.99.0.2"]) await send("h2c1", address, "intruder");
  await lab.ok("h2c1", "python3", "-c", fromNoAddress);
  await send("h2", server, "last");
  await service.printed("last");
  expect(service.stdout()).not.toContain("intruder");
  const mac = (await lab.json<StatusView>("h2", "status")).router.id;
  expect(await lab.ok("h2c1", "ip", "neighbour", "show", server)).toContain(mac);
});

test("another program can have port 53 of all addresses, and its NAT does not take the server's questions", async () => {
  const bindBoth = `require("node:dgram").createSocket("udp4").bind(53, () =>
    require("node:net").createServer().listen(53, "0.0.0.0", () => console.log("bound")));`;
  const other = lab.start("h1", process.execPath, "--eval", bindBoth);
  onTestFinished(() => other.stop());
  await other.printed("bound");
  // As Docker publishes a port, and as a firewall admits DNS.
  const publish = "fib daddr type local meta l4proto { tcp, udp } th dport 53 dnat to 192.0.2.1";
  const rules = `table ip other {
    chain a { type nat hook prerouting priority -100; ${publish}; }
    chain b { type nat hook output priority -100; ${publish}; }
    chain c { type filter hook input priority 0; ct state invalid drop; ct state established accept; ip daddr ${server} th dport != 53 drop; }
  }`;
  await lab.ok("h1", "nft", rules);
  onTestFinished(async () => void (await lab.ok("h1", "nft", "delete table ip other")));
  for (const from of ["h1c1", "h1"])
    for (const transport of ["+notcp", "+tcp"])
      expect(await lab.ok(from, "dig", "+short", transport, `@${server}`, "h1c1")).toBe(`${lab.address("h1c1")}\n`);
});

test("the DNS server answers neither the underlay nor containers of other hosts", async () => {
  const { id: mac } = (await lab.json<StatusView>("h1", "status")).router;
  await lab.ok("h3c1", "ip", "neighbour", "replace", server, "lladdr", mac, "dev", "ethwe");
  // The local route of h3 would take the question.
  await lab.ok("h3", "ip", "route", "add", server, "via", "10.99.0.1", "table", "7");
  await lab.ok(
    "h3",
    "sh",
    "-c",
    "ip rule add pref 2 lookup local && ip rule add pref 1 dport 53 lookup 7 && ip rule del pref 0",
  );
  expect((await Promise.all(["h3c1", "h3"].map(asks))).join()).not.toContain(lab.address("h1c1"));
  await lab.ok("h3c1", "ip", "neighbour", "del", server, "dev", "ethwe");
  await lab.ok("h3", "ip", "rule", "del", "pref", "1");
});

test("the DNS server still answers after weave hide", async () => {
  for (const command of ["expose", "hide"]) await lab.ok("h2", "weave", command);
  expect(await asks("h2c1")).toBe(lab.address("h1c1"));
});

test("a name can be looked up as weave dns ls prints it", async () => {
  await approveName(lab, "h2", "my_app.v1.2.weave.internal");
  await lab.ok("h2", "weave", "dns-add", "192.0.2.3", "--name", "my_app.v1.2.weave.internal");
  const isListed = async () => /^my_app\.v1\.2 .*192\.0\.2\.3/m.test(await lab.ok("h1", "weave", "status", "dns"));
  await until(isListed, { what: "the name" });
  expect(await lab.ok("h1", "weave", "dns-lookup", "my_app.v1.2")).toBe("192.0.2.3\n");
});

test("a container whose name DNS cannot have is found by another one, which weave attach says", async () => {
  const name = `${lab.name}-web-`;
  await lab.ok("h2", "ip", "netns", "add", name);
  try {
    const attached = await lab.json<AttachedView>("h2", "attach", name);
    const given = /found as (\S+);/.exec(attached.warnings.join())?.[1] as string;
    await until(async () => (await dig(given)).length === 1, { what: given });
    expect(await dig(given)).toEqual([attached.addresses[0]?.split("/")[0]]);
    expect((await lab.exec("h2", "weave", "attach", name)).stderr).toContain(`weave: warning: ${name} is not`);
    const onTerminal = await lab.ok("h2", "script", "-qec", `weave attach ${name}`, "/dev/null");
    expect(onTerminal).toContain(`Try: weave dns lookup ${given}`);
    await lab.ok("h2", "weave", "detach", name);
  } finally {
    await lab.ok("h2", "ip", "netns", "delete", name);
  }
});

test.each(["glibc", "musl"])("%s finds names by a plain resolv.conf, short and whole", async (library) => {
  const script =
    'mount --bind "$0/resolv.conf" /etc/resolv.conf && "$0/$1" h2c1 && "$0/$1" gateway.weave.internal && ! "$0/$1" unknown';
  const found = await lab.ok("h1c1", "unshare", "--mount", "sh", "-c", script, folder, library);
  expect(found.trim().split("\n").toSorted()).toEqual([lab.address("h2c1"), lab.ipv6("h2c1"), gateway].toSorted());
});

/** The host's own questions wait during a restart too. */
async function expectDomainUntilStop(resolvectl: string): Promise<void> {
  const routers = async () => processesOf(hostNamed(await readLab(lab.name), "h2"), "router");
  for (const { pid } of await routers()) process.kill(pid, "SIGTERM");
  await until(async () => (await routers()).length === 0, { what: "the router's end" });
  expect(await lab.ok("h2", resolvectl, "domain")).toContain("weave.internal");
  await lab.ok("h2", "weave", "stop");
  expect(await lab.ok("h2", resolvectl, "domain")).not.toContain("weave.internal");
  await lab.lab("start", "h2");
}

test("a host finds containers through systemd-resolved without a command, also after that restarts", async () => {
  const resolved = mkdtempSync(join(folder, "resolved-"));
  const script = fileURLToPath(new URL("resolved.sh", import.meta.url));
  await run("sh", [script, "get", resolved], { timeoutMs: 60_000 });
  // The router finds resolvectl there.
  await lab.ok("h2", "mount", "--bind", resolved, "/usr/local/sbin");
  const query = async (name: string) => (await lab.exec("h2", join(resolved, "resolvectl"), "query", name)).stdout;
  const asked = lab.start(
    "h2",
    "sh",
    "-c",
    `exec tcpdump -ln --immediate-mode -T domain -i any udp and dst ${server} 2>&1`,
  );
  onTestFinished(() => asked.stop());
  await asked.printed("listening on");
  for (const start of ["first", "second"]) {
    const service = lab.start("h2", "sh", script, "run", resolved);
    await until(async () => (await query("h3c1")).includes(`${lab.address("h3c1")} `), {
      what: `the ${start} start`,
      everyMs: 300,
    });
    await lab.exec("h2", "dig", "+tries=1", "+time=1", "@127.0.0.53", "example.org");
    expect(await lab.ok("h2", "dig", "+short", "@127.0.0.53", "h1c1.weave.internal")).toBe(`${lab.address("h1c1")}\n`);
    if (start === "second") await expectDomainUntilStop(join(resolved, "resolvectl"));
    await service.stop();
    rmSync(join(resolved, "bus"), { force: true });
  }
  await asked.printed("h1c1.weave.internal");
  expect(asked.stdout()).not.toContain("example.org");
  // resolved would send this question back.
  expect(await status("-x", "10.33.3.3")).toBe("NXDOMAIN");
});

test("names are added and taken back one by one, and fifty addresses need TCP", async () => {
  const many = Array.from({ length: 50 }, (_, at) => `192.0.2.${at}`);
  for (const name of ["many", "*.apps"]) await approveName(lab, "h2", name);
  await lab.ok("h2", "weave", "dns-add", ...many, "--name", "many");
  await lab.ok("h2", "weave", "dns-add", "192.0.2.99", "--name", "*.apps", "--service", "http=8080");
  await lab.ok("h1", "weave", "dns-add", "192.0.2.100", "--name", "many.weave.internal");
  await until(async () => (await dig("many.weave.internal")).length === 51, {
    what: "fifty-one addresses",
    timeoutMs: 10_000,
  });
  const cut = await lab.ok("h1c1", "dig", "+ignore", "+bufsize=700", `@${server}`, "many.weave.internal");
  expect(cut).toMatch(/flags: qr aa tc rd ra/);
  expect(await dig("x.apps.weave.internal")).toEqual(["192.0.2.99"]);
  expect(await dig("_http._tcp.x.apps.weave.internal", "SRV")).toEqual(["0 0 8080 x.apps.weave.internal."]);
  await lab.ok("h2", "weave", "dns-remove", "192.0.2.7", "--name", "many");
  await until(async () => (await dig("many.weave.internal")).length === 50, { what: "one less", timeoutMs: 10_000 });
  await lab.ok("h2", "weave", "dns-remove", "--name", "many");
  await until(async () => (await dig("many.weave.internal")).join() === "192.0.2.100", {
    what: "one left",
    timeoutMs: 10_000,
  });
  expect((await lab.exec("h1", "weave", "dns-add", "192.0.2.1", "--name", "a.example.org")).status).toBe(2);
});

test("what the mesh does not know others are asked for; who asks us back does no harm", async () => {
  const words = [
    "--no-resolv",
    "--no-hosts",
    "--keep-in-foreground",
    "--listen-address=127.0.0.4",
    "--bind-interfaces",
  ];
  const records = ["--address=/example.org/198.51.100.1", "--mx-host=example.org,mail.example.org,10"];
  const upstream = lab.start("h1", "dnsmasq", ...words, ...records, `--server=/loop.test/${server}`);
  await lab.ok("h1", "mount", "--bind", join(folder, "upstream.conf"), "/etc/resolv.conf");
  await until(async () => (await dig("example.org")).join() === "198.51.100.1", {
    what: "the other server",
    timeoutMs: 15_000,
  });
  expect(await dig("example.org", "MX", "+tcp")).toEqual(["10 mail.example.org."]);
  const before = (await names("h1")).questions;
  expect(await status("x.loop.test")).toBe("SERVFAIL");
  const after = await until(
    async () => {
      const { questions } = await names("h1");
      return questions.failed > before.failed && questions;
    },
    { what: "the count" },
  );
  // How often the two servers ask each other depends on their timers; a loop without end would be thousands.
  expect(after.failed - before.failed).toBeLessThan(100);
  await upstream.stop();
  expect(await status("example.org")).toBe("SERVFAIL");
});

/** A stopped server stands for one that is slower than a flood, whatever the speed of this machine. */
async function expectNoLossInStall(inClient: (program: string, ...words: string[]) => Promise<string>): Promise<void> {
  const [router] = await processesOf(hostNamed(await readLab(lab.name), "h1"), "router");
  const pid = router?.pid as number;
  process.kill(pid, "SIGSTOP");
  const resumed = sleep(600).then(() => process.kill(pid, "SIGCONT"));
  await sleep(200);
  const questions = Array.from({ length: 20 }, () => "h2c1.weave.internal");
  const answers = await inClient("dig", "+short", "+tries=1", "+time=5", `@${server}`, ...questions);
  await resumed;
  expect(answers.split(lab.address("h2c1")).length - 1).toBe(20);
}

describe("with two servers in resolv.conf, of which the first refuses everything,", () => {
  let servers: LabProgram;
  beforeAll(async () => {
    writeFileSync(join(folder, "two.conf"), "nameserver 127.0.0.2\nnameserver 127.0.0.3\n");
    await lab.ok("h1", "mount", "--bind", join(folder, "two.conf"), "/etc/resolv.conf");
    servers = lab.start("h1", process.execPath, fileURLToPath(new URL("name-servers.ts", import.meta.url)));
    await servers.printed("127.0.0.3");
    await until(async () => (await names("h1")).upstream.length === 2, { what: "both servers", timeoutMs: 15_000 });
  });

  test("the second one is asked, also for a name without a dot", async () => {
    expect([await dig("www.example.com"), await dig("printer")]).toEqual([["192.0.2.99"], ["192.0.2.99"]]);
    expect(await dig("h2c1")).toEqual([lab.address("h2c1")]);
  });

  test("a question that is lost on its way there is sent again", async () => {
    expect(await dig("lossy.test")).toEqual(["192.0.2.99"]);
  });

  test("a client that takes all it can leaves others their share", async () => {
    const greedy = lab.start("h1c1", process.execPath, "--eval", greedyClient, server);
    onTestFinished(() => greedy.stop());
    await greedy.printed("asking");
    // The last line: on a busy machine dig may report that it asked again.
    const fromHost = async (...words: string[]) =>
      (await lab.ok("h1", "dig", "+short", `@${server}`, ...words)).trim().split("\n").at(-1);
    for (const label of ["a", "b", "c", "d", "e"]) expect(await fromHost(`${label}.example.com`)).toBe("192.0.2.99");
    expect(await fromHost("+tcp", "h2c1.weave.internal")).toBe(lab.address("h2c1"));
  });

  test("a container on Docker's bridge that forges addresses costs the mesh no question, and does not lock its neighbour out", async () => {
    await using docker = await scratchNamespace("dns-docker");
    const outside = `ip link add docker0 type veth peer name eth0 netns ${docker.path}
      ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up
      ip route add 198.18.0.0/16 via 172.17.0.2 dev docker0 onlink`;
    await lab.ok("h1", "sh", "-ec", outside);
    const inside = "ip address add 172.17.0.2/16 dev eth0; ip link set eth0 up; ip route add default via 172.17.0.1";
    await docker.run("sh", "-ec", inside);
    const forger = lab.start("h1", "nsenter", `--net=${docker.path}`, "python3", "-uc", forgingClient, server);
    onTestFinished(() => forger.stop());
    await forger.printed("asking");
    // The neighbour cannot be told from the forger, so on a slow host it may have to ask again.
    const fromNeighbour = await docker.run(
      "dig",
      "+short",
      "+tries=20",
      "+time=1",
      `@${server}`,
      "h2c1.weave.internal",
    );
    expect(fromNeighbour.stdout).toContain(lab.address("h2c1"));
    for (const label of ["f", "g", "h"]) expect(await dig("+tries=2", `${label}.example.com`)).toContain("192.0.2.99");
    await expectNoLossInStall((...words) => lab.ok("h1c1", ...words));
  });

  test("a client that streams questions without end does not delay datagrams", async () => {
    const streaming = lab.start("h1c1", process.execPath, "--eval", streamingClient, server);
    onTestFinished(() => streaming.stop());
    await streaming.printed("asking");
    for (const transport of ["+notcp", "+notcp", "+notcp", "+tcp"])
      expect(await lab.ok("h1", "dig", "+short", "+tries=1", "+time=2", transport, `@${server}`, "h2c1")).toContain(
        lab.address("h2c1"),
      );
  });

  test("without an answer a name with a dot is a failure, and one without does not exist", async () => {
    await servers.stop();
    expect([await status("example.org"), await status("printer")]).toEqual(["SERVFAIL", "NXDOMAIN"]);
  });
});

test("a container that floods the server with datagrams leaves its neighbour an answer", async () => {
  await using neighbour = await scratchNamespace("dns-neighbour");
  await lab.ok("h1", "weave", "attach", neighbour.path);
  const flood = lab.start("h1c1", "python3", "-uc", floodingClient, server);
  onTestFinished(() => flood.stop());
  await flood.printed("asking");
  await expectNoLossInStall(async (...words) => (await neighbour.run(...words)).stdout);
});

test("a container that asks more than its share still gets every answer", async () => {
  expect(await dig(...Array.from({ length: 300 }, () => "h2c1.weave.internal"))).toHaveLength(300);
});

test("a datagram from port 0 is dropped, and the name server goes on", async () => {
  const before = (await names("h1")).questions.answered;
  await lab.ok("h1c1", "python3", "-c", fromPortZero, lab.address("h1c1"), server);
  expect(await dig("h2c1.weave.internal")).toEqual([lab.address("h2c1")]);
  // A server that was started again counts from 0.
  await until(async () => (await names("h1")).questions.answered > before, { what: "the count" });
});

test("a container that loses one of its interfaces is found by the others", async () => {
  const container = (await lab.json<readonly { readonly id: string }[]>("h2", "ps"))[0]?.id as string;
  const second = (await lab.ok("h2", "weave", "attach", "--interface=eth7", "--name=h2c1", container)).trim();
  await until(async () => (await dig("h2c1.weave.internal")).includes(second), { what: "the second address" });
  await lab.ok("h2", "weave", "detach", "--interface=eth7", container);
  await until(async () => (await dig("h2c1.weave.internal")).join() === lab.address("h2c1"), {
    what: "the second address to go",
    timeoutMs: 10_000,
  });
});

test("a name goes with its container, is marked while its host is away, and is back with it", async () => {
  await lab.lab("kill", "h3", "--host");
  const isAway = async () =>
    (await names("h1")).names.find(({ name }) => name === "h3c1.weave.internal")?.away === true;
  await until(isAway, { what: "h3's names to be marked", timeoutMs: 40_000, everyMs: 500 });
  expect(await dig("h3c1.weave.internal")).toEqual([lab.address("h3c1")]);
  await lab.lab("start", "h3");
  await until(async () => !(await isAway()), { what: "h3 to be back", timeoutMs: 30_000, everyMs: 500 });
  expect(await dig("gateway.weave.internal")).toEqual([gateway]);
  const { id } = (await lab.json<readonly { readonly id: string }[]>("h2", "ps"))[0] as { readonly id: string };
  await lab.ok("h2", "weave", "detach", id);
  await until(async () => (await status("h2c1.weave.internal")) === "NXDOMAIN", {
    what: "the name to go",
    timeoutMs: 10_000,
  });
});

test("weave expose publishes the host's name until weave hide, also over a reboot", async () => {
  const address = await lab.hostAddress("h3");
  const isReached = async () => (await lab.exec("h2", "ping", "-c1", "-W1", address)).status === 0;
  await lab.ok("h3", "weave", "expose");
  await lab.lab("kill", "h3", "--host");
  await lab.lab("start", "h3");
  await until(isReached, { what: "h3 to answer" });
  expect(await lab.ok("h3", "dig", "+short", `@${server}`, "h3")).toBe(`${address}\n`);
  await lab.ok("h3", "weave", "hide");
  expect(await isReached()).toBe(false);
  await until(async () => (await status("h3.weave.internal")) === "NXDOMAIN", { what: "the name to go" });
});
