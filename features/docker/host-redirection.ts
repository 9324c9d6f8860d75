/** Keeps the redirection of Docker's DNS queries on the host (docker-dns.ts) for as long as a container needs it. */

import { isDeepStrictEqual } from "node:util";
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { derived, Revision } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { dockerPartOf } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { Task } from "../../host/system/periodic.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { type EndpointsView, type FeatureContext, rowsOf } from "../feature.ts";
import type { DockerAdapter } from "./adapter.ts";
import { type DockerDns, redirectDockerDns, removeDockerDns } from "./docker-dns.ts";
import type { DockerPlatform } from "./platform.ts";
import type { DockerResolvers } from "./resolvers.ts";

interface Deps extends Pick<FeatureContext, "kernel" | "event" | "clock" | "controllers"> {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly resolvers: Pick<DockerResolvers, "needsRedirection" | "refusals">;
  readonly adapter: Pick<DockerAdapter, "starts" | "networkChanges">;
  readonly domain: string;
  readonly platform: DockerPlatform;
}

/**
 * How long the redirection stays after the last container needed it, so that short-lived containers do not change the
 * rules each time. The host's name servers are reread at the same interval.
 */
const lingerMs: Millis = 20_000;

export class HostRedirection {
  readonly task: Task = { everyMs: lingerMs, run: () => this.reconcile() };
  readonly #deps: Deps;
  /** When a container was last seen to need the redirection. */
  #neededAt: Millis = Number.NEGATIVE_INFINITY;
  /** The redirection that the kernel has. Undefined if that is unknown, because an earlier router may have left one. */
  #inForce: DockerDns | "none" | undefined;
  /** Advances when the host's name servers and bridges must be read again. */
  readonly #reads = new Revision();
  readonly #controller: Controller;
  #isClosed = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    const { endpoints, resolvers, adapter } = deps;
    const users = { rows: rowsOf(endpoints), refusals: resolvers.refusals };
    this.#controller = deps.controllers.add({
      name: "the redirection of Docker's DNS queries",
      warningKind: "containers",
      inputs: {
        isNeeded: derived(users, ({ rows }) => rows.some((row) => this.isNeededBy(row))),
        starts: adapter.starts,
        networks: adapter.networkChanges,
        reads: this.#reads,
      },
      apply: ({ isNeeded }) => this.#write(isNeeded),
    });
  }

  begin(): Promise<void> {
    return this.#controller.start();
  }

  close(): void {
    this.#isClosed = true;
  }

  /**
   * Whether the row's container needs the redirection. Only the default network qualifies: a redirected query does not
   * show which container sent it, so it gets only that network's names.
   */
  isNeededBy(row: EndpointRow): boolean {
    if (row.network !== defaultNetwork) return false;
    return dockerPartOf(row) ? this.#deps.resolvers.needsRedirection(row) : row.description?.runtime === "docker";
  }

  /**
   * Writes or removes the redirection. Never rejects, because containers must start even if they cannot resolve names.
   */
  async reconcile(): Promise<void> {
    this.#reads.advance();
    if (this.#controller.isStarted) await this.#controller.applied().catch(() => ignoreError("controller-is-retried"));
  }

  async #write(isNeeded: boolean): Promise<void> {
    const { kernel, clock, endpoints, domain, platform } = this.#deps;
    if (this.#isClosed) return;
    if (isNeeded) this.#neededAt = clock.now();
    if (clock.now() - this.#neededAt > lingerMs) {
      if (this.#inForce !== "none") await removeDockerDns(kernel);
      this.#inForce = "none";
      return;
    }
    const daemon = platform.api.find();
    const wanted = daemon && (await platform.readDockerDns(domain, daemon.pid, endpoints.all()));
    if (wanted === undefined || isDeepStrictEqual(wanted, this.#inForce)) return;
    this.#inForce = undefined;
    await redirectDockerDns(kernel, wanted).catch((error: Error) => {
      this.#deps.event(event("warn", "docker-dns-incomplete", { reason: error.message }));
      // Retry with fewer kernel features: without the cgroup match, which needs Linux 5.13, and then without conntrack
      // zones.
      const plain = { ...wanted, cgroup: undefined };
      return redirectDockerDns(kernel, plain)
        .catch(() => redirectDockerDns(kernel, wanted, false))
        .catch(() => redirectDockerDns(kernel, plain, false));
    });
    this.#inForce = wanted;
  }
}
