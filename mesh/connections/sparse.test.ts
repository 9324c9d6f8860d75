/** Many meshes with fewer connections than there are hosts: users see one mesh, even when hosts leave or are cut off. */
import { describe, expect, it } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { type HostOptions, type ToyHost, ToyWorld } from "../testing/toy-world.ts";

const isFull = process.env["WEAVE_TEST_FULL"] !== undefined;
/** Much is simulated, and the machine may be busy: 120 hosts take a minute of a core to themselves. */
const patienceMs = isFull ? 1_200_000 : 120_000;
const addressOf = (i: number) => `10.0.${i >> 8}.${i & 255}`;

interface Sparse {
  readonly world: ToyWorld;
  readonly hosts: readonly ToyHost[];
}

/** Hosts that all have the first one as their target, launched within two seconds. */
function launch(seed: number, count: number, connectionLimit: number, change: Partial<HostOptions> = {}): Sparse {
  const world = new ToyWorld(seed);
  const hosts = Array.from({ length: count }, (_, i) => {
    const targets = i === 0 ? [] : [addressOf(1)];
    world.run(2_000 / count);
    return world.launch({ host: addressOf(i + 1), identitySeed: i + 1, connectionLimit, targets, ...change });
  });
  return { world, hosts };
}

function reachedBy(host: ToyHost): ReadonlySet<PeerKey> {
  return new Set([...host.mesh.view.peers.values()].filter(({ reachable }) => reachable).map(({ key }) => key));
}

/** All running hosts reach each other. */
function expectWhole(hosts: readonly ToyHost[]): void {
  const living = hosts.filter(({ alive }) => alive);
  const keys = new Set(living.map(({ key }) => key));
  for (const host of living) expect(reachedBy(host)).toEqual(keys);
}

function degrees(hosts: readonly ToyHost[]): readonly number[] {
  return hosts.filter(({ alive }) => alive).map((host) => host.connected.size);
}

function linksOf(hosts: readonly ToyHost[]): ReadonlySet<string> {
  return new Set(hosts.flatMap((host) => [...host.connected].map((peer) => `${host.key} ${peer}`)));
}

const publications = (hosts: readonly ToyHost[]) => hosts.map((host) => host.published);

describe("a mesh beyond its limit of connections", () => {
  it(
    "holds together within the limit although all hosts were given one target, is quiet, and changes little as hosts come and go",
    () => {
      const { world, hosts } = isFull ? launch(1, 120, 10) : launch(1, 24, 6);
      const limit = isFull ? 10 : 6;
      world.run(30_000);
      expectWhole(hosts);
      expect(Math.max(...degrees(hosts))).toBeLessThanOrEqual(limit);
      expect(Math.min(...degrees(hosts))).toBeGreaterThanOrEqual(3);
      for (const host of hosts) expect(host.mesh.status().sparse).toBe(true);

      const rows = hosts.flatMap((host) => host.mesh.status().connections.filter(({ target }) => target !== undefined));
      expect(rows.filter(({ state }) => state === "not-needed").length).toBeGreaterThan(hosts.length / 2);
      expect(rows.filter(({ state }) => state === "retrying" || state === "failed")).toEqual([]);

      const [settled, published] = [linksOf(hosts), publications(hosts)];
      const told = hosts[0] as ToyHost;
      const accepted = told.nextAccept;
      world.run(60_000);
      expect(linksOf(hosts)).toEqual(settled);
      expect(publications(hosts)).toEqual(published);
      // Hosts whose target is full back off: each makes a few attempts, less and less often.
      expect((told.nextAccept - accepted) / 2).toBeLessThan(4 * hosts.length);

      const late = world.launch({
        host: addressOf(999),
        identitySeed: 999,
        connectionLimit: limit,
        targets: [addressOf(7)],
      });
      world.run(30_000);
      const all = [...hosts, late];
      expectWhole(all);
      const joined = linksOf(all);
      expect([...settled].filter((link) => !joined.has(link)).length).toBeLessThanOrEqual(4 * limit);
      world.kill(hosts[20] as ToyHost);
      world.run(30_000);
      expectWhole(all);
      expect([...linksOf(all)].filter((link) => !joined.has(link)).length).toBeLessThanOrEqual(4 * limit);
    },
    patienceMs,
  );

  it(
    "grows by a few connections a newcomer while others keep coming, and makes the rest once they stop",
    () => {
      const [count, limit] = [40, 16];
      const world = new ToyWorld(3);
      const hosts = Array.from({ length: count }, (_, i) => {
        world.run(300);
        const targets = i === 0 ? [] : [addressOf(1)];
        return world.launch({ host: addressOf(i + 1), identitySeed: i + 1, connectionLimit: limit, targets });
      });
      world.run(900);
      for (const host of hosts.slice(0, -2)) expect(reachedBy(host).size).toBeGreaterThanOrEqual(count - 2);
      const late = degrees(hosts.slice(2 * limit));
      expect(Math.max(...late)).toBeLessThan(limit - 4);
      world.run(15_000);
      expectWhole(hosts);
      expect(Math.min(...degrees(hosts))).toBeGreaterThanOrEqual(limit - 6);
    },
    patienceMs,
  );

  it(
    "keeps what the user named above the limit, as far as there is room at the other end",
    () => {
      const { world, hosts } = launch(7, 24, 4);
      world.run(20_000);
      const host = hosts[11] as ToyHost;
      const roomy = [1, 2, 3, 4, 5, 6].map((i) =>
        world.launch({ host: addressOf(100 + i), identitySeed: 100 + i, connectionLimit: 20, targets: [addressOf(2)] }),
      );
      world.run(20_000);
      host.step({ kind: "connect", targets: roomy.map((one) => one.host), replace: false });
      world.run(30_000);
      for (const one of roomy) expect(host.connected.has(one.key)).toBe(true);
      expect(host.connected.size).toBeGreaterThan(4);
      expectWhole([...hosts, ...roomy]);
    },
    patienceMs,
  );
});
