/** The cluster's API server for thousands of requests, through one `kubectl proxy` that listens on a Unix socket. */
import { Agent, type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Cluster } from "../cluster/cluster.ts";

export interface Api {
  /** @throws with the server's words */
  call<Answer>(method: "GET" | "POST" | "DELETE", path: string, body?: object): Promise<Answer>;
  /** Calls `changed` for each change of a collection, until `signal`. Resolves when the watch has begun. */
  watch<Item>(path: string, changed: (item: Item, isGone: boolean) => void, signal: AbortSignal): Promise<void>;
}

/** The proxy ends with the cluster. */
export async function openApi(cluster: Cluster): Promise<Api> {
  const socketPath = join(cluster.folder(), "api.sock");
  await cluster.startKubectl("proxy", `--unix-socket=${socketPath}`).printed("Starting to serve");
  const agent = new Agent({ keepAlive: true });
  const send = async (method: string, path: string, body?: object, signal?: AbortSignal) => {
    const options = { socketPath, agent, method, path, signal, headers: { "content-type": "application/json" } };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(options, resolve).on("error", reject).end(JSON.stringify(body));
    });
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${method} ${path}: ${await text(response)}`);
    return response;
  };
  const watch: Api["watch"] = async (path, changed, signal) => {
    const input = await send("GET", `${path}&watch=1`, undefined, signal);
    // The server ends a watch that falls behind. A new one begins with all objects as they are.
    input.on("close", () => void (signal.aborted || watch(path, changed, signal).catch(() => {})));
    const lines = createInterface({ input }).on("error", () => {});
    lines.on("line", (line) => {
      const { type, object } = JSON.parse(line);
      if (type !== "ERROR") changed(object, type === "DELETED");
    });
  };
  return { call: async (method, path, body) => JSON.parse(await text(await send(method, path, body))), watch };
}
