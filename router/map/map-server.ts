/**
 * Serves the map to browsers on this host. The page's files are public; the mesh's data needs a session
 * (`map-access.ts`). Nothing can be changed over it: it answers only GET, and of the API's routes only `shown`. If the
 * port is in use, the router runs without the map and shows a warning.
 *
 * Limits: `connectionsMax` at a time, a request within `requestMs`.
 */
import { readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { apiError } from "../../api/error.ts";
import type { MapLinkView } from "../../api/mesh-map.ts";
import type { Handlers } from "../../api/routes.ts";
import { answererOf } from "../../api/server/http.ts";
import { closeNow, isAskedByAddress, listenAt } from "../../api/server/loopback.ts";
import { installation } from "../../host/program.ts";
import { linkSeconds, MapAccess, mapKeyIn, sessionSeconds } from "./map-access.ts";

const { createServer } = process.getBuiltinModule("node:http");

export interface MapOptions {
  /** On 127.0.0.1; 0: any; undefined: the map is off. */
  readonly port: number | undefined;
  /** This router's name: one browser may look at the maps of several hosts, all at 127.0.0.1. */
  readonly self: string;
  /** Has the key that authenticates sessions; made when there is none. */
  readonly keyFile: string;
}

export interface MapServer {
  /** Why the map is not available; undefined: it is, or it is off. */
  readonly warning: string | undefined;
  /** @throws MAP_NOT_SERVED */
  link(): MapLinkView;
  close(): void;
}

/** Where `prepare-clone.sh` builds the page. */
const folder = `${installation}/build/map`;
const shown = ["GET /v1/map", "GET /v1/members", "GET /v1/flows", "GET /v1/events", "GET /v1/events/past"] as const;
const connectionsMax = 64;
const requestMs = 5_000;

/** Everything that the page needs comes from here, and nothing else may run or be fetched in it. */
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

/** Never throws: the router must run even if the map cannot. */
export async function serveMap(
  options: MapOptions,
  handlers: Pick<Handlers, (typeof shown)[number]>,
  onFault: (error: unknown) => void,
): Promise<MapServer> {
  const { port } = options;
  if (port === undefined) return withoutMap("this router serves no map: launch it with --map");
  try {
    const access = new MapAccess(mapKeyIn(options.keyFile), Date.now);
    const visible = Object.fromEntries(shown.map((name) => [name, handlers[name]]));
    const answers: Answers = {
      access,
      cookie: `weave-map-${options.self.replaceAll(":", "")}`,
      answerRoute: answererOf(visible, onFault),
    };
    const server = createServer(
      // How often Node checks the time limits.
      { requestTimeout: requestMs, headersTimeout: requestMs, connectionsCheckingInterval: 1_000 },
      (request, response) => {
        answer(request, response, answers).catch(onFault);
      },
    );
    server.maxConnections = connectionsMax;
    await listenAt(server, { host: "127.0.0.1", port });
    // Another than asked for when that was 0.
    const bound = (server.address() as AddressInfo).port;
    return {
      warning: undefined,
      link: () => ({ url: `http://127.0.0.1:${bound}/#link=${access.newLink()}`, seconds: linkSeconds }),
      close: () => closeNow(server),
    };
  } catch (error) {
    const why = `the map is not served at 127.0.0.1:${port}: ${(error as Error).message}; choose another --map-port`;
    return { ...withoutMap(why), warning: why };
  }
}

function withoutMap(why: string): MapServer {
  const link = () => {
    throw apiError("MAP_NOT_SERVED", why);
  };
  return { warning: undefined, link, close: () => {} };
}

interface Answers {
  readonly access: MapAccess;
  /** The cookie's name. */
  readonly cookie: string;
  readonly answerRoute: ReturnType<typeof answererOf>;
}

async function answer(request: IncomingMessage, response: ServerResponse, answers: Answers): Promise<void> {
  for (const [name, value] of Object.entries(pageHeaders)) response.setHeader(name, value);
  if (!isAskedByAddress(request.headers.host)) return refuse(response, 421, "ask by address, or for localhost");
  if (request.method !== "GET") return refuse(response, 405, "GET only");
  const path = (request.url ?? "").split("?", 1)[0] ?? "";
  if (path === "/session") return openSession(request, response, answers);
  if (!path.startsWith("/v1/")) return sendFile(response, path);
  if (!answers.access.admits({ cookie: cookieIn(request, answers.cookie), word: wordIn(request) }))
    return refuse(response, 401, "the map needs a link: weave map");
  answers.answerRoute(request, response);
}

/** A link's secret comes in a header, which no log and no history keeps. */
function openSession(request: IncomingMessage, response: ServerResponse, { access, cookie }: Answers): void {
  const session = access.exchange(wordIn(request));
  if (session === undefined) refuse(response, 401, "the link was used, or is too old: weave map makes another");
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
  const content = name === undefined ? undefined : await readFile(join(folder, name)).catch(() => undefined);
  if (name === undefined || content === undefined)
    return refuse(response, 404, path === "/" ? "the page is not built yet; weave map builds it" : "no such file");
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

/** The secret of a link or a session. A page of another site cannot send this header. */
function wordIn({ headers: { authorization = "" } }: IncomingMessage): string {
  return authorization.replace(/^Bearer /, "");
}

function cookieIn(request: IncomingMessage, name: string): string {
  const cookies = (request.headers.cookie ?? "").split("; ").map((cookie) => cookie.split("="));
  return cookies.find(([key]) => key === name)?.[1] ?? "";
}
