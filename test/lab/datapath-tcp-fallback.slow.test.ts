/**
 * Datapath processes of which some are reached by control connections only; the test carries their datagrams, as routers do.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Host, joinSession, setFlood, setPeer, Testbed } from "./datapath-testbed.ts";

/** Forwards the datagrams that the processes give to their routers. Returns a function that stops it. */
function carryAmong(hosts: readonly Host[]): () => void {
  const seen = new Map(hosts.map((host) => [host, host.messages.length]));
  const timer = setInterval(() => {
    for (const from of hosts) {
      const messages = from.messages.slice(seen.get(from));
      seen.set(from, from.messages.length);
      for (const message of messages) {
        if (message.kind !== "tcp-fallback") continue;
        const to = hosts.find(({ number }) => number === message.peer);
        if (to?.client) to.send({ kind: "tcp-fallback", peer: from.number, datagrams: message.datagrams });
      }
    }
  }, 5);
  return () => clearInterval(timer);
}

/** Whether one of three pings is answered; the test goes on carrying meanwhile. */
async function isAnswered(from: Host, to: Host): Promise<boolean> {
  const child = from.spawnInContainer("ping", "-c", "3", "-i", "0.1", "-W", "1", to.overlay);
  return new Promise((resolve) => child.once("close", (code) => resolve(code === 0)));
}

async function untilAnswered(from: Host, to: Host): Promise<void> {
  const deadline = performance.now() + 10_000;
  while (!(await isAnswered(from, to))) expect(performance.now(), "no ping was answered").toBeLessThan(deadline);
}

const isTcpFallback = async (from: Host, to: Host) =>
  (await from.counters()).peers.find(({ peer }) => peer === to.number)?.isTcpFallback === true;

describe("a site without UDP: one of its hosts has control connections with three outside, the other with that one", () => {
  const testbed = new Testbed("tcp-fallback", 5);
  const outside = [1, 2, 3].map((number) => testbed.host(number));
  const gate = testbed.host(4);
  const inner = testbed.host(5);
  let stop: (() => void) | undefined;

  beforeAll(async () => {
    await testbed.open();
    for (const host of testbed.hosts) host.send({ kind: "configure", shortId: host.number, requireSealed: true });
    for (const [i, host] of outside.entries()) {
      const others = [outside[(i + 1) % 3]!, outside[(i + 2) % 3]!];
      testbed.link(host.number, gate.number, false);
      for (const other of others) setPeer(host, other);
      setPeer(host, gate, [4, ...others.map(({ number }) => number)]);
      // The gate is the nearest, and the others lead there, too.
      setPeer(host, inner, [4, ...others.map(({ number }) => number)], false);
      setPeer(gate, host);
      setPeer(inner, host, [4], false);
      setFlood(host, host.number, [4]);
      setFlood(gate, host.number, [5]);
    }
    setPeer(gate, inner);
    setPeer(inner, gate);
    setFlood(gate, 4, [1, 2, 3, 5]);
    setFlood(gate, 5, [1, 2, 3]);
    setFlood(inner, 5, [4]);
    for (const [i, a] of testbed.hosts.entries()) for (const b of testbed.hosts.slice(i + 1)) joinSession(a, b, "nacl");
    stop = carryAmong(testbed.hosts);
  });
  afterAll(() => {
    stop?.();
    testbed.close();
  });

  it("is reached from each of them, and nothing goes in circles", async () => {
    for (const host of outside) {
      const deadline = performance.now() + 10_000;
      while (!(await isTcpFallback(host, gate))) expect(performance.now()).toBeLessThan(deadline);
    }
    // The first ping is flooded, and the answer teaches where the container is.
    for (const host of outside) {
      await untilAnswered(host, inner);
      expect(await isAnswered(host, inner)).toBe(true);
    }
    for (const host of outside) expect((await host.counters())["dropHopLimit"] ?? 0).toBe(0);
  });
});

describe("two hosts with a control connection but no UDP between them, and a neighbour that leads nowhere", () => {
  const testbed = new Testbed("carried-by", 3);
  const [h1, h2, h3] = [1, 2, 3].map((number) => testbed.host(number)) as [Host, Host, Host];
  let stop: (() => void) | undefined;

  beforeAll(async () => {
    await testbed.open();
    for (const host of testbed.hosts) host.send({ kind: "configure", shortId: host.number, requireSealed: true });
    testbed.link(1, 2, false);
    testbed.link(2, 3, false);
    setPeer(h1, h2, [2, 3]);
    setPeer(h1, h3);
    setPeer(h2, h1);
    setPeer(h3, h1);
    setPeer(h3, h2);
    setFlood(h1, 1, [2, 3]);
    setFlood(h2, 2, [1]);
    joinSession(h1, h2, "nacl");
    joinSession(h1, h3, "nacl");
    joinSession(h2, h3, "nacl");
    stop = carryAmong(testbed.hosts);
  });
  afterAll(() => {
    stop?.();
    testbed.close();
  });

  it("use the control connection", async () => {
    await untilAnswered(h1, h2);
    expect(await isAnswered(h1, h2)).toBe(true);
    expect((await h1.counters()).peers.find(({ peer }) => peer === 2)).toMatchObject({ hop: 2, isTcpFallback: true });
  });
});

describe("two hosts between which UDP passes over IPv6 alone", () => {
  const testbed = new Testbed("carried-v4", 2);
  const [h1, h2] = testbed.hosts as [Host, Host];
  let stop: (() => void) | undefined;

  beforeAll(async () => {
    await testbed.open();
    h2.inHost("nft 'table ip cut { chain in { type filter hook input priority 0; meta l4proto udp drop; }; }'");
    for (const host of testbed.hosts) {
      const addresses = [host.underlay, `fd99::${host.number}`];
      host.send({ kind: "configure", shortId: host.number, requireSealed: true });
      host.send({ kind: "underlay", mtu: 1500, addresses });
    }
    setPeer(h1, h2);
    setPeer(h2, h1);
    setFlood(h1, 1, [2]);
    setFlood(h2, 2, [1]);
    joinSession(h1, h2, "nacl");
    stop = carryAmong(testbed.hosts);
  });
  afterAll(() => {
    stop?.();
    testbed.close();
  });

  it("tell each other so by the control connection, and use it", async () => {
    await untilAnswered(h1, h2);
    for (const [from, to] of [
      [h1, h2],
      [h2, h1],
    ] as const) {
      const deadline = performance.now() + 5_000;
      while ((await from.counters()).peers[0]?.endpoint?.host !== `fd99::${to.number}`)
        expect(performance.now()).toBeLessThan(deadline);
      expect(await isTcpFallback(from, to)).toBe(false);
    }
  });
});
