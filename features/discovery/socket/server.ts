/** The HTTP server of one network's socket. Its clients are not trusted, so this file limits all that they can use. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { ignoreError } from "../../../base/ignored-errors.ts";
import type { Millis } from "../../../base/time.ts";
import type { Catalog } from "./catalog.ts";
import { apiVersion } from "./documents.ts";
import type { EventCursor } from "./event-cursor.ts";
import { HttpRefusal } from "./refusal.ts";
import { route } from "./routes.ts";
import type { Throttle } from "./throttle.ts";

// An `import` of node:http would eagerly load all its dependencies, which costs 13 MB and 50 ms (decision 0007).
const { createServer } = process.getBuiltinModule("node:http");

export const connectionsMax = 128;
export const streamsMax = 64;
/** The most bytes of responses that may wait for their clients, besides the newest response. */
const unreadBytesMax = 16 * 1024 * 1024;
const headerBytesMax = 16 * 1024;
const endOfHeaders = "\r\n\r\n";
const requestMs: Millis = 10_000;
/**
 * Longer than the polling intervals of proxies. Go's client repeats a request that a crash of the router interrupts,
 * but only if it has reused the connection.
 */
const keepAliveMs: Millis = 120_000;
/** The longest delay that `setTimeout` accepts. */
const timerMsMax: Millis = 2 ** 31 - 1;

const commonHeaders = { "Api-Version": apiVersion, Ostype: "linux", Server: "weave", "Cache-Control": "no-store" };

export class DockerApiServer {
  readonly #catalog: Catalog;
  readonly #throttle: Throttle;
  readonly #server: Server;
  /** The open connections, the least recently used first. Event streams move to `#streams`. */
  readonly #connections = new Set<Socket>();
  /** The connections of event streams, each with the job that sends its next event. */
  readonly #streams = new Map<Socket, () => void>();
  /** The connections whose response has not been sent completely. */
  readonly #busy = new WeakSet<Socket>();

  /** Starts to accept connections on a listening socket, and takes ownership of its descriptor. */
  constructor(descriptor: number, catalog: Catalog, throttle: Throttle) {
    this.#catalog = catalog;
    this.#throttle = throttle;
    const limits = {
      maxHeaderSize: headerBytesMax,
      headersTimeout: requestMs,
      requestTimeout: requestMs,
      keepAliveTimeout: keepAliveMs,
      connectionsCheckingInterval: requestMs,
      requireHostHeader: false,
    };
    this.#server = createServer(limits, (request, response) => this.#enqueue(request, response))
      .on("connection", (connection) => this.#admit(connection))
      // A failed accept, for example for lack of descriptors, affects only that connection.
      .on("error", () => ignoreError("discovery-client-retries"))
      .listen({ fd: descriptor });
  }

  /** Sends the catalog's new changes to the event streams. */
  notify(): void {
    for (const sendNext of this.#streams.values()) this.#throttle.run(sendNext);
  }

  /** Closes the descriptor, the idle connections and the event streams. Requests that have arrived are still answered. */
  close(): void {
    this.#server.close();
    for (const connection of this.#streams.keys()) connection.destroy();
  }

  #admit(connection: Socket): void {
    // Close the oldest connection instead of refusing the new one, so that no client can lock the others out.
    const [oldest] = this.#connections;
    if (oldest !== undefined && this.#connections.size >= connectionsMax) this.#drop(oldest);
    this.#connections.add(connection);
    connection.once("close", () => this.#connections.delete(connection));
    // Overwrite everything after a request's headers before the HTTP parser sees it. One read can hold thousands of
    // pipelined requests or chunks of a body, and Node parses them all, even after the connection has been destroyed.
    connection.prependListener("data", (bytes: Buffer) => {
      const end = bytes.indexOf(endOfHeaders);
      if (this.#busy.has(connection)) bytes.fill(0);
      else if (end >= 0) bytes.fill(0, end + endOfHeaders.length);
    });
  }

  #drop(connection: Socket): void {
    this.#connections.delete(connection);
    connection.destroy();
  }

  #enqueue(request: IncomingMessage, response: ServerResponse): void {
    const connection = request.socket;
    // Pipelined requests would pile up without a limit, and no client of Docker sends them.
    if (this.#busy.has(connection) || !this.#connections.delete(connection)) {
      this.#drop(connection);
      return;
    }
    this.#connections.add(connection);
    this.#busy.add(connection);
    const job = () => this.#answer(request, response);
    response.once("close", () => {
      this.#busy.delete(connection);
      this.#throttle.cancel(job);
    });
    this.#throttle.run(job);
  }

  #answer({ method = "", url = "", headers, socket }: IncomingMessage, response: ServerResponse): void {
    // No route reads a body, so do not spend time on receiving one.
    if (headers["transfer-encoding"] || Number(headers["content-length"]) > 0)
      response.setHeader("Connection", "close");
    try {
      const reply = route(this.#catalog, method, url, Date.now());
      if ("text" in reply) this.#send(response, 200, "text/plain; charset=utf-8", reply.text);
      else if ("json" in reply) this.#sendJson(response, 200, reply.json);
      else if (method === "HEAD") this.#send(response, 200, "application/json", "");
      else this.#stream(socket, response, reply.events);
    } catch (error) {
      if (!(error instanceof HttpRefusal)) ignoreError("discovery-client-gets-internal-error");
      this.#sendJson(response, error instanceof HttpRefusal ? error.status : 500, {
        message: (error as Error).message,
      });
    }
  }

  #sendJson(response: ServerResponse, status: number, value: unknown): void {
    this.#send(response, status, "application/json", `${JSON.stringify(value)}\n`);
  }

  #send(response: ServerResponse, status: number, type: string, text: string): void {
    let unreadBytes = 0;
    for (const connection of [...this.#connections].reverse()) {
      unreadBytes += connection.writableLength;
      if (connection.writableLength > 0 && unreadBytes > unreadBytesMax) this.#drop(connection);
    }
    const body = Buffer.from(text);
    response.writeHead(status, { ...commonHeaders, "Content-Type": type, "Content-Length": body.length }).end(body);
  }

  #stream(connection: Socket, response: ServerResponse, cursor: EventCursor): void {
    if (this.#streams.size >= streamsMax)
      throw new HttpRefusal(429, `this socket has reached its limit of ${streamsMax} event streams`);
    const sendNext = () => {
      if (response.writableEnded || response.destroyed) return;
      // A client that has missed events is disconnected, so that it lists the containers again.
      if (cursor.isOverrun) return void connection.destroy();
      if (response.writableNeedDrain) return;
      if (cursor.hasMore) {
        const lines = cursor.read();
        if (lines !== "") response.write(lines);
        schedule();
      } else if (Date.now() >= cursor.untilUnixMs) response.end(() => connection.destroy());
    };
    const schedule = () => this.#throttle.run(sendNext);
    // The timer's clock may run slightly ahead of the wall clock.
    const remainingMs = Math.max(cursor.untilUnixMs - Date.now(), 0) + 10;
    const timer = remainingMs < timerMsMax ? setTimeout(schedule, remainingMs).unref() : undefined;
    this.#connections.delete(connection);
    this.#streams.set(connection, sendNext);
    connection.once("close", () => {
      clearTimeout(timer);
      this.#streams.delete(connection);
      this.#throttle.cancel(sendNext);
    });
    response.writeHead(200, { ...commonHeaders, "Content-Type": "application/json", Connection: "close" });
    response.on("drain", schedule).flushHeaders();
    schedule();
  }
}
