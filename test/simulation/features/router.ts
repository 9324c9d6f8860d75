/**
 * One launch of a simulated router above its core. It runs the product's composition (`router/composition.ts`) and
 * reconciler with virtual time and the model of the kernel, and so takes the place of `router/launch.ts`.
 */
import { runPaths } from "../../../api/paths.ts";
import type { Handlers } from "../../../api/routes.ts";
import { formatCidr } from "../../../base/address.ts";
import { WeaveError } from "../../../base/error.ts";
import type { EventOutput } from "../../../base/machine.ts";
import type { Clock, Millis } from "../../../base/time.ts";
import type { EndpointRow } from "../../../features/containers/endpoint-row.ts";
import { EndpointTable } from "../../../features/containers/endpoint-table.ts";
import type { DatapathContext, FeatureContext } from "../../../features/feature.ts";
import { hostError } from "../../../host/error.ts";
import { Reconciler } from "../../../host/kernel/reconciler.ts";
import { AntiSpoofing } from "../../../host/spoofing/spoof.ts";
import { Composition } from "../../../router/composition.ts";
import { readConfig } from "../../../router/config/config.ts";
import type { RouterCore } from "../../../router/core.ts";
import type { Features } from "../../../router/features.ts";
import { routerPort } from "../addressing.ts";
import { BarrierChecker } from "./barrier-checker.ts";
import { SimulatedDrive } from "./drive.ts";
import { kernelPlatform } from "./kernel.ts";
import type { Machine } from "./machine.ts";
import { simulatedPlatform } from "./platform.ts";
import type { InKernel } from "./veths.ts";
import { kernelMs, type SiteView } from "./views.ts";

export const domain = "weave.internal";

export class FeatureRouter {
  readonly clock: Clock;
  readonly drive: SimulatedDrive;
  readonly context: FeatureContext;
  readonly features: Features;
  readonly api: Handlers;
  readonly table: EndpointTable;
  readonly barrierChecker: BarrierChecker;
  /** All features have begun, so the API answers. */
  isReady = false;
  readonly #ending = Promise.withResolvers<void>();
  readonly ended = this.#ending.promise;
  readonly #site: SiteView;
  readonly #machine: Machine;
  readonly #composition: Composition;

  constructor(site: SiteView, core: RouterCore) {
    const { host, world, machine } = site;
    this.#site = site;
    this.#machine = machine;
    const [clock, drive] = [this.#clock(), new SimulatedDrive(host, core)];
    this.clock = clock;
    this.drive = drive;
    const report = (event: EventOutput) => this.#report(event);
    const inModel = kernelPlatform(machine, clock, this.writeRules);
    const kernel = new Reconciler(undefined, inModel);
    kernel.start(report);
    const flags = ["--ipalloc-range", formatCidr(host.launch.range), "--port", String(routerPort), ...site.flags];
    const composition = new Composition({
      config: readConfig({ arguments: flags, environment: {}, configuration: "", hostName: host.name }),
      paths: runPaths({}),
      core,
      drive,
      kernel,
      disk: { store: this.#store(), assertRoom() {} },
      store: { hasWaitingWrites: false },
      cache: {
        flush: () => {
          if (drive.isAlive) host.disk.flush();
        },
      },
      clock,
      report,
      platform: simulatedPlatform(site, this),
    });
    this.#composition = composition;
    // As `bringUpNetwork`.
    const spoofing = new AntiSpoofing(kernel);
    const adoption = machine.veths.adopt(machine.rowFiles.read());
    this.table = this.#table(adoption.ended);
    const context = composition.createContext({
      identity: host.identity,
      mac: host.identity.id,
      mtu: 1_400,
      port: routerPort,
      spoofing,
      endpoints: this.table,
      random: world.random(`features ${host.index} ${host.launches}`),
      crypto: world.crypto,
      datapath: this.#datapath(core),
      proxyAddresses: () => [],
      allowForwarding: async () => {},
      assureForwarding: async () => {},
    });
    this.context = context;
    this.features = composition.createFeatures(context);
    composition.arrange([{ name: "network", begin: () => adoption.restorePorts(spoofing) }, ...this.features.list]);
    this.api = composition.list.handlers() as Handlers;
    this.barrierChecker = new BarrierChecker(site, this);
  }

  async begin(): Promise<void> {
    await this.#composition.begin();
    this.isReady = true;
  }

  /** The router is killed, so it closes nothing. Its timers no longer fire, and its calls have no effect. */
  end(): void {
    this.#ending.resolve();
  }

  /** A call to the kernel: it takes effect now, and returns a moment later. A router that has ended changes nothing. */
  readonly inKernel: InKernel = async (call, { mayFail } = { mayFail: false }) => {
    this.#machine.calls++;
    try {
      if (mayFail) this.#refuseIfDue("HOST_NETLINK_REFUSED");
      return (this.drive.isAlive ? call() : undefined) as ReturnType<typeof call>;
    } finally {
      await this.clock.sleep(kernelMs);
    }
  };

  /** A write of declared state. It takes effect only when it returns, so code that does not wait for it is found out. */
  readonly writeRules = async (change: () => void): Promise<void> => {
    await this.clock.sleep(kernelMs);
    this.#machine.calls++;
    if (this.#site.world.time.now < this.#machine.refusesRulesUntil) this.#machine.refusesAfter = 0;
    this.#refuseIfDue("HOST_NFTABLES_REFUSED");
    if (this.drive.isAlive) change();
  };

  #refuseIfDue(code: "HOST_NETLINK_REFUSED" | "HOST_NFTABLES_REFUSED"): void {
    const machine = this.#machine;
    if (machine.refusesAfter === undefined || machine.refusesAfter-- > 0) return;
    machine.refusesAfter = undefined;
    this.#site.world.count("change refused");
    throw hostError(code, `the model refuses this change of ${code === "HOST_NETLINK_REFUSED" ? "a device" : "rules"}`);
  }

  #table(ended: readonly string[]): EndpointTable {
    const { rowFiles } = this.#machine;
    const files = {
      read: () => rowFiles.read(),
      write: (row: EndpointRow) => {
        this.#refuseIfDue("HOST_NETLINK_REFUSED");
        if (this.drive.isAlive) rowFiles.write(row);
      },
      remove: (row: EndpointRow) => {
        if (this.drive.isAlive) rowFiles.remove(row);
      },
    };
    const table = new EndpointTable(files, ended);
    const observed = (write: (rows: readonly EndpointRow[]) => void) => (rows: readonly EndpointRow[]) => {
      const before = rows.map(({ hostInterface }) => table.get(hostInterface));
      write(rows);
      for (const [at, row] of rows.entries()) if (this.drive.isAlive) this.#site.runtimes?.changed(before[at], row);
    };
    const put = table.put.bind(table);
    table.put = (rows) => observed(put)([rows].flat());
    table.putWithoutNotice = observed(table.putWithoutNotice.bind(table));
    return table;
  }

  /** The features share the disk with the core, so restores and clones affect them too. */
  #store(): FeatureContext["store"] {
    const { disk } = this.#site.host;
    return {
      get: (key) => disk.get(key),
      keys: (prefix) => disk.keys(prefix),
      write: (writes) => {
        if (this.drive.isAlive) disk.writeNow(writes);
      },
    };
  }

  /** Its timers wait while the router is paused or starved, and end with it. */
  #clock(): Clock {
    const { host, world } = this.#site;
    const after = (ms: Millis, run: () => void) => {
      const dueAt = host.localNow + ms;
      let isCancelled = false;
      const isWanted = () => this.drive.isAlive && !isCancelled;
      const wait = (left: Millis) => world.time.after(left, () => isWanted() && host.run(fire));
      const fire = () => {
        // Never fire early, not even by a rounding error. Code that sleeps until a deadline would loop within one moment.
        if (host.localNow < dueAt) wait(dueAt - host.localNow + 0.01);
        else if (isWanted()) run();
      };
      wait(ms);
      return () => {
        isCancelled = true;
      };
    };
    return { now: () => host.localNow, after, sleep: (ms) => new Promise((resolve) => after(ms, resolve)) };
  }

  #datapath(core: RouterCore): DatapathContext {
    const machine = this.#machine;
    return {
      status: () => core.machines.datapath.status(),
      refreshCounters: async () => {},
      send: () => {},
      acceptMtu: () => {},
      isRouted: () => false,
      changedOver: async () => {},
      devices: {
        ensure: (network) => this.inKernel(() => machine.setBridge(network, true)),
        remove: (network) => this.inKernel(() => machine.setBridge(network, false)),
        present: () => [...machine.bridges],
      },
    };
  }

  /** A refusal with a code is part of normal work. Any other exception is a bug. */
  failed(what: string, error: unknown): void {
    const { host, world } = this.#site;
    if (error instanceof WeaveError) world.log(`${host.name}: ${what} failed: ${error.code} ${error.message}`);
    else world.violate(`${host.name}: ${what} threw ${(error as Error).stack}`);
  }

  #report(event: EventOutput): void {
    const { name, facts, level } = event;
    const isUnexpected = (name === "not-applied" || name === "task-failed") && facts["code"] === "none";
    if (isUnexpected || name === "values-not-read") this.failed("a feature", new Error(JSON.stringify(facts)));
    if (level !== "debug") this.#site.world.onEvent(this.#site.host, event);
  }
}
