/** Datapath processes with tables that the test pushes: each suite and library, kernels that lack a feature, networks, and late tables. */

import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { release } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { defaultMtu } from "../../../api/defaults.ts";
import type { DataSuite } from "../../../datapath/suite.ts";
import { hasBoringSsl } from "../../../datapath/testing/aead.ts";
import { tapOf } from "../../../host/devices/network-devices.ts";
import {
  addStrangePeer,
  directPieces,
  header,
  SocketIn,
  typeData,
  udpFrame,
} from "../support/datapath/datapath-raw-peer.ts";
import {
  expectTransfer,
  type Host,
  joinAll,
  joinSession,
  outputOf,
  sessionEntry,
  sessionPair,
  setFlood,
  setPeer,
  sh,
  sleevePort,
  testbed,
  until,
} from "../support/datapath/datapath-testbed.ts";
import { eventually } from "../support/steps.ts";

/** Pings while `meanwhile` runs; the summary line. */
async function pingWhile(from: Host, to: Host, count: number, meanwhile: () => Promise<void>): Promise<string> {
  const output = outputOf(from.spawnInContainer("ping", "-i", "0.01", "-c", String(count), "-W", "2", to.overlay));
  await meanwhile();
  return until("ping's summary", () => /.*packet loss.*/.exec(output())?.[0]);
}

describe.each<DataSuite>(["none", "nacl", "aes-256-gcm", "chacha20-poly1305"])("suite %s", (suite) => {
  const { hosts, h1, h2 } = testbed(2);
  // Packages encrypt with BoringSSL, and clones without it with OpenSSL.
  const hasTwoLibraries = hasBoringSsl && suite.includes("-");
  if (hasTwoLibraries) h2.useOpenSsl();
  beforeAll(() => joinAll(hosts, suite));

  test("carries pings of every size over IPv4 and IPv6", async () => {
    for (const target of [h2.overlay, `-s 1362 -M do ${h2.overlay}`, `-s 20000 ${h2.overlay}`, "fd00::2"])
      await until(target, () => h1.pings(target));
    const states = hosts.map(({ messages }) => messages.find(({ kind }) => kind === "state"));
    if (hasTwoLibraries) expect(states).toMatchObject([{ cryptoLibrary: "BoringSSL" }, { cryptoLibrary: "OpenSSL" }]);
  });

  test("carries a TCP stream both ways unchanged, with the containers' offloads and without", async () => {
    await expectTransfer(h1, h2, 32);
    // One super-frame, not its many segments, crossed the TAP.
    const { framesFromTap = 0, bytesFromTap = 0 } = await h1.counters();
    expect(bytesFromTap / framesFromTap).toBeGreaterThan(4_000);
    h2.inContainer("ethtool -K eth0 tso off gso off gro off tx off rx off");
    await expectTransfer(h2, h1, 8);
    for (const host of hosts)
      expect(await host.counters()).toMatchObject({ dropBadTag: 0, dropMalformed: 0, dropOffload: 0 });
  });

  test.runIf(suite !== "none")("drops a forged record and continues", async () => {
    for (const [host, other] of [
      [h1, h2],
      [h2, h1],
    ] as const) {
      const state = host.messages.findLast((message) => message.kind === "state");
      const stranger = await new SocketIn(other.namespace, 7000).ready();
      const head = header(typeData, state?.sessions[0]?.localIndex ?? 0, 1 << 30);
      stranger.send(host.underlay, sleevePort, Buffer.concat([head, randomBytes(1_000)]));
      expect((await host.countersAbove("dropBadTag"))["dropBadTag"]).toBe(1);
    }
    await until("pings", () => h1.pings(h2.overlay));
  });

  test("changes to new keys without losing a packet, and tells who confirmed them", async () => {
    const next = sessionPair(suite);
    const old = h2.messages.length;
    const summary = await pingWhile(h1, h2, 150, async () => {
      await sleep(300);
      h2.send({ kind: "sessions", set: [sessionEntry(next, 1, 1, false)], remove: [] });
      await h2.counters(); // It answers when it has the session.
      h1.send({ kind: "sessions", set: [sessionEntry(next, 0, 2, true)], remove: [] });
      const confirmed = { kind: "session-confirmed" as const };
      await until("the confirmation", () =>
        h2.messages.slice(old).some((one) => one.kind === confirmed.kind && one.localIndex === next.indexes[1]),
      );
      const state = h1.messages.findLast((message) => message.kind === "state");
      const first = state?.kind === "state" ? state.sessions[0]?.localIndex : undefined;
      h1.send({ kind: "sessions", set: [], remove: first === undefined ? [] : [first] });
    });
    expect(summary).toContain(" 0% packet loss");
  });
});

describe("at the edges", () => {
  const { hosts, h1, h2 } = testbed(2);
  // As on a kernel without UDP segmentation offload.
  for (const host of hosts) host.refuseUso();

  test("does without UDP segmentation offload", () => {
    expect(h1.inHost("ethtool -k weave-tap")).toMatch(/^tx-udp-segmentation: off/m);
  });

  const grantsSlices = release().localeCompare("6.12", "en", { numeric: true }) >= 0 && existsSync("/proc/self/sched");
  test.runIf(grantsSlices)("gives the packet thread time slices of 0.1 ms", async () => {
    const tasks = `/proc/${h1.pid()}/task`;
    const threads = readdirSync(tasks).map((task) => readFileSync(`${tasks}/${task}/sched`, "utf8"));
    expect(threads.find((text) => text.startsWith("weave-packets"))).toMatch(/^se\.slice +: +100000$/m);
  });

  test("keeps the first frames while a session is made", async () => {
    for (const host of hosts) {
      const peer = host === h1 ? h2 : h1;
      host.send({ kind: "configure", shortId: host.number, requireSealed: true });
      setPeer(host, peer);
      setFlood(host, host.number, [peer.number]);
    }
    const summary = await pingWhile(h1, h2, 20, async () => {
      await until("the wish", () => h1.messages.some((one) => one.kind === "session-wanted" && one.peer === 2));
      await sleep(200);
      joinSession(h1, h2, "nacl");
    });
    expect(summary).toContain(" 0% packet loss");
  });

  test("carries TCP and large datagrams over a narrower underlay than it was told", async () => {
    for (const host of hosts) sh(`ip -n ${host.namespace} link set e0 mtu 1300`);
    await expectTransfer(h1, h2, 4);
    await until("a large ping", () => h1.pings(`-s 8000 ${h2.overlay}`));
    for (const host of hosts) sh(`ip -n ${host.namespace} link set e0 mtu 1500`);
  });

  test("ends a session at its hard limit", async () => {
    const { sessionsExpired = 0 } = await h2.counters();
    const brief = sessionPair("nacl");
    const entry = { ...sessionEntry(brief, 1, 1, false), lifetimeMs: 300 };
    h2.send({ kind: "sessions", set: [entry], remove: [] });
    expect((await h2.countersAbove("sessionsExpired", sessionsExpired))["sessionsExpired"]).toBe(sessionsExpired + 1);
  });

  test("a frame that the peer's overlay is too narrow for is answered by ICMP, of either family", async () => {
    const pair = sessionPair("nacl");
    h1.send({ kind: "sessions", set: [{ ...sessionEntry(pair, 0, 2), peerMtu: 1_300 }], remove: [] });
    h2.send({ kind: "sessions", set: [sessionEntry(pair, 1, 1)], remove: [] });
    await Promise.all([h1.counters(), h2.counters()]);
    const ping = (size: number, to: string) =>
      h1.inContainer(`sh -c 'ping -M do -c 2 -i 0.1 -W 1 -s ${size} ${to} 2>&1 || true'`);
    expect(ping(1_272, h2.overlay)).toContain(" 0% packet loss");
    expect(ping(1_273, h2.overlay)).toMatch(/mtu ?[=:] ?1300/);
    expect(ping(1_252, "fd00::2")).toContain(" 0% packet loss");
    expect(ping(1_253, "fd00::2")).toMatch(/mtu ?[=:] ?1300/);
    const { dropTooBig, tooBigAnswered } = await h1.counters();
    // Leftovers of an earlier connection may have been counted first.
    expect(dropTooBig).toBeGreaterThanOrEqual(1);
    expect(tooBigAnswered).toBe(dropTooBig);
    // TCP continues with the MTU that the kernel learned from the answers.
    await expectTransfer(h1, h2, 1);
  });
});

describe("the size of datagrams", () => {
  const { hosts, h1, h2 } = testbed(2);
  const pathMtus = async () =>
    (await Promise.all(hosts.map((host) => host.counters()))).map(({ peers }) => peers[0]?.mtu);
  /** Gives each host's interface its MTU, and waits until both ends have found the smaller one. */
  async function setMtus(...mtus: readonly number[]): Promise<void> {
    for (const [at, host] of hosts.entries()) {
      host.inHost(`ip link set e0 mtu ${mtus[at]}`);
      host.send({ kind: "underlay", mtu: mtus[at]!, addresses: [] });
    }
    // A veth device accepts 4 bytes more than its MTU.
    const isFound = (found = 0) => found >= Math.min(...mtus) && found <= Math.min(...mtus) + 4;
    await until(`the MTUs ${mtus.join()}`, async () => h1.pings(h2.overlay) && (await pathMtus()).every(isFound));
  }

  /** For each direction. */
  async function datagramsPerPacket(packetBytes: number): Promise<readonly number[]> {
    const counters = () => Promise.all([h1.counters(), h2.counters()]);
    const before = await counters();
    h1.inContainer(`ping -q -f -c 500 -w 60 -s ${packetBytes - 28} -M do ${h2.overlay}`);
    return (await counters()).map((after, i) => {
      const grown = (name: string) => (after[name] ?? 0) - (before[i]?.[name] ?? 0);
      // Heartbeats add a little.
      return Math.round(grown("datagramsOut") / grown("framesFromTap"));
    });
  }

  test("lets a packet of the default MTU take one datagram over the MTUs of clouds, also mixed ones", async () => {
    joinAll(hosts, "aes-256-gcm");
    for (const mtus of [
      [1_500, 1_500],
      [1_460, 1_460],
      [1_460, 1_450],
      [1_450, 1_450],
    ]) {
      await setMtus(...mtus);
      expect(await datagramsPerPacket(defaultMtu), mtus.join()).toEqual([1, 1]);
    }
    expect(await datagramsPerPacket(defaultMtu + 1)).toEqual([2, 2]);
    // The kernel did not have to cut a datagram either.
    for (const host of hosts) expect(host.inHost("nstat -asz IpFragCreates")).toMatch(/IpFragCreates +0 /);
  });

  test("is whole blocks with AES-GCM, and single TCP segments arrive intact in compact datagrams", async () => {
    await setMtus(1_450, 1_450);
    h1.inContainer(`ip link set eth0 mtu ${defaultMtu}`);
    // Segmented before the hook, so that it sees each datagram. The first rule counts 86 blocks, the second one the type 5.
    h1.inHost("ip link set e0 gso_max_segs 1");
    h2.inHost(
      `nft 'table ip sizes { chain c { type filter hook prerouting priority 0; udp length ${8 + 16 + 86 * 16 + 16} counter; meta l4proto udp @th,72,8 5 counter; }; }'`,
    );
    const counted = () =>
      [...h2.inHost("nft list table ip sizes").matchAll(/packets (\d+)/g)].map(([, count]) => Number(count));
    await expectTransfer(h1, h2, 1);
    expect(counted()[0]).toBeGreaterThan(100);
    h1.inContainer("ip link set eth0 gso_max_segs 1");
    await expectTransfer(h1, h2, 1);
    expect(counted()[1]).toBeGreaterThan(500);
    h1.inContainer("ip link set eth0 gso_max_segs 65535");
  });

  test("grows on jumbo links once the process is told of them", async () => {
    for (const host of hosts) {
      host.inHost("ip link set e0 mtu 9000");
      host.send({ kind: "underlay", mtu: 9_000, addresses: [] });
    }
    await until("the larger MTU", async () => h1.pings(h2.overlay) && (await pathMtus()).every((one) => one === 9_000));
    const before = await h1.counters();
    await expectTransfer(h1, h2, 8);
    const after = await h1.counters();
    const grown = (name: string) => (after[name] ?? 0) - (before[name] ?? 0);
    expect(grown("bytesOut") / grown("datagramsOut")).toBeGreaterThan(2_000);
  });
});

describe("through a relay", () => {
  const { hosts, h1, h2, h3 } = testbed(3);

  /** How many datagrams the relay counts for a packet of the default MTU. ARP adds a little. */
  async function datagramsPerPacket(): Promise<number> {
    const { relayed: before = 0 } = await h2.counters();
    h1.inContainer(`ping -q -f -c 50 -w 20 -s ${defaultMtu - 28} ${h3.overlay} || true`);
    return Math.round((((await h2.counters())["relayed"] ?? 0) - before) / 100);
  }

  test("datagrams grow to the MTU of the relay's paths, and shrink with it", async () => {
    joinAll(hosts, "nacl");
    setPeer(h1, h3, [h2.number], false);
    setPeer(h3, h1, [h2.number], false);
    await eventually(datagramsPerPacket).toBe(1);
    h2.send({ kind: "underlay", mtu: 1_400, addresses: [] });
    await eventually(datagramsPerPacket).toBe(2);
  });
});

/** h1 and h3 have the networks 0 and 7 with the same addresses, and each of two MACs in one network each. h2 has only network 0. */
describe("separate networks", () => {
  const { hosts, h1, h2, h3 } = testbed(3);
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
    for (const [at, host] of [h1, h3].entries()) {
      sh(`ip -n ${host.container} link set eth0 address ${macs[at]}`);
      sh(`ip -n ${host.container} addr add fe80::${host.number}/64 dev eth0 nodad`);
      ends[7][at] = await host.addNetwork(7, macs[1 - at] as string);
    }
    joinAll(hosts, "nacl");
  });

  test.each([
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

  test("learns a shared MAC once in each network, and sees no move", async () => {
    expect(await h1.counters()).toMatchObject({ macsMoved: 0, macsRefused: 0 });
    const learned = h1.messages.flatMap((one) => (one.kind === "mac" ? [`${one.mac} ${one.peer}`] : []));
    expect(learned).toEqual(expect.arrayContaining([`${macs[0]} 0`, `${macs[0]}@7 3`, `${macs[1]}@7 0`]));
  });

  test("drops and counts the floods of a network that the host lacks", async () => {
    expect((await h2.counters())["dropOtherNetwork"]).toBeGreaterThanOrEqual(9);
    expect(h2.messages.filter((one) => one.kind === "mac" && one.mac.includes("@"))).toEqual([]);
  });

  test("joins no fragments of different networks", async () => {
    const peer = await addStrangePeer(h1, h2, 9, sessionPair("nacl"));
    const listeners = await Promise.all([ends[0], ends[7]].map(([container]) => new SocketIn(container, 4000).ready()));
    const send = (id: number, networks: readonly number[]) => {
      const payload = randomBytes(600);
      const frame = udpFrame("02:aa:00:00:00:09", "ff:ff:ff:ff:ff:ff", h1.overlay, 4000, payload);
      for (const [at, piece] of directPieces(frame, id, 400).entries()) {
        piece.writeUInt16BE(networks[at] as number, 2);
        peer.send(peer.datagram(typeData, piece));
      }
      return payload;
    };
    send(1, [0, 7]);
    send(2, [7, 0]);
    const whole = [[send(3, [0, 0])], [send(4, [7, 7])]];
    const received = () => listeners.map((one) => one.received.map(({ bytes }) => bytes));
    await expect.poll(received, { timeout: 20_000 }).toEqual(whole);
  });

  const descriptors = () => readdirSync(`/proc/${h1.pid()}/fd`).length;

  test("replaces the queues of a device that is handed over again", async () => {
    const before = descriptors();
    await h1.handOver(7);
    await until("the old queues to close", () => descriptors() === before);
    await reaches(7);
  });

  test("gives up a network whose device is deleted, with its descriptors and MACs, and keeps the others", async () => {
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
