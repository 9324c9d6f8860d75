/**
 * Keeps a small heap small. An idle router creates little garbage, but some of it survives long enough to be moved to
 * V8's old generation, which V8 collects only under memory pressure: 5 to 20 MB may stay for an hour. So once a minute
 * this checks whether there is enough garbage for a collection of 20 ms. Large heaps are left to V8, which collects
 * them in steps; a full collection would block the router.
 */
import type { Millis } from "../base/time.ts";

export interface Heap {
  /** Bytes in use, garbage included. */
  used(): number;
  /** `isThorough`: also compact the heap and drop unused code, which takes several times as long. */
  collect(isThorough: boolean): void;
}

export interface HeapKeeper {
  /** Call it regularly. */
  readonly check: () => void;
  /** Call this after work for a caller, before the next. */
  readonly rest: () => void;
}

const checkEveryMs: Millis = 60_000;
const garbageBytesMin = 3 << 20;
const smallBytesMax = 64 << 20;
const workBytesMin = 16 << 20;

const { gc } = globalThis;
const keeper =
  gc &&
  heapKeeper({
    used: () => process.memoryUsage().heapUsed,
    collect: (isThorough) => gc({ execution: "sync", type: "major", flavor: isThorough ? "last-resort" : "regular" }),
  });

/** Needs Node's `--expose-gc`; does nothing without. */
export function keepHeapSmall(): void {
  if (keeper !== undefined) setInterval(keeper.check, checkEveryMs).unref();
}

/** Collects garbage while no caller waits. In the middle of the next work it would take twice as long. */
export function restAfterWork(): void {
  keeper?.rest();
}

export function heapKeeper(heap: Heap): HeapKeeper {
  let kept = 0;
  const collectFrom = (garbageBytes: number, usedBytesMax: number) => {
    const used = heap.used();
    if (used > usedBytesMax || used - kept < garbageBytes) return;
    // The launch leaves 5 MB that an ordinary collection does not return.
    heap.collect(kept === 0 && used < smallBytesMax / 2);
    kept = heap.used();
  };
  return {
    check: () => collectFrom(garbageBytesMin, smallBytesMax),
    rest: () => collectFrom(workBytesMin, Number.POSITIVE_INFINITY),
  };
}
