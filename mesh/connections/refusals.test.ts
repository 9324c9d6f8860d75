/** Refusals and their reasons at both ends; duplicates, twins, invalid data and floods. */
import { describe, expect, it } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { latencyMs, type ToyHost, ToyWorld } from "../testing/toy-world.ts";
import { encodeTopologyDelta } from "../wire.ts";

const secrets = (...fills: readonly number[]) => fills.map((fill) => new Uint8Array(32).fill(fill));

function reasonsAt(host: ToyHost): string[] {
  return host.events.filter(({ name }) => name === "connection-refused").map(({ facts }) => String(facts["code"]));
}

function expectRefusedAtBothEnds(a: ToyHost, b: ToyHost, code: string): void {
  for (const host of [a, b]) expect(reasonsAt(host)).toContain(code);
}

describe("refusals", () => {
  it("refuses a wrong password with the reason at both ends, and disturbs nobody", () => {
    const world = new ToyWorld(1);
    const [a, b] = [1, 2].map((i) =>
      world.launch({ host: `10.0.0.${i}`, targets: i === 2 ? ["10.0.0.1"] : [], secrets: secrets(1) }),
    ) as [ToyHost, ToyHost];
    world.run(5_000);
    const published = a.publishedAt.length;
    const stranger = world.launch({ host: "10.0.0.9", targets: ["10.0.0.1"], secrets: secrets(2) });
    const open = world.launch({ host: "10.0.0.8", targets: ["10.0.0.1"] });
    world.run(30_000);
    expectRefusedAtBothEnds(a, stranger, "wrong-password");
    expectRefusedAtBothEnds(a, open, "wrong-password");
    expect(stranger.mesh.status().connections).toMatchObject([
      { state: "failed", target: "10.0.0.1", reason: { code: "wrong-password" } },
    ]);
    // The end that was dialled shows them as well, once each however often they try.
    const failed = a.mesh.status().connections.filter(({ state }) => state === "failed");
    expect(failed.map(({ address, reason }) => `${address.split(":")[0]} ${reason?.code}`).toSorted()).toEqual([
      "10.0.0.8 wrong-password",
      "10.0.0.9 wrong-password",
    ]);
    expect([...a.connected]).toEqual([b.key]);
    expect(a.mesh.view.peers.size).toBe(2);
    expect(a.publishedAt.length).toBe(published);
    expect(a.events.filter(({ name }) => name === "connection-down")).toEqual([]);
  });

  it("connects hosts that have one of several passwords in common, at the first attempt", () => {
    const [newOnly, both, oldOnly] = [secrets(2), secrets(2, 1), secrets(1)];
    const meets = (dialers: readonly Uint8Array[], listeners: readonly Uint8Array[]) => {
      const world = new ToyWorld(1);
      const a = world.launch({ host: "10.0.0.1", secrets: listeners });
      const b = world.launch({ host: "10.0.0.2", secrets: dialers, targets: ["10.0.0.1"] });
      world.run(400);
      return a.connected.size === 1 && reasonsAt(b).length === 0;
    };
    expect([meets(both, oldOnly), meets(oldOnly, both), meets(newOnly, both), meets(both, newOnly)]).toEqual([
      true,
      true,
      true,
      true,
    ]);
    expect([meets(newOnly, oldOnly), meets(secrets(3, 4), both)]).toEqual([false, false]);
  });

  it("reports a wrong password once for all of its own, and pauses then", () => {
    const world = new ToyWorld(1);
    const a = world.launch({ host: "10.0.0.1", secrets: secrets(1) });
    const b = world.launch({ host: "10.0.0.2", secrets: secrets(2, 3), targets: ["10.0.0.1"] });
    world.run(900);
    expect(reasonsAt(b)).toEqual(["wrong-password"]);
    expect(reasonsAt(a)).toEqual(["wrong-password"]);
  });

  it("refuses to connect to itself, and tries it seldom", () => {
    const world = new ToyWorld(2);
    const a = world.launch({ host: "10.0.0.1", targets: ["10.0.0.1"] });
    world.run(300_000);
    expect(reasonsAt(a)).toContain("self");
    expect(reasonsAt(a).length).toBeLessThan(40);
    expect(a.connected.size).toBe(0);
    expect(a.mesh.status().fenced).toBeUndefined();
  });

  it("refuses another key with the same name", () => {
    // A hash of one byte makes collisions of names.
    const crypto = {
      ...standInCrypto,
      sha256: (...parts: readonly Uint8Array[]) =>
        new Uint8Array(32).fill((standInCrypto.sha256(...parts)[0] as number) & 3),
    };
    const world = new ToyWorld(3, crypto);
    const a = world.launch({ host: "10.0.0.1", identitySeed: 1 });
    const idOf = (seed: number) => hostIdOf(crypto, crypto.signingPublicKey(new Uint8Array(32).fill(seed)));
    const other = Array.from({ length: 200 }, (_, i) => i + 2).find((seed) => idOf(seed) === idOf(1)) as number;
    const b = world.launch({ host: "10.0.0.2", identitySeed: other, targets: ["10.0.0.1"] });
    world.run(3_000);
    expect(a.key).not.toBe(b.key);
    expectRefusedAtBothEnds(a, b, "duplicate-id");
  });

  it("refuses another mesh, and another explicit range while there is no mesh", () => {
    const world = new ToyWorld(4);
    const [a, b] = [1, 2].map((i) => world.launch({ host: `10.0.0.${i}`, name: `h${i}` })) as [ToyHost, ToyHost];
    world.launch({ host: "10.0.0.3", name: "h3", targets: ["10.0.0.2"], discovery: false });
    world.run(2_000);
    a.step({ kind: "mesh-id", meshId: new Uint8Array(16).fill(1) });
    b.step({ kind: "mesh-id", meshId: new Uint8Array(16).fill(2) });
    b.step({ kind: "connect", targets: ["10.0.0.1"], replace: false });
    world.run(3_000);
    expectRefusedAtBothEnds(a, b, "other-mesh");
    const told = (host: ToyHost) => host.mesh.status().otherMeshes;
    expect(told(a)).toMatchObject([
      {
        meshId: new Uint8Array(16).fill(2),
        name: "h2",
      },
    ]);
    expect(told(b)).toMatchObject([{ meshId: new Uint8Array(16).fill(1), name: "h1" }]);
    world.run(180_000);
    expect(told(a).length).toBe(1);
    b.step({ kind: "forget", targets: ["10.0.0.1"] });
    world.run(240_000);
    for (const host of [a, b]) host.step({ kind: "wake" });
    expect([...told(a), ...told(b)]).toEqual([]);

    const range = (host: string, rangeText: string, rangeExplicit: boolean) =>
      world.launch({
        host,
        rangeText,
        rangeExplicit,
        targets: host === "10.1.0.1" ? [] : ["10.1.0.1"],
        discovery: false,
      });
    const c = range("10.1.0.1", "10.1.0.0/16", true);
    const d = range("10.1.0.2", "10.2.0.0/16", true);
    const e = range("10.1.0.3", "10.32.0.0/12", false);
    world.run(3_000);
    expectRefusedAtBothEnds(c, d, "other-range");
    expect([...c.connected]).toEqual([e.key]);

    const [f, g] = ["10.2.0.1", "10.2.0.2"].map((host) =>
      world.launch({ host, mode: host === "10.2.0.1" ? "routed" : "bridged", targets: ["10.2.0.1"], discovery: false }),
    );
    world.run(3_000);
    expectRefusedAtBothEnds(f as ToyHost, g as ToyHost, "other-mode");
  });

  it("refuses a host that shall not route while the other one does or may, and no other for its mode", () => {
    const meshId = new Uint8Array(16).fill(1);
    const meets = (mode: string | undefined, founded: string | undefined, joins: string | undefined) => {
      const world = new ToyWorld(5);
      const a = world.launch({ host: "10.0.0.1", mode });
      if (founded !== undefined) a.step({ kind: "mesh-id", meshId, mode: founded });
      const b = world.launch({ host: "10.0.0.2", mode: joins, targets: ["10.0.0.1"] });
      world.run(3_000);
      if (a.connected.size > 0) return true;
      expectRefusedAtBothEnds(a, b, "other-mode");
      return false;
    };
    for (const joins of [undefined, "bridged"]) {
      expect([meets("routed", "routed", joins), meets("routed", undefined, joins)]).toEqual([false, false]);
      expect([meets(undefined, "bridged", joins), meets(undefined, undefined, joins)]).toEqual([true, true]);
    }
    expect([meets("routed", "routed", "routed"), meets("routed", undefined, "routed")]).toEqual([true, true]);
    expect([meets("bridged", "bridged", "routed"), meets("routed", "bridged", undefined)]).toEqual([true, true]);
    expect(meets(undefined, undefined, "routed")).toBe(false);
  });

  it("refuses a host that would route another range than the mesh that routes", () => {
    const world = new ToyWorld(6);
    const a = world.launch({ host: "10.0.0.1", mode: "routed", rangeText: "10.1.0.0/16" });
    a.step({ kind: "mesh-id", meshId: new Uint8Array(16).fill(1), mode: "routed" });
    const join = (host: string, rangeText: string) =>
      world.launch({ host, mode: "routed", rangeText, targets: ["10.0.0.1"], discovery: false });
    const [b, c] = [join("10.0.0.2", "10.32.0.0/12"), join("10.0.0.3", "10.1.0.0/16")];
    world.run(3_000);
    expectRefusedAtBothEnds(a, b, "other-range");
    expect([...a.connected]).toEqual([c.key]);
  });
});

describe("refusals shown at the end that was dialled", () => {
  it("are bounded, forgotten with time, and gone once the host is a neighbour", () => {
    const world = new ToyWorld(8);
    const a = world.launch({ host: "10.0.0.1", secrets: secrets(1) });
    const failed = () => a.mesh.status().connections.filter(({ state }) => state === "failed");
    const wrong = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"], secrets: secrets(2) });
    world.run(3_000);
    expect(failed()).toHaveLength(1);
    world.powerOff(wrong);
    world.launch({ ...wrong.options, secrets: secrets(1), durable: wrong.durable });
    world.run(3_000);
    expect(failed()).toEqual([]);
    expect(a.connected.size).toBe(1);
    const strangers = Array.from({ length: 20 }, (_, i) =>
      world.launch({ host: `10.0.1.${i}`, targets: ["10.0.0.1"], secrets: secrets(3) }),
    );
    world.run(5_000);
    expect(failed()).toHaveLength(16);
    for (const stranger of strangers) world.powerOff(stranger);
    world.run(125_000);
    expect(failed()).toEqual([]);
  });
});

describe("duplicates", () => {
  it("keeps one connection when both dial at once, without losing the neighbour", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const world = new ToyWorld(seed);
      const a = world.launch({ host: "10.0.0.1", targets: ["10.0.0.2"] });
      const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
      world.run(20_000);
      for (const host of [a, b]) {
        expect(host.mesh.status().connections.map(({ state }) => state)).toEqual(["established"]);
        expect(host.events.filter(({ name }) => name === "connection-down")).toEqual([]);
      }
      expect(a.mesh.status().connections[0]?.outbound).toBe(!b.mesh.status().connections[0]?.outbound);
    }
  });

  it.each([
    ["10.0.0.1", "2001:db8::1"],
    ["2001:db8::1", "10.0.0.1"],
  ])("returns to the first target, %s, after the peer answered at the second", (first, second) => {
    for (let seed = 1; seed <= 20; seed++) {
      const world = new ToyWorld(seed);
      let a = world.launch({ host: first, identitySeed: 1 });
      world.hosts.set(second, a);
      const b = world.launch({ host: "10.0.0.2", targets: [first, second] });
      world.run(20_000);
      const used = () => b.mesh.status().connections.find(({ state }) => state === "established")?.address;
      expect(used(), "without history").toContain("10.0.0.1");
      world.kill(a);
      world.run(5_000);
      a = world.launch({ host: first, identitySeed: 1, discovery: false });
      world.hosts.set(second, a);
      world.run(20_000);
      expect(used(), `seed ${seed}`).toContain(first);
    }
  });

  it("reports no refusal of a neighbour that dials again, several times at once", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = new ToyWorld(seed);
      const targets = ["one", "two", "three", "four"];
      for (const name of targets) world.names.set(name, "10.0.0.1");
      const a = world.launch({ host: "10.0.0.1" });
      const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
      world.run(5_000);
      b.step({ kind: "connect", targets, replace: false });
      world.run(20_000);
      expect(a.mesh.status().connections.map(({ state }) => state)).toEqual(["established"]);
      expect([...a.events, ...b.events].filter(({ name }) => name === "connection-down" || name === "fenced")).toEqual(
        [],
      );
    }
  });
});

describe("twins", () => {
  it("fences both when a peer meets one identity twice, and names both addresses", () => {
    const world = new ToyWorld(5);
    const a = world.launch({ host: "10.0.0.1" });
    const original = world.launch({ host: "10.0.0.2", identitySeed: 77, targets: ["10.0.0.1"] });
    world.run(10_000);
    const clone = world.launch({ host: "10.0.0.3", identitySeed: 77, targets: ["10.0.0.1"] });
    world.run(5_000);
    for (const host of [original, clone]) {
      const addresses = host.mesh.status().fenced?.addresses.join(" ") ?? "";
      expect(addresses).toContain("10.0.0.2");
      expect(addresses).toContain("10.0.0.3");
    }
    expectRefusedAtBothEnds(a, clone, "cloned-identity");
    expect([...a.connected]).toEqual([original.key]);
    const newcomer = world.launch({ host: "10.0.0.4", targets: ["10.0.0.2"] });
    world.run(5_000);
    expect(newcomer.connected.has(original.key)).toBe(true);
    const published = newcomer.mesh.view.peers.get(original.key)?.connections.map(({ peer }) => peer);
    expect(published).toEqual([a.key]);
    for (const host of [a, newcomer]) world.powerOff(host);
    world.run(120_000);
    expect(original.mesh.status().fenced, "the fence of a host that is cut off from its mesh").toBeDefined();
  });

  it.each(["10.0.0.1", "10.0.0.2"])(
    "keeps the fence while a twin dials %s, and lifts it when the twin is gone",
    (target) => {
      const world = new ToyWorld(5);
      world.launch({ host: "10.0.0.1" });
      const original = world.launch({ host: "10.0.0.2", identitySeed: 77, targets: ["10.0.0.1"] });
      world.run(10_000);
      const clone = world.launch({ host: "10.0.0.3", identitySeed: 77, targets: [target] });
      const history = (host: typeof clone) =>
        host.events.map(({ name }) => name).filter((name) => name.startsWith("fence"));
      world.run(900_000);
      expect([original, clone].map(history)).toEqual([["fenced"], ["fenced"]]);
      world.powerOff(clone);
      world.run(23_000);
      expect(history(original)).toEqual(["fenced", "fence-lifted"]);
      const newcomer = world.launch({ host: "10.0.0.4", targets: ["10.0.0.2"] });
      world.run(5_000);
      expect(newcomer.mesh.view.peers.get(original.key)?.connections).toHaveLength(2);
    },
  );

  it("fences both when two of one identity meet each other", () => {
    const world = new ToyWorld(7);
    const original = world.launch({ host: "10.0.0.2", identitySeed: 77 });
    const clone = world.launch({ host: "10.0.0.3", identitySeed: 77, targets: ["10.0.0.2"] });
    world.run(5_000);
    expectRefusedAtBothEnds(original, clone, "cloned-identity");
    for (const host of [original, clone]) {
      expect(reasonsAt(host)).not.toContain("self");
      expect(host.connected.size).toBe(0);
    }
    expect(original.mesh.status().fenced?.addresses.join(" ")).toContain("10.0.0.3");
    expect(clone.mesh.status().fenced?.addresses.join(" ")).toContain("10.0.0.2");
  });

  it("takes nobody for a living one who went dark before it answered, though all it had sent came later", () => {
    let seenAlive = 0;
    for (let livedMs = 1; livedMs <= 60; livedMs++) {
      const world = new ToyWorld(9);
      const a = world.launch({ host: "10.0.0.1" });
      world.launch({ host: "10.0.0.2", identitySeed: 77, targets: ["10.0.0.1"] });
      world.run(10_000);
      const clone = world.launch({ host: "10.0.0.3", identitySeed: 77, targets: ["10.0.0.1"] });
      const seen = () => a.events.filter(({ name }) => name === "twin-seen").length;
      world.run(livedMs);
      world.powerOff(clone);
      world.run(latencyMs + 1);
      const whenAllCame = seen();
      world.run(5_000);
      expect(seen(), `lived for ${livedMs} ms`).toBe(whenAllCame);
      seenAlive += whenAllCame;
    }
    expect(seenAlive).toBeGreaterThan(0);
  });
});

describe("nonsense", () => {
  it("in a record harms nobody's connection, and is told with who sent it", () => {
    const world = new ToyWorld(12);
    const [a, b] = [1, 2].map((i) => world.launch({ host: `10.0.0.${i}`, targets: i === 2 ? ["10.0.0.1"] : [] })) as [
      ToyHost,
      ToyHost,
    ];
    world.run(3_000);
    const random = seededRandom(5);
    const deltas = [
      random.bytes(50),
      encodeTopologyDelta({ records: [random.bytes(200), new Uint8Array(0)], patches: [random.bytes(60)] }),
    ];
    for (const payload of deltas) {
      for (const output of a.mesh.step(world.now, { kind: "topology", source: b.key, payload })) {
        expect(output.kind).not.toBe("close");
        expect(output.kind).not.toBe("neighbour-down");
      }
    }
    world.run(20_000);
    expect([...a.connected]).toEqual([b.key]);
    const { refusedRecords } = a.mesh.status();
    expect(refusedRecords.map(({ peer }) => peer)).toContain(b.key);
    expect(refusedRecords.reduce((sum, { count }) => sum + count, 0)).toBeGreaterThanOrEqual(2);
  });

  it("closes a connection that sends random bytes as malformed", () => {
    const random = seededRandom(9);
    for (let round = 0; round < 50; round++) {
      const world = new ToyWorld(round);
      const a = world.launch({ host: "10.0.0.1" });
      const closed: number[] = [];
      const collect = (outputs: ReturnType<typeof a.mesh.step>) => {
        for (const output of outputs) if (output.kind === "close") closed.push(output.connection);
      };
      const remote = { host: "192.0.2.1", port: 5_000 };
      collect(a.mesh.step(world.now, { kind: "accepted", connection: 2, remote, local: { host: a.host, port: 6783 } }));
      const channel = { publicKey: random.bytes(32), exporter: random.bytes(32) };
      collect(a.mesh.step(world.now, { kind: "secured", connection: 2, channel }));
      collect(
        a.mesh.step(world.now, { kind: "bytes", connection: 2, bytes: random.bytes(1 + (random.uint32() % 6_000)) }),
      );
      const framed = random.bytes(104);
      framed.set([0, 0, 0, 100]);
      collect(a.mesh.step(world.now, { kind: "bytes", connection: 2, bytes: framed }));
      collect(a.mesh.step(world.now + 10_000, { kind: "wake" }));
      expect(closed).toEqual([2]);
    }
  });

  it("names the address of a flood of handshakes in the log, once in ten seconds", () => {
    const world = new ToyWorld(10);
    const a = world.launch({ host: "10.0.0.1" });
    const ends = { remote: { host: "192.0.2.7", port: 1_024 }, local: { host: a.host, port: 6783 } };
    let connection = 0;
    const warningsAfter = (attempts: number) => {
      for (let count = 0; count < attempts; count++) {
        connection += 2;
        a.step({ kind: "accepted", connection, ...ends });
        a.step({ kind: "closed", connection, reason: "reset" });
      }
      return a.events.filter(({ name }) => name === "handshakes-limited");
    };
    const warning = { level: "warn", facts: { address: "192.0.2.7", limit: "rate-limited" } };
    expect(warningsAfter(10)).toEqual([]);
    expect(warningsAfter(500)).toMatchObject([warning]);
    world.run(10_000);
    expect(warningsAfter(500)).toMatchObject([warning, warning]);
  });

  it("bounds what ten thousand attempts may cost", () => {
    const world = new ToyWorld(10);
    const a = world.launch({ host: "10.0.0.1" });
    let closed = 0;
    for (let i = 0; i < 10_000; i++) {
      const remote = { host: `192.0.${i % 7}.${i % 250}`, port: 1_024 + i };
      const local = { host: a.host, port: 6783 };
      for (const output of a.mesh.step(world.now, { kind: "accepted", connection: 2 * i + 2, remote, local }))
        if (output.kind === "close") closed++;
    }
    expect(closed).toBeGreaterThanOrEqual(10_000 - 256);
    expect(a.mesh.status().connections.length).toBeLessThanOrEqual(256);
    world.run(10_000);
    expect(a.mesh.status().connections).toEqual([]);
  });
});
