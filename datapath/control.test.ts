/** The control machine with toy processes and a toy gossip under virtual time: sessions, tables, whose datapath answers. */
import { describe, expect, it } from "vitest";
import { flappingMax } from "./control.ts";
import { expectAgreement, pinging } from "./testing/expectations.ts";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";

describe("sessions", () => {
  it("are made at once with neighbours, and both ends send on the same one", () => {
    const mesh = new ToyMesh(3, 1);
    mesh.startAll();
    mesh.run(5_000);
    expectAgreement(mesh, 1);
    const ping = pinging(mesh);
    mesh.run(2_000, ping.tick);
    expect(ping.lost).toEqual([]);
    const sets = mesh.hosts.flatMap(({ process }) => process!.log.filter((message) => message.kind === "sessions"));
    const answered = new Set(
      sets.flatMap(({ set }) => set.filter(({ sending }) => !sending).map((entry) => entry.localIndex)),
    );
    const promoted = new Set(
      sets.flatMap(({ set }) => set.filter(({ sending }) => sending).map((entry) => entry.localIndex)),
    );
    expect(answered.size).toBe(3);
    expect([...answered].every((index) => promoted.has(index))).toBe(true);
    for (const host of mesh.hosts) {
      expect([...host.process!.sessions.values()].every(({ suite }) => suite === "aes-256-gcm")).toBe(true);
      expect(host.process!.requireSealed).toBe(true);
    }
  });

  it.each([0, 1])("are begun at once by the host that dialled, whose datagrams pass its NAT: server %i", (server) => {
    const mesh = new ToyMesh(2, 1);
    mesh.server = mesh.hosts[server];
    mesh.startAll();
    mesh.run(500);
    const begins = ({ process }: ToyHost) =>
      process!.log.flatMap((message) => (message.kind === "sessions" ? message.set : []))[0]?.sending;
    expect(mesh.hosts.map(begins)).toEqual(mesh.hosts.map((host) => host !== mesh.server));
  });

  it("are never made with a host that claims the short id of another one", () => {
    const mesh = new ToyMesh(3, 1);
    const [a, ...others] = mesh.hosts as [ToyHost, ToyHost, ToyHost];
    const [holder, thief] = others.toSorted((x, y) => (x.identity.key < y.identity.key ? -1 : 1)) as typeof others;
    Object.assign(thief, { shortId: holder.shortId });
    mesh.startAll();
    mesh.run(5_000);
    const keysOf = (host: ToyHost, key: "sendKey" | "receiveKey") =>
      [...host.process!.sessions.values()].map((one) => one[key]);
    const accepted = keysOf(a, "receiveKey");
    expect(keysOf(holder, "sendKey").some((key) => accepted.includes(key))).toBe(true);
    expect(keysOf(thief, "sendKey").some((key) => accepted.includes(key))).toBe(false);
  });

  it("are made on demand with others, and closed after five minutes without traffic", () => {
    const mesh = new ToyMesh(2, 2);
    const [a, b] = mesh.hosts as [ToyHost, ToyHost];
    mesh.isNeighbour = () => false;
    mesh.startAll();
    mesh.run(30_000);
    expect(a.process!.sessions.size + b.process!.sessions.size).toBe(0);
    expect(a.process!.send(mesh.now, b.process!)).toBe("waits");
    mesh.run(200);
    expect(a.process!.send(mesh.now, b.process!)).toBe("sent");
    mesh.run(200_000);
    expect(b.process!.send(mesh.now, a.process!)).toBe("sent");
    mesh.run(250_000);
    expect(a.process!.sessions.size).toBe(1);
    mesh.run(60_000);
    expect(a.process!.sessions.size + b.process!.sessions.size).toBe(0);
    expect(b.process!.send(mesh.now, a.process!)).toBe("waits");
    mesh.run(200);
    expect(b.process!.send(mesh.now, a.process!)).toBe("sent");
  });

  it("are made with an idle peer as soon as the counters show that this host is behind a NAT", () => {
    const mesh = new ToyMesh(3, 2);
    const [a, , distant] = mesh.hosts as [ToyHost, ToyHost, ToyHost];
    mesh.isNeighbour = (from, to) => from === 1 || to === 1;
    mesh.startAll();
    mesh.run(30_000);
    const peersWithSession = () => Array.from(a.process!.sessions.values(), ({ peer }) => peer);
    expect(peersWithSession()).not.toContain(distant.shortId);
    const counters = a.process!.counters.bind(a.process);
    a.process!.counters = (now) => {
      const report = counters(now);
      return { ...report, peers: report.peers.map((entry) => ({ ...entry, isBehindNat: true })) };
    };
    mesh.run(5_000);
    expect(peersWithSession()).toContain(distant.shortId);
  });

  it("are rekeyed every ten minutes without losing a frame, and old keys go", () => {
    const mesh = new ToyMesh(2, 3);
    mesh.startAll();
    mesh.run(3_000);
    const [a] = mesh.hosts as [ToyHost, ToyHost];
    const keys = new Set<string>();
    const ping = pinging(mesh);
    mesh.run(35 * 60_000, () => {
      ping.tick();
      for (const { sendKey } of a.process!.sessions.values()) keys.add(sendKey);
    });
    expect(ping.lost).toEqual([]);
    expect(keys.size).toBeGreaterThanOrEqual(4);
    expect(keys.size).toBeLessThanOrEqual(5);
    expectAgreement(mesh, 2);
  });

  it("are not disturbed by replayed messages or garbage, and memory stays bounded", () => {
    const mesh = new ToyMesh(2, 6);
    mesh.startAll();
    mesh.run(30 * 60_000);
    const ping = pinging(mesh);
    const before = mesh.hosts.map(({ process }) => process!.sessions.size);
    for (const { from, to, payload } of mesh.carried.slice()) {
      for (let i = 0; i < 20; i++) mesh.deliver(from, to, payload);
      mesh.deliver(from, to, payload.slice(0, -1));
      mesh.deliver(from, to, mesh.random.bytes(50));
      mesh.run(300, ping.tick);
    }
    expect(ping.lost).toEqual([]);
    mesh.run(60_000, ping.tick);
    expect(ping.lost).toEqual([]);
    for (const [i, { process }] of mesh.hosts.entries()) {
      expect(process!.sessions.size).toBeLessThanOrEqual(before[i]! + 1);
    }
    expect(mesh.hosts[0]!.events).toContain("session-message-dropped");
  });
});

describe("tables", () => {
  it("are pushed as differences only", () => {
    const mesh = new ToyMesh(3, 11);
    mesh.startAll();
    mesh.run(5_000);
    const [a, b, c] = mesh.hosts as [ToyHost, ToyHost, ToyHost];
    mesh.killProcess(c);
    mesh.run(12_000);
    a.process!.log.length = 0;
    mesh.showOverlay(a);
    expect(a.process!.log).toEqual([]);
    mesh.showOverlay(a, [a, b]);
    expect(a.process!.log.map((message) => message.kind)).toEqual(["peers", "floods", "sessions"]);
    expect([...a.process!.peers.keys()]).toEqual([b.shortId]);
    expect(a.process!.peers.get(b.shortId)).toMatchObject({ hops: [b.shortId], name: b.identity.id });
    expect([...a.process!.sessions.values()].map(({ peer }) => peer)).toEqual([b.shortId]);
  });

  it("that an earlier router left go when the overlay has had its time without them", () => {
    const mesh = new ToyMesh(3, 12);
    mesh.startAll();
    mesh.run(5_000);
    const [a, b, c] = mesh.hosts as [ToyHost, ToyHost, ToyHost];
    mesh.killRouter(a);
    mesh.startRouter(a);
    mesh.showOverlay(a, [a, b]);
    mesh.run(100_000);
    expect(a.process!.peers.has(c.shortId)).toBe(true);
    mesh.run(30_000);
    expect(a.process!.peers.has(c.shortId)).toBe(false);
    expect(a.process!.floods.get(a.shortId)!.hops).toEqual([b.shortId]);
    expect([...a.process!.sessions.values()].every(({ peer }) => peer === b.shortId)).toBe(true);
  });
});

/** Two hosts with a session, and how many `a` has agreed on. */
function settledPair(seed: number) {
  const mesh = new ToyMesh(2, seed);
  const [a, b] = mesh.hosts as [ToyHost, ToyHost];
  mesh.startAll();
  mesh.run(5_000);
  const established = () => a.events.filter((event) => event.includes("session-established")).length;
  return { mesh, a, b, established };
}

describe("whose datapath answers", () => {
  it("is not mistaken by a router that was held, which still notices a death", () => {
    const mesh = new ToyMesh(2, 17);
    const [a, b] = mesh.hosts as [ToyHost, ToyHost];
    mesh.startAll();
    mesh.run(5_000);
    const heldFor = (ms: number) => {
      const { router } = a;
      a.router = undefined;
      mesh.run(ms);
      a.router = router;
    };
    let wasDead = false;
    const watched = (ms: number) => mesh.run(ms, () => (wasDead ||= a.alive.get(b.identity.key) === false));
    heldFor(15_000);
    watched(10_000);
    expect(wasDead).toBe(false);
    mesh.killProcess(b);
    heldFor(15_000);
    watched(5_000);
    expect(wasDead).toBe(true);
  });

  it("is asked at once when the control connection ends, and not doubted for the silence of an idle path", () => {
    const mesh = new ToyMesh(2, 18);
    const [a, b] = mesh.hosts as [ToyHost, ToyHost];
    mesh.startAll();
    mesh.run(5_000);
    a.process!.log.length = 0;
    mesh.step(a, { kind: "neighbour-down", peer: b.identity.key });
    expect(a.process!.log).toEqual([{ kind: "probe-path", peer: b.shortId }]);

    mesh.run(70_000);
    a.process!.log.length = 0;
    mesh.step(a, { kind: "watch" });
    expect(a.process!.log).toEqual([{ kind: "probe-path", peer: b.shortId }]);

    a.process!.path = "alive";
    mesh.killProcess(b);
    mesh.run(60_000);
    expect(a.alive.get(b.identity.key)).toBe(true);
    a.process!.path = "dead";
    a.process!.router!({ kind: "path", peer: b.shortId, alive: false });
    mesh.run(100);
    expect(a.alive.get(b.identity.key)).toBe(false);
  });

  it("is told at once when the direct path dies, until it is heard again", () => {
    const mesh = new ToyMesh(2, 14);
    const [a, b] = mesh.hosts as [ToyHost, ToyHost];
    mesh.startAll();
    mesh.run(5_000);
    a.process!.router!({ kind: "path", peer: b.shortId, alive: false });
    mesh.run(100);
    expect(a.alive.get(b.identity.key)).toBe(false);
    mesh.run(3_000);
    expect(a.alive.get(b.identity.key)).toBe(true);
  });

  it("is tried with one new session when it speaks and does not answer, as after a clone of it was switched off", () => {
    const { mesh, a, b, established } = settledPair(15);
    const before = established();
    a.process!.router!({ kind: "path", peer: b.shortId, alive: false });
    mesh.run(3_000);
    expect(established()).toBe(before + 1);
    mesh.run(60_000);
    expect(established()).toBe(before + 1);
  });

  it("is tried with one new session also if the path died while no router ran, so that only the counters show it", () => {
    const { mesh, a, established } = settledPair(15);
    const before = established();
    a.process!.path = "dead";
    mesh.run(4_000);
    expect(established()).toBe(before + 1);
    mesh.run(60_000);
    expect(established()).toBe(before + 1);
  });

  it("is tried with new sessions, ever more seldom, while it is silent, though nothing is sent to it", () => {
    const { mesh, a, b, established } = settledPair(17);
    const before = established();
    // From now on no heartbeats.
    mesh.isNeighbour = () => false;
    a.process!.router!({ kind: "path", peer: b.shortId, alive: false });
    mesh.run(9_000);
    expect(established()).toBe(before);
    mesh.run(3_000);
    expect(established()).toBe(before + 1);
    const tried: number[] = [];
    for (let minute = 0; minute < 9; minute += 3) {
      const began = established();
      mesh.run(3 * 60_000);
      tried.push(established() - began);
    }
    expect(tried).toEqual([4, 1, 1]);
  });

  it("tells once of a MAC that two hosts claim, and forgets it when it is quiet for three minutes", () => {
    const mesh = new ToyMesh(2, 16);
    const [a, b] = mesh.hosts as [ToyHost, ToyHost];
    mesh.startAll();
    mesh.run(5_000);
    for (let minute = 0; minute < 3; minute++) {
      a.process!.router!({ kind: "mac-flapping", mac: "02:00:00:00:00:09", peers: [b.shortId, 0] });
      mesh.run(60_000);
    }
    expect(a.events.filter((name) => name === "mac-flapping")).toHaveLength(1);
    expect(a.router!.status().flapping).toEqual([{ mac: "02:00:00:00:00:09", between: [b.identity.key, undefined] }]);
    mesh.run(125_000);
    expect(a.router!.status().flapping).toEqual([]);
    for (let mac = 10; mac < 80; mac++) {
      a.process!.router!({ kind: "mac-flapping", mac: `02:00:00:00:00:${mac}`, peers: [b.shortId, 999] });
    }
    mesh.run(100);
    expect(a.router!.status().flapping.length).toBe(flappingMax);
  });
});
