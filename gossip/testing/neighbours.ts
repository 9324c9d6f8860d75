/** One gossip machine whose neighbours a test plays. */
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { Gossip } from "../gossip.ts";
import { type GossipLimits, type GossipOutput, type GossipRoutes, gossipDefaults } from "../gossip-types.ts";
import { decodeFrame } from "../wire.ts";
import { ToySet } from "./toy-set.ts";

export function identityOfIndex(index: number): Identity {
  return deriveIdentity(crypto, new Uint8Array(32).fill(index));
}

export function keyOfIndex(index: number): PeerKey {
  return identityOfIndex(index).key;
}

export const [self, near, other, far] = [0, 1, 2, 9].map(keyOfIndex) as [PeerKey, PeerKey, PeerKey, PeerKey];

/** Its neighbours are `near` and `other`, and `far` is behind `other`. It has the channels `set` and `talk`. */
export function gossipAlone(routes: Partial<GossipRoutes> = {}, limits: Partial<GossipLimits> = {}) {
  const set = new ToySet();
  const gossip = new Gossip(
    { crypto, random: seededRandom(1), channels: new Map([["set", set]]) },
    { identity: identityOfIndex(0), unicastChannels: ["talk"], limits: { ...gossipDefaults, ...limits } },
  );
  gossip.step(0, {
    kind: "routes",
    routes: { peers: 4, nextHop: (to) => (to === far ? other : to), broadcastHops: () => [near, other], ...routes },
  });
  for (const peer of [near, other]) gossip.step(0, { kind: "neighbour-up", peer });
  return { gossip, set };
}

export function sends(outputs: readonly GossipOutput[]) {
  return outputs.filter((output) => output.kind === "send").map(({ to, bytes }) => ({ to, frame: decodeFrame(bytes) }));
}
