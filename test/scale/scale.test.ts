/**
 * Properties of a large mesh, in a size that takes seconds: it converges, a newcomer is known to all in time, and its
 * arrival costs each host bytes in proportion to the hosts, not to their square. Larger ones are measured by hand
 * (docs/design/scale.md).
 */
import { describe, expect, it } from "vitest";
import { LargeMesh, reachesExactly, viewOf } from "./large-mesh.ts";
import { calibrationBytes } from "./weave-phases.ts";

const hosts = process.env["WEAVE_TEST_FULL"] === "1" ? 60 : 30;

/** The bytes that each host sends until a newcomer is connected to all. */
function costOfNewcomer(seed: number): number {
  const mesh = new LargeMesh({ hosts: hosts + 1, seed, connectionLimit: 0 });
  mesh.startAll(0, hosts, 1_000);
  mesh.run(1_000);
  expect(mesh.until(() => mesh.converged(), 10_000)).toBeDefined();
  mesh.run(11_000);
  const before = mesh.tally();
  const newcomer = mesh.host(hosts);
  newcomer.start();
  mesh.run(100);
  const all = new Set(mesh.running.map((host) => host.identity.key));
  expect(mesh.until(() => (host) => reachesExactly(host, all), 5_000)).toBeDefined();
  const linksOfNewcomer = () => viewOf(newcomer)?.peers.get(newcomer.identity.key)?.connections.length;
  expect(mesh.until(() => () => linksOfNewcomer() === hosts, 10_000)).toBeDefined();
  expect(mesh.until(() => mesh.converged(), 10_000)).toBeDefined();
  return (mesh.tally().bytes - before.bytes) / (hosts + 1);
}

describe(`a full mesh of ${hosts} hosts`, () => {
  it("comes together within 10 s, knows a newcomer within 5 s, for 700 bytes a host and host", {
    timeout: 240_000,
  }, () => {
    // By chance the newcomer publishes its links in two steps or in three, which costs a third more.
    const costs = [1, 2, 3, 4].map(costOfNewcomer);
    expect(costs.reduce((sum, cost) => sum + cost) / costs.length).toBeLessThan(700 * hosts);
  });
});

describe("the model of Weave's gossip", () => {
  it("shows 8 MB for the topology of 300 hosts, as its users saw", () => {
    expect(calibrationBytes() / 1e6).toBeCloseTo(8, 0);
  });
});
