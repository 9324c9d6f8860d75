/** The queues of frames that wait for a session: bounded for each peer and for all, and no peer is kept out by others. */
import { describe, expect, it } from "vitest";
import { loadHooks } from "../../testing/hooks.ts";

interface Addon {
  /** Returns 1 or 0 for each frame [peer, bytes], for whether it was taken; then the waiting bytes of each peer, by number. */
  queueFrames(steps: readonly number[]): number[];
}

const framesMax = 64;
const bytesMax = 1 << 20;
const addon = loadHooks() as Addon;

function wait(frames: readonly (readonly [peer: number, bytes: number])[]) {
  const results = addon.queueFrames(frames.flat());
  return { taken: results.slice(0, frames.length), waiting: results.slice(frames.length) };
}

describe("frames that wait", () => {
  it("are at most 64, and at most a mebibyte, of one peer", () => {
    const small = wait(Array.from({ length: 100 }, () => [1, 60] as const));
    expect(small.waiting).toEqual([framesMax * 60]);
    const large = wait(Array.from({ length: 100 }, () => [1, 60_000] as const));
    expect(large.waiting).toEqual([60_000 * Math.floor(bytesMax / 60_000)]);
  });

  it("of many peers that fill all the room leave 4 KB to the next one", () => {
    const fill = Array.from({ length: 1_024 }, (_, at) => [at >> 4, bytesMax / 16] as const);
    const late = [60_000, 60, 1_400, 1_400, 1_400].map((bytes) => [1_000, bytes] as const);
    expect(wait([...fill, ...late]).taken).toEqual([...fill.map(() => 1), 0, 1, 1, 1, 0]);
  });
});
