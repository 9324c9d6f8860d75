/**
 * Random cycles through all peers, as one peer sees them. In each cycle a hash of a peer's key and the cycle's number
 * gives its position, and its neighbours are the peers before and behind it. The union of a few such cycles is a random
 * regular graph, which is an expander with high probability (Law and Siu, "Distributed construction of random expander
 * networks", 2003): connected by construction, of low diameter, and hard to cut by losing many peers at once.
 *
 * All routers that know the same peers see the same cycles, so "we are neighbours" is symmetric. A peer that comes or
 * goes changes two positions of each cycle. Cost: O(cycles x peers).
 */

import type { PeerKey } from "../../base/host-id.ts";
import { partitionPoint } from "../../base/lists.ts";

/** How many of the nearest peers are kept for each direction of a cycle. */
const windowMax = 12;

/** For each direction of each cycle, the nearest peers, nearest first. */
export type Windows = readonly (readonly PeerKey[])[];

interface Candidate {
  readonly peer: PeerKey;
  /** The peer's distance from our position on the cycle, measured in the window's direction. */
  readonly distance: number;
}

export function windowsOf(self: PeerKey, peers: Iterable<PeerKey>, cycles: number): Windows {
  const all = Array.from(peers, (peer) => ({ peer, numbers: numbersOf(peer) }));
  const windows: Candidate[][] = [];
  for (let cycle = 0; cycle < cycles; cycle++) {
    const ownPosition = positionOf(numbersOf(self), cycle);
    const ahead: Candidate[] = [];
    const behind: Candidate[] = [];
    for (const { peer, numbers } of all) {
      const offset = positionOf(numbers, cycle) - ownPosition;
      keepIfNear(ahead, peer, offset >>> 0);
      keepIfNear(behind, peer, -offset >>> 0);
    }
    windows.push(ahead, behind);
  }
  return windows.map((window) => window.map(({ peer }) => peer));
}

function keepIfNear(window: Candidate[], peer: PeerKey, distance: number): void {
  // In a large mesh nearly all peers are farther than the last one of a full window.
  if (window.length === windowMax && distance > (window[windowMax - 1] as Candidate).distance) return;
  const isNearer = (kept: Candidate) => kept.distance < distance || (kept.distance === distance && kept.peer < peer);
  window.splice(partitionPoint(window, isNearer), 0, { peer, distance });
  if (window.length > windowMax) window.pop();
}

const affinityCycle = 0xffff;

/**
 * Returns a rank for choosing among connections that neither end needs. It is a hash of both keys, so both ends compute
 * the same rank.
 */
export function affinity(a: PeerKey, b: PeerKey): number {
  return mixed(positionOf(numbersOf(a), affinityCycle) ^ positionOf(numbersOf(b), affinityCycle));
}

/** The parts of a key that decide its positions, 32 bits each. */
interface KeyNumbers {
  readonly first: number;
  readonly second: number;
}

function numbersOf(peer: PeerKey): KeyNumbers {
  return { first: Number.parseInt(peer.slice(0, 8), 16), second: Number.parseInt(peer.slice(8, 16), 16) };
}

/**
 * Returns a key's 32-bit position in a cycle. An attacker who searches for a key with a chosen position in one cycle
 * gets random positions in the other cycles.
 */
function positionOf({ first, second }: KeyNumbers, cycle: number): number {
  return mixed(first ^ mixed(second + Math.imul(cycle, 0x9e37_79b9)));
}

/** The finalizer of MurmurHash3: every bit of the input changes half of the output's. */
function mixed(value: number): number {
  let word = value | 0;
  word = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2_ae35);
  return (word ^ (word >>> 16)) >>> 0;
}
