/** Routes against a dumb twin (Floyd and Warshall), and the laws of the broadcast tree. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { keyOf, recordOf } from "../testing/records.ts";
import { LinkGraph } from "./link-graph.ts";
import { nextHopsMax } from "./neighbour-paths.ts";
import { Routes } from "./routes.ts";

const peers = 9;

/** `claims[i]` lists the peers to which peer i claims to be linked; the others need not agree. */
const someClaims = fc.array(fc.uniqueArray(fc.nat(peers - 1)), { minLength: peers, maxLength: peers });
/** Both ends of each link agree. */
const someLinks = fc.array(fc.tuple(fc.nat(peers - 1), fc.nat(peers - 1)), { maxLength: 20 }).map((pairs) => {
  const claims: number[][] = Array.from({ length: peers }, () => []);
  for (const [a, b] of pairs)
    if (a !== b) {
      claims[a]?.push(b);
      claims[b]?.push(a);
    }
  return claims.map((links) => [...new Set(links)]);
});

function graphOf(claims: readonly (readonly number[])[], stubs: readonly number[] = []): LinkGraph {
  const graph = new LinkGraph();
  setAll(graph, claims, stubs);
  return graph;
}

function setAll(graph: LinkGraph, claims: readonly (readonly number[])[], stubs: readonly number[] = []): void {
  for (const [peer, links] of claims.entries()) {
    const others = links.filter((to) => to !== peer);
    graph.set(recordOf(peer, others, { isStub: stubs.includes(peer) }));
    graph.neighbours(keyOf((peer + 1) % peers));
  }
}

function routesOf(graph: LinkGraph, peer: number): Routes {
  return new Routes(graph, keyOf(peer), () => true);
}

function agreed(claims: readonly (readonly number[])[], a: number, b: number): boolean {
  return a !== b && (claims[a]?.includes(b) ?? false) && (claims[b]?.includes(a) ?? false);
}

/** The dumb twin: Floyd and Warshall. */
function distancesOf(claims: readonly (readonly number[])[], without?: number): number[][] {
  const distance = Array.from({ length: peers }, (_, a) =>
    Array.from({ length: peers }, (_, b) =>
      a === b ? 0 : agreed(claims, a, b) && a !== without && b !== without ? 1 : Infinity,
    ),
  );
  for (let k = 0; k < peers; k++)
    for (let a = 0; a < peers; a++)
      for (let b = 0; b < peers; b++) {
        const detour = (distance[a]?.[k] as number) + (distance[k]?.[b] as number);
        if (detour < (distance[a]?.[b] as number)) (distance[a] as number[])[b] = detour;
      }
  return distance;
}

const number = new Map<PeerKey, number>(Array.from({ length: peers }, (_, i) => [keyOf(i), i]));

describe("routes", () => {
  it("take the shortest path over links that both ends list, as the dumb twin finds it", async () => {
    await fc.assert(
      fc.property(someClaims, (claims) => {
        const graph = graphOf(claims);
        const distance = distancesOf(claims);
        for (let self = 0; self < peers; self++) {
          const routes = routesOf(graph, self);
          for (let to = 0; to < peers; to++) {
            if (to === self) continue;
            const hop = routes.nextHop(keyOf(to));
            const far = distance[self]?.[to] as number;
            if (far === Infinity) {
              expect(hop).toBeUndefined();
              continue;
            }
            const via = number.get(hop as PeerKey) as number;
            expect(agreed(claims, self, via)).toBe(true);
            expect(distance[via]?.[to]).toBe(far - 1);
            const ties = graph
              .neighbours(keyOf(self))
              .filter((n) => distance[number.get(n) as number]?.[to] === far - 1);
            expect(hop).toBe(ties[0]);
          }
        }
      }),
      { numRuns: 60 },
    );
  });

  it("name as alternatives the neighbours that lead there without us, nearest first", async () => {
    await fc.assert(
      fc.property(someLinks, (claims) => {
        const graph = graphOf(claims);
        for (let self = 0; self < peers; self++) {
          const without = distancesOf(claims, self);
          const routes = routesOf(graph, self);
          for (let to = 0; to < peers; to++) {
            if (to === self) continue;
            const farFrom = (key: PeerKey) => without[number.get(key) as number]?.[to] as number;
            const expected = graph
              .neighbours(keyOf(self))
              .map(farFrom)
              .filter((far) => far < Infinity)
              .sort((a, b) => a - b)
              .slice(0, nextHopsMax);
            const hops = routes.nextHops(keyOf(to));
            expect(hops.map(farFrom)).toEqual(expected);
            expect(new Set(hops).size).toBe(hops.length);
            expect(routes.nextHops(keyOf(to))[0]).toBe(routes.nextHop(keyOf(to)));
          }
        }
      }),
      { numRuns: 60 },
    );
  });

  it("draw them for each pair where many are equally near, and keep them when one more comes", () => {
    const relays = [1, 2, 3, 4, 5, 6, 7];
    const destinations = [8, 9, 10];
    const hopsWith = (joined: readonly number[]) => {
      const graph = new LinkGraph();
      const between = [...relays, ...joined];
      const ends = [0, ...destinations];
      for (const end of ends) graph.set(recordOf(end, between));
      for (const relay of between) graph.set(recordOf(relay, ends));
      for (const end of ends) graph.set(recordOf(end, between));
      const routes = routesOf(graph, 0);
      return destinations.map((to) => routes.nextHops(keyOf(to)));
    };
    const before = hopsWith([]);
    expect(new Set(before.flat()).size).toBeGreaterThan(nextHopsMax);
    for (const [i, hops] of hopsWith([11]).entries())
      expect(hops.filter((hop) => !before[i]?.includes(hop)).length).toBeLessThanOrEqual(1);
  });

  it("lead over peers that prefer not to relay only without another path, and still to every peer once", async () => {
    const someStubs = fc.uniqueArray(fc.nat(peers - 1));
    await fc.assert(
      fc.property(fc.oneof(someLinks, someClaims), fc.nat(peers - 1), someStubs, (claims, source, stubs) => {
        const graph = graphOf(claims, stubs);
        const parents = new Map([[source, source]]);
        for (const peer of parents.keys())
          for (const hop of routesOf(graph, peer).broadcastHops(keyOf(source))) {
            const child = number.get(hop) as number;
            expect(parents.has(child)).toBe(false);
            parents.set(child, peer);
          }
        const far = distancesOf(claims)[source] as number[];
        expect([...parents.keys()].sort((a, b) => a - b)).toEqual(
          far.flatMap((hops, peer) => (hops < Infinity ? [peer] : [])),
        );
        // Without the links between them and others than the source and the peer in question.
        const leadsTo = (peer: number, end: number) => !stubs.includes(peer) || peer === source || peer === end;
        for (const peer of parents.keys()) {
          const willing = claims.map((links, from) =>
            leadsTo(from, peer) ? links.filter((to) => leadsTo(to, peer)) : [],
          );
          const isSpareable = (distancesOf(willing)[source]?.[peer] as number) < Infinity;
          const way = [peer];
          for (const at of way) if (parents.get(at) !== at) way.push(parents.get(at) as number);
          const burdened = way.slice(1, -1).filter((hop) => stubs.includes(hop));
          if (isSpareable) expect(burdened).toEqual([]);
        }
      }),
      { numRuns: 1_000 },
    );
  });

  it("prefer a live neighbour to a stale one for gossip, and not for frames", () => {
    const graph = graphOf([
      [1, 2],
      [0, 3],
      [0, 3],
      [1, 2],
    ]);
    const [first, second] = graph.neighbours(keyOf(0)) as [PeerKey, PeerKey];
    const routes = new Routes(graph, keyOf(0), (peer) => peer === second);
    expect(routes.nextHop(keyOf(3))).toBe(second);
    expect(routes.nextHops(keyOf(3))).toEqual([first, second]);
  });
});

describe("the link graph", () => {
  it("is the same whether built at once or changed record by record", async () => {
    await fc.assert(
      fc.property(fc.array(someClaims, { minLength: 1, maxLength: 4 }), (history) => {
        const grown = new LinkGraph();
        for (const claims of history) setAll(grown, claims);
        const built = graphOf(history.at(-1) as number[][]);
        for (let peer = 0; peer < peers; peer++)
          expect(grown.neighbours(keyOf(peer))).toEqual(built.neighbours(keyOf(peer)));
        grown.remove(keyOf(0));
        for (let peer = 0; peer < peers; peer++) expect(grown.neighbours(keyOf(peer))).not.toContain(keyOf(0));
      }),
      { numRuns: 50 },
    );
  });

  it("has no links of a peer that withdrew", () => {
    const graph = graphOf([[1], [0]]);
    graph.set(recordOf(0, [1], { version: 2, withdrawn: true }));
    expect(graph.neighbours(keyOf(1))).toEqual([]);
  });
});
