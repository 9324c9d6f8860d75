/**
 * An admin takes back addresses of a separate network from confined hosts that may not use them
 * (ipam-crdt/README.md#hoarded-addresses). Such a host got them before the network existed, or before it was confined.
 * An honest one donates them on request, so the admin acts only when the network stays short of addresses.
 */
import { type Cidr, formatCidr } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { type Millis, never } from "../base/time.ts";
import { choosableCount } from "./address-checks.ts";
import type { IpamOutbox } from "./outbox.ts";
import { alignedBlocks, mergeRanges, overlapping, type Range, rangeOfCidr, sizeOf, within, without } from "./range.ts";
import type { Replica } from "./replica.ts";

/** A network is short of addresses if its reachable hosts have fewer free ones than this, and than the hoarder has. */
const freeMin = 16;
/** How long a shortage must last, so that an honest host's donations can arrive first. */
const shortageMs: Millis = 4_000;
/**
 * How long taken addresses stay unused, in addition to two round trips. An honest host may have donated them at the same
 * moment, and the receiver needs this time to ask for those that its containers already have.
 */
const settleMs: Millis = 1_000;
/** The maximum number of records that one review signs. The next review continues. */
const signedMax = 256;

interface Hoard {
  readonly host: PeerKey;
  readonly subnet: Cidr;
  /** The addresses of `subnet` that the host owns or disputes, sorted and disjoint. */
  readonly ranges: readonly Range[];
}

export class HoardedSpace {
  readonly #replica: Replica;
  readonly #outbox: IpamOutbox;
  /** When each shortage was first seen, by subnet. */
  #shortSince: ReadonlyMap<string, Millis> = new Map();
  #settledAt: Millis = never;

  constructor(replica: Replica, outbox: IpamOutbox) {
    this.#replica = replica;
    this.#outbox = outbox;
  }

  wakeAt(): Millis {
    return this.#settledAt;
  }

  /** Frees the taken addresses for use once they have settled. */
  advance(now: Millis): void {
    if (now < this.#settledAt) return;
    this.#replica.settling = [];
    this.#settledAt = never;
  }

  /**
   * Takes back hoarded addresses if this host is the present admin with the lowest key. Call it every few seconds.
   * @param awaited the members that have not sent their records since this host's launch
   */
  review(now: Millis, present: ReadonlySet<PeerKey>, awaited: readonly PeerKey[]): void {
    const { authority, identity, separateNetworks } = this.#replica;
    const [acting] = authority
      .admins()
      .filter((admin) => present.has(admin))
      .toSorted();
    const isActing = acting === identity.key && separateNetworks.length > 0;
    const hoards = isActing ? this.#blockingHoards(present.difference(new Set(awaited))) : [];
    const subnets = hoards.map(({ subnet }) => formatCidr(subnet));
    this.#shortSince = new Map(subnets.map((subnet) => [subnet, this.#shortSince.get(subnet) ?? now]));
    // A further takeback would prolong the wait for the last one.
    if (this.#settledAt !== never) return;
    let room = signedMax;
    for (const hoard of hoards) {
      const since = this.#shortSince.get(formatCidr(hoard.subnet)) ?? now;
      if (room > 0 && now >= since + shortageMs + this.#outbox.roundTripMs) room -= this.#take(now, hoard, room);
    }
  }

  /** Returns the hoards that a network needs and that are safe to take. `heard` has the hosts whose records we have. */
  #blockingHoards(heard: ReadonlySet<PeerKey>): readonly Hoard[] {
    const { authority, ownership, separateNetworks } = this.#replica;
    const members = new Set(authority.members().map(({ peer }) => peer));
    // A removed host owns addresses until its quarantine ends, and a hoarder can give it more.
    const owners = new Set(ownership?.claims.flatMap((claim) => claim.owners));
    const hosts = Array.from(members.union(owners), (peer) => ({ peer, usable: this.#replica.usableBy(peer) }));
    return separateNetworks.flatMap(({ subnet }) => {
      const window = rangeOfCidr(subnet);
      const outsiders = hosts.filter(({ usable }) => usable && overlapping(usable, window).length === 0);
      const claims = overlapping(ownership?.claims ?? [], window);
      const hoards = outsiders.flatMap(({ peer: host }) => {
        const ranges = mergeRanges(
          within(
            claims.filter(({ owners }) => owners.includes(host)),
            window,
          ),
        );
        return ranges.length > 0 ? { host, subnet, ranges } : [];
      });
      if (hoards.length === 0) return [];
      const users = [...members.difference(new Set(outsiders.map(({ peer }) => peer)))];
      const freeOn = (peer: PeerKey) =>
        choosableCount(this.#unused(peer, ownership?.owned.get(peer) ?? [], window), subnet);
      const free = users.reduce((sum, peer) => sum + (heard.has(peer) ? freeOn(peer) : 0), 0);
      // Behind a partition, the host may have donated these addresses. Both the donor and the receiver would know.
      const knowsTransfersOf = (host: PeerKey) => heard.has(host) || users.every((peer) => heard.has(peer));
      return hoards.filter(
        ({ host, ranges }) => free < Math.min(freeMin, choosableCount(ranges, subnet)) && knowsTransfersOf(host),
      );
    });
  }

  /** Takes up to `room` blocks of a hoard, and returns their number. */
  #take(now: Millis, { host, subnet, ranges }: Hoard, room: number): number {
    const { identity, ownership } = this.#replica;
    // The host's containers keep their addresses in case the confinement is undone. But the host can claim to use every
    // address, so its word counts only if it leaves at least half of them.
    const unused = this.#unused(host, ranges, rangeOfCidr(subnet));
    const blocks = (2 * sizeOf(unused) >= sizeOf(ranges) ? unused : ranges)
      .flatMap((range) => [...without(range, ownership?.disputes ?? []), ...within(ownership?.disputes ?? [], range)])
      .flatMap(alignedBlocks)
      .map(rangeOfCidr)
      .slice(0, room);
    for (const block of blocks) {
      // A disputed block goes to the other claimant, whose containers may use it.
      const rival = overlapping(ownership?.disputes ?? [], block)[0]?.owners.find((owner) => owner !== host);
      this.#replica.assign([block], rival ?? identity.key, 0, ownership?.claims);
    }
    this.#replica.settling = mergeRanges([...this.#replica.settling, ...blocks]);
    this.#settledAt = now + settleMs + 2 * this.#outbox.roundTripMs;
    this.#outbox.event("info", "space-taken-over", { from: host, addresses: sizeOf(blocks) });
    return blocks.length;
  }

  /** Returns the parts of `ranges` in `window` that the host's usage record does not list. */
  #unused(host: PeerKey, ranges: readonly Range[], window: Range): readonly Range[] {
    const used = this.#replica.usedBy(host, window);
    return within(ranges, window).flatMap((range) => without(range, used));
  }
}
