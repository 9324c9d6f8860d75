/**
 * Answers kubelet's probes at 127.0.0.1. The agent does not use the metrics port for them, because its pod shares the
 * machine's ports: a host's own router would answer there even while the agent does not work.
 *
 * Every local user and every pod with `hostNetwork` can connect too. They must not be able to fail a probe, because
 * kubelet would then kill the router.
 */

import { createServer, type Socket } from "node:net";
import { listenAt } from "../api/server/loopback.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { coalesced } from "../host/serialize.ts";
import { kubeError } from "./error.ts";

export interface HealthProbes {
  /** Answers `GET /ready`. Resolves to the reason why packets do not pass, or to "" if they do. */
  ready(): Promise<string>;
  /** Answers `GET /live`. Rejects or hangs if a restart of the pod's process may help. */
  live(): Promise<unknown>;
}

/** A further connection replaces the oldest one. The limit leaves kubelet time for its request during a flood. */
const connectionsMax = 512;
const requestMs = 5_000;

/** Serves until `signal` aborts. @throws KUBE_CONFIG_INVALID if the port is taken */
export async function serveProbes(port: number, probes: HealthProbes, signal: AbortSignal): Promise<void> {
  const checks = new Map([
    ["/ready", coalesced(() => probes.ready())],
    ["/live", coalesced(() => probes.live().then(() => ""))],
  ]);
  const open = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    const [oldest] = open;
    if (oldest !== undefined && open.size >= connectionsMax) open.delete(oldest.destroy());
    open.add(socket);
    socket.once("close", () => open.delete(socket));
    answer(socket, checks);
  });
  await listenAt(server, { host: "127.0.0.1", port }).catch((cause: Error) => {
    const text = `cannot serve kubelet probes on 127.0.0.1:${port}: ${cause.message}. Find the program that is using the port with ss -ltnp and stop it`;
    throw kubeError("KUBE_CONFIG_INVALID", text, {}, cause);
  });
  signal.addEventListener("abort", () => {
    server.close();
    for (const socket of open) socket.destroy();
  });
}

/**
 * Answers one request by its first line, which clients send in one segment. Node's HTTP server would parse all the
 * requests that a client pipelines, and hundreds of such clients would stall the router for seconds.
 */
function answer(socket: Socket, checks: ReadonlyMap<string, () => Promise<string>>): void {
  const close = () => void socket.destroy();
  const respond = (status: string, body = "") =>
    void socket.end(`HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n${body}`, close);
  socket.on("error", () => ignoreError("probe-client-left"));
  socket.setTimeout(requestMs, close);
  socket.once("data", (request: Buffer) => {
    socket.pause().setTimeout(0);
    const [, path = ""] = request.toString("latin1").split(" ", 2);
    const check = checks.get(path);
    if (check === undefined) return respond("404 Not Found", "not found. Use /ready or /live\n");
    // Any local user can send this request, so the response gives no reason. The Node's condition and
    // `weave status --ready` show the reason.
    const fail = () => respond("503 Service Unavailable");
    void check().then((problem) => (problem === "" ? respond("200 OK") : fail()), fail);
  });
}
