/**
 * Reads the labels and the health of podman's containers. netavark passes neither, and podman answers about a container only when it
 * has started. So a container starts with a closed port, which opens when podman has answered (decision 0078).
 */

import { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Overlay } from "../../features/containers/overlay.ts";
import { recordTag } from "../../host/attachment.ts";
import { resolveContainer } from "../../host/container.ts";
import type { Task } from "../../host/periodic.ts";
import {
  inspectPod,
  type PodmanEvent,
  type PodmansNetwork,
  podmansOwnNetworks,
  watchPodman,
} from "../../host/podman.ts";
import { atMost, coalesced, queuesByName } from "../../host/serialize.ts";
import { writeSysctls } from "../../host/sysctl.ts";
import { StoppedContainers } from "./stopped.ts";

/** In the rows of podman's interfaces. No CNI network can have this name. */
export const podmanTag: string = recordTag("netavark:");

const firstRetryMs: Millis = 100;
const retryMsMax: Millis = 10_000;
/** Each is a process of podman. */
const readsAtOnce = 4;
const pollEveryMs: Millis = 20_000;
const fastArpMs: Millis = 50;

/**
 * Call it before the container starts. Its first packet waits for an answer to ARP, which the closed port drops. The kernel would ask
 * again only after a second, and fail after three.
 */
export function speedUpArp(netns: string, name: string): Promise<void> {
  return setArpRetries(netns, name, fastArpMs, 30_000 / fastArpMs);
}

/** To the kernel's defaults. A request that is still unanswered would fail then, so it first gets the time for some more. */
function restoreArpLater(netns: string, name: string): void {
  // The container may have ended.
  setTimeout(
    () => void setArpRetries(netns, name, 1_000, 3).catch(() => ignoreError("arp-setting-of-ended-container")),
    20 * fastArpMs,
  ).unref();
}

function setArpRetries(netns: string, name: string, everyMs: Millis, count: number): Promise<void> {
  const folder = `net/ipv4/neigh/${name}`;
  return writeSysctls({ [`${folder}/retrans_time_ms`]: `${everyMs}`, [`${folder}/mcast_solicit`]: `${count}` }, netns);
}

interface Deps {
  readonly overlay: Pick<Overlay, "endpoints" | "containers">;
  event(event: EventOutput): void;
}

/** A container with a health check, or the container that holds the network of a pod. */
interface Watched {
  readonly pod: string | undefined;
  /** The status in the last event about the container, or about each container of the pod. */
  readonly statuses: Map<string, PodmanEvent["status"]>;
}

export class PodmanContainers {
  readonly name = "podman";
  readonly tasks: readonly Task[] = [
    { everyMs: pollEveryMs, run: () => this.#reconcileStopped() },
    { everyMs: pollEveryMs, run: () => this.#readOwnNetworks() },
  ];
  readonly #deps: Deps;
  readonly #stopped: StoppedContainers;
  /** podman does not run on a host whose containers have never used it. A container may be removed while it answers. */
  readonly #reconcileStopped = coalesced(async () => {
    if (this.#isClosed || this.#deps.overlay.containers.stored.withNames("podman").length === 0) return;
    await this.#stopped.reconcile().catch(() => ignoreError("podman-is-asked-again"));
  });
  /** As `podmansOwnNetworks` last returned it. */
  #ownNetworks: ReadonlyMap<string, readonly PodmansNetwork[]> = new Map();
  /** Also polled, because podman does not call the plugin when it connects a container to another driver's network. */
  readonly #readOwnNetworks = coalesced(async () => {
    const { endpoints, containers } = this.#deps.overlay;
    const rows = endpoints
      .all()
      .filter(({ tag, description }) => tag === podmanTag || description?.runtime === "podman");
    if (this.#isClosed || rows.length === 0) return;
    this.#ownNetworks = await podmansOwnNetworks().catch(() => this.#ownNetworks);
    for (const { containerId, hostInterface } of rows) {
      const networks = this.#ownNetworks.get(containerId);
      const ownNetworks = networks?.map(({ name, isInternal }) => ({ name, hasEgress: !isInternal }));
      if (ownNetworks !== undefined) containers.note(hostInterface, { ownNetworks });
    }
  });
  readonly #byContainer = queuesByName();
  readonly #limited = atMost(readsAtOnce);
  readonly #watched = new Map<string, Watched>();
  readonly #retries = new Map<string, { readonly timer: NodeJS.Timeout; readonly problem: string | undefined }>();
  /** Ends the subscription to podman's events; undefined: there is none. */
  #unsubscribe: (() => void) | undefined;
  /** From the end of a subscription to the next event. */
  #eventsProblem: string | undefined;
  #isClosed = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#stopped = new StoppedContainers(deps.overlay);
  }

  begin(): void {
    const { endpoints } = this.#deps.overlay;
    const ids = endpoints
      .all()
      .filter(({ tag }) => tag === podmanTag)
      .map(({ containerId }) => containerId);
    // Later, because labels need all features, and the launch must not wait for podman.
    for (const id of new Set(ids)) this.#retry(id, firstRetryMs, undefined);
    endpoints.watch(({ removed }) => {
      for (const { containerId: id, tag } of removed) if (tag === podmanTag) this.reconcile(id);
    });
  }

  warnings(): readonly string[] {
    const problems = Array.from(this.#retries.values(), ({ problem }) => problem);
    return [...problems, this.#eventsProblem, ...this.#twoServersWarnings()].filter((problem) => problem !== undefined);
  }

  /** podman lists the servers of a container's networks in random order, and neither knows the other's names (decision 0116). */
  #twoServersWarnings(): ReadonlySet<string> {
    const warnings = this.#deps.overlay.endpoints.all().flatMap(({ containerId: id, tag, names, description }) => {
      const network = this.#ownNetworks.get(id)?.findLast(({ hasDns }) => hasDns)?.name;
      // A network with --disable-dns gives neither names nor a server.
      if (network === undefined || tag !== podmanTag || !names.some(({ source }) => source === "runtime")) return [];
      return `the container ${description?.name ?? id.slice(0, 12)} may miss the mesh's names, or take them for those of podman's network ${network}, because podman orders its two DNS servers at random. Create ${network} again with -d weave, or with --disable-dns if it publishes ports`;
    });
    return new Set(warnings);
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe?.();
  }

  /** Applies the container's labels and health in the background, and retries until that succeeds or the container is gone. */
  reconcile(id: string, retryMs = firstRetryMs): void {
    void this.#byContainer(id, async () => {
      if (this.#isClosed) return;
      try {
        if (!(await this.#limited(() => this.#apply(id)))) return this.#retry(id, retryMs, undefined);
        clearTimeout(this.#retries.get(id)?.timer);
        this.#retries.delete(id);
      } catch (error) {
        // podman also connects containers that it starts later, or that end at once.
        const isStopped = error instanceof WeaveError && error.code === "HOST_CONTAINER_NOT_RUNNING";
        const problem = `cannot read the labels and the health of podman's container ${id.slice(0, 12)}: ${(error as Error).message}`;
        this.#retry(id, retryMs, isStopped || retryMs === firstRetryMs ? undefined : problem);
      }
    });
  }

  #retry(id: string, afterMs: Millis, problem: string | undefined): void {
    const before = this.#retries.get(id);
    clearTimeout(before?.timer);
    if (problem !== undefined && problem !== before?.problem)
      this.#deps.event(event("warn", "container-settings-missing", { reason: problem }));
    const timer = setTimeout(() => this.reconcile(id, Math.min(2 * afterMs, retryMsMax)), afterMs).unref();
    this.#retries.set(id, { timer, problem });
  }

  /** False: its labels could not be applied, which `describe` has reported. */
  async #apply(id: string): Promise<boolean> {
    const { overlay } = this.#deps;
    const attachments = overlay.endpoints.all().filter((one) => one.containerId === id && one.tag === podmanTag);
    if (attachments.length === 0) {
      this.#unwatch(id);
      void this.#reconcileStopped();
      return true;
    }
    const askedAtMs = Date.now();
    const container = await resolveContainer(`podman:${id}`);
    const { pod, health, netns } = container;
    if (pod !== undefined || health !== undefined) this.#watch(id, pod, askedAtMs);
    const isPassing = health === undefined || health === "healthy";
    const { name, isHealthy } =
      pod === undefined ? { name: container.name, isHealthy: isPassing } : await inspectPod(pod);
    for (const attachment of attachments) {
      const owner = { container: id, interface: attachment.interface };
      if (!(await overlay.containers.describe(owner, { ...container, name }).catch(() => false))) return false;
      if (attachment.isPending) restoreArpLater(netns, attachment.interface);
    }
    for (const { hostInterface } of attachments)
      overlay.containers.note(hostInterface, { isUnhealthy: !isHealthy || undefined });
    const networks = attachments.map(({ network, names }) => ({
      network,
      names: names.flatMap((one) => (one.source === "runtime" ? one.name : [])),
    }));
    overlay.containers.noteNetworks(
      { id, runtime: "podman" },
      networks.filter(({ names }) => names.length > 0),
    );
    if (attachments.some(({ ownNetworks }) => ownNetworks === undefined))
      void this.#readOwnNetworks().catch(() => ignoreError("podman-is-asked-again"));
    return true;
  }

  /** `sinceMs`: a Unix time before podman reported the present health. */
  #watch(id: string, pod: string | undefined, sinceMs: number): void {
    const isNew = !this.#watched.has(id);
    if (isNew) this.#watched.set(id, { pod, statuses: new Map() });
    // An event of the last moment was not yet known to concern this container.
    if (isNew && this.#unsubscribe !== undefined) this.reconcile(id);
    if (this.#unsubscribe !== undefined || this.#isClosed) return;
    const onEnd = (reason: string) => {
      if (this.#unsubscribe !== unsubscribe) return;
      this.#unsubscribe = undefined;
      this.#eventsProblem = `names follow the health of podman's containers only every ${retryMsMax / 1_000} seconds, because podman events ${reason}. Check events_logger in containers.conf`;
      for (const one of this.#watched.keys()) this.#retry(one, retryMsMax, undefined);
    };
    const unsubscribe = watchPodman(sinceMs, (happened) => this.#onEvent(happened), onEnd);
    this.#unsubscribe = unsubscribe;
  }

  #unwatch(id: string): void {
    this.#watched.delete(id);
    if (this.#watched.size > 0) return;
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#eventsProblem = undefined;
  }

  /** podman reports each run of a health check, also if the result is the same. */
  #onEvent({ container, pod, status }: PodmanEvent): void {
    this.#eventsProblem = undefined;
    for (const [id, watched] of this.#watched) {
      const isMeant = id === container || (pod !== undefined && pod === watched.pod);
      if (!isMeant || watched.statuses.get(container) === status) continue;
      if (status === "died") watched.statuses.delete(container);
      else watched.statuses.set(container, status);
      this.reconcile(id);
    }
  }
}
