/** A router that restarts while its datapath answers, and cases that are not a restart. */
import { describe, expect, it } from "vitest";
import { mesh } from "../../base/generated/mesh.js";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { ownRecordKey } from "../own-record.ts";
import { decodeRecord } from "../peer-record.ts";
import { type ToyHost, ToyWorld } from "../testing/toy-world.ts";

function threeHosts(world: ToyWorld): [ToyHost, ToyHost, ToyHost] {
  const hosts = [1, 2, 3].map((i) => world.launch({ host: `10.0.0.${i}`, targets: i === 1 ? [] : ["10.0.0.1"] }));
  world.run(20_000);
  for (const host of hosts)
    for (const peer of hosts) if (peer !== host) host.step({ kind: "datapath", peer: peer.key, alive: true });
  return hosts as [ToyHost, ToyHost, ToyHost];
}

function recordKeptBy({ durable }: ToyHost) {
  return decodeRecord(standInCrypto, mesh.OwnRecord.decode(durable.get(ownRecordKey) as Uint8Array).record);
}

describe("restart", () => {
  it("is invisible within the restart window while the datapath answers", () => {
    const world = new ToyWorld(1);
    const [a, b, c] = threeHosts(world);
    const published = [a, c].map((host) => host.publishedAt.length);
    const shortId = b.mesh.view.peers.get(b.key)?.shortId;
    world.kill(b);
    for (let second = 0; second < 10; second++) {
      world.run(1_000);
      for (const host of [a, c]) {
        expect(host.mesh.view.routes.nextHops(b.key)[0]).toBe(b.key);
        expect(host.mesh.view.peers.get(b.key)).toMatchObject({ stale: true, reachable: true });
      }
    }
    expect([a, c].map((host) => host.publishedAt.length)).toEqual(published);
    expect(a.mesh.status().connections.map(({ state }) => state)).toContain("stale");

    const again = world.launch({ ...b.options, durable: b.durable });
    for (let tick = 0; tick < 200; tick++) {
      world.run(20);
      for (const host of [a, c]) expect(host.mesh.view.routes.nextHops(b.key)[0]).toBe(b.key);
    }
    expect(again.connected.size).toBe(2);
    expect(again.mesh.view.peers.get(again.key)?.shortId).toBe(shortId);
    expect(a.mesh.view.peers.get(b.key)?.stale).toBe(false);
  });

  it("keeps the peer when both hosts dial at once, and the end of one connection overtakes the other's start", () => {
    let overtaken = 0;
    for (let seed = 1; seed <= 10; seed++) {
      const world = new ToyWorld(seed);
      const hosts = [1, 2].map((i) => world.launch({ host: `10.0.0.${i}`, targets: [`10.0.0.${3 - i}`] }));
      world.run(10_000);
      for (const host of hosts) world.kill(host);
      const latenciesMs = [1, 1, 1, 50];
      world.drawLatencyMs = () => latenciesMs.shift() ?? 1;
      const [a, b] = hosts.map(({ options, durable }) => world.launch({ ...options, durable })) as [ToyHost, ToyHost];
      world.run(10_000);
      const ends = [...a.events, ...b.events].filter(({ name }) => name === "connection-down");
      for (const { facts } of ends) expect(facts).toMatchObject({ code: "duplicate-connection", stale: true });
      overtaken += ends.length;
      expect(a.mesh.view.peers.get(b.key)).toMatchObject({ stale: false, reachable: true });
    }
    expect(overtaken).toBeGreaterThan(0);
  });

  it("is over when the router refuses its former neighbour for lack of room", () => {
    const world = new ToyWorld(4);
    const hosts = [1, 2, 3, 4, 5, 6].map((i) =>
      world.launch({ host: `10.0.0.${i}`, targets: i === 1 ? [] : ["10.0.0.1"] }),
    );
    world.run(20_000);
    const [first, ...others] = hosts as [ToyHost, ...ToyHost[]];
    for (const host of others) host.step({ kind: "datapath", peer: first.key, alive: true });
    world.kill(first);
    const again = world.launch({ ...first.options, durable: first.durable, connectionLimit: 2, discovery: false });
    for (let tick = 0; tick < 500; tick++) {
      world.run(20);
      for (const host of others) expect(host.mesh.view.peers.get(first.key)?.reachable).toBe(true);
    }
    expect(again.connected.size).toBeLessThan(others.length);
    for (const host of others) {
      expect(host.mesh.view.peers.get(first.key)?.stale).toBe(false);
      expect(again.mesh.view.peers.get(host.key)).toMatchObject({ reachable: true, stale: false });
    }
  });

  it("is announced once the restart window is over", () => {
    const world = new ToyWorld(2);
    const [a, b, c] = threeHosts(world);
    world.kill(b);
    world.run(119_000);
    expect(a.mesh.view.peers.get(b.key)?.reachable).toBe(true);
    world.run(3_000);
    for (const host of [a, c]) expect(host.mesh.view.peers.get(b.key)?.reachable).toBe(false);
  });

  it("is no restart when the datapath is silent, too: the link goes at once", () => {
    const world = new ToyWorld(3);
    const [a, b] = threeHosts(world);
    a.step({ kind: "datapath", peer: b.key, alive: false });
    world.kill(b);
    world.run(200);
    expect(a.mesh.view.routes.nextHops(b.key)).not.toContain(b.key);
  });

  it.each([true, false])(
    "so soon after another that no datapath was told of yet waits for its word: alive %s",
    (alive) => {
      const world = new ToyWorld(9);
      const a = world.launch({ host: "10.0.0.1", targets: [] });
      const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
      world.run(1_000);
      expect(a.mesh.view.peers.get(b.key)).toMatchObject({ reachable: true, stale: false });
      world.kill(b);
      world.run(1_000);
      expect(a.mesh.view.peers.get(b.key)).toMatchObject({ reachable: true, stale: true });
      if (alive) a.step({ kind: "datapath", peer: b.key, alive: true });
      world.run(6_000);
      expect(a.mesh.view.peers.get(b.key)?.reachable ?? false).toBe(alive);
    },
  );

  it("is no restart when the peer says goodbye", () => {
    const world = new ToyWorld(4);
    const [a, b, c] = threeHosts(world);
    b.step({ kind: "stop", leave: false });
    world.run(200);
    for (const host of [a, c])
      expect(host.mesh.view.peers.get(b.key)).toMatchObject({ reachable: false, stale: false });
  });

  it("supersedes the record of the launch before, even with the state lost", () => {
    const world = new ToyWorld(5);
    const [a, b] = threeHosts(world);
    world.kill(b);
    world.run(1_000);
    const again = world.launch({ ...b.options, durable: new Map() });
    world.run(20_000);
    expect(a.mesh.view.peers.get(b.key)?.shortId).toBe(again.mesh.view.peers.get(again.key)?.shortId);
    expect(a.mesh.view.peers.get(b.key)?.reachable).toBe(true);
    expect(again.mesh.status().fenced).toBeUndefined();
  });

  it("starts above the incarnation of the launch before, with the view that it had", () => {
    const world = new ToyWorld(7);
    const [a, b, c] = threeHosts(world);
    world.kill(b);
    const past = recordKeptBy(b);
    for (const host of [a, c]) world.cut(b, host);
    const again = world.launch({ ...b.options, durable: b.durable });
    const present = recordKeptBy(b);
    expect(past.ok && present.ok && present.value.incarnation - past.value.incarnation).toBe(1);
    expect([...again.mesh.view.peers.keys()].sort()).toEqual([a.key, b.key, c.key].sort());
    for (const host of [a, c]) {
      expect(again.mesh.view.peers.get(host.key)).toMatchObject({ reachable: true, stale: true });
      expect(again.mesh.view.peers.get(host.key)?.underlay?.host).toBe(host.host);
    }
    world.run(40_000);
    expect(again.mesh.view.peers.get(a.key)?.reachable).toBe(false);
  });
});
