/** Checks a store with the help of neighbours: lost questions, lost parts of answers, late answers, no neighbours. */
import { describe, expect, it, vi } from "vitest";
import type { PeerKey } from "../base/host-id.ts";
import { seededRandom } from "../base/random.ts";
import { StoreCheck } from "./store-check.ts";

const self = "aa" as PeerKey;
const peer = "bb" as PeerKey;
const present = new Set([self, peer]);

/** Questions to `peer` from `from` to `until`, each at its wake. */
function asked(storeCheck: StoreCheck, from: number, until: number): { at: number; number: number }[] {
  const queries: { at: number; number: number }[] = [];
  for (let now = from; now <= until; now = Math.max(now + 1, storeCheck.wakeAt())) {
    storeCheck.advance(now);
    for (const { to, number } of storeCheck.queries(now, present, self)) {
      expect(to).toBe(peer);
      queries.push({ at: now, number });
    }
  }
  return queries;
}

describe("a question about our record", () => {
  it("is asked again, ever less often, also after the router went on unconfirmed", () => {
    const storeCheck = new StoreCheck(seededRandom(1), () => [peer]);
    storeCheck.begin(0);
    const moments = asked(storeCheck, 0, 100_000).map(({ at }) => at);
    expect(moments.slice(0, 5)).toEqual([0, 250, 750, 1_750, 3_750]);
    expect(moments.length).toBeLessThan(14);
    expect(storeCheck.state).toBe("unconfirmed");
  });

  it("is answered only when no part of an answer is missing, whatever came first", () => {
    const storeCheck = new StoreCheck(seededRandom(1), () => [peer]);
    storeCheck.begin(0);
    const [first] = asked(storeCheck, 0, 100);
    const number = first?.number as number;
    storeCheck.answered(101, peer, { number, part: 2, more: false }, true);
    storeCheck.answered(102, peer, { number, part: 0, more: true }, true);
    storeCheck.answered(103, peer, { number, part: 0, more: true }, true);
    storeCheck.advance(104);
    expect(storeCheck.mayGive).toBe(false);
    storeCheck.answered(105, peer, { number, part: 1, more: true }, true);
    storeCheck.advance(106);
    expect(storeCheck.state).toBe("confirmed");
    expect(storeCheck.wakeAt()).toBe(Number.POSITIVE_INFINITY);
  });

  it("never mixes parts of two answers, and takes a late one", () => {
    const storeCheck = new StoreCheck(seededRandom(1), () => [peer]);
    storeCheck.begin(0);
    const [first, second] = asked(storeCheck, 0, 300).map(({ number }) => number);
    storeCheck.answered(301, peer, { number: first as number, part: 1, more: false }, true);
    storeCheck.answered(302, peer, { number: second as number, part: 0, more: true }, true);
    storeCheck.advance(303);
    expect(storeCheck.mayGive).toBe(false);
    storeCheck.answered(304, peer, { number: first as number, part: 0, more: true }, true);
    storeCheck.advance(305);
    expect(storeCheck.state).toBe("confirmed");
  });

  it("answered by peers without a ring alone leaves the store unconfirmed, until one has a ring", () => {
    const storeCheck = new StoreCheck(seededRandom(1), () => [peer]);
    storeCheck.begin(0);
    const [first] = asked(storeCheck, 0, 10);
    storeCheck.answered(11, peer, { number: first?.number as number, part: 0, more: false }, false);
    const later = asked(storeCheck, 12, 12_000);
    expect(storeCheck.state).toBe("unconfirmed");
    storeCheck.answered(12_001, peer, { number: later.at(-1)?.number as number, part: 0, more: false }, true);
    storeCheck.advance(12_002);
    expect(storeCheck.state).toBe("confirmed");
  });
});

it("asks each of 1,000 members once, and looks at only a few members for each answer", () => {
  const members = Array.from({ length: 1_000 }, (_, index) => `member ${index}` as PeerKey);
  const all = new Set(members);
  const lookUps = vi.spyOn(all, "has");
  const storeCheck = new StoreCheck(seededRandom(1), () => members);
  storeCheck.begin(0);
  storeCheck.beCautious();
  const queries = [...storeCheck.queries(0, all, self)];
  for (const { to, number } of queries) {
    storeCheck.answered(0, to, { number, part: 0, more: false }, true);
    storeCheck.advance(0);
    queries.push(...storeCheck.queries(0, all, self));
  }
  expect(queries.map(({ to }) => to)).toEqual(members);
  expect(storeCheck.isCautious).toBe(false);
  expect(lookUps.mock.calls.length).toBeLessThan(20 * members.length);
});
