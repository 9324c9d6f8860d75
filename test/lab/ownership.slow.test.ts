/**
 * An address belongs to one host (decision 0065): frames for it go to its owner alone, and the exceptions work. h3 is hostile where
 * one is needed. entrances.test.ts has the forged frames.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import type { AttachRequest } from "../../api/containers.ts";
import { parseIpv4 } from "../../base/address.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { cniGround, network } from "./cni-ground.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { capture, captured, macOf } from "./tap-capture.ts";

const lab = meshLab({ hosts: 3, ipv6: true });
const { call, newPod } = cniGround(lab);

async function attach(host: string, request: Omit<AttachRequest, "container"> = {}) {
  const namespace = await newPod();
  const view = await lab.client(host).call("POST /v1/containers", { container: namespace.path, ...request });
  return {
    ...namespace,
    view,
    address: view.addresses[0]?.split("/")[0] ?? "",
    pings: async (...words: string[]) => (await namespace.run("ping", "-c1", "-W1", ...words)).status === 0,
    detach: () => lab.client(host).call("DELETE /v1/containers/{container}", { container: view.id }),
  };
}

/** The MAC to which h1c1 sends the frames for an address. */
async function neighbour(address: string): Promise<string | undefined> {
  const [entry] = JSON.parse(await lab.ok("h1c1", "ip", "-j", "neigh", "show", "to", address));
  return entry?.lladdr;
}

const pings = async (address: string) => (await lab.exec("h1c1", "ping", "-c1", "-W1", address)).status === 0;
const reaches = (address: string) => until(() => pings(address), { what: `h1c1 to reach ${address}` });

test("a container that starts and makes its first connection sends nothing to a third host", async () => {
  const third = await capture(
    lab,
    "h3",
    `not ether host ${await macOf(lab, "h3c1")} and not igmp and not ip6 protochain 0`,
  );
  const container = await attach("h1");
  const digits = (parseIpv4(container.address) ?? 0).toString(16).padStart(8, "0");
  expect(container.view.mac?.replaceAll(":", "").slice(4)).toBe(digits);
  for (const address of [lab.address("h2c1"), lab.ipv6("h2c1"), lab.address("h1c1")])
    await until(() => container.pings(address), { what: `an answer from ${address}` });
  await container.pings(linkLocalAddress);
  // A broadcast does arrive, and after all frames before it.
  await container.pings("-b", "-W0.1", "10.47.255.255");
  await third.printed("10.47.255.255");
  expect(captured(third).filter((line) => line.includes(container.view.mac ?? ""))).toHaveLength(1);
});

test("a host that sends from a container's chosen MAC gets none of its traffic", async () => {
  const mac = "02:00:5e:10:00:01";
  const namespace = await newPod();
  const config = network({ runtimeConfig: { mac } });
  const { output } = await call({ command: "ADD", container: "chosen", netns: namespace.path, config });
  const address = output?.ips?.[0]?.address.split("/")[0] ?? "";
  await lab.ok("h2c1", "ping", "-c1", "-W10", address);
  const drawn = await capture(lab, "h3", `dst host ${address}`);
  const claim = `
import socket, time
port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); port.bind(("weave-tap", 0))
print("ready", flush=True)
while True: port.send(bytes.fromhex("ffffffffffff${mac.replaceAll(":", "")}9000") + bytes(46)); time.sleep(0.005)`;
  const claiming = lab.start("h3", "python3", "-c", claim);
  onTestFinished(() => claiming.stop());
  await claiming.printed("ready");
  expect(await lab.ok("h2c1", "ping", "-c10", "-i0.1", "-W5", address)).toContain("10 received");
  expect(captured(drawn)).toEqual([]);

  const taken = network({ runtimeConfig: { mac: await macOf(lab, "h1c1") } });
  const refused = await call({
    command: "ADD",
    container: "taken",
    netns: namespace.path,
    interface: "eth1",
    config: taken,
  });
  expect(refused.output?.msg).toContain(`belongs to the address ${lab.address("h1c1")}`);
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
  const fixed = { addresses: ["10.40.0.7/12"] };
  const first = await attach("h2", fixed);
  await reaches(first.address);
  await first.detach();
  const second = await attach("h3", fixed);
  expect(second.view.mac).toBe(first.view.mac);
  await reaches(second.address);
  await second.detach();

  const third = await attach("h2", { addresses: ["net:default", ...fixed.addresses] });
  await until(async () => (await neighbour(second.address)) === third.view.mac, { what: "the announcement" });
  await reaches(second.address);
});

test("a floating address is reserved, follows the container that takes it, and is released after the last one", async () => {
  const address = "10.32.9.1";
  const allowed = { allowedAddresses: [address] };
  const [master, backup] = await Promise.all([attach("h2", allowed), attach("h3", allowed)]);
  await expect(attach("h1", { addresses: [`${address}/12`] })).rejects.toThrow("weave:floating");
  await expect(attach("h2", { allowedAddresses: [lab.address("h1c1")] })).rejects.toThrow("is held by");
  const take = async (container: typeof master) => {
    await container.run("ip", "address", "add", `${address}/12`, "dev", "ethwe");
    // The kernel announces its addresses when its MAC is set.
    await container.run("ip", "link", "set", "dev", "ethwe", "address", container.view.mac ?? "");
    await reaches(address);
    expect(await neighbour(address)).toBe(container.view.mac);
  };
  await take(master);
  await master.detach();
  // An entry that is younger than a second is not replaced.
  await sleep(1_100);
  await take(backup);

  await backup.detach();
  const isFree = async () =>
    (await attach("h1", { addresses: [`${address}/12`] }).catch(() => undefined)) !== undefined;
  await until(isFree, { what: "the address to be free", everyMs: 1_000 });
});

test("a container routes between subnets of the range after an admin has allowed it", async () => {
  const [left, right] = ["10.41.0.0/24", "10.42.0.0/16"];
  const router = await attach("h2", { addresses: [`net:${left}`, `net:${right}`], allowedAddresses: [left, right] });
  expect(router.view.warnings.join()).toContain("weave route approve");
  // After a redirect, client and server would talk without the router.
  const noRedirects = ["all", "ethwe"].map((name) => `net.ipv4.conf.${name}.send_redirects=0`);
  await router.run("sysctl", "-w", "net.ipv4.ip_forward=1", ...noRedirects);
  const [client, server] = [
    await attach("h1", { addresses: [`net:${left}`] }),
    await attach("h3", { addresses: [`net:${right}`] }),
  ];
  const [toLeft = "", toRight = ""] = router.view.addresses.map((one) => one.split("/")[0]);
  await client.run("ip", "route", "add", right, "via", toLeft);
  await server.run("ip", "route", "add", left, "via", toRight);
  const approve = (subnet: string) =>
    lab.client("h1").call("PUT /v1/routes/approvals", { network: subnet, host: "h2" });

  await approve(right);
  const isReported = async () => {
    expect(await client.pings(server.address)).toBe(false);
    return (await lab.client("h3").call("GET /v1/status")).router.warnings
      .join()
      .includes(`sends from ${client.address}`);
  };
  await until(isReported, { what: "h3 to report the packets that it drops" });
  await approve(left);
  await until(() => client.pings(server.address), { what: "the server's answer" });
  expect(await lab.ok("h3", "weave", "route", "ls")).toMatch(/10\.41\.0\.0\/24 +h2 +active/);
  await lab.ok("h1", "weave", "route", "revoke", left, "h2");
  await until(async () => !(await client.pings(server.address)), { what: "the revocation to take effect" });
});

test("a new contact is answered after the direct path was cut silently", async () => {
  await reaches(lab.address("h2c1"));
  for (const container of ["h1c1", "h2c1"]) await lab.ok(container, "ip", "neigh", "flush", "all");
  await lab.lab("cut", "h1", "h2");
  // The kernel gives the packet up after three seconds without an answer to ARP.
  const answer = await lab.ok("h1c1", "ping", "-c1", "-W10", lab.address("h2c1"));
  console.log(`the first answer after the cut: ${/time=(.*)/.exec(answer)?.[1]}`);
});
