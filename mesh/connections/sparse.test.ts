/** Meshes with fewer connections than hosts, while they grow and when a user names more. test/simulation has them at rest and with faults. */
import { describe, expect, it } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { type ToyHost, ToyWorld } from "../testing/toy-world.ts";

/** Much is simulated, and the machine may be busy. */
const timeoutMs = 120_000;
const addressOf = (i: number) => `10.0.${i >> 8}.${i & 255}`;

interface Sparse {
  readonly world: ToyWorld;
  readonly hosts: readonly ToyHost[];
}

/** Hosts that all have the first one as their target, launched within two seconds. */
function launch(seed: number, count: number, connectionLimit: number): Sparse {
  const world = new ToyWorld(seed);
  const hosts = Array.from({ length: count }, (_, i) => {
    const targets = i === 0 ? [] : [addressOf(1)];
    world.run(2_000 / count);
    return world.launch({ host: addressOf(i + 1), identitySeed: i + 1, connectionLimit, targets });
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

describe("a mesh beyond its limit of connections", () => {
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
    timeoutMs,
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
    timeoutMs,
  );
});
