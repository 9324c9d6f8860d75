/** Finds the host that a user names. Pure; O(hosts). */

import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { RouterStatus } from "./router-status.ts";

/** A shorter beginning of a key is a name. */
const keyDigitsMin = 12;

/**
 * By id, by the beginning of a key, or by name in upper or lower case. An ejected host's name is free, so a name means an
 * ejected host only if no member has it, or if `isEjected` asks for one.
 * @throws PEER_UNKNOWN, PEER_AMBIGUOUS
 */
export function peerKeyOf(status: RouterStatus, peer: string, isEjected = false): PeerKey {
  const text = peer.toLowerCase();
  const known = [...knownHosts(status)];
  const states = new Map(status.members.hosts.map((host) => [host.peer, host.state]));
  const exact = known.filter(([key, { id }]) => id === text || (text.length >= keyDigitsMin && key.startsWith(text)));
  const called = known.filter(([, { name }]) => name !== "" && name.toLowerCase() === text);
  const preferred = called.filter(([key]) => (states.get(key) === "ejected") === isEjected);
  const matches = [exact, preferred].find((found) => found.length > 0) ?? called;
  const [only] = matches;
  if (only === undefined)
    throw apiError("PEER_UNKNOWN", `no host is called ${peer}; weave host ls lists the hosts`, { peer });
  if (matches.length === 1) return only[0];
  const list = matches.map(([key, { id }]) => `${id} is ${isConnected(status, key) ? "running" : "down"}`).join(", ");
  throw apiError("PEER_AMBIGUOUS", `several hosts are called ${peer}: ${list}. Use the id instead of the name`, {
    peer,
    matches: matches.map(([, { id }]) => id).join(", "),
  });
}

/** All hosts that are or were members, own addresses or take part in the mesh, this host included. */
export function knownHosts({ members, mesh, ipam }: RouterStatus): ReadonlyMap<PeerKey, Named> {
  const known = new Map<PeerKey, Named>();
  for (const key of ipam.disputed.flatMap(({ claimants }) => claimants))
    known.set(key, { id: key.slice(0, keyDigitsMin), name: "" });
  for (const { key, id } of ipam.owners) known.set(key, { id, name: "" });
  for (const [key, { id, name }] of mesh.peers) known.set(key, { id, name });
  for (const { peer, id, name } of members.hosts) known.set(peer, { id, name });
  return known;
}

/** Whether the host's router can answer this one. */
export function isConnected({ mesh }: RouterStatus, key: PeerKey): boolean {
  const peer = mesh.peers.get(key);
  return key === mesh.key || (peer?.reachable === true && !peer.stale);
}

export interface Named {
  readonly id: string;
  /** Empty: unknown. */
  readonly name: string;
}
