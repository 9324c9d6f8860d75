/**
 * Inputs and outputs of gossip. Gossip moves opaque payloads on named channels: deltas by broadcast tree, payloads to
 * one peer by unicast, and differences by anti-entropy. Gossip opens no socket: its output `send` names a neighbour.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { EventOutput, Wake } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";

/** The maximum size of a payload or a digest. Larger ones are refused and counted. */
export const payloadBytesMax = 262_144;

/**
 * What a channel has found out about one record of `bytes` bytes before merging it:
 * - `new`: it is verified, and its author has paid for it.
 * - `known`: this router has it.
 * - `delayed`: its claimed author is over its budget.
 * - `malformed`: it cannot be decoded, which can take as long to find out as checking a signature.
 * - `unverified`: it is outdated or not allowed now, so its signature was not checked.
 * - `forged`: its signature is wrong.
 * - `mismatched`: its signature is wrong here, but may be right for a router in another state.
 */
export type Screened =
  | { readonly verdict: "new" | "known" | "malformed" | "unverified" | "forged" | "mismatched"; readonly bytes: number }
  | { readonly verdict: "delayed"; readonly bytes: number; readonly author: PeerKey };

/** Gossip's view of a channel's state. The module that owns the channel merges each `deliver` output. */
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
   * Returns undefined if there is nothing more to ask. Without this method, gossip answers once with `digest()`.
   */
  refine?(remoteDigest: Uint8Array): Uint8Array | undefined;
  /**
   * Verifies the records of a payload that gossip is about to deliver, and charges their authors. It does not change
   * the replicated state. Without this method, the whole payload counts as unverified.
   */
  screen?(payload: Uint8Array, now: Millis): readonly Screened[];
}

/** The routes that gossip needs. The mesh derives them from links that both ends list as established. */
export interface GossipRoutes {
  /** How many peers are reachable. */
  readonly peers: number;
  /**
   * Returns the neighbour on the shortest path to `destination`. If that neighbour is `except` or is disconnected,
   * returns the neighbour on the next best path.
   */
  nextHop(destination: PeerKey, except?: PeerKey): PeerKey | undefined;
  /**
   * Returns the neighbours that are known to lead to `destination`, beginning with the one on the shortest path. Any
   * other result of `nextHop` is a detour. If this method is absent, no hop counts as a detour.
   */
  nextHops?(destination: PeerKey): readonly PeerKey[];
  /** Returns the neighbours to which this peer forwards a broadcast of `source`, which may be this peer itself. */
  broadcastHops(source: PeerKey): readonly PeerKey[];
}

export type GossipInput =
  | Wake
  | { readonly kind: "neighbour-up"; readonly peer: PeerKey }
  | { readonly kind: "neighbour-down"; readonly peer: PeerKey }
  | { readonly kind: "routes"; readonly routes: GossipRoutes }
  /** Bytes that arrived from a neighbour: the content of a `send` output of that neighbour's gossip. */
  | { readonly kind: "received"; readonly from: PeerKey; readonly bytes: Uint8Array }
  /** Broadcast a delta of `channel` to everyone. */
  | { readonly kind: "publish"; readonly channel: string; readonly payload: Uint8Array }
  | { readonly kind: "unicast"; readonly channel: string; readonly to: PeerKey; readonly payload: Uint8Array }
  /** The module that owns `channel` found that data is missing. Gossip soon requests the data from a neighbour. */
  | { readonly kind: "lacking"; readonly channel: string }
  /** The bytes queued on the connection to `peer`. Above a limit, gossip drops deltas and later repairs by digest. */
  | { readonly kind: "backlog"; readonly peer: PeerKey; readonly bytes: number };

export type GossipOutput =
  /** `isRepairable` marks a delta that anti-entropy replaces if it is lost, so the connection needs no check. */
  | { readonly kind: "send"; readonly to: PeerKey; readonly bytes: Uint8Array; readonly isRepairable?: boolean }
  | {
      readonly kind: "deliver";
      readonly channel: string;
      /**
       * For a unicast, the peer that signed it. For an anti-entropy exchange, the neighbour. For a broadcast, the
       * claimed source, which is not authenticated.
       */
      readonly source: PeerKey;
      readonly mode: "broadcast" | "unicast" | "exchange";
      readonly payload: Uint8Array;
    }
  /** A neighbour has caused work for which no author pays. `cost` is in the unit of budgets.ts. */
  | { readonly kind: "charge"; readonly peer: PeerKey; readonly cost: number }
  /** A record or unicast of `peer` was dropped, because `peer` is over its budget. */
  | { readonly kind: "over-budget"; readonly peer: PeerKey }
  | EventOutput;

export interface GossipDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  /** Only members have budgets of their own, because anyone can invent keys. If absent, every key is a member's. */
  readonly isMember?: (peer: PeerKey) => boolean;
  /** The channels that have a state, by name. `GossipOptions.unicastChannels` lists those without a state. */
  readonly channels: ReadonlyMap<string, ChannelState>;
}

/** Every field is required. `gossipDefaults` has the default values of `limits`. */
export interface GossipOptions {
  readonly identity: Identity;
  /** Channels without a state, whose unicasts are delivered. */
  readonly unicastChannels: readonly string[];
  readonly limits: GossipLimits;
}

export interface GossipLimits {
  /** Mean time between two rounds of anti-entropy. Each interval has a random jitter of up to 25 %. */
  readonly intervalMs: Millis;
  /** The maximum size of the differences that answer one digest. The remainder follows in later exchanges. */
  readonly exchangeBytesMax: number;
  /** Above this backlog, deltas to the neighbour are dropped, and its channels are repaired by digest later. */
  readonly backlogBytesMax: number;
  /** When more than this many bytes are queued for a neighbour, unicasts to that neighbour are dropped too. */
  readonly backlogUnicastBytesMax: number;
  /** How many links a broadcast or unicast may cross. This ends routing loops while peers disagree on the topology. */
  readonly hopsMax: number;
}

export const gossipDefaults: GossipLimits = {
  intervalMs: 5_000,
  exchangeBytesMax: 1_048_576,
  backlogBytesMax: 524_288,
  backlogUnicastBytesMax: 4_194_304,
  hopsMax: 64,
};

/** A snapshot of gossip's channels, neighbours and counters, as of the machine's last step. */
export interface GossipStatus {
  readonly channels: readonly GossipChannelStatus[];
  readonly neighbours: readonly GossipNeighbourStatus[];
  readonly counters: Readonly<typeof noGossipCounts>;
}

export interface GossipChannelStatus {
  readonly channel: string;
  /** The number of broadcasts that this peer published. The next two fields count the payloads that it received. */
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
  /** Whether the neighbour's backlog has exceeded `backlogBytesMax`, so that deltas for it are dropped. */
  readonly slow: boolean;
  /** The number of the neighbour's frames that did not decode, or that exceeded a limit. */
  readonly malformed: number;
  /** The number of deltas that were not sent because the neighbour was slow. */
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
  /** Unicasts that had no valid signature of their source. */
  unicastsForged: 0,
  /** Digests not answered because a neighbour asked too often. */
  throttled: 0,
  /** Unicasts that were dropped because their source was over its budget. */
  unicastsOverBudget: 0,
  /** Messages that were not forwarded because too many unverified ones had arrived. */
  unverifiedDropped: 0,
};
