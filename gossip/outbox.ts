/**
 * Collects the outputs of one step of gossip, and counts failures. These are the events, which the log rate-limits:
 *
 *   gossip-malformed          a neighbour's frame did not decode, or exceeded a limit
 *   gossip-oversized          our own payload or digest is too large, and dropped
 *   gossip-unroutable         no connected path leads to a unicast's destination, as while its router restarts
 *   gossip-hop-limit          a message crossed too many links (a routing loop)
 *   gossip-unicast-forged     a unicast was not signed by the peer that it names as its source
 *   gossip-neighbour-slow     changes for a neighbour are dropped until its connection has drained
 *   gossip-neighbour-drained  the connection has drained, and an exchange follows
 *   gossip-unicast-dropped    a unicast was dropped because too much waits in the connection
 *   gossip-throttled          a neighbour sends digests faster than they are answered
 */

import { event } from "../base/machine.ts";
import { type GossipOutput, noGossipCounts, payloadBytesMax } from "./gossip-types.ts";

export class GossipOutbox {
  readonly counts = { ...noGossipCounts };
  #outputs: GossipOutput[] = [];

  push(output: GossipOutput): void {
    this.#outputs.push(output);
  }

  /** Counts a failure, and outputs its event. */
  report(count: keyof GossipOutbox["counts"], ...[level, name, facts]: Parameters<typeof event>): void {
    this.counts[count]++;
    this.push(event(level, name, facts));
  }

  /** Whether `payload` is too large to be sent. If so, also reports the event `gossip-oversized`. */
  refusesOversized(channel: string, payload: Uint8Array): boolean {
    if (payload.length <= payloadBytesMax) return false;
    this.report("oversized", "error", "gossip-oversized", { channel, bytes: payload.length, limit: payloadBytesMax });
    return true;
  }

  take(): readonly GossipOutput[] {
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs;
  }
}
