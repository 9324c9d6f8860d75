/**
 * Finds the published ports of this host's containers at which no program listens, and tells the publishing hosts through the host's
 * record. It reads the container's list of sockets, because a test connection would reach the server's log and could get the host banned.
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import { sandboxOf } from "../../host/attachment.ts";
import { listeningPortsIn } from "../../host/port-holder.ts";
import { containerKernel } from "../containers/container-kernel.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { type Ports, portsText, type Service } from "./ports.ts";
import { type ReturnRoutesDeps, serves } from "./return-routes.ts";

/** A server opens its ports soon after its start, so the pause between checks begins short, and doubles while nothing changes. */
export const pauseMs = { least: 1_000, most: 30_000 };

interface Check {
  /** The ports that were checked, and the closed ones among them, each as one text. */
  readonly ports: string;
  readonly closed: string;
  readonly at: Millis;
  readonly pauseMs: Millis;
}

export class ClosedPorts {
  readonly #deps: ReturnRoutesDeps;
  /** By the name of the container's interface on the host. */
  #checks = new Map<string, Check>();

  constructor(deps: ReturnRoutesDeps) {
    this.#deps = deps;
  }

  /** Whether a container that was checked before is due again. */
  get isDue(): boolean {
    const now = this.#deps.clock.now();
    return [...this.#checks.values()].some((check) => now >= check.at + check.pauseMs);
  }

  /** Checks the containers that are new or due. `services`: all that this host or another one may publish. Calls must not overlap. */
  async check(services: readonly Service[]): Promise<void> {
    if (services.length + this.#checks.size === 0) return;
    const { table, domain, record } = this.#deps;
    const checks = new Map<string, Check>();
    for (const row of table.all()) {
      const ports = services.filter((service) => serves(row, service, domain)).map((service) => service.ports);
      if (ports.length > 0 && row.inside) checks.set(row.hostInterface, await this.#checkIfDue(row, ports));
      else if (this.#checks.has(row.hostInterface)) record.annotate(row.hostInterface, { closedPorts: undefined });
    }
    this.#checks = checks;
  }

  async #checkIfDue(row: EndpointRow, ports: readonly Ports[]): Promise<Check> {
    const [now, last, text] = [
      this.#deps.clock.now(),
      this.#checks.get(row.hostInterface),
      ports.map(portsText).join(),
    ];
    if (last?.ports === text && now < last.at + last.pauseMs) return last;
    const closed = await this.#closedAmong(row, ports);
    this.#deps.record.annotate(row.hostInterface, { closedPorts: closed.length > 0 ? closed : undefined });
    const isSame = last?.ports === text && last.closed === closed.join();
    const pause = isSame ? Math.min(pauseMs.most, 2 * last.pauseMs) : pauseMs.least;
    return { ports: text, closed: closed.join(), at: now, pauseMs: pause };
  }

  /** A range is closed only if all its ports are. Empty if the sockets cannot be read, for example because the container has ended. */
  async #closedAmong(row: EndpointRow, ports: readonly Ports[]): Promise<readonly string[]> {
    try {
      const key = sandboxOf(row);
      const namespace =
        (key === undefined ? undefined : await containerKernel.namespaceOfSandbox(key)) ??
        (await containerKernel.namespaceAt(row.inside?.netns ?? ""));
      // The path may name a process that has ended, and whose id another one has now.
      if (namespace === undefined || namespace.identity !== row.inside?.identity) return [];
      const listening = await listeningPortsIn(namespace.netns);
      const isOpen = ({ protocol, first, last }: Ports) =>
        listening[protocol].some((port) => first <= port && port <= last);
      return [...new Set(ports.filter((range) => !isOpen(range)).map(portsText))];
    } catch {
      ignoreError("ports-are-checked-again");
      return [];
    }
  }
}
