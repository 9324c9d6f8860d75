/** The kernel counts the flows between containers on a bridge: initiator, replies and duration. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { namePrefix } from "../../host/attachment.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { type CountedFlow, countFlows, endCountingFlows, hookFlows } from "./flow-counters.ts";
import { versions } from "./flow-rules.ts";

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
  await endCountingFlows(host.path);
  await hookFlows(isFiltered ? [] : versions, host.path);
}

const isReturn = (kind: string) => kind === "returned" || kind === "answered";

/** Datagrams of 72 bytes with their headers, from a port of a container to one of the other's. */
async function send(from: ScratchNamespace, port: number, to: string, toPort: number, count = 1): Promise<void> {
  const family = to.includes(":") ? "AF_INET6" : "AF_INET";
  const program = `import socket
s=socket.socket(socket.${family},socket.SOCK_DGRAM);s.setsockopt(socket.SOL_SOCKET,socket.SO_REUSEADDR,1);s.bind(("",${port}))
for _ in range(${count}): s.sendto(b"x"*44,("${to}",${toPort}))`;
  const { status, stderr } = await from.run("python3", "-c", program);
  expect([status, stderr]).toEqual([0, ""]);
}

const udp = async () => {
  const text = ({ client, server, port, kind, packets, bytes }: CountedFlow) =>
    `${client} ${isReturn(kind) ? "<-" : "->"} ${server} ${port}: ${packets} of ${bytes / packets}`;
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
    await hookFlows(isCounting ? versions : undefined, host.path);
    await send(a!, 40_000, "10.32.0.2", 53, 10);
  }
  expect(await udp()).toEqual(["10.32.0.1 -> 10.32.0.2 53: 30 of 72"]);
  await endCountingFlows(host.path);
  expect(await countFlows(host.path)).toBeUndefined();
});
