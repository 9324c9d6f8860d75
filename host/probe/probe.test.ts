/** Probes in a host with one neighbour. Each call is a process of its own in the host's namespace. */
import { expect, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import type { PacketProbe, ProbeResult } from "./probe.ts";

async function connect(host: ScratchNamespace, other: ScratchNamespace): Promise<void> {
  await host.run("ip", "link", "add", "eth0", "type", "veth", "peer", "eth0", "netns", other.name);
  for (const [at, one] of [host, other].entries()) {
    const addresses = `ip address add 10.9.0.${at + 1}/24 dev eth0; ip address add fd09::${at + 1}/64 dev eth0 nodad`;
    await one.run("sh", "-ec", `${addresses}; ip link set eth0 up`);
  }
}

const program = (probes: readonly PacketProbe[], timeoutMs: number) =>
  `const { sendProbes } = await import("${new URL("probe.ts", import.meta.url).href}");
   console.log(JSON.stringify(await sendProbes(${JSON.stringify(probes)}, ${timeoutMs})));`;

async function send(host: ScratchNamespace, probes: readonly PacketProbe[], timeoutMs: number): Promise<ProbeResult[]> {
  const { stdout, stderr } = await host.run(process.execPath, "-e", program(probes, timeoutMs));
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

test.each([
  ["10.9.0.1", "10.9.0.2", "iptables"],
  ["fd09::1", "fd09::2", "ip6tables"],
])("a probe at %s gets the verdict of the kernel", async (own, far, iptables) => {
  await using host = await scratchNamespace("host");
  await using other = await scratchNamespace("other");
  await connect(host, other);
  const rules = `table inet site { chain in { type filter hook input priority 0; policy drop;
    tcp sport 5 drop; meta l4proto { icmp, icmpv6 } accept; ct state established accept
    iifname eth0 ct state new th dport { 1, 3 } accept; }; }`;
  await host.run("nft", rules);
  await host.run(`${iptables}-legacy`, ..."-A INPUT -p udp --dport 3 -j DROP".split(" "));
  await host.run(`${iptables}-nft`, ..."-A OUTPUT -p udp --dport 4 -j REJECT".split(" "));
  const arriving = { from: far, to: own, origin: { device: "eth0" } };
  const leaving = { from: own, to: far };
  const passed = { kind: "passed" };
  const policy = { kind: "dropped", by: { table: { family: "inet", name: "site" }, chain: "in" } };
  const discarded: readonly PacketProbe[] = [
    { ...arriving, protocol: "tcp", port: 1 },
    { ...arriving, protocol: "udp", port: 1 },
    { ...arriving, protocol: "tcp", port: 2 },
    { ...arriving, protocol: "udp", port: 3 },
    { ...leaving, protocol: "tcp", port: 4 },
    { ...leaving, protocol: "udp", port: 4 },
  ];
  expect((await send(host, discarded, 300)).map(({ fate }) => fate)).toEqual([
    passed,
    passed,
    policy,
    { kind: "lost", at: "input" },
    passed,
    { kind: "dropped", by: expect.objectContaining({ chain: "OUTPUT", handle: 2 }) },
  ]);
  expect((await host.run("sysctl", "-n", "net.netfilter.nf_conntrack_count")).stdout).toBe("0\n");

  const delivered: readonly PacketProbe[] = [
    { ...leaving, protocol: "icmp", port: 0, isDelivered: true },
    { ...leaving, protocol: "tcp", port: 4, isDelivered: true },
    { ...leaving, protocol: "tcp", port: 5, isDelivered: true },
    { ...arriving, protocol: "tcp", port: 2, isDelivered: true, origin: { netns: other.path } },
  ];
  expect(await send(host, delivered, 10_000)).toMatchObject([
    { fate: passed, answer: passed },
    { fate: passed, answer: passed },
    { fate: passed, answer: { kind: "dropped" } },
    { fate: policy },
  ]);
});

test("a process that is killed leaves neither a table nor a device", async () => {
  await using host = await scratchNamespace("host");
  const lost: PacketProbe = { protocol: "udp", from: "10.9.0.2", to: "10.9.0.1", port: 1, origin: { device: "none" } };
  const script = `count() { (nft list tables; ip -o link) | grep -c probe; }
    "$0" -e "$1" & until [ "$(count)" = 3 ]; do sleep 0.05; done
    kill -9 $!; wait; count`;
  expect((await host.run("sh", "-c", script, process.execPath, program([lost], 60_000))).stdout).toBe("0\n");
});
