/**
 * A client for the Kubernetes API server: JSON over HTTPS, with a single response or a stream of lines. Every call has
 * a timeout and a limit on the response's size, and every failure is a `WeaveError`. Each call opens its own
 * connection, because the agent makes few calls.
 */

import type { IncomingMessage } from "node:http";
import type { SecureContext } from "node:tls";
import { WeaveError } from "../base/error.ts";
import { messageIn } from "../base/json/values.ts";
import { wholeText } from "../base/streams.ts";
import { apiServerError, kubeError } from "./error.ts";

/** How to reach the API server. */
export interface Access {
  /** The API server's base URL, such as `https://10.96.0.1:443`. */
  readonly url: string;
  /** The CA certificates, in PEM, that verify the server's certificate. If undefined, the system's CAs are used. */
  readonly authority: string | undefined;
  /** Returns the bearer token. It is read for each call, because kubelet renews it. */
  readonly token: () => string | undefined;
}

export type Method = "GET" | "PUT" | "PATCH" | "DELETE";

const defaultCallMs = 20_000;
/** The maximum size of a response. For comparison, 100 Nodes with long lists of images take 2 MB. */
const answerCharactersMax = 64 * 1024 * 1024;
/** The idle time before TCP keepalive starts. A dead connection then ends after ten probes, one second apart. */
const keepAliveMs = 15_000;

/** @throws KUBE_UNREACHABLE, KUBE_ANSWER_INVALID, KUBE_ANSWER_TOO_LONG, KUBE_CONFLICT, KUBE_VERSION_GONE, KUBE_REFUSED */
export class ApiServer {
  readonly #access: Access;
  readonly #callMs: number;
  /** All connections share this TLS context, because each context holds its own copy of the certificates. */
  #secureContext: SecureContext | undefined;

  constructor(access: Access, callMs = defaultCallMs) {
    this.#callMs = callMs;
    this.#access = access;
  }

  /**
   * Sends one request and returns the parsed response. A `PATCH` of a Node or a workload is a strategic merge patch,
   * which merges conditions by type and containers by name. Any other is a JSON merge patch: `null` removes a key.
   */
  async call<T>(method: Method, path: string, body?: object, charactersMax = answerCharactersMax): Promise<T> {
    const signal = AbortSignal.timeout(this.#callMs);
    const tooLong = () => kubeError("KUBE_ANSWER_TOO_LONG", "the response is too long", { path });
    return parsed<T>(await wholeText(this.#read({ method, path, body, signal }), charactersMax, tooLong), path);
  }

  /** Yields each line of the answer, parsed, until the server ends it or `signal` aborts. */
  async *stream<T>(path: string, signal: AbortSignal): AsyncGenerator<T> {
    let rest = "";
    for await (const chunk of this.#read({ method: "GET", path, body: undefined, signal })) {
      // Search only the new chunk, so that a line of megabytes is read in linear time.
      const lines = chunk.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() as string;
      if (rest.length > answerCharactersMax) throw kubeError("KUBE_ANSWER_INVALID", "a line is too long", { path });
      for (const line of lines) if (line !== "") yield parsed<T>(line, path);
    }
  }

  async *#read(call: Call): AsyncGenerator<string> {
    const { path } = call;
    try {
      const { authority: ca } = this.#access;
      if (ca !== undefined) this.#secureContext ??= process.getBuiltinModule("node:tls").createSecureContext({ ca });
      const response = await send(this.#access, call, this.#secureContext);
      response.setEncoding("utf8");
      const status = response.statusCode ?? 0;
      if (status >= 200 && status < 300) return yield* response as AsyncIterable<string>;
      let text = "";
      for await (const chunk of response as AsyncIterable<string>) text = (text + chunk).slice(0, 10_000);
      throw apiServerError(status, messageIn(text) ?? text.slice(0, 200), path);
    } catch (error) {
      if (error instanceof WeaveError) throw error;
      const why = call.signal.aborted ? "request timed out" : (error as Error).message;
      throw kubeError("KUBE_UNREACHABLE", `the API server ${this.#access.url}: ${why}`, { path }, error);
    }
  }
}

interface Call {
  readonly method: Method;
  readonly path: string;
  readonly body: object | undefined;
  readonly signal: AbortSignal;
}

function send(
  { url, token }: Access,
  { method, path, body, signal }: Call,
  secureContext: SecureContext | undefined,
): Promise<IncomingMessage> {
  // Not `import`, which would eagerly load all the module's dependencies (decision 0007).
  const { request } = url.startsWith("https:")
    ? process.getBuiltinModule("node:https")
    : process.getBuiltinModule("node:http");
  const bearer = token();
  const payload = body === undefined ? undefined : JSON.stringify(body);
  const headers: Record<string, string | number> = {
    accept: "application/json",
    "user-agent": "weave-kube-agent",
    ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
    ...(payload !== undefined && { "content-type": contentType(method, path) }),
    ...(payload !== undefined && { "content-length": Buffer.byteLength(payload) }),
  };
  return new Promise((resolve, reject) => {
    const options = { method, headers, signal, agent: false, ...(secureContext && { secureContext }) };
    const sent = request(new URL(path, url), options, resolve);
    sent.on("socket", (socket) => socket.setKeepAlive(true, keepAliveMs));
    sent.on("error", reject);
    sent.end(payload);
  });
}

function contentType(method: Method, path: string): string {
  if (method !== "PATCH") return "application/json";
  const isStrategic = ["/api/v1/nodes/", "/apis/apps/"].some((prefix) => path.startsWith(prefix));
  return isStrategic ? "application/strategic-merge-patch+json" : "application/merge-patch+json";
}

function parsed<T>(text: string, path: string): T {
  try {
    return JSON.parse(text) as T;
  } catch (cause) {
    throw kubeError("KUBE_ANSWER_INVALID", `the API server's response to ${path} is not valid JSON`, { path }, cause);
  }
}
