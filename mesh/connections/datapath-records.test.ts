/** Records of the datapath on control connections, for want of UDP: carried while nothing waits, else dropped. */
import { expect, it } from "vitest";
import { type ToyHost, ToyWorld } from "../testing/toy-world.ts";

/** Collects the records that its mesh hands to its datapath from now on. */
function carriedTo({ mesh }: ToyHost): Uint8Array[] {
  const carried: Uint8Array[] = [];
  const step = mesh.step.bind(mesh);
  mesh.step = (now, input) => {
    const outputs = step(now, input);
    for (const output of outputs) if (output.kind === "tcp-fallback") carried.push(new Uint8Array(output.records));
    return outputs;
  };
  return carried;
}

it("records go to a neighbour, as long as gossip need not wait behind them", () => {
  const world = new ToyWorld(31);
  const a = world.launch({ host: "10.0.0.1" });
  const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
  world.run(5_000);
  const [toA, toB] = [carriedTo(a), carriedTo(b)];
  const carry = (from: ToyHost, to: ToyHost, byte: number) => {
    from.step({ kind: "tcp-fallback", to: to.key, records: Uint8Array.of(0, 1, byte) });
    world.run(100);
  };
  carry(a, b, 7);
  carry(b, a, 8);
  expect([toB, toA]).toEqual([[Uint8Array.of(0, 1, 7)], [Uint8Array.of(0, 1, 8)]]);
  const connection = a.mesh.status().connections.find(({ state }) => state === "established")!.connection!;
  a.step({ kind: "backlog", connection, bytes: 65_536 });
  carry(a, b, 9);
  expect(toB).toHaveLength(1);
  expect(a.mesh.status().counters["records-dropped"]).toBe(1);
  a.step({ kind: "backlog", connection, bytes: 0 });
  carry(a, b, 10);
  expect(toB).toHaveLength(2);
});

it("no more than 132,000 bytes of records are under way, whatever the kernel would take", () => {
  const world = new ToyWorld(32);
  const a = world.launch({ host: "10.0.0.1" });
  const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
  world.run(5_000);
  const toB = carriedTo(b);
  const carried = (length: number) => {
    const before = toB.length;
    for (let i = 0; i < 200; i++) a.step({ kind: "tcp-fallback", to: b.key, records: new Uint8Array(length) });
    world.run(100);
    return toB.length - before;
  };
  expect(carried(1_000)).toBe(132);
  // The bytes sent before the ping at half the limit have arrived.
  for (let round = 0; round < 5; round++) expect(Math.abs(carried(1_000) - 66)).toBeLessThan(3);
  for (let round = 0; round < 5; round++) expect(carried(66_000)).toBeGreaterThan(0);
});
