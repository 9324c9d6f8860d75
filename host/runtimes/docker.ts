/** A client for the Docker Engine API on Docker's Unix socket, so that the `docker` program is not needed. */
import { existsSync } from "node:fs";
import type { IncomingMessage, RequestOptions } from "node:http";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { type Fields, isFields, parseJson } from "../../base/json/values.ts";
import { wholeText } from "../../base/streams.ts";
import { type DockerDaemon, dockerSocket, findDocker } from "./docker-daemon.ts";

// Not `import`, which would eagerly load all the module's dependencies: 13 MB and 50 ms (decision 0007).
const { request } = process.getBuiltinModule("node:http");

/**
 * The size limit of a response. A host may have tens of thousands of stopped containers, and Docker lists about 2 kB
 * for each.
 */
const answerBytesMax = 128 * 1024 * 1024;

export interface DockerAnswer {
  readonly status: number;
  readonly text: string;
}

export interface DockerQuery {
  readonly method?: "GET" | "POST" | "DELETE";
  /** The request body, which is sent as JSON. */
  readonly body?: object;
  readonly timeoutMs?: number;
}

/** Sends a request to Docker's API. Returns undefined if this host has no Docker, or Docker does not answer in time. */
export async function askDocker(path: string, query: DockerQuery = {}): Promise<DockerAnswer | undefined> {
  const { method = "GET", body, timeoutMs: timeout = 5_000 } = query;
  const headers = body === undefined ? {} : { "content-type": "application/json" };
  const response = await open({ path, method, headers, timeout }, body);
  const text =
    response &&
    (await wholeText(response, answerBytesMax).catch(fallBackTo(undefined, "docker-response-is-incomplete")));
  return text === undefined ? undefined : { status: response?.statusCode ?? 0, text };
}

/** The open subscriptions to Docker's events. */
const subscriptions = new Set<Subscription>();

/**
 * Ends all subscriptions, because Docker no longer accepts connections. A dockerd that is stopping closes its socket
 * first, and its event streams only after it has stopped its containers. Subscribers thus learn that Docker is down
 * before they see a request fail.
 */
async function endSubscriptions(): Promise<undefined> {
  const ended = Array.from(subscriptions, (subscription) => subscription.ended);
  for (const { end } of subscriptions) end();
  await Promise.all(ended);
}

async function open(options: RequestOptions, body?: object): Promise<IncomingMessage | undefined> {
  if (!existsSync(dockerSocket)) return endSubscriptions();
  return new Promise((resolve) => {
    const asked = request({ socketPath: dockerSocket, ...options }, (response) =>
      resolve(response.setEncoding("utf8")),
    );
    asked.on("timeout", () => asked.destroy());
    asked.on("error", ({ code }: NodeJS.ErrnoException) =>
      resolve(code === "ECONNREFUSED" || code === "ENOENT" ? endSubscriptions() : undefined),
    );
    asked.end(body && JSON.stringify(body));
  });
}

/** A subscription to a runtime's events. */
export interface Subscription {
  /**
   * Resolves with the reason when the subscription ends. The reason is a phrase to follow the runtime's name, such as
   * "closed the connection".
   */
  readonly ended: Promise<string>;
  readonly end: () => void;
}

/** Passes Docker's events to `take`, from the time this function resolves. Undefined if Docker does not answer. */
async function watchDocker(filters: object, take: (event: Fields) => void): Promise<Subscription | undefined> {
  const response = await open({ path: `/events?filters=${encodeURIComponent(JSON.stringify(filters))}`, agent: false });
  const end = () => void response?.destroy();
  if (response?.statusCode !== 200) {
    end();
    return undefined;
  }
  let rest = "";
  response.on("error", end).on("data", (chunk: string) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > answerBytesMax) end();
    for (const event of lines.map(parseJson).filter(isFields)) take(event);
  });
  const ended = new Promise<string>((resolve) => response.once("close", () => resolve("closed the connection")));
  const subscription = { ended, end };
  subscriptions.add(subscription);
  void ended.then(() => subscriptions.delete(subscription));
  return subscription;
}

/** The functions through which the router talks to Docker. A simulator can replace them. */
export interface DockerApi {
  find(): DockerDaemon | undefined;
  readonly ask: typeof askDocker;
  readonly watch: typeof watchDocker;
}

export const dockerApi: DockerApi = { find: findDocker, ask: askDocker, watch: watchDocker };
