/**
 * Returns the memory that work has left behind (decision 0138). V8 keeps half-empty pages, and the C library keeps the memory of
 * V8's compilers: together 25 MB after a few hundred containers. So a router that has grown and is quiet again asks V8 to compact
 * its heap. V8 does that in steps, between which the router works.
 */
import type { Millis } from "../base/time.ts";
import { loadAddon } from "../host/addon.ts";

export interface Heap {
  /** Bytes of JavaScript's objects, garbage included. */
  used(): number;
  /** Bytes of the whole process. */
  resident(): number;
  /** The processor time of the process so far. */
  busyMs(): Millis;
  /** Frees garbage for new objects. It blocks. */
  collect(): void;
  /** Also returns free pages to the kernel. It does not block. */
  compact(): Promise<void>;
}

export interface HeapKeeper {
  /** Call it every `checkEveryMs`. */
  readonly check: () => Promise<void>;
  /** Call this after work for a caller, before the next. */
  readonly rest: () => void;
}

const checkEveryMs: Millis = 15_000;
/** A router that works longer between two checks is busy. An idle one takes a tenth of this. */
const quietMsMax: Millis = 0.03 * checkEveryMs;
const growthBytesMin = 4 << 20;
/** V8 chooses the pages to empty before it marks, so only a later round knows which are half empty. */
const rounds = 3;
const workBytesMin = 16 << 20;

const collections = new FinalizationRegistry<() => void>((ended) => ended());
const { gc } = globalThis;
const keeper =
  gc &&
  heapKeeper({
    used: () => process.memoryUsage().heapUsed,
    resident: () => process.memoryUsage.rss(),
    busyMs() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
    collect: () => gc({ execution: "sync", type: "major", flavor: "regular" }),
    compact: compactHeap,
  });

/** Needs Node's `--expose-gc`; does nothing without. */
export function keepHeapSmall(): void {
  if (keeper !== undefined) setInterval(() => void keeper.check(), checkEveryMs).unref();
}

/** Collects garbage while no caller waits. In the middle of the next work it would take twice as long. */
export function restAfterWork(): void {
  keeper?.rest();
}

/** Resolves when the free pages are returned. The process continues its work meanwhile. */
export async function compactHeap(): Promise<void> {
  for (let round = 0; round < rounds; round++)
    await new Promise<void>((resolve) => {
      // Only a full collection finalizes an object.
      collections.register({}, resolve);
      loadAddon().beginCompaction();
    });
  loadAddon().returnFreeMemory();
}

export function heapKeeper(heap: Heap): HeapKeeper {
  /** After the last collection, and after the last compaction. */
  let [used, resident] = [0, 0];
  let busyMs = 0;
  return {
    async check() {
      const isQuiet = heap.busyMs() - busyMs <= quietMsMax;
      busyMs = heap.busyMs();
      // The kernel may have taken pages of the program's file, and that must not hide growth.
      resident = Math.min(resident, heap.resident());
      if (!isQuiet || heap.resident() - resident < growthBytesMin) return;
      await heap.compact();
      [used, resident] = [heap.used(), heap.resident()];
    },
    rest() {
      if (heap.used() - used < workBytesMin) return;
      heap.collect();
      used = heap.used();
    },
  };
}
