/**
 * A small Kubernetes API server for tests: any object at any path, lists by page, watches with bookmarks, versions that
 * are too old, conflicts, and faults on demand. As strict as the real one wherever our client relies on it:
 * `conformance.test.ts` runs against either.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { type Change, isOf, ObjectStore, Refusal, type StoredObject } from "./store.ts";

export interface TestApiServer {
  readonly url: string;
  readonly store: ObjectStore;
  /** `GET /api/v1/nodes?...`, in order. */
  readonly requests: readonly string[];
  /** Called before each answer, which is a refusal if it throws one. */
  onRequest(hook: (line: string, authorization: string | undefined) => void): void;
  /** Breaks off every connection. */
  drop(): void;
  /** Ends every watch as if its time were up. */
  endWatches(): void;
  /** While away, it breaks off connections and refuses new requests. */
  setAway(isAway: boolean): void;
  close(): Promise<void>;
}

export interface ServerOptions {
  readonly host?: string;
  readonly port?: number;
  /** In PEM; then it speaks HTTPS. */
  readonly identity?: { readonly key: string; readonly cert: string };
}

const bookmarkEveryMs = 200;

export async function startApiServer(options: ServerOptions = {}): Promise<TestApiServer> {
  const store = new ObjectStore();
  const requests: string[] = [];
  const watches = new Set<ServerResponse>();
  let isAway = false;
  let hook: Parameters<TestApiServer["onRequest"]>[0] = () => {};
  const serve = (request: IncomingMessage, response: ServerResponse) => {
    requests.push(`${request.method} ${request.url}`);
    if (isAway) return void request.socket.destroy();
    const answering = async () => {
      hook(requests.at(-1) as string, request.headers.authorization);
      await answer(store, request, response);
      if (response.writableEnded) return;
      watches.add(response);
      response.on("close", () => watches.delete(response));
    };
    answering().catch((error: unknown) => {
      const status = error instanceof Refusal ? error.status : 500;
      if (!response.headersSent) send(response, status, statusOf(error));
    });
  };
  const { host = "127.0.0.1", port = 0, identity } = options;
  const server = identity === undefined ? createServer(serve) : createSecureServer(identity, serve);
  await new Promise<void>((resolve) => server.listen(port, host, resolve));
  return {
    url: `${identity === undefined ? "http" : "https"}://${host}:${(server.address() as AddressInfo).port}`,
    store,
    requests,
    onRequest(next) {
      hook = next;
    },
    drop: () => server.closeAllConnections(),
    endWatches() {
      for (const response of watches) response.end();
    },
    setAway(away) {
      isAway = away;
      if (away) server.closeAllConnections();
    },
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function answer(store: ObjectStore, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams: query } = new URL(request.url ?? "", "http://server");
  const path = pathname.replace(/\/status$/, "");
  switch (request.method ?? "") {
    case "GET": {
      if (query.has("watch")) return watch(store, path, query, response);
      return send(response, 200, isCollection(path) ? page(store, path, query) : store.get(path));
    }
    case "POST":
      return send(response, 201, store.create(path, (await bodyOf(request)) as StoredObject));
    case "PUT":
      return send(response, 200, store.replace(path, (await bodyOf(request)) as StoredObject));
    case "PATCH": {
      const type = request.headers["content-type"] ?? "";
      const isStrategic = type === "application/strategic-merge-patch+json";
      if (!isStrategic && type !== "application/merge-patch+json") throw new Refusal(415, `no patch is ${type}`);
      return send(response, 200, store.patch(path, await bodyOf(request), isStrategic));
    }
    case "DELETE":
      return send(response, 200, store.delete(path));
    default:
      throw new Refusal(405, `${request.method} is not allowed`);
  }
}

/** `/api/v1/nodes`, `/api/v1/namespaces/weave/configmaps`, and the same under `/apis/GROUP`. */
function isCollection(path: string): boolean {
  const words = path.replace(/^\/api\/[^/]+\/|^\/apis\/[^/]+\/[^/]+\//, "").split("/");
  return words.length % 2 === 1;
}

function page(store: ObjectStore, path: string, query: URLSearchParams): object {
  const token = query.get("continue") ?? "";
  const [version = store.version, from = 0] = token === "" ? [] : token.split("-").map(Number);
  if (token !== "") store.since(version);
  const all = store.list(path).filter((object) => isSelected(object, query));
  const end = from + Number(query.get("limit") ?? all.length);
  const next = end < all.length ? { continue: `${version}-${end}`, remainingItemCount: all.length - end } : {};
  return { kind: "List", metadata: { resourceVersion: `${version}`, ...next }, items: all.slice(from, end) };
}

/** `spec.nodeName=h1` */
function isSelected(object: StoredObject, query: URLSearchParams): boolean {
  const [field = "", value] = (query.get("fieldSelector") ?? "").split("=");
  if (field === "") return true;
  const found = field
    .split(".")
    .reduce<unknown>((at, key) => (at as Record<string, unknown> | undefined)?.[key], object);
  return String(found) === value;
}

function watch(store: ObjectStore, path: string, query: URLSearchParams, response: ServerResponse): void {
  const tell = (type: string, object: object) =>
    response.writableEnded || response.write(`${JSON.stringify({ type, object })}\n`);
  const tellChange = (change: Change) => {
    if (isOf(path, change.path) && isSelected(change.object, query)) tell(change.type, change.object);
  };
  response.writeHead(200, { "content-type": "application/json" });
  let missed: readonly Change[];
  try {
    missed = store.since(Number(query.get("resourceVersion")));
  } catch (error) {
    // As the real one does: 200, and the refusal as an event.
    tell("ERROR", statusOf(error));
    return void response.end();
  }
  for (const change of missed) tellChange(change);
  const forget = store.listen(tellChange);
  const bookmarks = setInterval(() => {
    const metadata = { resourceVersion: `${store.version}` };
    if (query.get("allowWatchBookmarks") === "true") tell("BOOKMARK", { metadata });
  }, bookmarkEveryMs);
  const end = setTimeout(() => response.end(), 1_000 * Number(query.get("timeoutSeconds") ?? 1_800));
  response.on("close", () => {
    forget();
    clearInterval(bookmarks);
    clearTimeout(end);
  });
  response.flushHeaders();
}

function statusOf(error: unknown): object {
  const { message } = error as Error;
  return { kind: "Status", status: "Failure", code: error instanceof Refusal ? error.status : 500, message };
}

async function bodyOf(request: IncomingMessage): Promise<object> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  return JSON.parse(Buffer.concat(chunks).toString("utf8")) as object;
}

function send(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { "content-type": "application/json" });
  response.end(JSON.stringify(body));
}
