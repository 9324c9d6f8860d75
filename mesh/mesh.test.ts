/** Many meshes in a toy world: targets, leaving, deadlines. The simulator has joining and routes. */
import { describe, expect, it } from "vitest";
import { decodeRecord } from "./peer-record.ts";
import { type ToyHost, ToyWorld } from "./testing/toy-world.ts";
import { decodeTopologyDelta } from "./wire.ts";

function line(world: ToyWorld, count: number): ToyHost[] {
  return Array.from({ length: count }, (_, i) =>
    world.launch({ host: `10.0.0.${i + 1}`, targets: i === 0 ? [] : [`10.0.0.${i}`] }),
  );
}

describe("a host that relays nothing", () => {
  /** In a ring of four, finds the host that forwards the second host's floods to the fourth. */
  const passesOn = (idle: readonly number[]) => {
    const world = new ToyWorld(9);
    const hosts = [1, 2, 3, 4].map((n) => {
      const targets = n === 1 ? [] : n === 4 ? ["10.0.0.3", "10.0.0.1"] : [`10.0.0.${n - 1}`];
      return world.launch({ host: `10.0.0.${n}`, targets, discovery: false, relays: !idle.includes(n) });
    });
    world.run(5_000);
    const [, second, , fourth] = hosts as [ToyHost, ToyHost, ToyHost, ToyHost];
    return hosts.flatMap(({ mesh }, at) =>
      mesh.view.routes.broadcastHops(second.key).includes(fourth.key) ? [at + 1] : [],
    );
  };

  it("that prefers not to relay forwards broadcasts only where there is no other path", () => {
    expect(passesOn([1])).toEqual([3]);
    expect(passesOn([3])).toEqual([1]);
    expect(passesOn([1, 3])).toEqual(passesOn([]));
  });
});

describe("targets", () => {
  it("notices within seven seconds that a long cut is healed", () => {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const world = new ToyWorld(seed);
      const [a, b] = line(world, 2) as [ToyHost, ToyHost];
      world.run(20_000);
      world.cut(a, b);
      world.run(60_000 + seed * 777);
      expect(a.connected.size).toBe(0);
      expect(a.mesh.view.peers.get(b.key)?.reachable).toBe(false);
      world.heal(a, b);
      // At worst a dial has just started: 3 s until it times out, 3 s of backoff, then the handshake.
      world.run(7_000);
      expect(a.connected.size, `seed ${seed}`).toBe(1);
      expect(a.mesh.view.peers.get(b.key)?.reachable).toBe(true);
    }
  });

  it("opens at most two connections beyond the limit, for peers that no other host reaches, and reports that at both ends", () => {
    const world = new ToyWorld(5);
    const a = world.launch({ host: "10.0.0.1", connectionLimit: 2 });
    const others = [2, 3, 4, 5, 6].map((i) =>
      world.launch({ host: `10.0.0.${i}`, targets: ["10.0.0.1"], discovery: false }),
    );
    world.run(20_000);
    expect(a.connected.size).toBe(4);
    const refused = others.find((host) => host.connected.size === 0);
    expect(refused?.mesh.status().connections).toMatchObject([
      { reason: { code: "connection-limit", byRemote: true } },
    ]);
    expect(a.mesh.status().counters["ended connection-limit"]).toBeGreaterThan(0);
  });
});

describe("routes", () => {
  it("drops a peer that leaves for good at once", () => {
    const world = new ToyWorld(8);
    const [a, b, c] = line(world, 3) as [ToyHost, ToyHost, ToyHost];
    world.run(20_000);
    b.step({ kind: "stop", leave: true });
    world.run(100);
    for (const host of [a, c]) {
      expect(host.mesh.view.peers.has(b.key)).toBe(false);
      expect([...host.connected]).not.toContain(b.key);
    }
  });
});

describe("deadlines", () => {
  it("are not held against a neighbour when we ourselves got no processor, as when a machine is suspended", () => {
    for (const frozenMs of [8_000, 11_000, 60_000, 3_600_000]) {
      const world = new ToyWorld(10);
      const hosts = line(world, 2);
      world.run(15_000);
      for (const host of hosts) host.frozenUntil = world.now + frozenMs;
      world.run(frozenMs + 20_000);
      for (const host of hosts) expect(host.events.filter(({ name }) => name === "connection-down")).toEqual([]);
    }
  });

  it("end a connection whose peer does not take what we send", () => {
    const world = new ToyWorld(12);
    const [a] = line(world, 2) as [ToyHost];
    world.run(5_000);
    const { connection } = a.mesh.status().connections[0] as { connection: number };
    a.step({ kind: "backlog", connection, bytes: 1_000_000 });
    world.run(25_000);
    expect(a.connected.size).toBe(1);
    a.step({ kind: "backlog", connection, bytes: 0 });
    world.run(25_000);
    expect(a.connected.size).toBe(1);
    a.step({ kind: "backlog", connection, bytes: 1_000_000 });
    world.run(34_000);
    expect(a.events.map(({ facts }) => facts["code"])).toContain("slow");
  });
});

describe("a newcomer", () => {
  it("is introduced by the neighbour that it met, together with that neighbour's own record", () => {
    const world = new ToyWorld(13);
    const [a, b] = line(world, 2) as [ToyHost, ToyHost];
    world.run(10_000);
    a.payloads.length = 0;
    const c = world.launch({ host: "10.0.0.3", targets: ["10.0.0.1"], discovery: false });
    world.run(500);
    const introduced = a.payloads.some((payload) => {
      const records = decodeTopologyDelta(payload);
      const keys = records.ok ? records.value.records.map((bytes) => decodeRecord(world.crypto, bytes)) : [];
      const named = keys.flatMap((record) => (record.ok ? [record.value.key] : []));
      return named.includes(a.key) && named.includes(c.key);
    });
    expect(introduced).toBe(true);
    expect(b.mesh.view.peers.get(c.key)?.reachable).toBe(true);
  });
});
