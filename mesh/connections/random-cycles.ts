/**
 * Random cycles through all peers, as one peer sees them. In each cycle a hash of a peer's key and the cycle's number gives its
 * position, and its neighbours are the peers before and behind it. The union of a few such cycles is a random regular graph,
 * which is an expander with high probability (Law and Siu, "Distributed construction of random expander networks", 2003):
 * connected by construction, of low diameter, and hard to cut by losing many peers at once.
 *
 * All routers that know the same peers see the same cycles, so "we are neighbours" is symmetric. A peer that comes or goes
 * changes two positions of each cycle. Cost: O(cycles x peers).
 */

import type { PeerKey } from "../../base/host-id.ts";
import { partitionPoint } from "../../base/lists.ts";

/** The nearest peers that are kept in each direction. */
const windowMax = 12;

/** The nearest of `peers` in each direction of each cycle, nearest first. */
export function windowsOf(self: PeerKey, peers: Iterable<PeerKey>, cycles: number): readonly (readonly PeerKey[])[] {
  const all = Array.from(peers, (peer) => ({ peer, numbers: numbersOf(peer) }));
  return Array.from({ length: 2 * cycles }, (_, slot) => {
    const [cycle, direction] = [slot >>> 1, slot % 2 === 0 ? 1 : -1];
    const ownPosition = positionOf(numbersOf(self), cycle);
    const window: { readonly peer: PeerKey; readonly distance: number }[] = [];
    for (const { peer, numbers } of all) {
      const distance = (direction * (positionOf(numbers, cycle) - ownPosition)) >>> 0;
      // In a large mesh nearly all peers are farther than the last one of a full window.
      if (distance > (window[windowMax - 1]?.distance ?? distance)) continue;
      const at = partitionPoint(
        window,
        (one) => one.distance < distance || (one.distance === distance && one.peer < peer),
      );
      if (at >= windowMax) continue;
      window.splice(at, 0, { peer, distance });
      window.splice(windowMax);
    }
    return window.map(({ peer }) => peer);
  });
}

const affinityCycle = 0xffff;

/** Ranks connections that neither end needs: a hash of both keys, the same at both ends. */
export function affinity(a: PeerKey, b: PeerKey): number {
  return mixed(positionOf(numbersOf(a), affinityCycle) ^ positionOf(numbersOf(b), affinityCycle));
}

/** The parts of a key that decide its positions, 32 bits each. */
type KeyNumbers = readonly [number, number];

function numbersOf(peer: PeerKey): KeyNumbers {
  return [Number.parseInt(peer.slice(0, 8), 16), Number.parseInt(peer.slice(8, 16), 16)];
}

/** 32 bits. An attacker who searches for a key with a certain position in one cycle has random positions in the others. */
function positionOf([first, second]: KeyNumbers, cycle: number): number {
  return mixed(first ^ mixed(second + Math.imul(cycle, 0x9e37_79b9)));
}

/** The finalizer of MurmurHash3: every bit of the input changes half of the output's. */
function mixed(value: number): number {
  let word = value | 0;
  word = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2_ae35);
  return (word ^ (word >>> 16)) >>> 0;
}
