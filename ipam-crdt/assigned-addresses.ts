/**
 * The addresses that this host gave to its containers, and which one is next. It does not know the ring: callers pass the
 * ranges that belong to this host.
 *
 *   allocated    a container has it
 *   withheld     in use according to other hosts, while our store does not know the container; kept until claimed or released
 *   quarantined  released less than `quarantineMs` ago
 *   leased       a container with its lease key had it last and may have it again, also during the quarantine (decision 0113)
 *
 * The next address is the lowest that was never given in a block already begun, then the least recently released, then the
 * lowest of a new block. So an address is not used again at once, while caches, names and policies still know its old
 * container, and usage records stay short. Durable under `ipam/allocation/`, `ipam/quarantine/`, `ipam/lease/` and
 * `ipam/forgot`. Cost of a pick: O(our ranges + leases), and O(addresses given) for a cautious host.
 */

import type { Cidr, Ipv4 } from "../base/address.ts";
import type { DurableState } from "../base/machine.ts";
import { getOrCreate } from "../base/maps.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import { isChoosable } from "./address-checks.ts";
import { type AddressOwner, floatingOwner } from "./ipam-types.ts";
import type { Outbox } from "./outbox.ts";
import { contains, isWithinAny, joined, type Range, randomBlock, within } from "./range.ts";
import { type Block, blockSize, floatingMax, type Usage } from "./record.ts";
import { decodeAllocation, encodeAllocation, hex8 } from "./wire.ts";

export const quarantineMs: Millis = 60_000;
/** Freed addresses that are remembered in order; the oldest is forgotten and counts as never given. */
const freedMax = 65_536;
/** The most addresses that a host is assumed to give before others learn of them. More would exhaust small ranges. */
const untoldMax = 32;
/** Draws of a random address. If they all fail, our ranges are nearly full. */
const drawsMax = 8;
/** Ranges for which it is remembered how far they are given. */
const cursorsMax = 4_096;

const allocationPrefix = "ipam/allocation/";
const quarantinePrefix = "ipam/quarantine/";
const leasePrefix = "ipam/lease/";
/** Present from the discovery that the store is an old copy until it has caught up. */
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
  readonly #outbox: Outbox;
  readonly #allocated = new Map<Ipv4, Allocation>();
  readonly #byOwner = new Map<string, Set<Ipv4>>();
  #allocations: Allocations | undefined;
  readonly #withheld = new Set<Ipv4>();
  /** Given or confirmed to containers in this launch, so newer than anything that our store may have lost. */
  readonly #told = new Set<Ipv4>();
  /** When each was freed, oldest first. */
  readonly #freed = new Map<Ipv4, Millis>();
  /** The part of `#freed` that we asked another host for. */
  readonly #claimed = new Set<Ipv4>();
  /** The lease key of allocated and freed addresses. */
  readonly #leases = new Map<Ipv4, string>();
  /** The number of given or freed addresses in each block that has any. */
  readonly #begun = new Map<Ipv4, number>();
  /** For the start of a range: all addresses from there up to this one were given once. Few ever become fresh again. */
  readonly #givenUpTo = new Map<Ipv4, Ipv4>();
  /** Undefined until it is set in this launch. */
  #borrowed: readonly Ipv4[] | undefined;
  #hasForgotten = false;
  /** Our ranges when an old copy of the store had caught up, until `quarantineUntold` has used them. */
  #forgottenIn: readonly Range[] = [];
  /** Whether anything changed since `takeChanged`. */
  #isChanged = true;

  constructor(outbox: Outbox) {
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

  /** Replaces the earlier list. */
  borrow(addresses: readonly Ipv4[]): void {
    this.#borrowed = addresses;
    this.#isChanged = true;
  }

  isWithheld(address: Ipv4): boolean {
    return this.#withheld.has(address);
  }

  /** Allocated or withheld. */
  isUsed(address: Ipv4): boolean {
    return this.#allocated.has(address) || this.#withheld.has(address);
  }

  /** How long the address stays in quarantine; 0: it is not quarantined. */
  quarantineLeftMs(address: Ipv4, now: Millis): Millis {
    return Math.max(0, (this.#freed.get(address) ?? -quarantineMs) + quarantineMs - now);
  }

  /** Addresses of `owner`, ascending; with an empty interface all of the container's. */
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

  /** The same list until an allocation changes. */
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

  /** Ends the other leases of `leaseKey`. An address that is not allocated gets no new lease. */
  lease(leaseKey: string, addresses: readonly Ipv4[]): void {
    for (const [address, present] of this.#leases)
      if (present === leaseKey && !addresses.includes(address)) this.#endLease(address);
    for (const address of addresses.filter((one) => this.#allocated.has(one))) {
      this.#leases.set(address, leaseKey);
      const stored = { container: leaseKey, interface: "", prefixLength: 32, withheld: false };
      this.#outbox.persist(leasePrefix + hex8(address), encodeAllocation(stored));
    }
  }

  #endLease(address: Ipv4): void {
    if (this.#leases.delete(address)) this.#outbox.persist(leasePrefix + hex8(address), undefined);
  }

  /** Ends the address's lease, unless it is that of `leaseKey`. */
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

  /** The address was returned to the container in a reply. */
  told(address: Ipv4): void {
    this.#told.add(address);
  }

  /** A container of ours has it, and we do not know which. False when that was known, or the container is. */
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

  /** We asked its owner for this one address. The owner gives it even if it is quarantined there, so we quarantine it too. */
  quarantineClaimed(address: Ipv4, now: Millis): void {
    if (!this.isUsed(address)) this.#endLease(address);
    this.#storeQuarantine(address, now, quarantineReason.claimed);
  }

  #storeQuarantine(address: Ipv4, now: Millis, reason: QuarantineReason): void {
    if (this.isUsed(address)) return;
    this.#quarantine(address, now, reason === quarantineReason.claimed);
    this.#outbox.persist(quarantinePrefix + hex8(address), Uint8Array.of(reason));
  }

  /** Our store is an old copy. Other hosts may not know the addresses that we gave last, so those are quarantined too. */
  forgot(): void {
    this.#hasForgotten = true;
    this.#outbox.persist(forgotKey, Uint8Array.of(1));
  }

  /**
   * The store check has ended, and we own or dispute `ours` (sorted). Ends the quarantine of other hosts' addresses, because their
   * owner knows which of them are quarantined and does not donate those. Otherwise we would skip the space that it gives us, and ask
   * again until neither host has a usable address.
   */
  caughtUp(ours: readonly Range[]): void {
    for (const address of this.#freed.keys())
      if (!isWithinAny(ours, address) && !this.#claimed.has(address)) this.#forgetFreed(address);
    if (!this.#hasForgotten) return;
    this.#hasForgotten = false;
    this.#forgottenIn = ours;
    this.#outbox.persist(forgotKey, undefined);
  }

  /** Once after `forgot`: quarantines the addresses of `ours` that would have been next. Space that we got later is not affected. */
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
   * Which address of `ours` (sorted) goes next; `undefined` when all are used, quarantined or leased, or may not be chosen. A cautious
   * host passes `random`: it may have given a block away and forgotten it, and the receiver uses the lowest addresses. So it
   * continues after an address of its own, or begins at a random place.
   */
  pick(ours: readonly Range[], now: Millis, random?: Random): Ipv4 | undefined {
    this.quarantineUntold(ours, now);
    const fresh = this.#lowestNeverGiven(ours);
    if (random && fresh !== undefined)
      return this.#afterGiven(ours) ?? this.#leastRecentlyFreed(ours, now, false) ?? this.#drawn(ours, random) ?? fresh;
    if (fresh !== undefined && (this.#begun.get(blockOf(fresh)) ?? 0) > 0) return fresh;
    return this.#leastRecentlyFreed(ours, now, false) ?? fresh;
  }

  /** The address of `ours` that loses its lease if there is no other. */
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

  /** The lowest address that was never given, and follows one of its block that was. */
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

  /** The addresses that cannot be donated, as sorted ranges: used and quarantined ones, and on request leased ones. */
  busyRanges(now: Millis, keepsLeases: boolean): readonly Range[] {
    const busy = [...this.#allocated.keys(), ...this.#withheld, ...(keepsLeases ? this.#leases.keys() : [])];
    for (const [address, freedAt] of this.#freed) if (now < freedAt + quarantineMs) busy.push(address);
    return joined(busy.map((address) => ({ start: address, end: address + 1 })));
  }

  usedRanges(): readonly Range[] {
    const used = [...this.#allocated.keys(), ...this.#withheld];
    return joined(used.map((address) => ({ start: address, end: address + 1 })));
  }

  /**
   * The used addresses of `range`, in each block where any was given that we remember. The borrowed addresses of
   * `before` stay until this launch sets them, so that a restart interrupts no traffic.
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

  #block(start: Ipv4, range: Range): Block {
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
    getOrCreate(this.#byOwner, ownerKey(allocation.owner), () => new Set<Ipv4>()).add(address);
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

  /** The address counts as never given. */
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
