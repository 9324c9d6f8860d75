/**
 * An address belongs to one host (decision 0065): frames for it go to its owner alone, and the exceptions work. h3 is hostile where
 * one is needed. ingress.test.ts has the forged frames.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { ipOf } from "../../../base/ip.ts";
import { announcementOf } from "../../../features/lan/hello.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { approveRoute } from "../support/admin.ts";
import { type Box, containerLab, soon } from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { network } from "../support/runtimes/cni-calls.ts";
import { capture, captured, macOf } from "../support/traffic/tap-capture.ts";

const lab = containerLab({ hosts: 3, ipv6: true });
const { sh, attach, reaches } = lab;
const detach = ({ host, path }: Box) => sh(host, `weave detach ${path}`);
/** The MAC to which h1c1 sends the frames for an address. */
const neighbour = async (address: string) => /lladdr (\S+)/.exec(await sh("h1c1", `ip neigh show to ${address}`))?.[1];

test("a container that starts and makes its first connection sends nothing to a third host", async () => {
  const filter = `not ether host ${await macOf(lab, "h3c1")} and not igmp and not ip6 protochain 0`;
  const third = await capture(lab, "h3", filter);
  const box = await attach("h1");
  expect(Buffer.from(box.mac.replaceAll(":", ""), "hex").subarray(2).join(".")).toBe(box.address);
  for (const address of [lab.address("h2c1"), lab.ipv6("h2c1"), lab.address("h1c1")]) await reaches(box, address);
  // A broadcast does arrive, and after all frames before it.
  for (const target of [linkLocalAddress, "-b -W0.1 10.39.255.255"]) await lab.pings(box, target);
  await third.printed("10.39.255.255");
  expect(captured(third).filter((line) => line.includes(box.mac))).toHaveLength(1);
});

test("a host that sends from a container's chosen MAC gets none of its traffic", async () => {
  const add = async (container: string, mac: string) => {
    const [netns, config] = [(await lab.newPod()).path, network({ runtimeConfig: { mac } })];
    return (await lab.cni("h1", { command: "ADD", container, netns, config })).output;
  };
  const address = ipOf((await add("chosen", "02:00:5e:10:00:01"))?.ips?.[0]?.address ?? "");
  await reaches("h2c1", address);
  const drawn = await capture(lab, "h3", `dst host ${address}`);
  const claim = `import socket, time
port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); port.bind(("weave-tap", 0)); print("ready")
while True: port.send(bytes.fromhex("ffffffffffff02005e1000019000") + bytes(46)); time.sleep(0.005)`;
  const claiming = lab.start("h3", "python3", "-uc", claim);
  onTestFinished(() => claiming.stop());
  await claiming.printed("ready");
  expect(await sh("h2c1", `ping -c10 -i0.1 -W5 ${address}`)).toContain("10 received");
  expect(captured(drawn)).toEqual([]);
  // The MAC of a running container is ignored: the copy gets the MAC of its own address, and both are reachable.
  const original = await macOf(lab, "h1c1");
  const copy = await add("copy", original);
  const copyAddress = ipOf(copy?.ips?.[0]?.address ?? "");
  const addressBytes = copyAddress.split(".").map((byte) => Number(byte).toString(16).padStart(2, "0"));
  expect(copy?.interfaces?.at(-1)?.mac).toBe([original.slice(0, 5), ...addressBytes].join(":"));
  for (const reached of [copyAddress, lab.address("h1c1")]) await reaches("h2c1", reached);
});

test("no other host can speak as a container's DNS server, also behind a VLAN tag", async () => {
  const [mac, address] = [await macOf(lab, "h1c1"), lab.address("h1c1")];
  const listener = `require("node:dgram").createSocket("udp4").on("message", (text) => console.log(String(text)))
    .bind(5300, () => console.log("bound"));`;
  const service = lab.start("h1c1", process.execPath, "--eval", listener);
  onTestFinished(() => service.stop());
  await service.printed("bound");
  // Linux learns the sender of an ARP request for its own address, and ignores a tag with id 0.
  const program = `
import socket, struct
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); s.bind(("weave", 0))
own, to = s.getsockname()[4], bytes.fromhex("${mac}".replace(":", ""))
server, other, target = map(socket.inet_aton, ["${linkLocalAddress}", "${lab.address("h3c1")}", "${address}"])
def datagram(source, text):
    header = struct.pack("!BBHIBBH", 0x45, 0, 28 + len(text), 0, 64, 17, 0) + source + target
    checksum = struct.pack("!H", -sum(struct.unpack("!10H", header)) % 0xffff)
    return b"\\x08\\x00" + header[:10] + checksum + header[12:] + struct.pack("!4H", 53, 5300, 8 + len(text), 0) + text
for tag in map(bytes.fromhex, ["", "81000000", "88a80000"]):
    s.send(to + own + tag + bytes.fromhex("08060001080006040001") + own + server + bytes(6) + target)
    s.send(to + own + tag + datagram(server, b"forged"))
s.send(to + own + datagram(other, b"last"))`;
  const hasArrived = async () => {
    await lab.ok("h3", "python3", "-c", program);
    return service.stdout().includes("last");
  };
  await until(hasArrived, { what: "the last datagram" });
  expect.soft(service.stdout()).not.toContain("forged");
  expect(await neighbour(linkLocalAddress)).toBeUndefined();
});

test("a fixed address that moves to another host keeps its MAC, and a further address is announced", async () => {
  const macs = new Set<string>();
  for (const host of ["h2", "h3"]) {
    const box = await attach(host, "10.36.0.7/13");
    macs.add(box.mac);
    await reaches("h1c1", "10.36.0.7");
    await detach(box);
  }
  expect(macs.size).toBe(1);
  const { mac } = await attach("h2", "net:default 10.36.0.7/13");
  await soon(() => neighbour("10.36.0.7")).toBe(mac);
  await reaches("h1c1", "10.36.0.7");
});

test("a floating address is reserved, follows the container that takes it, and is released after the last one", async () => {
  const address = "10.32.9.1";
  const holders = await Promise.all(["h2", "h3"].map((host) => attach(host, `--allow-address ${address}`)));
  await expect(attach("h1", `${address}/13`)).rejects.toThrow("weave:floating");
  await expect(attach("h2", `--allow-address ${lab.address("h1c1")}`)).rejects.toThrow("is in use by");
  for (const holder of holders) {
    // The kernel announces its addresses when its MAC is set.
    await sh(holder, `ip address add ${address}/13 dev ethwe; ip link set ethwe address ${holder.mac}`);
    await reaches("h1c1", address);
    expect(await neighbour(address)).toBe(holder.mac);
    await detach(holder);
    // An entry that is younger than a second is not replaced.
    await sleep(1_100);
  }
  await soon(() => attach("h1", `${address}/13`)).toMatchObject({ address });
});

test("a container routes between subnets of the range after an admin has allowed it", async () => {
  const [left, right] = ["10.37.0.0/24", "10.38.0.0/16"];
  const router = await attach("h2", `--allow-address ${left} --allow-address ${right} 10.37.0.9/24 10.38.0.9/16`);
  // After a redirect, client and server would talk without the router.
  await sh(
    router,
    "sysctl -w net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.ethwe.send_redirects=0",
  );
  const [client, server] = [await attach("h1", `net:${left}`), await attach("h3", `net:${right}`)];
  await sh(client, `ip route add ${right} via 10.37.0.9`);
  await sh(server, `ip route add ${left} via 10.38.0.9`);
  await approveRoute(lab, "h2", right);
  const isReported = async () => {
    expect(await lab.pings(client, server.address)).toBe(false);
    return (await lab.client("h3").call("GET /v1/status")).router.warnings
      .join()
      .includes(`sends from ${client.address}`);
  };
  await until(isReported, { what: "h3 to report the packets that it drops" });
  await sh("h1", `weave route approve h2 ${left}`);
  await reaches(client, server.address);
  await sh("h1", `weave route revoke h2 ${left}`);
  await lab.settled();
  expect(await lab.pings(client, server.address)).toBe(false);
});

test("RARP moves a virtual machine's MAC at once, also away from a host on which it has just sent", async () => {
  const frame = Buffer.from(announcementOf("02:00:5e:10:00:03")).toString("hex");
  const send = `import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW).sendto(bytes.fromhex("${frame}"), ("weave", 0))`;
  const moved = async () => (await lab.client("h2").call("GET /v1/status")).datapath.totals["macsMoved"] ?? 0;
  const before = await moved();
  for (const host of ["h2", "h1"]) await lab.ok(host, "python3", "-c", send);
  await soon(moved).toBeGreaterThan(before);
});

test("a new contact is answered after the direct path was cut silently", async () => {
  await reaches("h1c1", lab.address("h2c1"));
  for (const container of ["h1c1", "h2c1"]) await sh(container, "ip neigh flush all");
  await lab.lab("cut", "h1", "h2");
  // The kernel gives the packet up after three seconds without an answer to ARP.
  await sh("h1c1", `ping -c1 -W10 ${lab.address("h2c1")}`);
});
