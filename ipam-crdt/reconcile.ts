/**
 * Keeps the ring's records consistent with this host's allocations. That is needed after other hosts' records changed,
 * after addresses were assigned or released, when this host takes over the addresses of a removed peer, and when its
 * store turns out to be restored from a backup.
 */
import type { Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { areSameItems } from "../base/lists.ts";
import type { Millis } from "../base/time.ts";
import { mayOwn } from "./address-rights.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import { compareClaimAge, computeOwnership, type RangeClaim, type RingOwnership } from "./ownership.ts";
import {
  alignedBlocks,
  contains,
  isWithinAny,
  mergeRanges,
  overlapping,
  type Range,
  rangeOfCidr,
  within,
  without,
} from "./range.ts";
import { blockSize, type Usage, usedIn, versionStep } from "./record.ts";
import type { Replica } from "./replica.ts";

/** The maximum number of disputes that one step resolves. The next step continues. */
const yieldedMax = 64;

export class RingReconciler {
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  #foreign: { readonly ownership: RingOwnership; readonly addresses: readonly Ipv4[] } | undefined;
  /** The ownership at the end of the last `repeatVoided`, which has nothing to do until the ownership changes. */
  #repeatedIn: RingOwnership | undefined;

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
   * Takes over the addresses of removed peers. `number` is the sequence number of the admin's record (the decision)
   * that announced this takeover. The addresses that the peers used are quarantined like released addresses: a
   * container may still run under a router that lost its state, and must be able to claim its address first.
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
    const blocks = mergeRanges([...this.#replica.owned(), ...ours])
      .flatMap(alignedBlocks)
      .map(rangeOfCidr)
      .filter((block) => overlapping(ours, block).length > 0);
    this.#replica.assign(blocks, self, number);
    const before = this.#replica.ownership?.claims;
    for (const part of kept) this.#replica.assign([part], part.owner, number, before);
    for (const claim of claims) {
      const remaining = claim.owners.find((owner) => !removed.has(owner));
      if (remaining !== undefined) this.#replica.assign([claim], remaining, number, before);
    }
  }

  /**
   * Returns the parts of `taken` that other members would own if void tokens counted, sorted and disjoint. A token (an
   * admin's record of ownership) is void if a dismissed admin signed it and no current admin's seal lists it as valid.
   * Such a token may have replaced the only record of a transfer, which an ejected giver cannot repeat
   * (`repeatVoided`). So the takeover leaves these parts to their receivers. The thief of an admin's key gains nothing
   * by this, because each member could get the same addresses by asking for them.
   */
  #ownedByVoidTokens(taken: readonly Range[]): readonly (Range & { readonly owner: PeerKey })[] {
    const { ring, authority, identity } = this.#replica;
    const dismissed = authority.dismissals();
    const voidTokens = ring?.records.waitingRecords(
      ({ author, value }) => value.kind === "token" && dismissed.has(author),
    );
    if (!ring || !voidTokens?.length) return [];
    const members = new Set(authority.members().map(({ peer }) => peer));
    const { claims } = computeOwnership(ring.genesis, [...ring.records.records(), ...voidTokens]);
    return claims.flatMap((claim) => {
      const owner = claim.owners.find((key) => members.has(key));
      if (owner === undefined || owner === identity.key) return [];
      const blocks = within(taken, claim).flatMap(alignedBlocks);
      return blocks
        .filter(
          (prefix) => this.#replica.hasRoomFor(prefix) && mayOwn(this.#replica.usableBy(owner), rangeOfCidr(prefix)),
        )
        .map((prefix) => ({ ...rangeOfCidr(prefix), owner }));
    });
  }

  /**
   * Resolves disputes. All other claimants give the disputed addresses to the first claimant, except for the addresses
   * that their own containers have. The first claimant gives those addresses to the claimant that uses them. An address
   * that two containers have stays disputed until one of them releases it.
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
      const offered = first === self ? this.#replica.usedBy(second, dispute).slice(0, yieldedMax) : [dispute];
      const unused = offered
        .flatMap((range) => without(range, used))
        .flatMap(alignedBlocks)
        .filter((prefix) => this.#replica.hasRoomFor(prefix))
        .map(rangeOfCidr);
      if (unused.length === 0) continue;
      this.#replica.assign(unused, first === self ? second : first, 0, claims);
      yielded++;
      if (yielded === yieldedMax) return;
    }
  }

  /**
   * Repeats this host's transfers of addresses whose records became void. That happens if a dismissed admin signed or
   * confirmed a transfer, and its successor did not know the record. By the older records this host then owns the
   * addresses again, while the receiver's containers use them. So this host gives them again, except those of its own
   * containers. It does so only once, because the receiver may know other void records, by which it gives the addresses
   * back.
   */
  repeatVoided(): void {
    const { voided, identity } = this.#replica;
    if (voided.length === 0 || this.#repeatedIn === this.#replica.ownership) return;
    this.#replica.voided = voided.flatMap((claim) => {
      const { claims = [] } = this.#replica.ownership ?? {};
      const older = overlapping(claims, claim).filter(
        (current) => areSameItems(current.owners, [identity.key]) && compareClaimAge(current, claim) < 0,
      );
      if (older.length === 0 || claim.owners.includes(identity.key)) return claim;
      // A key that only the dismissed admin admitted may be its invention.
      if (!this.#replica.authority.wasMember(claim.owners[0] as PeerKey)) return claim;
      const unused = within(older, claim).flatMap((range) => without(range, this.#assigned.usedRanges()));
      // Only the age of our own record can be trusted: a stolen admin could choose one that overrides later transfers.
      const replaced = claim.author === identity.key ? older.map((current) => justBefore(claim, current)) : older;
      this.#replica.assign(unused, claim.owners[0] as PeerKey, 0, replaced);
      return without(claim, unused).map((rest) => ({ ...claim, ...rest }));
    });
    this.#repeatedIn = this.#replica.ownership;
  }

  /**
   * Writes this host's record of used addresses if allocations changed, or if the record is missing, as after an
   * admin's takeover of addresses removed it.
   */
  writeUsage(): void {
    const { ring, identity } = this.#replica;
    if (!ring) return;
    const known = ring.usageOf(identity.key);
    if (!this.#assigned.takeChanged() && known !== undefined) return;
    this.#replica.writeUsage(this.#assigned.usage(ring.genesis.range, known));
  }

  /**
   * Reconciles a store that was restored from a backup with `newer`, a usage record that this host wrote after the
   * backup. Returns the number of addresses that become withheld: marked as used by an unknown container.
   *
   * All addresses that `newer` lists as used are withheld, even if the store names a container: they may have another
   * container now. Addresses that it lists as free were released, unless this launch may have assigned addresses
   * already (`gave`): then the allocated ones are withheld too. All free addresses are quarantined from now on, because
   * the time of their release is unknown.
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
   * Returns the addresses of the mesh's range that local containers have, but that another host owns. Only a change of
   * the ring can create such addresses, because a host assigns only addresses that it owns.
   */
  foreignAllocations(): readonly Ipv4[] {
    const { ring } = this.#replica;
    if (!ring) return [];
    const { ownership } = ring;
    if (this.#foreign?.ownership !== ownership) {
      const known: readonly Range[] = mergeRanges([...this.#replica.owned(), ...ownership.disputes]);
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

/**
 * Returns `current` as if it were one step older than `voided`, so that the transfer that follows it is as new as the
 * void record. That record may have replaced valid ones, which other hosts send again, and which would override an older
 * transfer. If `voided` comes from a takeover, `current` stays as it is, because no transfer can begin an epoch.
 */
function justBefore(voided: RangeClaim, current: RangeClaim): RangeClaim {
  const age = { epoch: voided.epoch, version: voided.version - versionStep };
  return age.version >= 0 && compareClaimAge(age, current) > 0 ? { ...current, ...age } : current;
}
