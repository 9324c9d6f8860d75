/**
 * The holder of each address, as containers see it: the routers' answers, kept outside of every router. An address is
 * held from the answer that gave it until its release is asked for, through every crash; the same owner must get the
 * same address again. A host that was replaced or given away holds nothing.
 */
import { type Cidr, cidrSize, formatIpv4, type Ipv4 } from "../../base/address.ts";
import { type Millis, never } from "../../base/time.ts";
import { type AddressOwner, addressOwner } from "../../features/containers/owners.ts";
import type { Range } from "../../ipam-crdt/range.ts";

/** A container's interface on one host. */
export interface Holder {
  readonly host: number;
  readonly container: string;
  /** The container runs on, but the stores have forgotten it. A later request with this name is for the same container. */
  readonly orphan?: string;
}

/** These containers have no interface, so they reserve their addresses as clients of the API. Others would be released. */
export function ownerOf(container: string): AddressOwner {
  return addressOwner(container, "eth0");
}

/** A freed address is quarantined for 60 s before another container gets it, on any host; by a clock that may run a little fast. */
const quarantineMs: Millis = 58_000;
/** The time until other hosts learn of an allocation: deltas are delayed a little, and links have latency. */
const toldWithinMs: Millis = 500;

export class AddressLedger {
  /** More than one holder only after a rule was broken. */
  readonly #holders = new Map<Ipv4, readonly Holder[]>();
  readonly #held = new Map<string, Ipv4>();
  readonly #givenAt = new Map<Ipv4, Millis>();
  /** No container has them, but a router may count them as used or quarantined. */
  readonly #forgotten = new Set<Ipv4>();
  readonly #uncertain: Range[] = [];
  readonly #changes: { readonly host: number; readonly address: Ipv4; readonly at: Millis }[] = [];
  /** Until when each address would be reserved, had the ledger not let it go (`orphan`, `endQuarantines`). */
  readonly #waivedUntil = new Map<Ipv4, Millis>();
  #orphans = 0;
  /** Containers that got their address in the time that a restore erased, and whose router has not claimed it yet. */
  readonly #unclaimed = new Set<Holder>();
  readonly #freedAt = new Map<Ipv4, Holder & { readonly at: Millis }>();

  get size(): number {
    return this.#holders.size;
  }

  /**
   * Addresses of the range that a router may choose, that no container has, that are not quarantined, and that no router may reserve for a container that
   * is gone.
   */
  freeIn(now: Millis, range: Cidr): number {
    const isInside = (address: Ipv4) =>
      address >= range.address && address < range.address + cidrSize(range.prefixLength);
    const taken = new Set([...this.#holders.keys(), ...this.#forgotten].filter(isInside));
    for (const [address, { at }] of this.#freedAt) if (now - at < quarantineMs && isInside(address)) taken.add(address);
    for (const { start, end } of this.#uncertain) {
      for (let address = Math.max(start, range.address); address < end && isInside(address); address++)
        taken.add(address);
    }
    const edges = [range.address, range.address + cidrSize(range.prefixLength) - 1];
    for (const edge of edges) taken.add(edge);
    for (let address = range.address; isInside(address); address++) if (endsIn0Or255(address)) taken.add(address);
    return cidrSize(range.prefixLength) - taken.size;
  }

  heldBy(holder: Holder): Ipv4 | undefined {
    return this.#held.get(nameOf(holder));
  }

  heldAddresses(): readonly (readonly [Ipv4, Holder])[] {
    return [...this.#holders].flatMap(([address, holders]) => holders.map((holder) => [address, holder] as const));
  }

  duplicates(): ReadonlyMap<Ipv4, readonly Holder[]> {
    return new Map([...this.#holders].filter(([, holders]) => holders.length > 1));
  }

  quarantined(now: Millis): readonly Ipv4[] {
    return [...this.#freedAt].flatMap(([address, { at }]) => (now - at < quarantineMs ? address : []));
  }

  /** Whether the address is free only because a fault made the routers forget its holder or its quarantine. */
  isWaived(now: Millis, address: Ipv4): boolean {
    return this.#forgotten.has(address) && now < (this.#waivedUntil.get(address) ?? 0);
  }

  /** The hosts whose containers have the address, or released it last. */
  hostsOf(address: Ipv4): readonly number[] {
    return [...(this.#holders.get(address) ?? []), this.#freedAt.get(address)].flatMap((one) => one?.host ?? []);
  }

  /** The addresses that the host assigned or released from then on. */
  changedSince(host: number, at: Millis): readonly Ipv4[] {
    return this.#changes.flatMap((change) => (change.host === host && change.at >= at ? change.address : []));
  }

  /** An answer gave `address` to `holder`; gives the rule that this breaks, if any. `chosen`: the caller named it. */
  give(now: Millis, holder: Holder, address: Ipv4, range: Cidr, chosen: boolean): string | undefined {
    const name = nameOf(holder);
    // A container may claim an address whose owner the store forgot: the store cannot know that it was another one.
    const isSame = (other: Holder) =>
      nameOf(other) === name ||
      other.orphan === name ||
      (chosen && other.orphan !== undefined && other.host === holder.host);
    const holders = this.#holders.get(address) ?? [];
    const others = holders.filter((other) => !isSame(other));
    const isNew = others.length === holders.length;
    const broken =
      isNew && others[0]
        ? `${formatIpv4(address)} given to ${name} while ${nameOf(others[0])} holds it`
        : this.#brokenBy(now, name, address, range, { chosen, isNew });
    const before = this.#held.get(name);
    if (before !== undefined && before !== address && !chosen) this.#remove(before, holder);
    if (isNew) this.#changes.push({ host: holder.host, address, at: now });
    this.#holders.set(address, [...others, holder]);
    this.#held.set(name, address);
    this.#givenAt.set(address, now);
    this.#forgotten.delete(address);
    return broken;
  }

  #brokenBy(
    now: Millis,
    name: string,
    address: Ipv4,
    range: Cidr,
    { chosen, isNew }: { readonly chosen: boolean; readonly isNew: boolean },
  ): string | undefined {
    const text = formatIpv4(address);
    const before = this.#held.get(name);
    if (before !== undefined && before !== address && !chosen) {
      return `${name} held ${formatIpv4(before)} and was given ${text}: the first one is lost`;
    }
    const offset = address - range.address;
    const size = cidrSize(range.prefixLength);
    if (offset <= 0 || offset >= size - 1) return `${text} is no host's address in the range`;
    if (!chosen && isNew && endsIn0Or255(address)) return `${text} was given to ${name}, which did not ask for it`;
    const freed = this.#freedAt.get(address);
    const moved = freed !== undefined && nameOf(freed) !== name;
    if (moved && isNew && !chosen && now - freed.at < quarantineMs) {
      return `${text} was freed by ${nameOf(freed)} ${Math.round(now - freed.at)} ms ago and given to ${name}`;
    }
    return undefined;
  }

  #remove(address: Ipv4, holder: Holder): void {
    const left = (this.#holders.get(address) ?? []).filter((other) => nameOf(other) !== nameOf(holder));
    if (left.length > 0) this.#holders.set(address, left);
    else this.#holders.delete(address);
  }

  /** The owner forgot which of these addresses it had assigned, and may quarantine them. */
  markUncertain(ranges: readonly Range[]): void {
    this.#uncertain.push(...ranges);
  }

  /** The holder asked for release: from now on it does not use the address, whatever becomes of the request. */
  release(now: Millis, holder: Holder): void {
    const address = this.heldBy(holder);
    if (address === undefined) return;
    this.#remove(address, holder);
    this.#changes.push({ host: holder.host, address, at: now });
    this.#held.delete(nameOf(holder));
    this.#freedAt.set(address, { ...holder, at: now });
  }

  /** The router released the address of a container that ran on unseen, so that container counts as gone. */
  endUnseen(holder: Holder, address: Ipv4): void {
    const unseen = this.#holders.get(address)?.find(({ orphan }) => orphan === nameOf(holder));
    if (!unseen) return;
    this.#remove(address, unseen);
    this.#freedAt.delete(address);
  }

  /**
   * The host's containers run on without a record. Only a store that remembers a container gives it its address again.
   * An address that was assigned a moment ago may be unknown to all others: losing it is not a violation.
   */
  orphan(now: Millis, host: number): void {
    for (const [address, holder] of this.heldAddresses()) {
      if (holder.host !== host || holder.orphan) continue;
      const name = nameOf(holder);
      this.#held.delete(name);
      this.#remove(address, holder);
      if (now - (this.#givenAt.get(address) ?? 0) < toldWithinMs) {
        this.#forgotten.add(address);
        this.#waivedUntil.set(address, never);
        continue;
      }
      const orphan = { host, container: `orphan ${++this.#orphans}`, orphan: name };
      this.#holders.set(address, [...(this.#holders.get(address) ?? []), orphan]);
    }
  }

  /** The host's store is an old copy. The addresses that it assigned from `since` on are only on the containers' interfaces. */
  awaitClaims(host: number, since: Millis): void {
    const changed = new Set(this.changedSince(host, since));
    for (const [address, holder] of this.heldAddresses())
      if (holder.host === host && !holder.orphan && changed.has(address)) this.#unclaimed.add(holder);
  }

  /** The router has stored the address that it found on the container's interface. */
  claimed(holder: Holder): void {
    this.#unclaimed.delete(holder);
  }

  /** The host's containers ended with its power. An address that its router had not claimed yet is in no store and on no interface. */
  forgetUnclaimed(now: Millis, host: number): void {
    for (const [address, holder] of this.heldAddresses()) {
      if (holder.host !== host || !this.#unclaimed.delete(holder)) continue;
      this.#remove(address, holder);
      this.#held.delete(nameOf(holder));
      this.#forgotten.add(address);
      this.#waivedUntil.set(address, now + quarantineMs);
    }
  }

  /** The addresses that the host released leave quarantine: its clock jumped, or no host remembers the release. */
  endQuarantines(host: number): void {
    for (const [address, freed] of this.#freedAt) {
      if (freed.host !== host) continue;
      this.#freedAt.delete(address);
      this.#forgotten.add(address);
      this.#waivedUntil.set(address, freed.at + quarantineMs);
    }
  }

  /** Hours have passed. A router that was off meanwhile may still keep these addresses in quarantine. */
  endAllQuarantines(): void {
    for (const address of this.#freedAt.keys()) this.#forgotten.add(address);
    this.#freedAt.clear();
  }

  /** The host lost everything that it held: it was replaced, or its space was taken over while it was gone. */
  forgetHost(host: number): void {
    for (const [address, holder] of this.heldAddresses()) {
      if (holder.host !== host) continue;
      this.#remove(address, holder);
      this.#held.delete(nameOf(holder));
      this.#forgotten.add(address);
    }
  }
}

function endsIn0Or255(address: Ipv4): boolean {
  return (address + 1) % 256 < 2;
}

function nameOf(holder: Holder): string {
  return `h${holder.host + 1}/${holder.container}`;
}
