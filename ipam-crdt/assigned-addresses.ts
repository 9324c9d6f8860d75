/**
 * Tracks the addresses that this host assigned to its containers, and chooses the next address. This class does not
 * know the ring: callers pass the ranges that belong to this host. An address can be:
 *
 *   allocated    a container has it
 *   withheld     in use according to other hosts, by a container that our store lacks; kept until claimed or released
 *   quarantined  released less than `quarantineMs` ago
 *   leased       kept for the lease key of its last container, which may reuse it even in quarantine (ipam-crdt/README.md#leases)
 *
 * The next address is the lowest never-assigned address in a block that is already in use, then the least recently
 * released address, then the lowest address of a new block. So an address is not reused at once, while caches, names
 * and policies still know its old container, and usage records stay short. The state is stored under
 * `ipam/allocation/`, `ipam/quarantine/`, `ipam/lease/` and `ipam/forgot`. Cost of a pick: O(our ranges + leases), and
 * O(addresses assigned) while the store may be outdated (store-check.ts).
 */

import type { Cidr, Ipv4 } from "../base/address.ts";
import type { DurableState } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import { isChoosable } from "./address-checks.ts";
import { type AddressOwner, floatingOwner } from "./ipam-types.ts";
import type { IpamOutbox } from "./outbox.ts";
import { contains, isWithinAny, mergeRanges, type Range, randomBlock, within } from "./range.ts";
import { blockSize, floatingMax, type Usage, type UsageBlock } from "./record.ts";
import { decodeAllocation, encodeAllocation, hex8 } from "./wire.ts";

export const quarantineMs: Millis = 60_000;
/** How many released addresses are remembered. Beyond that, the oldest is forgotten and counts as never assigned. */
const freedMax = 65_536;
/**
 * How many addresses a host is assumed to assign before other hosts learn of them. After the store was restored from a
 * backup, this many addresses are quarantined. A higher number would exhaust small ranges.
 */
const untoldMax = 32;
/** How many random addresses are tried. If none of them is free, this host's ranges are nearly full. */
const drawsMax = 8;
/** The maximum number of ranges for which the position of the lowest never-assigned address is cached. */
const cursorsMax = 4_096;

const allocationPrefix = "ipam/allocation/";
const quarantinePrefix = "ipam/quarantine/";
const leasePrefix = "ipam/lease/";
/**
 * A marker in the store. It is set when the store turns out to be outdated (restored from a backup), and deleted when
 * the missing records have arrived.
 */
const forgotKey = "ipam/forgot";

/** Why an address is in quarantine. This number is the stored value. */
const quarantineReason = { released: 1, claimed: 2 } as const;
type QuarantineReason = (typeof quarantineReason)[keyof typeof quarantineReason];

interface Allocation {
  readonly owner: AddressOwner;
  readonly prefixLength: number;
}

type Allocations = readonly { readonly owner: AddressOwner; readonly addresses: readonly Cidr[] }[];

export class AssignedAddresses {
  readonly #outbox: IpamOutbox;
  readonly #allocated = new Map<Ipv4, Allocation>();
  readonly #byOwner = new Map<string, Set<Ipv4>>();
  #allocations: Allocations | undefined;
  readonly #withheld = new Set<Ipv4>();
  /**
   * Addresses that a reply has given to their containers since this launch. That is newer than any record that a
   * restored store lacks, so these addresses are never withheld.
   */
  readonly #told = new Set<Ipv4>();
  /** The time at which each remembered address was released, oldest first. */
  readonly #freed = new Map<Ipv4, Millis>();
  /** The addresses in `#freed` that are quarantined because this host asked their owner for them. */
  readonly #claimed = new Set<Ipv4>();
  /** The lease key (a hash of the container's name and labels) of allocated and released addresses. */
  readonly #leases = new Map<Ipv4, string>();
  /** For each block of `blockSize` addresses, by its start: how many are used or in `#freed`. No entry for zero. */
  readonly #begun = new Map<Ipv4, number>();
  /**
   * Caches, by the start of a range, the address below which all addresses of the range were assigned before.
   * The cache is rarely cleared, because few addresses ever count as never assigned again.
   */
  readonly #givenUpTo = new Map<Ipv4, Ipv4>();
  /** The floating addresses that local containers may use. Undefined until `borrow` is called in this launch. */
  #borrowed: readonly Ipv4[] | undefined;
  #hasForgotten = false;
  /**
   * The ranges that this host owned when its restored store had received the missing records. `quarantineUntold`
   * empties the list.
   */
  #forgottenIn: readonly Range[] = [];
  /** Whether anything changed since `takeChanged`. */
  #isChanged = true;

  constructor(outbox: IpamOutbox) {
    this.#outbox = outbox;
  }

  /** Loads the stored state. Quarantines restart, because the elapsed time is unknown. */
  open(durable: DurableState, now: Millis): void {
    for (const key of durable.keys(allocationPrefix)) {
      const address = Number.parseInt(key.slice(allocationPrefix.length), 16);
      const stored = decodeAllocation(durable.get(key) ?? new Uint8Array(0));
      if (!stored.ok) continue;
      const { container, interface: name, prefixLength, withheld } = stored.value;
      if (withheld) this.#withheld.add(address);
      else this.#remember(address, { owner: { container, interface: name }, prefixLength });
      this.#begin(address, 1);
    }
    for (const key of durable.keys(quarantinePrefix)) {
      const address = Number.parseInt(key.slice(quarantinePrefix.length), 16);
      this.#quarantine(address, now, durable.get(key)?.[0] === quarantineReason.claimed);
    }
    for (const key of durable.keys(leasePrefix)) {
      const stored = decodeAllocation(durable.get(key) ?? new Uint8Array(0));
      if (stored.ok) this.#leases.set(Number.parseInt(key.slice(leasePrefix.length), 16), stored.value.container);
    }
    this.#hasForgotten = durable.get(forgotKey) !== undefined;
  }

  holder(address: Ipv4): AddressOwner | undefined {
    return this.#allocated.get(address)?.owner;
  }

  /** Sets the floating addresses that this host's containers may use, replacing the earlier list. */
  borrow(addresses: readonly Ipv4[]): void {
    this.#borrowed = addresses;
    this.#isChanged = true;
  }

  isWithheld(address: Ipv4): boolean {
    return this.#withheld.has(address);
  }

  /** Whether the address is allocated or withheld. */
  isUsed(address: Ipv4): boolean {
    return this.#allocated.has(address) || this.#withheld.has(address);
  }

  /** Returns how long the address stays in quarantine, or 0 if it is not quarantined. */
  quarantineLeftMs(address: Ipv4, now: Millis): Millis {
    return Math.max(0, (this.#freed.get(address) ?? -quarantineMs) + quarantineMs - now);
  }

  /** Returns the addresses of `owner`, ascending. An empty `owner.interface` matches all of the container's. */
  of(owner: AddressOwner): readonly Cidr[] {
    const found: Cidr[] = [];
    for (const address of this.#addressesOf(owner)) {
      const allocation = this.#allocated.get(address);
      if (allocation) found.push({ address, prefixLength: allocation.prefixLength });
    }
    return found.toSorted((a, b) => a.address - b.address);
  }

  #addressesOf(owner: AddressOwner): Ipv4[] {
    if (owner.interface !== "") return [...(this.#byOwner.get(ownerKey(owner)) ?? [])];
    return [...this.#byOwner].filter(([key]) => key.startsWith(`${owner.container}\0`)).flatMap(([, set]) => [...set]);
  }

  /** Returns all owners with their addresses. The same array is returned until an allocation changes. */
  allocations(): Allocations {
    this.#allocations ??= [...this.#byOwner.values()].flatMap((addresses) => {
      const [first] = addresses;
      const owner = first === undefined ? undefined : this.holder(first);
      return owner ? [{ owner, addresses: this.of(owner) }] : [];
    });
    return this.#allocations;
  }

  get withheld(): readonly Ipv4[] {
    return [...this.#withheld];
  }

  /** Allocated addresses, in no order. */
  allocated(): IterableIterator<Ipv4> {
    return this.#allocated.keys();
  }

  get leases(): ReadonlyMap<Ipv4, string> {
    return this.#leases;
  }

  /** Leases those `addresses` that are allocated to `leaseKey`, and ends that key's leases of all other addresses. */
  lease(leaseKey: string, addresses: readonly Ipv4[]): void {
    for (const [address, present] of this.#leases)
      if (present === leaseKey && !addresses.includes(address)) this.#endLease(address);
    for (const address of addresses.filter((candidate) => this.#allocated.has(candidate))) {
      this.#leases.set(address, leaseKey);
      const stored = { container: leaseKey, interface: "", prefixLength: 32, withheld: false };
      this.#outbox.persist(leasePrefix + hex8(address), encodeAllocation(stored));
    }
  }

  #endLease(address: Ipv4): void {
    if (this.#leases.delete(address)) this.#outbox.persist(leasePrefix + hex8(address), undefined);
  }

  /** Assigns an address to `owner` and stores that. A lease of the address ends, unless it belongs to `leaseKey`. */
  allocate(owner: AddressOwner, { address, prefixLength }: Cidr, leaseKey?: string): void {
    if (this.#leases.get(address) !== leaseKey) this.#endLease(address);
    this.#endQuarantine(address);
    if (!this.isUsed(address)) this.#begin(address, 1);
    this.#withheld.delete(address);
    this.#remember(address, { owner, prefixLength });
    this.told(address);
    const stored = { container: owner.container, interface: owner.interface, prefixLength, withheld: false };
    this.#outbox.persist(allocationPrefix + hex8(address), encodeAllocation(stored));
    this.#isChanged = true;
  }

  /** Records that the address was returned to its container in a reply during this launch. */
  told(address: Ipv4): void {
    this.#told.add(address);
  }

  /**
   * Marks an address as used by an unknown container of this host. Returns false, and changes nothing, if the address
   * is withheld already or was returned to a container since this launch.
   */
  withhold(address: Ipv4): boolean {
    if (this.#withheld.has(address) || this.#told.has(address)) return false;
    this.#endQuarantine(address);
    this.#endLease(address);
    if (this.#allocated.has(address)) this.#forgetHolder(address);
    else this.#begin(address, 1);
    this.#withheld.add(address);
    const stored = { container: "", interface: "", prefixLength: 32, withheld: true };
    this.#outbox.persist(allocationPrefix + hex8(address), encodeAllocation(stored));
    this.#isChanged = true;
    return true;
  }

  #forgetHolder(address: Ipv4): void {
    const allocation = this.#allocated.get(address);
    if (!allocation) return;
    this.#allocated.delete(address);
    this.#allocations = undefined;
    this.#told.delete(address);
    const key = ownerKey(allocation.owner);
    const addresses = this.#byOwner.get(key);
    addresses?.delete(address);
    if (addresses?.size === 0) this.#byOwner.delete(key);
  }

  release(address: Ipv4, now: Millis): void {
    if (!this.isUsed(address)) return;
    this.#forgetHolder(address);
    this.#withheld.delete(address);
    this.#begin(address, -1);
    this.#outbox.persist(allocationPrefix + hex8(address), undefined);
    this.#storeQuarantine(address, now, quarantineReason.released);
    this.#isChanged = true;
  }

  /** Quarantines an unused address, because an unknown container may have had it until a moment ago. */
  quarantineUnused(address: Ipv4, now: Millis): void {
    this.#endLease(address);
    this.#storeQuarantine(address, now, quarantineReason.released);
  }

  /**
   * Quarantines an address that this host requests from its owner. The owner hands over a specifically requested
   * address even during its quarantine, so this host must keep other containers from it.
   */
  quarantineClaimed(address: Ipv4, now: Millis): void {
    if (!this.isUsed(address)) this.#endLease(address);
    this.#storeQuarantine(address, now, quarantineReason.claimed);
  }

  #storeQuarantine(address: Ipv4, now: Millis, reason: QuarantineReason): void {
    if (this.isUsed(address)) return;
    this.#quarantine(address, now, reason === quarantineReason.claimed);
    this.#outbox.persist(quarantinePrefix + hex8(address), Uint8Array.of(reason));
  }

  /**
   * Records that the store is outdated, because it was restored from a backup. Other hosts may not know the last
   * addresses that this host assigned after the backup, so `quarantineUntold` later quarantines the likely ones.
   */
  forgot(): void {
    this.#hasForgotten = true;
    this.#outbox.persist(forgotKey, Uint8Array.of(1));
  }

  /**
   * Call this when the check of the store (store-check.ts) has ended. `ours` are the sorted ranges that this host owns
   * or disputes.
   * Ends the quarantine of other hosts' addresses, because their owner knows which are quarantined and does not donate
   * those. Otherwise this host would skip the space that it receives, and ask again until neither host has a usable
   * address.
   */
  caughtUp(ours: readonly Range[]): void {
    for (const address of this.#freed.keys())
      if (!isWithinAny(ours, address) && !this.#claimed.has(address)) this.#forgetFreed(address);
    if (!this.#hasForgotten) return;
    this.#hasForgotten = false;
    this.#forgottenIn = ours;
    this.#outbox.persist(forgotKey, undefined);
  }

  /**
   * Quarantines the addresses of `ours` that would be assigned next, because a store restored from a backup may not
   * know that containers have them. It acts only once for each restore that `forgot` recorded. Space that this host
   * received later is not affected.
   */
  quarantineUntold(ours: readonly Range[], now: Millis): void {
    const uncertain = this.#forgottenIn.flatMap((range) => within(ours, range));
    if (uncertain.length === 0) return;
    this.#forgottenIn = [];
    for (let count = 0; count < untoldMax; count++) {
      const next = this.#lowestNeverGiven(uncertain);
      if (next === undefined) return;
      this.quarantineUnused(next, now);
    }
  }

  /**
   * Chooses the next address from `ours`, which is sorted. Returns undefined if all its addresses are used,
   * quarantined, leased or not choosable. A host whose store may be outdated (store-check.ts) passes `random`. It may
   * have donated a block and lost the record of that, and the block's receiver uses the lowest addresses. So such a
   * host continues after an address that it has assigned, or begins at a random place.
   */
  pick(ours: readonly Range[], now: Millis, random?: Random): Ipv4 | undefined {
    this.quarantineUntold(ours, now);
    const fresh = this.#lowestNeverGiven(ours);
    if (random && fresh !== undefined)
      return this.#afterGiven(ours) ?? this.#leastRecentlyFreed(ours, now, false) ?? this.#drawn(ours, random) ?? fresh;
    if (fresh !== undefined && (this.#begun.get(blockOf(fresh)) ?? 0) > 0) return fresh;
    return this.#leastRecentlyFreed(ours, now, false) ?? fresh;
  }

  /** Chooses the released address of `ours` that must lose its lease when no other address is free. */
  pickLeased(ours: readonly Range[], now: Millis): Ipv4 | undefined {
    return this.#leastRecentlyFreed(ours, now, true);
  }

  /** An unused address of `ours` that is leased to `leaseKey`. */
  leasedTo(leaseKey: string | undefined, ours: readonly Range[]): Ipv4 | undefined {
    for (const [address, present] of this.#leases)
      if (present === leaseKey && !this.isUsed(address) && isWithinAny(ours, address)) return address;
    return undefined;
  }

  #wasGiven(address: Ipv4): boolean {
    return this.isUsed(address) || this.#freed.has(address);
  }

  #isFresh(address: Ipv4): boolean {
    return !this.#wasGiven(address) && isChoosable(address);
  }

  /** Returns the lowest never-assigned address that directly follows an assigned address of the same block. */
  #afterGiven(ours: readonly Range[]): Ipv4 | undefined {
    for (const block of [...this.#begun.keys()].toSorted((a, b) => a - b))
      for (const { start, end } of within(ours, { start: block, end: block + blockSize }))
        for (let address = start + 1; address < end; address++)
          if (this.#wasGiven(address - 1) && this.#isFresh(address)) return address;
    return undefined;
  }

  #drawn(ours: readonly Range[], random: Random): Ipv4 | undefined {
    for (let draw = 0; draw < drawsMax; draw++) {
      const address = randomBlock(ours, 1, random)?.start;
      if (address !== undefined && this.#isFresh(address)) return address;
    }
    return undefined;
  }

  #lowestNeverGiven(ours: readonly Range[]): Ipv4 | undefined {
    for (const { start, end } of ours) {
      let address = this.#givenUpTo.get(start) ?? start;
      while (address < end && !this.#isFresh(address)) address++;
      if (this.#givenUpTo.size >= cursorsMax) this.#givenUpTo.clear();
      this.#givenUpTo.set(start, address);
      if (address < end) return address;
    }
    return undefined;
  }

  #leastRecentlyFreed(ours: readonly Range[], now: Millis, isLeased: boolean): Ipv4 | undefined {
    for (const [address, freedAt] of this.#freed) {
      if (now < freedAt + quarantineMs) return undefined;
      if (this.#leases.has(address) !== isLeased) continue;
      if (isChoosable(address) && ours.some((range) => contains(range, address))) return address;
    }
    return undefined;
  }

  /** Returns the sorted ranges that cannot be donated: used and quarantined addresses, and leases if `keepsLeases`. */
  busyRanges(now: Millis, keepsLeases: boolean): readonly Range[] {
    const busy = [...this.#allocated.keys(), ...this.#withheld, ...(keepsLeases ? this.#leases.keys() : [])];
    for (const [address, freedAt] of this.#freed) if (now < freedAt + quarantineMs) busy.push(address);
    return mergeRanges(busy.map((address) => ({ start: address, end: address + 1 })));
  }

  usedRanges(): readonly Range[] {
    const used = [...this.#allocated.keys(), ...this.#withheld];
    return mergeRanges(used.map((address) => ({ start: address, end: address + 1 })));
  }

  /**
   * Builds this host's usage record: a bitmap of the used addresses for each block of `range` that has used or released
   * addresses. Until `borrow` is called in this launch, the borrowed floating addresses are copied from `before`, the
   * previous record, so that a restart interrupts no traffic.
   */
  usage(range: Range, before?: Usage): Usage {
    const blocks = [...this.#begun.keys()].filter((start) => start < range.end && start + blockSize > range.start);
    return {
      kind: "usage",
      blocks: blocks.toSorted((a, b) => a - b).map((start) => this.#block(start, range)),
      floating: this.of(floatingOwner)
        .map(({ address }) => address)
        .slice(0, floatingMax),
      borrowed: (this.#borrowed ?? before?.borrowed ?? []).slice(0, floatingMax),
    };
  }

  #block(start: Ipv4, range: Range): UsageBlock {
    const halves: [number, number] = [0, 0];
    for (let i = 0; i < blockSize; i++)
      if (contains(range, start + i) && this.isUsed(start + i)) halves[i < 32 ? 0 : 1] += 2 ** (i & 31);
    return { start, usedLow: halves[0], usedHigh: halves[1] };
  }

  /** Whether addresses were given or freed since the last call. */
  takeChanged(): boolean {
    const isChanged = this.#isChanged;
    this.#isChanged = false;
    return isChanged;
  }

  #remember(address: Ipv4, allocation: Allocation): void {
    this.#allocated.set(address, allocation);
    this.#allocations = undefined;
    this.#byOwner.getOrInsertComputed(ownerKey(allocation.owner), () => new Set<Ipv4>()).add(address);
  }

  #quarantine(address: Ipv4, now: Millis, isClaimed: boolean): void {
    if (this.#freed.size >= freedMax) {
      const [oldest] = this.#freed.keys();
      if (oldest !== undefined) this.#forgetFreed(oldest);
    }
    if (!this.#freed.delete(address)) this.#begin(address, 1);
    this.#freed.set(address, now);
    if (isClaimed) this.#claimed.add(address);
    else this.#claimed.delete(address);
  }

  #endQuarantine(address: Ipv4): void {
    if (this.#freed.delete(address)) this.#begin(address, -1);
    this.#claimed.delete(address);
    this.#outbox.persist(quarantinePrefix + hex8(address), undefined);
  }

  /** Forgets that the address was released, so that it counts as never assigned. */
  #forgetFreed(address: Ipv4): void {
    this.#endQuarantine(address);
    this.#endLease(address);
    this.#givenUpTo.clear();
  }

  #begin(address: Ipv4, by: number): void {
    const block = blockOf(address);
    const count = (this.#begun.get(block) ?? 0) + by;
    if (count > 0) this.#begun.set(block, count);
    else this.#begun.delete(block);
  }
}

function blockOf(address: Ipv4): Ipv4 {
  return address - (address % blockSize);
}

function ownerKey(owner: AddressOwner): string {
  return `${owner.container}\0${owner.interface}`;
}
