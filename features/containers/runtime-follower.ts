/**
 * Keeps the endpoint table and the stored names in step with one container runtime. An event only names a container,
 * which is then inspected, so events may come late, twice or in any order. A *sweep*, which lists all of the runtime's
 * containers, finds the changes that have no event, such as those of stopped containers.
 */

import { isDeepStrictEqual } from "node:util";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Variable } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { dockerPartOf, isClosed } from "../../host/containers/attachment.ts";
import type { Subscription } from "../../host/runtimes/docker.ts";
import { atMost, coalesced } from "../../host/serialize.ts";
import { everyMsWhile, idleMs, type Task } from "../../host/system/periodic.ts";
import type { FeatureContext } from "../feature.ts";
import type { ContainerNames } from "./container-names.ts";
import type { ContainerSpec, NetworkSpec, RuntimeAdapter } from "./container-spec.ts";
import { effectiveSettings } from "./descriptions.ts";
import { type EndpointRow, isReplica, visibleContainerId } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import type { JobOutcome } from "./life-cycle/effects.ts";
import type { Observed } from "./life-cycle/requests.ts";
import type { LifeCycle } from "./life-cycle/shell.ts";
import { ownerBy } from "./owners.ts";
import type { StoredContainers } from "./stored-containers.ts";

export interface FollowerDeps extends Pick<FeatureContext, "clock" | "event" | "barrier"> {
  readonly table: Rows;
  readonly lifeCycle: LifeCycle;
  readonly stored: StoredContainers;
  readonly names: ContainerNames;
}

/** The callbacks through which a runtime's feature receives the follower's results. */
export interface FollowerHooks {
  /**
   * Called when a sweep has listed the containers. `done` resolves when each changed container has been inspected and
   * reported once.
   */
  swept(done: Promise<unknown>): void;
  /**
   * Called after the runtime's description (spec) of a running container has been applied. If it fails, the container
   * is inspected again.
   */
  running(spec: ContainerSpec): Promise<void>;
}

/**
 * How often the follower tries to subscribe to a runtime whose events it needs. This is short because `weave launch`
 * waits for Docker's network.
 */
const subscribeEveryMs: Millis = 1_000;
const sweepEveryMs: Millis = 20_000;

export class RuntimeFollower {
  /** Whether the runtime's events are needed, but there is no subscription. */
  readonly #lacksEvents = new Variable(false);
  readonly tasks: readonly Task[] = [
    // Start at once, because running containers may have closed ports and DNS queries that wait for the runtime's
    // report.
    {
      everyMs: everyMsWhile(subscribeEveryMs, this.#lacksEvents, Boolean, idleMs),
      startsAtOnce: true,
      run: () => this.#keepSubscription(),
    },
    { everyMs: sweepEveryMs, startsAtOnce: true, run: () => this.#sweep() },
  ];
  readonly adapter: RuntimeAdapter;
  readonly #hooks: FollowerHooks;
  readonly #deps: FollowerDeps;
  /** The sweeps and their inspections. The endpoint machine shows the barrier those that events cause. */
  readonly #sweeps: BackgroundJobs;
  /** The `ContainerSummary.revision` of each container at the last sweep, keyed by id. */
  #revisions = new Map<string, unknown>();
  /**
   * Whether events may have been lost since the last sweep. Containers with health checks must then be inspected,
   * because a revision does not show health.
   */
  #hasMissedEvents = true;
  #subscription: Subscription | undefined;
  #subscribeAt: Millis = 0;
  /** Why the last sweep failed. */
  #problem: string | undefined;
  #hasEnded = false;

  constructor(deps: FollowerDeps, adapter: RuntimeAdapter, hooks: FollowerHooks) {
    this.#hooks = hooks;
    this.#deps = deps;
    this.adapter = adapter;
    this.#sweeps = new BackgroundJobs(`the ${adapter.runtime} containers`);
    deps.barrier.track(this.#sweeps);
  }

  /** Subscribes to the runtime's events without waiting for the next attempt. Call it if the runtime may have started. */
  subscribe(): void {
    if (this.#subscription === undefined) this.#keepSubscription().catch(() => ignoreError("subscription-is-retried"));
  }

  close(): void {
    this.#hasEnded = true;
    this.#subscription?.end();
  }

  warnings(): readonly string[] {
    return this.#problem === undefined ? [] : [this.#problem];
  }

  /**
   * Inspects the container and applies the result. Resolves after the first attempt, and never rejects, because the
   * endpoint machine retries.
   */
  refresh(id: string): Promise<void> {
    return this.#deps.lifeCycle.run({ kind: "refresh", runtime: this.adapter.runtime, id });
  }

  /**
   * Marks a replica as stopping. It needs no inspection, which a dockerd that is shutting down would refuse. Other
   * containers are not marked, because each mark is sent to all hosts.
   */
  markStopping(id: string): void {
    this.#reportToReplicas(id, { isStopping: true }).catch(() => ignoreError("replica-is-inspected-later"));
  }

  async #reportToReplicas(id: string, observed: Observed): Promise<void> {
    const rows = this.#deps.table.all().filter((row) => visibleContainerId(row) === id && isReplica(row));
    if (rows.length > 0) await this.#deps.lifeCycle.run({ kind: "report", ports: byPort(rows, () => observed) });
  }

  /**
   * Makes one attempt to inspect the container and apply the result. Only the endpoint machine calls this; others use
   * `refresh`.
   */
  async attempt(id: string): Promise<JobOutcome> {
    if (this.#hasEnded || !this.adapter.isUp) {
      // Forget the revision, so that the sweep inspects the container when the runtime is back.
      this.#revisions.delete(id);
      return { isDone: true };
    }
    const { lifeCycle, stored } = this.#deps;
    // Read the rows before the inspection, which may block until a container's start has added new rows.
    const earlier = this.#rowsOf(id).filter(dockerPartOf);
    let spec: ContainerSpec | undefined;
    try {
      spec = await this.adapter.inspect(id);
      if (this.#hasEnded) return { isDone: true };
      void this.#keepSubscription();
      // Rows that the spec no longer lists belong to endpoints that Docker deleted while no router ran.
      const deleted = earlier.filter((row) => spec === undefined || networkOf(row, spec) === undefined);
      if (deleted.length > 0)
        await lifeCycle.run({ kind: "sweep", owners: deleted.map(ownerBy), releasesAddresses: true });
      if (spec === undefined) stored.removed(id);
      else await this.#apply(spec);
      // Retry until all interfaces are in the container and their ports are open, because podman may connect a
      // container some time before it starts the container.
      return { isDone: this.#rowsOf(id, spec).every((row) => row.inside && !isClosed(row)) };
    } catch (error) {
      const rows = this.#rowsOf(id, spec);
      const name = spec?.name ?? rows[0]?.name ?? id.slice(0, 12);
      const lost = rows.every(isClosed) ? "the mesh" : "one of its networks";
      const state = rows.some(isClosed) ? `is disconnected from ${lost}` : "is not fully configured";
      const subject = rows.length === 0 ? `cannot read the names of container ${name}` : `container ${name} ${state}`;
      return { isDone: false, problem: `${subject}: ${(error as Error).message}` };
    }
  }

  async #apply(spec: ContainerSpec): Promise<void> {
    const { lifeCycle, table } = this.#deps;
    const { netns, ownNetworks } = spec;
    // Skip an interface that Docker has created since the inspection. It gets its labels during its own `Join` call.
    const own = this.#rowsOf(spec.id, spec).filter((row) => !dockerPartOf(row) || networkOf(row, spec));
    const attached = table.all().filter((row) => row.containerId === spec.id && row.runtime?.kind !== spec.runtime);
    try {
      // podman reports no namespace for a container that is paused or stopping, although its interfaces remain.
      if (netns === undefined) {
        if (spec.isStopping || !spec.isHealthy) await this.#reportToReplicas(spec.id, healthOf(spec));
        return;
      }
      const ports = byPort(own, (row) => this.#observed(row, spec));
      if (own.length > 0) await lifeCycle.run({ kind: "report", ports, container: spec, netns });
      // Interfaces from `weave attach` or CNI keep their names and settings. They only learn the container's other
      // networks, its details for discovery, and a replica's health.
      const learned = byPort(attached, (row) => ({
        ownNetworks,
        shared: spec.shared,
        ...(own.length === 0 && (isReplica(row) ? healthOf(spec) : noHealth)),
      }));
      if (attached.length > 0) await lifeCycle.run({ kind: "report", ports: learned });
      await this.#hooks.running(spec);
    } finally {
      this.#keepNames(spec);
    }
  }

  #observed(row: EndpointRow, spec: ContainerSpec): Observed {
    const { ownNetworks, published, resolvers, dnsServers, resolvConf, networkStack } = spec;
    // Only Docker's rows have a network here. podman passes a container's names to its plugin, and never changes them
    // while it runs.
    const network = networkOf(row, spec);
    return {
      ...healthOf(spec),
      ...(!isReplica(row) && { isStopping: undefined }),
      isForeign: spec.isForeign || undefined,
      isThrowAway: spec.isThrowAway || undefined,
      ownNetworks,
      published,
      dnsServers,
      networkStack,
      shared: spec.shared,
      ...(resolvers && { resolvers }),
      ...(resolvConf && { resolvConf }),
      ...(network && { priority: network.priority, runtimeNames: this.#deps.names.ofRuntime(network.names) }),
    };
  }

  /**
   * Stores a container's DNS names, which it keeps until its removal, also while stopped
   * (features/dns/README.md#the-owner-of-a-name).
   * @throws STORE_FULL, NAME_INVALID
   */
  #keepNames({ id, runtime, networks, isThrowAway }: ContainerSpec): void {
    const { stored, names } = this.#deps;
    const description = stored.get(id)?.description;
    const settings = description ? effectiveSettings(description) : {};
    const kept = networks
      .filter((network) => network.names.length > 0)
      .map((network) => ({ network: network.network, names: names.ofStopped(network.names, settings) }));
    const sorted = kept.toSorted((a, b) => a.network - b.network);
    stored.keepNames({ id, runtime, networks: sorted, ...(isThrowAway && { isThrowAway }) });
  }

  /**
   * Returns the rows that this runtime made for a container. A Docker row does not know its container until it has the
   * labels, so until then it is found only by the endpoints that `spec` lists.
   */
  #rowsOf(id: string, spec?: ContainerSpec): readonly EndpointRow[] {
    const own = this.#deps.table.all().filter(({ runtime }) => runtime?.kind === this.adapter.runtime);
    return own.filter(
      (row) => visibleContainerId(row) === id || (spec !== undefined && networkOf(row, spec) !== undefined),
    );
  }

  readonly #keepSubscription = coalesced(async () => {
    const { clock } = this.#deps;
    const isWanted = () => !this.#hasEnded && this.adapter.needsEvents();
    const isNeeded = isWanted();
    this.#lacksEvents.set(isNeeded && this.#subscription === undefined);
    if (!isNeeded) return this.#unsubscribe();
    if (this.#subscription !== undefined || clock.now() < this.#subscribeAt) return;
    const subscription = await this.adapter.subscribe(
      (id) => void this.refresh(id),
      (id) => this.markStopping(id),
    );
    this.#subscription = subscription;
    if (subscription === undefined || !isWanted()) return this.#unsubscribe();
    this.#lacksEvents.set(false);
    void subscription.ended.then(() => {
      if (this.#subscription !== subscription) return;
      this.#subscription = undefined;
      this.#lacksEvents.set(true);
      this.#subscribeAt = clock.now() + this.adapter.resubscribeAfterMs;
    });
    this.#hasMissedEvents = true;
    void this.#sweep();
  });

  #unsubscribe(): void {
    this.#subscription?.end();
    this.#subscription = undefined;
  }

  /**
   * Lists the runtime's containers, and refreshes those that have changed. It never rejects. It does not wait for the
   * inspections, because one container that hangs must not delay the next sweep.
   */
  #sweep(): Promise<void> {
    const listed = this.#list();
    this.#sweeps.add(listed);
    return listed;
  }

  readonly #list = coalesced(async () => {
    const { runtime } = this.adapter;
    const withRows = this.#deps.table
      .all()
      .filter((row) => row.description?.runtime === runtime || (row.runtime?.kind === runtime && !dockerPartOf(row)));
    const known = new Set([...withRows.map(visibleContainerId), ...this.#deps.stored.idsOf(runtime)]);
    // Skip the listing if no container of this runtime is known, so that the router never runs podman on a host where
    // no podman container has used weave.
    if (this.#hasEnded || !this.adapter.isUp || (known.size === 0 && !this.adapter.needsEvents())) {
      this.#problem = undefined;
      return;
    }
    const hasMissedEvents = this.#hasMissedEvents;
    this.#hasMissedEvents = false;
    try {
      this.#hooks.swept(this.#refreshAll(await this.#changedIds(known, hasMissedEvents)));
      this.#problem = undefined;
    } catch (error) {
      // A runtime that has stopped meanwhile is no problem. The next subscription lists its containers again.
      if (!this.adapter.isUp) return;
      const reason = `cannot list ${runtime} containers, so their names may be out of date: ${(error as Error).message}`;
      if (reason !== this.#problem) this.#deps.event(event("warn", "containers-not-listed", { reason }));
      this.#problem = reason;
      this.#hasMissedEvents ||= hasMissedEvents;
      if (hasMissedEvents) void this.#refreshAll(withRows.map(visibleContainerId));
    }
  });

  /**
   * Returns the ids of changed containers. Running containers come first, because their closed ports and their DNS
   * queries wait for the inspection. Removed containers come last.
   */
  async #changedIds(known: ReadonlySet<string>, hasMissedEvents: boolean): Promise<readonly string[]> {
    const listed = await this.adapter.list(known);
    const before = this.#revisions;
    this.#revisions = new Map(listed.map(({ id, revision }) => [id, revision]));
    const changed = listed.filter(
      ({ id, needsEvents, revision }) =>
        (hasMissedEvents && needsEvents) || !isDeepStrictEqual(revision, before.get(id)),
    );
    const running = changed.filter(({ isRunning }) => isRunning).map(({ id }) => id);
    const stopped = changed.filter(({ isRunning }) => !isRunning).map(({ id }) => id);
    const removed = [...known].filter((id) => !this.#revisions.has(id));
    return [...running, ...stopped, ...removed];
  }

  #refreshAll(ids: readonly string[]): Promise<unknown> {
    const limited = atMost(this.adapter.sweptAtOnce);
    const done = Promise.all(ids.map((id) => limited(() => this.refresh(id))));
    this.#sweeps.add(done);
    return done;
  }
}

function byPort(rows: readonly EndpointRow[], observed: (row: EndpointRow) => Observed): Record<string, Observed> {
  return Object.fromEntries(rows.map((row) => [row.hostInterface, observed(row)]));
}

/** Clears the health of a container that is no longer a replica. */
const noHealth: Observed = { isUnhealthy: undefined, isStopping: undefined };

function healthOf({ isHealthy, isStopping }: ContainerSpec): Observed {
  return { isUnhealthy: !isHealthy || undefined, isStopping: isStopping || undefined };
}

/**
 * Returns the network in the spec whose Docker endpoint is the row's interface. Undefined if Docker did not create the
 * row.
 */
function networkOf(row: EndpointRow, { networks }: ContainerSpec): NetworkSpec | undefined {
  const docker = dockerPartOf(row);
  return docker && networks.find(({ endpoint }) => endpoint === docker.endpoint);
}
