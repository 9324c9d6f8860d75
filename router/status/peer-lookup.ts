/** Finds the peer that a user names. Pure; O(peers). */

import { apiError } from "../../api/error.ts";
import { ambiguousHost } from "../../api/host-label.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { RouterStatus } from "./router-status.ts";

/** By key, id, or a name that only one peer has. Peers that are ejected or gone count only if no other peer matches. */
export function peerKeyOf(status: RouterStatus, peer: string): PeerKey {
  const { ipam, members } = status;
  const known = matching(knownHosts(status), peer);
  const present = known.filter(([key]) => !members.hosts.some((host) => host.peer === key && host.state === "ejected"));
  const matches = [present, known].find((found) => found.length > 0) ?? matching(ipam.remembered, peer);
  const [only] = matches;
  if (only === undefined)
    throw apiError("PEER_UNKNOWN", `no host is called ${peer}; weave host ls lists the hosts`, {
      peer,
    });
  if (matches.length === 1) return only[0];
  throw ambiguousHost(
    peer,
    matches.map(([key, { id }]) => ({
      id,
      reachable: isConnected(status, key),
    })),
  );
}

/** All hosts that are members, own addresses or take part in the mesh, this host included. */
export function knownHosts({ members, mesh, ipam }: RouterStatus): ReadonlyMap<PeerKey, Called> {
  const known = new Map<PeerKey, Called>();
  for (const key of ipam.disputed.flatMap(({ claimants }) => claimants))
    known.set(key, { id: key.slice(0, 12), name: "" });
  for (const { peer, id, name } of members.hosts) known.set(peer, { id, name });
  for (const { key, id, name } of ipam.owners) known.set(key, { id, name });
  for (const { key, id, name } of mesh.peers.values()) known.set(key, { id, name });
  return known;
}

/** Whether the host's router can answer this one. */
export function isConnected({ mesh }: RouterStatus, key: PeerKey): boolean {
  const peer = mesh.peers.get(key);
  return key === mesh.key || (peer?.reachable === true && !peer.stale);
}

type Called = { readonly id: string; readonly name: string };

function matching(known: ReadonlyMap<PeerKey, Called>, peer: string): readonly (readonly [PeerKey, Called])[] {
  const text = peer.toLowerCase();
  const exact = [...known].filter(([key, { id }]) => id === text || (text.length >= 12 && key.startsWith(text)));
  return exact.length > 0 ? exact : [...known].filter(([, { name }]) => name === peer);
}
