/**
 * Returns unused memory to the kernel (docs/design/router.md#returning-memory). V8 keeps half-empty pages, and the C
 * library keeps the memory of V8's compilers: together 25 MB after a few hundred containers. So a router that has grown
 * and is quiet again asks V8 to compact its heap. V8 does that incrementally, so the router keeps working.
 */
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../../host/addon.ts";
import { openCpuWait } from "./cpu-wait.ts";

export interface Heap {
  /** Returns the bytes used by JavaScript objects, garbage included. */
  used(): number;
  /** Returns the resident set size of the process, in bytes. */
  resident(): number;
  /** Returns the total CPU time of the process. */
  cpuMs(): Millis;
  /** Returns the total time that the main thread has waited for a CPU. */
  cpuWaitMs(): Millis;
  /** Runs a full garbage collection, which blocks the process. The freed memory stays in the heap. */
  collect(): void;
  /** Collects garbage and returns the free pages to the kernel, without blocking the process. */
  compact(): Promise<void>;
}

export interface HeapKeeper {
  /** Compacts the heap if the router is quiet and has grown. Call it every `checkEveryMs`. */
  readonly check: () => Promise<void>;
  /** Collects garbage if much has built up. Call it between two requests, when no caller waits. */
  readonly rest: () => void;
}

const checkEveryMs: Millis = 15_000;
/**
 * A router that uses or waits for a CPU for longer than this between two checks counts as busy. An idle router
 * uses a tenth of it. The wait counts because a router on an overloaded machine gets little CPU time however much work
 * it has, and V8's helper threads would take most of that time for the compaction.
 */
const quietMsMax: Millis = 0.03 * checkEveryMs;
const growthBytesMin = 4 << 20;
/**
 * Any burst of work, such as another host's join, grows the young generation by 4 MB, and a compaction costs more CPU
 * time than that work. So growth below `largeGrowthBytes` causes at most one compaction in `smallGrowthPauseMs`.
 */
const largeGrowthBytes = 10 << 20;
const smallGrowthPauseMs: Millis = 600_000;
/**
 * The garbage collections per compaction. V8 chooses the pages to evacuate before it marks live objects, so only a
 * later round knows which pages are half empty.
 */
const rounds = 3;
const retryEveryMs: Millis = 1_000;
const workBytesMin = 16 << 20;

const collections = new FinalizationRegistry<() => void>((ended) => ended());
const { gc } = globalThis;
const keeper =
  gc &&
  heapKeeper({
    used: () => process.memoryUsage().heapUsed,
    resident: () => process.memoryUsage.rss(),
    cpuMs() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
    cpuWaitMs: openCpuWait(),
    collect: () => gc({ execution: "sync", type: "major", flavor: "regular" }),
    compact: compactHeap,
  });

/** Starts the periodic compaction of the heap. It does nothing unless Node runs with `--expose-gc`. */
export function keepHeapSmall(): void {
  if (keeper !== undefined) setInterval(() => void keeper.check(), checkEveryMs).unref();
}

/** Collects garbage while no caller waits. A collection in the middle of the next request would take twice as long. */
export function collectGarbageAfterWork(): void {
  keeper?.rest();
}

/** Resolves when the free pages are returned. The process continues its work meanwhile. */
export async function compactHeap(): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    // V8 ignores the request while a collection is under way, and that collection may spare the new object below.
    const retry = setInterval(() => loadAddon().beginCompaction(), retryEveryMs).unref();
    await new Promise<void>((resolve) => {
      // Register a throwaway object. Only a full collection finalizes it, so its finalizer signals the round's end.
      collections.register({}, resolve);
      loadAddon().beginCompaction();
    });
    clearInterval(retry);
  }
  loadAddon().returnFreeMemory();
}

export function heapKeeper(heap: Heap): HeapKeeper {
  /** The heap's size in bytes after the last collection. */
  let used = 0;
  /** The resident set size in bytes after the last compaction. */
  let resident = 0;
  /** The sum of CPU time and time spent waiting for a CPU, as of the last check. */
  let runnableMs = 0;
  /** The remaining time in which small growth is left alone. */
  let pauseMs = 0;
  return {
    async check() {
      pauseMs -= checkEveryMs;
      const runnableMsBefore = runnableMs;
      runnableMs = heap.cpuMs() + heap.cpuWaitMs();
      const isQuiet = runnableMs - runnableMsBefore <= quietMsMax;
      // Lower the baseline if the process has shrunk, as when the kernel evicts pages of the executable. Otherwise the
      // shrinkage would hide an equal growth of the heap.
      resident = Math.min(resident, heap.resident());
      const growth = heap.resident() - resident;
      if (!isQuiet || growth < (pauseMs > 0 ? largeGrowthBytes : growthBytesMin)) return;
      if (growth < largeGrowthBytes) pauseMs = smallGrowthPauseMs;
      await heap.compact();
      used = heap.used();
      resident = heap.resident();
    },
    rest() {
      if (heap.used() - used < workBytesMin) return;
      heap.collect();
      used = heap.used();
    },
  };
}
