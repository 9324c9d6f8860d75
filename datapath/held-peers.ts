/**
 * Peers that no control connections lead to any more, but whose datapath still answers ours, such as two hosts behind NATs whose
 * only common neighbour is gone. They are *held* in the overlay until they stop answering or are ejected. Frames and floods for
 * them go directly, and their session handshakes travel by datagram. Pure; O(peers) for a change of the overlay.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { ControlPeer } from "./control-peer.ts";
import type { Overlay } from "./tables.ts";

/** At most so many, because each of our floods goes to all of them. */
const heldMax = 64;

export function heldPeers(
  overlay: Overlay,
  all: ReadonlyMap<PeerKey, ControlPeer>,
  isMember: (peer: PeerKey) => boolean,
): ReadonlySet<PeerKey> {
  const present = new Set(overlay.peers.map(({ key }) => key));
  const shortIds = new Set([overlay.self.shortId, ...overlay.peers.map(({ shortId }) => shortId)]);
  const held = [...all.values()].filter(
    (known) =>
      !present.has(known.peer.key) &&
      !shortIds.has(known.peer.shortId) &&
      known.liveness.alive &&
      known.sessions.current !== undefined &&
      isMember(known.peer.key),
  );
  return new Set(held.slice(0, heldMax).map(({ peer }) => peer.key));
}

export function withHeldPeers(
  overlay: Overlay,
  held: ReadonlySet<PeerKey>,
  known: ReadonlyMap<PeerKey, ControlPeer>,
): Overlay {
  if (held.size === 0) return overlay;
  const { self } = overlay;
  const peers = [...held].flatMap((key) => known.get(key)?.peer ?? []);
  return {
    self,
    peers: [...overlay.peers, ...peers.map((peer) => ({ ...peer, hops: [peer.key], linked: false }))],
    floods: new Map([...overlay.floods, [self.key, [...(overlay.floods.get(self.key) ?? []), ...held]]]),
  };
}
