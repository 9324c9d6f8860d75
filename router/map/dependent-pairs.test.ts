/** `dependentPairs` against a search for each pair and each failed host. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { dependentPairs, type PathGraph, pairsMax } from "./dependent-pairs.ts";

function graphOf(size: number, paths: readonly (readonly [number, number])[], stubs: readonly number[] = []) {
  const hosts = Array.from({ length: size }, (_, host) => host);
  const neighbours = new Map(hosts.map((host) => [host, new Set<number>()]));
  for (const [one, other] of paths.filter(([a, b]) => a !== b)) {
    neighbours.get(one)?.add(other);
    neighbours.get(other)?.add(one);
  }
  return { hosts, neighbours, relays: (host: number) => !stubs.includes(host) };
}

function reaches({ neighbours, relays }: PathGraph<number>, from: number, to: number, failed?: number): boolean {
  const seen = new Set([from]);
  for (const host of seen)
    if (host === from || (host !== failed && relays(host)))
      for (const next of neighbours.get(host) ?? []) seen.add(next);
  return seen.has(to);
}

test("a pair depends on a host if it has a way now, and none without that host", async () => {
  const host = fc.nat(7);
  const paths = fc.array(fc.tuple(host, host), { maxLength: 16, size: "max" });
  await fc.assert(
    fc.property(paths, fc.array(host, { maxLength: 3 }), (given, stubs) => {
      const graph = graphOf(8, given, stubs);
      const all = graph.hosts.flatMap((one) => graph.hosts.slice(one + 1).map((other) => [one, other] as const));
      const found = dependentPairs(graph, graph.hosts);
      for (const failed of graph.hosts) {
        const lost = all.filter(
          ([a, b]) => a !== failed && b !== failed && reaches(graph, a, b) && !reaches(graph, a, b, failed),
        );
        expect(found.get(failed)).toEqual(
          lost.length === 0 ? undefined : { count: lost.length, pairs: lost.slice(0, pairsMax) },
        );
      }
    }),
  );
});

test("the lists of a large mesh are bounded", () => {
  const star = graphOf(
    1_000,
    Array.from({ length: 1_000 }, (_, host) => [0, host]),
  );
  const ofServer = dependentPairs(star, star.hosts).get(0);
  expect([ofServer?.count, ofServer?.pairs.length]).toEqual([(999 * 998) / 2, pairsMax]);
  const line = graphOf(
    100,
    Array.from({ length: 99 }, (_, host) => [host, host + 1]),
  );
  expect(dependentPairs(line, line.hosts).size).toBe(8);
});
