/** The output of `weave status connections` while a host cannot be reached. */
import { expect, test } from "vitest";
import { type ToyHost, ToyWorld } from "./testing/toy-world.ts";

const failing = (host: ToyHost) => host.mesh.status().connections.filter(({ state }) => state !== "established");

test("a host that is cut off has one row with its name and the reason, also during a dial", () => {
  const world = new ToyWorld(1);
  const [a, b] = [1, 2, 3].map((i) =>
    world.launch({ host: `10.0.0.${i}`, name: `h${i}`, targets: i === 1 ? [] : ["10.0.0.1"] }),
  ) as [ToyHost, ToyHost];
  world.run(15_000);
  world.cut(a, b);
  world.run(30_000);
  const retries = new Set<boolean>();
  for (let look = 0; look < 100; look++) {
    world.run(200);
    const reason = { message: expect.any(String) };
    expect(failing(a)).toMatchObject([{ state: "retrying", name: "h2", reason }]);
    expect(failing(b)).toMatchObject([{ state: "retrying", name: "h1", reason, target: "10.0.0.1" }]);
    retries.add(failing(b)[0]?.retryInMs === undefined);
  }
  expect(retries.size, "both a dial and a pause were seen").toBe(2);
});

test("an address of a connected host is not reported, although it does not answer", () => {
  const world = new ToyWorld(2);
  const a = world.launch({ host: "10.0.0.1" });
  a.step({ kind: "own-addresses", addresses: ["10.0.0.1", "192.168.0.1"] });
  const b = world.launch({ host: "10.0.0.2", targets: ["192.168.0.1:6783", "10.0.0.1:6783", "10.0.0.9"] });
  world.run(15_000);
  expect(failing(b).map(({ target }) => target)).toEqual(["10.0.0.9"]);
});
