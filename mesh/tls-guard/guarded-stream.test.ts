/** A guarded stream on a real socket shares its queue with other connections, and leaves no bytes in the socket. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { handshakeMessage, vector } from "../testing/hostile-tls.ts";
import { GuardedStream, stepsInOrderMax } from "./guarded-stream.ts";
import { HandshakeQueue, type QueuedHandshakeStep } from "./handshake-queue.ts";

/** Lets the test choose when the next step runs. */
class SteppedQueue extends HandshakeQueue {
  readonly added: QueuedHandshakeStep[] = [];

  override add(step: QueuedHandshakeStep): void {
    this.added.push(step);
  }
}

test("a peer that sends its bytes one by one loses its place to a younger connection", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const queue = new SteppedQueue({ fraction: 1, burstMs: 1 }, () => {});
  const guardedConnection = async () => {
    const client = connect({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, noDelay: true });
    const [socket] = (await once(server, "connection")) as [Socket];
    const stream = new GuardedStream(socket, queue, { admitHello: () => true, refused() {}, delivering() {} });
    onTestFinished(() => {
      stream.destroy();
      client.destroy();
    });
    return async function stepAfter(...bytes: readonly number[]): Promise<QueuedHandshakeStep> {
      client.write(Uint8Array.from(bytes));
      await once(socket, "readable");
      return queue.added.at(-1) as QueuedHandshakeStep;
    };
  };
  const [older, younger] = [await guardedConnection(), await guardedConnection()];
  // The header of a handshake record of 1,024 bytes.
  const header = [22, 3, 1, 4, 0];
  const youngerStep = await younger(...header);

  let stepsFirst = 0;
  for (let step = await older(...header); step.order < youngerStep.order && stepsFirst < 200; step = await older(1)) {
    step.run();
    stepsFirst++;
  }
  expect(stepsFirst).toBe(stepsInOrderMax);
});

/** A guarded stream whose peer can send bytes that arrive as separate chunks, like the segments on a real link. */
async function guardedPeer() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const peer = connect({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, noDelay: true });
  const [socket] = (await once(server, "connection")) as [Socket];
  server.close();
  const queue = new SteppedQueue({ fraction: 1, burstMs: 1 }, () => {});
  const stream = new GuardedStream(socket, queue, {
    admitHello: () => true,
    refused() {},
    delivering: (deliver) => deliver(),
  });
  onTestFinished(() => {
    stream.destroy();
    peer.destroy();
  });
  const delivered: Buffer[] = [];
  stream.on("data", (bytes: Buffer) => delivered.push(bytes));
  return {
    peer,
    queue,
    stream,
    delivered: () => Buffer.concat(delivered),
    send: async (...chunks: readonly Buffer[]): Promise<void> => {
      for (const chunk of chunks) {
        peer.write(chunk);
        while (socket.bytesRead < peer.bytesWritten) await nextTurn();
      }
    },
  };
}

test("one step reads a hello that has arrived in two segments", async () => {
  const { queue, send, delivered } = await guardedPeer();
  // With an ML-KEM key, a hello does not fit into one segment.
  const hello = Buffer.concat([Buffer.of(22, 3, 3), vector(2, handshakeMessage(1, Buffer.alloc(1_600)))]);
  await send(hello.subarray(0, 1_400), hello.subarray(1_400));
  queue.added[0]?.run();
  expect(delivered()).toHaveLength(hello.length);
});

test("all that a peer sent during a pause is delivered after it, and so is the end", async () => {
  const { peer, stream, send, delivered } = await guardedPeer();
  stream.passAll();
  stream.setPaused(true);
  await send(Buffer.from("one "), Buffer.from("two "), Buffer.from("three"));
  stream.setPaused(false);
  await expect.poll(() => delivered().toString()).toBe("one two three");
  peer.end();
  await once(stream, "end");
});
