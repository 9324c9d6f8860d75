/**
 * Whether a neighbour whose connection ended is stale or gone. It is stale if the connection ended in silence while the peer's
 * datapath still answers: then frames keep their paths while the peer's router restarts. After a reason from the peer, or with
 * a silent datapath, it is gone. Soon after the connection came up our datapath may not have reported on the peer's yet; then
 * the neighbour is stale until it does.
 */
import type { Millis } from "../../base/time.ts";
import type { ConnectionEnd } from "./connection.ts";

/** The datapath reports on a new neighbour within this time: a session takes a moment, and then it counts each second. */
const reportedWithinMs = 5_000;

/**
 * `isAnswering`: the peer's datapath answers ours. `unconfirmed`: the neighbour is stale only until the datapath reports, or a
 * time limit.
 */
export function stalenessAfter(
  end: ConnectionEnd,
  upForMs: Millis,
  isAnswering: boolean,
): { readonly stale: boolean; readonly unconfirmed: boolean } {
  // Both hosts dialled, and the peer chose the other connection. Its acceptance there is still on the way.
  if (end.code === "duplicate-connection" && end.byRemote) return { stale: true, unconfirmed: true };
  const silent = end.code === "lost" || end.code === "timeout" || end.code === "slow";
  const unconfirmed = !isAnswering && upForMs < reportedWithinMs;
  return { stale: silent && !end.byRemote && (unconfirmed || isAnswering), unconfirmed };
}
