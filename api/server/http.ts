/**
 * The API's server: HTTP on a unix socket, JSON, RFC 9457 problems. `api/routes.ts` describes the routes. A user who
 * can open the socket can enter any network namespace, so only root and, if that group exists, the group `weave` may
 * open it.
 *
 * Limits: `connectionsMax` connections; `headerBytesMax` for URL and headers; headers and body within `requestMs`.
 */

import { once } from "node:events";
import { chmodSync, chownSync, readFileSync, rmSync } from "node:fs";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { WeaveError } from "../../base/error.ts";
import { escapeControls } from "../../base/printable.ts";
import { isServed } from "../../base/unix-socket.ts";
import { apiError, httpStatusOf, problemOf } from "../error.ts";
import { type ApiRoute, type Handlers, type HttpReply, type RouteName, routes, type Subscribe } from "../routes.ts";
import { matchPath, readFields } from "./request.ts";
import { checkTimeLimitsWhileConnected } from "./time-limits.ts";

// An `import` of node:http would eagerly load all its dependencies, which costs 13 MB and 50 ms (decision 0007).
const { createServer } = process.getBuiltinModule("node:http");

const connectionsMax = 256;
const requestMs = 10_000;
/** The maximum size of URL and headers. It fits a list of 1,000 DNS names. */
const headerBytesMax = 1024 * 1024;
/** A client of the event stream is disconnected when more than this many bytes wait for it. */
const unreadBytesMax = 1024 * 1024;
/** The interval between keep-alive comments in the event stream. */
const keepaliveMs = 15_000;

/** Serves the routes that have a handler. Errors without a code go to `onFault`, and the answer is API_INTERNAL. */
export function createApiServer(handlers: Partial<Handlers>, onFault: (error: unknown) => void): Server {
  const server = createServer(
    {
      requestTimeout: requestMs,
      headersTimeout: requestMs,
      maxHeaderSize: headerBytesMax,
    },
    answererOf(handlers, onFault),
  );
  // A connection has only one request. Once its handler runs, an error must not add a second response.
  const withRequest = new WeakSet<Duplex>();
  server.on("request", ({ socket }) => withRequest.add(socket));
  server.on("clientError", (error, socket) => refuseUnread(error, socket, withRequest.has(socket)));
  checkTimeLimitsWhileConnected(server, 2_000);
  server.maxConnections = connectionsMax;
  return server;
}

/**
 * Answers a request that Node could not read. Node's own response has no body, and a client that is still sending never
 * sees it, because Node closes the connection at once.
 */
function refuseUnread({ code, message }: NodeJS.ErrnoException, socket: Duplex, hasHandler: boolean): void {
  if (hasHandler || !code?.startsWith("HPE_")) {
    if (code === "ERR_HTTP_REQUEST_TIMEOUT" && socket.writable)
      socket.write("HTTP/1.1 408 Request Timeout\r\nconnection: close\r\n\r\n");
    socket.destroy();
    return;
  }
  // The parser repeats its error for each further part of the request.
  if (!socket.writable) return;
  const reason =
    code === "HPE_HEADER_OVERFLOW"
      ? `the URL and headers are larger than ${headerBytesMax} bytes`
      : `the request is not valid HTTP: ${message}`;
  const body = `${JSON.stringify(problemOf(apiError("API_REQUEST_INVALID", reason), 400))}\n`;
  const headers = `content-type: application/problem+json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close`;
  socket.end(`HTTP/1.1 400 Bad Request\r\n${headers}\r\n\r\n${body}`);
  setTimeout(() => socket.destroy(), requestMs).unref();
}

/** Returns the request listener of an HTTP server that serves `handlers`. Errors without a code go to `onFault`. */
export function answererOf(
  handlers: Partial<Handlers>,
  onFault: (error: unknown) => void,
): (request: IncomingMessage, response: ServerResponse) => void {
  return (request, response) => {
    answer(handlers, request, response).catch((error: unknown) => {
      // The client hung up while it sent the body.
      if ((error as NodeJS.ErrnoException).code === "ECONNRESET") return;
      if (!(error instanceof WeaveError)) onFault(error);
      // Discard the rest of the body first. A client that is still sending when the connection closes gets EPIPE instead
      // of the response (RFC 9112, section 9.6). The server's request timeout limits the wait.
      if (request.complete) sendError(response, error);
      else request.resume().once("end", () => sendError(response, error));
    });
  };
}

/**
 * Listens on the socket's path. Replaces a socket that a dead router left. Only root may connect, and the members of
 * the group `weave` if `groupFile` has it.
 * @throws ROUTER_ALREADY_RUNNING
 */
export async function listenOn(server: Server, socket: string, groupFile = "/etc/group"): Promise<void> {
  await assertUnanswered(socket);
  rmSync(socket, { force: true });
  const umask = process.umask(0o177);
  try {
    await once(server.listen(socket), "listening");
  } finally {
    process.umask(umask);
  }
  const id = groupId("weave", groupFile);
  if (id === undefined) return;
  chownSync(socket, 0, id);
  chmodSync(socket, 0o660);
}

/** @throws ROUTER_ALREADY_RUNNING when a router serves the socket */
export async function assertUnanswered(socket: string): Promise<void> {
  if (!(await isServed(socket))) return;
  throw apiError(
    "ROUTER_ALREADY_RUNNING",
    `a router is already running and listening on ${socket}; run weave stop to stop it`,
    {
      socket,
    },
  );
}

async function answer(handlers: Partial<Handlers>, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const [path = ""] = (request.url ?? "").split("?", 1);
  const matching = (Object.keys(handlers) as RouteName[]).flatMap((name) => {
    const [method = "", pattern = ""] = name.split(" ");
    const parameters = matchPath(pattern, path);
    return parameters ? [{ name, method, parameters }] : [];
  });
  if (matching.length === 0)
    throw apiError("API_NOT_FOUND", `no such endpoint: ${path}; see api/openapi.yaml for the API`, { path });
  const found = matching.find(({ method }) => method === request.method);
  if (found === undefined) {
    const allowed = matching.map(({ method }) => method).join(", ");
    response.setHeader("allow", allowed);
    throw apiError("API_METHOD_NOT_ALLOWED", `${path} does not support ${request.method}, only ${allowed}`, {
      method: request.method,
      allowed,
    });
  }
  const hungUp = new AbortController();
  response.once("close", () => {
    if (!response.writableEnded) hungUp.abort();
  });
  const route: ApiRoute = routes[found.name];
  const handler = handlers[found.name] as (request: unknown, signal: AbortSignal) => unknown;
  const result = await handler(await readFields(route, request, found.parameters), hungUp.signal);
  if (route.isStream) sendEvents(response, result as Subscribe<{ readonly name: string }>);
  else if (route.otherAnswers) send(response, "application/json", result as HttpReply);
  else send(response, "application/json", { status: 200, text: `${JSON.stringify(result)}\n` });
}

function sendEvents(response: ServerResponse, subscribe: Subscribe<{ readonly name: string }>): void {
  response.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" });
  const write = (text: string) => {
    // Disconnect a client that does not read.
    if (response.writableLength > unreadBytesMax) response.destroy();
    else response.write(text);
  };
  // JSON does not escape U+2028, at which some readers end a line.
  const stop = subscribe((event) => write(`event: ${event.name}\ndata: ${escapeControls(JSON.stringify(event))}\n\n`));
  // Periodic SSE comments detect connections that broke silently. The first comment tells the client that its
  // subscription is active.
  const beat = setInterval(() => write(":\n\n"), keepaliveMs);
  write(":\n\n");
  response.once("close", () => {
    clearInterval(beat);
    stop();
  });
}

function sendError(response: ServerResponse, error: unknown): void {
  const known =
    error instanceof WeaveError ? error : apiError("API_INTERNAL", "internal router error; run weave logs for details");
  const status = httpStatusOf(known.code);
  send(response, "application/problem+json", { status, text: `${JSON.stringify(problemOf(known, status))}\n` });
}

function send(response: ServerResponse, type: string, { status, text, headers }: HttpReply): void {
  if (response.headersSent || response.destroyed) return;
  response.writeHead(status, {
    "content-type": type,
    ...headers,
    "content-length": Buffer.byteLength(text),
    "cache-control": "no-store",
    // Disable keep-alive: a request can race with the closing of an idle connection, and Docker then repeats the
    // request without its body (moby issue 39331).
    connection: "close",
  });
  response.end(text);
}

/** Returns the id of a Unix group, or undefined if the group file does not list it or cannot be read. */
function groupId(name: string, groupFile: string): number | undefined {
  try {
    const line = readFileSync(groupFile, "utf8")
      .split("\n")
      .find((entry) => entry.startsWith(`${name}:`));
    return line === undefined ? undefined : Number(line.split(":")[2]);
  } catch {
    return undefined;
  }
}
