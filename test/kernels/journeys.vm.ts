/**
 * Each feature that asks something of the kernel, on a kernel that has loaded no module. The tests use the API where they can,
 * because each start of the command costs many seconds of emulation.
 */
import { existsSync, mkdtempSync, readFileSync, symlinkSync } from "node:fs";
import { release } from "node:os";
import { expect, test } from "vitest";
import { installation } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import type { DoctorView } from "../../weave-cli/doctor/doctor.ts";
import { isProblemFinding } from "../../weave-cli/doctor/finding.ts";
import { peerOf } from "../lab/support/datapath/fast-path-lab.ts";
import { meshLab, until } from "../lab/support/mesh-lab.ts";
import { cniCaller } from "../lab/support/runtimes/cni-calls.ts";
import { lanLab } from "../lab/support/topologies/lan-lab.ts";
import { denyAll, isSilent, namespaceOf, reaches } from "./traffic.ts";

/** By the version, so that the tests do not depend on weave's own probes. */
const isOld = release().startsWith("5.10.");
const modulesAtBoot = existsSync("/proc/modules") ? readFileSync("/proc/modules", "utf8") : "";
const lab = meshLab({ hosts: 2, ipv6: true, containers: 2, words: ["--flag=--fast-path=trusted=10.99.0.0/16"] });
const lans = lanLab(lab);
const hosts = ["h1", "h2"];
const everyMs = 500;

/** The port 80 of h2c1 sends a megabyte. */
async function download(netns: string, address: string): Promise<void> {
  const { stdout } = await run("bash", ["-c", `timeout 20 wc -c </dev/tcp/${address}/80`], { netns });
  expect(Number(stdout)).toBe(1_000_000);
}

test("containers talk by IPv4, IPv6 and name", async () => {
  expect(modulesAtBoot).not.toMatch(/^(nf|br|veth|tun|vxlan)/m);
  lab.start("h2c1", ..."busybox nc -ll -p 80 -e head -c 1000000 /dev/zero".split(" "));
  await reaches(lab, "h1c1", lab.address("h2c1"));
  await reaches(lab, "h1c1", lab.ipv6("h2c1"));
  const answer = await lab.ok("h1c1", "busybox", "nslookup", "-type=a", "h2c1.weave.internal", "169.254.67.83");
  expect(answer).toContain(lab.address("h2c1"));
});

test.runIf(!isOld)("the fast path carries TCP", async () => {
  const isFast = async (host: string, peer: string) => (await peerOf(lab, host, peer))?.path === "fast";
  await until(async () => (await isFast("h1", "h2")) && isFast("h2", "h1"), { what: "the fast path", everyMs });
  const sent = async () =>
    Number(/TX:.*\n *(\d+)/.exec(await lab.ok("h2", "ip", "-s", "link", "show", "weave-vxlan"))?.[1]);
  await reaches(lab, "h1c1", lab.address("h2c1"));
  const before = await sent();
  await download(namespaceOf(lab, "h1c1"), lab.address("h2c1"));
  expect((await sent()) - before).toBeGreaterThan(900_000);
});

test.runIf(isOld)("the fast path is refused with the version that it needs", async () => {
  expect((await peerOf(lab, "h1", "h2"))?.candidates[0]?.why).toContain("Linux 5.19");
});

test("the encrypted sleeve carries TCP", async () => {
  const chain = "chain in { type filter hook input priority 0; udp dport 6784 drop; }";
  for (const host of hosts) await lab.ok(host, "nft", `table inet closed { ${chain}; }`);
  await reaches(lab, "h1c1", lab.address("h2c1"));
  await download(namespaceOf(lab, "h1c1"), lab.address("h2c1"));
  for (const host of hosts) await lab.ok(host, "nft", "delete table inet closed");
});

test("a container cannot forge its address", async () => {
  await lab.ok("h1c2", ..."ip address add 10.32.9.9/13 dev ethwe".split(" "));
  await isSilent(lab, "h1c2", lab.address("h2c1"), "-I10.32.9.9");
  await lab.ok("h1c2", ..."ip address del 10.32.9.9/13 dev ethwe".split(" "));
  await reaches(lab, "h1c2", lab.address("h2c1"));
});

// Before the policy, which would load br_netfilter too.
/** Sends two UDP frames with an offloaded checksum: one would write it to its own field, and one over the port. */
const offloadingProgram = `
import socket, struct
port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); port.bind(("ethwe", 0))
port.setsockopt(263, 15, 1)  # PACKET_VNET_HDR
frame = bytes(6) + port.getsockname()[4] + bytes.fromhex("0800 4500 0040 0000 0000 4011") + bytes(54)
for offset in (6, 2): port.send(struct.pack("<B5xHH", 1, 34, offset) + frame)`;

test("the checksum guard finds an offloaded checksum in this kernel's sk_buff", async () => {
  await lab.ok("h1c2", "python3", "-Sc", offloadingProgram);
  const dropped = async () => (await lab.client("h1").call("GET /v1/status")).datapath.drops["checksum_offload"];
  expect(await until(async () => (await dropped()) || false, { what: "a dropped frame", everyMs })).toBe(1);
});

test("a pod reaches a Service whose pod is on another host", async () => {
  const [pod, directory] = [await scratchNamespace("pod"), mkdtempSync("/tmp/cni-")];
  symlinkSync(`${installation}/build/weave-cni`, `${directory}/weave-net`);
  const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net", isDefaultGateway: true, ipMasq: true };
  const call = cniCaller(() => lab.name, "h1", directory);
  expect(await call({ command: "ADD", container: "pod", netns: pod.path, config })).toMatchObject({ status: 0 });
  const rule = `ip daddr 10.96.0.1 dnat to ${lab.address("h2c1")}`;
  await lab.ok("h1", "nft", `table ip proxy { chain in { type nat hook prerouting priority dstnat; ${rule}; }; }`);
  await download(pod.path, "10.96.0.1");
  // The router has loaded the module, which switches itself on for all bridges.
  expect((await lab.ok("h1", "sysctl", "-n", "net.bridge.bridge-nf-call-iptables")).trim()).toBe("0");
});

test("a separate network connects only its own containers", async () => {
  await lab.client("h1").call("POST /v1/networks", { name: "db" });
  const isKnown = async () => JSON.stringify(await lab.client("h2").call("GET /v1/networks")).includes('"db"');
  await until(isKnown, { what: "h2 to learn of the network", everyMs });
  for (const host of hosts) {
    const container = namespaceOf(lab, `${host}c2`);
    await lab.client(host).call("POST /v1/containers", { container, network: "db", interface: "db" });
  }
  const [, address = ""] = /inet ([\d.]+)/.exec(await lab.ok("h2c2", "ip", "address", "show", "db")) ?? [];
  await reaches(lab, "h1c2", address);
  // Otherwise its other interface answers ARP for this address, and the router warns of a forgery.
  await lab.ok("h2c2", "sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1");
  await lab.ok("h1c1", "ip", "route", "add", address, "dev", "ethwe");
  await isSilent(lab, "h1c1", address);
});

test("a route leads to a network behind a host", async () => {
  await lans.plug("h1", "office", "office");
  const printer = await lans.device("office", "192.168.5.10");
  await lab.ok("h1", "sh", "-c", "ip address add 192.168.5.1/24 dev office && ip link set office up");
  await lab.client("h1").call("PUT /v1/routes", { network: "192.168.5.0/24" });
  await reaches(lab, "h2", printer.address);
});

test.runIf(!isOld)("LAN ports connect the devices of two sites", async () => {
  for (const host of hosts) {
    await lans.plug(host, host);
    await lab.client(host).call("PUT /v1/lan-ports/{port}", { port: "lan0" });
  }
  const [near, far] = [await lans.device("h1", "192.168.6.1"), await lans.device("h2", "192.168.6.2")];
  await until(() => near.pings(far.address, "-Mdo", "-s1472"), { what: "the far device's answer", everyMs });
});

test.runIf(isOld)("a LAN port is refused with the option that it needs", async () => {
  await lans.plug("h1", "h1");
  const adding = lab.client("h1").call("PUT /v1/lan-ports/{port}", { port: "lan0" });
  await expect(adding).rejects.toThrow("CONFIG_NETFILTER_EGRESS (Linux 5.16)");
  expect(await lans.ports("h1")).toEqual([]);
  expect(await lab.ok("h1", "ip", "link", "show", "lan0")).not.toContain("master");
});

test("a policy drops new connections, and lets replies pass", async () => {
  await reaches(lab, "h2c1", lab.address("h1c2"));
  await denyAll(lab, "h1", "h1c2");
  await isSilent(lab, "h2c1", lab.address("h1c2"));
  await isSilent(lab, "h1c1", lab.ipv6("h1c2"));
  await reaches(lab, "h1c2", lab.address("h2c1"));
});

test("no packet passes after a flush, until the router has restored its rules", async () => {
  const signal = (name: string) => lab.ok("h1", "sh", "-c", `kill -${name} $(cat /run/weave/router.pid)`);
  await signal("STOP");
  try {
    await lab.ok("h1", "nft", "flush", "ruleset");
    await isSilent(lab, "h1c1", lab.address("h1c2"));
  } finally {
    await signal("CONT");
  }
  await reaches(lab, "h1c1", lab.address("h2c1"));
  await isSilent(lab, "h1c1", lab.address("h1c2"));
});

test("doctor finds a firewall rule and no other problem, and names what the kernel lacks", async () => {
  const chain = "chain in { type filter hook input priority 0; tcp dport 6783 ct state new drop; }";
  await lab.ok("h2", "nft", `table inet wall { ${chain}; }`);
  // As a killed doctor leaves it.
  if (isOld) await lab.ok("h2", "nft", "add table inet probe_of_weave_1_0");
  const { findings } = JSON.parse((await lab.exec("h2", "weave", "doctor", "--json")).stdout) as DoctorView;
  expect(findings.filter(isProblemFinding)).toMatchObject([{ what: expect.stringContaining("wall") }]);
  const lacking = findings.filter(({ code, next }) => code === "kernel" && next !== "");
  expect(lacking.map(({ what }) => /Linux ([\d.]+)/.exec(what)?.[1] ?? what)).toEqual(
    isOld ? ["5.12", "5.13", "5.16", "5.19"] : [],
  );
  expect(await lab.ok("h2", "nft", "list", "tables")).not.toContain("probe");
});

test("the routers are ready, and the kernel refused nothing else", async () => {
  for (const host of hosts) {
    const { checks } = await lab.client(host).call("GET /v1/ready");
    expect(checks.filter(({ ok }) => !ok)).toEqual([]);
    const lines = (await lab.ok(host, "sh", "-c", "cat /var/log/weave/*.log")).split("\n");
    expect(lines.filter((line) => /\(E[A-Z]+\)/.test(line) && !(isOld && /Linux 5\.1\d/.test(line)))).toEqual([]);
  }
});
