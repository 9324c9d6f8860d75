/** Attaching, detaching and anti-spoofing with real namespaces and packets; needs root. */

import { describe, expect, test } from "vitest";
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { ensureBridge, overlayBridge } from "../devices/bridge.ts";
import { Reconciler } from "../kernel/reconciler.ts";
import { getLink } from "../netlink/link.ts";
import { AntiSpoofing } from "../spoofing/spoof.ts";
import { attachOn, requestFor } from "../testing/attached-on.ts";
import { droppedFor } from "../testing/dropped.ts";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { detachContainers, reconcileAttachments } from "./attach.ts";
import { hostInterfaceName, listPorts } from "./attachment.ts";

const bridgeMac = "02:00:00:00:00:01";

async function hostWithBridge(): Promise<ScratchNamespace> {
  const host = await scratchNamespace("h");
  try {
    await ensureBridge(host.kernel, { name: overlayBridge, mac: bridgeMac, mtu: 1400, gsoMaxSize: 62_400 });
    await host.spoofing.restorePorts(new Map());
    await host.kernel.gate.open();
    return host;
  } catch (error) {
    await host[Symbol.asyncDispose]();
    throw error;
  }
}

const spoofedAt = (netns: string) => droppedFor("spoofed", netns);
const ping = (from: ScratchNamespace, ...args: string[]) => from.run("ping", "-c1", "-W0.3", ...args);

test("two attached containers reach each other by IPv4, IPv6 and link-local address at once", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  await attachOn(host, requestFor(a, 1));
  const attached = await attachOn(host, requestFor(b, 2));
  // On a busy machine an answer takes its time.
  expect((await ping(a, "-W5", "10.32.0.2")).status).toBe(0);
  expect((await ping(a, "-W5", "-6", "fd00:77::a20:2")).status).toBe(0);
  expect((await ping(a, "-W5", "-6", `${linkLocalOfMac(attached.mac)}%ethwe`)).status).toBe(0);
  expect((await a.run("ip", "route", "show", "224.0.0.0/4")).stdout).toContain("dev ethwe");
  expect((await getLink("ethwe", a.path))?.gsoMaxSize).toBe(62_400);
  expect(await spoofedAt(host.path)).toBe(0);
});

test("attaching again changes nothing; with other addresses it adds and removes just these", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const first = await attachOn(host, requestFor(a, 1));
  const before = await getLink("ethwe", a.path);
  const again = await attachOn(host, requestFor(a, 1));
  expect(again).toEqual(first);
  expect((await getLink("ethwe", a.path))?.index).toBe(before?.index);
  const two = [parseAddressWithPrefix("10.32.0.1/12") as Cidr, parseAddressWithPrefix("10.33.0.9/24") as Cidr];
  await attachOn(host, requestFor(a, 1, { addresses: two }));
  expect((await a.run("ip", "-4", "-br", "addr", "show", "ethwe")).stdout).toMatch(
    /10\.32\.0\.1\/12.*10\.33\.0\.9\/24/,
  );
  await attachOn(host, requestFor(a, 1, { addresses: two.slice(1), ipv6: [] }));
  const addresses = (await a.run("ip", "-br", "addr", "show", "ethwe")).stdout;
  expect(addresses).toContain("10.33.0.9/24");
  expect(addresses).not.toContain("10.32.0.1");
  expect(addresses).not.toContain("fd00:77");
});

test("who asks again and is gone, his path to the namespace with him, takes nothing away", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await attachOn(host, requestFor(a, 1));
  const gone = attachOn(host, requestFor(a, 1, { netns: "/proc/0/fd/3" }));
  await expect(gone).rejects.toMatchObject({ code: "HOST_NAMESPACE_INVALID" });
  expect(await getLink("ethwe", a.path)).toBeDefined();
});

test("the MTU follows the request, also below what IPv6 needs and back", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const attached = await attachOn(host, requestFor(a, 1));
  expect((await attachOn(host, requestFor(a, 1, { mtu: 1000 }))).ipv6).toEqual([]);
  expect((await getLink("ethwe", a.path))?.mtu).toBe(1000);
  expect(await attachOn(host, requestFor(a, 1))).toEqual(attached);
  expect((await getLink(attached.hostInterface, host.path))?.mtu).toBe(1400);
  expect((await a.run("ip", "-6", "addr", "show", "ethwe")).stdout).toContain("fd00:77::a20:1/96");
});

test("a router that comes back finds what is attached, and removes what an interrupted attach left", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  const attached = await attachOn(host, requestFor(a, 1));
  const half = hostInterfaceName(b.name, "ethwe");
  await host.run("ip", "link", "add", half, "type", "veth", "peer", "name", "ethwe", "netns", b.path);
  await host.run("nft", "flush", "ruleset");
  const gone = { ...attached, hostInterface: hostInterfaceName("gone", "ethwe") };
  // Another path to the namespace has another reconciler, as a new router would.
  const ofNewRouter = new AntiSpoofing(Reconciler.real(`/.${host.path}`));
  expect(await reconcileAttachments(ofNewRouter, [attached, gone])).toEqual([gone]);
  expect(await getLink(half, host.path)).toBeUndefined();
  expect((await host.run("nft", "list", "set", "bridge", "weave", "spoofing.macs")).stdout).toContain(attached.mac);
  // And an attach of the half-made one works, without a router in between too.
  await host.run("ip", "link", "add", half, "type", "veth", "peer", "name", "ethwe", "netns", b.path);
  await attachOn(host, requestFor(b, 2));
  await host.kernel.gate.open();
  expect((await ping(a, "10.32.0.2")).status).toBe(0);
});

test("detaching removes the pair, and may be repeated, also after the container's end", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const who = { containerId: a.name, interface: "ethwe" };
  // Twice, because the second time the table's contents come from the cache.
  for (let time = 0; time < 2; time++) {
    const attached = await attachOn(host, requestFor(a, 1));
    expect(await detachContainers(host.spoofing, [who])).toBe(1);
    expect(await getLink("ethwe", a.path)).toBeUndefined();
    // The count of its broadcasts ages by itself.
    const { stdout } = await host.run("nft", "list", "table", "bridge", "weave");
    expect(stdout.replace(/set spoofing\.storms \{.*?\n\t\}/s, "")).not.toContain(attached.hostInterface);
  }
  expect(await detachContainers(host.spoofing, [who])).toBe(0);
  await attachOn(host, requestFor(a, 1));
  await a[Symbol.asyncDispose]();
  await detachContainers(host.spoofing, [who]);
  expect(await listPorts(host.path)).toEqual([]);
});

test("a second container of a network namespace is refused with the name of the first, which stays attached", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const attached = await attachOn(host, { ...requestFor(a, 1), containerId: "first" });
  await expect(attachOn(host, { ...requestFor(a, 2), containerId: "second" })).rejects.toMatchObject({
    code: "HOST_INTERFACE_TAKEN",
    message: expect.stringContaining("second shares its network namespace with first"),
  });
  expect(await listPorts(host.path)).toMatchObject([{ name: attached.hostInterface }]);
});

test("an interface that weave did not make is left alone", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await a.run("ip", "link", "add", "ethwe", "type", "bridge");
  await expect(attachOn(host, requestFor(a, 1))).rejects.toMatchObject({ code: "HOST_INTERFACE_TAKEN" });
  expect((await getLink("ethwe", a.path))?.kind).toBe("bridge");
  expect((await host.run("nft", "list", "table", "bridge", "weave")).stdout).not.toMatch(/"vethwepl[^*]/);
});

describe("a container that lies about itself", () => {
  test("sends with no other IPv4 address, MAC or IPv6 address, and announces none", async () => {
    await using host = await hostWithBridge();
    await using a = await scratchNamespace("a");
    await using b = await scratchNamespace("b");
    const attached = await attachOn(host, requestFor(a, 1));
    await attachOn(host, requestFor(b, 2));
    expect((await ping(a, "10.32.0.2")).status).toBe(0);
    await a.run("ip", "addr", "add", "10.32.0.7/12", "dev", "ethwe");
    await a.run("ip", "-6", "addr", "add", "fd00:77::7/96", "dev", "ethwe", "nodad");
    expect((await ping(a, "-I", "10.32.0.7", "10.32.0.2")).status).not.toBe(0);
    expect((await ping(a, "-I", "fd00:77::7", "fd00:77::a20:2")).status).not.toBe(0);
    const afterAddresses = await spoofedAt(host.path);
    expect(afterAddresses).toBeGreaterThan(1);
    // It answers a question for an address that is not its own: the advertisement is dropped, so b learns nothing.
    await ping(b, "fd00:77::7");
    expect((await b.run("ip", "-6", "neigh", "show", "fd00:77::7")).stdout).not.toContain(attached.mac);
    await ping(b, "10.32.0.7");
    expect((await b.run("ip", "neigh", "show", "10.32.0.7")).stdout).not.toContain(attached.mac);
    await a.run("ip", "link", "set", "ethwe", "address", "02:00:00:00:00:99");
    expect((await ping(a, "10.32.0.2")).status).not.toBe(0);
    expect(await spoofedAt(host.path)).toBeGreaterThan(afterAddresses);
    await a.run("ip", "link", "set", "ethwe", "address", attached.mac);
    expect((await ping(a, "10.32.0.2")).status).toBe(0);
  });
});

test("a container that broadcasts without end is limited to its share, and other containers are not", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  await using b = await scratchNamespace("b");
  const { mac } = await attachOn(host, requestFor(a, 1));
  await attachOn(host, requestFor(b, 2));
  // An unsolicited answer from the container's own address, which anti-spoofing lets pass.
  const arp = `ffffffffffff${mac}08060001080006040002${mac}0a200001ffffffffffff0a200001`.replaceAll(":", "");
  // The limit is a rate, which a sender that waits for a busy processor does not reach. So it gets real-time priority.
  const storm = `import contextlib, os, socket
with contextlib.suppress(PermissionError): os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
s=socket.socket(socket.AF_PACKET,socket.SOCK_RAW);s.bind(("ethwe",0))
for _ in range(60000): s.send(bytes.fromhex("${arp}"))`;
  expect((await a.run("python3", "-c", storm)).status).toBe(0);
  expect(await spoofedAt(host.path)).toBe(0);
  expect(await droppedFor("storm", host.path)).toBeGreaterThan(100);
  expect((await ping(b, "10.32.0.1")).status).toBe(0);
  await attachOn(host, requestFor(b, 2));
});

test("a container's own broadcasts do not come back to it, nor frames for unknown hosts; what goes to itself does", async () => {
  await using host = await hostWithBridge();
  await using a = await scratchNamespace("a");
  const { mac } = await attachOn(host, requestFor(a, 1));
  const unknown = "020000000099";
  const comingBack = async (destination: string) => {
    const { stdout } = await a.run("python3", "-c", ownFramesProgram, destination);
    return Number(stdout);
  };
  expect(await comingBack("ffffffffffff")).toBe(0);
  expect(await comingBack("333300000001")).toBe(0);
  expect(await comingBack(unknown)).toBe(0);
  expect(await comingBack(mac.replaceAll(":", ""))).toBe(10);
});

/** Sends 10 frames (ARP requests, which carry no checksum) to a MAC, and prints how many came back. */
const ownFramesProgram = `
import socket, sys
raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0806))
raw.bind(("ethwe", 0))
raw.settimeout(0.3)
mac = raw.getsockname()[4]
request = bytes.fromhex("0001080006040001") + mac + bytes([10, 32, 0, 1]) + bytes(6) + bytes([10, 32, 0, 99]) + bytes(18)
for _ in range(10):
    raw.send(bytes.fromhex(sys.argv[1]) + mac + b"\\x08\\x06" + request)
back = 0
try:
    while True:
        frame, where = raw.recvfrom(2048)
        back += where[2] != 4 and frame[6:12] == mac
except TimeoutError:
    print(back)
`;

test("an interface is not found in the container of another host that has the same indexes", async () => {
  await using host = await hostWithBridge();
  await using otherHost = await hostWithBridge();
  await using own = await scratchNamespace("own");
  await using other = await scratchNamespace("other");
  const { hostInterface } = await attachOn(host, requestFor(own, 1));
  await attachOn(otherHost, requestFor(other, 1));
  const indexesIn = ({ path }: ScratchNamespace) => getLink("ethwe", path).then((one) => [one?.index, one?.parent]);
  expect(await indexesIn(other)).toEqual(await indexesIn(own));
  const program = `
    const { interfacesIn } = await import(${JSON.stringify(new URL("attached-interface.ts", import.meta.url))});
    for (const netns of process.argv.slice(1))
      console.log((await interfacesIn(netns, [{ hostInterface: "${hostInterface}" }])).length);
    process.exit();`;
  const { stdout } = await host.run(process.execPath, "--input-type=module", "-e", program, own.path, other.path);
  expect(stdout).toBe("1\n0\n");
});
