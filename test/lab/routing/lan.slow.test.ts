/** One host's LAN port: refusals, the rights of its devices, restarts, and removal. */
import { beforeAll, expect, test } from "vitest";
import { container, decisionsOf, visitor } from "../support/decisions.ts";
import { meshLab, trustedUnderlay, until } from "../support/mesh-lab.ts";
import { arrivals, type Device, flows, lanLab } from "../support/topologies/lan-lab.ts";
import { macOf } from "../support/traffic/tap-capture.ts";

// The kernel carries frames between the hosts by VXLAN.
const lab = meshLab({ hosts: 3, words: [trustedUnderlay] });
const lans = lanLab(lab);
let near: Device;
let far: Device;

const ip = (host: string, words: string) => lab.ok(host, "ip", ...words.split(" "));
const hex = (mac: string) => mac.replaceAll(":", "");
const hexOfIpv4 = (address: string) => Buffer.from(address.split(".").map(Number)).toString("hex");
const reaches = (from: Device, address: string, ...flags: string[]) =>
  until(() => from.pings(address, ...flags), { what: `an answer from ${address}` });

beforeAll(async () => {
  await lans.plug("h1", "a");
  await lans.plug("h2", "b");
  near = await lans.device("a", "192.168.5.1");
  far = await lans.device("b", "192.168.5.2");
});

test("an interface that the host uses is refused", async () => {
  const refusal = (port: string) =>
    lab
      .client("h1")
      .call("PUT /v1/lan-ports/{port}", { port })
      .then(String, (error: Error) => error.message);
  expect(await refusal("weave-tap")).toContain("belongs to weave");
  expect(await refusal("lo")).toContain("it is not an Ethernet interface");
  await ip("h1", "link set lan0 up");
  await ip("h1", "link add other type bridge");
  for (const [change, undo, reason] of [
    ["address add 192.0.2.1/24 dev lan0", "address del 192.0.2.1/24 dev lan0", "has the address 192.0.2.1/24"],
    ["route add default dev lan0 table 7", "route flush table 7", "it is used by the route default"],
    ["link add upper link lan0 type macvlan", "link del upper", "is the parent of interface upper"],
    ["link set lan0 master other", "link del other", "is a port of other"],
  ] as const) {
    await ip("h1", change);
    expect(await refusal("lan0")).toContain(reason);
    await ip("h1", undo);
  }
  await ip("h1", "link set lan0 down alias mine");
  expect(await lab.exec("h1", "weave", "lan", "add", "eth0")).toMatchObject({ status: 5 });
  expect(await lab.exec("h1", "weave", "lan", "add", "eth9")).toMatchObject({ status: 4 });
  expect(await lans.ports("h1")).toEqual([]);
});

test("full-size packets and TCP pass between LANs whose hosts have a fast path", async () => {
  const printed = await Promise.all(["h1", "h2"].map((host) => lab.ok(host, "weave", "lan", "add", "lan0")));
  for (const text of printed) expect(text).toMatch(/lan0 +weave +local +(forwarding|listening)/);
  await reaches(near, far.address);
  await until(async () => (await lab.ok("h1", "nft", "list", "table", "netdev", "weave_fast_path")).includes(far.mac), {
    what: "the far device in the fast path's map",
  });
  // Calico adds to the mark of bridged packets, and wg-quick overwrites it.
  const marking = "chain marking { type filter hook forward priority 0; meta mark set 0x10000; }";
  await lab.ok("h1", "nft", `table bridge other { ${marking}; }`);
  await reaches(near, far.address, "-Mdo", "-s1472");
  const server = far.start("iperf3", "--server", "--one-off", "--forceflush");
  await server.printed("listening");
  expect(await near.run("iperf3", "--client", far.address, "--bytes", "5M")).toMatchObject({ status: 0 });
});

test("devices find and reach each other by IPv6", async () => {
  for (const [index, device] of [near, far].entries()) {
    await device.run("sysctl", "-w", "net.ipv6.conf.eth0.disable_ipv6=0");
    await device.run("ip", "address", "add", `2001:db8::${index + 1}/64`, "dev", "eth0", "nodad");
  }
  await reaches(near, "2001:db8::2", "-Mdo", "-s1452");
});

test("containers and hosts with an address of the LAN talk with its devices, which learn their MTU", async () => {
  const netnsOf = (container: string) => lab.containers().find(({ name }) => name === container)?.netns ?? "";
  await Promise.all([
    lab.ok("h2", "weave", "attach", "--interface", "lan", "192.168.5.8/24", netnsOf("h2c1")),
    lab.ok("h3", "weave", "attach", "--interface", "lan", "192.168.5.9/24", netnsOf("h3c1")),
    lab.ok("h3", "weave", "expose", "192.168.5.10/24"),
  ]);
  for (const last of [8, 9, 10]) await Promise.all([near, far].map((device) => reaches(device, `192.168.5.${last}`)));
  // No record lists the devices, so weave must not claim that they are cut off.
  const decided = decisionsOf(lab, "h1");
  expect(await decided(container("192.168.5.9"), near.address)).toMatch(/^lan_port/);
  expect(await decided(visitor(near.address, "h3"), "192.168.5.9")).toMatch(/^lan_port/);
  const large = async () => (await near.run("ping", "-c1", "-W1", "-Mdo", "-s1472", "192.168.5.9")).status;
  const learned = async () => (await near.run("ip", "route", "get", "192.168.5.9")).stdout.includes("mtu 1376");
  await until(async () => (await large()) !== 0 && learned(), { what: "an ICMP error" });
  await reaches(near, "192.168.5.9", "-s1472");
});

test("a device cannot send as a container, with a VLAN tag, or to the spanning tree of another LAN", async () => {
  const address = lab.address("h2c1");
  const mac = (await lab.ok("h2c1", "ip", "-br", "link", "show", "ethwe")).match(/(\w\w:){5}\w\w/)?.[0] ?? "";
  const seen = await far.frames("record", "0003");
  // An ARP request of the container reaches the LAN, unless it is for an address of the mesh.
  const asked = await near.frames("record", "0806");
  await lab.ok("h2c1", "ip", "route", "add", "192.0.2.1", "dev", "ethwe");
  await lab.ok("h2c1", "bash", "-c", "echo >/dev/udp/192.0.2.1/9");
  await asked.printed(hex(mac));

  const from = (source: string, rest: string, to = "ffffffffffff") => `${to}${hex(source)}${rest}`.padEnd(120, "0");
  const arp = (sender: string) => `08060001080006040001${hex(near.mac)}${hexOfIpv4(sender)}000000000000c0a805fe`;
  const forbidden = [
    from(mac, "88b7"),
    from(near.mac, arp(address)),
    from(near.mac, arp("10.39.255.251")),
    from(near.mac, arp("169.254.67.83")),
    from(near.mac, "8100000088b7"),
    from(near.mac, "0026424203", "0180c2000000"),
  ].map((frame) => `${frame}deadbeef`);
  const allowed = `${from(near.mac, arp("192.168.5.77"))}c0ffee00`;
  await near.frames("send", ...forbidden, allowed);
  await seen.printed("c0ffee00");
  expect(seen.stdout().match(/.*deadbeef/g)).toBeNull();
  await Promise.all([seen.stop(), asked.stop()]);
});

test("a device cannot send from the MAC of a bridge or of a container that never sent to the LAN", async () => {
  const [allowed, free] = ["02:00:00:00:51:01", "02:00:00:00:51:02"];
  const netns = lab.containers().find(({ name }) => name === "h3c1")?.netns ?? "";
  // Outside the range, the container's MAC does not follow from its address.
  await lab.ok("h3", "weave", "attach", "--interface", "quiet", "--allow-address", allowed, "192.168.6.9/24", netns);
  const bridges = await Promise.all(["h1", "h2", "h3"].map((host) => macOf(lab, host, "weave")));
  const macs = [...bridges, await macOf(lab, "h3c1", "quiet"), allowed];
  await lab.settled();
  expect(await lab.ok("h1", "nft", "list set netdev weave_lan_lan0 mesh_macs")).toContain(allowed);
  const seen = await far.frames("record", "88b7");
  // Earlier tests have sent to the LAN.
  await lab.ok("h1", "nft", "flush set netdev weave_lan_lan0 containers");
  const from = (mac: string, end: string) => `ffffffffffff${hex(mac)}88b7`.padEnd(120, "0") + end;
  await near.frames("send", ...macs.map((mac) => from(mac, "deadbeef")), from(free, "c0ffee00"));
  await seen.printed("c0ffee00");
  expect(seen.stdout().match(/.*deadbeef/g)).toBeNull();
  await seen.stop();
});

test("a device does not reach the host through the port", async () => {
  const own = (await ip("h1", "-4 -br address show eth0")).match(/([\d.]+)\//)?.[1] ?? "";
  const mac = (await ip("h1", "-br link show lan0")).match(/(\w\w:){5}\w\w/)?.[0] ?? "";
  const received = async () => (await lab.ok("h1", "nstat", "-asz", "IcmpInEchos")).match(/IcmpInEchos +(\d+)/)?.[1];
  const before = await received();
  for (const address of [own, "169.254.67.83"]) {
    await near.run("ip", "route", "add", address, "dev", "eth0");
    await near.run("ip", "neighbour", "add", address, "lladdr", mac, "dev", "eth0");
    expect(await near.pings(address)).toBe(false);
  }
  expect(await received()).toBe(before);
});

test("a restart of the router loses no frame", async () => {
  const watch = await far.frames("watch");
  const stream = await near.frames("stream", far.mac, "restart", "1500");
  await flows(watch, "restart");
  await lab.lab("kill", "h1");
  await lab.lab("start", "h1");
  expect(await lans.ports("h1")).toMatchObject([{ state: "forwarding" }]);
  await flows(watch, "restart");
  await Promise.all([stream.stop(), watch.stop()]);
  const numbers = arrivals(watch, "restart").map(({ number }) => number);
  expect(Math.max(...numbers) - Math.min(...numbers) + 1).toBe(numbers.length);
  expect(await near.pings(far.address, "-Mdo", "-s1472", "-W10")).toBe(true);
});

test("the port recovers from an unplugged cable and from flushed rules", async () => {
  await lans.inSwitches(["link set dev h1-lan0 down"]);
  await lans.reaches("h1", "no-link");
  await lans.inSwitches(["link set dev h1-lan0 up"]);
  await reaches(near, far.address);
  await lab.ok("h1", "nft", "delete", "table", "netdev", "weave_lan_lan0");
  const open = () => lab.exec("h1", "nft", "list", "set", "netdev", "weave_lan_lan0", "open");
  await until(async () => (await open()).stdout.includes('"lan0"'), { what: "the rules, and an open port" });
  await reaches(near, far.address);
});

test("LANs on a separate network reach each other, and not the LANs of another network", async () => {
  await lab.client("h1").call("POST /v1/networks", { name: "plant" });
  await lab.settled();
  const bridge = async (host: string, lan: string) => {
    await lans.plug(host, lan, "plant0");
    await lab.ok(host, "weave", "lan", "add", "plant0", "--network", "plant");
  };
  const [first, second] = [await lans.device("c", "192.168.5.3"), await lans.device("d", "192.168.5.4")];
  await Promise.all([bridge("h1", "c"), bridge("h2", "d")]);
  await reaches(first, second.address, "-Mdo", "-s1472");
  expect(await Promise.all([near, far].map(({ address }) => first.pings(address)))).toEqual([false, false]);
  expect((await lab.exec("h1", "weave", "network", "rm", "plant")).stderr).toContain("LAN port plant0");
  await lab.ok("h1", "weave", "lan", "rm", "plant0");
  expect(await ip("h1", "link show")).not.toContain("weavenet");
});

test("of two ports of one host on one LAN only one forwards", async () => {
  await lans.plug("h1", "a", "lan1");
  await lab.client("h1").call("PUT /v1/lan-ports/{port}", { port: "lan1" });
  await until(async () => (await lans.ports("h1"))[1]?.state === "standby", { what: "the second port to stand by" });
  await lab.ok("h1", "weave", "lan", "rm", "lan0");
  await lans.reaches("h1", "forwarding");
  await reaches(near, far.address);
});

test("unbridge and reset restore the port", async () => {
  await lab.ok("h2", "weave", "reset", "--force");
  for (const host of ["h1", "h2"]) {
    const link = await ip(host, "-d link show lan0");
    expect(link).toMatch(/state DOWN.*promiscuity 0/s);
    expect(link).not.toMatch(/master|weave/);
    expect(await lab.ok(host, "sysctl", "-n", "net.ipv6.conf.lan0.disable_ipv6")).toBe("0\n");
    expect(await lab.ok(host, "nft", "list", "tables")).not.toContain("weave_lan_lan0");
  }
  expect(await ip("h1", "link show lan0")).toContain("alias mine");
});
