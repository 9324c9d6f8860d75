/**
 * Unicasts: a payload for one peer, signed by its source and forwarded from next hop to next hop. The signature covers
 * source, destination, channel and payload. Every hop checks it, so that the source pays for a flood, and not its relay.
 *
 * A unicast may be lost, and then the module that owns the channel asks again. A unicast that a relay replays within
 * ten minutes is ignored, unless very many others came since (`seen-messages.ts`). After that a replay is possible, so
 * a reply must contain the number or nonce of its request.
 *
 * A unicast never returns to the neighbour that it came from. If the shortest path is not connected, it takes a detour.
 * While the destination's router is down, its links are still listed, and every router would take a detour. So a detour
 * lowers the hop limit by `detourHops` instead of 1, and after a few the destination counts as unroutable. The hop limit
 * also ends loops while peers disagree on the topology. Cost: O(1), and one signature or verification at each router.
 */

import { concatBytes, utf8Encode } from "../base/bytes.ts";
import { keyBytes, type PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import { signatureCost } from "./budgets.ts";
import type { Relay } from "./relay.ts";
import { SeenMessages } from "./seen-messages.ts";
import {
  encodeUnicast,
  encodeUnicastFrame,
  type Frame,
  gossipNonceBytes,
  type SignedUnicast,
  type Unicast,
} from "./wire.ts";

export const detourHops = 8;
/** A relay cannot replay a unicast within this time, unless `SeenMessages` is full. */
const rememberMs: Millis = 600_000;

type UnicastFrame = Extract<Frame, { kind: "unicast" }>;

const signatureLabel = utf8Encode("weave unicast 1\0");

/** Encodes and signs a unicast. `identity` must be the identity of the unicast's source. */
export function signUnicast(crypto: Crypto, identity: Identity, unicast: Unicast): SignedUnicast {
  const original = encodeUnicast(unicast);
  return { original, signature: crypto.sign(identity.seed, concatBytes(signatureLabel, original)) };
}

function isSignedBy(crypto: Crypto, source: PeerKey, { original, signature }: SignedUnicast): boolean {
  return crypto.verify(keyBytes(source), concatBytes(signatureLabel, original), signature);
}

export class Unicasts {
  readonly #relay: Relay;
  readonly #seen = new SeenMessages(rememberMs);
  /** The unicasts for other peers. A repeated one is still forwarded, because a detour can pass a router twice. */
  readonly #relayed = new SeenMessages(rememberMs);

  constructor(relay: Relay) {
    this.#relay = relay;
  }

  send(channel: string, destination: PeerKey, payload: Uint8Array): void {
    const { self, random, crypto, identity, limits } = this.#relay;
    if (this.#relay.outbox.refusesOversized(channel, payload)) return;
    const unicast = { source: self, destination, nonce: random.bytes(gossipNonceBytes), channel, payload };
    if (destination === self) this.#deliver(unicast);
    else this.#forward(undefined, unicast, signUnicast(crypto, identity, unicast), limits.hopsMax);
  }

  receive(now: Millis, from: PeerKey, { unicast, signed, hopLimit }: UnicastFrame): void {
    const { self, accounting, isMember, outbox } = this.#relay;
    const bytes = signed.original.length;
    // The first hop also limits the sum of a source's unicasts to all destinations.
    if (from === unicast.source) accounting.chargeNeighbour(from, signatureCost);
    if (!accounting.admitsUnicast(now, from, unicast)) return;
    const isForUs = unicast.destination === self;
    const isAuthentic = this.#verify(from, unicast, signed);
    const isNew = isAuthentic && (isForUs ? this.#seen : this.#relayed).admit(now, signed.signature);
    const sourcePays = isNew && isMember?.(unicast.source) !== false && isMember?.(unicast.destination) !== false;
    if (sourcePays) accounting.chargeUnicast(now, from, unicast, bytes);
    else accounting.chargeNeighbour(from, signatureCost + bytes);
    if (isForUs) {
      if (isNew) this.#deliver(unicast);
    } else if (sourcePays || (isAuthentic && accounting.mayForwardUnverified(now, from, 1, bytes))) {
      outbox.counts.forwarded++;
      this.#forward(from, unicast, signed, hopLimit);
    }
  }

  /** Whether the unicast has a valid signature of its source. Reports a forged signature. */
  #verify(from: PeerKey, { source, channel }: Unicast, signed: SignedUnicast): boolean {
    if (isSignedBy(this.#relay.crypto, source, signed)) return true;
    this.#relay.outbox.report("unicastsForged", "warn", "gossip-unicast-forged", { source, from, channel });
    return false;
  }

  /** Sends a unicast to the next hop. `hopLimit` is the number of links that the unicast may still cross. */
  #forward(from: PeerKey | undefined, unicast: Unicast, signed: SignedUnicast, hopLimit: number): void {
    const { source, destination, channel } = unicast;
    const { routes, sender, outbox } = this.#relay;
    const hop = routes.nextHop(destination, from);
    const neighbour = hop && sender.neighbours.get(hop);
    const isDetour = routes.nextHops !== undefined && routes.nextHops(destination)[0] !== hop;
    const left = hopLimit - (isDetour ? detourHops : 1);
    // A detour must leave some hops for the rest of the path.
    if (!neighbour || (isDetour && left < detourHops))
      outbox.report("unroutable", "info", "gossip-unroutable", { source, destination, channel });
    else if (left < 0) outbox.report("hopLimit", "warn", "gossip-hop-limit", { source, channel });
    else sender.sendUnicast(neighbour, encodeUnicastFrame(signed, left));
  }

  #deliver({ source, channel, payload }: Unicast): void {
    const { channels, outbox } = this.#relay;
    if (channels.has(channel)) outbox.push({ kind: "deliver", channel, source, mode: "unicast", payload });
    else outbox.counts.unknownChannel++;
  }
}
