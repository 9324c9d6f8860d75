/** The common base of the runtime models: containers with a lock each, and the ways by which calls and events reach the router. */
import type { Handlers } from "../../../api/routes.ts";
import { toHex } from "../../../base/bytes.ts";
import { WeaveError } from "../../../base/error.ts";
import type { Fields } from "../../../base/json/values.ts";
import { type Random, randomBelow } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import { netnsOfProcess } from "../../../host/netns.ts";
import type { Subscription } from "../../../host/runtimes/docker.ts";
import { queuesByName } from "../../../host/serialize.ts";
import type { Site } from "../features/site.ts";
import type { Netns, Veths } from "../features/veths.ts";
import type { RouterView } from "../features/views.ts";
import { allowedName, type Command, type Repeat, routedNetwork, type Settings } from "./work.ts";

export interface ModelContainer extends Settings {
  readonly id: string;
  readonly name: string;
  networks: readonly string[];
  netns: Netns | undefined;
  /** Defined while its first process runs. */
  pid: number | undefined;
  /** The virtual time of its last start. */
  startedAt?: Millis;
  isHealthy: boolean;
}

/** A call that the router refused, or did not answer. */
export class CallFailed extends Error {}

/** As long as a runtime waits for a plugin that is not there. */
const timeoutMs: Millis = 1_500;

export abstract class Runtime {
  /** By name. */
  readonly containers = new Map<string, ModelContainer>();
  /** The commands that run or wait. */
  commands = 0;
  /** The calls that the router has not answered. A late copy of a call belongs to no command. */
  calls = 0;
  disorderUntil: Millis = 0;
  repeat: Repeat | undefined;
  /** The copy of an earlier call that waits for further calls. */
  #copy: { callsLeft: number; readonly deliver: () => Promise<unknown> } | undefined;
  protected readonly site: Site;
  protected readonly random: Random;
  /** By the container's name. `inspect` waits for it too. */
  protected readonly lock = queuesByName();
  readonly #subscribers = new Map<
    (event: Fields) => void,
    { readonly router: RouterView; readonly end: (reason: string) => void }
  >();
  #eventsInTransit = 0;

  constructor(site: Site, name: string) {
    this.site = site;
    this.random = site.world.random(name);
  }

  /** These throw `CallFailed`, and have then undone their own part. */
  protected abstract connect(container: ModelContainer, network: string): Promise<void>;
  /** Never fails. */
  protected abstract disconnect(container: ModelContainer, network: string): Promise<void>;
  /** Announces a change, if the runtime has an event for it. */
  protected abstract announce(container: ModelContainer, action: string): void;

  /** Whether the router has received, or can ask for, all that the runtime has done. */
  get hasReportedAll(): boolean {
    const isSubscribed = [...this.#subscribers.values()].some(({ router }) => router === this.site.router);
    return isSubscribed && this.commands + this.calls + this.#eventsInTransit === 0;
  }

  protected get veths(): Veths {
    return this.site.machine.veths;
  }

  async command(command: Command): Promise<void> {
    const { world } = this.site;
    this.commands++;
    this.site.router?.barrierChecker.received();
    try {
      await this.lock(command.container, () => this.carryOut(command));
      world.count(`${command.runtime} ${command.kind}`);
    } catch (error) {
      if (error instanceof CallFailed) world.log(`${command.kind} ${command.container} failed: ${error.message}`);
      else world.violate(`the model threw ${(error as Error).stack}`);
    }
    this.commands--;
    this.site.router?.barrierChecker.received();
  }

  protected async carryOut(command: Command): Promise<void> {
    const container = this.containers.get(command.container);
    this.site.world.log(`COMMAND ${JSON.stringify(command)}`);
    if (command.kind === "run") {
      if (container) await this.#remove(container);
      const identity = { id: this.newId(), name: command.container };
      const created = { ...command, ...identity, netns: undefined, pid: undefined, isHealthy: true };
      this.containers.set(created.name, created);
      this.announce(created, "create");
      return this.start(created);
    }
    if (container === undefined) return;
    if (command.kind === "remove") return this.#remove(container);
    if (command.kind === "connect" || command.kind === "disconnect") return this.#changeNetworks(container, command);
    if (command.kind === "stop" || command.kind === "restart") await this.#stop(container);
    if (command.kind === "start" || command.kind === "restart") await this.start(container);
    if (command.kind === "vanish") this.end(container);
    if (command.kind !== "toggle-health" || !container.hasHealthCheck || container.pid === undefined) return;
    container.isHealthy = !container.isHealthy;
    this.announce(container, "health_status");
  }

  protected async start(container: ModelContainer): Promise<void> {
    if (container.pid !== undefined) return;
    container.netns = this.veths.addNamespace();
    const connected: string[] = [];
    try {
      for (const network of container.networks)
        await this.connect(container, network).then(() => connected.push(network));
      await this.finishStart(container);
    } catch (error) {
      for (const network of connected) await this.disconnect(container, network);
      this.end(container);
      throw error;
    }
    container.pid = 2 + randomBelow(this.random, 2 ** 22);
    container.startedAt = Math.floor(this.site.world.time.now);
    container.netns.paths.push(netnsOfProcess(container.pid));
    this.announce(container, "start");
  }

  /** The time between the plugin's last call and the container's first process. */
  protected finishStart(_container: ModelContainer): Promise<void> {
    return this.pause(60);
  }

  /** The namespace goes, and with it the veth pairs that are still in it. */
  protected end(container: ModelContainer): void {
    this.veths.removeNamespace(container.netns);
    Object.assign(container, { netns: undefined, pid: undefined });
    this.announce(container, "died");
  }

  async #stop(container: ModelContainer): Promise<void> {
    if (container.pid === undefined) return;
    container.pid = undefined;
    for (const network of container.networks) await this.disconnect(container, network);
    this.end(container);
  }

  async #remove(container: ModelContainer): Promise<void> {
    await this.#stop(container);
    this.containers.delete(container.name);
    this.announce(container, "destroy");
  }

  /** A container keeps one network, and with a route the default one. */
  async #changeNetworks(
    container: ModelContainer,
    { kind, network }: { kind: string; network: string },
  ): Promise<void> {
    const others = container.networks.filter((name) => name !== network);
    const isOnIt = others.length < container.networks.length;
    if (kind === "connect" && !isOnIt) {
      if (container.pid !== undefined) await this.connect(container, network);
      container.networks = [...others, network];
    }
    if (kind === "disconnect" && isOnIt && others.length > 0 && !(container.hasRoute && network === "weave")) {
      if (container.pid !== undefined) await this.disconnect(container, network);
      container.networks = others;
    }
  }

  /**
   * Calls the plugin. In disorder the call is late and may be made twice. With `mayOvertake` a copy may also arrive after later calls, and
   * the runtime may give up before the call arrives.
   * @throws CallFailed
   */
  protected async call<Answer>(
    name: string,
    send: (api: Handlers, signal: AbortSignal, router: RouterView) => Answer | Promise<Answer>,
    { mayOvertake = false } = {},
  ): Promise<Answer> {
    const deliver = () => this.#deliver(send);
    await this.pause();
    // The copy gets a head start, but the runtime does not wait for its response.
    if (this.#copy && --this.#copy.callsLeft === 0) await Promise.race([this.#copy.deliver(), this.sleep(300)]);
    if (this.repeat?.call === name) return this.#deliverTwice(deliver, this.repeat);
    const fault = this.#isInDisorder ? randomBelow(this.random, 12) : undefined;
    if (fault === 0)
      return (
        await Promise.all([deliver().catch(() => {}), deliver()]).finally(() => this.site.world.count("call repeated"))
      )[1];
    if (mayOvertake && (fault === 1 || fault === 2)) {
      this.site.world.count("call overtaken");
      void this.pause(1_500)
        .then(deliver)
        .catch(() => {});
      if (fault === 2) throw new CallFailed("the runtime gave up");
    }
    return deliver();
  }

  async #deliverTwice<Answer>(deliver: () => Promise<Answer>, { when, isAbandoned }: Repeat): Promise<Answer> {
    const { world, host } = this.site;
    this.repeat = undefined;
    const deliverUnread = () => {
      world.count("call repeated");
      return deliver().catch(ignoreFailure);
    };
    if (when === "at once") return (await Promise.all([deliverUnread(), deliver()]))[1];
    if (when === "after a crash") {
      await deliverUnread();
      host.kill();
      world.time.after(50, () => host.start());
    } else if ("afterMs" in when) void this.sleep(when.afterMs).then(deliverUnread);
    else this.#copy = { callsLeft: when.afterCalls, deliver: deliverUnread };
    if (isAbandoned) throw new CallFailed("the runtime gave up");
    return deliver();
  }

  async #deliver<Answer>(send: (api: Handlers, signal: AbortSignal, router: RouterView) => Answer | Promise<Answer>) {
    for (let waited = 0; !this.site.router?.isReady && waited < timeoutMs; waited += 100) await this.sleep(100);
    const { router } = this.site;
    if (!router?.isReady) throw new CallFailed("no router runs");
    router.barrierChecker.received();
    const ended = router.ended.then(() => Promise.reject(new CallFailed("the router has ended")));
    this.calls++;
    try {
      const answer = await Promise.race([ended, send(router.api, new AbortController().signal, router)]);
      return this.site.router === router ? answer : await ended;
    } catch (error) {
      throw error instanceof WeaveError ? new CallFailed(error.message) : error;
    } finally {
      this.calls--;
      router.barrierChecker.received();
    }
  }

  /** The answer to a question of the router, as it was at one moment. A router that has ended gets none. */
  protected async answer<Answer>(router: RouterView, read: () => Answer | Promise<Answer>): Promise<Answer> {
    // A poll of the runtime is a new input. The barrier must wait for a question that was asked before it returned.
    router.barrierChecker.polled();
    await this.pause();
    const answer = await read();
    await this.pause();
    await router.context.clock.sleep(0);
    return answer;
  }

  protected subscribe(router: RouterView, take: (event: Fields) => void): Subscription {
    const { promise: ended, resolve } = Promise.withResolvers<string>();
    const subscriber = (event: Fields) => {
      if (this.site.router !== router) return;
      router.barrierChecker.received();
      take(event);
    };
    this.#subscribers.set(subscriber, { router, end: resolve });
    const end = () => {
      this.#subscribers.delete(subscriber);
      resolve("was stopped");
    };
    return { ended, end };
  }

  /** The events that are on their way are lost. */
  endEvents(): void {
    for (const { end } of this.#subscribers.values()) end("has ended");
    this.#subscribers.clear();
    this.site.router?.barrierChecker.received();
  }

  /** Each copy has its own delay, so events overtake each other. */
  protected emit(event: Fields): void {
    for (const subscriber of this.#subscribers.keys())
      for (let copies = this.#isInDisorder ? 1 + randomBelow(this.random, 2) : 1; copies > 0; copies--) {
        this.#eventsInTransit++;
        void this.pause(this.#isInDisorder ? 1_000 : 1).then(() => {
          this.#eventsInTransit--;
          if (this.#subscribers.has(subscriber)) subscriber(event);
        });
      }
  }

  /** The answer of `inspect` in Docker's format, which podman follows. Undefined: there is no such container. */
  protected async inspected(id: string, membershipOf: (container: ModelContainer, network: string) => object) {
    const find = () => [...this.containers.values()].find((container) => container.id === id);
    return this.lock(find()?.name ?? id, async () => {
      const container = find();
      if (container === undefined) return undefined;
      const Health = container.hasHealthCheck ? { Status: container.isHealthy ? "healthy" : "unhealthy" } : undefined;
      const StartedAt = new Date(container.startedAt ?? 0).toISOString();
      const Networks = Object.fromEntries(container.networks.map((name) => [name, membershipOf(container, name)]));
      return {
        Id: id,
        Name: container.name,
        Image: "image",
        State: { Running: container.pid !== undefined, Pid: container.pid ?? 0, StartedAt, Health },
        Config: { Labels: labelsOf(container) },
        HostConfig: { Privileged: container.isPrivileged, AutoRemove: container.isThrowAway },
        NetworkSettings: { Networks },
      };
    });
  }

  protected newId(): string {
    return toHex(this.random.bytes(32));
  }

  /** A random time up to `msMax`. */
  protected pause(msMax: Millis = this.#isInDisorder ? 120 : 4): Promise<void> {
    return this.sleep(1 + randomBelow(this.random, msMax));
  }

  protected sleep(ms: Millis): Promise<void> {
    return new Promise((resolve) => this.site.world.time.after(ms, resolve));
  }

  get #isInDisorder(): boolean {
    return this.site.world.time.now < this.disorderUntil;
  }
}

export function labelsOf({ app, version, hasRoute, hasAllowlist, shared }: Settings): Readonly<Record<string, string>> {
  return {
    app,
    ...(version && { version }),
    ...(shared && { ...shared, "weave.share-labels": "true" }),
    ...(hasRoute && { "weave.route": routedNetwork }),
    ...(hasAllowlist && { "weave.egress": `${routedNetwork},${allowedName}` }),
  };
}

/** For the calls whose failure a runtime only logs. */
export function ignoreFailure(error: unknown): void {
  if (!(error instanceof CallFailed)) throw error;
}
