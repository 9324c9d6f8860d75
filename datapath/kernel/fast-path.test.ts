/** The fast path's device, guard and steering, in two namespaces with an underlay between them; needs root. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { acceptedMark, addBridgePort, ensureBridge, priorityFor, sleeveMark } from "../../host/devices/bridge.ts";
import { ensureTap } from "../../host/devices/tap.ts";
import { everythingChanged } from "../../host/kernel/watch.ts";
import { getLink } from "../../host/netlink/link.ts";
import { droppedFor } from "../../host/testing/dropped.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import {
  closeHostPorts,
  ensureFastPath,
  ensureFastPathDevices,
  type FastPathDevices,
  guardFastPath,
  hasDevices,
  removeFastPath,
} from "./fast-path.ts";
import {
  changeFastPathEntries,
  countFastPath,
  countSteered,
  type FastPathEntries,
  listFastPathEntries,
  noFastPathEntries,
} from "./fast-path-entries.ts";

const settings = { mode: "plain", port: 6784, controlPort: 6783, mtu: 1400 } as const;

async function ground(label: string): Promise<ScratchNamespace> {
  const host = await scratchNamespace(label);
  await ensureBridge(host.kernel, { name: "weave", mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 65_536 });
  await ensureTap("weave-tap", 1400, host.path);
  await addBridgePort("weave", "weave-tap", { isolated: true, learning: true }, host.path);
  return host;
}

/** Sends one frame into a device by a packet socket of root's, with a mark; `sent` or the error's name. */
async function sendFrame(host: ScratchNamespace, device: string, hex: string, mark = 0, priority = 0): Promise<string> {
  const program = `
import socket, errno
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
s.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, ${mark})
s.setsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY, ${priority})
try:
    s.sendto(bytes.fromhex("${hex}"), ("${device}", 0))
    print("sent")
except OSError as e:
    print(errno.errorcode[e.errno])`;
  return (await host.run("python3", "-c", program)).stdout.trim();
}

async function sentPackets(host: ScratchNamespace, device: string): Promise<number> {
  const { stdout } = await host.run("ip", "-j", "-s", "link", "show", "dev", device);
  return (JSON.parse(stdout) as { stats64: { tx: { packets: number } } }[])[0]?.stats64.tx.packets ?? -1;
}

/** The mark 7 in the machine's own order, as the datapath process writes it. */
const flip = (operation: "renew" | "end") =>
  `030000000000${operation === "renew" ? "020000000001" : "020000000002"}88b607000000${"00".repeat(42)}`;
const frameTo = (mac: string) => `${mac.replaceAll(":", "")}0200000000bb0800${"00".repeat(50)}`;
const remote = "02:aa:00:00:00:02";
const entries: FastPathEntries = {
  addresses: new Set(["10.99.0.2"]),
  steered: new Map([[remote, 7]]),
  forwarded: new Map([
    [remote, "10.99.0.2"],
    ["02:00:00:00:00:09", "10.99.0.2"],
  ]),
};

test("the device is a port that learns nothing and is flooded with nothing, and is put right and removed", async () => {
  await using host = await ground("h");
  const first = (await ensureFastPath(host.kernel, settings)) as FastPathDevices;
  expect(await ensureFastPath(host.kernel, settings)).toEqual(first);
  const link = await getLink("weave-vxlan", host.path);
  expect(link).toMatchObject({ index: first.vxlan, mtu: 1400, master: "weave" });
  expect(link?.options).toMatchObject({ IFLA_VXLAN_ID: 6783, IFLA_VXLAN_PORT: 6784, IFLA_VXLAN_LEARNING: 0 });
  const { stdout } = await host.run("ip", "-details", "link", "show", "weave-vxlan");
  for (const setting of ["isolated on", "learning off", "flood off", "mcast_flood off", "bcast_flood off", "df set"])
    expect(stdout).toContain(` ${setting} `);
  expect(await hasDevices(first, host.path)).toBe(true);
  await host.run("ip", "link", "del", "weave-vxlan6");
  expect(await hasDevices(first, host.path)).toBe(false);
  const again = (await ensureFastPath(host.kernel, settings)) as FastPathDevices;
  expect(await hasDevices(again, host.path)).toBe(true);
  expect(await hasDevices(first, host.path)).toBe(false);
  await removeFastPath(host.kernel);
  await removeFastPath(host.kernel);
  expect(await getLink("weave-vxlan", host.path)).toBeUndefined();
  expect((await host.run("nft", "list", "ruleset")).stdout).not.toContain("fast_path");
});

test("entries are listed as they were written, and go without a trace", async () => {
  await using host = await ground("h");
  await ensureFastPath(host.kernel, settings);
  await changeFastPathEntries(noFastPathEntries, entries, host.path);
  expect(await listFastPathEntries(host.path)).toEqual(entries);
  const moved = { ...entries, steered: new Map([[remote, 8]]), forwarded: new Map([[remote, "10.99.0.3"]]) };
  await changeFastPathEntries(entries, moved, host.path);
  expect(await listFastPathEntries(host.path)).toEqual(moved);
  // A launch in the same mode keeps them: traffic goes on. One in another mode does not.
  await ensureFastPath(host.kernel, settings);
  expect(await listFastPathEntries(host.path)).toEqual(moved);
  expect((await host.run("bridge", "fdb", "show", "dev", "weave-tap")).stdout).toMatch(
    /02:aa:00:00:00:02 .*extern_learn/,
  );
  await changeFastPathEntries(moved, noFastPathEntries, host.path);
  expect(await listFastPathEntries(host.path)).toEqual(noFastPathEntries);
  expect((await host.run("bridge", "fdb", "show", "dev", "weave-tap")).stdout).not.toContain(remote);
  await changeFastPathEntries(noFastPathEntries, entries, host.path);
  await ensureFastPath(host.kernel, { ...settings, mode: "trusted" });
  expect(await listFastPathEntries(host.path)).toEqual(noFastPathEntries);
});

test("hosts behind IPv6 have a device, sets and a map of their own, and may change from one family to the other", async () => {
  await using host = await ground("h");
  const { vxlan, vxlan6 } = (await ensureFastPath(host.kernel, settings)) as FastPathDevices;
  expect(await getLink("weave-vxlan6", host.path)).toMatchObject({ index: vxlan6, master: "weave" });
  expect(vxlan6).not.toBe(vxlan);
  // No frame is flooded to any peer, not even to the address that gave the device its family.
  expect((await host.run("bridge", "fdb", "show", "dev", "weave-vxlan6")).stdout).not.toContain("100::");
  const six: FastPathEntries = {
    addresses: new Set(["fd00:99::2", "10.99.0.3"]),
    steered: new Map([[remote, 7]]),
    forwarded: new Map([
      [remote, "fd00:99::2"],
      ["02:00:00:00:00:09", "10.99.0.3"],
    ]),
  };
  const sorted = (entries: FastPathEntries) => ({ ...entries, addresses: [...entries.addresses].sort() });
  await changeFastPathEntries(noFastPathEntries, six, host.path);
  expect(sorted(await listFastPathEntries(host.path))).toEqual(sorted(six));
  await changeFastPathEntries(six, entries, host.path);
  expect(await listFastPathEntries(host.path)).toEqual(entries);
  await changeFastPathEntries(entries, six, host.path);
  expect(sorted(await listFastPathEntries(host.path))).toEqual(sorted(six));
  await changeFastPathEntries(six, noFastPathEntries, host.path);
  expect(await listFastPathEntries(host.path)).toEqual(noFastPathEntries);
  await removeFastPath(host.kernel);
  expect(await getLink("weave-vxlan6", host.path)).toBeUndefined();
});

test("a remote host's word does not move a MAC that is here", async () => {
  await using host = await ground("h");
  await ensureFastPath(host.kernel, settings);
  await ipBatch(["link add local type veth peer name local-end", "link set dev local master weave up"], host.path);
  await host.run("bridge", "fdb", "replace", remote, "dev", "local", "master", "static", "sticky");
  await changeFastPathEntries(noFastPathEntries, entries, host.path);
  const shown = (await host.run("bridge", "fdb", "show", "br", "weave")).stdout;
  expect(shown).toMatch(/02:aa:00:00:00:02 dev local .*sticky/);
  expect(shown).not.toMatch(/02:aa:00:00:00:02 dev weave-tap/);
});

test("frames take the device only between a flip that renews and one that ends, and only to admitted addresses", async () => {
  await using host = await ground("h");
  const path = host.path;
  await ipBatch(["link add u0 type veth peer name u1"], path);
  // The kernel's own IPv6 announcements would be counted with the test's packets.
  await host.run("sysctl", "-qw", "net.ipv6.conf.u0.disable_ipv6=1");
  await ipBatch(["link set dev u1 up", "link set dev u0 up", "addr add 10.99.0.1/24 dev u0"], path);
  await ipBatch(["neigh add 10.99.0.2 lladdr 02:00:00:00:00:99 dev u0"], path);
  await ensureFastPath(host.kernel, settings);
  await changeFastPathEntries(noFastPathEntries, entries, path);
  const reach = async (mark = acceptedMark, frame = frameTo(remote), priority = 0) => {
    const before = await sentPackets(host, "weave-vxlan");
    await sendFrame(host, "weave-tap", frame, mark, priority);
    return (await sentPackets(host, "weave-vxlan")) - before;
  };
  expect(await reach()).toBe(0);
  // The rules take the flip, which its sender sees.
  expect(await sendFrame(host, "weave-tap", flip("renew"))).toBe("ENOBUFS");
  // A frame that the rules have not accepted is left to the gate.
  expect(await reach(0)).toBe(0);
  expect(await reach(acceptedMark | sleeveMark)).toBe(0);
  expect(await reach(acceptedMark, frameTo(remote), priorityFor(sleeveMark))).toBe(0);
  expect(await reach(acceptedMark, frameTo(remote).replace("bb0800", "bb0806"))).toBe(0);
  expect(await reach()).toBe(1);
  expect((await countSteered(path)).get(7)?.packets).toBeGreaterThanOrEqual(1);
  const onUnderlay = await sentPackets(host, "u0");
  expect(onUnderlay).toBeGreaterThan(0);
  const { sent } = (await countFastPath(path)) ?? {};
  expect(await droppedFor("unconsented", path)).toBe(0);
  // The frame of 64 bytes with the outer headers but the Ethernet one.
  expect(sent?.get("10.99.0.2")).toEqual({ packets: 1, bytes: 64 + 36 });
  // Another's address is not in the set, so the datagram is dropped at egress and counted.
  await host.run("bridge", "fdb", "replace", remote, "dev", "weave-vxlan", "self", "dst", "10.99.0.3");
  await host.run("ip", "neigh", "add", "10.99.0.3", "lladdr", "02:00:00:00:00:98", "dev", "u0");
  await reach();
  expect(await sentPackets(host, "u0")).toBe(onUnderlay);
  expect(await droppedFor("unconsented", path)).toBe(1);
  await sendFrame(host, "weave-tap", flip("end"));
  expect(await reach()).toBe(0);
});

test("other hosts' control ports stay closed after each repair", async () => {
  await using host = await ground("h");
  await closeHostPorts(host.kernel, settings, [{ host: "10.99.0.2", port: 7000 }]);
  await ensureFastPath(host.kernel, settings);
  await host.run("nft", "flush", "ruleset");
  await host.kernel.restore(everythingChanged);
  expect((await host.run("nft", "list", "set", "inet", "weave", "host_ports.control_ports")).stdout).toContain("7000");
});

test("no VXLAN of another network of the host leaves with the host's address, whatever the fast path's mode", async () => {
  await using host = await ground("h");
  await using inner = await scratchNamespace("i");
  await using outer = await scratchNamespace("o");
  await ipBatch([`link add i0 type veth peer name i1 netns ${inner.name}`], host.path);
  await ipBatch([`link add o0 type veth peer name o1 netns ${outer.name}`], host.path);
  const addresses = ["addr add 172.17.0.1/24 dev i0", "addr add 10.99.0.1/24 dev o0"];
  await ipBatch([...addresses, "link set i0 up", "link set o0 up"], host.path);
  await ipBatch(["addr add 172.17.0.2/24 dev i1", "link set i1 up", "route add default via 172.17.0.1"], inner.path);
  await ipBatch(["addr add 10.99.0.2/24 dev o1", "link set o1 up"], outer.path);
  await host.run("sysctl", "-qw", "net.ipv4.ip_forward=1");
  await host.run("nft", "add table ip t; add chain ip t c { type nat hook postrouting priority 100; }");
  await host.run("nft", "add rule ip t c ip saddr 172.17.0.0/24 masquerade");
  await guardFastPath(host.kernel, { ...settings, mode: "off" });
  await outer.run("nft", "add table ip t; add chain ip t c { type filter hook input priority 0; }");
  const arrives = async (from: ScratchNamespace, port: number) => {
    await outer.run("nft", "flush chain ip t c");
    await outer.run("nft", `add rule ip t c ip saddr 10.99.0.1 udp dport ${port} counter`);
    const program = `import socket; socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b"x", ("10.99.0.2", ${port}))`;
    await from.run("python3", "-c", program);
    await sleep(100);
    return (await outer.run("nft", "list", "chain", "ip", "t", "c")).stdout.includes("packets 1 ");
  };
  expect(await arrives(inner, 6785)).toBe(true);
  expect(await arrives(inner, 6784)).toBe(false);
  expect(await arrives(host, 6784)).toBe(true);
  // Nor is one taken from there in another host's name.
  await ensureFastPath(host.kernel, { ...settings, mode: "plain" });
  await changeFastPathEntries(
    noFastPathEntries,
    { ...noFastPathEntries, addresses: new Set(["10.99.0.2"]) },
    host.path,
  );
  await inner.run("ip", "addr", "add", "10.99.0.2/32", "dev", "i1");
  const asOther = `import socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("10.99.0.2", 0)); s.sendto(b"x", ("10.99.0.1", 6784))`;
  for (const from of [inner, outer]) expect((await from.run("python3", "-c", asOther)).status).toBe(0);
  await sleep(100);
  const { received } = (await countFastPath(host.path)) ?? {};
  expect([received?.get("10.99.0.2")?.packets, await droppedFor("stranger", host.path)]).toEqual([1, 1]);
});

test("another program's port is left to it, without a guard that would drop its datagrams", async () => {
  await using host = await ground("h");
  const program =
    "import socket,time; s=socket.socket(socket.AF_INET,socket.SOCK_DGRAM); s.bind(('',6784)); print('up',flush=True); time.sleep(60)";
  const taker = spawn("nsenter", [`--net=${host.path}`, "--", "python3", "-c", program], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  try {
    await once(taker.stdout, "data");
    const taken = { unusable: "another program on this host is using UDP port 6784" };
    expect(await guardFastPath(host.kernel, settings)).toEqual(taken);
    expect(await ensureFastPath(host.kernel, settings)).toEqual(taken);
    expect((await host.run("nft", "list", "ruleset")).stdout).not.toContain("fast_path");
  } finally {
    taker.kill();
  }
});

test("an interface of another program is left alone, and there is no fast path", async () => {
  await using host = await ground("h");
  await host.run("ip", "link", "add", "weave-vxlan", "type", "veth", "peer", "name", "theirs");
  expect(await ensureFastPath(host.kernel, settings)).toMatchObject({
    unusable: expect.stringContaining("is not a VXLAN device"),
  });
  await removeFastPath(host.kernel);
  expect((await getLink("weave-vxlan", host.path))?.kind).toBe("veth");
});

test("without a steering there is no device, the guard stays, and the answer says why", async () => {
  await using host = await ground("h");
  const expectNone = async (unusable: string) => {
    expect(await ensureFastPathDevices(host.kernel, settings)).toEqual({ unusable });
    expect(await getLink("weave-vxlan", host.path)).toBeUndefined();
    expect(await countFastPath(host.path)).toBeDefined();
  };
  expect(await guardFastPath(host.kernel, settings)).toBeUndefined();
  await host.run("ip", "link", "del", "weave-tap");
  await expectNone("interface weave-tap is missing; restart the router");
});
