/**
 * Serves the map to browsers on this host. The page's files are public; the mesh's data needs a session
 * (`map-access.ts`). The server is read-only: it answers only GET, and only the API routes listed in `shown`. The port
 * is open from the first link until the last session has ended.
 *
 * Limits: `connectionsMax` at a time, a request within `requestMs`.
 */

import { statSync, utimesSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { apiError } from "../../api/error.ts";
import type { MapLinkView } from "../../api/mesh-map.ts";
import type { Handlers } from "../../api/routes.ts";
import { answererOf } from "../../api/server/http.ts";
import { closeNow, isAskedByAddress, listenAt, withoutPipelining } from "../../api/server/loopback.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { installation } from "../../host/program.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { linkSeconds, MapAccess, mapKeyIn, sessionSeconds } from "./map-access.ts";

const { createServer } = process.getBuiltinModule("node:http");

export interface MapOptions {
  /** The TCP port on 127.0.0.1. With 0, the kernel chooses a free port. */
  readonly port: number;
  /** Identifies this router in the cookie's name: one browser may show the maps of several hosts, all at 127.0.0.1. */
  readonly self: string;
  /**
   * The file with the key that authenticates sessions. It is created if missing. Its mtime records when the last link
   * to the map was issued.
   */
  readonly keyFile: string;
  /**
   * Keeps local users from posing as this server at the ports that open browser pages still poll, and remembers these
   * ports over a restart.
   */
  readonly guard?: { mapPorts(): readonly number[]; setMapPorts(ports: readonly number[]): Promise<void> };
}

/** Where `prepare-clone.sh` builds the page. */
const directory = `${installation}/build/map`;
const shown = ["GET /v1/map", "GET /v1/members", "GET /v1/routes", "GET /v1/services"] as const;
const connectionsMax = 64;
const guardedPortsMax = 16;
/** How long the map is served after a link was issued: the link's validity plus the lifetime of its session. */
const servedMs = 1_000 * (linkSeconds + sessionSeconds);
const requestMs = 5_000;

/** Security headers. The page loads everything from this server, and may neither run nor fetch anything else. */
const pageHeaders = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
};

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

interface Listening {
  readonly server: Server;
  readonly access: MapAccess;
}

export class MapServer {
  readonly #options: MapOptions;
  readonly #answerRoute: Answers["answerRoute"];
  readonly #onFault: (error: unknown) => void;
  readonly #serialize = oneAtATime();
  #listening: Listening | undefined;
  #closing: NodeJS.Timeout | undefined;

  constructor(
    options: MapOptions,
    handlers: Pick<Handlers, (typeof shown)[number]>,
    onFault: (error: unknown) => void,
  ) {
    this.#options = options;
    this.#answerRoute = answererOf(Object.fromEntries(shown.map((name) => [name, handlers[name]])), onFault);
    this.#onFault = onFault;
  }

  /** Serves the pages that were open before the router restarted. A failure is left for the next `link` to report. */
  async resume(): Promise<void> {
    const linkedAt = statSync(this.#options.keyFile, { throwIfNoEntry: false })?.mtimeMs;
    const leftMs = linkedAt === undefined ? 0 : Math.min(servedMs, linkedAt + servedMs - Date.now());
    if (leftMs > 0) await this.#serveFor(leftMs).catch(() => ignoreError("map-is-served-at-next-link"));
    else await this.#expire();
  }

  /** Starts the server if necessary, and returns a new single-use link to the map. @throws MAP_NOT_SERVED */
  async link(): Promise<MapLinkView> {
    const { server, access } = await this.#serveFor(servedMs);
    utimesSync(this.#options.keyFile, new Date(), new Date());
    const { port } = server.address() as AddressInfo;
    return { url: `http://127.0.0.1:${port}/#link=${access.newLink()}`, seconds: linkSeconds };
  }

  close(): void {
    clearTimeout(this.#closing);
    if (this.#listening !== undefined) closeNow(this.#listening.server);
    this.#listening = undefined;
  }

  /** Closes the server and stops guarding its ports. It is called when the last session has ended. */
  async #expire(): Promise<void> {
    this.close();
    await this.#options.guard?.setMapPorts([]).catch(() => ignoreError("map-port-stays-guarded"));
  }

  #serveFor(ms: number): Promise<Listening> {
    return this.#serialize(async () => {
      this.#listening ??= await this.#listen();
      clearTimeout(this.#closing);
      this.#closing = setTimeout(() => void this.#expire(), ms).unref();
      const { guard } = this.#options;
      const { port } = this.#listening.server.address() as AddressInfo;
      await guard?.setMapPorts(
        [...guard.mapPorts().filter((guarded) => guarded !== port), port].slice(-guardedPortsMax),
      );
      return this.#listening;
    });
  }

  async #listen(): Promise<Listening> {
    const { port, self, keyFile, guard } = this.#options;
    const access = new MapAccess(mapKeyIn(keyFile), Date.now);
    const answers = { access, cookie: `weave-map-${self.replaceAll(":", "")}`, answerRoute: this.#answerRoute };
    const server = createServer(
      // How often Node checks the time limits.
      { requestTimeout: requestMs, headersTimeout: requestMs, connectionsCheckingInterval: 1_000 },
      withoutPipelining((request, response) => {
        answer(request, response, answers).catch(this.#onFault);
      }),
    );
    server.maxConnections = connectionsMax;
    const listen = (at: number) => listenAt(server, { host: "127.0.0.1", port: at });
    // If another program has the port, take any free one: the link tells the browser which.
    await listen(guard?.mapPorts().at(-1) ?? port)
      .catch(() => listen(0))
      .catch(({ message }: Error) => {
        throw apiError("MAP_NOT_SERVED", `cannot serve the map: ${message}. Check that the loopback interface is up`);
      });
    return { server, access };
  }
}

interface Answers {
  readonly access: MapAccess;
  /** The cookie's name. */
  readonly cookie: string;
  readonly answerRoute: ReturnType<typeof answererOf>;
}

async function answer(request: IncomingMessage, response: ServerResponse, answers: Answers): Promise<void> {
  for (const [name, value] of Object.entries(pageHeaders)) response.setHeader(name, value);
  if (!isAskedByAddress(request.headers.host))
    return refuse(response, 421, "the Host header must be an IP address or localhost");
  if (request.method !== "GET") return refuse(response, 405, "GET only");
  const path = (request.url ?? "").split("?", 1)[0] ?? "";
  if (path === "/session") return openSession(request, response, answers);
  if (!path.startsWith("/v1/")) return sendFile(response, path);
  if (!answers.access.admits({ cookie: cookieIn(request, answers.cookie), word: wordIn(request) }))
    return refuse(response, 401, "no valid session. Run weave map and open the link that it prints");
  answers.answerRoute(request, response);
}

/**
 * Exchanges a link's secret for a session. The secret comes in a header, so that no log or browser history keeps it.
 */
function openSession(request: IncomingMessage, response: ServerResponse, { access, cookie }: Answers): void {
  const session = access.exchange(wordIn(request));
  if (session === undefined)
    refuse(response, 401, "the link has expired or has already been used. Run weave map for a new link");
  else {
    const attributes = `Path=/; Max-Age=${sessionSeconds}; HttpOnly; SameSite=Strict`;
    response.writeHead(200, {
      "content-type": "text/plain",
      "set-cookie": `${cookie}=${session.cookie}; ${attributes}`,
      "cache-control": "no-store",
    });
    response.end(session.word);
  }
}

/** Serves `/`, and `/assets/NAME`, whose names change with their content. */
async function sendFile(response: ServerResponse, path: string): Promise<void> {
  const name = path === "/" ? "index.html" : /^\/(assets\/[\w-]+\.[a-z]+)$/.exec(path)?.[1];
  const content =
    name === undefined
      ? undefined
      : await readFile(join(directory, name)).catch(fallBackTo(undefined, "map-file-is-unreadable"));
  if (name === undefined || content === undefined)
    return refuse(
      response,
      404,
      path === "/" ? "the page has not been built yet; run weave map to build it" : "no such file",
    );
  response.writeHead(200, {
    "content-type": types[extname(name)] ?? "application/octet-stream",
    "content-length": content.length,
    "cache-control": path === "/" ? "no-cache" : "public, max-age=31536000, immutable",
  });
  response.end(content);
}

function refuse(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain", "cache-control": "no-store" });
  response.end(`${text}\n`);
}

/** Returns the bearer token: the secret of a link or a session. A page of another site cannot send this header. */
function wordIn({ headers: { authorization = "" } }: IncomingMessage): string {
  return authorization.replace(/^Bearer /, "");
}

function cookieIn(request: IncomingMessage, name: string): string {
  const cookies = (request.headers.cookie ?? "").split("; ").map((cookie) => cookie.split("="));
  return cookies.find(([key]) => key === name)?.[1] ?? "";
}
