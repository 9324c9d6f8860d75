/**
 * Finds the published ports of this host's containers at which no program listens, and tells the publishing hosts
 * through the host's gossiped record. It reads the container's list of sockets. A test connection would appear in the
 * server's log, and could make the server ban this host.
 */
import { isDeepStrictEqual } from "node:util";
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import type { Millis } from "../../base/time.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { rowsOf } from "../feature.ts";
import { type Ports, publishedPortsText } from "./ports.ts";
import type { Publisher } from "./publisher.ts";
import { type ReturnRoutesDeps, serves } from "./return-routes.ts";

/**
 * The pause between two checks of a container. A server opens its ports soon after it starts, so the pause begins
 * short, and doubles while the result stays the same.
 */
const pauseMs = { least: 1_000, most: 30_000 };
/** The shortest delay of the timer, so that containers that become due in quick succession are checked together. */
const batchMs = 250;

interface Check {
  /** The ports that were checked, each as `publishedPortsText` formats it. */
  readonly ports: readonly string[];
  /** Those of `ports` at which no program listened. */
  readonly closed: readonly string[];
  readonly at: Millis;
  readonly pauseMs: Millis;
}

export class ClosedPorts {
  readonly controller: Controller;
  readonly #deps: ReturnRoutesDeps;
  readonly #publisher: Publisher;
  /** Advances when the pause of a container has elapsed. */
  readonly #due = new Revision();
  #cancelTimer: (() => void) | undefined;
  /** The last check of each container, by the name of the container's interface on the host. */
  #checks = new Map<string, Check>();

  constructor(deps: ReturnRoutesDeps, publisher: Publisher) {
    this.#deps = deps;
    this.#publisher = publisher;
    this.controller = deps.controllers.add({
      name: "the list of published ports with no listener",
      warningKind: "networks",
      enforces: [],
      inputs: { services: publisher.revision, rows: rowsOf(deps.table), due: this.#due },
      apply: () => this.#check(),
    });
  }

  /** Checks the containers that are new or whose pause has elapsed. */
  async #check(): Promise<void> {
    const services = [...this.#publisher.all, ...this.#publisher.granted()];
    if (services.length + this.#checks.size === 0) return;
    const { table, domain, record, clock } = this.#deps;
    const checks = new Map<string, Check>();
    for (const row of table.all()) {
      const ports = services.filter((service) => serves(row, service, domain)).map((service) => service.ports);
      if (ports.length > 0 && row.inside) checks.set(row.hostInterface, await this.#checkIfDue(row, ports));
      else if (this.#checks.has(row.hostInterface)) record.annotate(row.hostInterface, { closedPorts: undefined });
    }
    this.#checks = checks;
    this.#cancelTimer?.();
    if (checks.size === 0) return;
    const dueAt = [...checks.values()].reduce((first, { at, pauseMs }) => Math.min(first, at + pauseMs), Infinity);
    this.#cancelTimer = clock.after(Math.max(dueAt - clock.now(), batchMs), () => this.#due.advance());
  }

  async #checkIfDue(row: EndpointRow, ports: readonly Ports[]): Promise<Check> {
    const now = this.#deps.clock.now();
    const last = this.#checks.get(row.hostInterface);
    const checked = ports.map(publishedPortsText);
    const hasSamePorts = last !== undefined && isDeepStrictEqual(last.ports, checked);
    if (hasSamePorts && now < last.at + last.pauseMs) return last;
    const closed = await this.#closedAmong(row, ports);
    this.#deps.record.annotate(row.hostInterface, { closedPorts: closed.length > 0 ? closed : undefined });
    const isSame = hasSamePorts && isDeepStrictEqual(last.closed, closed);
    const pause = isSame ? Math.min(pauseMs.most, 2 * last.pauseMs) : pauseMs.least;
    return { ports: checked, closed, at: now, pauseMs: pause };
  }

  /**
   * Returns the port ranges in which the container listens on no port at all. Returns none if its sockets cannot be
   * read, for example because the container has stopped.
   */
  async #closedAmong(row: EndpointRow, ports: readonly Ports[]): Promise<readonly string[]> {
    try {
      const listening = await this.#deps.platform.listeningPortsOf(row);
      if (listening === undefined) return [];
      const isOpen = ({ protocol, first, last }: Ports) =>
        listening[protocol].some((port) => first <= port && port <= last);
      return [...new Set(ports.filter((range) => !isOpen(range)).map(publishedPortsText))];
    } catch {
      ignoreError("ports-are-checked-again");
      return [];
    }
  }
}
