/**
 * `weave publish` on a cloud server with two interfaces in one subnet. The cloud drops a packet that leaves by one
 * interface with the address of the other. h1 is the server, and h2 has a container too. Each test builds on the ones before it.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { netnsOf } from "../support/datapath/fast-path-lab.ts";

const lab = containerLab({ hosts: 2, containers: 0, ipv6: true });
const { sh, says, directory } = lab;
const families = [
  { ip: "ip", gateway: "203.0.113.1", own: ["203.0.113.10", "203.0.113.11"], length: 24, client: "198.51.100.7" },
  {
    ip: "ip -6",
    gateway: "2001:db8:5::1",
    own: ["2001:db8:5::10", "2001:db8:5::11"],
    length: 64,
    client: "2001:db8:7::7",
  },
] as const;
const [ipv4, ipv6] = families;
const ports = { here: 8001, there: 8002 };
let cloud: ScratchNamespace;

/** Answers TCP and UDP at port 80 with the client's address. */
const server = `const text = (address) => address.replace("::ffff:", ""), udp = require("node:dgram").createSocket("udp6");
  udp.on("message", (_, { address, port }) => udp.send(text(address), port, address)).bind(80);
  require("node:net").createServer((socket) => socket.on("error", () => {}).end(text(socket.remoteAddress))).listen(80);`;
/** Prints the answer of each `PROTOCOL,CLIENT,SERVER,PORT,BYTES`, or the error. UDP forbids fragments. */
const client = `import socket, sys
for call in sys.argv[1:]:
  protocol, source, target, port, size = call.split(",")
  own = socket.socket(socket.AF_INET6 if ":" in target else socket.AF_INET, socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM)
  own.settimeout(1)
  try:
    own.bind((source, 0)); own.connect((target, int(port)))
    if protocol == "udp": own.send(bytes(int(size)))
    print(own.recv(99).decode())
  except OSError as error: print(call, error)`;

async function inCloud(script: string): Promise<string> {
  const { status, stdout, stderr } = await cloud.run("sh", "-ec", script);
  if (status !== 0) throw new Error(`${script}: ${stderr}`);
  return stdout.trim();
}
const call = (...calls: string[]) => inCloud(`python3 ${directory}/client.py ${calls.join(" ")}`);

/** Tries both addresses with both IP families, protocols and containers. Returns the calls that got no right answer. */
async function failures(): Promise<readonly string[]> {
  const calls = families.flatMap(({ own, client }) =>
    own.flatMap((address) =>
      Object.values(ports).flatMap((port) => ["tcp", "udp"].map((kind) => `${kind},${client},${address},${port},1`)),
    ),
  );
  const answers = (await call(...calls)).split("\n");
  return calls.flatMap((words, at) => (answers[at] === words.split(",")[1] ? [] : `${words}: ${answers[at]}`));
}

beforeAll(async () => {
  cloud = await scratchNamespace("cloud");
  await Promise.all([lab.file("server.cjs", server), lab.file("client.py", client)]);
  await inCloud("ip link set lo up; ip link add vpc up type bridge mcast_snooping 0; nft add table bridge cloud");
  await inCloud("nft 'add chain bridge cloud sources { type filter hook prerouting priority -300; }'");
  for (const { gateway, length, client } of families)
    await inCloud(`ip address add ${gateway}/${length} dev vpc nodad 2>/dev/null; ip address add ${client} dev lo`);
  await sh("h1", "ip route flush exact default; sysctl -w net.ipv6.conf.all.forwarding=1");
  for (const at of [0, 1] as const) {
    const [device, mac, metric] = [`up${at}`, `02:00:00:00:07:0${at}`, 100 * (at + 1)];
    await inCloud(`ip link add ${device} up master vpc type veth peer name ${device} address ${mac} netns ${netnsOf(lab, "h1")}
      nft add rule bridge cloud sources iifname ${device} ip saddr != ${ipv4.own[at]} drop
      nft add rule bridge cloud sources iifname ${device} ip6 saddr != { ${ipv6.own[at]}, fe80::/10 } icmpv6 type != nd-neighbor-solicit drop
      nft add rule bridge cloud sources iifname ${device} ip6 saddr != ${ipv6.own[at]} meta l4proto { tcp, udp } drop`);
    await sh("h1", `ip link set ${device} up`);
    for (const { own, length, gateway } of families) {
      await inCloud(`ip neighbour replace ${own[at]} lladdr ${mac} dev vpc`);
      await sh(
        "h1",
        `ip address add ${own[at]}/${length} dev ${device} metric ${metric} nodad
        ip route add default via ${gateway} dev ${device} metric ${metric}`,
      );
    }
  }
  for (const [host, name] of [
    ["h1", "here"],
    ["h2", "there"],
  ] as const) {
    const pod = await lab.newPod();
    lab.start({ ...pod, host }, process.execPath, `${directory}/server.cjs`);
    await lab.attach(host, `--name=${name}`, pod);
    await lab.settled();
    for (const protocol of ["tcp", "udp"])
      await lab.client("h1").call("PUT /v1/published", { name, ports: `${ports[name]}:80/${protocol}` });
  }
});
afterAll(() => cloud[Symbol.asyncDispose]());

test("the first IPv6 target causes no failure, although the bridge had no IPv6 before", async () => {
  expect(await sh("h1", "weave logs")).not.toMatch(/the published ports/);
});

test("both addresses answer without a routing rule", async () => {
  await soon(failures).toEqual([]);
});

test("a client learns that its datagram is too large for the mesh", async () => {
  for (const { client, own } of families)
    expect(await call(`udp,${client},${own[1]},${ports.there},1440`)).toContain("Message too long");
});

test("they answer with a strict reverse-path filter", async () => {
  await sh("h1", "sysctl -w net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.up0.rp_filter=1 net.ipv4.conf.up1.rp_filter=1");
  await lab.settled();
  expect(await failures()).toEqual([]);
});

test("they answer if only a routing rule has the second uplink, and doctor finds nothing wrong with it", async () => {
  for (const { ip, own, gateway } of families)
    await sh(
      "h1",
      `${ip} route add default via ${gateway} dev up1 table 2; ${ip} rule add priority 10000 from ${own[1]} table 2
      ${ip} route del default dev up1 metric 200`,
    );
  await lab.settled();
  expect(await failures()).toEqual([]);
  expect(await says("h1", "weave doctor")).not.toMatch(/^(FAIL|WARN) +routing/m);
});

test("the host and its Docker containers reach the second address, and a forged source of its LAN is refused", async () => {
  const fromHere = `python3 ${directory}/client.py tcp,0.0.0.0,${ipv4.own[1]},${ports.there},1`;
  expect(await sh("h1", fromHere)).toBe(ipv4.own[1]);
  await using container = await scratchNamespace("pod");
  const inside = `nsenter --net=${container.path}`;
  await sh(
    "h1",
    `${inside} ip link add eth0 up type veth peer name docker0 netns $$
    ip link set docker0 up; ip address add 172.17.0.1/16 dev docker0
    ${inside} ip address add 172.17.0.2/16 dev eth0; ${inside} ip route add default via 172.17.0.1`,
  );
  await soon(() => sh("h1", `${inside} ${fromHere}`)).toBe(ipv4.own[1]);

  await lab.client("h1").call("PUT /v1/published", { name: "there", ports: "8003:80", masquerade: true });
  await sh("h1", `ip rule del priority 10000; ip route add default via ${ipv4.gateway} dev up1 metric 200`);
  await inCloud("ip address add 172.17.0.9 dev lo");
  await lab.settled();
  expect(await call(`tcp,${ipv4.gateway},${ipv4.own[1]},8003,1`)).toBe(await lab.hostAddress("h1"));
  expect(await call(`tcp,172.17.0.9,${ipv4.own[1]},8003,1`)).toContain("timed out");
});

test("they answer while the router is stopped", async () => {
  await lab.lab("kill", "h1");
  expect(await failures()).toEqual([]);
  await lab.lab("start", "h1");
  await lab.settled("h1", "h2");
});

test("a port whose replies a VPN takes is not called active", async () => {
  await sh("h1", "ip tuntap add vpn mode tun; ip link set vpn up; ip route add 128.0.0.0/1 dev vpn");
  await lab.settled();
  expect(await call(`tcp,${ipv4.client},${ipv4.own[0]},${ports.there},1`)).toContain("timed out");
  const problem = `is unreachable at ${ipv4.own[0]}, because its replies would leave through vpn`;
  expect(await sh("h1", "weave publish ls")).toContain(problem);
  expect(await says("h1", "weave doctor")).toContain(problem);
  await sh("h1", "ip link del vpn");
});

test("an interface without a gateway is named", async () => {
  expect(await sh("h1", "weave publish ls")).not.toContain("no default route");
  await sh("h1", "ip route del default dev up1");
  await lab.settled();
  expect(await call(`tcp,${ipv4.client},${ipv4.own[1]},${ports.there},1`)).toContain("timed out");
  expect(await sh("h1", "weave publish ls")).toContain(`arrive on up1 (${ipv4.own[1]}), because that interface has no`);
  await sh("h1", `ip route add default via ${ipv4.gateway} dev up1 metric 200`);
});

test("the rules and routes go with the last port", async () => {
  const present = () => sh("h1", "ip rule; ip -6 rule; ip route show table all; nft list table inet weave");
  await lab.settled();
  expect(await present()).toMatch(/lookup 6780.*table 6780.*publish_uplinks/s);
  for (const { hostPorts } of (await lab.client("h1").call("GET /v1/published")).published)
    await lab.client("h1").call("DELETE /v1/published", { ports: hostPorts });
  expect(await present()).not.toMatch(/(lookup|table) 6780|publish_uplinks|output_marks/);
});
