/** The agent's decisions: whether the network works, and which addresses are reclaimed. */
import { describe, expect, it } from "vitest";
import { Orphans, orphanedAfterMs } from "./orphans.ts";
import { badAfterMs, ControllerVerdict, goodAfterMs } from "./verdict.ts";

describe("the verdict on a host's network", () => {
  it("is good at the first good look, and undecided before", () => {
    const verdict = new ControllerVerdict();
    expect(verdict.update(0, false)).toBeUndefined();
    expect(verdict.update(1, true)).toBe(true);
  });

  it("outlives a short problem, however often it comes", () => {
    const verdict = new ControllerVerdict();
    verdict.update(0, true);
    for (let now = 1; now < 10 * badAfterMs; now += badAfterMs / 2) {
      expect(verdict.update(now, false)).toBe(true);
      expect(verdict.update(now + badAfterMs / 4, true)).toBe(true);
    }
  });

  it("turns bad when a problem stays, and good again when it is over for a while", () => {
    const verdict = new ControllerVerdict();
    verdict.update(0, true);
    verdict.update(1, false);
    expect(verdict.update(badAfterMs, false)).toBe(true);
    expect(verdict.update(badAfterMs + 1, false)).toBe(false);
    expect(verdict.update(badAfterMs + 2, true)).toBe(false);
    expect(verdict.update(badAfterMs + 2 + goodAfterMs, true)).toBe(true);
  });
});

describe("containers whose pods are gone", () => {
  const one = { containerId: "c1", interface: "eth0", pod: "p1" };
  const other = { ...one, containerId: "c2", pod: "p2" };
  const both = [one, other];

  it("are taken off the mesh when that has been so for long, also those whose pods were never seen", () => {
    const orphans = new Orphans();
    expect(orphans.update(0, both, new Set(["p2"]))).toEqual([]);
    expect(orphans.update(orphanedAfterMs - 1, both, new Set(["p2"]))).toEqual([]);
    expect(orphans.update(orphanedAfterMs, both, new Set(["p2"]))).toEqual([one]);
  });

  it("stay while the node is not ready, and when a pod exists again", () => {
    const orphans = new Orphans();
    orphans.update(0, both, new Set());
    orphans.update(1, both, new Set(["p2"]));
    expect(orphans.update(orphanedAfterMs, both, new Set())).toEqual([one]);
    orphans.pause();
    expect(orphans.update(2 * orphanedAfterMs, both, new Set())).toEqual([]);
  });
});
