/**
 * The only object that changes the kernel for the router's features (decision 0066). An *owner*, usually a feature,
 * declares the state that it wants. The reconciler writes that state, restores it when another program changes it, and
 * retries changes that the kernel refuses.
 *
 * It never touches objects that no owner has named. So a restarted router adopts the previous router's state, and no
 * packet is lost.
 */

import type { Activity } from "../../base/barrier.ts";
import { Controllers } from "../../base/controller.ts";
import { WeaveError } from "../../base/error.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Input } from "../../base/input.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { KeptSysctls } from "../devices/sysctl.ts";
import { RefusedPrograms } from "../filter/gate.ts";
import { Protections } from "../filter/protections.ts";
import { gateTableName } from "../nftables/transaction.ts";
import { coalesced } from "../serialize.ts";
import type { GateDeps } from "./gate-keeper.ts";
import { type KernelPlatform, realKernelPlatform } from "./platform.ts";
import type { Kernel, KernelState, TableSpec } from "./state.ts";
import { type TableWriter, tableId } from "./tables.ts";
import { everythingChanged, type KernelChanges } from "./watch.ts";

/**
 * The pause between two runs of a watcher, a callback that reacts to changes in the kernel. It limits the cost if
 * another program keeps undoing weave's changes.
 */
const defaultPauseMs: Millis = 500;
const retryMs: Millis = 2_000;
/**
 * After a netlink overflow, a watcher pauses this many times as long as its run took. So a host with constant overflows
 * spends only about 5 % of its time on rewriting tables.
 */
const overflowShare = 20;
/** The interval of checks for changes that the kernel does not announce. No other timer polls the kernel. */
const unannouncedEveryMs: Millis = 120_000;

/** A router has one reconciler for its own network namespace. */
export class Reconciler implements Kernel, Activity {
  readonly name = "the kernel's state";
  readonly netns: string | undefined;
  readonly protections = new Protections();
  readonly refusedPrograms = new RefusedPrograms();
  readonly sysctls: KeptSysctls;
  readonly tables: Pick<TableWriter, "write">;
  readonly gate: ReturnType<KernelPlatform["createGateKeeper"]>;
  readonly #platform: KernelPlatform;
  readonly #owners = new Map<string, Owner>();
  #report: (event: EventOutput) => void = () => {};
  /** Restores the state that other programs changed. Undefined until `start` is called. */
  #restore: (() => Promise<void>) | undefined;
  /** Opens the gate if it is shut. Undefined until `keepGate` is called. */
  #reopen: (() => Promise<void>) | undefined;
  /** The writes in progress. These promises never reject. */
  readonly #writes = new Set<Promise<unknown>>();
  readonly #watchers: Activity[] = [];
  /** Runs the watchers. The barrier sees them as a part of this activity. */
  readonly #controllers: Controllers;
  #isClosed = false;

  /** Creates a reconciler for the real kernel. `netns` is the path of a namespace other than the process's own. */
  static real(netns?: string): Reconciler {
    return new Reconciler(netns, realKernelPlatform);
  }

  constructor(netns: string | undefined, platform: KernelPlatform) {
    this.netns = netns;
    this.sysctls = new KeptSysctls(netns);
    this.tables = platform.createTableWriter(netns);
    this.#platform = platform;
    this.gate = platform.createGateKeeper(netns, this.protections);
    this.#controllers = new Controllers({
      clock: platform.clock,
      event: (output) => this.#report(output),
      barrier: { track: (watcher) => void this.#watchers.push(watcher) },
    });
  }

  /**
   * Starts to restore the state that other programs change, and to retry refused writes. It works only in the process's
   * own network namespace.
   * @throws HOST_REQUIREMENT_MISSING
   */
  start(report: (event: EventOutput) => void): void {
    const { clock, watchKernel, sysctlRestorer, announceUnknownChanges } = this.#platform;
    this.#report = report;
    const watch = watchKernel();
    this.#restore = coalesced(() => this.restore(watch.take()));
    const restoreSysctls = sysctlRestorer(this.sysctls, this.protections, report);
    this.watch(async ({ settings, routes, rules }) => {
      if (!(settings || routes || rules)) return;
      if (!(await restoreSysctls())) throw new Error("the kernel rejected a setting");
    });
    const announceLater = () =>
      clock.after(unannouncedEveryMs, () => {
        announceUnknownChanges();
        announceLater();
      });
    announceLater();
  }

  /**
   * Opens the gate (gate.ts), and opens it again after each flush of the nftables ruleset. Call it when all owners have
   * declared their state. It never throws: a failure is retried.
   */
  async keepGate({ restore, filtered }: GateDeps): Promise<void> {
    const restoreAll = async () => {
      await this.#restore?.();
      await restore();
    };
    let isOpen = false;
    const reconcile = coalesced(async () => {
      isOpen = false;
      await this.gate.reconcile({ restore: restoreAll, filtered });
      isOpen = true;
    });
    this.#reopen = async () => (isOpen ? undefined : reconcile());
    this.watch((changed) => (changed.table(gateTableName) || !isOpen ? reconcile() : undefined));
    await reconcile().catch(this.#platform.announceUnknownChanges);
  }

  async retry(): Promise<void> {
    for (const [name, owner] of this.#owners) await this.#retry(name, owner);
    if (!this.#isClosed) await this.#reopen?.().catch(() => ignoreError("kernel-state-is-retried"));
  }

  /** The writes that the kernel has refused, or else the failure of a watcher. */
  get problem(): string | undefined {
    const refused = [...this.#owners].flatMap(([name, { failure }]) =>
      failure === undefined ? [] : `${name}: ${failure}`,
    );
    return refused.length > 0 ? refused.join("; ") : this.#watchers.find(({ problem }) => problem)?.problem;
  }

  /** Every watcher first restores the declared state, so this also covers notifications that have not been read yet. */
  pending(round: number): Promise<unknown> | undefined {
    const work = [...this.#writes, ...this.#watchers.flatMap((watcher) => watcher.pending(round) ?? [])];
    return work.length > 0 ? Promise.allSettled(work) : undefined;
  }

  /**
   * Stops restoring, and refuses new declarations. The kernel keeps its state. Resolves when the writes in progress have
   * finished, so that they cannot bring back what the caller removes next.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#controllers.close();
    await Promise.all(this.#writes);
  }

  async set(name: string, wanted: KernelState): Promise<void> {
    if (this.#isClosed) throw new WeaveError("API_ROUTER_ENDING", "the router is shutting down");
    const owner = this.#owners.getOrInsertComputed(
      name,
      () => new Owner(this, this.#platform.createRouting(name, this.netns, this.sysctls)),
    );
    owner.want(wanted);
    await this.#reconcile(name, owner);
    if (!owner.hasRemovedAddress) return;
    owner.hasRemovedAddress = false;
    // Check the routing state of all owners. When an address is removed, the kernel also removes the other addresses of
    // its subnet. When a device's last address is removed, it removes all routes through the device.
    for (const [otherName, otherOwner] of this.#owners)
      if (!this.#isClosed && otherOwner.routing.invalidate({ devices: false, routes: true }))
        await this.#reconcile(otherName, otherOwner).catch(() => ignoreError("kernel-state-is-retried"));
  }

  watch(reconcile: (changed: KernelChanges) => void | Promise<void>, leastPauseMs = defaultPauseMs): void {
    const { clock, watchKernel, kernelRevision } = this.#platform;
    let notify = () => {};
    const watch = watchKernel(() => notify());
    const input: Input<number> = {
      get: kernelRevision,
      watch(changed) {
        notify = changed;
      },
    };
    /** The revision of the last successful call. Undefined after a failure. */
    let handled: number | undefined = kernelRevision();
    let pauseMs: Millis = 0;
    const controller = this.#controllers.add({
      name: this.name,
      warningKind: "protection",
      inputs: { revision: input },
      get pauseMs() {
        return pauseMs;
      },
      apply: async ({ revision }) => {
        // A controller also runs when it starts, but a watcher is called only after a change.
        if (revision === handled) return;
        const taken = watch.take();
        const changed = handled === undefined ? everythingChanged : taken;
        const began = clock.now();
        handled = undefined;
        try {
          await this.#restore?.();
          if (!this.#isClosed) await reconcile(changed);
          handled = revision;
        } finally {
          pauseMs = Math.max(leastPauseMs, taken.allTables ? overflowShare * (clock.now() - began) : 0);
        }
      },
    });
    void controller.start();
  }

  changes(concerns: (changed: KernelChanges) => boolean): Input<number> {
    const { watchKernel, kernelRevision } = this.#platform;
    const watch = watchKernel();
    let revision = 0;
    let restoredAt = 0;
    let seen = kernelRevision();
    const advance = () => {
      // Ask `concerns` only after a change. One that selects everything would otherwise advance with each reading.
      const before = seen;
      seen = kernelRevision();
      return seen !== before && concerns(watch.take()) ? ++revision : revision;
    };
    return {
      // Reading the notifications here, and not only after the pause, lets `Controller.applied` see every earlier change.
      get: advance,
      watch: (changed) => this.watch((taken) => (concerns(taken) ? changed() : undefined)),
      ready: () => {
        const wanted = revision;
        if (wanted === restoredAt) return undefined;
        return this.#restore?.().then(() => {
          restoredAt = wanted;
        });
      },
    };
  }

  /** Writes the declared state that `changed` may have damaged. Never throws: a failure is reported, and retried. */
  async restore(changed: KernelChanges): Promise<void> {
    for (const [name, owner] of this.#owners) {
      if (this.#isClosed || !owner.invalidate(changed)) continue;
      const { changes } = owner;
      const restored = () => {
        if (owner.changes > changes) this.#report(event("warn", "kernel-restored", { owner: name }));
      };
      await this.#reconcile(name, owner).then(restored, () => ignoreError("kernel-state-is-retried"));
    }
  }

  #reconcile(name: string, owner: Owner): Promise<void> {
    const write = this.#write(name, owner);
    const settled: Promise<unknown> = Promise.allSettled([write]).then(() => this.#writes.delete(settled));
    this.#writes.add(settled);
    return write;
  }

  async #write(name: string, owner: Owner): Promise<void> {
    try {
      await owner.reconcile();
      owner.failure = undefined;
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== owner.failure) this.#report(event("warn", "kernel-refused", { owner: name, reason }));
      owner.failure = reason;
      if (this.#restore !== undefined)
        owner.cancelRetry ??= this.#platform.clock.after(retryMs, () => void this.#retry(name, owner));
      throw error;
    }
  }

  async #retry(name: string, owner: Owner): Promise<void> {
    owner.cancelRetry?.();
    owner.cancelRetry = undefined;
    if (!this.#isClosed && owner.failure !== undefined)
      await this.#reconcile(name, owner).catch(() => ignoreError("kernel-state-is-retried"));
  }
}

/** The declared state of one owner. Its writes run one at a time, and changes that wait are merged into one write. */
class Owner {
  failure: string | undefined;
  cancelRetry: (() => void) | undefined;
  /** The number of writes that repaired state which another program had changed. */
  changes = 0;
  hasRemovedAddress = false;
  readonly routing: ReturnType<KernelPlatform["createRouting"]>;
  readonly reconcile = coalesced(() => this.#write());
  readonly #tables: Reconciler["tables"];
  readonly #protections: Protections;
  #protection: string | undefined;
  #isProtecting = false;
  /** The owner has declared new state, so the next write of its routing state does not count as a repair. */
  #isNewlyWanted = false;
  /** The declared tables, by `tableId`. A table that is no longer declared keeps an entry with no chains: a removal. */
  readonly #wanted = new Map<string, TableSpec>();
  /** The tables whose contents in the kernel are known. */
  readonly #written = new Map<string, TableSpec>();
  readonly #invalidated = new Set<string>();

  constructor({ tables, protections }: Reconciler, routing: Owner["routing"]) {
    this.#tables = tables;
    this.#protections = protections;
    this.routing = routing;
  }

  want({ protection, tables = [], ...routing }: KernelState): void {
    this.routing.want(routing);
    this.#isNewlyWanted = true;
    this.#protection = protection ?? this.#protection;
    this.#isProtecting = protection !== undefined;
    for (const [id, { family, name, section }] of this.#wanted)
      this.#wanted.set(id, { family, name, section, chains: [] });
    for (const table of tables) this.#wanted.set(tableId(table), table);
  }

  /** Marks the state that `changed` may have damaged. Returns true if the owner's state must be written again. */
  invalidate(changed: KernelChanges): boolean {
    for (const [id, { name, chains }] of this.#wanted)
      if (chains.length > 0 && changed.table(name)) this.#invalidated.add(id);
    return this.routing.invalidate(changed) || this.#invalidated.size > 0;
  }

  async #write(): Promise<void> {
    if (this.#invalidated.size > 0) this.changes++;
    for (const id of this.#invalidated) this.#written.delete(id);
    this.#invalidated.clear();
    // The rules in the tables protect the routes, so tables are added before routes, and removed after them.
    const tables = [...this.#wanted];
    const failure =
      (await this.#writeTables(tables.filter(([, { chains }]) => chains.length > 0))) ??
      (await this.#writeRouting()) ??
      (await this.#writeTables(tables.filter(([, { chains }]) => chains.length === 0)));
    if (this.#protection !== undefined)
      this.#protections.record(this.#protection, this.#isProtecting ? failure?.message : undefined);
    if (failure !== undefined) throw failure;
  }

  /** Tries to write all the tables, even after a failure. Returns the first error, if any. */
  async #writeTables(tables: readonly (readonly [string, TableSpec])[]): Promise<Error | undefined> {
    let failure: Error | undefined;
    for (const [id, table] of tables) {
      const known = this.#written.get(id);
      this.#written.delete(id);
      try {
        await this.#tables.write(table, known);
        this.#written.set(id, table);
      } catch (error) {
        failure ??= error as Error;
      }
    }
    return failure;
  }

  async #writeRouting(): Promise<Error | undefined> {
    const isOwnChange = this.#isNewlyWanted;
    this.#isNewlyWanted = false;
    const outcome = await this.routing.write().catch((error: Error) => error);
    if (outcome instanceof Error) return outcome;
    if (outcome !== "unchanged" && !isOwnChange) this.changes++;
    this.hasRemovedAddress ||= outcome === "removed-address";
    return undefined;
  }
}
