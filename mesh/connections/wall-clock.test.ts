/** Neighbours report their clocks, for display. */
import { expect, it } from "vitest";
import { type ToyHost, ToyWorld } from "../testing/toy-world.ts";

it("a neighbour's clock that is off is told at both ends, and no more once it was set", () => {
  const world = new ToyWorld(1);
  const [one, other, silent] = [1, 2, 3].map((i) =>
    world.launch({ host: `10.0.0.${i}`, targets: i === 1 ? [] : ["10.0.0.1"] }),
  ) as [ToyHost, ToyHost, ToyHost];
  const set = (host: ToyHost, offMs: number) =>
    host.step({ kind: "unix-time", unixMs: 1_800_000_000_000 + world.now + offMs });
  const aheadOf = (host: ToyHost, peer: ToyHost) =>
    host.mesh.status().connections.find((connection) => connection.peer === peer.key)?.clockAheadMs;
  set(one, 0);
  set(other, 90_000);
  world.run(30_000);
  expect(aheadOf(one, other)).toBeCloseTo(90_000, -1);
  expect(aheadOf(other, one)).toBeCloseTo(-90_000, -1);
  // It does not know its own.
  expect(aheadOf(one, silent)).toBeUndefined();
  set(other, 0);
  world.run(30_000);
  expect(aheadOf(one, other)).toBeCloseTo(0, -1);
});
