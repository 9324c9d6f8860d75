/**
 * Requests to the Kubernetes API server: JSON over HTTPS, an answer or a stream of lines. Every call has a time limit and a
 * limit on the answer; every failure is a `WeaveError`. One connection a call; the agent makes few.
 */

import type { IncomingMessage } from "node:http";
import type { SecureContext } from "node:tls";
import { WeaveError } from "../base/error.ts";
import { messageIn } from "../base/fields.ts";
import { wholeText } from "../base/streams.ts";
import { kubeError, refusal } from "./error.ts";

/** How to reach the API server. */
export interface Access {
  /** `https://10.96.0.1:443`. */
  readonly url: string;
  /** Certificates in PEM that its own must be signed by; the system's when absent. */
  readonly authority: string | undefined;
  /** Read for each call, because kubelet renews it. */
  readonly token: () => string | undefined;
}

export type Method = "GET" | "PUT" | "PATCH" | "DELETE";

const defaultCallMs = 20_000;
/** 100 nodes with long lists of images are 2 MB. */
const answerCharactersMax = 64 * 1024 * 1024;
/** A connection to a machine that is gone ends after this and ten probes a second. */
const keepAliveMs = 15_000;

/** @throws KUBE_UNREACHABLE, KUBE_ANSWER_INVALID, KUBE_CONFLICT, KUBE_VERSION_GONE, KUBE_REFUSED */
export class ApiServer {
  readonly #access: Access;
  readonly #callMs: number;
  /** One for all connections, because each context holds its own copy of the certificates. */
  #secureContext: SecureContext | undefined;

  constructor(access: Access, callMs = defaultCallMs) {
    this.#callMs = callMs;
    this.#access = access;
  }

  /** A `PATCH` of a node merges its conditions by type, others merge as JSON does: `null` removes a key. */
  async call<T>(method: Method, path: string, body?: object): Promise<T> {
    const signal = AbortSignal.timeout(this.#callMs);
    const tooLong = () => kubeError("KUBE_ANSWER_INVALID", "the answer is too long", { path });
    return parsed<T>(await wholeText(this.#read({ method, path, body, signal }), answerCharactersMax, tooLong), path);
  }

  /** Yields each line of the answer, parsed, until the server ends it or `signal` aborts. */
  async *stream<T>(path: string, signal: AbortSignal): AsyncGenerator<T> {
    let rest = "";
    for await (const chunk of this.#read({ method: "GET", path, body: undefined, signal })) {
      const lines = (rest + chunk).split("\n");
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
      throw refusal(status, messageIn(text) ?? text.slice(0, 200), path);
    } catch (error) {
      if (error instanceof WeaveError) throw error;
      const why = call.signal.aborted ? "no answer in time" : (error as Error).message;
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
  return path.startsWith("/api/v1/nodes/") ? "application/strategic-merge-patch+json" : "application/merge-patch+json";
}

function parsed<T>(text: string, path: string): T {
  try {
    return JSON.parse(text) as T;
  } catch (cause) {
    throw kubeError("KUBE_ANSWER_INVALID", `the API server's answer to ${path} is not valid JSON`, { path }, cause);
  }
}
