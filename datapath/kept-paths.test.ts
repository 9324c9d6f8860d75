/** The choice of idle paths, against peers whose hole punching works or fails. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { PeerKey } from "../base/host-id.ts";
import type { ControlPeer } from "./control-peer.ts";
import { KeptPaths } from "./kept-paths.ts";

const keyOf = (host: number) => String(host).padStart(4, "0") as PeerKey;

/** One host among `count`. Returns for each second the peers that it chose. Punching takes a second, if it `works`. */
function choices(self: number, count: number, seconds: number, works: (peer: number, second: number) => boolean) {
  const others = Array.from({ length: count }, (_, host) => host).filter((host) => host !== self);
  const peers = others.map((host) => ({ host, peer: { key: keyOf(host), linked: false }, isReachedByUdp: false }));
  const paths = new KeptPaths();
  paths.setPeers(keyOf(self), peers as unknown as ControlPeer[]);
  return Array.from({ length: seconds }, (_, second) => {
    const chosen: ReadonlySet<unknown> = paths.choose(1_000 * second);
    for (const peer of peers) peer.isReachedByUdp = chosen.has(peer) && works(peer.host, second);
    return peers.filter((peer) => chosen.has(peer)).map(({ host }) => host);
  });
}

it("each host keeps up to three paths, and they connect all hosts whose NATs permit it", async () => {
  const closedHosts = fc.uniqueArray(fc.nat(40), { maxLength: 7 });
  await fc.assert(
    fc.property(fc.integer({ min: 2, max: 40 }), closedHosts, (count, closed) => {
      const open = Array.from({ length: count }, (_, host) => host).filter((host) => !closed.includes(host));
      const keptBy = (host: number) => choices(host, count, 200, (peer) => open.includes(peer)).at(-1) ?? [];
      const kept = new Map(open.map((host) => [host, keptBy(host).filter((peer) => open.includes(peer))]));
      for (const peers of kept.values()) expect(peers.length).toBe(Math.min(3, open.length - 1));
      const reached = new Set(open.slice(0, 1));
      for (const host of reached) for (const peer of kept.get(host) ?? []) reached.add(peer);
      expect(reached).toEqual(new Set(open));
    }),
  );
});

it("a host whose NAT permits no path makes few attempts, however large the mesh is", () => {
  const secondsOfAttempts = choices(0, 50, 86_400, () => false).flat().length;
  expect(secondsOfAttempts / 15).toBeLessThan(250);
});

it("a path that failed for a while returns, and its substitute stays until then", () => {
  const chosen = choices(0, 10, 120, (peer, second) => peer !== 1 || second > 30);
  expect([chosen[0], chosen[30], chosen[75], chosen[119]]).toEqual([
    [1, 5, 9],
    [2, 5, 9],
    [1, 2, 5, 9],
    [1, 5, 9],
  ]);
});
