/** How runs are spaced: at once when seldom, ever wider while asked for without pause, up to the limit. */
import { describe, expect, it } from "vitest";
import { Pacing } from "./pacing.ts";

const limits = { leastMs: 100, mostMs: 800 };

/** Runs whenever it may, as if changes never ceased, and returns the waits between them. */
function waitsOf(pacing: Pacing, runs: number): number[] {
  let now = 5_000;
  return Array.from({ length: runs }, () => {
    pacing.took(now);
    const wait = pacing.notBefore - now;
    now = pacing.notBefore;
    return wait;
  });
}

describe("pacing", () => {
  it("lets the first run come at once", () => {
    expect(new Pacing(limits).notBefore).toBeLessThan(0);
  });

  it("doubles the wait while changes keep coming, up to the limit", () => {
    expect(waitsOf(new Pacing(limits), 6)).toEqual([100, 200, 400, 800, 800, 800]);
  });

  it("waits longer at most where there are many peers, and as long at first", () => {
    const pacing = new Pacing({ ...limits, mostPerPeerMs: 5 });
    let now = 5_000;
    const waits = Array.from({ length: 7 }, () => {
      pacing.took(now, 500);
      const wait = pacing.notBefore - now;
      now = pacing.notBefore;
      return wait;
    });
    expect(waits).toEqual([100, 200, 400, 800, 1_600, 2_500, 2_500]);
  });

  it("begins with shorter waits where there are few peers, though not with none", () => {
    const first = (peers: number) => {
      const pacing = new Pacing({ ...limits, leastPerPeerMs: 2 });
      pacing.took(5_000, peers);
      return pacing.notBefore - 5_000;
    };
    expect([0, 30, 40, 50, 1_000].map(first)).toEqual([50, 60, 80, 100, 100]);
  });

  it("is quick again after a pause", () => {
    const pacing = new Pacing(limits);
    waitsOf(pacing, 6);
    const later = pacing.notBefore + 10_000;
    pacing.took(later);
    expect(pacing.notBefore - later).toBe(100);
  });
});
