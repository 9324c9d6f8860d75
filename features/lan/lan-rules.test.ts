/** Which frames pass the rules of an open LAN port, and which reach its host. Real namespaces and frames, without a router. Needs root. */

import { expect, test } from "vitest";
import { closeWithoutAddress, ensureBridge, overlayBridge } from "../../host/devices/bridge.ts";
import { frameMaker } from "../../host/testing/frame-maker.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { lanRules } from "./lan-rules.ts";
import { lanSetUps } from "./testing/port-trials.ts";

/** A host with the LAN port `lan0`. Its interface `ethwe` is a device of the LAN, and `mesh` is on the other side of the bridge. */
async function hostWithPort(sharesDhcp: boolean): Promise<ScratchNamespace> {
  const host = await scratchNamespace("h");
  await ensureBridge(host.kernel, { name: overlayBridge, mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 62_400 });
  await closeWithoutAddress(host.kernel, overlayBridge);
  await host.run("sysctl", "-w", "net.ipv6.conf.default.disable_ipv6=1");
  const cable = (port: string, end: string) => [
    `link add name ${port} up master ${overlayBridge} type veth peer name ${end}`,
    `link set dev ${end} up`,
  ];
  const asTap = "link set dev tap type bridge_slave mcast_router 2";
  await ipBatch([...cable("lan0", "ethwe"), ...cable("tap", "mesh"), asTap], host.path);
  await host.kernel.tables.write(
    lanRules("lan0", 0, {
      range: { address: 0x0a200000, prefixLength: 12 },
      ipv6Prefix: Buffer.from("fd0000770000000000000000", "hex"),
      meshMacs: [],
      sharesDhcp,
      tunnelEnds: ["192.168.5.2", "2001:db8::2"].map((host) => ({ host, port: 443 })),
    }),
    undefined,
  );
  await host.run("nft", "add element netdev weave_lan_lan0 open { lan0 }");
  // These two represent other machines, so only packet sockets get their frames.
  const drop = "chain in { type filter hook ingress devices = { ethwe, mesh } priority 0; policy drop; }";
  await host.run("nft", `table netdev ends { ${drop}; }`);
  return host;
}

const definitions = `${frameMaker}
import os
# Frames of one processor keep their order.
os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
everybody = "ff:ff:ff:ff:ff:ff"
def summed(message): return message[:2] + struct.pack("!H", checksum(message)) + message[4:]
def igmp(kind, group, to="01:00:5e:00:00:01"): return ipv4(to, "0.0.0.0", "224.0.0.1", 2, summed(bytes([kind, 10, 0, 0]) + ip(group)))
def to_nodes(next, payload): return ipv6("33:33:00:00:00:01", "fe80::1", "ff02::1", next, payload)
def message(kind, size): return icmpv6("fe80::1", "ff02::1", bytes([kind]) + bytes(size - 1))
def alert(next): return bytes([next, 0, 5, 2, 0, 0, 1, 0])
def udp6(source, target): return to_nodes(17, udp(source, target))
def advertised(address): return to_nodes(58, icmpv6("fe80::1", "ff02::1", bytes([136]) + bytes(7) + ip(address)))
`;

/** Sends each frame from its own MAC, and returns the names of those that arrive on the other side. */
async function passing(host: ScratchNamespace, from: "ethwe" | "mesh", frames: Readonly<Record<string, string>>) {
  const program = `${definitions}
def port(name):
    one = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); one.bind((name, 3)); one.settimeout(0.1); return one
sender, receiver = port("${from}"), port("${from === "mesh" ? "ethwe" : "mesh"}")
def send(number, one): sender.send(one[:6] + bytes([2, 0, 0, 0, 7, number]) + one[12:])
def until_passes(number):
    while True:
        send(number, frame(everybody, b"\\x88\\xb7", bytes(46)))
        try:
            while (source := receiver.recv(2000)[6:12]) != bytes([2, 0, 0, 0, 7, number]):
                if source[:5] == bytes([2, 0, 0, 0, 7]): print(source[5])
            return
        except TimeoutError: pass
until_passes(254)
for number, one in enumerate([${Object.values(frames).join(", ")}]): send(number, one)
until_passes(255)`;
  const { stdout, stderr } = await host.run("python3", "-c", program);
  expect(stderr).toBe("");
  return Object.keys(frames).filter((_, number) => stdout.split("\n").includes(String(number)));
}

test.each([false, true])("address assignment passes in both directions only if it is shared: %s", async (isShared) => {
  await using host = await hostWithPort(isShared);
  const assignment = {
    "DHCP request": 'ipv4(everybody, "0.0.0.0", "255.255.255.255", 17, udp(68, 67))',
    "DHCP answer": 'ipv4(everybody, "192.168.5.1", "255.255.255.255", 17, udp(67, 68))',
    "DHCPv6 request": "udp6(546, 547)",
    "DHCPv6 answer": "udp6(547, 546)",
    "router advertisement": "to_nodes(58, message(134, 16))",
    "router advertisement behind options": "to_nodes(60, bytes([58, 0, 1, 4, 0, 0, 0, 0]) + message(134, 16))",
  };
  const others = { mDNS: "udp6(5353, 5353)", "router solicitation": "to_nodes(58, message(133, 8))" };
  const expected = Object.keys(isShared ? { ...assignment, ...others } : others);
  for (const from of ["ethwe", "mesh"] as const)
    expect(await passing(host, from, { ...assignment, ...others })).toEqual(expected);
});

test("the mesh's own traffic does not pass, and other machines keep its port", async () => {
  await using host = await hostWithPort(false);
  const [own, others]: [Record<string, string>, Record<string, string>] = [{}, {}];
  for (const [ip, network] of Object.entries({ ipv4: "192.168.5.", ipv6: "2001:db8::" }))
    for (const protocol of [6, 17]) {
      const packet = (from: number, to: number, ports: string) =>
        `${ip}(everybody, "${network}${from}", "${network}${to}", ${protocol}, udp(${ports}) + bytes(4))`;
      own[`${ip} ${protocol} from a member`] = packet(2, 9, "443, 5000");
      own[`${ip} ${protocol} to a member`] = packet(9, 2, "5000, 443");
      others[`${ip} ${protocol} to a device`] = packet(2, 9, "5000, 443");
    }
  for (const from of ["ethwe", "mesh"] as const)
    expect(await passing(host, from, { ...own, ...others })).toEqual(Object.keys(others));
});

test("a device cannot use a container's IPv6 address, or end its multicast", async () => {
  await using host = await hostWithPort(false);
  const allowed = {
    "own address": 'advertised("2001:db8::1")',
    "IGMP report": 'igmp(0x16, "239.1.2.3")',
    "general IGMP query": 'igmp(0x11, "0.0.0.0")',
    "MLD report": "to_nodes(0, alert(58) + message(143, 8))",
  };
  const forbidden = {
    "container's address": 'advertised("fd00:77::5")',
    "from a container's address": 'ipv6(everybody, "fd00:77::5", "ff02::1", 17, udp(9, 9))',
    "IGMP query for a group": 'igmp(0x11, "239.1.2.3")',
    "IGMP report that the bridge does not snoop": 'igmp(0x16, "239.1.2.3", everybody)',
    "MLD query": "to_nodes(0, alert(58) + message(130, 24))",
    "hidden MLD query": "to_nodes(0, alert(51) + bytes([58, 2]) + bytes(14) + message(130, 24))",
  };
  expect(await passing(host, "ethwe", { ...allowed, ...forbidden })).toEqual(Object.keys(allowed));
});

test("a device's broadcasts do not reach the UDP services of a host without an address on the network", async () => {
  await using host = await hostWithPort(true);
  const received = async () =>
    (await host.run("nstat", "-asz", "IpInDelivers")).stdout.match(/IpInDelivers +(\d+)/)?.[1];
  const frames = {
    addressed: 'ipv4(everybody, "192.168.5.1", "255.255.255.255", 17, udp(9, 161))',
    broadcast: 'ipv4(everybody, "0.0.0.0", "255.255.255.255", 17, udp(9, 161))',
    "all hosts": 'ipv4("01:00:5e:00:00:01", "0.0.0.0", "224.0.0.1", 17, udp(9, 161))',
  };
  const passed = await passing(host, "ethwe", frames);
  expect(await received()).toBe("0");
  expect(passed).toEqual(["addressed"]);
});

test.each(lanSetUps)("packets that differ in one field: $name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
