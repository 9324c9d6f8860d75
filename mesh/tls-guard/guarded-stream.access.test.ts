/** Which bytes of a TCP connection come out of the guard, where OpenSSL would read them. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { onTestFinished } from "vitest";
import { testVariants } from "../../base/testing/variants.ts";
import { handshakeMessage, vector } from "../testing/hostile-tls.ts";
import { GuardedStream } from "./guarded-stream.ts";
import { HandshakeQueue } from "./handshake-queue.ts";

const record = (type: number, content: Uint8Array) => Buffer.concat([Buffer.of(type, 3, 3), vector(2, content)]);
const parts = {
  hello: record(22, handshakeMessage(1, Buffer.alloc(50))),
  changeCipherSpec: record(20, Buffer.of(1)),
  garbage: Buffer.from("GET /"),
};
type Part = keyof typeof parts;

interface Connection {
  /** The peer sends `first` at once, and `later` after the guard has read that. */
  readonly first: readonly Part[];
  readonly later: readonly Part[];
  readonly hasProof: boolean | "the check throws";
  /** When the mesh authenticates the peer: in OpenSSL's callback for the first record, or between the two parts. */
  readonly authenticated: "never" | "in a callback" | "between";
}

async function connectedSockets(): Promise<readonly [near: Socket, far: Socket]> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const far = connect((server.address() as AddressInfo).port, "127.0.0.1").setNoDelay();
  const [near] = (await once(server, "connection")) as [Socket];
  server.close();
  onTestFinished(() => {
    near.destroy();
    far.destroy();
  });
  return [near, far];
}

/** Returns the parts that come out, and `refused` for each refusal. */
async function passing({ first, later, hasProof, authenticated }: Connection): Promise<readonly string[]> {
  const [near, far] = await connectedSockets();
  const seen: string[] = [];
  const stream: GuardedStream = new GuardedStream(near, new HandshakeQueue({ fraction: 1, burstMs: 1e6 }, () => {}), {
    admitHello: (message) => {
      if (hasProof === "the check throws") throw new RangeError("a bug");
      return hasProof && parts.hello.subarray(5).equals(message);
    },
    refused: () => seen.push("refused"),
    delivering: (deliver) => deliver(),
  });
  stream.on("data", (bytes: Buffer) => {
    seen.push(...Object.entries(parts).flatMap(([name, part]) => (bytes.includes(part) ? name : [])));
    if (authenticated === "in a callback") stream.passAll();
  });
  const send = async (names: readonly Part[]) => {
    far.write(Buffer.concat(names.map((name) => parts[name])));
    while (near.bytesRead < far.bytesWritten) await nextTurn();
    // The queue runs a step within two turns of the event loop.
    for (let turn = 0; turn < 4; turn++) await nextTurn();
  };
  await send(first);
  if (authenticated === "between") {
    // Strangers have used up this queue's share for days.
    stream.useQueue(new HandshakeQueue({ fraction: 1e-9, burstMs: -1 }, () => {}));
    stream.passAll();
  }
  await send(later);
  return seen;
}

const honest: Connection = { first: ["hello"], later: ["changeCipherSpec"], hasProof: true, authenticated: "never" };

testVariants(
  "a handshake passes",
  passing,
  honest,
  ["hello", "changeCipherSpec"],
  [
    ["hasProof", false, []],
    ["hasProof", "the check throws", ["refused"]],
    ["first", ["garbage"], ["refused"]],
    ["later", ["garbage"], ["hello", "refused"]],
  ],
);

const unfiltered: Connection = { ...honest, later: ["garbage"], authenticated: "between" };

testVariants(
  "an authenticated peer's bytes pass unchecked",
  passing,
  unfiltered,
  ["hello", "garbage"],
  [
    ["hasProof", false, []],
    ["first", ["hello", "garbage"], ["hello", "refused"]],
  ],
);

testVariants(
  "they also pass if they came with the hello",
  passing,
  { ...honest, first: ["hello", "garbage"], later: [], authenticated: "in a callback" },
  ["hello", "garbage"],
  [["authenticated", "never", ["hello", "refused"]]],
);
