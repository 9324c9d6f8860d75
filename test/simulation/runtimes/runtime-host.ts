/**
 * Plays a scenario with runtimes: the real endpoint machine, plugins and adapters of h1 serve the models of Docker, podman and CNI. When
 * the faults have ended, the host must come to rest three times: as it is, with a new container of each runtime, and without containers.
 */

import type { Millis } from "../../../base/time.ts";
import type { EndpointRow } from "../../../features/containers/endpoint-row.ts";
import { isAboutBarrier } from "../features/barrier-checker.ts";
import { Lan } from "../features/lan.ts";
import { checkBarriersReturn } from "../features/rules.ts";
import { Site } from "../features/site.ts";
import { runPromises } from "../promises.ts";
import type { World } from "../world.ts";
import { CniModel } from "./cni.ts";
import { DockerModel } from "./docker.ts";
import { DockerDaemon } from "./docker-daemon.ts";
import { LeaseRules } from "./lease-rules.ts";
import { PodmanModel } from "./podman.ts";
import { brokenAlways, brokenAtRest, factsAbout } from "./rules.ts";
import { networkNames, type Reboot, type RuntimeFault, type RuntimeWork, runtimeNames } from "./work.ts";

type Crash = Extract<RuntimeFault, { readonly kind: "crash" }>;

/** An address without an interface is released after a minute, by a sweep that runs every 20 seconds. */
const restWithinMs: Millis = 130_000;

export class RuntimeHost {
  readonly #world: World;
  readonly #site: Site;
  readonly #reader: Site;
  readonly #models;
  readonly #leaseRules: LeaseRules;
  /** Those that wait for their phase. */
  readonly #crashes = new Set<Crash>();

  constructor(world: World, hasReboots: boolean) {
    const lan = new Lan(world);
    const site = new Site(world, lan, world.host(0));
    this.#world = world;
    this.#site = site;
    this.#reader = new Site(world, lan, world.host(1));
    this.#leaseRules = new LeaseRules(world, site);
    this.#models = {
      docker: hasReboots ? new DockerDaemon(site) : new DockerModel(site, "docker"),
      podman: new PodmanModel(site, "podman"),
      cni: new CniModel(site, "cni"),
    };
    this.#daemon?.boot();
    const daemon = () => this.#daemon as DockerDaemon;
    site.runtimes = {
      dockerFor: (router) => (hasReboots ? DockerDaemon.apiOf(daemon, router) : this.#models.docker.apiFor(router)),
      dockerFiles: hasReboots ? DockerDaemon.filesOf(daemon) : undefined,
      podmanFor: (router) => this.#models.podman.programFor(router),
      isBusy: () => Object.values(this.#models).some(({ commands, calls }) => commands + calls > 0),
      facts: () =>
        Object.values(this.#models)
          .filter(({ hasReportedAll }) => hasReportedAll)
          .flatMap(({ containers }) => [...containers.values()])
          .flatMap((container) => [...factsAbout(site.machine, container)]),
      changed: (...rows) => this.#crashIfDue(...rows),
    };
    world.time.schedule(2_000, () => {
      site.use({ kind: "create-network", host: 0, network: networkNames[1] });
      site.use({ kind: "apply-policy", host: 0, policy: "db", to: "db", from: "nobody" });
      const approval = { key: site.host.identity.key, name: site.host.name };
      for (const network of networkNames) this.#reader.router?.features.discovery.served.set(network, [approval]);
    });
    world.time.afterEach = () => {
      runPromises();
      for (const { router } of [site, this.#reader]) router?.barrierChecker.afterEvent();
      if (world.violations.length > 0) return;
      for (const rule of brokenAlways(site.machine, this.#containers())) world.violate(rule);
      for (const rule of this.#leaseRules.brokenAlways(this.#containers())) world.violate(rule);
      for (const rule of this.#daemon?.brokenAlways() ?? []) world.violate(rule);
    };
  }

  take(work: RuntimeWork): void {
    const models = Object.values(this.#models);
    if (work.kind !== "reboot") this.#daemon?.disturb();
    if ("runtime" in work) return void this.#models[work.runtime].command(work);
    this.#world.log(`FAULT ${JSON.stringify(work)}`);
    if (work.kind === "crash") this.#crashes.add(work);
    if (work.kind === "refusal") this.#site.machine.refusesAfter = work.after;
    if (work.kind === "disorder") for (const model of models) model.disorderUntil = this.#world.time.now + work.forMs;
    if (work.kind === "repeat") for (const model of models) model.repeat = work;
    if (work.kind === "events-end") for (const model of models) model.endEvents();
    if (work.kind === "docker-restart") this.#models.docker.restart();
    if (work.kind === "reboot") this.#reboot(work);
  }

  /** Undefined in a scenario without reboots. */
  get #daemon(): DockerDaemon | undefined {
    return this.#models.docker instanceof DockerDaemon ? this.#models.docker : undefined;
  }

  #reboot({ dockerAfterMs, routerAfterMs, deferredStarts }: Reboot): void {
    const { host, machine } = this.#site;
    const { time } = this.#world;
    const isCalm = host.running && this.#crashes.size === 0 && machine.refusesAfter === undefined;
    const daemon = new DockerDaemon(this.#site, this.#daemon);
    this.#models.docker = daemon;
    if (!isCalm) daemon.disturb();
    if (deferredStarts) this.#site.flags = [deferredStarts === "on" ? "--deferred-starts" : "--no-deferred-starts"];
    time.after(dockerAfterMs, () => daemon.boot());
    if (routerAfterMs === undefined) return;
    host.powerCut(false);
    time.after(routerAfterMs, () => host.start());
  }

  /** Call it after the last step. */
  settle(): void {
    this.#crashes.clear();
    this.#site.machine.refusesAfter = undefined;
    // For the routers that are down, and the calls that are late.
    this.#world.run(5_000);
    this.#awaitRest();
    const settings = { app: "db", networks: networkNames, hasRoute: false, hasHealthCheck: false };
    for (const runtime of runtimeNames) this.take({ kind: "run", runtime, container: `${runtime}-last`, ...settings });
    this.#awaitRest();
    for (const { name, pid } of this.#world.violations.length === 0 ? this.#containers() : [])
      if (name.endsWith("-last") && pid === undefined) this.#world.violate(`${name} does not start after the faults`);
    for (const runtime of runtimeNames)
      for (const container of this.#models[runtime].containers.keys())
        this.take({ kind: "remove", runtime, container });
    this.#awaitRest();
  }

  #awaitRest(): void {
    const world = this.#world;
    const broken = () => {
      const [{ router, machine }, reader] = [this.#site, this.#reader.router];
      if (!router?.isReady || !reader?.isReady) return ["a router's features never begin"];
      if (Object.values(this.#models).some(({ commands }) => commands > 0)) return ["a command never ends"];
      return [
        ...brokenAtRest(machine, this.#containers(), router, reader),
        ...this.#leaseRules.brokenAtRest(this.#containers(), router),
        ...(this.#daemon?.brokenAtRest(router) ?? []),
      ];
    };
    const end = world.time.now + restWithinMs;
    while (world.violations.every(isAboutBarrier) && world.time.now < end && broken().length > 0) world.run(1_100);
    if (world.violations.every(isAboutBarrier)) for (const rule of broken()) world.violate(rule);
    checkBarriersReturn(world, [this.#site, this.#reader]);
  }

  #containers() {
    return Object.values(this.#models).flatMap(({ containers }) => [...containers.values()]);
  }

  #crashIfDue(before: EndpointRow | undefined, after: EndpointRow): void {
    const { host } = this.#site;
    for (const crash of this.#crashes) {
      const phaseOf = (row: EndpointRow | undefined) => (crash.port === "own" ? row : row?.egressInterface)?.phase;
      if (phaseOf(after) !== crash.phase || phaseOf(before) === crash.phase) continue;
      this.#crashes.delete(crash);
      const kill = () => {
        if (!host.running) return;
        this.#world.log(`CRASH ${JSON.stringify(crash)}`);
        this.#world.count(`crash of ${crash.port} port ${crash.phase}`);
        host.kill();
        this.#world.time.after(crash.forMs, () => host.start());
      };
      if (crash.afterMs === 0) kill();
      else this.#world.time.after(crash.afterMs, kill);
      return;
    }
  }
}
