/**
 * A host's disk, and the gate between the host and the network. The disk keeps data that was synced, and data that is
 * being written. A crash loses the latter, or keeps a random prefix of it, in whole batches (the store is
 * transactional, so a torn last write means that the batch is missing). Values are kept by reference, because they are
 * never changed. The gate releases outputs in order and stops at a `persist` until its batch is synced: outputs behind
 * it have not left the host when it crashes.
 *
 * A router's batches pass through the product's `WriteCache`. Its journal outlives the router, but not a power cut.
 */
import type { DurableState, DurableWrite, PersistOutput } from "../../base/machine.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import type { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import { type Journal, WriteCache } from "../../router/state/write-cache.ts";

export class Disk implements DurableState {
  #synced = new Map<string, Uint8Array>();
  #pending: (readonly DurableWrite[])[] = [];
  /** The latest delayed write of each key. */
  readonly #journal = new Map<string, DurableWrite>();
  /** The cache of the running router. Without one, no write is delayed. */
  #cache: WriteCache | undefined;
  /** The number of transactions so far. */
  commits = 0;
  /** Sees each write that a crash of the router can no longer lose. */
  keep: (write: DurableWrite) => void = () => {};

  /** Returns the value that the next router would find after a crash without a power cut. */
  get(key: string): Uint8Array | undefined {
    return this.#journal.has(key) ? this.#journal.get(key)?.value : this.#synced.get(key);
  }

  keys(prefix: string): readonly string[] {
    const keys = new Set([...this.#synced.keys(), ...this.#journal.keys()].filter((key) => key.startsWith(prefix)));
    return [...keys].filter((key) => this.get(key) !== undefined).sort();
  }

  /** A router starts, and delays its cached writes until it ends. */
  open(time: EventQueue): void {
    const journal: Journal = {
      read: () => [...this.#journal.values()],
      append: (writes) => {
        for (const write of writes) this.#journal.set(write.key, write);
        return true;
      },
      clear: () => this.#journal.clear(),
    };
    const after = (ms: Millis, run: () => void) => {
      let isCancelled = false;
      time.after(ms, () => {
        if (!isCancelled && this.#cache === cache) run();
      });
      return () => {
        isCancelled = true;
      };
    };
    const cache: WriteCache = new WriteCache({ write: (writes) => this.#commit(writes) }, journal, { after });
    this.#cache = cache;
  }

  flush(): void {
    this.#cache?.flush();
  }

  write(batch: readonly DurableWrite[]): void {
    this.#pending.push(batch);
  }

  /** Makes the batch durable at once, as the features' writes are. */
  writeNow(batch: readonly DurableWrite[]): void {
    this.#apply(batch);
  }

  /** The oldest pending batch is durable from now on. */
  sync(): void {
    const batch = this.#pending.shift();
    if (batch) this.#apply(batch);
  }

  /** Loses the unsynced writes except for a random prefix, or all of them if `random` is undefined. */
  crash(random: Random | undefined): void {
    const surviving = random ? randomBelow(random, this.#pending.length + 1) : 0;
    for (const batch of this.#pending.slice(0, surviving)) this.#apply(batch);
    this.#pending = [];
    this.#cache = undefined;
  }

  /** Loses the delayed writes. Call it after `crash`. */
  losePower(): void {
    this.#journal.clear();
  }

  /** The state that a backup, or a restart after a power cut, would find now. */
  copy(): ReadonlyMap<string, Uint8Array> {
    return new Map(this.#synced);
  }

  /** Puts a copy back. */
  restore(copy: ReadonlyMap<string, Uint8Array>): void {
    this.#synced = new Map(copy);
    this.#pending = [];
  }

  /** Written, and not yet synced. */
  get pendingBatches(): number {
    return this.#pending.length;
  }

  get size(): number {
    return this.#synced.size;
  }

  erase(): void {
    this.#synced = new Map();
    this.#pending = [];
    this.#journal.clear();
  }

  #apply(batch: readonly DurableWrite[]): void {
    for (const write of batch) this.keep(write);
    if (this.#cache) this.#cache.write(batch);
    else this.#commit(batch);
  }

  #commit(batch: readonly DurableWrite[]): void {
    this.commits++;
    for (const { key, value } of batch) {
      if (value === undefined) this.#synced.delete(key);
      else this.#synced.set(key, value);
    }
  }
}

/** How long one sync takes, drawn for each. */
export type SyncDelay = () => Millis;

/** Lets outputs pass in order; a `persist` holds everything behind it until the disk has it. */
export class OutputGate<Output extends { readonly kind: string }> {
  /** The most outputs that ever waited at once. */
  waitingMost = 0;
  readonly #time: EventQueue;
  readonly #disk: Disk;
  readonly #syncDelay: SyncDelay;
  readonly #release: (output: Output) => void;
  readonly #waiting: (Output | (() => void))[] = [];
  #syncing = false;
  #paused = false;
  #closed = false;
  #releasing = false;

  constructor(time: EventQueue, disk: Disk, syncDelay: SyncDelay, release: (output: Output) => void) {
    this.#time = time;
    this.#disk = disk;
    this.#syncDelay = syncDelay;
    this.#release = release;
  }

  take(outputs: readonly Output[]): void {
    for (const output of outputs) this.#waiting.push(output);
    if (this.#waiting.length > this.waitingMost) this.waitingMost = this.#waiting.length;
    this.#drain();
  }

  /** A paused process outputs nothing. */
  pause(paused: boolean): void {
    this.#paused = paused;
    if (!paused) this.#drain();
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /** Calls `done` when the outputs that wait now have left. */
  afterWaiting(done: () => void): void {
    this.#waiting.push(done);
    this.#drain();
  }

  get isHolding(): boolean {
    return this.#syncing || this.#waiting.length > 0;
  }

  /** The host died: nothing leaves any more, and a sync under way is for `Disk.crash` to decide. */
  close(): void {
    this.#closed = true;
    this.#waiting.length = 0;
  }

  #drain(): void {
    if (this.#releasing || this.#paused) return;
    this.#releasing = true;
    let passed = 0;
    while (!this.#syncing && !this.#closed && !this.#paused && passed < this.#waiting.length) {
      const output = this.#waiting[passed++] as Output | (() => void);
      if (typeof output === "function") output();
      else if (output.kind === "persist") this.#beginSync(output as unknown as PersistOutput);
      else this.#release(output);
    }
    if (!this.#closed) this.#waiting.splice(0, passed);
    this.#releasing = false;
  }

  #beginSync(persist: PersistOutput): void {
    this.#syncing = true;
    this.#disk.write(persist.writes);
    this.#time.after(this.#syncDelay(), () => {
      if (this.#closed) return;
      this.#disk.sync();
      this.#syncing = false;
      this.#drain();
    });
  }
}
