/**
 * Collects the outputs of one step, and limits events that a neighbour can cause: at most one of each name in `eventSpacingMs`,
 * with the number of those that were left out. The counters in the status count all. The events:
 *
 *   gossip-malformed          a neighbour's frame did not decode, or exceeded a limit
 *   gossip-oversized          our own payload or digest is too large, and dropped
 *   gossip-unroutable         no route to a unicast's destination
 *   gossip-hop-limit          a message crossed too many links (a routing loop)
 *   gossip-unicast-forged     a unicast to this router was not signed by the peer that it names as its source
 *   gossip-neighbour-slow     changes for a neighbour are dropped until its connection has drained
 *   gossip-neighbour-drained  the connection has drained, and an exchange follows
 *   gossip-unicast-dropped    a unicast was dropped because too much waits in the connection
 *   gossip-throttled          a neighbour sends digests faster than they are answered
 */
import { type EventOutput, event } from "../base/machine.ts";
import type { Millis } from "../base/time.ts";
import { type GossipOutput, noGossipCounts } from "./gossip-types.ts";

export const eventSpacingMs: Millis = 1_000;

export type GossipEventName =
  | "gossip-malformed"
  | "gossip-oversized"
  | "gossip-unroutable"
  | "gossip-hop-limit"
  | "gossip-unicast-forged"
  | "gossip-neighbour-slow"
  | "gossip-neighbour-drained"
  | "gossip-unicast-dropped"
  | "gossip-throttled";

export class Outbox {
  readonly counts = { ...noGossipCounts };
  #outputs: GossipOutput[] = [];
  readonly #lastEvents = new Map<GossipEventName, { at: Millis; leftOut: number }>();

  push(output: Exclude<GossipOutput, EventOutput>): void {
    this.#outputs.push(output);
  }

  /** Outputs an event, unless there was one of this name a moment ago. */
  event(now: Millis, level: EventOutput["level"], name: GossipEventName, facts: EventOutput["facts"]): void {
    const last = this.#lastEvents.get(name);
    if (last && now - last.at < eventSpacingMs) {
      last.leftOut++;
      return;
    }
    const leftOut = last?.leftOut ?? 0;
    this.#lastEvents.set(name, { at: now, leftOut: 0 });
    this.#outputs.push(event(level, name, leftOut === 0 ? facts : { ...facts, leftOut }));
  }

  take(): readonly GossipOutput[] {
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs;
  }
}
