/**
 * The client of the router's API: JSON over HTTP on its unix socket. Every call has a time limit. Every failure is a `WeaveError`,
 * with the code and the message of the router if it answered.
 */

import { connect } from "node:net";
import { WeaveError } from "../base/error.ts";
import { parseJson } from "../base/fields.ts";
import { apiError, isProblem, unreachableError } from "./error.ts";
import type { EventView } from "./mesh-map.ts";
import { runPaths } from "./paths.ts";
import type { AnswerOf, RequestOf, RouteName } from "./routes.ts";

// Not `import`, which would eagerly load all the module's dependencies: 13 MB and 50 ms (decision 0007).
const { request } = process.getBuiltinModule("node:http");

export interface ClientOptions {
  /** The socket's path; default: the socket of this host's router. */
  readonly socket?: string;
  /** Limit of GET; default: 10 s. Other requests may wait for other hosts, up to `changeMs`. */
  readonly timeoutMs?: number;
}

const changeMs = 60_000;
/** These also wait for other hosts, and longer on slow links. */
const probingReads: ReadonlySet<RouteName> = new Set(["GET /v1/hosts", "GET /v1/hosts/containers", "GET /v1/trace"]);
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
      `the router answered ${method} ${path} with status ${answer.status} and no reason. Check that command and router have the same version: weave version`,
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
  for (const [key, value] of rest) for (const one of [value].flat()) query.append(key, String(one));
  return { method, path: query.size === 0 ? path : `${path}?${query.toString()}`, body: undefined, timeoutMs };
}

/** Calls `take` with each event. Returns when the router ends. @throws API_UNREACHABLE, API_FORBIDDEN, API_ANSWER_INVALID */
export function watchEvents(take: (event: EventView) => void): Promise<void> {
  const socketPath = runPaths(process.env).socket;
  return new Promise((resolve, reject) => {
    const options = { socketPath, path: "/v1/events", headers: { host: "weave", accept: "text/event-stream" } };
    const sent = request(options, (response) => {
      if (response.statusCode !== 200) {
        response.resume();
        const text = "the router sends no events. Check that command and router have the same version: weave version";
        reject(apiError("API_ANSWER_INVALID", text));
        return;
      }
      let rest = "";
      response.setEncoding("utf8").on("data", (text: string) => {
        const blocks = (rest + text).split("\n\n");
        rest = blocks.pop() ?? "";
        for (const block of blocks) {
          const data = block.split("\n").find((line) => line.startsWith("data: "));
          if (data !== undefined) take(JSON.parse(data.slice(6)) as EventView);
        }
      });
      response.on("error", () => resolve());
      response.on("end", () => resolve());
    });
    sent.on("error", (cause) => reject(unreachableError(socketPath, cause)));
    sent.end();
  });
}

interface Call {
  readonly method: string;
  readonly path: string;
  readonly body: unknown;
  readonly timeoutMs: number;
}

function exchange(socketPath: string, call: Call): Promise<{ readonly status: number; readonly text: string }> {
  const { method, path, body, timeoutMs } = call;
  return new Promise((resolve, reject) => {
    const payload = body === undefined ? undefined : JSON.stringify(body);
    const headers: Record<string, string | number> = { host: "weave", accept: "application/json" };
    if (payload !== undefined) {
      headers["content-type"] = "application/json";
      headers["content-length"] = Buffer.byteLength(payload);
    }
    // Without an agent, which takes milliseconds to find that the host's name is not an IPv6 address.
    const sent = request(
      { createConnection: () => connect({ path: socketPath }), method, path, headers },
      (response) => {
        const chunks: Buffer[] = [];
        let bytes = 0;
        response.on("data", (chunk: Buffer) => {
          bytes += chunk.length;
          if (bytes > answerBytesMax) sent.destroy(new Error("the answer is too long"));
          else chunks.push(chunk);
        });
        response.on("error", (error) => reject(unreachableError(socketPath, error)));
        response.on("end", () =>
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString("utf8") }),
        );
      },
    );
    const deadline = setTimeout(() => {
      const text = `the router did not answer ${method} ${path} within ${timeoutMs / 1000} s`;
      reject(apiError("API_TIMEOUT", text, { method, path, timeoutMs }));
      sent.destroy();
    }, timeoutMs);
    sent.on("error", (error) => reject(unreachableError(socketPath, error)));
    sent.on("close", () => clearTimeout(deadline));
    sent.end(payload);
  });
}
