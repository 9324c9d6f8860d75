/** Three hosts: relays, broadcasts where the tables make loops, and failing over by pushed rules. */
import { randomBytes } from "node:crypto";
import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { SocketIn } from "./datapath-raw-peer.ts";
import {
  type Host,
  joinAll,
  joinSession,
  type SessionPair,
  sessionEntry,
  sessionPair,
  setFlood,
  setPeer,
  sleep,
  Testbed,
  until,
} from "./datapath-testbed.ts";

/** Whether the memory of a process contains the bytes. */
function memoryContains(pid: number, bytes: Buffer): boolean {
  const memory = openSync(`/proc/${pid}/mem`, "r");
  try {
    for (const line of readFileSync(`/proc/${pid}/maps`, "utf8").split("\n")) {
      const match = /^([0-9a-f]+)-([0-9a-f]+) rw/.exec(line);
      if (!match) continue;
      const start = Number.parseInt(match[1]!, 16);
      const length = Math.min(Number.parseInt(match[2]!, 16) - start, 64 << 20);
      const chunk = Buffer.alloc(length);
      try {
        readSync(memory, chunk, 0, length, start);
      } catch {
        continue; // A hole that was reserved only.
      }
      if (chunk.includes(bytes)) return true;
    }
    return false;
  } finally {
    closeSync(memory);
  }
}

const ping = (from: Host, to: Host, count = 3) =>
  from.inContainer(`ping -c ${count} -i 0.05 -W 1 ${to.overlay} || true`);

async function startIperfServer(host: Host) {
  const server = host.spawnInContainer("iperf3", "-s", "-1");
  await until("iperf3 to listen", () => host.inContainer("ss -Hltnp").includes(`pid=${server.pid},`));
  return server;
}

describe("a line of three hosts", () => {
  const testbed = new Testbed("line", 3);
  const h1 = testbed.host(1);
  const h2 = testbed.host(2);
  const h3 = testbed.host(3);
  let near: SessionPair;

  beforeAll(async () => {
    await testbed.open();
    for (const host of testbed.hosts) host.send({ kind: "configure", shortId: host.number, requireSealed: true });
    setPeer(h1, h2);
    setPeer(h1, h3, [2], false);
    setPeer(h2, h1);
    setPeer(h2, h3);
    setPeer(h3, h2);
    setPeer(h3, h1, [2], false);
    setFlood(h1, 1, [2]);
    setFlood(h2, 1, [3]);
    setFlood(h2, 2, [1, 3]);
    setFlood(h2, 3, [1]);
    setFlood(h3, 3, [2]);
    near = joinSession(h1, h2, "nacl");
    joinSession(h2, h3, "nacl");
    joinSession(h1, h3, "nacl");
  });
  afterAll(() => testbed.close());

  it("relays pings, large datagrams and TCP", async () => {
    expect(ping(h1, h3, 5)).toContain(" 0% packet loss");
    expect(h1.inContainer(`ping -c 3 -i 0.05 -W 1 -s 20000 ${h3.overlay}`)).toContain(" 0% packet loss");
    const server = await startIperfServer(h3);
    const report = JSON.parse(h1.inContainer(`iperf3 -c ${h3.overlay} -n 20M -J`)) as {
      end: { sum_received: { bytes: number } };
    };
    server.kill();
    expect(report.end.sum_received.bytes).toBeGreaterThan(15e6);
    const { relayed = 0, peers } = await h2.counters();
    expect(relayed).toBeGreaterThan(1_000);
    expect(peers.find(({ peer }) => peer === 3)?.relayed).toBeGreaterThan(500);
    expect((await h1.counters()).peers.find(({ peer }) => peer === 3)?.hop).toBe(2);
  });

  it("lets no relay read what is for a learned MAC", async () => {
    for (const host of testbed.hosts)
      await until("the state", () => host.messages.find(({ kind }) => kind === "state"));
    const marker = randomBytes(16);
    const sender = new SocketIn(h1.container, 4100);
    const receiver = new SocketIn(h3.container, 4101);
    await sender.ready();
    await receiver.ready();
    // Frames are sealed and opened in place, so an end shows the marker only until its buffers are used again.
    await until("the marker in the memory of an end", () => {
      for (let i = 0; i < 50; i++) sender.send(h3.overlay, 4101, Buffer.concat([marker, marker]));
      return memoryContains(h3.pid(), marker) || memoryContains(h1.pid(), marker);
    });
    await until("the datagrams", () => receiver.received.length >= 50);
    sender.close();
    receiver.close();
    expect(memoryContains(h2.pid(), marker)).toBe(false);
  });

  it("passes on nothing, or no more than it may, when told so, and counts what it drops", async () => {
    const relay = (relayKbits?: number) =>
      h2.send({ kind: "configure", shortId: 2, requireSealed: true, ...(relayKbits !== undefined && { relayKbits }) });
    const drops = async () => (await h2.counters()).peers.find(({ peer }) => peer === 1)?.drops ?? {};
    relay(0);
    await h2.counters();
    expect(ping(h1, h3)).toContain("100% packet loss");
    expect(ping(h1, h2)).toContain(" 0% packet loss");
    expect((await drops())["dropRelayOff"]).toBeGreaterThanOrEqual(3);

    const kbits = 8_000;
    relay(kbits);
    const before = (await h2.counters()).peers.find(({ peer }) => peer === 1)?.relayedFor ?? 0;
    const began = performance.now();
    const server = await startIperfServer(h3);
    h1.inContainer(`iperf3 -c ${h3.overlay} -u -b 40M -l 1000 -t 3`);
    server.kill();
    const after = (await h2.counters()).peers.find(({ peer }) => peer === 1);
    const bytesMax = (kbits / 8) * (performance.now() - began + 200);
    expect((after?.relayedFor ?? 0) - before).toBeLessThan(1.05 * bytesMax);
    expect((after?.relayedFor ?? 0) - before).toBeGreaterThan(1_000_000);
    expect((await drops())["dropRelayLimited"]).toBeGreaterThan(1_000);
    relay();
    expect(ping(h1, h3)).toContain(" 0% packet loss");
  });

  it("loses the far end when the relay stops, and only that", async () => {
    testbed.link(2, 3, false);
    await until("h2 to notice", () => h2.messages.some((one) => one.kind === "path" && one.peer === 3 && !one.alive));
    expect(ping(h1, h3)).toContain("100% packet loss");
    expect(ping(h1, h2)).toContain(" 0% packet loss");
    testbed.link(2, 3, true);
    const healed = performance.now();
    await until("pings", () => ping(h1, h3, 1).includes(" 0% packet loss"));
    expect(performance.now() - healed).toBeLessThan(5_000);
  });

  // h1 lost h3 for a moment and forgot its session; h3 did not, and still sends on it.
  it("asks for a session with a peer when only the other end has one, though it has nothing to send", async () => {
    expect(ping(h3, h1)).toContain(" 0% packet loss");
    h1.send({ kind: "peers", set: [], remove: [3] });
    setPeer(h1, h3, [2], false);
    h3.inContainer(`ip neigh replace ${h1.overlay} lladdr 02:00:00:00:00:01 dev eth0 nud permanent`);
    const seen = h1.messages.length;
    expect(ping(h3, h1)).toContain("100% packet loss");
    const wanted = () => h1.messages.slice(seen).filter((one) => one.kind === "session-wanted");
    await until("h1 to want a session", () => wanted().length > 0);
    // Repeated each second, because h3 keeps probing the path.
    expect(new Set(wanted().map(({ peer }) => peer))).toEqual(new Set([3]));
    joinSession(h1, h3, "nacl");
    await until("pings", () => ping(h3, h1, 1).includes(" 0% packet loss"));
  });

  it("keeps a frame until the relay has a session, and does not send it when no peer confirms its arrival", async () => {
    testbed.link(1, 3, false);
    const [here, there] = near.indexes;
    h1.send({ kind: "sessions", set: [], remove: [here] });
    h2.send({ kind: "sessions", set: [], remove: [there] });
    // h3's address is known, but there is no control connection to it.
    setPeer(h1, h3, [3, 2]);
    const again = sessionPair("nacl");
    h2.send({ kind: "sessions", set: [sessionEntry(again, 1, 1)], remove: [] });
    const program = h1.spawnInContainer("ping", "-c", "1", "-W", "3", h3.overlay);
    const ended = new Promise<number | null>((resolve) => program.once("exit", resolve));
    await sleep(300);
    h1.send({ kind: "sessions", set: [sessionEntry(again, 0, 2)], remove: [] });
    expect(await ended).toBe(0);
  });
});

describe("a triangle of three hosts", () => {
  const testbed = new Testbed("triangle", 3);
  const [h1, h2, h3] = [testbed.host(1), testbed.host(2), testbed.host(3)];

  beforeAll(async () => {
    await testbed.open();
    joinAll(testbed.hosts, "nacl");
    // Every host may be a relay, and forwards every broadcast to all others: loops in all directions.
    for (const host of testbed.hosts) {
      const others = testbed.hosts.filter((peer) => peer !== host);
      for (const peer of others) {
        setPeer(host, peer, [peer.number, ...others.filter((one) => one !== peer).map((one) => one.number)]);
        setFlood(host, peer.number, [1, 2, 3]);
      }
    }
  });
  afterAll(() => testbed.close());

  it("asks no relay while the direct path works", async () => {
    expect(ping(h1, h3, 40)).toContain(" 0% packet loss");
    expect((await h1.counters()).peers.find(({ peer }) => peer === 3)).toMatchObject({ hop: 3, relays: [] });
  });

  it("delivers no broadcast twice and each small one to every host, though the tables loop", async () => {
    const sockets = await Promise.all(
      testbed.hosts.map(async (host) => {
        const socket = new SocketIn(host.container, 4200);
        await socket.ready();
        return socket;
      }),
    );
    for (let i = 0; i < 20; i++) {
      sockets[0]!.send("10.32.0.255", 4200, Buffer.concat([Buffer.from([i]), randomBytes(i % 2 === 0 ? 100 : 3_000)]));
      if (i === 10) testbed.link(1, 3, false);
      if (i === 15) testbed.link(1, 3, true);
    }
    await until("the broadcasts", () => sockets.every(({ received }) => received.some(({ bytes }) => bytes[0] === 18)));
    // For the copies that must not come.
    await sleep(600);
    for (const socket of sockets.slice(1)) {
      const tags = socket.received.map(({ bytes }) => bytes[0]);
      expect(tags).toEqual([...new Set(tags)]);
      // Fragments that come by different neighbours are not joined, so a loop may cost a large broadcast.
      const [small, large] = [0, 1].map((rest) => tags.filter((tag) => tag! % 2 === rest));
      expect(small).toHaveLength(10);
      expect(large).not.toHaveLength(0);
    }
    expect(h1.inContainer("ping -c 3 -i 0.1 -I eth0 ff02::1")).toContain(" 0% packet loss");
    const { dropOwnSource = 0, dropFloodRepeated = 0 } = await h2.counters();
    expect(dropFloodRepeated + dropOwnSource).toBeGreaterThan(10);
    for (const socket of sockets) socket.close();
  });

  it("fails over to a relay by itself, and comes back", async () => {
    expect(ping(h1, h3)).toContain(" 0% packet loss");
    // The routers are away.
    for (const host of testbed.hosts) host.client?.close();
    testbed.link(1, 3, false);
    const cut = performance.now();
    await until("pings over the relay", () => ping(h1, h3, 1).includes(" 0% packet loss"), 8_000);
    expect(performance.now() - cut).toBeLessThan(5_000);
    for (const host of testbed.hosts) await host.connect();
    const hopTo3 = async () => (await h1.counters()).peers.find(({ peer }) => peer === 3)?.hop;
    expect(await hopTo3()).toBe(2);
    testbed.link(1, 3, true);
    const isDirect = async () => ping(h1, h3).includes(" 0% packet loss") && (await hopTo3()) === 3;
    await until("pings over the direct path", isDirect, 8_000);
  });

  it("keeps a restarted process's broadcasts", async () => {
    const socket = new SocketIn(h1.container, 4300);
    const sender = new SocketIn(h2.container, 4300);
    await Promise.all([socket.ready(), sender.ready()]);
    const broadcast = async (text: string, count: number) => {
      for (let i = 0; i < count; i++) {
        sender.send("10.32.0.255", 4300, Buffer.from(text));
        await sleep(1_000 / count);
      }
      await until(`a broadcast ${text}`, () => socket.received.some(({ bytes }) => bytes.toString() === text));
    };
    // More than after the restart, so h1 has seen each count that the new process will use.
    await broadcast("before the restart", 100);

    process.kill(h2.pid(), "SIGKILL");
    await until("the process to end", () => h2.client === undefined);
    await h2.start();
    h2.send({ kind: "configure", shortId: 2, requireSealed: true });
    for (const peer of [h1, h3]) {
      setPeer(h2, peer);
      joinSession(h2, peer, "nacl");
    }
    setFlood(h2, 2, [1, 3]);
    // A process answers after it has applied the tables.
    await Promise.all(testbed.hosts.map((host) => host.counters()));
    await broadcast("after the restart", 10);
    socket.close();
    sender.close();
  });
});
