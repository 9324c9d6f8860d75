/** How a neighbour cuts its stream, and what its bytes do to the decoder, concern only its own connection. */
import { expect, onTestFinished, test, vi } from "vitest";
import { ToyWorld } from "../testing/toy-world.ts";
import { encodeControl, gossipBytesMax } from "../wire.ts";
import { FrameReader, frame } from "./framing.ts";

/** A hub with two neighbours. `receive` hands the hub bytes on its connection to `sender`. */
function hubWithNeighbours() {
  const world = new ToyWorld(1);
  const hub = world.launch({ host: "10.0.0.1" });
  const sender = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
  const bystander = world.launch({ host: "10.0.0.3", targets: ["10.0.0.1"] });
  world.run(5_000);
  const { connections } = hub.mesh.status();
  const connection = connections.find(({ peer, state }) => peer === sender.key && state === "established")!.connection!;
  const receive = (bytes: Uint8Array) => hub.mesh.step(world.now, { kind: "bytes", connection, bytes });
  return { world, hub, sender, bystander, connection, receive };
}

test("the longest frame arrives whole if it is sent one byte at a time", () => {
  const { receive } = hubWithNeighbours();
  const payload = Uint8Array.from({ length: gossipBytesMax }, (_, at) => at % 251);
  const stream = frame(encodeControl({ kind: "gossip", bytes: payload }));
  for (let at = 0; at < stream.length - 1; at++) receive(stream.subarray(at, at + 1));
  const received = receive(stream.subarray(-1)).find((output) => output.kind === "received");
  expect(Buffer.compare(received!.bytes, payload)).toBe(0);
});

test.each(["push", "next"] as const)("an exception in the reader's %s closes only that connection", (method) => {
  const { world, hub, sender, bystander, connection } = hubWithNeighbours();
  const bug = vi.spyOn(FrameReader.prototype, method).mockImplementationOnce(() => {
    throw new RangeError("a bug");
  });
  onTestFinished(() => bug.mockRestore());
  hub.step({ kind: "bytes", connection, bytes: Uint8Array.of(0) });
  expect([...hub.connected]).toEqual([bystander.key]);
  expect(hub.events.map(({ facts }) => facts)).toContainEqual(
    expect.objectContaining({ code: "malformed", message: "cannot decode a frame: RangeError: a bug" }),
  );
  world.run(120_000);
  expect(hub.connected).toEqual(new Set([bystander.key, sender.key]));
});
