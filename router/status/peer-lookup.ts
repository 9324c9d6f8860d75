/** The hosts that the router knows, for a user who names one. Pure; O(hosts). */

import { apiError } from "../../api/error.ts";
import { findHost, keyDigitsMin } from "../../api/host-lookup.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { RouterStatus } from "./router-status.ts";

/**
 * Returns the key of the host that a user names, in any form that `findHost` accepts. An ejected host's name can be
 * reused, so a name means an ejected host only if no member has it, or if `isEjected` asks for an ejected host.
 * @throws PEER_UNKNOWN, PEER_AMBIGUOUS
 */
export function resolvePeerKey(status: RouterStatus, peer: string, isEjected = false): PeerKey {
  const states = new Map(status.members.hosts.map((host) => [host.peer, host.state]));
  const known = Array.from(knownHosts(status), ([key, named]) => ({
    key,
    ...named,
    reachable: isConnected(status, key),
  }));
  const found = findHost(peer, known, ({ key }) => (states.get(key) === "removed") === isEjected);
  if (found) return found.key;
  throw apiError("PEER_UNKNOWN", `unknown host "${peer}"; run weave host ls to list the hosts`, { peer });
}

/** All hosts that are or were members, own addresses or take part in the mesh, this host included. */
export function knownHosts({ members, mesh, ipam }: RouterStatus): ReadonlyMap<PeerKey, HostWithName> {
  const known = new Map<PeerKey, HostWithName>();
  for (const key of ipam.disputed.flatMap(({ claimants }) => claimants))
    known.set(key, { id: key.slice(0, keyDigitsMin), name: "" });
  for (const { key, id } of ipam.owners) known.set(key, { id, name: "" });
  for (const [key, { id, name }] of mesh.peers) known.set(key, { id, name });
  for (const { peer, id, name } of members.hosts) known.set(peer, { id, name });
  return known;
}

/** Whether the router of the host `key` is running and reachable from this router. True for this host itself. */
export function isConnected({ mesh }: RouterStatus, key: PeerKey): boolean {
  const peer = mesh.peers.get(key);
  return key === mesh.key || (peer?.reachable === true && !peer.stale);
}

export interface HostWithName {
  readonly id: string;
  /** The host's name. Empty if it is unknown. */
  readonly name: string;
}
