/** The control connections that `weave status` and `weave doctor` report as problems, and their remedies. Pure. */
import { hostArgument } from "../../api/host-label.ts";
import type { ConnectionView, StatusView } from "../../api/status.ts";
import { parseTarget } from "../../base/dial-target.ts";
import { isDatagramLink, isTunnelLinkAddress } from "../../base/link-address.ts";
import { duration } from "../render.ts";

/** Returns one connection for each host that the router cannot connect to, or that it has refused. */
export function failingConnections(status: StatusView): readonly ConnectionView[] {
  // A connection to this host itself is no problem: all hosts may share one list of targets, which includes each host.
  const failing = status.connections
    .filter(({ reasonCode }) => reasonCode !== "self")
    .filter((row) => row.state === "failed" || (row.state === "retrying" && !isBeyondTunnel(row, status)));
  // A host may have several failing addresses. Show a failure that needs the user's action before one that is retried.
  const byHost = Map.groupBy(failing, ({ id, remote }) => id ?? remote);
  return [...byHost.values()].flatMap((rows) => rows.find(({ state }) => state === "failed") ?? rows.slice(0, 1));
}

/**
 * Whether this host, or the host with the id `name`, dials through an HTTP proxy or a TLS front end such as nginx.
 * It is then normal that UDP does not pass and that direct connections are missing.
 */
export function needsTunnel(name: string | null, { peers }: Pick<StatusView, "peers">): boolean {
  const ends = peers.filter((peer) => peer.self || peer.id === name);
  return ends.some(({ connections }) =>
    connections.some(({ outbound, remote }) => outbound && isTunnelLinkAddress(remote)),
  );
}

/** Whether the connection failed at an HTTP proxy or a TLS front end. */
export function failedInTunnel({ reasonCode }: ConnectionView): boolean {
  return reasonCode === "tunnel-failed" || reasonCode === "tunnel-refused";
}

/**
 * Whether the connection failed at the proxy or front end on the way to a `tls://` address. Its reason is then the
 * whole explanation. With a plain address the direct connection has failed too, perhaps at a firewall.
 */
export function failedAtTlsAddress(connection: ConnectionView): boolean {
  return failedInTunnel(connection) && parseTarget(connection.remote, 1)?.tls === true;
}

/**
 * Whether the connection's host is reachable through other hosts, and has no direct connection because one of the two
 * ends dials through an HTTP proxy or a TLS front end.
 */
export function isBeyondTunnel(connection: ConnectionView, status: StatusView): boolean {
  return !failedAtTlsAddress(connection) && isReachable(connection, status) && needsTunnel(connection.id, status);
}

/**
 * Whether this host and the remote host cannot dial each other, because both are behind NATs.
 * Hosts behind the same NAT as the remote host may still dial it.
 */
export function areBehindNats({ id, state }: ConnectionView, { connections, peers }: StatusView): boolean {
  const remoteHost = peers.find((peer) => peer.id === id);
  const isHidden = connections.some(
    ({ outbound, remote, translated }) => (outbound || isDatagramLink(remote)) && translated === true,
  );
  const neighbours = new Set(connections.filter((row) => row.state === "established").map((row) => row.id));
  const dialsOnly =
    remoteHost?.connections.every(
      (link) => link.outbound || isDatagramLink(link.remote) || !neighbours.has(link.id),
    ) === true;
  return state === "retrying" && isHidden && dialsOnly && remoteHost.reachable;
}

/** @example "no control connection to h2 (10.0.0.2): no answer to the dial (unreachable); last attempt 3s ago" */
export function failureText({ remote, name, outbound, reason, reasonAgeMs }: ConnectionView): string {
  const host = name && remote && name !== remote ? `${name} (${remote})` : name || remote;
  const what = outbound ? `no control connection to ${host}` : `${host} could not connect to this host`;
  return `${what}${reason === "" ? "" : `: ${reason}`}${reasonAgeMs === null ? "" : `; last attempt ${agoText(reasonAgeMs)}`}`;
}

export function agoText(ageMs: number): string {
  return ageMs < 1_000 ? "just now" : `${duration(ageMs)} ago`;
}

/** The command that stops the attempts to connect to a host that is permanently gone. */
export function removalOf(connection: ConnectionView, status: StatusView): string {
  const host = hostArgument(connection, [...status.peers, ...status.ipam.owners, ...status.connections]);
  return host ? `weave host rm ${host} (on an admin host)` : `weave forget ${connection.remote}`;
}

/** Whether the host of this TCP connection attempt already has an established control connection over UDP. */
export function hasDatagramLink({ id }: ConnectionView, { connections }: StatusView): boolean {
  return connections.some((row) => row.id === id && row.state === "established" && isDatagramLink(row.remote));
}

/** Whether the connection's host is reachable in the mesh, perhaps through other hosts. If so, its router runs. */
export function isReachable({ id }: ConnectionView, { peers }: StatusView): boolean {
  return peers.some((peer) => peer.id === id && peer.reachable);
}
