/**
 * The router's servers: the API, metrics and, with `--map`, the map. The API opens last, because its first answer means that the
 * router is ready. A port that another program has taken is a warning and does not stop the router.
 */
import type { Server } from "node:http";
import type { MapLinkView } from "../api/mesh-map.ts";
import type { RunPaths } from "../api/paths.ts";
import { createApiServer, listenOn } from "../api/server/http.ts";
import type { RouterConfig } from "./config/config.ts";
import { apiHandlers, type Operations } from "./handlers.ts";
import type { RouterLog } from "./log.ts";
import { type MapServer, serveMap } from "./map/map-server.ts";
import { serveMetrics } from "./metrics/metrics-server.ts";
import type { Reading } from "./metrics/reading.ts";

/** What metrics show beside the status, the events and the process. */
type FurtherReading = Pick<Reading, "policy" | "names" | "times">;

interface ServersParts {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly log: RouterLog;
}

export class Servers {
  readonly #parts: ServersParts;
  readonly #warnings: string[] = [];
  readonly #beside: { close(): void }[] = [];
  #map: MapServer | undefined;
  #api: Server | undefined;

  constructor(parts: ServersParts) {
    this.#parts = parts;
  }

  warnings(): readonly string[] {
    return this.#warnings;
  }

  /** @throws ROUTER_ALREADY_RUNNING */
  async open(operations: Operations, further: () => Promise<FurtherReading>): Promise<void> {
    const { config, paths, log } = this.#parts;
    const reading = async () => ({
      status: await operations.status(),
      ready: await operations.ready(),
      events: log.counters(),
      residentBytes: process.memoryUsage.rss(),
      cpuSeconds: cpuSeconds(),
      ...(await further()),
    });
    this.#add(await serveMetrics(config.metricsAt, { ready: () => operations.ready(), reading }));
    const handlers = apiHandlers(operations);
    const onFault = (error: unknown) => log.logger.error({ error: (error as Error).stack }, "api-fault");
    const { name: self } = (await operations.status()).router;
    this.#map = await serveMap({ port: config.mapPort, self, keyFile: paths.mapKey }, handlers, onFault);
    this.#add(this.#map);
    this.#api = createApiServer(handlers, onFault);
    await listenOn(this.#api, paths.socket);
  }

  /** @throws MAP_NOT_SERVED */
  mapLink(): MapLinkView {
    // Callers use the API, which opens after the map.
    return (this.#map as MapServer).link();
  }

  /** Done when callers have their answers. */
  async close(): Promise<void> {
    for (const server of this.#beside) server.close();
    if (this.#api !== undefined) await closeServer(this.#api);
  }

  #add(server: { readonly warning: string | undefined; close(): void }): void {
    this.#beside.push(server);
    if (server.warning === undefined) return;
    this.#warnings.push(server.warning);
    this.#parts.log.logger.warn(server.warning);
  }
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    // A caller that waits for long (for a ring) must not delay the end.
    const patience = setTimeout(() => server.closeAllConnections(), 1_000);
    server.close(() => {
      clearTimeout(patience);
      resolve();
    });
    server.closeIdleConnections();
  });
}
