/** Keeps the redirection of Docker's DNS queries on the host (docker-dns.ts) for as long as a container needs it. */

import { isDeepStrictEqual } from "node:util";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { dockerPartOf } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Task } from "../../host/system/periodic.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import { type DockerDns, redirectDockerDns, removeDockerDns } from "./docker-dns.ts";
import type { DockerPlatform } from "./platform.ts";
import type { DockerResolvers } from "./resolvers.ts";

interface Deps extends Pick<FeatureContext, "kernel" | "event" | "clock"> {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly resolvers: Pick<DockerResolvers, "needsRedirection">;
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
  #isClosed = false;

  constructor(deps: Deps) {
    this.#deps = deps;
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
  readonly reconcile = coalesced(() => this.#write().catch((error: Error) => this.#report(error)));

  async #write(): Promise<void> {
    const { kernel, clock, endpoints, domain, platform } = this.#deps;
    if (this.#isClosed) return;
    if (endpoints.all().some((row) => this.isNeededBy(row))) this.#neededAt = clock.now();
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
      this.#report(error);
      // Retry with fewer kernel features: without the cgroup match, which needs Linux 5.13, and then without conntrack
      // zones.
      const plain = { ...wanted, cgroup: undefined };
      return redirectDockerDns(kernel, plain)
        .catch(() => redirectDockerDns(kernel, wanted, false))
        .catch(() => redirectDockerDns(kernel, plain, false));
    });
    this.#inForce = wanted;
  }

  #report({ message }: Error): void {
    this.#deps.event(event("warn", "docker-dns-incomplete", { reason: message }));
  }
}
