/**
 * The client of the router's API: JSON over HTTP on its unix socket. Every call has a time limit. Every failure is a
 * `WeaveError`, with the code and the message of the router if it answered.
 */

import type { IncomingMessage } from "node:http";
import { connect } from "node:net";
import { WeaveError } from "../base/error.ts";
import { parseJson } from "../base/json/values.ts";
import { wholeText } from "../base/streams.ts";
import { apiError, isProblem, unreachableError } from "./error.ts";
import type { EventView } from "./mesh-map.ts";
import { runPaths } from "./paths.ts";
import type { AnswerOf, RequestOf, RouteName } from "./routes.ts";

// An `import` of node:http would eagerly load all its dependencies, which costs 13 MB and 50 ms (decision 0007).
const { request } = process.getBuiltinModule("node:http");

export interface ClientOptions {
  /** The socket's path; default: the socket of this host's router. */
  readonly socket?: string;
  /** The timeout of GET requests; default: 10 s. Requests that may wait for other hosts use `changeMs` instead. */
  readonly timeoutMs?: number;
}

/** The timeout of requests that may wait for other hosts. */
const changeMs = 60_000;
/** GET requests that wait for other hosts, which takes longer on slow links. They get the timeout `changeMs`. */
const probingReads: ReadonlySet<RouteName> = new Set([
  "GET /v1/settled",
  "GET /v1/enforcement",
  "GET /v1/hosts",
  "GET /v1/hosts/containers",
  "GET /v1/trace",
  "GET /v1/settings",
  "GET /v1/settings/hosts",
  "GET /v1/flows/week",
]);
const answerBytesMax = 64 * 1024 * 1024;

type CallArguments<Request> =
  Record<never, never> extends Request
    ? [request?: Request, timeoutMs?: number]
    : [request: Request, timeoutMs?: number];

export class WeaveClient {
  readonly #socket: string;
  readonly #readMs: number;

  constructor({ socket = runPaths(process.env).socket, timeoutMs = 10_000 }: ClientOptions = {}) {
    this.#socket = socket;
    this.#readMs = timeoutMs;
  }

  /**
   * Sends a request to the router, and returns its answer.
   * @example await client.call("DELETE /v1/containers/{container}", { container: "web" })
   * @throws API_UNREACHABLE, API_FORBIDDEN, API_TIMEOUT, API_ANSWER_INVALID, and the codes of the router
   */
  async call<Name extends RouteName>(
    name: Name,
    ...[fields, timeoutMs]: CallArguments<RequestOf<Name>>
  ): Promise<AnswerOf<Name>> {
    const call = callOf(
      name,
      { ...(fields as object | undefined) },
      timeoutMs ?? (name.startsWith("GET ") && !probingReads.has(name) ? this.#readMs : changeMs),
    );
    const answer = await exchange(this.#socket, call);
    const parsed = parseJson(answer.text);
    if (answer.status === 200 && parsed !== undefined) return parsed as AnswerOf<Name>;
    if (isProblem(parsed)) throw new WeaveError(parsed.code, parsed.detail, parsed.facts ?? {});
    const { method, path } = call;
    throw apiError(
      "API_ANSWER_INVALID",
      `the router responded to ${method} ${path} with status ${answer.status} and no error message. Run weave version to check that the CLI and the router are the same version`,
      { method, path, status: answer.status },
    );
  }
}

function callOf(name: RouteName, fields: object, timeoutMs: number): Call {
  const [method = "", pattern = ""] = name.split(" ");
  const rest = new Map(Object.entries(fields).filter(([, value]) => value !== undefined));
  const path = pattern.replace(/\{(\w+)\}/g, (_, key: string) => {
    const value = rest.get(key);
    rest.delete(key);
    return encodeURIComponent(String(value));
  });
  if (method !== "GET" && method !== "DELETE") return { method, path, body: Object.fromEntries(rest), timeoutMs };
  const query = new URLSearchParams();
  for (const [key, value] of rest) for (const item of [value].flat()) query.append(key, String(item));
  return { method, path: query.size === 0 ? path : `${path}?${query.toString()}`, body: undefined, timeoutMs };
}

/**
 * Calls `take` with each event. Returns when the router ends.
 * @throws API_UNREACHABLE, API_FORBIDDEN, API_ANSWER_INVALID
 */
export async function watchEvents(take: (event: EventView) => void): Promise<void> {
  const { socket } = runPaths(process.env);
  const response = await send(socket, { method: "GET", path: "/v1/events", body: undefined }).catch((cause: Error) =>
    Promise.reject(unreachableError(socket, cause)),
  );
  if (response.statusCode !== 200) {
    response.resume();
    const text =
      "the router is not sending events. Run weave version to check that the CLI and the router are the same version";
    throw apiError("API_ANSWER_INVALID", text);
  }
  const lines = process.getBuiltinModule("node:readline").createInterface({ input: response });
  lines.on("line", (line) => {
    if (line.startsWith("data: ")) take(JSON.parse(line.slice(6)) as EventView);
  });
  await new Promise((ended) => lines.on("close", ended).on("error", ended));
}

interface Call {
  readonly method: string;
  readonly path: string;
  readonly body: unknown;
  readonly timeoutMs: number;
}

async function exchange(socket: string, call: Call): Promise<{ readonly status: number; readonly text: string }> {
  const { method, path, timeoutMs } = call;
  const signal = AbortSignal.timeout(Math.ceil(timeoutMs));
  try {
    const response = await send(socket, call, signal);
    return { status: response.statusCode ?? 0, text: await wholeText(response, answerBytesMax) };
  } catch (error) {
    if (!signal.aborted) throw unreachableError(socket, error as Error);
    const text = `the router did not respond to ${method} ${path} within ${timeoutMs / 1000} s`;
    throw apiError("API_TIMEOUT", text, { method, path, timeoutMs });
  }
}

function send(socket: string, { method, path, body }: Omit<Call, "timeoutMs">, signal?: AbortSignal) {
  return new Promise<IncomingMessage>((resolve, reject) => {
    const headers = { host: "weave", ...(body !== undefined && { "content-type": "application/json" }) };
    // `createConnection` bypasses Node's HTTP agent, which takes milliseconds to check whether the host name is an
    // IPv6 address.
    const options = { createConnection: () => connect({ path: socket }), method, path, headers, signal };
    const sent = request(options, (response) => resolve(response.setEncoding("utf8")));
    sent.on("error", reject).end(JSON.stringify(body));
  });
}
