/**
 * The workaround by which containers keep their addresses when dockerd starts (README.md#deferred-starts). dockerd
 * restarts its containers before its API answers, and before release 29 it does not say which one asks for an address.
 * So the router refuses those requests, and starts the containers itself as soon as the API answers.
 */
import * as v from "valibot";
import type { Controller } from "../../base/controller.ts";
import { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { isSameJson, jsonIn, messageIn } from "../../base/json/values.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { DockerApi } from "../../host/runtimes/docker.ts";
import { parseInspected, type SentInspection } from "../../host/runtimes/runtime-container.ts";
import { atMost } from "../../host/serialize.ts";
import type { Reported } from "../containers/descriptions.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { RuntimeFollower } from "../containers/runtime-follower.ts";
import type { FeatureContext } from "../feature.ts";
import type { DockerAdapter } from "./adapter.ts";
import { dockerRefusal } from "./error.ts";

interface Deps extends Pick<FeatureContext, "store" | "clock" | "controllers" | "event" | "isFenced"> {
  readonly overlay: Pick<ContainerOverlay, "endpoints" | "containers" | "held">;
  readonly adapter: DockerAdapter;
  readonly api: DockerApi;
  /** Is told when the API answers, because the deferred starts wait for its subscription. */
  readonly follower: Pick<RuntimeFollower, "subscribe">;
  /** The option `deferred-starts`. If it is off, the router still makes the starts that it has already deferred. */
  readonly isEnabled: boolean;
}

/**
 * The stored state. It exists once the router has reached Docker's API. It is kept even while the option is off, because
 * the option may be turned on while Docker is stopped, and the next start of dockerd then depends on `mayStart`.
 */
const State = v.object({
  /** The last dockerd whose failed starts have been listed (`DaemonFiles.instance`). */
  daemon: v.string(),
  /** Whether Docker's API lets the router start containers. An authorization plugin may deny that. */
  mayStart: v.boolean(),
  /** Whether a router with the option on has run since the last deferred start was done. */
  mayHaveDeferred: v.boolean(),
  /** The containers to start. `startedAt` is absent until the router has inspected the container. */
  due: v.array(v.object({ id: v.string(), startedAt: v.optional(v.string()) })),
});
type State = v.InferOutput<typeof State>;

/** The facts about a container that decide whether and when to start it. */
interface Inspected {
  readonly id: string;
  readonly name: string;
  readonly status: string;
  /** Why its last start failed. Docker clears this text when a start succeeds. */
  readonly error: string;
  /** The time of its last successful start, in RFC 3339. */
  readonly startedAt: string;
  readonly hasRestartPolicy: boolean;
  /** Whether its restart policy makes a starting dockerd start it. */
  readonly isRestartedByDocker: boolean;
  /** The number of its networks whose driver is weave. */
  readonly weaveNetworks: number;
  /** The names or ids of the containers that must run first: those whose namespaces it shares, and its links. */
  readonly needs: readonly string[];
}

/** Returns those of the containers whose lock Docker holds for longer than `timeoutMs`. */
type LockTest = (containers: readonly Reported[], timeoutMs: Millis) => Promise<readonly Reported[]>;

const stateKey = "docker/deferred-starts";
/** Docker logs this error, and stores it in the container's `State.Error`. */
const deferral =
  "weave is deferring this start so that the container keeps its address. Weave will start the container if it has a restart policy; otherwise, run docker start";
/** How long a ping must stay unanswered before the router concludes that dockerd is still starting. */
const silentMs: Millis = 900;
/** How long each request then waits in addition, because a user's start may overtake the response to the ping. */
const overtakeMs: Millis = 100;
/** The timeout of the lock test. It can be generous, because the test ends early unless a container is locked. */
const lockedMs: Millis = 1_000;
/** How long one container that hangs, for example on a volume, may delay the others. */
const turnMs: Millis = 30_000;
const requestMs: Millis = 600_000;
const retryMs: Millis = 1_000;
/** How often Docker may fail a container's start before the router gives up. */
const failuresMax = 3;
/** How often a container may be refused because another one starts with it. After that it gets a new address. */
const collisionsMax = 5;

export class DeferredStarts {
  readonly #deps: Deps;
  readonly #controller: Controller;
  #state: State | undefined;
  /** The ping that all requests share while dockerd starts. */
  #ping: { readonly sentAt: Millis; readonly ended: Promise<unknown> } | undefined;
  /** Whether the router has refused a start since it last listed the failed starts. */
  #hasRefused = false;
  /** The current round of starts. Undefined if the router is not starting any containers. */
  #round: Round | undefined;
  /** The warning about each container that Docker could not start, keyed by its id. */
  readonly #failed = new Map<string, string>();
  #rowsChanged = () => {};
  #isClosed = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    const stored = v.safeParse(State, jsonIn(deps.store.get(stateKey)));
    this.#state = stored.success ? stored.output : undefined;
    this.#controller = deps.controllers.add({
      name: "the containers with deferred starts",
      warningKind: "containers",
      enforces: [],
      inputs: { starts: deps.adapter.starts },
      apply: () => this.#apply(),
    });
    deps.overlay.endpoints.watch(() => this.#rowsChanged());
    deps.adapter.watchInspections(({ id, isRunning }) => isRunning && this.#failed.delete(id));
  }

  /** Does not wait for any start, because Docker needs the router's API for it. */
  begin(): void {
    if (this.#deps.isEnabled) this.#update({ mayHaveDeferred: true });
    void this.#controller.start();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Returns why the host is not ready, or undefined if no container waits for the router. */
  problem(): string | undefined {
    if (!this.#state?.mayHaveDeferred || this.#deps.adapter.files.instance() === undefined) return undefined;
    if (this.#state.due.length > 0) return "weave is still starting containers whose start it deferred";
    const mayBeWaiting = this.#isNewDaemon() && this.#deps.overlay.containers.stored.idsOf("docker").length > 0;
    return mayBeWaiting ? "Docker is starting, and containers may be waiting for its API" : undefined;
  }

  warnings(): readonly string[] {
    const { adapter } = this.#deps;
    const failed = [...this.#failed].flatMap(([id, text]) => (adapter.containers.has(id) ? text : []));
    const waiting =
      "some containers have not started, because weave is waiting for Docker's API to respond. If docker ps works and this warning persists, run weave set --no-deferred-starts and restart Docker";
    return this.#hasRefused && !adapter.isUp ? [waiting, ...failed] : failed;
  }

  /**
   * Refuses a request for an address if dockerd is starting. Call it only for a request that names no container.
   * @throws DOCKER_REFUSED
   */
  async deferIfDockerStarts(): Promise<void> {
    const { api, adapter, clock, overlay, isEnabled } = this.#deps;
    if (!isEnabled || !this.#state?.mayStart || adapter.isUp || !this.#isNewDaemon()) return;
    // The previous dockerd may have been killed during a start, and then no one releases that start's address.
    for (const { owner } of this.#ping === undefined ? overlay.held() : []) overlay.containers.markAbandoned(owner);
    // Share one ping. Docker makes a network's requests one at a time, so separate timeouts would add up.
    this.#ping ??= {
      sentAt: clock.now(),
      ended: api.ask("/_ping", { timeoutMs: requestMs }).then(() => {
        this.#ping = undefined;
        this.#deps.follower.subscribe();
      }),
    };
    const { sentAt, ended } = this.#ping;
    // Sleep twice, so that a router that was stalled reads a response that has already arrived.
    const silence = clock.sleep(Math.max(0, sentAt + silentMs - clock.now())).then(() => clock.sleep(overtakeMs));
    const isSilent = await Promise.race([ended.then(() => false), silence.then(() => true)]);
    if (!isSilent || adapter.isUp) return;
    this.#hasRefused = true;
    throw dockerRefusal(deferral);
  }

  /** Whether the router is starting containers. `identify` then replaces the usual guess. */
  get isStarting(): boolean {
    return this.#round !== undefined;
  }

  /**
   * Returns the container that asks for an address, or undefined if that is uncertain. Docker holds that container's
   * lock. So it is the one that the router is starting, provided that no other container is locked.
   * @param stopped the containers of the network that are not running
   * @throws DOCKER_REFUSED if several containers are starting, and the router can repeat each of these starts
   */
  async identify(stopped: readonly Reported[], locked: LockTest): Promise<Reported | undefined> {
    const round = this.#round;
    if (round === undefined) return undefined;
    // Only an unanswered start request can hold a lock for the router. Its inspections merely wait for the lock.
    const isOther = ({ id }: Reported) => !round.unanswered.has(id);
    const own = stopped.filter((container) => container.id === round.current && !isOther(container));
    const others = (await locked(stopped.filter(isOther), lockedMs)).filter(isOther);
    // Do not trust another container's lock after a wrong guess. For example, `docker cp` holds it too.
    if (others.length > 0 && this.#deps.overlay.containers.stored.hasRefused) return undefined;
    const suspects = [...own, ...others];
    if (suspects.length <= 1) return suspects[0];
    // No user waits for a container with the status `restarting`, such as an application that exits until its
    // database runs. Refuse nothing if any other container is starting, because a command may have started it.
    const commanded = await this.#deps.adapter.listContainers({ status: ["created", "exited"] }, 5 * lockedMs);
    const isRepeatable = commanded?.every(({ id }) => !others.some((other) => other.id === id));
    const mayCollide = suspects.every(({ id }) => (round.collisions.get(id) ?? 0) < collisionsMax);
    if (!isRepeatable || !mayCollide || this.#round !== round) return undefined;
    for (const { id } of suspects) round.collisions.set(id, (round.collisions.get(id) ?? 0) + 1);
    round.hasCollided = true;
    const kept = this.#due.filter((entry) => !others.some(({ id }) => id === entry.id));
    this.#update({ due: [...kept, ...others.map(({ id }) => ({ id }))] });
    throw dockerRefusal(deferral);
  }

  get #due(): State["due"] {
    return this.#state?.due ?? [];
  }

  /** Whether a dockerd runs whose failed starts have not been listed. */
  #isNewDaemon(): boolean {
    const daemon = this.#deps.adapter.files.instance();
    return daemon !== undefined && daemon !== this.#state?.daemon;
  }

  async #apply(): Promise<void> {
    const { adapter } = this.#deps;
    const daemon = adapter.files.instance();
    if (!adapter.isUp || daemon === undefined) return;
    try {
      await this.#serve(daemon);
    } catch (error) {
      // Ignore the error if dockerd has exited, because the next dockerd tries the same containers again.
      if (adapter.isUp && adapter.files.instance() === daemon) throw error;
    }
  }

  /** Makes the starts that this dockerd has failed, and prepares for the next dockerd. */
  async #serve(daemon: string): Promise<void> {
    const { adapter, isEnabled } = this.#deps;
    if (this.#state?.mayHaveDeferred && this.#state.daemon !== daemon) {
      // List the containers once for each dockerd. A start that fails later was requested by a user, who sees the error.
      const stopped = await adapter.listContainers({ status: ["exited", "restarting"] }, turnMs);
      if (stopped === undefined) throw new Error("Docker did not list its containers. Check that docker ps works");
      await adapter.networks.including([]);
      this.#failed.clear();
      this.#hasRefused = false;
      this.#update({ daemon, due: this.#state.mayStart ? stopped.map(({ id }) => ({ id })) : [] });
    }
    await this.#startAll(daemon);
    if (this.#isClosed || !adapter.isUp || this.#due.length > 0) return;
    // Ask to start a container that cannot exist, to learn whether the API would allow a start.
    const answer = await this.#deps.api.ask(`/containers/${"0".repeat(64)}/start`, {
      method: "POST",
      timeoutMs: turnMs,
    });
    if (answer === undefined) throw new Error("Docker is not responding. Check that docker ps works");
    if (isEnabled && answer.status !== 404)
      this.#deps.event(event("warn", "docker-starts-not-deferred", { reason: messageIn(answer.text) ?? answer.text }));
    this.#store({ daemon, mayStart: answer.status === 404, mayHaveDeferred: isEnabled, due: [] });
  }

  /** Starts the due containers, until each has run or has been given up, or dockerd has ended. */
  async #startAll(daemon: string): Promise<void> {
    const { adapter, clock } = this.#deps;
    const round = new Round();
    const mayGoOn = () => !this.#isClosed && adapter.isUp && adapter.files.instance() === daemon;
    this.#round = round;
    try {
      for (let pass = 0; this.#due.length > 0 && mayGoOn(); pass++) {
        const containers = await this.#inspectDue(round);
        if (pass > 0 && containers.length > 0) await clock.sleep(retryMs);
        // Every start fails while the host is fenced. The controller retries after this error, so no container is given up.
        if (containers.length > 0 && this.#deps.isFenced())
          throw new WeaveError("ROUTER_FENCED", "another host is using this host's identity");
        round.hasCollided = false;
        for (const container of inStartOrder(containers)) if (mayGoOn()) await this.#takeTurn(container, round);
        await this.#awaitAttempts(round);
        if (round.problem !== undefined && mayGoOn()) throw new Error(round.problem);
      }
    } finally {
      this.#round = undefined;
    }
  }

  async #awaitAttempts({ attempts }: Round): Promise<void> {
    await Promise.race([Promise.all(attempts.values()), this.#deps.clock.sleep(turnMs)]);
  }

  /** Inspects the due containers, and forgets those that need no start. Returns the others. */
  async #inspectDue(round: Round): Promise<readonly Inspected[]> {
    const limited = atMost(this.#deps.adapter.sweptAtOnce);
    const results = new Map<State["due"][number], Inspected | undefined>();
    const inspect = async (entry: State["due"][number]) => {
      const container = await this.#inspect(entry.id);
      const isDue = container && isWaiting(container, entry.startedAt) && (await this.#needsWeave(container));
      results.set(entry, isDue && !this.#failed.has(entry.id) ? container : undefined);
    };
    const idle = this.#due.filter(({ id }) => !round.attempts.has(id));
    await Promise.all(idle.map((entry) => limited(() => inspect(entry)).catch(round.fail)));
    // An entry has no result if its start hangs, its inspection failed, or `identify` has added it meanwhile.
    const due = this.#due.flatMap((entry) => {
      const container = results.get(entry);
      return results.has(entry) ? (container ? { id: entry.id, startedAt: container.startedAt } : []) : entry;
    });
    this.#update({ due });
    return [...results.values()].flatMap((container) => container ?? []);
  }

  /** Whether the container is on a weave network, or depends on a container that is. */
  async #needsWeave({ id, weaveNetworks, needs }: Inspected, seen: readonly string[] = []): Promise<boolean> {
    if (weaveNetworks > 0) return true;
    for (const key of seen.includes(id) ? [] : needs) {
      const needed = await this.#inspect(key);
      if (needed !== undefined && (await this.#needsWeave(needed, [...seen, id]))) return true;
    }
    return false;
  }

  /** Begins the container's start, and resolves when it has its addresses. The rest overlaps with the next start. */
  async #takeTurn(container: Inspected, round: Round): Promise<void> {
    const { clock, overlay } = this.#deps;
    const { id, needs, weaveNetworks } = container;
    if (needs.length > 0) await this.#awaitAttempts(round);
    const rows = () => overlay.endpoints.all().filter(({ description }) => description?.id === id);
    const earlier = new Set(rows().map(({ hostInterface }) => hostInterface));
    const joined = new Promise<void>((resolve) => {
      this.#rowsChanged = () => {
        const added = rows().filter(({ hostInterface }) => !earlier.has(hostInterface));
        if (weaveNetworks > 0 && added.length >= weaveNetworks) resolve();
      };
    });
    const attempt = this.#start(container, round)
      .catch(round.fail)
      .finally(() => round.attempts.delete(id));
    round.attempts.set(id, attempt);
    round.current = id;
    await Promise.race([attempt, joined, clock.sleep(turnMs)]);
    round.current = undefined;
    this.#rowsChanged = () => {};
  }

  /** Makes one attempt to start the container. @throws if Docker does not even try */
  async #start({ id, name, startedAt }: Inspected, round: Round): Promise<void> {
    // Inspect it again, because a user may have started and stopped it while it waited for its turn.
    const before = await this.#inspect(id);
    if (before === undefined || !isWaiting(before, startedAt)) return;
    round.unanswered.add(id);
    const answer = await this.#deps.api
      .ask(`/containers/${id}/start`, { method: "POST", timeoutMs: requestMs })
      .finally(() => round.unanswered.delete(id));
    if (answer === undefined)
      throw new Error(`Docker did not respond to the request to start ${name}. Check that docker ps works`);
    if (answer.status === 204) return this.#deps.event(event("info", "docker-container-started", { container: name }));
    const reason = messageIn(answer.text) ?? `status ${answer.status}`;
    const after = await this.#inspect(id);
    if (answer.status === 304 || after === undefined || !isWaiting(after, startedAt)) return;
    // Docker stores the error of each start that it attempts, though a user's start may have overwritten ours since.
    const wasAttempted = reason.includes(after.error) || reason.includes(deferral) || after.error !== before.error;
    // Before an attempt Docker checks the container's settings, and responds with 400 if, for example, the source of a
    // bind mount is missing. Any other error rejects the request.
    if (!wasAttempted && answer.status !== 400) {
      this.#update({ mayStart: false });
      throw new Error(
        `Docker rejected weave's request to start ${name}: ${reason}. Run docker start ${name}, or restart Docker`,
      );
    }
    // Do not count a failure that the router may have caused, by refusing this container or one that it needs.
    if (round.hasCollided || this.#deps.isFenced()) return;
    round.failures.set(id, (round.failures.get(id) ?? 0) + 1);
    if ((round.failures.get(id) ?? 0) < failuresMax) return;
    this.#deps.event(event("warn", "docker-container-not-started", { container: name, reason }));
    this.#failed.set(
      id,
      `container ${name} failed to start when Docker started: ${reason}. Fix the problem, then run docker start ${name}`,
    );
  }

  /** Returns undefined if the container does not exist. @throws if Docker does not answer */
  async #inspect(key: string): Promise<Inspected | undefined> {
    const { api, adapter } = this.#deps;
    const answer = await api.ask(`/containers/${encodeURIComponent(key)}/json`, { timeoutMs: turnMs });
    if (answer?.status === 404) return undefined;
    if (answer?.status !== 200)
      throw new Error(
        `Docker did not return the details of container ${key.slice(0, 12)}. Check that docker inspect works`,
      );
    const sent = JSON.parse(answer.text) as SentInspection;
    const { id, name, networks } = parseInspected(sent);
    const { RestartPolicy: policy, NetworkMode, PidMode, IpcMode, Links } = sent.HostConfig ?? {};
    const weaves = adapter.networks.names();
    const shared = [NetworkMode, PidMode, IpcMode].flatMap((mode) => /^container:(.+)/.exec(mode ?? "")?.[1] ?? []);
    // A link has the form `/db:/web/alias`.
    const linked = ((Links ?? []) as readonly string[]).flatMap((link) => /^\/([^:]+):/.exec(link)?.[1] ?? []);
    return {
      id,
      name,
      status: sent.State?.Status ?? "",
      error: sent.State?.Error ?? "",
      startedAt: sent.State?.StartedAt ?? "",
      hasRestartPolicy: (policy?.Name || "no") !== "no",
      isRestartedByDocker: isRestartedByDocker(sent, () => adapter.files.wasStoppedByUser(id)),
      weaveNetworks: networks.filter(({ network }) => weaves.includes(network)).length,
      needs: [...shared, ...linked],
    };
  }

  #update(changes: Partial<State>): void {
    if (this.#state !== undefined) this.#store({ ...this.#state, ...changes });
  }

  #store(state: State): void {
    const isChanged = !isSameJson(state, this.#state);
    this.#state = state;
    try {
      if (isChanged) this.#deps.store.write([{ key: stateKey, value: Buffer.from(JSON.stringify(state)) }]);
    } catch {
      // Start the containers even on a full disk. If this router crashes, the next one lists the failed starts again.
      ignoreError("deferred-starts-are-listed-again");
    }
  }
}

/** One run of the router's starts. All keys are container ids. */
class Round {
  /** The attempts that are in progress, with the inspections before and after each. The promises never reject. */
  readonly attempts = new Map<string, Promise<void>>();
  /** The containers whose start request the router has sent, and Docker has not answered. */
  readonly unanswered = new Set<string>();
  /** The container whose turn it is to get its addresses. */
  current: string | undefined;
  readonly failures = new Map<string, number>();
  readonly collisions = new Map<string, number>();
  /** Whether the router has refused a start in the current pass over the containers. */
  hasCollided = false;
  /** The first error that kept the router from starting a container. The other containers still get their turn. */
  problem: string | undefined;

  readonly fail = ({ message }: Error): void => {
    this.problem ??= message;
  };
}

/**
 * Whether Docker tried to start the container, failed, and has not run it since.
 * @param startedAt the container's `startedAt` when this function last returned true, if it did
 */
function isWaiting(container: Inspected, startedAt: string | undefined): boolean {
  const { status, error, hasRestartPolicy } = container;
  const isDeferred = error.includes(deferral);
  // After a failed restart, Docker still reports the container as restarting for a moment.
  const isDown = status === "exited" ? error !== "" : status === "restarting" && isDeferred;
  if (!isDown || !hasRestartPolicy) return false;
  // Accept other errors than the deferral: a sidecar fails with Docker's own, and so does a start that found no router.
  return startedAt === undefined ? isDeferred || container.isRestartedByDocker : startedAt === container.startedAt;
}

/** Follows `ShouldRestart` in Moby's package restartmanager. */
function isRestartedByDocker({ HostConfig, State, RestartCount }: SentInspection, wasStopped: () => boolean): boolean {
  const { Name: policy, MaximumRetryCount: retriesMax } = HostConfig?.RestartPolicy ?? {};
  if (policy === "unless-stopped") return !wasStopped();
  if (policy === "on-failure") return State?.ExitCode !== 0 && (!retriesMax || (RestartCount ?? 0) < retriesMax);
  return policy === "always";
}

/** Sorts the containers as they last started, such as by Compose's `depends_on`, but each after those that it needs. */
function inStartOrder(containers: readonly Inspected[]): readonly Inspected[] {
  const seen = new Set<Inspected>();
  const withNeeded = (container: Inspected | undefined): readonly Inspected[] => {
    if (container === undefined || seen.has(container)) return [];
    seen.add(container);
    const find = (key: string) =>
      containers.find(({ name }) => name === key) ?? containers.find(({ id }) => id.startsWith(key));
    return [...container.needs.flatMap((key) => withNeeded(find(key))), container];
  };
  const byTime = containers.toSorted((a, b) => Date.parse(a.startedAt) - Date.parse(b.startedAt));
  // Containers that need others come last, because they must wait until the earlier starts are complete.
  const { first = [], last = [] } = Object.groupBy(byTime, ({ needs }) => (needs.length === 0 ? "first" : "last"));
  return [...first, ...last].flatMap(withNeeded);
}
