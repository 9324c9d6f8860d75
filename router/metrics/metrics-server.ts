/**
 * Serves metrics and readiness over HTTP for monitors and probes that cannot open the API's socket: `GET /metrics` and
 * `GET /ready` (200 or 503). It is read-only and serves no secret, but names every host of the mesh, so it listens on
 * this host only by default. If the port is taken, the router still runs, and shows a warning.
 *
 * Limits: `connectionsMax` connections at a time, and a request must arrive within `requestMs`. Concurrent scrapes
 * share one snapshot.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { closeNow, isAskedByAddress, listenAt, withoutPipelining } from "../../api/server/loopback.ts";
import { checkTimeLimitsWhileConnected } from "../../api/server/time-limits.ts";
import type { ReadyView } from "../../api/status.ts";
import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import { isLoopback } from "../../base/ip.ts";
import { type Metric, withReading } from "../../base/metric.ts";
import { metrics } from "./metrics.ts";
import type { MetricsReading } from "./reading.ts";

// Not `import`, which would eagerly load all the module's dependencies: 13 MB and 50 ms (decision 0007).
const { createServer } = process.getBuiltinModule("node:http");

export interface MetricsSources {
  readonly reading: () => Promise<MetricsReading>;
  readonly ready: () => Promise<ReadyView>;
}

export interface MetricsServer {
  /** Why metrics cannot be scraped. Undefined if they can, or if they are turned off. */
  readonly warning: string | undefined;
  close(): void;
}

const connectionsMax = 16;
const requestMs = 5_000;

/** Serves the metrics at `at`, unless it is undefined. Never throws: the router must run even without its metrics. */
export async function serveMetrics(at: Endpoint | undefined, sources: MetricsSources): Promise<MetricsServer> {
  if (at === undefined) return { warning: undefined, close: () => {} };
  const server = createServer({
    requestTimeout: requestMs,
    headersTimeout: requestMs,
  });
  checkTimeLimitsWhileConnected(server, 1_000);
  server.maxConnections = connectionsMax;
  const isOwnOnly = isLoopback(at.host);
  let scrape: Promise<ReturnType<typeof metricsText>> | undefined;
  const scraped = () => {
    scrape ??= sources
      .reading()
      .then((reading) => metricsText(reading))
      .finally(() => {
        scrape = undefined;
      });
    return scrape;
  };
  server.on(
    "request",
    withoutPipelining((request, response) => {
      answer(request, response, { ...sources, scraped, isOwnOnly }).catch((error: unknown) => {
        if (!response.headersSent) send(response, 500, "text/plain", `${(error as Error).message}\n`);
      });
    }),
  );
  try {
    await listenAt(server, at);
    return { warning: undefined, close: () => closeNow(server) };
  } catch (error) {
    const why = (error as Error).message;
    const warning = `cannot serve metrics at ${formatEndpoint(at)}: ${why}; stop the program that is using the port (see ss -ltnp), choose another --metrics-address, or set it to off`;
    return { warning, close: () => closeNow(server) };
  }
}

interface Answers extends Pick<MetricsSources, "ready"> {
  scraped(): Promise<ReturnType<typeof metricsText>>;
  /** Whether the server listens on a loopback address only. */
  readonly isOwnOnly: boolean;
}

async function answer(request: IncomingMessage, response: ServerResponse, answers: Answers): Promise<void> {
  if (answers.isOwnOnly && !isAskedByAddress(request.headers.host))
    return send(response, 421, "text/plain", "the Host header must be an IP address or localhost\n");
  const path = (request.url ?? "").split("?", 1)[0];
  if (request.method !== "GET" && request.method !== "HEAD") return send(response, 405, "text/plain", "GET only\n");
  if (path === "/metrics") {
    const { type, text } = await answers.scraped();
    return send(response, 200, type, text);
  }
  if (path === "/ready") {
    const ready = await answers.ready();
    return send(response, ready.ready ? 200 : 503, "application/json", `${JSON.stringify(ready)}\n`);
  }
  send(response, 404, "text/plain", "not found. Use /metrics or /ready\n");
}

function send(response: ServerResponse, status: number, type: string, text: string): void {
  response.writeHead(status, { "content-type": type, "content-length": Buffer.byteLength(text) });
  response.end(text);
}

/** The text of a scrape (exposition format 0.0.4 of Prometheus), and its content type. */
export function metricsText(reading: MetricsReading): { readonly type: string; readonly text: string } {
  const text = [...withReading(metrics, reading), ...reading.features].map(metricText).join("");
  return { type: "text/plain; version=0.0.4; charset=utf-8", text };
}

function metricText({ name, kind, help, labels, read }: Metric<void>): string {
  const lines = read().flatMap(([value, given = {}]) =>
    value === null ? [] : `${name}${labelsText(labels, given)} ${value}\n`,
  );
  return `# HELP ${name} ${help}\n# TYPE ${name} ${kind}\n${lines.join("")}`;
}

function labelsText(names: readonly string[], given: Readonly<Record<string, string>>): string {
  const pairs = names.map((name) => `${name}="${escaped(given[name] ?? "")}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

/** Escapes a label's value, which may be a name that a user chose. */
function escaped(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll('"', '\\"');
}
