/** Puts the packet thread's comparison of paths (native/paths/path_choice.h) into sentences without a full stop. Pure. */
import type { PathCounters, PeerCounters } from "./process-messages.ts";

/** The minimum number of probes for a loss rate. With fewer, the rate would say more about chance than the path. */
const requestsMin = 3;

/** Returns the share of the last minute's probes that did not reach the peer, 0 to 1, or undefined if too few. */
export function probeLossOf({ requests, lost }: PathCounters): number | undefined {
  return requests < requestsMin ? undefined : Math.min(1, lost / requests);
}

/** Explains to users why a path is not the path in use. */
export function verdictText(path: PathCounters, { paths }: PeerCounters): string {
  const inUse = paths.find(({ verdict }) => verdict === "in-use");
  const preference = inUse && preferenceText(inUse, path);
  switch (path.verdict) {
    case "down":
      return "the peer has stopped responding on this path";
    case "lossy":
      return `it has lost ${lossText(path)} in the last minute, more than the path in use`;
    case "loaded":
      return "the relay is too busy";
    case "challenging":
      return "it seems better than the path in use, and is being measured";
    case "held-down":
      return "it seems better, but traffic was recently switched away from it";
    case "own-traffic":
      return "it only seems better because this host's own traffic is saturating the path in use; switching did not help";
    case "slower":
      return preference ?? "it is slower than the path in use";
    // The packet thread does not measure a path that could not beat the path in use even in the best case.
    case "unmeasured":
    case "similar":
    case "in-use":
      return preference ?? "it is not clearly better than the path in use";
  }
}

/** Explains why the kind of the path in use beats that of `other`. Undefined if only measurements decide. */
function preferenceText(inUse: PathCounters, other: PathCounters): string | undefined {
  if (inUse.kind === "private" && other.kind !== "private") return "a private network is preferred";
  if (inUse.kind === "direct" && other.kind === "vpn") return "a path outside the VPN is preferred";
  return undefined;
}

/** Explains why the direct path in use was preferred. Undefined if the only reason is that the peer answers on it. */
export function directReason(counters: PeerCounters | undefined): string | undefined {
  const others =
    counters?.paths.filter(({ verdict, endpoint }) => verdict !== "in-use" && endpoint !== undefined) ?? [];
  if (counters?.isPrivate && counters.endpoint) return "the peer is directly reachable on a private network";
  if (others.some(({ verdict }) => verdict === "lossy"))
    return "the peer is directly reachable, with less packet loss than at another address";
  return undefined;
}

/** Why frames take a relay although the direct path answers. */
export function detourReason({ paths }: PeerCounters): string {
  const direct = paths.filter(({ kind, state }) => kind !== "relay" && state === "alive");
  if (direct.some(({ verdict }) => verdict === "slower")) return "the direct path is clearly slower than the relay";
  const lossy = direct.find(({ lost }) => lost > 0);
  if (lossy) return `the direct path is losing ${lossText(lossy)}, clearly more than the relay`;
  return "the direct path was clearly worse than the relay, and is being measured again";
}

function lossText(path: PathCounters): string {
  const loss = probeLossOf(path);
  return loss === undefined ? "packets" : `about ${Math.max(1, Math.round(100 * loss))} % of the packets`;
}
