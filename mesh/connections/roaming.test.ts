/** A host that moves to another address while its peers still hold the connection from the old one. */
import { describe, expect, it } from "vitest";
import { ToyWorld } from "../testing/toy-world.ts";

describe("a host whose address changed", () => {
  it.each([
    { when: "at any time", connectedMs: 20_000, withinMs: 1_000 },
    { when: "soon after it came", connectedMs: 3_000, withinMs: 2_000 },
  ])(
    "is met at its new one within seconds, $when, whichever connection had the lower nonces, and is no lost neighbour",
    ({ connectedMs, withinMs }) => {
      for (let seed = 1; seed <= 20; seed++) {
        const world = new ToyWorld(seed);
        const a = world.launch({ host: "10.0.0.1", targets: ["10.0.0.2"] });
        const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
        world.run(connectedMs);
        world.move(b, "10.0.0.22");
        let atNewAfterMs = 0;
        const isAtNew = () =>
          a.mesh
            .status()
            .connections.some(({ address, state }) => state === "established" && address.startsWith("10.0.0.22"));
        while (!isAtNew() && atNewAfterMs < 20_000) {
          world.run(100);
          atNewAfterMs += 100;
          expect(a.connected.has(b.key)).toBe(true);
        }
        expect(atNewAfterMs).toBeLessThan(withinMs);
        world.run(15_000);
        expect([a.connected.has(b.key), b.connected.has(a.key)]).toEqual([true, true]);
        expect(a.events.filter(({ name }) => name === "twin-seen")).toEqual([]);
      }
    },
  );

  it("can be spoken to afterwards, also where it dials several times while the old connection is examined", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const world = new ToyWorld(seed);
      const a = world.launch({ host: "10.0.0.1", targets: ["10.0.0.2"] });
      const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
      world.run(20_000);
      const names = ["one", "two", "three"];
      for (const name of names) world.names.set(name, "10.0.0.1");
      world.move(b, "10.0.0.22");
      b.step({ kind: "connect", targets: names, replace: false });
      world.run(20_000);
      expect([a.connected.has(b.key), b.connected.has(a.key)]).toEqual([true, true]);
      const unsent = [a, b].map(({ mesh }) => mesh.status().counters["send-without-connection"] ?? 0);
      world.run(10_000);
      expect([a, b].map(({ mesh }) => mesh.status().counters["send-without-connection"] ?? 0)).toEqual(unsent);
    }
  });
});
