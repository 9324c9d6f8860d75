/** Two hosts that gossip does not connect find each other by probes, and no other host gains anything from these. */
import * as fc from "fast-check";
import { assert, expect, it } from "vitest";
import { fromHex, toHex } from "../base/bytes.ts";
import { standInCrypto } from "../crypto/testing/stand-in.ts";
import { decodeProbe, encodeProbe, probeKeyOf, probeKinds } from "./probe-wire.ts";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";

/** They have reached each other. Now both are off, and gossip carries nothing. */
function parted(crypto = standInCrypto) {
  const mesh = new ToyMesh(2, 31, true, crypto);
  const [a, b] = mesh.hosts as [ToyHost, ToyHost];
  const off = (host: ToyHost) => {
    mesh.killRouter(host);
    mesh.killProcess(host);
  };
  const boot = (host: ToyHost) => {
    mesh.startProcess(host);
    host.process!.path = "alive";
    mesh.startRouter(host);
    mesh.showOverlay(host, [host]);
  };
  mesh.startAll();
  for (const host of mesh.hosts) host.process!.path = "alive";
  mesh.run(5_000);
  mesh.weather = { loss: 1, repeat: 0, delayMsMax: 0 };
  mesh.hosts.forEach(off);
  const talk = () => [a.process!.send(mesh.now, b.process!), b.process!.send(mesh.now, a.process!)];
  return { mesh, a, b, off, boot, talk };
}

const elsewhere = { host: "192.0.2.9", port: 9 };

it("two hosts have a session again seconds after a reboot, also when one has a new address", () => {
  const { mesh, a, b, boot, talk } = parted();
  boot(a);
  mesh.run(600_000);
  b.address = "10.9.9.9";
  boot(b);
  mesh.run(4_000);
  expect(talk()).toEqual(["sent", "sent"]);
  expect(String.fromCharCode(...[...a.disk.values()][0]!)).toContain("10.9.9.9");
});

it("a host that was restored from a backup has the key of the pair", () => {
  const { mesh, a, off, boot, talk } = parted();
  const backup = new Map(a.disk);
  for (let boots = 0; boots < 3; boots++) {
    mesh.hosts.forEach(off);
    if (boots === 2) for (const [key, value] of backup) a.disk.set(key, value);
    mesh.hosts.forEach(boot);
    mesh.run(4_000);
    expect(talk()).toEqual(["sent", "sent"]);
  }
});

it("requests are small, and at most 25 s apart for as long as the member is missing", () => {
  const { mesh, a, boot } = parted();
  boot(a);
  const times = [mesh.now];
  mesh.run(3_600_000);
  times.push(...mesh.probes.map(({ at }) => at), mesh.now);
  expect(Math.max(...times.slice(1).map((at, before) => at - times[before]!))).toBeLessThan(25_000);
  expect(mesh.probes.length).toBeLessThan(220);
  expect(new Set(mesh.probes.map(({ probe }) => probe.datagram.length / 2))).toEqual(new Set([44]));
});

it("requests end, and the contact is deleted, when the member cannot return", () => {
  const { mesh, a, boot } = parted();
  mesh.absenceMsMax = 60_000;
  boot(a);
  mesh.run(600_000);
  expect(mesh.probes.at(-1)!.at).toBeLessThan(mesh.now - 530_000);
  expect(a.disk.size).toBe(0);
});

it("an ejected host gets no answer and no request", () => {
  const { mesh, a, b, boot } = parted();
  boot(b);
  mesh.run(3_000);
  const request = mesh.probes[0]!.probe;
  boot(a);
  mesh.killProcess(b);
  mesh.run(100);
  mesh.ejected.add(b.identity.key);
  mesh.probes.length = 0;
  mesh.step(a, { kind: "process", message: request });
  mesh.run(60_000);
  expect(mesh.probes).toEqual([]);
  expect(a.disk.size).toBe(0);
  expect(a.process!.log.findLast(({ kind }) => kind === "probe-indexes")).toMatchObject({ indexes: [] });
});

it("a fenced host sends no requests", () => {
  const { mesh, a, boot } = parted();
  mesh.fenced.add(a);
  boot(a);
  mesh.run(60_000);
  expect(mesh.probes).toEqual([]);
});

it("a copy of a neighbour gets no session by probes", () => {
  const { mesh, a, b, boot, talk } = parted();
  boot(a);
  mesh.showOverlay(a);
  b.address = "10.9.9.9";
  boot(b);
  mesh.run(10_000);
  expect(mesh.probes.some(({ from }) => from === a)).toBe(true);
  expect(talk()).not.toContain("sent");
});

it("replayed probes cause no meeting, no check of a signature, and no more bytes than they have", () => {
  let checks = 0;
  const verify: typeof standInCrypto.verify = (...words) => ++checks > 0 && standInCrypto.verify(...words);
  const { mesh, a, b, off, boot } = parted({ ...standInCrypto, verify });
  mesh.hosts.forEach(boot);
  mesh.run(4_000);
  const recorded = mesh.probes.map(({ probe }) => probe);
  expect(checks).toBeGreaterThan(0);
  off(b);
  checks = 0;
  const replayFrom = (endpoint: typeof elsewhere) => {
    mesh.step(a, { kind: "wake" });
    a.events.length = 0;
    for (const probe of recorded) {
      mesh.probes.length = 0;
      mesh.step(a, { kind: "process", message: { ...probe, endpoint } });
      expect(mesh.probes.map((sent) => sent.probe.datagram).join("").length).toBeLessThanOrEqual(probe.datagram.length);
    }
    expect({ checks, events: a.events }).toEqual({ checks: 0, events: [] });
  };
  replayFrom(elsewhere);
  mesh.run(61_000);
  replayFrom({ host: b.address, port: 6783 });
});

it("a member that answers from ever new ports moves its meeting once a second, and only under its own short id", () => {
  const { mesh, a, b, boot } = parted();
  mesh.hosts.forEach(boot);
  mesh.run(4_000);
  const pairKey = fromHex(JSON.parse(String.fromCharCode(...[...a.disk.values()][0]!)).pairKey)!;
  const [toA, toB] = [a, b].map(({ identity }) => probeKeyOf(standInCrypto, pairKey, identity.key));
  const send = (port: number, kind: "request" | "answer", echo: Uint8Array, shortId = b.shortId) => {
    const probe = { kind, shortId, cookie: new Uint8Array(8), echo, content: new Uint8Array() };
    const datagram = toHex(encodeProbe(standInCrypto, toA!, probe));
    mesh.step(a, { kind: "process", message: { kind: "probe", endpoint: { ...elsewhere, port }, datagram } });
  };
  a.events.length = 0;
  for (let port = 1; port <= 30; port++) {
    send(port, "request", new Uint8Array(8));
    send(port, "answer", decodeProbe(standInCrypto, toB!, fromHex(mesh.probes.at(-1)!.probe.datagram)!)!.cookie);
    mesh.run(100);
  }
  expect(a.events.filter((name) => name === "peer-found")).toHaveLength(3);
  mesh.probes.length = 0;
  send(31, "request", new Uint8Array(8), b.shortId + 1);
  expect(mesh.probes).toEqual([]);
});

it("the mesh hears where a member is that has moved without a pause", () => {
  const { mesh, a, b, boot } = parted();
  mesh.hosts.forEach(boot);
  mesh.run(4_000);
  const counters = a.process!.counters(mesh.now);
  assert(counters.kind === "counters");
  const message = { ...counters, peers: counters.peers.map((peer) => ({ ...peer, endpoint: elsewhere })) };
  const reports = () => a.router!.step(mesh.now, { kind: "process", message }).filter(({ kind }) => kind === "alive");
  expect(reports()).toEqual([{ kind: "alive", peer: b.identity.key, alive: true, endpoint: elsewhere }]);
  expect(reports()).toEqual([]);
});

it("a probe is read as it was written, and not at all after any change or in the other direction", async () => {
  const { a, b } = parted();
  const [key, reverse] = [a, b].map(({ identity }) => probeKeyOf(standInCrypto, new Uint8Array(32), identity.key));
  const cookie = fc.uint8Array({ minLength: 8, maxLength: 8 });
  const probes = fc.record({
    kind: fc.constantFrom(...probeKinds),
    shortId: fc.integer({ min: 1, max: 0xffffffff }),
    cookie,
    echo: cookie,
    content: fc.uint8Array(),
  });
  await fc.assert(
    fc.property(probes, fc.nat(), fc.integer({ min: 1, max: 255 }), (probe, place, bits) => {
      const datagram = encodeProbe(standInCrypto, key!, probe);
      expect(decodeProbe(standInCrypto, key!, datagram)).toEqual(probe);
      expect(decodeProbe(standInCrypto, reverse!, datagram)).toBeUndefined();
      const at = place % datagram.length;
      expect(decodeProbe(standInCrypto, key!, datagram.slice(0, at))).toBeUndefined();
      expect(decodeProbe(standInCrypto, key!, datagram.with(at, datagram[at]! ^ bits))).toBeUndefined();
    }),
  );
});
