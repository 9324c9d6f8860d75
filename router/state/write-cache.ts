/**
 * Delays the writes that a power cut may lose (`DurableWrite.isCache`), so that many changes share one
 * transaction, and a record that is soon replaced never reaches the disk (docs/design/router.md#delayed-writes).
 *
 * Every other write takes the delayed ones with it. So the store always holds a state that the router once had, and a
 * power cut only looks as if it had come a little earlier. A crash loses nothing, because the next router replays the
 * journal.
 */
import type { DurableWrite } from "../../base/machine.ts";
import type { Clock, Millis } from "../../base/time.ts";

/** The topology waits 5 s before it is written (mesh/known-mesh.ts), so no record is more than 30 s late. */
export const cacheDelayMs: Millis = 25_000;

/** A log of the delayed writes that outlives the router, but not a reboot. */
export interface Journal {
  /** Returns the writes in the order in which they were appended. */
  read(): readonly DurableWrite[];
  /** Appends all writes or none. Returns false if there is no room for them. */
  append(writes: readonly DurableWrite[]): boolean;
  clear(): void;
}

interface Store {
  /** Applies the writes in one transaction, which is durable when the call returns. */
  write(writes: readonly DurableWrite[]): void;
}

export class WriteCache {
  readonly #store: Store;
  readonly #journal: Journal;
  readonly #clock: Pick<Clock, "after">;
  /** The latest delayed write of each key. */
  readonly #delayed = new Map<string, DurableWrite>();
  /** Set while the journal has writes. */
  #cancelTimer: (() => void) | undefined;

  /** Stores the writes that a crashed router has left in the journal. Call it before anything reads the store. */
  constructor(store: Store, journal: Journal, clock: Pick<Clock, "after">) {
    this.#store = store;
    this.#journal = journal;
    this.#clock = clock;
    this.#delay(journal.read());
    this.flush();
    journal.clear();
  }

  /** @throws as the store */
  write(writes: readonly DurableWrite[]): void {
    if (writes.length === 0) return;
    if (writes.every(({ isCache }) => isCache) && this.#journal.append(writes)) {
      this.#delay(writes);
      this.#cancelTimer ??= this.#clock.after(cacheDelayMs, () => this.flush());
    } else this.#commit(writes);
  }

  /** Makes the delayed writes durable now. @throws as the store */
  flush(): void {
    this.#commit([]);
  }

  #delay(writes: readonly DurableWrite[]): void {
    for (const { key, value } of writes) this.#delayed.set(key, { key, value, isCache: true });
  }

  #commit(writes: readonly DurableWrite[]): void {
    const all = [...this.#delayed.values(), ...writes].map(
      (write): DurableWrite => (write.isCache ? { ...write, mayWait: true } : write),
    );
    if (all.length > 0) this.#store.write(all);
    this.#delayed.clear();
    if (this.#cancelTimer === undefined) return;
    this.#cancelTimer();
    this.#cancelTimer = undefined;
    this.#journal.clear();
  }
}
