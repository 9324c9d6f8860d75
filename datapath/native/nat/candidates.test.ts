/** Probe budgets for unverified addresses: an answer refills them once, and one peer cannot use them up. */
import { expect, it } from "vitest";
import { loadHooks } from "../../testing/hooks.ts";

interface Addon {
  /** Returns the allowed requests for each step [peer, requests, echoes, ms]. Each step has its own address. */
  probeCandidates(steps: readonly number[]): number[];
}

const addon = loadHooks() as Addon;

const ask = (...steps: readonly (readonly [peer: number, requests: number, echoes: number, ms: number])[]) =>
  addon.probeCandidates(steps.flat());

it("an answer gives back what its address took, however often it comes", () => {
  expect(ask([1, 80, 0, 0], [1, 5, 0, 0])).toEqual([80, 0]);
  expect(ask([1, 5, 1, 0], [1, 100, 0, 0])).toEqual([5, 80]);
  expect(ask([1, 75, 0, 0], [1, 1, 100, 0], [1, 100, 0, 0])).toEqual([75, 1, 5]);
});

it("a peer that invents addresses leaves something to others", () => {
  expect(ask([1, 1_000, 0, 0], [2, 5, 0, 0], [1, 1_000, 0, 1_000])).toEqual([80, 5, 8]);
  expect(ask(...[1, 2, 3, 4].map((peer) => [peer, 80, 0, 0] as const))).toEqual([80, 80, 80, 16]);
});
