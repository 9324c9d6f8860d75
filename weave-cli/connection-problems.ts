/** The control connections that `weave status` and `weave doctor` report as problems, and their remedies. Pure. */
import { hostArgument } from "../api/host-label.ts";
import type { ConnectionView, StatusView } from "../api/status.ts";
import { parseTarget } from "../base/dial-target.ts";
import { isDatagramLink, isTunnelLink } from "../base/link-address.ts";
import { duration } from "./render.ts";

/** One for each host that the router cannot connect to, or refused. */
export function failingConnections(status: StatusView): readonly ConnectionView[] {
  // All hosts may have one list of targets, with this host in it.
  const failing = status.connections
    .filter(({ reasonCode }) => reasonCode !== "self")
    .filter((one) => one.state === "failed" || (one.state === "retrying" && !isBeyondTunnel(one, status)));
  // Prefer a failure that needs the user to a timeout at another address of the same host.
  const byHost = Map.groupBy(failing, ({ id, remote }) => id ?? remote);
  return [...byHost.values()].flatMap((rows) => rows.find(({ state }) => state === "failed") ?? rows.slice(0, 1));
}

/** This host or the named one dials through a proxy or a front. Then missing UDP and missing direct connections are normal. */
export function needsTunnel(name: string | null, { peers }: Pick<StatusView, "peers">): boolean {
  const ends = peers.filter((peer) => peer.self || peer.id === name);
  return ends.some(({ connections }) => connections.some(({ outbound, remote }) => outbound && isTunnelLink(remote)));
}

/** The reason names a proxy or a front. */
export function failedInTunnel({ reasonCode }: ConnectionView): boolean {
  return reasonCode === "tunnel-failed" || reasonCode === "tunnel-refused";
}

/** The reason is the whole explanation. At a plain address the direct connection failed too, perhaps at a firewall. */
export function failedAtTlsAddress(connection: ConnectionView): boolean {
  return failedInTunnel(connection) && parseTarget(connection.remote, 1)?.tls === true;
}

/** The host is reachable through others, and no direct connection is expected. */
export function isBeyondTunnel(connection: ConnectionView, status: StatusView): boolean {
  return !failedAtTlsAddress(connection) && isReachable(connection, status) && needsTunnel(connection.id, status);
}

/** Neither host can dial the other, because both are behind NATs. Hosts behind the same NAT as the other one may dial it. */
export function areBehindNats({ id, state }: ConnectionView, { connections, peers }: StatusView): boolean {
  const other = peers.find((peer) => peer.id === id);
  const isHidden = connections.some(
    ({ outbound, remote, translated }) => (outbound || isDatagramLink(remote)) && translated === true,
  );
  const neighbours = new Set(connections.filter((one) => one.state === "established").map((one) => one.id));
  const dialsOnly =
    other?.connections.every((link) => link.outbound || isDatagramLink(link.remote) || !neighbours.has(link.id)) ===
    true;
  return state === "retrying" && isHidden && dialsOnly && other.reachable;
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
  return host ? `weave host rm ${host} (on an admin)` : `weave connect --remove ${connection.remote}`;
}

/** Beside this attempt by TCP, the host has a control connection by datagrams. */
export function hasDatagramLink({ id }: ConnectionView, { connections }: StatusView): boolean {
  return connections.some((one) => one.id === id && one.state === "established" && isDatagramLink(one.remote));
}

/** The host is reachable through others, so it is running. */
export function isReachable({ id }: ConnectionView, { peers }: StatusView): boolean {
  return peers.some((peer) => peer.id === id && peer.reachable);
}
