/** The kernel counts the flows between containers on a bridge: initiator, replies and duration. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { namePrefix } from "../../host/containers/attachment.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { type CountedFlow, countFlows, endCountingFlows, hookFlows, isReturn } from "./flow-counters.ts";
import type { Counting } from "./flow-rules.ts";
import { versions } from "./flow-sets.ts";

let host: ScratchNamespace;
let [a, b]: ScratchNamespace[] = [];

beforeAll(async () => {
  host = await scratchNamespace("host");
  await host.run("ip", "link", "add", "weave", "type", "bridge", "mcast_snooping", "0");
  await host.run("ip", "address", "add", "10.32.0.9/24", "dev", "weave");
  await host.run("ip", "link", "set", "weave", "up");
  [a, b] = await Promise.all(["a", "b"].map((name) => scratchNamespace(name)));
  for (const [at, container] of [a!, b!].entries()) {
    const port = `${namePrefix}${at + 1}`;
    await host.run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", container.path);
    await host.run("ip", "link", "set", port, "master", "weave", "up");
    await container.run("ip", "address", "add", `10.32.0.${at + 1}/24`, "dev", "eth0");
    await container.run("ip", "address", "add", `fd00::${at + 1}/64`, "dev", "eth0", "nodad");
    await container.run("ip", "link", "set", "eth0", "up");
    await container.run("ip", "route", "add", "default", "dev", "eth0");
  }
});
afterAll(async () => {
  for (const namespace of [a, b, host]) await namespace?.[Symbol.asyncDispose]();
});

async function begin(isFiltered = false): Promise<void> {
  const settings = ["ip", "ip6"].map((name) => `net.bridge.bridge-nf-call-${name}tables=${Number(isFiltered)}`);
  await host.run("sysctl", "-w", ...settings);
  await endCountingFlows(host.kernel);
  await count("all", isFiltered);
}

function count(packets: Counting["packets"], isFiltered = false): Promise<void> {
  return hookFlows(host.kernel, { switched: isFiltered ? [] : versions, range: "10.32.0.0/12", packets });
}

async function python(namespace: ScratchNamespace, program: string): Promise<void> {
  const { status, stderr } = await namespace.run("python3", "-c", `import socket\n${program}`);
  expect([status, stderr]).toEqual([0, ""]);
}

/** A TCP connection with a megabyte, from a to a port of b. */
async function connect(port: number): Promise<void> {
  await python(
    b!,
    `import os,ctypes,threading
server=socket.create_server(("10.32.0.2",${port}))
assert ctypes.CDLL(None).setns(os.open("${a!.path}",os.O_RDONLY),0)==0
client=socket.create_connection(("10.32.0.2",${port}))
accepted=server.accept()[0]
threading.Thread(target=lambda:(client.sendall(b"x"*1000000),client.close())).start()
while accepted.recv(1000): pass`,
  );
}

/** The kinds of the counters of a server's port, with their packets. */
async function countersOf(port: number): Promise<Record<string, number>> {
  const { flows } = (await countFlows(host.path))!;
  return Object.fromEntries(flows.filter((flow) => flow.port === port).map(({ kind, packets }) => [kind, packets]));
}

/** Datagrams of 72 bytes with their headers, from a port of a container to one of the other's. */
async function send(from: ScratchNamespace, port: number, to: string, toPort: number, datagrams = 1): Promise<void> {
  const family = to.includes(":") ? "AF_INET6" : "AF_INET";
  await python(
    from,
    `s=socket.socket(socket.${family},socket.SOCK_DGRAM);s.setsockopt(socket.SOL_SOCKET,socket.SO_REUSEADDR,1);s.bind(("",${port}))
for _ in range(${datagrams}): s.sendto(b"x"*44,("${to}",${toPort}))`,
  );
}

const udp = async () => {
  const text = (flow: CountedFlow) =>
    `${flow.client} ${isReturn(flow) ? "<-" : "->"} ${flow.server} ${flow.port}: ${flow.packets} of ${flow.bytes / flow.packets}`;
  const { flows } = (await countFlows(host.path))!;
  return flows
    .filter(({ protocol }) => protocol === 17)
    .map(text)
    .toSorted();
};

test.each([false, true])(
  "a flow belongs to the server's port, and who began it is the client; br_netfilter: %s",
  async (isFiltered) => {
    await begin(isFiltered);
    await host.run("conntrack", "--flush");
    await send(a!, 40_000, "10.32.0.2", 53, 2);
    await send(b!, 53, "10.32.0.1", 40_000, 3);
    // The ports do not show which end is the server: it is the one that received the first packet.
    await send(b!, 40_001, "10.32.0.1", 50_051);
    await send(a!, 50_051, "10.32.0.2", 40_001);
    await send(a!, 123, "10.32.0.2", 123);
    await send(b!, 123, "10.32.0.1", 123);
    await send(a!, 40_000, "fd00::2", 53);
    await send(a!, 40_000, "239.1.1.1", 9);
    expect(await udp()).toEqual([
      "10.32.0.1 -> 10.32.0.2 123: 1 of 72",
      "10.32.0.1 -> 10.32.0.2 53: 2 of 72",
      "10.32.0.1 <- 10.32.0.2 123: 1 of 72",
      "10.32.0.1 <- 10.32.0.2 53: 3 of 72",
      "10.32.0.2 -> 10.32.0.1 50051: 1 of 72",
      "10.32.0.2 <- 10.32.0.1 50051: 1 of 72",
      "fd00::1 -> fd00::2 53: 1 of 92",
    ]);
  },
);

test("counting rests and goes on; and when nothing counts, that is known", async () => {
  await begin();
  for (const isCounting of [true, false, false, true, true]) {
    await count(isCounting ? "all" : "tracked openings");
    await send(a!, 40_000, "10.32.0.2", 53, 10);
  }
  expect(await udp()).toEqual(["10.32.0.1 -> 10.32.0.2 53: 30 of 72"]);
  await endCountingFlows(host.kernel);
  expect(await countFlows(host.path)).toBeUndefined();
});

test.each([false, true])("between the samples only the first packets count; br_netfilter: %s", async (isFiltered) => {
  await begin(isFiltered);
  await count("openings", isFiltered);
  const port = 700 + Number(isFiltered);
  await connect(port);
  expect(await countersOf(port)).toEqual({ asked: 1, replied: 1 });
  await send(a!, 40_000, "10.32.0.2", port + 10, 5);
  expect(await countersOf(port + 10)).toEqual({ asked: isFiltered ? 1 : 5 });
  await python(a!, `socket.socket().connect_ex(("10.32.0.2",${port + 20}))`);
  expect(await countersOf(port + 20)).toEqual({ asked: 1 });
});

test("neither a port scan nor 20,000 visitors keep another client's connection from being counted", async () => {
  await begin();
  await python(
    b!,
    `import struct
raw=socket.socket(socket.AF_INET,socket.SOCK_RAW,socket.IPPROTO_RAW)
def send(source,port,flags):
  header=struct.pack("!BBHHHBBH4s4s",0x45,0,40,0,0,64,6,0,socket.inet_aton(source),socket.inet_aton("10.32.0.1"))
  raw.sendto(header+struct.pack("!HHIIBBHHH",40000,port,0,0,0x50,flags,1,0,0),("10.32.0.1",0))
socket.socket().connect_ex(("10.32.0.1",1000))
for flags in (2,16):
  for port in range(1000,11000): send("10.32.0.2",port,flags)
  for at in range(20000): send(f"198.18.{at>>8}.{at&255}",443,flags)`,
  );
  await connect(80);
  const { flows, lost, excessive } = (await countFlows(host.path))!;
  expect(await countersOf(80)).toEqual({ asked: expect.any(Number), returned: expect.any(Number) });
  expect(flows.filter(({ kind }) => kind === "asked").length).toBeLessThan(1_024);
  expect(await countersOf(443)).toHaveProperty("asked");
  expect([lost, excessive.map(({ client }) => client)]).toEqual([0, ["10.32.0.2"]]);
});

test("a stranger's answer to no connection is not counted as a container's connection", async () => {
  await using stranger = await scratchNamespace("stranger");
  const uplink = `ip link add uplink type veth peer name eth0 netns ${stranger.path}
    ip address add 192.0.2.1/24 dev uplink; ip link set uplink up; sysctl -w net.ipv4.ip_forward=1`;
  await host.run("sh", "-ec", uplink);
  const route = "ip address add 192.0.2.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.0.2.1";
  await stranger.run("sh", "-ec", route);
  await begin();
  await python(
    stranger,
    `import struct
raw=socket.socket(socket.AF_INET,socket.SOCK_RAW,socket.IPPROTO_TCP)
raw.sendto(struct.pack("!HHIIBBHHH",4444,40000,0,0,0x50,0x12,1,0,0),("10.32.0.1",0))`,
  );
  await send(stranger, 40_000, "10.32.0.1", 5555);
  expect([await countersOf(4444), await countersOf(5555)]).toEqual([{}, { opening: 1 }]);
});
