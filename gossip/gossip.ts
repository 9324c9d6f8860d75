/**
 * The gossip state machine. It moves opaque payloads on named channels: by broadcast tree, unicast and anti-entropy.
 *
 * Guarantees: a broadcast is delivered at most once at each peer, even while routes change. Anti-entropy repairs lost
 * broadcasts. Messages are forwarded byte for byte, even on unknown channels, within the budgets of accounting.ts. No
 * message from a neighbour causes an exception or grows memory beyond the named limits. Gossip stores nothing on disk.
 * Cost: O(hops on the tree) per broadcast, O(1) per unicast, and after a change log2(neighbours) summaries per interval.
 */

import type { PeerKey } from "../base/host-id.ts";
import type { Machine } from "../base/machine.ts";
import { type Millis, never } from "../base/time.ts";
import { Accounting } from "./accounting.ts";
import { AntiEntropy } from "./anti-entropy.ts";
import { Broadcasts } from "./broadcast.ts";
import { signatureCost } from "./budgets.ts";
import { Channel, type StateChannel } from "./channel.ts";
import type {
  GossipDeps,
  GossipInput,
  GossipOptions,
  GossipOutput,
  GossipRoutes,
  GossipStatus,
} from "./gossip-types.ts";
import { GossipOutbox } from "./outbox.ts";
import type { Relay } from "./relay.ts";
import { GossipNeighbour, GossipSender } from "./sender.ts";
import { Unicasts } from "./unicast.ts";
import { decodeFrame, type Frame } from "./wire.ts";

const noRoutes: GossipRoutes = { peers: 0, nextHop: () => undefined, broadcastHops: () => [] };

export class Gossip implements Machine<GossipInput, GossipOutput, GossipStatus> {
  readonly #channels: ReadonlyMap<string, Channel>;
  readonly #outbox = new GossipOutbox();
  readonly #sender: GossipSender;
  readonly #relay: Relay;
  readonly #broadcasts: Broadcasts;
  readonly #unicasts: Unicasts;
  readonly #antiEntropy: AntiEntropy;

  constructor(deps: GossipDeps, options: GossipOptions) {
    const { identity, limits } = options;
    this.#channels = createChannels(deps, options);
    const stateChannels = new Map([...this.#channels].filter((entry) => hasState(entry)));
    this.#sender = new GossipSender(this.#outbox, limits);
    const accounting = new Accounting(identity.key, this.#outbox);
    const parts = { accounting, channels: this.#channels, sender: this.#sender, outbox: this.#outbox };
    this.#relay = { ...deps, ...parts, identity, self: identity.key, limits, routes: noRoutes };
    this.#broadcasts = new Broadcasts(this.#relay);
    this.#unicasts = new Unicasts(this.#relay);
    this.#antiEntropy = new AntiEntropy(this.#relay, stateChannels);
  }

  step(now: Millis, input: GossipInput): readonly GossipOutput[] {
    this.#take(now, input);
    return this.#outbox.take();
  }

  wakeAt(): Millis {
    if (this.#sender.neighbours.size === 0) return never;
    return Math.min(this.#sender.wakeAt(), this.#antiEntropy.wakeAt());
  }

  status(): GossipStatus {
    return {
      channels: Array.from(this.#channels.values(), (channel) => channel.status()),
      neighbours: Array.from(this.#sender.neighbours.values(), (neighbour) => neighbour.status()),
      counters: { ...this.#outbox.counts },
    };
  }

  #take(now: Millis, input: GossipInput): void {
    switch (input.kind) {
      case "wake":
        this.#wake(now);
        break;
      case "neighbour-up":
        this.#neighbourUp(now, input.peer);
        break;
      case "neighbour-down":
        this.#neighbourDown(input.peer);
        break;
      case "routes":
        this.#relay.routes = input.routes;
        break;
      case "received":
        this.#receive(now, input.from, input.bytes);
        break;
      case "publish":
        this.#broadcasts.publish(now, input.channel, input.payload);
        break;
      case "unicast":
        this.#unicasts.send(input.channel, input.to, input.payload);
        break;
      case "lacking":
        this.#antiEntropy.lacking(now, input.channel);
        break;
      case "backlog":
        this.#backlog(now, input.peer, input.bytes);
    }
  }

  #wake(now: Millis): void {
    this.#sender.wake(now, this.#relay.routes.peers);
    this.#antiEntropy.wake(now);
  }

  #neighbourUp(now: Millis, peer: PeerKey): void {
    this.#neighbourDown(peer);
    const neighbour = new GossipNeighbour(peer, now);
    this.#sender.neighbours.set(peer, neighbour);
    this.#antiEntropy.neighbourUp(now, neighbour);
  }

  #neighbourDown(peer: PeerKey): void {
    const neighbour = this.#sender.neighbours.get(peer);
    if (!neighbour) return;
    this.#sender.neighbours.delete(peer);
    this.#antiEntropy.neighbourDown(neighbour);
  }

  #backlog(now: Millis, peer: PeerKey, bytes: number): void {
    const neighbour = this.#sender.neighbours.get(peer);
    if (!neighbour) return;
    if (this.#sender.backlog(neighbour, bytes)) this.#antiEntropy.drained(now, neighbour);
  }

  #receive(now: Millis, from: PeerKey, bytes: Uint8Array): void {
    const neighbour = this.#sender.neighbours.get(from);
    if (!neighbour) {
      this.#outbox.counts.strangers++;
      return;
    }
    const decoded = decodeFrame(bytes);
    if (!decoded.ok) {
      neighbour.malformed++;
      this.#relay.accounting.chargeNeighbour(from, signatureCost + 4 * bytes.length);
      this.#outbox.report("malformed", "warn", "gossip-malformed", { peer: from, reason: decoded.error });
      return;
    }
    this.#receiveFrame(now, neighbour, decoded.value);
  }

  #receiveFrame(now: Millis, neighbour: GossipNeighbour, frame: Frame): void {
    switch (frame.kind) {
      case "broadcast":
        this.#broadcasts.receive(now, neighbour.peer, frame);
        break;
      case "unicast":
        this.#unicasts.receive(now, neighbour.peer, frame);
        break;
      case "summary":
        this.#antiEntropy.receiveSummary(now, neighbour, frame);
        break;
      case "digest":
        this.#antiEntropy.receiveDigest(now, neighbour, frame);
        break;
      case "difference":
        this.#antiEntropy.receiveDifference(now, neighbour, frame);
        break;
      case "unknown":
        this.#outbox.counts.unknownMessages++;
    }
  }
}

function createChannels(
  { crypto, channels }: GossipDeps,
  { unicastChannels }: GossipOptions,
): ReadonlyMap<string, Channel> {
  const all = new Map(unicastChannels.map((name) => [name, new Channel(crypto, name, undefined)]));
  for (const [name, state] of channels) all.set(name, new Channel(crypto, name, state));
  return all;
}

function hasState(entry: readonly [string, Channel]): entry is [string, StateChannel] {
  return entry[1].state !== undefined;
}
