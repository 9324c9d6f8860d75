/**
 * Broadcasts: each router delivers a broadcast once and forwards the source's bytes along the tree that is rooted at the
 * source, never back to the sender. Channels that this router does not know are forwarded as well, within a budget
 * (accounting.ts).
 *
 * A router may have no route to the source, and so cannot compute the source's tree. An example is a new peer, whose
 * first broadcast is the record that announces it. The router then names itself as the root of the tree, and the
 * following routers keep that root. So such a broadcast, too, costs one message per peer.
 *
 * A broadcast is not signed, but the records in it are. A member can therefore broadcast in the name of another member.
 * It cannot suppress that member's broadcasts, because duplicates are recognised by a hash of the whole message.
 */
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { GossipRoutes } from "./gossip-types.ts";
import type { Relay } from "./relay.ts";
import { SeenMessages } from "./seen-messages.ts";
import { encodeBroadcast, encodeBroadcastFrame, type Frame, gossipNonceBytes } from "./wire.ts";

type BroadcastFrame = Extract<Frame, { kind: "broadcast" }>;

/** How long duplicates are recognised. No broadcast travels longer, as every write to a neighbour has a time limit. */
const rememberMs: Millis = 120_000;

export class Broadcasts {
  readonly #relay: Relay;
  readonly #seen = new SeenMessages(rememberMs);

  constructor(relay: Relay) {
    this.#relay = relay;
  }

  publish(now: Millis, channel: string, payload: Uint8Array): void {
    const { self, random, routes, channels, limits } = this.#relay;
    if (this.#relay.outbox.refusesOversized(channel, payload)) return;
    const known = channels.get(channel);
    if (known) known.published++;
    const original = encodeBroadcast({ source: self, nonce: random.bytes(gossipNonceBytes), channel, payload });
    this.#isNew(now, original);
    this.#send(now, channel, routes.broadcastHops(self), encodeBroadcastFrame(original, limits.hopsMax - 1, undefined));
  }

  receive(now: Millis, from: PeerKey, { broadcast, original, hopLimit, root }: BroadcastFrame): void {
    const { source, channel: name, payload } = broadcast;
    const { self, routes, channels, outbox, accounting } = this.#relay;
    const channel = channels.get(name);
    if (!this.#isNew(now, original)) {
      if (channel) channel.repeats++;
      return;
    }
    const records = channel?.state?.screen?.(payload, now) ?? [];
    accounting.chargeRecords(from, records);
    if (channel) {
      channel.broadcastsDelivered++;
      channel.broadcastAt = now;
      outbox.push({ kind: "deliver", channel: name, source, mode: "broadcast", payload });
    } else this.#relay.outbox.counts.unknownChannel++;
    const route = broadcastRoute(routes, self, source, root, from);
    if (route.hops.length === 0 || !accounting.mayForwardBroadcast(now, from, original, records)) return;
    if (hopLimit === 0) {
      outbox.report("hopLimit", "warn", "gossip-hop-limit", { source, channel: name });
      return;
    }
    this.#relay.outbox.counts.forwarded += route.hops.length;
    this.#send(now, name, route.hops, encodeBroadcastFrame(original, hopLimit - 1, route.root));
  }

  #isNew(now: Millis, original: Uint8Array): boolean {
    return this.#seen.admit(now, this.#relay.crypto.sha256(original));
  }

  #send(now: Millis, channel: string, hops: readonly PeerKey[], frame: Uint8Array): void {
    const hasState = this.#relay.channels.get(channel)?.state !== undefined;
    const { peers } = this.#relay.routes;
    for (const to of hops) this.#relay.sender.sendDelta(now, peers, { to, channel, hasState, frame });
  }
}

export interface BroadcastRoute {
  readonly root: PeerKey | undefined;
  readonly hops: readonly PeerKey[];
}

/**
 * Returns the neighbours to which this peer forwards a broadcast of `source` that arrived from the neighbour `from`,
 * and the tree's root to put into the forwarded frame. An undefined root means the source's own tree.
 */
export function broadcastRoute(
  routes: GossipRoutes,
  self: PeerKey,
  source: PeerKey,
  root: PeerKey | undefined,
  from: PeerKey,
): BroadcastRoute {
  const sourceIsLost = source !== self && root === undefined && routes.nextHop(source) === undefined;
  const tree = sourceIsLost ? self : root;
  const hops = routes.broadcastHops(tree ?? source).filter((hop) => hop !== from && hop !== source);
  return { root: tree, hops };
}
