/**
 * Answers kubelet's probes at 127.0.0.1. The agent does not use the metrics port for them, because its pod shares the
 * machine's ports: a host's own router would answer there even while the agent does not work.
 */
import { closeNow, listenAt } from "../api/server/loopback.ts";
import { kubeError } from "./error.ts";

// Not `import`, which would eagerly load all the module's dependencies (decision 0007).
const { createServer } = process.getBuiltinModule("node:http");

export interface Probes {
  /** Answers `GET /ready`. Resolves to the reason why packets do not pass, or to "" if they do. */
  ready(): Promise<string>;
  /** Answers `GET /live`. Rejects or hangs if a restart of the pod's process may help. */
  live(): Promise<unknown>;
}

const connectionsMax = 16;
const requestMs = 5_000;

/** Serves until `signal` aborts. @throws KUBE_CONFIG_INVALID if the port is taken */
export async function serveProbes(port: number, probes: Probes, signal: AbortSignal): Promise<void> {
  const checks = new Map([
    ["/ready", () => probes.ready()],
    ["/live", () => probes.live().then(() => "")],
  ]);
  const limits = { requestTimeout: requestMs, headersTimeout: requestMs, connectionsCheckingInterval: 1_000 };
  const server = createServer(limits, (request, response) => {
    const check = checks.get(request.url ?? "");
    if (check === undefined) return void response.writeHead(404).end("not found. Use /ready or /live\n");
    // Any local user can send this request, so the response gives no reason. The Node's condition and
    // `weave status --ready` show the reason.
    void check().then(
      (problem) => response.writeHead(problem === "" ? 200 : 503).end(),
      () => response.writeHead(503).end(),
    );
  });
  server.maxConnections = connectionsMax;
  await listenAt(server, { host: "127.0.0.1", port }).catch((cause: Error) => {
    const text = `cannot answer kubelet's probes at 127.0.0.1:${port}: ${cause.message}. Stop the program that ss -ltnp names`;
    throw kubeError("KUBE_CONFIG_INVALID", text, {}, cause);
  });
  signal.addEventListener("abort", () => closeNow(server));
}
