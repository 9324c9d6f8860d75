/**
 * One run of dockerd on a host that reboots, with the rules for deferred starts. It adds restart policies, sidecars and
 * the errors of failed starts to the model of Docker, as Moby's daemon/start.go and `restore` in daemon/daemon.go have
 * them. A killed dockerd never continues, and the next one is a new object.
 */
import type { Fields } from "../../../base/json/values.ts";
import type { Millis } from "../../../base/time.ts";
import type { FileReader } from "../../../features/docker/daemon-files.ts";
import type { DockerAnswer, DockerApi } from "../../../host/runtimes/docker.ts";
import type { Site } from "../features/site.ts";
import type { RouterView } from "../features/views.ts";
import { DockerModel } from "./docker.ts";
import { isOpen, vethsOf } from "./rules.ts";
import { CallFailed, type ModelContainer, type Runtime } from "./runtime.ts";
import type { Command } from "./work.ts";

/** A container's state in Docker, and the history that the simulator's rules need. */
interface Life {
  error: string;
  exitCode: number;
  /** Undefined until the first successful start. */
  startedAt: Millis | undefined;
  isManuallyStopped: boolean;
  isRestarting: boolean;
  /** Docker failed to start it by itself, so the router must. */
  isOwed: boolean;
  /** The router may start it until this time. */
  mayStartUntil: Millis;
  /** How often the router's start has failed. */
  failures: number;
  /** The addresses that it must get again. Undefined if a command or a fault may change them. */
  addresses: string | undefined;
}

type Starter = "boot" | "policy" | "router" | "user";

const never = new Promise<never>(() => {});
/** The time between the router's last inspection and its request, in which it cannot notice a user's command. */
const blindMs: Millis = 500;
const backoffMs: Millis = 100;
const isDeferral = (error: string) => error.includes("weave is deferring");

export class DockerDaemon extends DockerModel {
  readonly #pid: number;
  /** Keyed by container id. */
  readonly #lives: Map<string, Life>;
  /** The calls that release the endpoints of the previous run. */
  #leftovers: readonly (readonly [call: string, request: Fields])[];
  #phase: "new" | "running" | "killed" = "new";
  readonly #starters = new WeakMap<Command, Starter>();
  readonly #killed = Promise.withResolvers<undefined>();

  /** Kills `previous`. The new dockerd does nothing until `boot`. */
  constructor(site: Site, previous?: DockerDaemon) {
    const pid = previous === undefined ? 100 : previous.#pid + 1;
    super(site, `docker ${pid}`);
    this.#pid = pid;
    if (previous !== undefined) previous.#kill();
    this.#lives = previous === undefined ? new Map() : previous.#lives;
    this.#leftovers = previous === undefined ? [] : previous.#leftovers;
    for (const [name, container] of previous?.containers ?? []) this.containers.set(name, { ...container });
  }

  #kill(): void {
    this.#phase = "killed";
    this.#killed.resolve(undefined);
    this.endEvents();
    for (const container of this.containers.values()) {
      const life = this.#lifeOf(container);
      Object.assign(life, { isRestarting: false, isOwed: false, mayStartUntil: 0, failures: 0 });
      if (container.pid === undefined) continue;
      const isSettled = vethsOf(this.site.machine, container).every((veth) => isOpen(this.site.machine, veth));
      Object.assign(life, { exitCode: 255, addresses: isSettled ? this.#addressesOf(container) : undefined });
    }
    this.#leftovers = [...this.#leftovers, ...this.abandonEndpoints()];
  }

  /** Starts the containers whose policy asks for it, all at once. The API answers afterwards. */
  boot(): void {
    if (this.#phase !== "new") return;
    this.#phase = "running";
    const restore = async () => {
      this.commands++;
      for (const [call, request] of this.#leftovers) await this.callPlugin(call, request).catch(() => {});
      this.#leftovers = [];
      const due = [...this.containers.values()].filter((container) => this.#shouldRestart(container));
      await Promise.all(due.map(({ name }) => this.#startBy("boot", name)));
      this.commands--;
    };
    this.started = restore();
  }

  #shouldRestart(container: ModelContainer): boolean {
    const { startedAt, isManuallyStopped, exitCode } = this.#lifeOf(container);
    if (startedAt === undefined) return false;
    if (container.restart === "unless-stopped") return !isManuallyStopped;
    return container.restart === "always" || (container.restart === "on-failure" && exitCode !== 0);
  }

  /** Call it for each command and fault: from now on a container may get a new address. */
  disturb(): void {
    for (const life of this.#lives.values()) life.addresses = undefined;
  }

  /** A user's command fails while no dockerd runs, and waits while dockerd starts. */
  override async command(command: Command): Promise<void> {
    if (this.#phase !== "running") return;
    await this.started;
    await super.command(command);
  }

  #startBy(starter: Starter, container: string): Promise<void> {
    const command = { kind: "start", runtime: "docker", container } as const;
    this.#starters.set(command, starter);
    return super.command(command);
  }

  protected override async carryOut(command: Command): Promise<void> {
    const before = this.containers.get(command.container);
    const starter = this.#starters.get(command) ?? "user";
    if (before !== undefined) {
      const life = this.#lifeOf(before);
      if (command.kind === "exit") return this.#exit(before);
      // `run` replaces the container in one step, so `brokenAlways` never sees its sidecars without a target.
      if (command.kind === "run") for (const sidecar of this.#sidecarsOf(before)) this.#lifeOf(sidecar).isOwed = false;
      // A container that waits for its restart counts as running. To stop any other that is down does nothing.
      if (command.kind === "start" && life.isRestarting !== (starter === "policy")) return;
      if ((command.kind === "stop" || command.kind === "restart") && (before.pid !== undefined || life.isRestarting))
        Object.assign(life, { isManuallyStopped: true, isRestarting: false, exitCode: 0 });
    }
    try {
      await super.carryOut(command);
    } catch (error) {
      const container = this.containers.get(command.container);
      if (error instanceof CallFailed && container && container.pid === undefined)
        this.#recordFailure(container, starter, error.message);
      throw error;
    }
  }

  async #exit(container: ModelContainer): Promise<void> {
    if (container.pid === undefined) return;
    const life = Object.assign(this.#lifeOf(container), { exitCode: 1 });
    life.isRestarting = this.#shouldRestart(container);
    await super.carryOut({ kind: "stop", runtime: "docker", container: container.name });
    if (life.isRestarting) void this.sleep(backoffMs).then(() => this.#startBy("policy", container.name));
  }

  #recordFailure(container: ModelContainer, starter: Starter, error: string): void {
    const { world, router } = this.site;
    const life = this.#lifeOf(container);
    Object.assign(life, { error, exitCode: life.exitCode || 128, isRestarting: false });
    // Docker 28 resets this flag before it connects the container, and after it has looked for a sidecar's target.
    if (!this.isOld && container.sidecarOf === undefined) life.isManuallyStopped = false;
    if (isDeferral(error)) world.count(`start by ${starter} deferred`);
    // In disorder, a user's start can reach the router long before the response to an earlier ping.
    const mayOvertake = world.time.now < this.disorderUntil;
    if (starter === "user" && isDeferral(error) && !mayOvertake)
      world.violate(`the user's start of ${container.name} is deferred`);
    if (starter === "router") life.failures++;
    if (starter === "boot" || (starter === "policy" && isDeferral(error))) life.isOwed = true;
    // Until the router has examined the containers, a user's failed start looks like one of Docker's own.
    const isUnexamined = !router?.isReady || router.features.docker.startsProblem() !== undefined;
    if (starter !== "router" && (starter !== "user" || (isUnexamined && this.#shouldRestart(container))))
      life.mayStartUntil = Number.POSITIVE_INFINITY;
  }

  protected override async start(container: ModelContainer): Promise<void> {
    if (container.pid !== undefined) return;
    if (container.sidecarOf !== undefined && !this.#canRun(container))
      throw new CallFailed("cannot join network of a non running container");
    await super.start(container);
    const { world } = this.site;
    const life = this.#lifeOf(container);
    const addresses = this.#addressesOf(container);
    if (life.addresses !== undefined && life.addresses !== addresses)
      world.violate(`${container.name} had [${life.addresses}] before the reboot, and has [${addresses}]`);
    if (life.addresses) world.count("addresses kept across a reboot");
    const mayStartUntil = Math.min(life.mayStartUntil, world.time.now + blindMs);
    const running = { error: "", exitCode: 0, isManuallyStopped: false, isRestarting: false, isOwed: false };
    Object.assign(life, running, { startedAt: world.time.now, mayStartUntil, addresses: undefined });
  }

  #canRun({ sidecarOf }: ModelContainer): boolean {
    return sidecarOf === undefined || this.containers.get(sidecarOf)?.pid !== undefined;
  }

  #lacksTarget({ sidecarOf }: ModelContainer): boolean {
    if (sidecarOf === undefined) return false;
    const target = this.containers.get(sidecarOf);
    return target === undefined || this.#lacksTarget(target);
  }

  /** Returns the containers that share the container's network, directly or through another sidecar. */
  #sidecarsOf({ name }: ModelContainer): readonly ModelContainer[] {
    const direct = [...this.containers.values()].filter(({ sidecarOf }) => sidecarOf === name);
    return direct.flatMap((sidecar) => [sidecar, ...this.#sidecarsOf(sidecar)]);
  }

  #addressesOf(container: ModelContainer): string {
    const veths = vethsOf(this.site.machine, container);
    return veths
      .flatMap(({ network, address }) => (network === undefined ? [] : address))
      .toSorted()
      .join();
  }

  #lifeOf({ id }: ModelContainer): Life {
    const life = this.#lives.get(id) ?? {
      error: "",
      exitCode: 0,
      startedAt: undefined,
      isManuallyStopped: false,
      isRestarting: false,
      isOwed: false,
      mayStartUntil: 0,
      failures: 0,
      addresses: undefined,
    };
    this.#lives.set(id, life);
    return life;
  }

  /** Holds after every event: a host is not ready while a container waits, unless the router has tried three times. */
  *brokenAlways(): Iterable<string> {
    const { router } = this.site;
    if (!router?.isReady || this.#phase !== "running") return;
    for (const container of this.containers.values()) {
      // Docker would have failed a sidecar whose target is gone, even if the target is created again later.
      if (this.#lacksTarget(container)) this.#lifeOf(container).isOwed = false;
      const { isOwed, failures } = this.#lifeOf(container);
      if (isOwed && failures < 3 && this.#canRun(container) && router.features.docker.startsProblem() === undefined)
        yield `the host is ready, although Docker would have started ${container.name}`;
    }
  }

  *brokenAtRest(router: RouterView): Iterable<string> {
    const problem = router.features.docker.startsProblem();
    if (problem !== undefined) yield `the host never becomes ready: ${problem}`;
  }

  protected override statusOf(container: ModelContainer): string {
    const { isRestarting, startedAt } = this.#lifeOf(container);
    if (isRestarting) return "restarting";
    return container.pid === undefined && startedAt === undefined ? "created" : super.statusOf(container);
  }

  protected override async inspected(key: string, membershipOf: Parameters<Runtime["inspected"]>[1]) {
    const id = this.containers.get(key)?.id ?? key;
    const sent = await super.inspected(id, membershipOf);
    const container = [...this.containers.values()].find((own) => own.id === id);
    if (sent === undefined || container === undefined) return undefined;
    const { error, exitCode, startedAt = 0 } = this.#lifeOf(container);
    const state = { Status: this.statusOf(container), Error: error, ExitCode: exitCode };
    const NetworkMode = container.sidecarOf && `container:${container.sidecarOf}`;
    return {
      ...sent,
      State: { ...sent.State, ...state, StartedAt: new Date(startedAt).toISOString() },
      HostConfig: { ...sent.HostConfig, RestartPolicy: { Name: container.restart ?? "no" }, NetworkMode },
    };
  }

  async #answerStart(id: string): Promise<DockerAnswer> {
    const { world } = this.site;
    await this.started;
    const container = [...this.containers.values()].find((own) => own.id === id);
    if (container === undefined) return { status: 404, text: "{}" };
    const life = this.#lifeOf(container);
    if (container.pid !== undefined || life.isRestarting) return { status: 304, text: "" };
    if (world.time.now > life.mayStartUntil)
      world.violate(`the router starts ${container.name}, which Docker would not have started`);
    world.count("start by the router");
    await this.#startBy("router", container.name);
    return life.error === ""
      ? { status: 204, text: "" }
      : { status: 500, text: JSON.stringify({ message: life.error }) };
  }

  /** The API of whichever dockerd runs. A request to a dockerd that is killed gets no response. */
  static apiOf(current: () => DockerDaemon, router: RouterView): DockerApi {
    const request = async <Answer>(send: (daemon: DockerDaemon) => Promise<Answer>) => {
      const daemon = current();
      const answer =
        daemon.#phase === "running" ? await Promise.race([send(daemon), daemon.#killed.promise]) : undefined;
      await router.context.clock.sleep(0);
      return answer;
    };
    return {
      find: () => (current().#phase === "running" ? { pid: current().#pid } : undefined),
      ask: (path, query) =>
        request((daemon) => {
          const id = /^\/containers\/(\w+)\/start$/.exec(path)?.[1];
          if (id === undefined) return daemon.apiFor(router).ask(path, query);
          return daemon.answer(router, () => daemon.#answerStart(id));
        }),
      watch: (filters, take) => request((daemon) => daemon.apiFor(router).watch(filters, take)),
    };
  }

  static filesOf(current: () => DockerDaemon): FileReader {
    return {
      exists: (path) => path.endsWith("/containers"),
      openFilesOf: () => [],
      readText(path) {
        if (path.endsWith("/stat")) return "1 (dockerd) S";
        const life = current().#lives.get(/(\w+)\/config\.v2\.json$/.exec(path)?.[1] ?? "");
        return life && JSON.stringify({ HasBeenManuallyStopped: life.isManuallyStopped });
      },
    };
  }

  protected override async callPlugin(call: string, request: Fields): Promise<Fields> {
    try {
      return await super.callPlugin(call, request);
    } finally {
      if (this.#phase === "killed") await never;
    }
  }

  protected override async sleep(ms: Millis): Promise<void> {
    await super.sleep(ms);
    if (this.#phase === "killed") await never;
  }
}
