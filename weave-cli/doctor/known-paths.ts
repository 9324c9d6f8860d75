/**
 * The addresses of other hosts that `weave doctor` tries: from the router's status or, without a router, from
 * weave.conf. Pure.
 */

import { defaultPort } from "../../api/defaults.ts";
import type { TraceView } from "../../api/diagnosis.ts";
import { hostLabel } from "../../api/host-label.ts";
import type { ConnectionView, PeerView, StatusView } from "../../api/status.ts";
import { parseHostPort } from "../../base/address.ts";
import { isDatagramLink, isTunnelLinkAddress, linkAddress } from "../../base/link-address.ts";
import { needsTunnel } from "../status/connection-problems.ts";
import type { UnderlayPath } from "./probe-paths.ts";

/** The fewest probes from which a loss rate is computed. With fewer probes the rate means nothing. */
const probesLeast = 50;

/** Returns the underlay path to each other host that the router knows. Connected hosts come first. */
export function knownPaths(status: StatusView, probes: readonly TraceView[]): readonly UnderlayPath[] {
  const own = status.peers.find(({ self }) => self)?.connections ?? [];
  const isSeen = (peer: PeerView) => own.some(({ id, remote }) => id === peer.id && !isTunnelLinkAddress(remote));
  // Skip hosts behind a proxy or TLS front end. Their address is a guess, and may belong to another machine at this
  // site.
  const others = status.peers.filter(
    (peer) => !peer.self && peer.underlay !== null && (isSeen(peer) || !needsTunnel(peer.id, status)),
  );
  const underlayPaths = others.map((peer) => underlayPathTo(peer, status, probes));
  return [
    ...underlayPaths.filter((underlayPath) => underlayPath.isConnected),
    ...underlayPaths.filter((underlayPath) => !underlayPath.isConnected),
  ];
}

function underlayPathTo(
  peer: PeerView,
  { connections, datapath, router }: StatusView,
  probes: readonly TraceView[],
): UnderlayPath {
  const underlay = parseHostPort(peer.underlay ?? "", defaultPort);
  const own = connections.filter(({ id }) => id === peer.id);
  const connection = own.find(({ state }) => state === "established");
  const direct = probes.find(({ to }) => to.id === peer.id)?.candidates.find(({ path }) => path === "sleeve");
  const counted = datapath.peers.find(({ id }) => id === peer.id);
  const address = underlay?.host ?? "";
  return {
    name: `${hostLabel(peer)} (${address})`,
    address,
    isConnected: connection !== undefined,
    port: portOf(connection, underlay?.port),
    roundTripMs: router.roundTripMs,
    cannotDialUs: connection?.outbound === true && connection.oneWay && connection.translated !== true,
    // A missing connection counts only if the router tried to connect. In a sparse mesh many hosts need no connection.
    isCutOff: Boolean(direct?.blocked) || (connection === undefined && own.some(({ state }) => state !== "not-needed")),
    mtu: counted?.mtuState === "complete" ? (counted.mtu ?? undefined) : undefined,
    lost: counted !== undefined && counted.probes >= probesLeast ? counted.probesLost / counted.probes : 0,
  };
}

/** The TCP port to dial. Undefined if the host is behind a NAT, or is connected by datagrams. */
function portOf(connection: ConnectionView | undefined, port: number | undefined): number | undefined {
  if (connection === undefined || isDatagramLink(connection.remote)) return undefined;
  return !connection.outbound && connection.translated === true ? undefined : port;
}

/** This host's addresses, as other hosts see them. */
export function seenAt({ peers, router }: StatusView): readonly string[] {
  const links = peers.flatMap(({ connections }) => connections.filter(({ id }) => id === router.id));
  const seen = links.filter(({ remote }) => !isTunnelLinkAddress(remote)).map(({ remote }) => linkAddress(remote));
  return [...new Set(seen.flatMap((address) => parseHostPort(address, defaultPort)?.host ?? []))];
}

/** Returns the paths to the targets in weave.conf, for a host without a router. `port` is the default port. */
export function pathsToTargets(targets: readonly string[], port: number): readonly UnderlayPath[] {
  return targets.flatMap((target) => {
    const place = parseHostPort(target, port);
    if (place === undefined) return [];
    const unknown = { isConnected: false, cannotDialUs: false, isCutOff: false, mtu: undefined, lost: 0 };
    return [{ name: target, address: place.host, port: place.port, roundTripMs: 0, ...unknown }];
  });
}
