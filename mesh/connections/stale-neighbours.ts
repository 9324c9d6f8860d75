/**
 * Decides whether a neighbour whose connection ended is stale or gone. A stale neighbour keeps its place in the routes,
 * so that containers' frames keep their paths while its router restarts. The neighbour is stale if the connection ended
 * without a reason from the peer while the peer's datapath still answers. It is gone if it gave a reason, or if its
 * datapath is silent. Soon after a connection came up, our datapath may not have reported yet whether the peer's
 * datapath answers; the neighbour is then stale until that report.
 */
import type { Millis } from "../../base/time.ts";
import type { ConnectionEnd } from "./connection.ts";

/**
 * Within this time our datapath reports whether a new neighbour's datapath answers. It first has to set up a session,
 * and then reads its counters only once a second.
 */
const reportedWithinMs = 5_000;

/**
 * Classifies a neighbour whose connection has ended. `isAnswering` is true if the peer's datapath answers ours.
 * If the result is `unconfirmed`, the neighbour is stale only until our datapath reports on it or a time limit passes.
 */
export function stalenessAfter(
  end: ConnectionEnd,
  upForMs: Millis,
  isAnswering: boolean,
): { readonly stale: boolean; readonly unconfirmed: boolean } {
  // One end kept another connection to the same peer, which is not active yet because an `accept` is still on its way.
  if (end.code === "duplicate-connection") return { stale: true, unconfirmed: true };
  const silent = end.code === "lost" || end.code === "timeout" || end.code === "slow";
  const unconfirmed = !isAnswering && upForMs < reportedWithinMs;
  return { stale: silent && !end.byRemote && (unconfirmed || isAnswering), unconfirmed };
}
