/**
 * The features of one launch of a simulated router: the real ones, with a context that leads to the router's core, virtual time and the
 * model of the kernel. It takes the place of `router/launch.ts` and `router/features.ts`.
 */

import { formatIpv4, type Ipv4 } from "../../../base/address.ts";
import { Barrier } from "../../../base/barrier.ts";
import { Controllers } from "../../../base/controller.ts";
import { WeaveError } from "../../../base/error.ts";
import { Revision } from "../../../base/input.ts";
import type { EventOutput } from "../../../base/machine.ts";
import type { Clock, Millis } from "../../../base/time.ts";
import { Containers } from "../../../features/containers/containers.ts";
import { Directory } from "../../../features/containers/directory.ts";
import type { EndpointRow } from "../../../features/containers/endpoint-row.ts";
import { EndpointTable } from "../../../features/containers/endpoint-table.ts";
import { ExposedFlag } from "../../../features/containers/exposed-flag.ts";
import { HostRecord } from "../../../features/containers/host-record.ts";
import { hostAddressIn, hostOwner } from "../../../features/containers/owners.ts";
import { realContainersPlatform } from "../../../features/containers/platform.ts";
import { StoredContainers } from "../../../features/containers/stored-containers.ts";
import { StoredNames } from "../../../features/containers/stored-names.ts";
import { namesFeature } from "../../../features/dns/feature.ts";
import { MemoryDnsPlatform, noHooks, noPaths } from "../../../features/dns/testing/memory-platform.ts";
import type { DatapathContext, Feature, FeatureContext } from "../../../features/feature.ts";
import { lanFeature } from "../../../features/lan/feature.ts";
import { Networks } from "../../../features/networks/host-networks.ts";
import { policyFeature } from "../../../features/policy/feature.ts";
import type { PolicyPlatform } from "../../../features/policy/platform.ts";
import { memoryPolicyPlatform } from "../../../features/policy/testing/memory-platform.ts";
import { AcceptedRoutes } from "../../../features/subnet-routes/accepted-routes.ts";
import { routesFeature } from "../../../features/subnet-routes/feature.ts";
import type { RoutesPlatform } from "../../../features/subnet-routes/platform.ts";
import { KeptSysctls } from "../../../host/devices/sysctl.ts";
import { hostError } from "../../../host/error.ts";
import { RefusedPrograms } from "../../../host/filter/gate.ts";
import { Protections } from "../../../host/filter/protections.ts";
import type { Kernel } from "../../../host/kernel/state.ts";
import type { KernelChanges } from "../../../host/kernel/watch.ts";
import { AntiSpoofing, egressInterfacesOf } from "../../../host/spoofing/spoof.ts";
import type { Task } from "../../../host/system/periodic.ts";
import type { RouterOutput } from "../../../router/core/core-types.ts";
import type { RouterCore } from "../../../router/core.ts";
import type { Drive } from "../../../router/drive.ts";
import { meshContextOf } from "../../../router/feature-context.ts";
import { FeatureList } from "../../../router/feature-list.ts";
import { MeshChanges } from "../../../router/mesh-changes.ts";
import { routerPort } from "../addressing.ts";
import type { Host } from "../host.ts";
import type { World } from "../world.ts";
import type { Lan, Member } from "./lan.ts";
import type { Machine } from "./machine.ts";
import type { InKernel } from "./veths.ts";

export const domain = "weave.internal";

/** The time that the kernel takes to answer, during which other events happen. */
const kernelMs: Millis = 3;
/** Beside runtimes, policies take effect this late, so that a port which does not wait for them is open first. */
const slowRulesMs: Millis = 40;
/** As in `host/kernel/watch.ts`. */
const burstMs: Millis = 50;

/** The parts that a host with models of runtimes adds to its routers (`runtimes/`). */
export interface Runtimes {
  /** The features' part of the store. */
  readonly store: Map<string, Uint8Array>;
  featuresOf(router: FeatureRouter): readonly Feature[];
  /** Called for each row that enters the table, before the endpoint machine's next step. */
  changed(before: EndpointRow | undefined, after: EndpointRow): void;
}

export class FeatureRouter {
  readonly context: FeatureContext;
  readonly list = new FeatureList((event) => this.#report(event));
  readonly table: EndpointTable;
  readonly directory: Directory;
  readonly containers: Containers;
  readonly networks;
  readonly names;
  readonly policy;
  readonly lan;
  /** All features have begun, so the API answers. */
  isReady = false;
  readonly #ending = Promise.withResolvers<void>();
  readonly ended = this.#ending.promise;
  readonly #runtimes: Runtimes | undefined;
  readonly #changes: MeshChanges;
  readonly #controllers: Controllers;
  readonly #barrier: Barrier;
  readonly #world: World;
  readonly #host: Host;
  readonly #core: RouterCore;
  readonly #machine: Machine;
  readonly #others: readonly Member[];

  constructor(world: World, lan: Lan, site: Member & { readonly runtimes: Runtimes | undefined }, core: RouterCore) {
    this.#runtimes = site.runtimes;
    this.#others = lan.members;
    this.#world = world;
    this.#host = site.host;
    this.#core = core;
    this.#machine = site.machine;
    const clock = this.#clock();
    const report = (event: EventOutput) => this.#report(event);
    this.#changes = new MeshChanges(clock, report);
    this.#barrier = new Barrier(clock);
    this.#controllers = new Controllers({ clock, event: report, barrier: this.#barrier });
    const table = this.#table();
    this.table = table;
    const context = this.#context();
    this.context = context;
    const networks = new Networks(context, {}, { isDockerRunning: () => false });
    this.networks = networks;
    const [stored, storedNames] = [
      new StoredContainers(
        {
          ...context,
          unixMs: () => world.time.now,
          imageLabels: (runtime, image) => this.containers.imageLabels(runtime, image),
        },
        table,
      ),
      new StoredNames(context.store),
    ];
    const record = new HostRecord(
      { ...context, isExposed: new ExposedFlag(context.store) },
      table,
      storedNames,
      stored,
    );
    const directory = new Directory(context, record);
    this.directory = directory;
    const kernel = site.machine.veths.containerKernel(this.inKernel);
    this.containers = new Containers({ ...context, networks, table, record, stored, storedNames }, domain, {
      ...realContainersPlatform,
      kernel,
    });
    const dns = { domain, ttl: 1, listenAt: [] };
    const withoutSockets = { queryHooks: noHooks, paths: noPaths, platform: new MemoryDnsPlatform() };
    this.names = namesFeature(context, dns, { networks, directory, own: undefined as never, ...withoutSockets });
    this.policy = policyFeature(
      {
        ...context,
        endpoints: table,
        directory,
        record,
        platform: this.#policyPlatform(),
        responses: { resolvedNames: this.names.server.resolvedNames, isPublic: () => false },
        services: () => ({ offers: [], client: undefined }),
        assertTakesPods() {},
        enforced() {},
      },
      { expectPolicy: false },
      () => {},
    );
    this.lan = lanFeature(
      context,
      { networks, directory },
      lan.kernelOf(site, (call) => this.inKernel(call)),
    );
    const ingress = {
      apply: async () => {},
      originsOf: () => [],
      originsRevision: new Revision(),
    };
    const allocation = { kind: "allocate", owner: hostOwner, subnet: undefined } as const;
    const take = async () => hostAddressIn(context.ipam()) ?? (await context.request(allocation)).addresses[0]!;
    const routes = routesFeature(
      context,
      {
        ingress,
        hostAddress: { take, setNeededByRoutes() {} },
        accepted: new AcceptedRoutes(context.store),
        addresses: undefined as never,
        containerRoutes: this.containers.hostRoutes,
        isNode: false,
        hasServices: false,
        dns: { domain: "weave.internal", takeoversOf: () => [] },
      },
      this.#routesKernel(),
    );
    // Its sweep would release the addresses that `workload.ts` takes without an interface.
    const containers = site.runtimes ? this.containers : { name: "containers", begin: () => this.containers.begin() };
    this.list.all.push(
      networks,
      directory,
      this.policy,
      this.lan,
      containers,
      this.names,
      record,
      routes,
      networks.declaring,
    );
    this.list.all.push(...(site.runtimes?.featuresOf(this) ?? []), this.containers.namespaces);
  }

  async begin(): Promise<void> {
    await this.list.begin();
    this.#controllers.assertStarted();
    for (const task of this.list.all.flatMap(({ tasks = [] }) => tasks)) void this.#repeat(task);
    this.isReady = true;
  }

  end(): void {
    this.#controllers.close();
    this.#ending.resolve();
  }

  take(output: RouterOutput): void {
    this.#changes.take(output);
    if (output.kind === "values-changed") this.list.notify((feature) => feature.update?.(output.names));
    if (output.kind === "owners-changed") this.list.notify((feature) => feature.ownersChanged?.());
    if (output.kind === "present-changed") this.list.notify((feature) => feature.presentChanged?.());
    if (output.kind === "members-changed") this.list.notify((feature) => feature.membersChanged?.());
  }

  /** A call to the kernel: it takes effect now, and returns a moment later. A router that has ended changes nothing. */
  readonly inKernel: InKernel = async (call, { mayFail } = { mayFail: false }) => {
    this.#machine.calls++;
    try {
      if (mayFail) this.#refuseIfDue();
      return (this.#isAlive ? call() : undefined) as ReturnType<typeof call>;
    } finally {
      await this.context.clock.sleep(kernelMs);
    }
  };

  #refuseIfDue(): void {
    const machine = this.#machine;
    if (machine.refusesAfter === undefined || machine.refusesAfter-- > 0) return;
    machine.refusesAfter = undefined;
    this.#world.count("change refused");
    throw hostError("HOST_NETLINK_REFUSED", "the model refuses this change");
  }

  /** As `bringUpNetwork` and `router/launch.ts`. */
  #table(): EndpointTable {
    const { rowFiles, veths } = this.#machine;
    const ended = veths.adopt(rowFiles.read(), (present) => ({ ours: egressInterfacesOf(present), foreign: [] }));
    const files = {
      read: () => rowFiles.read(),
      write: (row: EndpointRow) => {
        this.#refuseIfDue();
        if (this.#isAlive) rowFiles.write(row);
      },
      remove: (row: EndpointRow) => void (this.#isAlive && rowFiles.remove(row)),
    };
    const table = new EndpointTable(files, ended);
    const observed = (write: (rows: readonly EndpointRow[]) => void) => (rows: readonly EndpointRow[]) => {
      const before = rows.map(({ hostInterface }) => table.get(hostInterface));
      write(rows);
      for (const [at, row] of rows.entries()) if (this.#isAlive) this.#runtimes?.changed(before[at], row);
    };
    const put = table.put.bind(table);
    table.put = (rows) => observed(put)([rows].flat());
    table.putWithoutNotice = observed(table.putWithoutNotice.bind(table));
    return table;
  }

  /** Without runtimes no feature needs it after a restart. */
  #store(): FeatureContext["store"] {
    const values = this.#runtimes?.store;
    return {
      get: (key) => values?.get(key),
      keys: (prefix) => [...(values?.keys() ?? [])].filter((key) => key.startsWith(prefix)),
      write: (writes) => {
        for (const { key, value } of this.#isAlive ? writes : [])
          if (value === undefined) values?.delete(key);
          else values?.set(key, value);
      },
    };
  }

  get #isAlive(): boolean {
    return this.#host.router === this.#core;
  }

  #context(): FeatureContext {
    const [world, host] = [this.#world, this.#host];
    const config = { range: host.launch.range, defaultSubnet: host.launch.range, mode: "bridged" } as const;
    const kernel = this.#kernel();
    return {
      ...meshContextOf(
        this.#core,
        { request: this.#request, feed: (input) => this.#host.feed(input) },
        config,
        this.#changes,
      ),
      controllers: this.#controllers,
      barrier: this.#barrier,
      identity: host.identity,
      mac: host.identity.id,
      mtu: 1_400,
      port: routerPort,
      kernel,
      spoofing: this.#spoofing(kernel),
      endpoints: this.table,
      clock: this.#clock(),
      random: world.random(`features ${host.index} ${host.launches}`),
      crypto: world.crypto,
      store: this.#store(),
      event: (event) => this.#report(event),
      datapath: this.#datapath(),
      hooks: this.list,
      allowForwarding: async () => {},
      assureForwarding: async () => {},
    };
  }

  readonly #request = ((body, timeoutMs) =>
    new Promise((resolve, reject) => {
      if (!this.#isAlive) return;
      const avoid = () => this.list.all.flatMap((feature) => feature.avoidedSubnets?.() ?? []);
      this.#host.request(
        body.kind === "allocate" ? { ...body, avoid: avoid() } : body,
        (reply) => (reply.ok ? resolve(reply as never) : reject(new WeaveError(reply.code, reply.message))),
        timeoutMs,
      );
    })) as Drive<unknown>["request"];

  /** Its timers wait while the router is paused or starved, and end with it. */
  #clock(): Clock {
    const host = this.#host;
    const after = (ms: Millis, run: () => void) => {
      const dueAt = host.localNow + ms;
      let isCancelled = false;
      const isWanted = () => this.#isAlive && !isCancelled;
      const wait = (left: Millis) => this.#world.time.after(left, () => isWanted() && host.run(fire));
      const fire = () => {
        if (host.localNow < dueAt - 0.001) wait(dueAt - host.localNow + 0.01);
        else if (isWanted()) run();
      };
      wait(ms);
      return () => {
        isCancelled = true;
      };
    };
    return { now: () => host.localNow, after, sleep: (ms) => new Promise((resolve) => after(ms, resolve)) };
  }

  /** The model keeps the egress ports apart from the other rules. */
  #spoofing(kernel: Kernel): AntiSpoofing {
    const spoofing = new AntiSpoofing(kernel);
    spoofing.guardEgressPorts = (egressRules) =>
      this.inKernel(() => void Object.assign(this.#machine.veths, { egressRules }), { mayFail: true });
    return spoofing;
  }

  #kernel(): Kernel {
    return {
      netns: undefined,
      protections: new Protections(),
      sysctls: new KeptSysctls(undefined),
      refusedPrograms: new RefusedPrograms(),
      gate: { update: async () => {} },
      set: (owner, wanted) => this.inKernel(() => void this.#machine.declared.set(owner, wanted)),
      watch: (reconcile, everyMs = 500) =>
        void this.#repeat({
          everyMs: Math.max(everyMs, burstMs),
          run: async (changed) => (changed.interfaces ? reconcile(changed) : undefined),
        }),
      changes: (concerns) => ({
        get: () => (concerns(linkChanges(true)) ? this.#machine.announcements : 0),
        watch: (changed) => this.context.kernel.watch((taken) => (concerns(taken) ? changed() : undefined)),
      }),
      // The model refuses nothing.
      retry: async () => {},
    };
  }

  #datapath(): DatapathContext {
    const machine = this.#machine;
    const change = (call: () => unknown) =>
      this.inKernel(() => {
        const before = machine.bridges.size;
        call();
        if (machine.bridges.size !== before) machine.announcements++;
      });
    return {
      status: () => this.#core.machines.datapath.status(),
      send: () => {},
      acceptMtu: () => {},
      isRouted: () => false,
      changedOver: async () => {},
      devices: {
        ensure: (network) => change(() => machine.bridges.add(network)),
        remove: (network) => change(() => machine.bridges.delete(network)),
        present: () => [...machine.bridges],
      },
    };
  }

  #policyPlatform(): PolicyPlatform {
    // Simulated hosts have no pods, so only the mesh's table is written.
    return memoryPolicyPlatform(async (_table, rules) => {
      if (this.#runtimes) await this.context.clock.sleep(slowRulesMs);
      await this.inKernel(
        () => {
          this.#machine.policyRules = rules;
        },
        { mayFail: true },
      );
    });
  }

  #routesKernel(): RoutesPlatform {
    const machine = this.#machine;
    const set = (routes: Machine["routes"]) =>
      this.inKernel(() => {
        machine.routes = routes;
      });
    return {
      hasRouteGuard: () => this.inKernel(() => machine.routes !== undefined),
      setAnonymousClient: async () => {},
      setGatewayRoutes: (_kernel, routes) => set(routes),
      removeGatewayRoutes: () => set(undefined),
      setOutsideNetworks: async () => {},
      ownNetworks: async () => [],
      ownIpv4Addresses: async () => [],
      nameServers: () => [],
      probe: (address, answered) => {
        if (this.#answers(address)) this.context.clock.after(kernelMs, answered);
      },
    };
  }

  /** The gateway's kernel answers a probe, over the datapath and without its router. */
  #answers(address: Ipv4): boolean {
    const text = formatIpv4(address);
    const own = this.#host.twin;
    const twins = this.#others.flatMap(({ host, machine }) => (machine.routes?.address === text ? host.twin : []));
    return twins.some((twin) => own.send(twin.shortId) && twin.send(own.shortId));
  }

  /** As `host/system/periodic.ts`. No other program changes the model's tables. */
  async #repeat(task: Task): Promise<void> {
    for (let seen: number | undefined, waitMs = task.startsAtOnce ? 0 : task.everyMs; ; waitMs = task.everyMs) {
      await this.context.clock.sleep(waitMs);
      const is = seen !== this.#machine.announcements;
      seen = this.#machine.announcements;
      await task.run(linkChanges(is)).catch((error: unknown) => {
        seen = undefined;
        this.failed("a task", error);
      });
    }
  }

  /** A refusal with a code is part of normal work. Any other exception is a bug. */
  failed(what: string, error: unknown): void {
    const { name } = this.#host;
    if (error instanceof WeaveError) this.#world.log(`${name}: ${what} failed: ${error.code} ${error.message}`);
    else this.#world.violate(`${name}: ${what} threw ${(error as Error).stack}`);
  }

  #report(event: EventOutput): void {
    if (event.name === "values-not-read") this.failed("a feature", new Error(JSON.stringify(event.facts)));
    if (event.level !== "debug") this.#world.onEvent(this.#host, event);
  }
}

function linkChanges(is: boolean): KernelChanges {
  return {
    interfaces: is,
    devices: is,
    routes: is,
    host: is,
    settings: false,
    rules: false,
    ownTables: false,
    allTables: false,
    table: () => false,
  };
}
