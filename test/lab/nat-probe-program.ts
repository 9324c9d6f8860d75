/**
 * Runs inside the lab for `nat-probe.ts`, similar to RFC 5780. `serve A B` answers on two ports of two addresses with
 * the sender's address; the request names which socket must answer. `ask A B` runs on the host behind the NAT: it sends
 * the requests, and prints its observations as JSON.
 */

import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { ignoreError } from "../../base/ignored-errors.ts";

/** The indexes of the server's address and port. It has two of each. */
type ServerSocket = readonly [0 | 1, 0 | 1];

interface Request {
  readonly id: number;
  /** Answers are sent in this order, to the sender or to another port of its address. */
  readonly answers: readonly { readonly from: ServerSocket; readonly port?: number }[];
}

interface Answer {
  readonly id: number;
  readonly from: ServerSocket;
  /** The sender's port as the server saw it. */
  readonly port: number;
}

export interface Observations {
  readonly internalPort: number;
  /** One socket's external ports as seen by A:1, A:2 and B:1; empty when nothing came back over UDP. */
  readonly externalPorts: readonly number[];
  /** Which senders reached a socket that had sent only to A:1. */
  readonly letIn: { readonly otherPort: boolean; readonly otherAddress: boolean };
  /** Whether packets reached a socket that had sent nothing. */
  readonly unsolicited: boolean;
  /** The smallest time-to-live that reached the server. */
  readonly hops: number;
}

const ports = [3478, 3479] as const;
const hopsMax = 4;
/** The wait for packets sent before an answer that has arrived: microseconds on a veth, a few ms on a busy machine. */
const stragglersMs = 100;
/** Limit for datagrams without an answer. */
const triesMax = 3;
const serverPatienceMs = 20_000;
let nextId = 1;

const [role, ...addresses] = process.argv.slice(2);
if (role === "serve") void serve(addresses);
else void ask(addresses).then((found) => process.stdout.write(`${JSON.stringify(found)}\n`, () => process.exit(0)));

async function serve(own: readonly string[]): Promise<void> {
  const sockets = await Promise.all(
    own.map((address) => Promise.all(ports.map((port) => boundSocket({ address, port })))),
  );
  for (const socket of sockets.flat()) {
    socket.on("message", (data, sender) => {
      const { id, answers } = JSON.parse(data.toString()) as Request;
      for (const { from, port = sender.port } of answers) {
        const answer: Answer = { id, from, port: sender.port };
        sockets[from[0]]?.[from[1]]?.send(JSON.stringify(answer), port, sender.address);
      }
    });
  }
  // Listen last: a client that connects finds everything else ready.
  createServer((connection) => connection.on("error", () => ignoreError("probe-client-has-left")).end("ready")).listen(
    ports[0],
    own[0],
  );
}

async function ask(server: readonly string[]): Promise<Observations> {
  await awaitServer(server[0] as string);
  const [mapped, fresh, silent] = [await boundSocket(), await boundSocket(), await boundSocket()];
  const externalPorts: number[] = [];
  for (const to of [
    [0, 0],
    [0, 1],
    [1, 0],
  ] as const) {
    const answer = await answered(server, mapped, to, [{ from: to }]);
    if (answer === undefined) break;
    externalPorts.push(answer.port);
  }
  const internalPort = mapped.address().port;
  const letIn = { otherPort: false, otherAddress: false };
  if (externalPorts.length < 3) return { internalPort, externalPorts, letIn, unsolicited: false, hops: 0 };

  let unsolicited = false;
  silent.on("message", () => {
    unsolicited = true;
  });
  fresh.on("message", (data) => {
    const { from } = JSON.parse(data.toString()) as Answer;
    if (from[0] === 1) letIn.otherAddress = true;
    else if (from[1] === 1) letIn.otherPort = true;
  });
  // The socket that was asked answers last, so other answers that do not arrive soon after were dropped.
  const others = [{ from: [1, 1] }, { from: [0, 1] }, { from: [1, 1], port: silent.address().port }] as const;
  await answered(server, fresh, [0, 0], [...others, { from: [0, 0] }]);
  const hops = await hopsTo(server);
  return { internalPort, externalPorts, letIn, unsolicited, hops };
}

/** Sends with each time-to-live, waits for the answer to the largest, and returns the smallest that was answered. */
async function hopsTo(server: readonly string[]): Promise<number> {
  const reached = [hopsMax];
  for (let hops = 1; hops < hopsMax; hops++) {
    const socket = await boundSocket();
    socket.setTTL(hops);
    socket.on("message", () => reached.push(hops));
    send(server, socket, [0, 0], { id: 0, answers: [{ from: [0, 0] }] });
  }
  const last = await boundSocket();
  last.setTTL(hopsMax);
  await answered(server, last, [0, 0], [{ from: [0, 0] }]);
  await sleep(stragglersMs);
  // Let the event loop read the packets that have arrived.
  await setImmediate();
  return Math.min(...reached);
}

/**
 * The answer of the socket that was asked, or undefined. The server's answer over TCP proves that it has handled the
 * request, however busy the machine is.
 */
async function answered(
  server: readonly string[],
  socket: Socket,
  to: ServerSocket,
  answers: Request["answers"],
): Promise<Answer | undefined> {
  const id = nextId++;
  const heard = new Promise<Answer>((resolve) => {
    socket.on("message", (data) => {
      const answer = JSON.parse(data.toString()) as Answer;
      if (answer.id === id && answer.from[0] === to[0] && answer.from[1] === to[1]) resolve(answer);
    });
  });
  for (let left = triesMax; left > 0; left--) {
    send(server, socket, to, { id, answers });
    const inVain = awaitServer(server[0] as string).then(() => sleep(stragglersMs, undefined));
    const answer = await Promise.race([heard, inVain]);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

function send(server: readonly string[], socket: Socket, to: ServerSocket, request: Request): void {
  socket.send(JSON.stringify(request), ports[to[1]], server[to[0]]);
}

/** Uses TCP, which every kind of NAT lets out. */
async function awaitServer(address: string): Promise<void> {
  for (const deadline = performance.now() + serverPatienceMs; ; await sleep(20)) {
    const connection = connect({ host: address, port: ports[0], timeout: 2_000 });
    connection.on("timeout", () => connection.destroy(new Error("no answer")));
    const failure = await once(connection, "data").then(
      () => undefined,
      (error: Error) => error,
    );
    connection.destroy();
    if (failure === undefined) return;
    if (performance.now() > deadline) throw new Error(`no TCP connection out to ${address}: ${failure.message}`);
  }
}

async function boundSocket(options: { address?: string; port?: number } = {}): Promise<Socket> {
  const socket = createSocket("udp4");
  socket.bind(options);
  await once(socket, "listening");
  return socket;
}
