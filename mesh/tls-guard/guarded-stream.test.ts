/** A guarded stream on a real socket shares its queue with other connections. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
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
