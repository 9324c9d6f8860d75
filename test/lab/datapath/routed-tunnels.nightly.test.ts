/**
 * A routed mesh across segments, encrypted, with a trusted underlay. The kernel's tunnels carry the packets: VXLAN, and
 * IPIP if this kernel has it. `./test/run --kernels ipip` runs this file with a kernel that has.
 */

import { beforeAll, describe, expect, test, vi } from "vitest";
import type { Tunnel } from "../../../datapath/kernel/routed-tunnels.ts";
import { tunnelDevices } from "../../../host/devices/network-devices.ts";
import { run } from "../../../host/run.ts";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { echoRequestsOf } from "../support/attacks/intrusion.ts";
import { addressOf, netnsOf, peerOf } from "../support/datapath/fast-path-lab.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import {
  bytesAtRouter,
  carrierBecomes,
  filterAtRouter,
  moveToOwnSegment,
  routerAddress,
  routerNetns,
} from "../support/topologies/segments.ts";

async function kernelHasIpip(): Promise<boolean> {
  await using scratch = await scratchNamespace("ipip");
  return (await scratch.run("ip", "link", "add", "t0", "type", "ipip", "remote", "192.0.2.1")).status === 0;
}

const hasIpip = process.env["WEAVE_TEST_IPIP"] === "1" || (await kernelHasIpip());
/** The worse one first. */
const tunnels: readonly Tunnel[] = hasIpip ? ["vxlan", "ipip"] : ["vxlan"];
const best = tunnels.at(-1) as Tunnel;
const outer = { ipip: "ip protocol 4", vxlan: "udp dport 6785" } as const;

const flags = ["--mode=routed", "--fast-path=trusted=10.99.0.0/16"];
const lab = meshLab({ hosts: 2, words: flags.map((flag) => `--flag=${flag}`) });
const pair = ["h1", "h2"] as const;
let hostId = "";

beforeAll(async () => {
  await moveToOwnSegment(lab, "h2");
  hostId = (await peerOf(lab, "h1", "h2"))?.id ?? "";
});

/** With packets of the containers' MTU. */
const reaches = () =>
  until(
    async () => (await lab.exec("h1c1", "ping", "-c1", "-W1", "-Mdo", "-s1348", lab.address("h2c1"))).status === 0,
    {
      what: "h2c1 to answer h1c1",
    },
  );

/** Routes change a moment after the status. */
const routedBy = (device: string) =>
  until(
    async () =>
      (await lab.ok("h1", "ip", "route", "get", lab.address("h2c1"))).includes(device) &&
      (await lab.ok("h2", "ip", "route", "get", lab.address("h1c1"))).includes(device),
    { what: `routes by ${device}`, everyMs: 300 },
  );

async function dropped(host: string, counter: "stranger" | "unconsented"): Promise<number> {
  const listed = await lab.ok(host, "nft", "list", "counter", "inet", "weave", `routed.dropped_${counter}`);
  return Number(/packets (\d+)/.exec(listed)?.[1]);
}

/** Sends an echo request for h2c1 in a tunnel's packet. Arguments: tunnel, outer source and destination, MAC, inner addresses. */
const forger = `
import socket, struct, sys
tunnel, source, destination, mac, inner_source, inner_destination = sys.argv[1:]
def ip(protocol, source, destination, body):
    head = struct.pack("!BBHIBBH", 0x45, 0, 20 + len(body), 0, 64, protocol, 0) + socket.inet_aton(source) + socket.inet_aton(destination)
    return head[:10] + struct.pack("!H", 0xffff - sum(struct.unpack("!10H", head)) % 0xffff) + head[12:] + body
body = ip(1, inner_source, inner_destination, bytes.fromhex("0800f7ff00000000"))
if tunnel == "vxlan":
    body = bytes.fromhex("08000000001a7f00" + mac.replace(":", "") + "0200000000010800") + body
    body = struct.pack("!4H", 40000, 6785, 8 + len(body), 0) + body
packet = ip(17 if tunnel == "vxlan" else 4, source, destination, body)
socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW).sendto(packet, (destination, 0))`;

async function forge(tunnel: Tunnel, netns: string, source: string, destination = addressOf(lab, "h2")) {
  const words = [tunnel, source, destination, hostId, lab.address("h1c1"), lab.address("h2c1")];
  await run("python3", ["-c", forger, ...words], { netns });
}

/** A container of another network of the host, as Docker has it. Its address is 172.17.0.2. */
async function otherContainer(host: string) {
  const container = await scratchNamespace("other");
  const link = `other${container.name.split("-")[3]}`;
  const up = (device: string, address: string) => [`address add ${address}/24 dev ${device}`, `link set ${device} up`];
  const veth = `link add ${link} type veth peer name eth0 netns ${container.name}`;
  await ipBatch([veth, ...up(link, "172.17.0.1")], netnsOf(lab, host));
  await ipBatch([...up("eth0", "172.17.0.2"), "route add default via 172.17.0.1"], container.path);
  return {
    path: container.path,
    async [Symbol.asyncDispose]() {
      await container.run("ip", "link", "del", "eth0");
      await container[Symbol.asyncDispose]();
    },
  };
}

describe.each(tunnels)("%s", (tunnel) => {
  const called = tunnel.toUpperCase();
  const blocked = tunnel === best ? [] : [`${outer[best]} drop`];

  test("carries containers' packets past a router, and the commands say so", async () => {
    await filterAtRouter(lab, ...blocked);
    await carrierBecomes(lab, pair, tunnel);
    await routedBy(tunnelDevices[tunnel]);
    // Probes are larger than these packets.
    await filterAtRouter(lab, `${outer[tunnel]} ip length 1028-1078 counter`, ...blocked);
    const reason = `using ${called} to ${addressOf(lab, "h2")}; .*behind gateway ${routerAddress}`;
    // On a busy machine probes may be late, and then the sleeve takes over for a moment.
    await vi.waitFor(async () => {
      await lab.ok("h1c1", "ping", "-c3", "-i0.05", "-w30", "-s980", lab.address("h2c1"));
      expect((await bytesAtRouter(lab))[0]).toBeGreaterThanOrEqual(6 * 1_028);
      expect(await lab.ok("h1", "weave", "trace", "h2")).toMatch(new RegExp(reason));
      const connections = await lab.ok("h1", "weave", "status", "connections");
      expect(connections).toMatch(new RegExp(`PLAINTEXT via ${called} .*${reason}`));
    }, 60_000);
    await reaches();
  });

  test("accepts packets from the peer, and not from strangers or containers", async () => {
    const [peer, before] = [addressOf(lab, "h1"), await echoRequestsOf(lab, "h2c1")];
    const isDropped = async (host: string, counter: "stranger" | "unconsented", send: () => Promise<void>) => {
      const count = await dropped(host, counter);
      await send();
      await until(async () => (await dropped(host, counter)) > count, { what: `${host} to drop the packet` });
    };
    await isDropped("h2", "stranger", () => forge(tunnel, routerNetns(lab), routerAddress));
    // A container that may use any source address could send this one by a plain route.
    const [, inRange = ""] =
      /inet ([0-9.]+)/.exec(await lab.ok("h2", "ip", "-4", "address", "show", "weave-tap")) ?? [];
    await ipBatch([`route add ${inRange} via ${addressOf(lab, "h2")}`], routerNetns(lab));
    await isDropped("h2", "stranger", () => forge(tunnel, routerNetns(lab), peer, inRange));
    await ipBatch([`route del ${inRange}`], routerNetns(lab));
    const ownContainer = `/run/netns/${lab.containers()[0]?.netns}`;
    await lab.ok(
      "h1c1",
      "ip",
      "route",
      "replace",
      addressOf(lab, "h2"),
      "via",
      "169.254.67.83",
      "dev",
      "ethwe",
      "onlink",
    );
    await isDropped("h1", "unconsented", () => forge(tunnel, ownContainer, lab.address("h1c1")));
    {
      await using beside = await otherContainer("h2");
      await isDropped("h2", "stranger", () => forge(tunnel, beside.path, peer));
    }
    await using translated = await otherContainer("h1");
    const masquerade = "chain out { type nat hook postrouting priority 100; ip saddr 172.17.0.2 masquerade; }";
    await run("nft", ["-f", "-"], { netns: netnsOf(lab, "h1"), input: `table ip other {\n${masquerade}\n}\n` });
    await isDropped("h1", "unconsented", () => forge(tunnel, translated.path, "172.17.0.2"));
    expect(await echoRequestsOf(lab, "h2c1")).toBe(before);

    await forge(tunnel, netnsOf(lab, "h1"), peer);
    await until(async () => (await echoRequestsOf(lab, "h2c1")) === before + 1, { what: "the peer's packet" });
  });

  test("sends nothing to a host that has not agreed, whatever routes and entries say", async () => {
    const [device, target] = [tunnelDevices[tunnel], lab.address("h2c1")];
    const before = await dropped("h1", "unconsented");
    await lab.ok("h1", "ip", "route", "add", target, "via", routerAddress, "dev", device, "onlink");
    expect((await lab.exec("h1c1", "ping", "-c1", "-W0.3", target)).status).toBe(1);
    await lab.ok("h1", "ip", "route", "del", target);
    expect(await dropped("h1", "unconsented")).toBeGreaterThan(before);
    await expect(forge(tunnel, netnsOf(lab, "h1"), addressOf(lab, "h1"), routerAddress)).rejects.toThrow(
      /not permitted/,
    );
  });
});

test("uses the sleeve while full-size packets do not fit the underlay", async () => {
  await carrierBecomes(lab, pair, best);
  for (const host of pair) await lab.ok(host, "ip", "link", "set", "eth0", "mtu", "1390");
  await carrierBecomes(lab, pair, "sleeve");
  await routedBy("weave-tap");
  await reaches();
  expect(await lab.ok("h1", "weave", "trace", "h2")).toMatch(/no VXLAN: .*UDP port 6785 .*MTU is too small/);
  for (const host of pair) await lab.ok(host, "ip", "link", "set", "eth0", "mtu", "1500");
  await carrierBecomes(lab, pair, best);
});

test.runIf(hasIpip)("leaves IPIP to another program that uses it", async () => {
  await lab.ok("h2", "ip", "link", "set", "tunl0", "up");
  await carrierBecomes(lab, pair, "vxlan");
  expect((await peerOf(lab, "h2", "h1"))?.why).toContain("another program is using IPIP on this host (tunl0)");
  expect(await lab.ok("h2", "nft", "list", "chain", "inet", "weave", "routed.input_tunnels")).not.toMatch(
    /l4proto (4|ip)/,
  );
  await lab.ok("h2", "ip", "link", "set", "tunl0", "down");
  await carrierBecomes(lab, pair, "ipip");
});

test("restores devices and rules that another program removed", async () => {
  await lab.ok("h2", "sh", "-c", `nft delete table inet weave && ip link del ${tunnelDevices[best]}`);
  await routedBy(tunnelDevices[best]);
  await reaches();
  expect(await lab.ok("h2", "nft", "list", "chain", "inet", "weave", "routed.input_tunnels")).toContain("6785");
});

test("a new router keeps the devices, and accepts the peers of its predecessor", async () => {
  const indexOf = async () => (await lab.ok("h2", "ip", "-o", "link", "show", tunnelDevices[best])).split(":")[0];
  const index = await indexOf();
  await lab.lab("kill", "h2");
  await lab.lab("start", "h2");
  await carrierBecomes(lab, pair, best);
  await routedBy(tunnelDevices[best]);
  await reaches();
  expect(await indexOf()).toBe(index);
  expect(await lab.ok("h2", "nft", "list", "set", "inet", "weave", "routed.former_tunnel_peers")).toContain(
    addressOf(lab, "h1"),
  );
});

test("leaves UDP port 6785 to another program that has it", async () => {
  await lab.lab("kill", "h2");
  await lab.ok("h2", "ip", "link", "del", tunnelDevices.vxlan);
  const receiver =
    "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 6785)); print('bound')\nwhile True: print(s.recv(9))";
  const other = lab.start("h2", "python3", "-uc", receiver);
  await other.printed("bound");
  await filterAtRouter(lab, `${outer.ipip} drop`);
  await lab.lab("start", "h2");
  const reasonAtH2 = async () => (await peerOf(lab, "h2", "h1"))?.candidates[0]?.why;
  await until(async () => (await reasonAtH2())?.includes("another program on this host is using UDP port 6785"), {
    what: "the reason",
    everyMs: 300,
  });
  await run("bash", ["-c", `printf hello >/dev/udp/${addressOf(lab, "h2")}/6785`], { netns: routerNetns(lab) });
  await other.printed("hello");
  await reaches();
});

test("weave reset removes the tunnels", async () => {
  expect(await lab.ok("h1", "ip", "link")).toContain(tunnelDevices[best]);
  await lab.ok("h1", "weave", "reset", "--force");
  expect(await lab.ok("h1", "sh", "-c", "ip link; nft list tables")).not.toContain("weave");
});
