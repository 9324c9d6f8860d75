/** When a router's heap is worth a collection. */
import { expect, test } from "vitest";
import { loadAddon } from "../../host/addon.ts";
import { compactHeap, heapKeeper } from "./heap.ts";

const megabyte = 1 << 20;

/** A process of 80 MB with 15 MB of live objects. Each call returns what the keeper did. */
function keptHeap() {
  const heap = { used: 20, resident: 90, cpuMs: 0, cpuWaitMs: 0 };
  let done = "nothing";
  const keeper = heapKeeper({
    used: () => heap.used * megabyte,
    resident: () => heap.resident * megabyte,
    cpuMs: () => heap.cpuMs,
    cpuWaitMs: () => heap.cpuWaitMs,
    collect() {
      done = "collected";
      heap.used = 15;
    },
    async compact() {
      done = "compacted";
      Object.assign(heap, { used: 15, resident: 80 });
    },
  });
  return async (call: "check" | "rest", changes: Partial<typeof heap> = {}) => {
    Object.assign(heap, changes);
    done = "nothing";
    await keeper[call]();
    return done;
  };
}

test("is compacted after the launch and after growth, but only while the router is quiet", async () => {
  const after = keptHeap();
  expect(await after("check")).toBe("compacted");
  expect(await after("check", { resident: 81 })).toBe("nothing");
  expect(await after("check", { resident: 100, cpuMs: 2_000 })).toBe("nothing");
  expect(await after("check", { cpuMs: 2_100 })).toBe("compacted");
  // The kernel takes pages of files, and the heap then grows by as much.
  expect(await after("check", { resident: 60 })).toBe("nothing");
  expect(await after("check", { resident: 80 })).toBe("compacted");
});

test("is not compacted while the router has work but waits for a CPU", async () => {
  const after = keptHeap();
  expect(await after("check", { cpuMs: 300, cpuWaitMs: 9_000 })).toBe("nothing");
  expect(await after("check", { cpuMs: 350, cpuWaitMs: 9_100 })).toBe("compacted");
});

test("is compacted at most once in ten minutes for small growth, but at once for large growth", async () => {
  const after = keptHeap();
  await after("check");
  expect(await after("check", { resident: 85 })).toBe("compacted");
  expect(await after("check", { resident: 95 })).toBe("compacted");
  let checks = 2;
  while (checks < 100 && (await after("check", { resident: 85 })) === "nothing") checks++;
  expect(checks * 15).toBe(600);
});

test("is collected after much work for a caller, whatever its size", async () => {
  const after = keptHeap();
  expect(await after("rest", { used: 100 })).toBe("collected");
  expect(await after("rest", { used: 23 })).toBe("nothing");
});

test("a compaction returns the pages that a few objects kept", { timeout: 60_000 }, async () => {
  await compactHeap();
  const before = process.memoryUsage().heapTotal;
  // 80 MB, of which a hundredth stays.
  const kept = Array.from({ length: 2_000_000 }, (_, at) => ({ at, half: at >> 1 })).filter(({ at }) => at % 100 === 0);
  await compactHeap();
  expect((process.memoryUsage().heapTotal - before) / megabyte).toBeLessThan(15);
  expect(kept).toHaveLength(20_000);
});

test("a compaction ends even if it begins during another garbage collection", { timeout: 60_000 }, async () => {
  // Several times, because V8 may start one more collection by itself, which would hide the fault.
  for (let attempt = 0; attempt < 5; attempt++) {
    loadAddon().beginCompaction();
    await expect(compactHeap()).resolves.toBeUndefined();
  }
});
