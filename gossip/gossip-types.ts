/**
 * Inputs and outputs of gossip. Gossip moves opaque payloads on named channels: deltas by broadcast tree, payloads to
 * one peer by unicast, and differences by anti-entropy. It knows no socket: `send` goes to a neighbour.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { EventOutput, Wake } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";

/** A payload or a digest at most; larger ones are refused and counted. */
export const payloadBytesMax = 262_144;

/** The readable side of a channel's state. Merging is the owner's: gossip outputs `deliver`, the owner steps. */
export interface ChannelState {
  /**
   * A summary from which a neighbour can compute the difference, of at most `payloadBytesMax`. Equal states must give
   * equal bytes at all peers, in any merge order, because neighbours first compare its hash. Return the same array
   * while nothing changed, so that it is hashed only once.
   */
  digest(): Uint8Array;
  /** The data that the sender of `remoteDigest` lacks, in payloads of at most `payloadBytesMax`. May be empty. */
  diff(remoteDigest: Uint8Array): Iterable<Uint8Array>;
  /**
   * Optional, for large states: answers `remoteDigest` with a digest that has detail only where the states differ.
   * Returns undefined if there is nothing more to ask. Without it the answer is `digest()`, once.
   */
  refine?(remoteDigest: Uint8Array): Uint8Array | undefined;
}

/** Routes as gossip needs them, derived by the mesh from links that both ends list as established. */
export interface GossipRoutes {
  /** How many peers are reachable. */
  readonly peers: number;
  /** The neighbour on the shortest path to `destination`; where that is `except`, or away, on the next best. */
  nextHop(destination: PeerKey, except?: PeerKey): PeerKey | undefined;
  /** The neighbours known to lead there; `nextHop` may have to guess another. If absent, `nextHop` is always right. */
  nextHops?(destination: PeerKey): readonly PeerKey[];
  /** The neighbours to which we pass on a broadcast of `source` (ourselves included as a source). */
  broadcastHops(source: PeerKey): readonly PeerKey[];
}

export type GossipInput =
  | Wake
  | { readonly kind: "neighbour-up"; readonly peer: PeerKey }
  | { readonly kind: "neighbour-down"; readonly peer: PeerKey }
  | { readonly kind: "routes"; readonly routes: GossipRoutes }
  /** A payload that a neighbour sent with its own gossip's `send`. */
  | { readonly kind: "received"; readonly from: PeerKey; readonly bytes: Uint8Array }
  /** Broadcast a delta of `channel` to everyone. */
  | { readonly kind: "publish"; readonly channel: string; readonly payload: Uint8Array }
  | { readonly kind: "unicast"; readonly channel: string; readonly to: PeerKey; readonly payload: Uint8Array }
  /** The channel's owner found that it lacks something: a neighbour is asked soon. */
  | { readonly kind: "lacking"; readonly channel: string }
  /** How many bytes wait in the connection to `peer`; above a limit gossip holds deltas back and repairs by digest. */
  | { readonly kind: "backlog"; readonly peer: PeerKey; readonly bytes: number };

export type GossipOutput =
  | { readonly kind: "send"; readonly to: PeerKey; readonly bytes: Uint8Array }
  | {
      readonly kind: "deliver";
      readonly channel: string;
      /** Unicast: the peer that signed it. Exchange: the neighbour. Broadcast: the claimed source, which is not authenticated. */
      readonly source: PeerKey;
      readonly mode: "broadcast" | "unicast" | "exchange";
      readonly payload: Uint8Array;
    }
  | EventOutput;

export interface GossipDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  /** Channels with a state. Others, named in `unicastChannels`, carry unicast only. */
  readonly channels: ReadonlyMap<string, ChannelState>;
}

/** Every field is required; `gossipDefaults` has the defaults. */
export interface GossipOptions {
  readonly identity: Identity;
  /** Channels without a state, whose unicasts are delivered. */
  readonly unicastChannels: readonly string[];
  readonly limits: GossipLimits;
}

export interface GossipLimits {
  /** Mean time between two rounds of anti-entropy; each is jittered by a quarter. */
  readonly intervalMs: Millis;
  /** Limit of the answer to one digest. The rest follows in later exchanges. */
  readonly exchangeBytesMax: number;
  /** Above this backlog, deltas to the neighbour are dropped, and its channels are repaired by digest later. */
  readonly backlogBytesMax: number;
  /** Above this backlog, unicasts are dropped too. */
  readonly backlogUnicastBytesMax: number;
  /** Links that a broadcast or unicast may cross; a bound on loops while views differ. */
  readonly hopsMax: number;
}

export const gossipDefaults: GossipLimits = {
  intervalMs: 5_000,
  exchangeBytesMax: 1_048_576,
  backlogBytesMax: 524_288,
  backlogUnicastBytesMax: 4_194_304,
  hopsMax: 64,
};

/** Ages are as of the last step. */
export interface GossipStatus {
  readonly channels: readonly GossipChannelStatus[];
  readonly neighbours: readonly GossipNeighbourStatus[];
  readonly counters: Readonly<typeof noGossipCounts>;
}

export interface GossipChannelStatus {
  readonly channel: string;
  /** The broadcasts that we published, and the payloads that we received by broadcast and by exchange. */
  readonly published: number;
  readonly broadcastsDelivered: number;
  readonly exchangesDelivered: number;
  /** Duplicate broadcasts, which were dropped. */
  readonly repeats: number;
  readonly digestBytes: number;
}

export interface GossipNeighbourStatus {
  readonly peer: PeerKey;
  readonly backlogBytes: number;
  /** Over `backlogBytesMax`: deltas are held back. */
  readonly slow: boolean;
  /** Frames of it that did not decode, or broke a limit. */
  readonly malformed: number;
  /** Deltas held back while it was slow. */
  readonly heldBack: number;
  /** The channels whose state differed from ours at the last comparison. */
  readonly differing: readonly string[];
}

/** Counts since launch that belong to no single channel. The names of unknown channels are not stored. */
export const noGossipCounts = {
  malformed: 0,
  /** Messages of a kind that a newer version may know. */
  unknownMessages: 0,
  unknownChannel: 0,
  strangers: 0,
  forwarded: 0,
  unroutable: 0,
  hopLimit: 0,
  oversized: 0,
  unicastsDropped: 0,
  /** Unicasts to us that their source did not sign. */
  unicastsForged: 0,
  /** Digests not answered because a neighbour asked too often. */
  throttled: 0,
};
