/** Exchanges with a real server on the loopback interface: which ports the queries use, and when sockets close. */
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { newDatagramSocket } from "./datagram-socket.ts";
import { QuerySockets, type Timing } from "./query-sockets.ts";

/** Starts a server on the loopback interface. A response is valid if it begins with its query. */
async function setUp(respond: (query: string) => readonly string[], timing: Timing = { timeoutMs: 60_000 }) {
  const server = newDatagramSocket(4);
  const clients: RemoteInfo[] = [];
  server.on("message", (query, client) => {
    clients.push(client);
    for (const response of respond(String(query))) server.send(response, client.port, client.address);
  });
  server.bind(0, "127.0.0.1");
  const counts = { opened: 0, closed: 0 };
  const open = (): Socket => {
    counts.opened++;
    return newDatagramSocket(4).on("close", () => counts.closed++);
  };
  const sockets = new QuerySockets(open, timing);
  onTestFinished(() => {
    sockets.close();
    server.close();
  });
  const isResponse = (datagram: Buffer, query: Buffer) => String(datagram).startsWith(String(query));
  const ask = async (query: string, port = server.address().port) =>
    (await sockets.exchange({ server: "127.0.0.1", port, query: Buffer.from(query), isResponse }))?.toString();
  return { ask, clients, counts, sockets };
}

test("a hundred queries need one socket, and still leave from unpredictable ports", async () => {
  const { ask, clients, counts } = await setUp((query) => [query]);
  for (let at = 0; at < 100; at++) {
    expect(await ask(`${at}`)).toBe(`${at}`);
    await nextTurn();
  }
  expect(counts.opened).toBe(1);
  // The steps between the ports would repeat if the port stayed the same, or counted up.
  const steps = clients.map(({ port }, at) => port - (clients[at - 1]?.port ?? 0));
  expect(new Set(steps).size).toBeGreaterThan(90);
});

test("a datagram behind a response is not taken for the response to the next query", async () => {
  const { ask } = await setUp((query) => (query === "a" ? ["unrelated", "a", "b forged"] : ["b genuine"]));
  expect([await ask("a"), await ask("b")]).toEqual(["a", "b genuine"]);
});

test("simultaneous queries have ports of their own, and leave two sockets open until the end", async () => {
  const { ask, clients, counts, sockets } = await setUp((query) => [query]);
  const queries = ["a", "b", "c", "d", "e"];
  expect(await Promise.all(queries.map((query) => ask(query)))).toEqual(queries);
  expect(new Set(clients.map(({ port }) => port)).size).toBe(5);
  await vi.waitFor(() => expect(counts).toEqual({ opened: 5, closed: 3 }));
  const last = ask("f");
  sockets.close();
  expect(await last).toBe("f");
  await vi.waitFor(() => expect(counts).toEqual({ opened: 5, closed: 5 }));
});

test("a socket is closed after the timeout, whether it waits for a response or for a query", async () => {
  const { ask, counts } = await setUp((query) => (query === "lost" ? [] : [query]), { timeoutMs: 100 });
  await ask("a");
  await vi.waitFor(() => expect(counts).toEqual({ opened: 1, closed: 1 }));
  expect(await ask("lost")).toBeUndefined();
  await vi.waitFor(() => expect(counts).toEqual({ opened: 2, closed: 2 }));
});

test("a closed port ends the query at once", async () => {
  const { ask } = await setUp(() => []);
  // A connected socket keeps the port from other tests, and refuses datagrams from everyone but its peer.
  const other = createSocket("udp4");
  onTestFinished(() => void other.close());
  other.connect(9, "127.0.0.1");
  await once(other, "connect");
  expect(await ask("a", other.address().port)).toBeUndefined();
});
