/**
 * Separate networks in the datapath process. h1 and h3 have the networks 0 and 7, with the same addresses in both, and each of
 * two MACs on h1 in one network and on h3 in the other. h2 has only network 0.
 */
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { tapOf } from "../../host/network-devices.ts";
import { directPieces, SocketIn, StrangePeer, typeData, udpFrame } from "./datapath-raw-peer.ts";
import {
  joinAll,
  keyOf,
  sessionEntry,
  sessionPair,
  setFlood,
  setPeer,
  sh,
  sleevePort,
  Testbed,
  until,
} from "./datapath-testbed.ts";

const testbed = new Testbed("networks", 3);
const [h1, h2, h3] = [testbed.host(1), testbed.host(2), testbed.host(3)];
const macs = ["02:aa:00:00:00:01", "02:aa:00:00:00:02"] as const;
/** Namespaces of the containers on h1 and h3, by network. */
const ends = { 0: [h1.container, h3.container], 7: ["", ""] } as Record<0 | 7, [string, string]>;

const inside = (namespace: string, command: string) => sh(`nsenter --net=/run/netns/${namespace} ${command}`);
const reaches = (network: 0 | 7) =>
  until(`an answer in network ${network}`, () =>
    inside(ends[network][0], `ping -c 1 -W 1 ${h3.overlay} || true`).includes(" 0% packet loss"),
  );

/** Echo requests of both families that a container has received. */
function requestsAt(namespace: string): number {
  const { kernel } = JSON.parse(inside(namespace, "nstat -asjz IcmpInEchos Icmp6InEchos")) as {
    kernel: Record<string, number>;
  };
  return (kernel["IcmpInEchos"] ?? 0) + (kernel["Icmp6InEchos"] ?? 0);
}

beforeAll(async () => {
  await testbed.open();
  for (const [at, host] of [h1, h3].entries()) {
    sh(`ip -n ${host.container} link set eth0 address ${macs[at]}`);
    sh(`ip -n ${host.container} addr add fe80::${host.number}/64 dev eth0 nodad`);
    ends[7][at] = await host.addNetwork(7, macs[1 - at] as string);
  }
  joinAll(testbed.hosts, "nacl");
});
afterAll(() => testbed.close());

function isolates(): void {
  it.each([
    ["unicast", h3.overlay],
    ["unicast in fragments", `-s 20000 ${h3.overlay}`],
    ["broadcast", "-b 10.32.0.255"],
    ["multicast", "-L -I eth0 224.0.0.1"],
    ["IPv6 link-local", "fe80::3%eth0"],
    ["IPv6 multicast", "-L ff02::1%eth0"],
  ])("delivers %s in its own network only", async (_, target) => {
    await reaches(0);
    await reaches(7);
    const before = { 0: requestsAt(ends[0][1]), 7: requestsAt(ends[7][1]) };
    // Different numbers, so that two networks that are swapped show as well.
    const sent = { 0: 2, 7: 3 };
    for (const network of [0, 7] as const)
      inside(ends[network][0], `ping -c ${sent[network]} -i 0.01 -W 0.01 ${target} >/dev/null 2>&1 || true`);
    const received = () => ({ 0: requestsAt(ends[0][1]) - before[0], 7: requestsAt(ends[7][1]) - before[7] });
    await expect.poll(received, { timeout: 20_000 }).toEqual(sent);
  });
}

describe("on the direct path", () => {
  isolates();

  it("learns a shared MAC once in each network, and sees no move", async () => {
    expect(await h1.counters()).toMatchObject({ macsMoved: 0, macsRefused: 0 });
    const learned = h1.messages.flatMap((one) => (one.kind === "mac" ? [`${one.mac} ${one.peer}`] : []));
    expect(learned).toEqual(expect.arrayContaining([`${macs[0]} 0`, `${macs[0]}@7 3`, `${macs[1]}@7 0`]));
  });

  it("drops and counts the floods of a network that the host lacks", async () => {
    expect((await h2.counters())["dropOtherNetwork"]).toBeGreaterThanOrEqual(9);
    expect(h2.messages.filter((one) => one.kind === "mac" && one.mac.includes("@"))).toEqual([]);
  });

  it("joins no fragments of different networks", async () => {
    const [pair, socket] = [sessionPair("nacl"), new SocketIn(h2.namespace, 7000)];
    const listeners = [0, 7].map((network) => new SocketIn(ends[network as 0 | 7][0], 4000));
    await Promise.all([socket, ...listeners].map((one) => one.ready()));
    const endpoint = { host: h2.underlay, port: 7000 };
    h1.send({ kind: "peers", set: [{ shortId: 9, key: keyOf(9), name: "raw", endpoint, hops: [9] }], remove: [] });
    h1.send({ kind: "sessions", set: [sessionEntry(pair, 0, 9)], remove: [] });
    await h1.counters();
    const peer = new StrangePeer(socket, pair, h1.underlay);
    const send = (id: number, networks: readonly number[]) => {
      const payload = randomBytes(600);
      const frame = udpFrame("02:aa:00:00:00:09", "ff:ff:ff:ff:ff:ff", h1.overlay, 4000, payload);
      for (const [at, piece] of directPieces(frame, id, 400).entries()) {
        piece.writeUInt16BE(networks[at] as number, 2);
        socket.send(h1.underlay, sleevePort, peer.datagram(typeData, piece));
      }
      return payload;
    };
    send(1, [0, 7]);
    send(2, [7, 0]);
    const whole = [[send(3, [0, 0])], [send(4, [7, 7])]];
    const received = () => listeners.map((one) => one.received.map(({ bytes }) => bytes));
    await expect.poll(received, { timeout: 20_000 }).toEqual(whole);
    for (const one of [socket, ...listeners]) one.close();
  });
});

describe("through a relay that lacks the network", () => {
  beforeAll(() => {
    testbed.link(1, 3, false);
    setPeer(h1, h3, [2], false);
    setPeer(h3, h1, [2], false);
    setFlood(h1, 1, [2]);
    setFlood(h2, 1, [3]);
    setFlood(h2, 3, [1]);
    setFlood(h3, 3, [2]);
  });

  isolates();
});

describe("the devices", () => {
  const descriptors = () => readdirSync(`/proc/${h1.pid()}/fd`).length;

  it("replaces the queues of a device that is handed over again", async () => {
    const before = descriptors();
    await h1.handOver(7);
    await until("the old queues to close", () => descriptors() === before);
    await reaches(7);
  });

  it("gives up a network whose device is deleted, with its descriptors and MACs, and keeps the others", async () => {
    const [before, seen] = [descriptors(), h1.messages.length];
    h1.inHost(`ip link del ${tapOf(7)}`);
    await until("the queues to close", () => descriptors() === before - 31);
    await h1.counters();
    const events = h1.messages.slice(seen);
    expect(events).toContainEqual({ kind: "networks", networks: [] });
    const reported = events.flatMap((one) => (one.kind === "macs" ? one.macs : []));
    expect(reported.filter(([mac]) => mac === `${macs[0]}@7`)).toEqual([[`${macs[0]}@7`, 0]]);
    await reaches(0);
  });
});
