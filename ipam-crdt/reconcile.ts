/**
 * Keeps the ring's records in step with this host: after other hosts' records changed, after addresses were given or freed,
 * when we take the addresses of a removed peer, and when our store turns out to be an old copy.
 */
import type { Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Millis } from "../base/time.ts";
import { mayOwn } from "./address-checks.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import { compareAge, type Ownership, ownershipOf } from "./ownership.ts";
import {
  alignedBlocks,
  contains,
  isWithinAny,
  joined,
  overlapping,
  overlaps,
  type Range,
  rangeOf,
  within,
  without,
} from "./range.ts";
import { blockSize, type Usage, usedIn } from "./record.ts";
import type { Replica } from "./replica.ts";

/** Disputes that one step ends; the next step continues. */
const yieldedMax = 64;

export class Reconciler {
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  #foreign: { readonly ownership: Ownership; readonly addresses: readonly Ipv4[] } | undefined;
  /** The ring in which `repeatVoided` last found nothing more to give. */
  #repeatedIn: Ownership | undefined;

  constructor(replica: Replica, assigned: AssignedAddresses) {
    this.#replica = replica;
    this.#assigned = assigned;
  }

  /** Whether the ring names any other host. */
  knowsOthers(): boolean {
    const self = this.#replica.identity.key;
    const { ring } = this.#replica;
    if (!ring) return false;
    if (ring.genesis.founder !== self) return true;
    return [...ring.records.records()].some(
      ({ author, value }) => author !== self || (value.kind === "token" && value.owner !== self),
    );
  }

  /**
   * Takes the addresses of removed peers by the decision of this number. They are quarantined like released ones: a
   * container may run on, under a router that lost its state, and claims its address first.
   */
  takeOver(now: Millis, removed: ReadonlySet<PeerKey>, number: number): void {
    const self = this.#replica.identity.key;
    const claims =
      this.#replica.ownership?.claims.filter(({ owners }) => owners.some((owner) => removed.has(owner))) ?? [];
    const taken = claims.filter(({ owners }) => owners.every((owner) => removed.has(owner)));
    const usedBlocks = [...removed].flatMap((peer) => this.#replica.ring?.usageOf(peer)?.blocks ?? []);
    for (const address of usedBlocks.flatMap(usedIn))
      if (isWithinAny(taken, address)) this.#assigned.quarantineUnused(address, now);
    const kept = this.#ownedByVoidTokens(taken);
    const ours = taken.flatMap((claim) => without(claim, kept));
    // Merge with our own ranges into larger blocks, so that the number of tokens does not grow.
    const blocks = joined([...this.#replica.owned(), ...ours])
      .flatMap(alignedBlocks)
      .map(rangeOf)
      .filter((block) => overlapping(ours, block).length > 0);
    this.#replica.assign(blocks, self, number);
    const before = this.#replica.ownership?.claims;
    for (const part of kept) this.#replica.assign([part], part.owner, number, before);
    for (const claim of claims) {
      const other = claim.owners.find((owner) => !removed.has(owner));
      if (other !== undefined) this.#replica.assign([claim], other, number, before);
    }
  }

  /**
   * The parts of `taken` that other members own if the tokens count that dismissed admins signed and no seal lists. Sorted and apart.
   * Such a token may have replaced the only record of a gift, and an ejected giver cannot repeat the gift (`repeatVoided`).
   * A stolen admin gains nothing by this, because each member gets the same addresses by asking for them.
   */
  #ownedByVoidTokens(taken: readonly Range[]): readonly (Range & { readonly owner: PeerKey })[] {
    const { ring, authority, identity } = this.#replica;
    const dismissed = authority.dismissals();
    const voidTokens = ring?.records.waitingRecords(
      ({ author, value }) => value.kind === "token" && dismissed.has(author),
    );
    if (!ring || !voidTokens?.length) return [];
    const members = new Set(authority.members().map(({ peer }) => peer));
    const { claims } = ownershipOf(ring.genesis, [...ring.records.records(), ...voidTokens]);
    return claims.flatMap((claim) => {
      const owner = claim.owners.find((key) => members.has(key));
      if (owner === undefined || owner === identity.key) return [];
      const blocks = within(taken, claim).flatMap(alignedBlocks);
      return blocks
        .filter((prefix) => this.#replica.hasRoomFor(prefix) && mayOwn(authority.termsOf(owner), rangeOf(prefix)))
        .map((prefix) => ({ ...rangeOf(prefix), owner }));
    });
  }

  /**
   * Ends disputes: all but the first claimant give the addresses to that one, except for those that containers of theirs have.
   * The first claimant gives these to them. An address that two containers have stays disputed until one releases it.
   */
  yieldDisputed(): void {
    const self = this.#replica.identity.key;
    const { disputes = [], claims } = this.#replica.ownership ?? {};
    if (disputes.length === 0) return;
    const used = this.#assigned.usedRanges();
    let yielded = 0;
    for (const dispute of disputes) {
      const [first, second] = dispute.owners as readonly [PeerKey, PeerKey];
      if (!dispute.owners.includes(self)) continue;
      const offered = first === self ? this.#usedBy(second, dispute).slice(0, yieldedMax) : [dispute];
      const unused = offered
        .flatMap((range) => without(range, used))
        .flatMap(alignedBlocks)
        .filter((prefix) => this.#replica.hasRoomFor(prefix))
        .map(rangeOf);
      if (unused.length === 0) continue;
      this.#replica.assign(unused, first === self ? second : first, 0, claims);
      if (++yielded === yieldedMax) return;
    }
  }

  /** The addresses in `window` that the peer's usage record lists. */
  #usedBy(peer: PeerKey, window: Range): readonly Range[] {
    const blocks = this.#replica.ring?.usageOf(peer)?.blocks ?? [];
    const near = blocks.filter(({ start }) => overlaps({ start, end: start + blockSize }, window));
    return within(joined(near.flatMap(usedIn).map((start) => ({ start, end: start + 1 }))), window);
  }

  /**
   * A dismissed admin may have signed or confirmed transfers that its successor missed. The addresses are then ours again by older
   * records, while the receiver's containers have them. So we give them once more, except those of our own containers.
   * Only once: the receiver may know other void tokens, by which it gives them back.
   */
  repeatVoided(): void {
    const { voided, identity } = this.#replica;
    if (voided.length === 0 || this.#repeatedIn === this.#replica.ownership) return;
    this.#replica.voided = voided.flatMap((claim) => {
      const { claims = [] } = this.#replica.ownership ?? {};
      const older = overlapping(claims, claim).filter(
        (one) => one.owners.join() === identity.key && compareAge(one, claim) < 0,
      );
      if (older.length === 0 || claim.owners.includes(identity.key)) return claim;
      const unused = within(older, claim).flatMap((range) => without(range, this.#assigned.usedRanges()));
      this.#replica.assign(unused, claim.owners[0] as PeerKey, 0, claims);
      return without(claim, unused).map((rest) => ({ ...claim, ...rest }));
    });
    this.#repeatedIn = this.#replica.ownership;
  }

  /** Call it after addresses were given or freed, and after a decision that did not know us removed the record. */
  writeUsage(): void {
    const { ring, identity } = this.#replica;
    if (!ring) return;
    const known = ring.usageOf(identity.key);
    if (!this.#assigned.takeChanged() && known !== undefined) return;
    this.#replica.writeUsage(this.#assigned.usage(ring.genesis.range, known));
  }

  /**
   * `newer` lists addresses that we gave after our store's copy was made. We cannot know the container of an address,
   * even where our store names one: it may have another container now. So all addresses that it calls used are
   * withheld. Addresses that it calls free were released; once we `gave` in this launch that is not certain, and they
   * are withheld too. All that are free are quarantined from now on, because we do not know when they were released. Returns how
   * many are withheld.
   */
  withholdForgotten(now: Millis, newer: Usage, gave: boolean): number {
    let withheld = 0;
    const { range } = this.#replica.ring?.genesis ?? { range: { start: 0, end: 0 } };
    const used = new Set(newer.blocks.flatMap(usedIn));
    const blocks = new Set([...newer.blocks, ...this.#assigned.usage(range).blocks].map(({ start }) => start));
    for (const start of blocks) {
      for (let address = start; address < start + blockSize; address++) {
        const isUsed = used.has(address);
        if (!isUsed && !gave) this.#assigned.release(address, now);
        if (!isUsed) this.#assigned.quarantineUnused(address, now);
        if ((isUsed || this.#assigned.isUsed(address)) && this.#assigned.withhold(address)) withheld++;
      }
    }
    return withheld;
  }

  /**
   * Addresses in the range that containers of ours have and that belong to another host. Only a change of the ring makes
   * such addresses, because a host gives its own only.
   */
  foreignAllocations(): readonly Ipv4[] {
    const { ring } = this.#replica;
    if (!ring) return [];
    const { ownership } = ring;
    if (this.#foreign?.ownership !== ownership) {
      const known: readonly Range[] = joined([...this.#replica.owned(), ...ownership.disputes]);
      const addresses = [...this.#assigned.allocated()].filter(
        (address) => contains(ring.genesis.range, address) && !isWithinAny(known, address),
      );
      this.#foreign = { ownership, addresses };
    }
    const held = this.#foreign.addresses.filter((address) => this.#assigned.holder(address) !== undefined);
    if (held.length < this.#foreign.addresses.length) this.#foreign = { ownership, addresses: held };
    return held;
  }
}
