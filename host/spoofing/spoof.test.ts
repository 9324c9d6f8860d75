/**
 * Attacks of a hostile container with forged frames, with real namespaces and packets. Each attack has a legitimate
 * counterpart that must pass, so that a malformed frame is not mistaken for a refused one. Needs root.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { gatewayState } from "../../features/host-access/gateway.ts";
import { type InterfaceRequest, reconcileAttachments } from "../containers/attach.ts";
import { closeWithoutAddress, ensureBridge, overlayBridge } from "../devices/bridge.ts";
import { everythingChanged } from "../kernel/watch.ts";
import { getLink } from "../netlink/link.ts";
import { attachedOn, attachOn, requestFor } from "../testing/attached-on.ts";
import { droppedFor } from "../testing/dropped.ts";
import { frameMaker } from "../testing/frame-maker.ts";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { readRefusedSenders } from "./spoof.ts";

async function hostWithBridge(): Promise<ScratchNamespace> {
  const host = await scratchNamespace("h");
  await ensureBridge(host.kernel, { name: overlayBridge, mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 62_400 });
  await closeWithoutAddress(host.kernel, overlayBridge);
  await host.spoofing.restorePorts(new Map());
  await host.kernel.gate.open();
  return host;
}

const attach = (
  container: ScratchNamespace,
  host: ScratchNamespace,
  last: number,
  more: Partial<InterfaceRequest> = {},
) => attachOn(host, requestFor(container, last, more));

/** Sends frames of `ethwe`, which a line of Python makes with the words below. */
async function send(from: ScratchNamespace, frames: string): Promise<void> {
  const sent = await from.run("python3", "-c", `${frameMaker}\nfor frame in ${frames}: raw.send(frame)`);
  expect(sent.stderr).toBe("");
}

const allNodes = "33:33:00:00:00:01";

test("a container does not reach the IP stack of its port", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const { mac, hostInterface } = await attach(a, host, 1);
  await host.run("ip", "addr", "add", "192.0.2.1/32", "dev", "lo");
  await host.run("nft", "add table inet t; add chain inet t in { type filter hook input priority 0; }");
  await host.run("nft", "add rule inet t in udp dport 6784 counter");
  await send(a, `[ipv4(lldp, "198.18.5.5", "192.0.2.1", 17, udp(999, 6784))]`);
  await send(a, `[ipv6(lldp, "${linkLocalOfMac(mac)}", "ff02::1", 58, router("${linkLocalOfMac(mac)}"))]`);
  const request = "0001080006040001";
  await send(
    a,
    `[frame(lldp, b"\\x08\\x06", bytes.fromhex("${request}") + own + ip("192.0.2.9") + bytes(6) + ip("192.0.2.1"))]`,
  );
  // Without its bridge, the port gets the frames for its own MAC.
  await host.run("ip", "link", "set", hostInterface, "nomaster");
  const port = await getLink(hostInterface, host.path);
  await send(a, `[ipv4("${port?.mac}", "198.18.5.5", "192.0.2.1", 17, udp(999, 6784))]`);
  await sleep(200);
  expect((await host.run("nft", "list", "table", "inet", "t")).stdout).toContain("packets 0");
  expect((await host.run("ip", "-6", "route", "show", "default")).stdout).toBe("");
  expect((await host.run("ip", "addr", "show", "dev", hostInterface)).stdout).not.toContain("inet");
  expect((await host.run("ip", "neigh", "show", "dev", hostInterface)).stdout).toBe("");
});

test("what a router advertisement left on a port before is taken away at launch", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const { mac, hostInterface } = await attach(a, host, 1);
  await host.run("nft", "flush", "ruleset");
  // As on a kernel that refuses the gate's programs.
  await host.run("tc", "qdisc", "delete", "dev", hostInterface, "clsact");
  for (const setting of ["disable_ipv6=0", "accept_ra=2"])
    await host.run("sysctl", "-w", `net.ipv6.conf.${hostInterface}.${setting}`);
  await host.run("ip", "addr", "add", "fe80::1/64", "dev", hostInterface, "nodad");
  await send(a, `[ipv6(lldp, "${linkLocalOfMac(mac)}", "ff02::1", 58, router("${linkLocalOfMac(mac)}"))]`);
  await sleep(200);
  expect((await host.run("ip", "-6", "route", "show", "default")).stdout).toContain(hostInterface);
  await reconcileAttachments(host.spoofing, attachedOn(host));
  expect((await host.run("ip", "-6", "route", "show", "default")).stdout).toBe("");
  expect((await host.run("ip", "addr", "show", "dev", hostInterface)).stdout).not.toContain("inet6");
});

test("a container receives no packet for another address, whatever the frame's MAC is", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await attach(a, host, 1);
  const { mac } = await attach(b, host, 2);
  const [own, others] = [
    ["10.32.0.2", "10.47.255.255"],
    ["10.32.0.9", "192.0.2.7"],
  ];
  const counting = [...own, ...others].map((address) => `ip daddr ${address} counter;`).join(" ");
  await b.run("nft", `table netdev t { chain in { type filter hook ingress device ethwe priority 0; ${counting} }; }`);
  for (const address of [...own, ...others])
    for (const target of [mac, "ff:ff:ff:ff:ff:ff", "02:00:00:00:99:99"]) {
      await a.run("ip", "route", "replace", address, "via", "10.32.0.99");
      await a.run("ip", "neighbour", "replace", "10.32.0.99", "lladdr", target, "dev", "ethwe");
      await a.run("ping", "-b", "-c1", "-W0.01", address);
    }
  const { stdout } = await b.run("nft", "list", "table", "netdev", "t");
  expect(Array.from(stdout.matchAll(/daddr (\S+) counter packets [1-9]/g), ([, address]) => address)).toEqual(own);
});

test("a container does not take a neighbour's IPv6 address, in however many fragments it says so", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await using c = await scratchNamespace("c");
  const { mac } = await attach(a, host, 1);
  const victim = await attach(b, host, 2);
  const other = await attach(c, host, 3);
  // As with a policy in force: the host puts fragments together before it passes them on, so the victim sees none.
  await host.run(
    "ip",
    "link",
    "set",
    overlayBridge,
    "type",
    "bridge",
    "nf_call_iptables",
    "1",
    "nf_call_ip6tables",
    "1",
  );
  await host.run("nft", "add table inet t; add chain inet t f { type filter hook forward priority 0; }");
  await host.run("nft", "add rule inet t f ct state invalid counter");
  const neighbours = async () => (await b.run("ip", "-6", "neigh", "show", "fd00:77::a20:3")).stdout;
  const [from, to] = ["fd00:77::a20:1", "fd00:77::a20:2"];
  const claim = (subject: string) => `neighbour("${from}", "${to}", "${subject}")`;
  const head = `"${victim.mac}", "${from}", "${to}"`;
  const forged = [
    `[ipv6(${head}, 58, ${claim("fd00:77::a20:3")})]`,
    `fragments(${head}, 58, ${claim("fd00:77::a20:3")}, 8)`,
    `fragments(${head}, 58, ${claim("fd00:77::a20:3")}, 24)`,
    // The first one ends before the message begins.
    `fragments(${head}, 60, bytes([58, 0, 1, 4, 0, 0, 0, 0]) + ${claim("fd00:77::a20:3")}, 8)`,
  ];
  for (const frames of forged) {
    await b.run("ping", "-6", "-c1", "-W5", "fd00:77::a20:3");
    expect(await neighbours()).toContain(other.mac);
    await send(a, frames);
    await sleep(100);
    expect(await neighbours(), frames).not.toContain(mac);
  }
  // It may announce its own address, and fragmented packets arrive.
  await send(a, `[ipv6(${head}, 58, ${claim(from)})]`);
  expect((await a.run("ping", "-6", "-c1", "-W5", "-s", "4000", to)).status).toBe(0);
  expect((await a.run("ping", "-c1", "-W5", "-s", "4000", "10.32.0.2")).status).toBe(0);
});

test("a container can change the path MTU only of the path to itself", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await attach(a, host, 1);
  const { mac } = await attach(b, host, 2);
  const mtuTo = async (address: string) => / mtu (\d+)/.exec((await b.run("ip", "route", "get", address)).stdout)?.[1];
  const report = async (last: number) => {
    await send(a, `[ipv4("${mac}", "10.32.0.1", "10.32.0.2", 1, too_big("10.32.0.2", "10.32.0.${last}"))]`);
    const [from, to] = ["fd00:77::a20:1", "fd00:77::a20:2"];
    const message = `too_big6("${from}", "${to}", "${to}", "fd00:77::a20:${last}")`;
    await send(a, `[ipv6("${mac}", "${from}", "${to}", 58, ${message})]`);
    await sleep(100);
    return [await mtuTo(`10.32.0.${last}`), await mtuTo(`fd00:77::a20:${last}`)];
  };
  expect(await report(3)).toEqual([undefined, undefined]);
  expect(await report(1)).toEqual(["1290", "1300"]);
});

test("a container does not keep another one from taking its address", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await attach(a, host, 1);
  await attach(b, host, 2);
  await b.run("nft", "add table netdev t; add chain netdev t in { type filter hook ingress device ethwe priority 0; }");
  for (const query of ["arp operation request", "icmpv6 type nd-neighbor-solicit"])
    await b.run("nft", `add rule netdev t in ${query} counter`);
  const arrived = async () =>
    [...(await b.run("nft", "list", "table", "netdev", "t")).stdout.matchAll(/packets (\d+)/g)].map(
      ([, count]) => count,
    );
  const ask = async (last: number) => {
    const request = "0001080006040001";
    const arp = `bytes.fromhex("${request}") + own + ip("0.0.0.0") + bytes(6) + ip("10.32.0.${last}")`;
    await send(a, `[frame("ff:ff:ff:ff:ff:ff", b"\\x08\\x06", ${arp}), probe("fd00:77::a20:${last}")]`);
    await sleep(100);
  };
  const before = await arrived();
  await ask(2);
  expect(await arrived()).toEqual(before);
  expect(await readRefusedSenders(host.path)).toEqual([]);
  await ask(1);
  expect(await arrived()).toEqual(before.map((count) => String(Number(count) + 1)));
});

test("a host takes packets from containers only where it has an address among them, and none for its loopback", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await attach(a, host, 1);
  // As kube-proxy sets it.
  await host.run("sysctl", "-qw", "net.ipv4.conf.all.route_localnet=1", "net.ipv6.conf.all.forwarding=1");
  await host.run("ip", "address", "add", "192.0.2.1/32", "dev", "lo");
  await host.run("ip", "address", "add", "2001:db8::1/128", "dev", "lo", "nodad");
  await host.run("ip", "link", "set", "lo", "up");
  await host.run("nft", "add table inet t; add chain inet t in { type filter hook input priority 0; }");
  const targets = ["192.0.2.1", "2001:db8::1", "127.0.0.1"];
  for (const to of targets)
    await host.run("nft", `add rule inet t in ${to.includes(":") ? "ip6" : "ip"} daddr ${to} udp dport 9 counter`);
  const arrived = async () => {
    const source = (to: string) => (to.includes(":") ? "fd00:77::a20:1" : "10.32.0.1");
    for (const to of targets) {
      const make = to.includes(":") ? "ipv6" : "ipv4";
      await send(a, `[${make}("02:00:00:00:00:01", "${source(to)}", "${to}", 17, udp(999, 9))]`);
    }
    await sleep(100);
    const { stdout } = await host.run("nft", "list", "table", "inet", "t");
    return [...stdout.matchAll(/packets (\d+)/g)].map(([, count]) => Number(count));
  };
  expect(await arrived()).toEqual([0, 0, 0]);
  const own = ["10.32.0.9/12", "fd00:77::a20:9/96"].map((address) => ({ device: overlayBridge, address }));
  await host.kernel.set("gateway", gatewayState(own, ["weave"]));
  expect(await arrived()).toEqual([1, 1, 0]);
  await host.kernel.set("gateway", {});
  await closeWithoutAddress(host.kernel, overlayBridge);
  expect(await arrived()).toEqual([1, 1, 0]);
});

test("a container is no router and no DHCP server for others", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  const { mac } = await attach(a, host, 1);
  const victim = await attach(b, host, 2);
  // As Docker leaves it.
  await b.run("sysctl", "-w", "net.ipv6.conf.ethwe.accept_ra=1");
  await b.run("nft", "add table inet t; add chain inet t in { type filter hook prerouting priority 0; }");
  await b.run("nft", "add rule inet t in udp dport { 68, 546 } counter");
  const source = linkLocalOfMac(mac);
  await send(a, `[ipv6("${allNodes}", "${source}", "ff02::1", 58, router("${source}"))]`);
  await send(
    a,
    `[ipv4(to, "10.32.0.1", "10.32.0.2", 17, udp(67, 68)) for to in ("${victim.mac}", "ff:ff:ff:ff:ff:ff")]`,
  );
  await send(a, `[ipv6("${victim.mac}", "${source}", "${linkLocalOfMac(victim.mac)}", 17, udp(547, 546))]`);
  await sleep(200);
  expect((await b.run("ip", "-6", "route", "show", "default")).stdout).toBe("");
  expect((await b.run("nft", "list", "table", "inet", "t")).stdout).toContain("packets 0");
  expect(await droppedFor("spoofed", host.path)).toBe(4);
});

test("another host is the IPv6 router only of containers that may use further addresses", async () => {
  await using host = await hostWithBridge();
  await using remote = await scratchNamespace("remote");
  await using plain = await scratchNamespace("plain");
  await using vm = await scratchNamespace("vm");
  await host.run("sh", "-ec", `ip link add weave-tap up master weave type veth peer name ethwe netns ${remote.path}`);
  await remote.run("ip", "link", "set", "ethwe", "up");
  await attach(plain, host, 1);
  await attach(vm, host, 2, { allowed: ["2001:db8::/64"] });
  // As Docker leaves it.
  for (const one of [plain, vm]) await one.run("sysctl", "-w", "net.ipv6.conf.ethwe.accept_ra=1");
  const hasRouter = async (one: ScratchNamespace) =>
    (await one.run("ip", "-6", "route", "show", "default")).stdout !== "";
  const advertise = () => send(remote, `[ipv6("${allNodes}", "fe80::9", "ff02::1", 58, router("fe80::9"))]`);
  await expect.poll(() => advertise().then(() => hasRouter(vm)), { timeout: 30_000 }).toBe(true);
  expect(await hasRouter(plain)).toBe(false);
});

test("a floating address and MAC pass where they are allowed, and what is refused is known by port", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await attach(b, host, 2);
  const floating = ["10.40.0.7", "fd00:77::7", "02:00:5e:00:01:33"] as const;
  const takeThem = async () => {
    await a.run("ip", "link", "set", "ethwe", "address", floating[2]);
    await a.run("ip", "addr", "replace", `${floating[0]}/12`, "dev", "ethwe");
    await a.run("ip", "addr", "replace", `${floating[1]}/96`, "dev", "ethwe", "nodad");
  };
  const reach = async () => [
    (await a.run("ping", "-c1", "-W1", "-I", floating[0], "10.32.0.2")).status,
    (await a.run("ping", "-c1", "-W1", "-I", floating[1], "fd00:77::a20:2")).status,
  ];
  await b.run("ip", "route", "add", floating[0], "dev", "ethwe");
  const { mac, hostInterface } = await attach(a, host, 1);
  await takeThem();
  expect(await reach()).toEqual([1, 1]);
  const refused = await readRefusedSenders(host.path);
  expect(refused.map(({ port, mac }) => [port, mac])).toEqual([
    [hostInterface, floating[2]],
    [hostInterface, floating[2]],
  ]);
  for (const allowed of [floating, ["10.40.0.0/16", "fd00:77::/64", floating[2]], ["0.0.0.0/0", "::/0", floating[2]]]) {
    // An attach gives it back the MAC that it was given.
    await attach(a, host, 1, { allowed });
    expect((await getLink("ethwe", a.path))?.mac).toBe(mac);
    expect((await a.run("ip", "addr", "show", "dev", "ethwe")).stdout).toContain(floating[0]);
    await takeThem();
    expect(await reach(), allowed.join()).toEqual([0, 0]);
    await reconcileAttachments(host.spoofing, attachedOn(host));
  }
  // A container that may use any address can be a DHCP server and a router.
  await attach(b, host, 2, { allowed: ["2001:db8::/64"] });
  await a.run("ip", "link", "set", "ethwe", "address", mac);
  const source = linkLocalOfMac(mac);
  await b.run("sysctl", "-w", "net.ipv6.conf.ethwe.accept_ra=1");
  await send(a, `[ipv6("${allNodes}", "${source}", "ff02::1", 58, router("${source}"))]`);
  await expect
    .poll(async () => (await b.run("ip", "-6", "route", "show", "default")).stdout, { timeout: 5_000 })
    .toContain(source);
  await attach(a, host, 1, { allowed: [] });
  await takeThem();
  expect(await reach()).toEqual([1, 1]);
});

test("allowed addresses made with the port are as good as those of a second attach", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  // Also where one network lies in another.
  const allowed = ["10.40.1.1", "10.40.0.0/16", "10.40.0.0/24", "fd00:77::/64", "fd00:77::/64", "02:00:5e:00:01:33"];
  await reconcileAttachments(host.spoofing, attachedOn(host));
  await attach(a, host, 1, { allowed });
});

test("no forged frame passes while the rules are written again", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await attach(a, host, 1);
  const victim = await attach(b, host, 2);
  await b.run("nft", "add table netdev t; add chain netdev t in { type filter hook ingress device ethwe priority 0; }");
  for (const last of [1, 9]) await b.run("nft", `add rule netdev t in ip saddr 10.32.0.${last} counter`);
  const frames = [1, 9].map((last) => `ipv4("${victim.mac}", "10.32.0.${last}", "10.32.0.2", 17, udp(999, 999))`);
  let isSending = true;
  const sending = send(a, `[${frames.join(", ")}] * 20000`).finally(() => {
    isSending = false;
  });
  while (isSending) await host.kernel.restore(everythingChanged);
  await sending;
  const { stdout } = await b.run("nft", "list", "table", "netdev", "t");
  expect(stdout).toMatch(/10\.32\.0\.1 counter packets [1-9]/);
  expect(stdout).toMatch(/10\.32\.0\.9 counter packets 0 /);
});

test("a port whose record is damaged sends nothing, and the others' entries are written", async () => {
  await using host = await scratchNamespace("h");
  const good = { mac: "02:00:00:00:00:01", addresses: [], ipv6: [], allowed: ["10.40.0.0/16"] };
  const damaged = { mac: "nonsense", addresses: [], ipv6: ["1::2::3"], allowed: ["10.40.0.0/99", "10.40.0.1", "web"] };
  const ports = new Map([
    ["vethwepl-bad", damaged],
    ["vethwepl-good", good],
  ]);
  await host.spoofing.restorePorts(ports);
  expect((await host.run("nft", "list", "set", "bridge", "weave", "spoofing.macs")).stdout).toContain("vethwepl-good");
  expect((await host.run("nft", "list", "set", "bridge", "weave", "spoofing.macs")).stdout).not.toContain(
    "vethwepl-bad",
  );
});
