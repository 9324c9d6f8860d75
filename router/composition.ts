/**
 * The composition root: connects the features to the router's core, starts them and closes them. It does no I/O of its
 * own. The product (launch.ts) and the simulator both use it, each with its own drive, kernel and platform.
 */
import type { RunPaths } from "../api/paths.ts";
import { assert } from "../base/assert.ts";
import { type Activity, Barrier } from "../base/barrier.ts";
import { Controllers } from "../base/controller.ts";
import { pushAll } from "../base/lists.ts";
import type { EventOutput } from "../base/machine.ts";
import type { SqliteStore } from "../base/store.ts";
import type { Clock } from "../base/time.ts";
import type { EndpointTable } from "../features/containers/endpoint-table.ts";
import type { Feature, FeatureContext, MeshContext } from "../features/feature.ts";
import type { Kernel } from "../host/kernel/state.ts";
import { startTasks } from "../host/system/periodic.ts";
import { wrapAllocationRequests } from "./allocations.ts";
import { barrierFeature } from "./barrier/feature.ts";
import type { RouterConfig } from "./config/config.ts";
import type { RouterCore } from "./core.ts";
import type { RouterDrive } from "./drive.ts";
import { meshContextOf } from "./feature-context.ts";
import { assertListed, FeatureList } from "./feature-list.ts";
import { createFeatures, type Features } from "./features.ts";
import { changeKinds, MeshChanges } from "./mesh-changes.ts";
import type { Platform } from "./platform.ts";
import type { FullDisk } from "./state/full-disk.ts";
import type { WriteCache } from "./state/write-cache.ts";

interface CompositionParts {
  readonly config: RouterConfig;
  readonly paths: RunPaths;
  readonly core: RouterCore;
  readonly drive: RouterDrive & Activity;
  readonly kernel: Kernel & Activity;
  readonly disk: Pick<FullDisk, "store" | "assertRoom">;
  readonly store: Pick<SqliteStore, "hasWaitingWrites">;
  readonly cache: Pick<WriteCache, "flush">;
  readonly clock: Clock;
  readonly report: (event: EventOutput) => void;
  readonly platform: Platform;
}

/** The part of the features' context that depends on the machine and its network. */
export interface HostContext
  extends Omit<
    FeatureContext,
    keyof MeshContext | "kernel" | "controllers" | "barrier" | "clock" | "store" | "event" | "hooks"
  > {
  readonly endpoints: EndpointTable;
  /** The addresses of the HTTP proxy, which count as underlay peers. */
  readonly proxyAddresses: () => readonly string[];
}

export class Composition {
  /** It is empty until `arrange` is called. */
  readonly list: FeatureList;
  readonly barrier: Barrier;
  readonly controllers: Controllers;
  /** Like `drive.request`, with the router's own rules for allocations. */
  readonly request: RouterDrive["request"];
  readonly #parts: CompositionParts;
  readonly #changes: MeshChanges;
  /** The features that `createFeatures` has created. Each must get a place in the list. */
  #created: { readonly features: readonly Feature[]; readonly barrier: Feature } | undefined;
  readonly #tasksEnd = new AbortController();

  constructor(parts: CompositionParts) {
    const { drive, kernel, disk, clock, report } = parts;
    const list = new FeatureList(report);
    this.#parts = parts;
    this.list = list;
    this.barrier = new Barrier(clock);
    this.barrier.track(drive);
    this.barrier.track(kernel);
    this.controllers = new Controllers({ clock, event: report, barrier: this.barrier });
    this.request = wrapAllocationRequests(drive, disk, clock, () =>
      list.all.flatMap((feature) => feature.avoidedSubnets?.() ?? []),
    );
    this.#changes = new MeshChanges(clock, report);
    drive.on(changeKinds, (output) => this.#changes.take(output));
  }

  /** Builds the features' context. */
  createContext({ proxyAddresses, ...host }: HostContext): FeatureContext & Pick<HostContext, "endpoints"> {
    const { config, core, drive, kernel, disk, clock, report } = this.#parts;
    const { request, controllers, barrier, list } = this;
    const mesh = meshContextOf(core, { request, feed: (input) => drive.feed(input) }, config, this.#changes);
    return {
      ...mesh,
      ...host,
      underlayPeers: () => [...mesh.underlayPeers(), ...proxyAddresses()],
      kernel,
      controllers,
      barrier,
      clock,
      store: disk.store,
      event: report,
      hooks: list,
    };
  }

  /** Creates the features of features.ts. Call it once. */
  createFeatures(context: ReturnType<Composition["createContext"]>): Features {
    const { config, paths, core, drive, store, cache, platform } = this.#parts;
    const barrier = barrierFeature(context, { core, drive, store, cache });
    const features = createFeatures(context, { config, paths, drive, queries: barrier }, platform);
    this.#created = { features: features.list, barrier };
    return features;
  }

  /**
   * Sets the order in which the features begin. The barrier comes last, because it reports work until it has begun.
   * @param ordered the list from `createFeatures`, with the caller's own features before and after it
   * @throws AssertionFailure if a feature is left out
   */
  arrange(ordered: readonly Feature[]): void {
    assert(this.#created !== undefined, "the features are arranged before they are created");
    assertListed(this.#created.features, ordered);
    pushAll(this.list.all, [...ordered, this.#created.barrier]);
  }

  /**
   * Starts the features in the order of `list`, and then their periodic tasks.
   * @param onNext is told the name of each feature before it begins
   * @throws what a feature's `begin` throws, and AssertionFailure if a controller was never started
   */
  async begin(onNext?: (name: string) => void): Promise<void> {
    const { clock, report } = this.#parts;
    await this.list.begin(onNext);
    this.controllers.assertStarted();
    const tasks = this.list.all.flatMap((feature) => feature.tasks ?? []);
    startTasks(tasks, { clock, report }, this.#tasksEnd.signal);
  }

  /**
   * Stops the tasks and the controllers, and closes the features. The kernel keeps its state.
   * @param isFinal true if no other router will take over
   */
  close(isFinal: boolean): void {
    // End the periodic tasks first, or one of them would restore the rules that `weave reset` removes next.
    this.#tasksEnd.abort();
    this.controllers.close();
    for (const feature of this.list.all) feature.close?.(isFinal);
  }
}
