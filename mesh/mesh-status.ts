/**
 * The rows of `weave status connections`: each control connection, each destination that is not connected with the
 * reason of its last failure, and each stale neighbour. A dial to a host that is cut off takes seconds, and the reason
 * stays visible meanwhile.
 */
import { formatEndpoint } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { linkAddress } from "../base/link-address.ts";
import type { Millis } from "../base/time.ts";
import type { Connection } from "./connections/connection.ts";
import type { ConnectionMaker } from "./connections/connection-maker.ts";
import { type DialDestination, isPeerFull, needsUserAction } from "./connections/destination.ts";
import type { Neighbours } from "./connections/neighbours.ts";
import type { ConnectionStatus, TopologyView } from "./mesh-types.ts";

/** `isOptional` tells whether this host can take another neighbour in place of a peer that does not answer. */
export function connectionStatuses(
  now: Millis,
  neighbours: Neighbours,
  maker: ConnectionMaker,
  view: TopologyView,
  isOptional: (peer: PeerKey) => boolean,
): readonly ConnectionStatus[] {
  const connections = [...neighbours.connections].filter(
    (connection) => !connection.outbound || openState(connection) !== "connecting",
  );
  const open = connections.map((connection) =>
    openStatus(connection, maker, connection.isTunnelled || isTranslated(connection, neighbours.ownAddresses, view)),
  );
  const shown = new Set(open.map(({ peer }) => peer));
  const answered = new Set(connections.map(({ id }) => maker.destinationOf(id)));
  // A token lists all addresses of a host, and one that works is enough. So targets at any address of a connected host
  // are not shown, and neither are their earlier failures.
  const reached = new Set(
    connections
      .filter(({ state, isTcp }) => state === "active" && isTcp)
      .flatMap(({ endpoints }) => endpoints.flatMap((endpoint) => [endpoint.host, formatEndpoint(endpoint)])),
  );
  const isSpare = ({ target = "" }: DialDestination) => reached.has(target);
  const tried = [...maker.destinations, ...maker.failingFronts].filter(
    (destination) =>
      destination.state !== "connected" &&
      !answered.has(destination) &&
      !isSpare(destination) &&
      !maker.tokenTargets.isRedundant(destination),
  );
  // TCP cannot connect two hosts behind NATs, so their failed TCP dials are hidden while the hosts have a connection
  // over datagrams.
  const behindNats = new Set(open.filter((row) => row.byDatagrams && row.translated).map(({ peer }) => peer));
  const atTargets = new Set(tried.filter(({ target }) => target !== undefined).map(({ peer }) => peer));
  const waiting = tried
    .filter(
      (destination) =>
        destination.target !== undefined ||
        (destination.peer !== undefined &&
          !atTargets.has(destination.peer) &&
          !behindNats.has(destination.peer) &&
          !isOptional(destination.peer) &&
          !isShownOtherwise(destination, view)),
    )
    .map((destination) => waitingStatus(now, destination, view, maker));
  const stale = [...view.peers.values()]
    .filter((peer) => peer.stale && !shown.has(peer.key))
    .map(({ key, id, name, underlay }) => ({
      ...quiet,
      outbound: false,
      address: underlay ? formatEndpoint(underlay) : "",
      state: "stale" as const,
      peer: key,
      id,
      name,
    }));
  return [...open, ...stale, ...waiting];
}

/**
 * Whether a destination needs no row: its peer is stale and so has a row already, or the peer is at its connection
 * limit but reachable through others.
 */
function isShownOtherwise({ peer, lastEnd }: DialDestination, view: TopologyView): boolean {
  const known = peer === undefined ? undefined : view.peers.get(peer);
  return known !== undefined && (known.stale || (known.reachable && isPeerFull(lastEnd)));
}

const quiet = {
  connection: undefined,
  target: undefined,
  reason: undefined,
  retryInMs: undefined,
  rttMs: undefined,
  bytesOut: 0,
} as const;

function openStatus(connection: Connection, maker: ConnectionMaker, translated: boolean): ConnectionStatus {
  const { id, outbound, remoteEndpoint, remote, hello, rttMs, clockAheadMs, bytesOut } = connection;
  return {
    connection: id,
    outbound,
    address: connection.address,
    ...(connection.isTunnelled && { through: remoteEndpoint.host, isForwarded: connection.forwardedFor !== undefined }),
    ...(!connection.isTcp && { byDatagrams: true }),
    target: maker.destinationOf(id)?.target,
    state: openState(connection),
    oneWay: outbound ? connection.theyCannotDial : connection.weCannotDial,
    peer: remote?.key,
    id: remote?.id,
    name: hello?.name,
    reason: undefined,
    retryInMs: undefined,
    rttMs,
    clockAheadMs,
    bytesOut,
    translated,
  };
}

/**
 * Whether the dialling end is behind a NAT, that is, whether the other end sees it at an address that is not its own.
 * The peer's record lists where it sees us. Over datagrams either end may open the connection, so the result is true
 * only if both ends are behind a NAT. Returns false while the addresses are unknown.
 */
function isTranslated(
  { outbound, isTcp, remote, remoteEndpoint, theirAddresses }: Connection,
  ownAddresses: readonly string[],
  view: TopologyView,
): boolean {
  const isPeerHidden = theirAddresses.length > 0 && !theirAddresses.includes(remoteEndpoint.host);
  if (isTcp && !outbound) return isPeerHidden;
  if (ownAddresses.length === 0 || !(isTcp || isPeerHidden)) return false;
  const links = (remote && view.peers.get(remote.key)?.connections) ?? [];
  const back = links.find((link) => link.peer === view.self && !(isTcp && link.outbound));
  return back !== undefined && !ownAddresses.includes(isTcp ? back.remote : linkAddress(back.remote));
}

function openState({ state }: Connection): ConnectionStatus["state"] {
  if (state === "active") return "established";
  return state === "authenticated" ? "pending" : "connecting";
}

function waitingStatus(
  now: Millis,
  destination: DialDestination,
  view: TopologyView,
  maker: ConnectionMaker,
): ConnectionStatus {
  const isRetried = destination.state === "waiting" && !maker.wasTurnedAway(destination);
  const known = destination.peer === undefined ? undefined : view.peers.get(destination.peer);
  const endpoint = destination.candidates[0] ?? destination.metAt[0] ?? known?.underlay;
  return {
    ...quiet,
    outbound: true,
    address: destination.target ?? (endpoint ? formatEndpoint(endpoint) : ""),
    target: destination.target,
    state: waitingState(destination, known?.reachable ?? false),
    peer: destination.peer,
    id: known?.id,
    name: known?.name,
    reason: destination.lastEnd,
    failedAt: destination.lastEndAt,
    retryInMs: isRetried ? Math.max(0, destination.dueAt - now) : undefined,
  };
}

function waitingState({ lastEnd }: DialDestination, isReached: boolean): ConnectionStatus["state"] {
  if (lastEnd === undefined) return "connecting";
  if (needsUserAction(lastEnd)) return "failed";
  return isReached && isPeerFull(lastEnd) ? "not-needed" : "retrying";
}
