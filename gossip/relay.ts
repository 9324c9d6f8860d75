/**
 * State that broadcasts and unicasts share: our identity, the current routes, the known channels and the sender.
 */

import type { PeerKey } from "../base/host-id.ts";
import type { Identity } from "../crypto/identity.ts";
import type { Accounting } from "./accounting.ts";
import type { Channel } from "./channel.ts";
import type { GossipDeps, GossipLimits, GossipRoutes } from "./gossip-types.ts";
import type { GossipOutbox } from "./outbox.ts";
import type { GossipSender } from "./sender.ts";

export interface Relay extends Pick<GossipDeps, "crypto" | "random" | "isMember"> {
  readonly identity: Identity;
  readonly self: PeerKey;
  readonly channels: ReadonlyMap<string, Channel>;
  readonly sender: GossipSender;
  readonly accounting: Accounting;
  readonly outbox: GossipOutbox;
  readonly limits: GossipLimits;
  routes: GossipRoutes;
}
