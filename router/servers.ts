/**
 * The router's servers: the API, metrics and, on demand, the map. The API opens last, because its first answer means
 * that the router is ready. A port that another program has taken is a warning and does not stop the router.
 */

import type { Server } from "node:http";
import type { WeaveClient } from "../api/client.ts";
import { defaultMapPort } from "../api/defaults.ts";
import { apiError } from "../api/error.ts";
import type { RunPaths } from "../api/paths.ts";
import { type ApiRoute, type Handlers, routes } from "../api/routes.ts";
import { createApiServer, listenOn } from "../api/server/http.ts";
import { readRequest } from "../api/server/request.ts";
import { assert } from "../base/assert.ts";
import { ignoredErrors } from "../base/ignored-errors.ts";
import { Variable } from "../base/input.ts";
import { everyMsWhile, type Task } from "../host/system/periodic.ts";
import { sourceStack } from "../host/system/source-stack.ts";
import type { RouterConfig } from "./config/config.ts";
import { MapServer } from "./map/map-server.ts";
import { type MetricsServer, serveMetrics } from "./metrics/metrics-server.ts";
import type { MetricsReading } from "./metrics/reading.ts";
import type { PortGuard } from "./network/port-guard.ts";
import type { RouterLog } from "./process/log.ts";

interface ServersParts {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly log: RouterLog;
  readonly guard: PortGuard;
}

/** The timeout of an API call from within this process. It is long, because some handlers wait for other hosts. */
const callMs = 60_000;
const retryEveryMs = 2_000;

export class Servers {
  readonly name = "servers";
  readonly warningKind = "configuration";
  readonly #hasMetricsFailed = new Variable(false);
  readonly tasks: readonly Task[] = [
    { everyMs: everyMsWhile(retryEveryMs, this.#hasMetricsFailed), run: () => this.#retryMetrics() },
  ];
  readonly #parts: ServersParts;
  #serveMetrics = async () => {};
  #metrics: MetricsServer | undefined;
  #map: MapServer | undefined;
  #api: Server | undefined;
  readonly #opened = Promise.withResolvers<Handlers>();

  constructor(parts: ServersParts) {
    this.#parts = parts;
  }

  warnings(): readonly string[] {
    return [this.#metrics?.warning ?? []].flat();
  }

  async #retryMetrics(): Promise<void> {
    if (this.#metrics?.warning !== undefined && this.#api?.listening) await this.#serveMetrics();
  }

  /**
   * Opens the servers for metrics, the map and the API. `further` supplies the data for a scrape that the status lacks.
   * @throws ROUTER_ALREADY_RUNNING
   */
  async open(
    given: Partial<Handlers>,
    further: (status: MetricsReading["status"]) => Promise<Pick<MetricsReading, "features" | "hosts">>,
  ): Promise<void> {
    const { config, paths, log, guard } = this.#parts;
    // `#map` is set before this handler can be called, because the API opens after the map's server is created.
    const handlers = complete({ ...given, "POST /v1/map/link": () => (this.#map as MapServer).link() });
    const { signal } = new AbortController();
    const status = async () => handlers["GET /v1/status"](undefined, signal);
    const ready = async () => handlers["GET /v1/ready"](undefined, signal);
    const reading = async () => {
      const current = await status();
      return {
        status: current,
        ready: await ready(),
        events: log.counters(),
        ignoredErrors: ignoredErrors(),
        residentBytes: process.memoryUsage.rss(),
        cpuSeconds: cpuSeconds(),
        ...(await further(current)),
      };
    };
    this.#serveMetrics = async () => {
      this.#metrics = await serveMetrics(config.metricsAt, { ready, reading });
      this.#hasMetricsFailed.set(this.#metrics.warning !== undefined);
      await guard.apply(config.metricsAt !== undefined && this.#metrics.warning === undefined);
    };
    await this.#serveMetrics();
    for (const warning of this.warnings()) log.logger.warn(warning);
    const onFault = (error: unknown) => log.logger.error({ error: sourceStack(error) }, "api-fault");
    const { id: self } = (await status()).router;
    this.#map = new MapServer({ port: defaultMapPort, self, keyFile: paths.mapKey, guard }, handlers, onFault);
    await this.#map.resume();
    this.#api = createApiServer(handlers, onFault);
    await listenOn(this.#api, paths.socket);
    this.#opened.resolve(handlers);
  }

  /** Calls an API handler from within this process, without HTTP. It waits until the API is open. */
  readonly call: WeaveClient["call"] = async (name, ...[fields]) => {
    const handler = (await this.#opened.promise)[name] as (request: unknown, signal: AbortSignal) => never;
    if (!this.#api?.listening) throw apiError("API_ROUTER_ENDING", "the router is shutting down");
    const { request }: ApiRoute = routes[name];
    return handler(request && readRequest(request, fields ?? {}), AbortSignal.timeout(callMs));
  };

  /** Closes all servers. Resolves when the API requests in progress have been answered, or were cut off after 1 s. */
  async end(): Promise<void> {
    this.#metrics?.close();
    this.#map?.close();
    if (this.#api !== undefined) await closeServer(this.#api);
  }
}

function complete(handlers: Partial<Handlers>): Handlers {
  for (const name of Object.keys(routes)) assert(name in handlers, `a feature has a handler for ${name}`);
  return handlers as Handlers;
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    // Cut off long requests, such as one that waits for the address ring, so that they cannot delay the shutdown.
    const closeTimer = setTimeout(() => server.closeAllConnections(), 1_000);
    server.close(() => {
      clearTimeout(closeTimer);
      resolve();
    });
    server.closeIdleConnections();
  });
}
