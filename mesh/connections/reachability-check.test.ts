/** TCP that passes one way only is reported at both ends. */
import { expect, it } from "vitest";
import { type ToyHost, ToyWorld } from "../testing/toy-world.ts";

/** For the connection to each peer: which end dialled, and whether only one end can. */
const connectionsOf = (host: ToyHost) =>
  new Map(host.mesh.status().connections.map(({ peer, outbound, oneWay }) => [peer, { outbound, oneWay }]));

it("a neighbour that dialled us is dialled in turn, and both ends know when that fails, until it does no more", () => {
  const world = new ToyWorld(1);
  const [open, hidden, other] = [1, 2, 3].map((i) =>
    world.launch({ host: `10.0.0.${i}`, targets: i === 1 ? [] : ["10.0.0.1"] }),
  ) as [ToyHost, ToyHost, ToyHost];
  hidden.isBehindNat = true;
  world.run(60_000);
  expect(connectionsOf(open)).toEqual(
    new Map([
      [hidden.key, { outbound: false, oneWay: true }],
      [other.key, { outbound: false, oneWay: false }],
    ]),
  );
  expect(connectionsOf(hidden).get(open.key)).toEqual({ outbound: true, oneWay: true });
  expect(connectionsOf(other).get(open.key)).toEqual({ outbound: true, oneWay: false });
  const { counters } = other.mesh.status();

  hidden.isBehindNat = false;
  world.run(400_000);
  for (const host of world.hosts.values())
    for (const { oneWay } of connectionsOf(host).values()) expect(oneWay).toBe(false);
  // The dials were not counted as connections.
  expect(other.mesh.status().counters).toEqual(counters);
});
