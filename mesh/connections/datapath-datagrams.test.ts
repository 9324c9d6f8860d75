/** Datagrams of the datapath on control connections, for want of UDP: carried while nothing waits, else dropped. */
import { describe, expect, it } from "vitest";
import { type ToyHost, ToyWorld } from "../testing/toy-world.ts";
import { frame } from "./framing.ts";

/** Collects the datagrams that its mesh hands to its datapath from now on. */
function carriedTo({ mesh }: ToyHost): Uint8Array[] {
  const carried: Uint8Array[] = [];
  const step = mesh.step.bind(mesh);
  mesh.step = (now, input) => {
    const outputs = step(now, input);
    for (const output of outputs) if (output.kind === "tcp-fallback") carried.push(new Uint8Array(output.datagrams));
    return outputs;
  };
  return carried;
}

it("datagrams go to a neighbour, as long as gossip need not wait behind them", () => {
  const world = new ToyWorld(31);
  const a = world.launch({ host: "10.0.0.1" });
  const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
  world.run(5_000);
  const [toA, toB] = [carriedTo(a), carriedTo(b)];
  const carry = (from: ToyHost, to: ToyHost, byte: number) => {
    from.step({ kind: "tcp-fallback", to: to.key, datagrams: Uint8Array.of(0, 1, byte) });
    world.run(100);
  };
  carry(a, b, 7);
  carry(b, a, 8);
  expect([toB, toA]).toEqual([[Uint8Array.of(0, 1, 7)], [Uint8Array.of(0, 1, 8)]]);
  const connection = a.mesh.status().connections.find(({ state }) => state === "established")!.connection!;
  a.step({ kind: "backlog", connection, bytes: 65_536 });
  a.step({ kind: "tcp-fallback", to: b.key, datagrams: new Uint8Array(1_000) });
  world.run(100);
  expect(toB).toHaveLength(1);
  expect(a.mesh.status().counters["datagrams-dropped"]).toBe(1);
  // As short as a heartbeat.
  carry(a, b, 10);
  expect(toB).toHaveLength(2);
});

function neighbours() {
  const world = new ToyWorld(32);
  const a = world.launch({ host: "10.0.0.1" });
  const b = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
  world.run(5_000);
  const send = () => a.step({ kind: "tcp-fallback", to: b.key, datagrams: new Uint8Array(1_000).fill(7) });
  return { world, b, send, toB: carriedTo(b) };
}

it("receipts open the window", () => {
  const { world, send, toB } = neighbours();
  const carried = () => {
    for (let i = 0; i < 300; i++) send();
    world.run(100);
    return toB.splice(0).length;
  };
  expect([carried(), carried(), carried()]).toEqual([66, expect.any(Number), 300]);
});

describe("a neighbour that breaks the format", () => {
  /** `alter` gets the frames of an announcement and of its batch, and returns the frames that arrive. */
  function attack(alter: (announcement: Uint8Array, batch: Uint8Array) => Uint8Array[]) {
    const { world, b, send, toB } = neighbours();
    const deliver = world.deliver.bind(world);
    world.deliver = (socket, bytes) => deliver(socket, frame(...alter(bytes.slice(4, -1_004), bytes.slice(-1_000))));
    send();
    world.deliver = deliver;
    send();
    world.run(100);
    return { arrived: toB.map(([first]) => first), isEnded: JSON.stringify(b.events).includes("malformed") };
  }

  it("can send any datagrams, which the datapath checks", () => {
    expect(attack((announcement, batch) => [announcement, batch.fill(8)])).toEqual({ arrived: [8, 7], isEnded: false });
  });

  it("ends the connection by adding, removing or shortening a batch", () => {
    expect(attack((announcement, batch) => [batch, announcement, batch])).toEqual({ arrived: [], isEnded: true });
    expect(attack((announcement) => [announcement])).toEqual({ arrived: [], isEnded: true });
    expect(attack((announcement, batch) => [announcement, batch.slice(1)])).toEqual({ arrived: [], isEnded: true });
  });
});
