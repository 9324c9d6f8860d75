/**
 * State that broadcasts and unicasts share: our identity, the current routes, the known channels and the sender.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { Channel } from "./channel.ts";
import { type GossipDeps, type GossipLimits, type GossipRoutes, payloadBytesMax } from "./gossip-types.ts";
import type { Outbox } from "./outbox.ts";
import type { Sender } from "./sender.ts";

export class Relay {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly identity: Identity;
  readonly channels: ReadonlyMap<string, Channel>;
  readonly sender: Sender;
  readonly outbox: Outbox;
  readonly limits: GossipLimits;
  routes: GossipRoutes = noRoutes;

  constructor(
    deps: Pick<GossipDeps, "crypto" | "random">,
    identity: Identity,
    channels: ReadonlyMap<string, Channel>,
    sender: Sender,
    outbox: Outbox,
    limits: GossipLimits,
  ) {
    this.crypto = deps.crypto;
    this.random = deps.random;
    this.identity = identity;
    this.channels = channels;
    this.sender = sender;
    this.outbox = outbox;
    this.limits = limits;
  }

  get self(): PeerKey {
    return this.identity.key;
  }

  /** How many other peers are reachable. */
  get peers(): number {
    return this.routes.peers;
  }

  refuseHopLimit(now: Millis, source: PeerKey, channel: string): void {
    this.outbox.counts.hopLimit++;
    this.outbox.event(now, "warn", "gossip-hop-limit", { source, channel, limit: this.limits.hopsMax });
  }

  /** True, with an event, when our own `payload` is too large to be sent. */
  refusesOversized(now: Millis, channel: string, payload: Uint8Array): boolean {
    if (payload.length <= payloadBytesMax) return false;
    this.outbox.counts.oversized++;
    this.outbox.event(now, "error", "gossip-oversized", { channel, bytes: payload.length, limit: payloadBytesMax });
    return true;
  }
}

const noRoutes: GossipRoutes = { peers: 0, nextHop: () => undefined, broadcastHops: () => [] };
