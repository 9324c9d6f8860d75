/**
 * The one object that changes the kernel for the router's features (decision 0066). It writes the state that an owner declares,
 * restores it when another program changes it, and retries changes that the kernel refuses.
 *
 * It never touches objects that no owner has named. So a router that starts adopts the state of the one before it, and no packet
 * is lost.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { gateTableName } from "../nftables/transaction.ts";
import { recordProtection } from "../protections.ts";
import { coalesced } from "../serialize.ts";
import { type GateDeps, GateKeeper } from "./gate-keeper.ts";
import { Routing } from "./routing.ts";
import type { Kernel, KernelState, TableSpec } from "./state.ts";
import { reconcileSysctls } from "./sysctls.ts";
import { tableId, writeTable } from "./tables.ts";
import { announceUnknownChanges, everythingChanged, type KernelChanges, watchKernel } from "./watch.ts";

/** Limits the cost of a program that undoes our changes again and again. */
const defaultPauseMs: Millis = 500;
const retryMs: Millis = 2_000;
/** A host whose notifications overflow again and again spends one part in this many of its time on rewriting tables. */
const overflowShare = 20;
/** The only timer that polls the kernel. */
const unannouncedEveryMs: Millis = 120_000;

const reconcilers = new Map<string, Reconciler>();

/** The reconciler of a network namespace; by default of this process's own. */
export function kernelOf(netns?: string): Reconciler {
  return getOrCreate(reconcilers, netns ?? "", () => new Reconciler(netns));
}

export class Reconciler implements Kernel {
  readonly gate: GateKeeper;
  readonly #netns: string | undefined;
  readonly #owners = new Map<string, Owner>();
  #report: (event: EventOutput) => void = () => {};
  /** Restores the state that other programs changed. Undefined: not started. */
  #restore: (() => Promise<void>) | undefined;
  /** Opens the gate if it is shut. Undefined: the gate is not kept yet. */
  #reopen: (() => Promise<void>) | undefined;
  #isClosed = false;

  constructor(netns: string | undefined) {
    this.#netns = netns;
    this.gate = new GateKeeper(netns);
  }

  /** From now on it restores and retries. Only in the process's own namespace. @throws HOST_REQUIREMENT_MISSING */
  start(report: (event: EventOutput) => void): void {
    this.#report = report;
    const watch = watchKernel();
    this.#restore = coalesced(() => this.restore(watch.take()));
    this.watch(async ({ settings, routes, rules }) => {
      if (!(settings || routes || rules)) return;
      if (!(await reconcileSysctls(report))) throw new Error("the kernel refuses a setting");
    });
    setInterval(announceUnknownChanges, unannouncedEveryMs).unref();
  }

  /** Opens the gate, now and after each flush. Call it when all owners have declared their state. Never throws: it retries. */
  async keepGate({ restore, judged }: GateDeps): Promise<void> {
    const restoreAll = async () => {
      await this.#restore?.();
      await restore();
    };
    let isOpen = false;
    const reconcile = coalesced(async () => {
      isOpen = false;
      await this.gate.reconcile({ restore: restoreAll, judged });
      isOpen = true;
    });
    this.#reopen = async () => (isOpen ? undefined : reconcile());
    this.watch((changed) => (changed.table(gateTableName) || !isOpen ? reconcile() : undefined));
    await reconcile().catch(announceUnknownChanges);
  }

  async retry(): Promise<void> {
    for (const [name, owner] of this.#owners) await this.#retry(name, owner);
    if (!this.#isClosed) await this.#reopen?.().catch(() => ignoreError("kernel-state-is-retried"));
  }

  /** Stops restoring. The kernel keeps its state. */
  close(): void {
    this.#isClosed = true;
  }

  async set(name: string, wanted: KernelState): Promise<void> {
    const owner = getOrCreate(this.#owners, name, () => new Owner(this.#netns));
    owner.want(wanted);
    await this.#reconcile(name, owner);
    if (!owner.hasRemovedAddress) return;
    owner.hasRemovedAddress = false;
    // With an address the kernel removes others of its subnet, and with a device's last one all its routes.
    for (const [other, one] of this.#owners)
      if (one.routing.doubt({ devices: false, routes: true }))
        await this.#reconcile(other, one).catch(() => ignoreError("kernel-state-is-retried"));
  }

  watch(reconcile: (changed: KernelChanges) => void | Promise<void>, pauseMs = defaultPauseMs): void {
    let [isBusy, isDue, hasFailed] = [false, false, false];
    const run = async () => {
      while (isDue && !this.#isClosed) {
        const changed = watch.take();
        const began = performance.now();
        isDue = false;
        try {
          await this.#restore?.();
          if (!this.#isClosed) await reconcile(hasFailed ? everythingChanged : changed);
          hasFailed = false;
        } catch (error) {
          if (!hasFailed) this.#report(event("warn", "kernel-not-restored", { reason: (error as Error).message }));
          isDue = hasFailed = true;
        }
        const overflowPauseMs = changed.allTables ? overflowShare * (performance.now() - began) : 0;
        await sleep(Math.max(pauseMs, hasFailed ? retryMs : 0, overflowPauseMs), undefined, { ref: false });
      }
      isBusy = false;
    };
    const watch = watchKernel(() => {
      isDue = true;
      if (!isBusy) queueMicrotask(() => void run());
      isBusy = true;
    });
  }

  /** Writes the declared state that `changed` may have damaged. Never throws: a failure is reported, and retried. */
  async restore(changed: KernelChanges): Promise<void> {
    for (const [name, owner] of this.#owners) {
      if (this.#isClosed || !owner.doubt(changed)) continue;
      const { changes } = owner;
      const restored = () => owner.changes > changes && this.#report(event("warn", "kernel-restored", { owner: name }));
      await this.#reconcile(name, owner).then(restored, () => ignoreError("kernel-state-is-retried"));
    }
  }

  async #reconcile(name: string, owner: Owner): Promise<void> {
    try {
      await owner.reconcile();
      owner.failure = undefined;
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== owner.failure) this.#report(event("warn", "kernel-refused", { owner: name, reason }));
      owner.failure = reason;
      if (this.#restore !== undefined) owner.retry ??= setTimeout(() => void this.#retry(name, owner), retryMs).unref();
      throw error;
    }
  }

  async #retry(name: string, owner: Owner): Promise<void> {
    clearTimeout(owner.retry);
    owner.retry = undefined;
    if (!this.#isClosed && owner.failure !== undefined)
      await this.#reconcile(name, owner).catch(() => ignoreError("kernel-state-is-retried"));
  }
}

/** The state of one owner. Its changes are written one after the other, and those that wait are written as one. */
class Owner {
  failure: string | undefined;
  retry: NodeJS.Timeout | undefined;
  /** Counts the writes that restored something. */
  changes = 0;
  hasRemovedAddress = false;
  readonly routing: Routing;
  readonly reconcile = coalesced(() => this.#write());
  readonly #netns: string | undefined;
  #protection: string | undefined;
  #isProtecting = false;
  /** The next write of routing state is the owner's own change. */
  #isNewlyWanted = false;
  /** By `tableId`. A table that the owner has dropped stays here without chains. */
  readonly #wanted = new Map<string, TableSpec>();
  /** The tables whose contents in the kernel are known. */
  readonly #written = new Map<string, TableSpec>();
  readonly #doubted = new Set<string>();

  constructor(netns: string | undefined) {
    this.#netns = netns;
    this.routing = new Routing(netns);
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

  /** True if the owner's state must be written again. */
  doubt(changed: KernelChanges): boolean {
    for (const [id, { name, chains }] of this.#wanted)
      if (chains.length > 0 && changed.table(name)) this.#doubted.add(id);
    return this.routing.doubt(changed) || this.#doubted.size > 0;
  }

  async #write(): Promise<void> {
    if (this.#doubted.size > 0) this.changes++;
    for (const id of this.#doubted) this.#written.delete(id);
    this.#doubted.clear();
    // Tables guard routes, so they come first and go last.
    const tables = [...this.#wanted];
    const failure =
      (await this.#writeTables(tables.filter(([, { chains }]) => chains.length > 0))) ??
      (await this.#writeRouting()) ??
      (await this.#writeTables(tables.filter(([, { chains }]) => chains.length === 0)));
    if (this.#protection !== undefined)
      recordProtection(this.#protection, this.#isProtecting ? failure?.message : undefined);
    if (failure !== undefined) throw failure;
  }

  /** Returns the first failure. */
  async #writeTables(tables: readonly (readonly [string, TableSpec])[]): Promise<Error | undefined> {
    let failure: Error | undefined;
    for (const [id, table] of tables) {
      const known = this.#written.get(id);
      this.#written.delete(id);
      try {
        await writeTable(table, known, this.#netns);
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
