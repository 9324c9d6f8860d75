/**
 * Answers requests for addresses. A request is answered at once if this host has a free address. Otherwise it waits for
 * the ring, for the check that this host's store is current (store-check.ts), or for space from another host.
 * Idempotent: a container that has an address of the subnet gets the same address again. At most `pendingMax` requests
 * wait, and they are retried in order at each step.
 */
import { type Cidr, formatCidr, formatIpv4, type Ipv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import {
  type AddressRefusal,
  addressRefusal,
  choosableCount,
  givable,
  holderText,
  inUse,
  isChoosable,
  outsideNetworks,
  wrongAddress,
  wrongSubnet,
} from "./address-checks.ts";
import type { AssignedAddresses } from "./assigned-addresses.ts";
import type { AddressOwner, HostTerms, IpamReply, IpamRequest } from "./ipam-types.ts";
import type { IpamOutbox } from "./outbox.ts";
import {
  alignedBlocks,
  contains,
  isWithinAny,
  mergeRanges,
  overlapping,
  type Range,
  rangeOfCidr,
  sizeOf,
  within,
  without,
} from "./range.ts";
import { usedIn } from "./record.ts";
import type { Replica } from "./replica.ts";
import type { Donor, SearchOutcome, SpaceRequests } from "./space-request.ts";

const pendingMax = 4_096;

/** The maximum number of peers that an error message lists by name. */
const namedMax = 4;

/**
 * The maximum number of retries after picking an address that another member's usage record lists. Each retry skips
 * the listed addresses of one block.
 */
const listedBlocksMax = 16;

/** How many blocks are compared to find the emptiest. Few, because rating a block reads all addresses in use. */
const blocksComparedMax = 16;
/**
 * How long this host stops asking peers for addresses outside a request's `avoid` list after such a search failed. The
 * pause is longer than the search for any other space that follows.
 */
const preferencePauseMs: Millis = 60_000;

/** A host that owns this many addresses of a subnet does not request more space in advance. */
const reserveMin = 16;
/** Hosts request space in advance only in subnets that have at least this many addresses for each member. */
const reserveRoomPerMember = 256;

type ReserveRequest = Extract<IpamRequest, { readonly kind: "reserve" }>;
type AllocateRequest = Extract<IpamRequest, { readonly kind: "allocate" }>;
type ClaimRequest = Extract<IpamRequest, { readonly kind: "claim" }>;
type Denial = Extract<SearchOutcome, { readonly kind: "denied" }>;

const remedy = "reconnect the host, or remove it permanently by passing its ID to weave host rm --now";

type AddressRequest = Exclude<IpamRequest, { readonly kind: "leave" }>;

/** A snapshot of the state of address management outside the allocator, for one step. */
export interface Moment {
  readonly now: Millis;
  /** Whether addresses may be assigned: peers have confirmed that the store is current, or the wait for them ended. */
  readonly mayGive: boolean;
  /**
   * Whether some member has not sent its records since the launch. This host's store may then be outdated, and list
   * addresses as free that the member uses.
   */
  readonly isCautious: boolean;
  readonly left: boolean;
  readonly present: ReadonlySet<PeerKey>;
}

export interface AllocatorOptions {
  /**
   * The configured range. Requests for a specific address are checked against it until the ring supplies the mesh's
   * range.
   */
  readonly range: Cidr;
  /** The subnet for requests that name no subnet. If undefined, they use the whole range. */
  readonly defaultSubnet: Cidr | undefined;
  readonly random: Random;
  /** Returns a peer's name for error messages. */
  nameOf(peer: PeerKey): string;
}

export class Allocator {
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  readonly #spaceRequests: SpaceRequests;
  readonly #outbox: IpamOutbox;
  readonly #options: AllocatorOptions;
  readonly #pending = new Map<number, AddressRequest>();
  /** Caches the searches' outcomes for one `serve`, so that a thousand requests for one range search it only once. */
  #searched = new Map<string, SearchOutcome>();
  /**
   * Until this time, peers are not asked for space outside a request's `avoid` list, because the last such search
   * failed.
   */
  #preferAgainAt: Millis = 0;

  constructor(
    replica: Replica,
    assigned: AssignedAddresses,
    spaceRequests: SpaceRequests,
    outbox: IpamOutbox,
    options: AllocatorOptions,
  ) {
    this.#replica = replica;
    this.#assigned = assigned;
    this.#spaceRequests = spaceRequests;
    this.#outbox = outbox;
    this.#options = options;
  }

  get pending(): ReadonlyMap<number, AddressRequest> {
    return this.#pending;
  }

  add(request: number, body: AddressRequest): void {
    if (this.#pending.size >= pendingMax) {
      this.#outbox.event("warn", "requests-full", { limit: pendingMax });
      this.#outbox.reply(
        request,
        addressRefusal("IPAM_BUSY", `${pendingMax} requests are already waiting; try again later`),
      );
      return;
    }
    this.#pending.set(request, body);
  }

  cancel(now: Millis, request: number): void {
    const body = this.#pending.get(request);
    this.#pending.delete(request);
    if (body?.kind === "claim") this.#assigned.quarantineClaimed(body.address.address, now);
  }

  /**
   * Updates which addresses are quarantined. Call it when the check of the store (store-check.ts) has ended, and this
   * host has the records that other hosts hold about it.
   */
  caughtUp(moment: Moment): void {
    const { identity, ownership } = this.#replica;
    this.#assigned.caughtUp(mergeRanges(ownership?.claims.filter(({ owners }) => owners.includes(identity.key)) ?? []));
    const subnet = this.#options.defaultSubnet ?? this.#replica.ring?.genesis.cidr;
    if (subnet) this.#assigned.quarantineUntold(this.#ownedWithin(givable(subnet)), moment.now);
  }

  /** Answers the pending requests that can be answered now. */
  serve(moment: Moment): void {
    this.#searched = new Map();
    for (const [request, body] of this.#pending) {
      const reply = this.#answer(moment, body);
      if (!reply) continue;
      this.#pending.delete(request);
      this.#outbox.reply(request, reply);
    }
  }

  #answer(moment: Moment, body: AddressRequest): IpamReply | undefined {
    switch (body.kind) {
      case "lookup":
        return { ok: true, addresses: this.#assigned.of(body.owner) };
      case "release":
        return this.#release(moment, body.owner, body.address);
      case "borrow": {
        const outside = body.addresses.map((address) => this.#outsideNetworks({ address, prefixLength: 32 }));
        if (outside.some(Boolean)) return outside.find(Boolean);
        this.#assigned.borrow(body.addresses);
        return { ok: true, done: true };
      }
      case "lease":
        this.#assigned.lease(body.leaseKey, body.addresses);
        return { ok: true, done: true };
      case "prime":
        return this.#replica.ring ? { ok: true, done: true } : undefined;
      case "allocate":
        return moment.left ? hasLeft : this.#allocate(moment, body);
      case "reserve":
        return moment.left ? hasLeft : this.#reserve(moment, body);
      case "claim":
        return moment.left ? hasLeft : this.#claim(moment, body);
    }
  }

  #release({ now }: Moment, owner: AddressOwner, address: Ipv4 | undefined): IpamReply {
    const held = this.#assigned.of(owner).filter((cidr) => address === undefined || cidr.address === address);
    for (const cidr of held) this.#assigned.release(cidr.address, now);
    if (held.length === 0 && address !== undefined && this.#assigned.isWithheld(address)) {
      this.#assigned.release(address, now);
      return { ok: true, addresses: [{ address, prefixLength: 32 }] };
    }
    return { ok: true, addresses: held };
  }

  #allocate(
    moment: Moment,
    { owner, subnet: asked, ipRange, avoid = [], leaseKey }: AllocateRequest,
  ): IpamReply | undefined {
    const range = this.#replica.ring?.genesis.cidr;
    if (!range) return undefined;
    const whole = asked ?? this.#options.defaultSubnet ?? range;
    const subnet = ipRange ?? whole;
    const wrong = wrongSubnet(subnet, range) ?? this.#outsideNetworks(subnet);
    if (wrong) return wrong;
    // Even a repeated request waits until the store is checked: a store that was restored from a backup may list an
    // address that was released since.
    if (!moment.mayGive) return undefined;
    const isOfSubnet = (cidr: Cidr) =>
      cidr.prefixLength === whole.prefixLength && contains(rangeOfCidr(whole), cidr.address);
    const held = this.#assigned.of(owner).find(isOfSubnet);
    if (held) this.#assigned.told(held.address);
    if (held) return { ok: true, addresses: [held] };
    const pickIn = (windows: readonly Range[] | undefined) =>
      windows && this.#pick(within(windows, givable(subnet)), moment);
    const preferred = preferredIn(subnet, avoid.flat());
    const ours = within(preferred ?? [rangeOfCidr(subnet)], givable(subnet)).flatMap((window) =>
      this.#ownedWithin(window),
    );
    const leased = this.#assigned.leasedTo(leaseKey, ours);
    const isLeaseUsable = leased !== undefined && !isWithinAny(this.#replica.usedByOthersNear(leased), leased);
    let address = isLeaseUsable ? leased : pickIn(preferred);
    if (address === undefined && preferred && this.#awaitsSpaceIn(preferred, moment)) return undefined;
    if (preferred) address ??= this.#assigned.pickLeased(ours, moment.now);
    for (let from = 1; from < avoid.length; from++) address ??= pickIn(preferredIn(subnet, avoid.slice(from).flat()));
    address ??= pickIn([rangeOfCidr(subnet)]);
    if (address === undefined) {
      if (overlapping(this.#replica.settling, rangeOfCidr(subnet)).length > 0) return undefined;
      const failure = this.#failure(this.#search(moment, subnet), subnet);
      address = failure && this.#leasedIn(subnet, moment);
      if (address === undefined) return failure;
    }
    for (const searched of [subnet, ...largestBlocks(preferred ?? [])]) this.#spaceRequests.end(searched);
    const given = { address, prefixLength: whole.prefixLength };
    this.#assigned.allocate(owner, given, leaseKey);
    return { ok: true, addresses: [given] };
  }

  #reserve(moment: Moment, { subnet, avoid }: ReserveRequest): IpamReply | undefined {
    const range = this.#replica.ring?.genesis.cidr;
    if (!range || !moment.mayGive) return undefined;
    const wrong = wrongSubnet(subnet, range) ?? this.#outsideNetworks(subnet);
    if (wrong) return wrong;
    const windows = preferredIn(subnet, avoid) ?? [rangeOfCidr(subnet)];
    const isRoomy = sizeOf(windows) >= reserveRoomPerMember * this.#replica.authority.members().length;
    const hasEnough = sizeOf(windows.flatMap((window) => this.#ownedWithin(window))) >= reserveMin;
    if (hasEnough) for (const searched of largestBlocks(windows)) this.#spaceRequests.end(searched);
    if (hasEnough || !isRoomy || this.#terms.ephemeralSeconds !== undefined) return { ok: true, done: true };
    const block = this.#emptiestBlock(windows, moment.present);
    if (block === undefined)
      return addressRefusal("IPAM_NO_SPACE", `no reachable host has free addresses in ${formatCidr(subnet)}`);
    return this.#failure(this.#search(moment, block), subnet);
  }

  #leasedIn(subnet: Cidr, { now }: Moment): Ipv4 | undefined {
    return this.#assigned.pickLeased(this.#ownedWithin(givable(subnet)), now);
  }

  /**
   * Picks a free address of this host within `windows`. Addresses whose ownership an admin has confirmed come first.
   * The others were given by a member, which can give addresses unasked, and take them back once a container uses one.
   */
  #pick(windows: readonly Range[], moment: Moment): Ipv4 | undefined {
    const pickFrom = (ours: readonly Range[]) =>
      this.#pickUnlisted(
        this.#usable(windows).flatMap((window) => within(ours, window)),
        moment,
      );
    return pickFrom(this.#replica.confirmed()) ?? pickFrom(this.#replica.owned());
  }

  /**
   * Picks an address of `ours` that no other member's usage record lists. A member uses our addresses after a void or a
   * mistaken takeover, until it has asked for each of them. A record may lie, so a listed address is
   * picked if the search finds no other.
   */
  #pickUnlisted(ours: readonly Range[], { now, isCautious }: Moment): Ipv4 | undefined {
    const pickFrom = (ranges: readonly Range[]) =>
      this.#assigned.pick(ranges, now, isCautious ? this.#options.random : undefined);
    const first = pickFrom(ours);
    let [candidates, address] = [ours, first];
    for (let skipped = 0; address !== undefined && skipped <= listedBlocksMax; skipped++) {
      const listed = this.#replica.usedByOthersNear(address);
      if (!isWithinAny(listed, address)) return address;
      candidates = candidates.flatMap((range) => without(range, listed));
      address = pickFrom(candidates);
    }
    return first;
  }

  #claim(moment: Moment, claim: ClaimRequest): IpamReply | undefined {
    const { owner, address: wanted } = claim;
    const wrong = wrongAddress(wanted);
    if (wrong) return wrong;
    const { address } = wanted;
    const range = this.#replica.ring?.genesis.cidr ?? this.#options.range;
    const isOurs = contains(rangeOfCidr(range), address);
    if (isOurs && (!this.#replica.ring || !moment.mayGive)) return undefined;
    const holder = this.#assigned.holder(address);
    if (holder && (holder.container !== owner.container || holder.interface !== owner.interface)) {
      return inUse(address, `${holderText(holder)} on this host`);
    }
    if (holder) this.#assigned.told(address);
    if (holder) return { ok: true, addresses: this.#assigned.of(owner).filter((cidr) => cidr.address === address) };
    if (!isOurs) return this.#give(owner, wanted);
    const edge = wrongAddress({ address, prefixLength: range.prefixLength });
    if (edge) return edge;
    const outside = this.#outsideNetworks({ address, prefixLength: 32 });
    if (outside) return outside;
    if (isWithinAny(this.#replica.settling, address)) return undefined;
    if (this.#ownedWithin({ start: address, end: address + 1 }).length > 0) {
      this.#spaceRequests.end({ address, prefixLength: 32 });
      return this.#give(owner, wanted);
    }
    return this.#claimElsewhere(moment, claim);
  }

  #claimElsewhere(moment: Moment, { owner, address: { address }, isShared }: ClaimRequest): IpamReply | undefined {
    const view = this.#replica.ownership;
    if (view?.disputes.some((dispute) => contains(dispute, address))) {
      return addressRefusal(
        "IPAM_DISPUTED",
        `${formatIpv4(address)} has more than one owner: see \`weave status ipam\``,
      );
    }
    const wanted = { address, prefixLength: 32 };
    const outcome = this.#search(moment, wanted);
    if (isShared && outcome.kind === "in-use" && outcome.holder === holderText(owner))
      return { ok: true, addresses: [] };
    const failure = this.#failure(outcome, wanted);
    // The address may be in quarantine at its owner. So it is quarantined here too, and no other local container gets
    // it: neither while the claim waits, nor if the address arrives after the claim has failed.
    if (failure || this.#assigned.quarantineLeftMs(address, moment.now) === 0)
      this.#assigned.quarantineClaimed(address, moment.now);
    return failure;
  }

  #give(owner: AddressOwner, cidr: Cidr): IpamReply {
    this.#assigned.allocate(owner, cidr);
    return { ok: true, addresses: [cidr] };
  }

  /** Converts the outcome of a search for space to a refusal. Returns undefined while the search continues. */
  #failure(outcome: SearchOutcome, subnet: Cidr): AddressRefusal | undefined {
    switch (outcome.kind) {
      case "searching":
        return undefined;
      case "in-use": {
        const holder = outcome.holder === "" ? "another container" : outcome.holder;
        return inUse(subnet.address, `${holder} on ${this.#options.nameOf(outcome.peer)}`);
      }
      case "denied":
        return subnet.prefixLength === 32
          ? this.#cannotBeHad(subnet.address, outcome)
          : this.#exhausted(subnet, outcome);
    }
  }

  #cannotBeHad(address: Ipv4, { absent, silent }: Denial): AddressRefusal {
    const [owner] = [...absent, ...silent];
    if (owner === undefined) {
      const text = `the host that owns ${formatIpv4(address)} cannot hand it over right now; request a different address, or try again`;
      return addressRefusal("IPAM_NO_SPACE", text);
    }
    return addressRefusal(
      "IPAM_UNREACHABLE_OWNERS",
      `${formatIpv4(address)} belongs to ${this.#options.nameOf(owner)}, which ${absent.length > 0 ? "is not reachable" : "is not responding"}; ${remedy}`,
    );
  }

  #exhausted(subnet: Cidr, { absent, silent }: Denial): AddressRefusal {
    const where = `no free addresses are left in ${formatCidr(subnet)}`;
    const missing = [...new Set([...absent, ...silent])];
    if (missing.length === 0) {
      return addressRefusal(
        "IPAM_NO_SPACE",
        `${where}; release some (released addresses are quarantined for 60 s), or use a different subnet`,
      );
    }
    const named = missing.slice(0, namedMax).map((key) => this.#options.nameOf(key));
    if (missing.length > namedMax) named.push(`${missing.length - namedMax} more`);
    let state = "are unreachable or not responding";
    if (absent.length === 0) state = "are not responding";
    else if (silent.length === 0) state = "are not reachable";
    return addressRefusal(
      "IPAM_UNREACHABLE_OWNERS",
      `${where} on the hosts that responded. Some may be free on hosts that ${state} (${named.join(", ")}); ${remedy}`,
    );
  }

  #search(moment: Moment, wanted: Cidr): SearchOutcome {
    const key = `${wanted.address}/${wanted.prefixLength}`;
    const known = this.#searched.get(key);
    if (known) return known;
    const meshId = this.#replica.meshId as Uint8Array;
    const asked = { ...wanted, sparesLeases: this.#leasedIn(wanted, moment) !== undefined };
    const state = this.#spaceRequests.search(moment.now, asked, this.#donors(wanted, moment.present), meshId);
    this.#searched.set(key, state);
    return state;
  }

  /** Returns the other owners of space in `wanted`, each with its number of free addresses by its usage record. */
  #donors(wanted: Cidr, present: ReadonlySet<PeerKey>): readonly Donor[] {
    const isExact = wanted.prefixLength === 32;
    const used = isExact ? new Map<PeerKey, number>() : usedByOwner(this.#replica, givable(wanted), isChoosable);
    const donors: Donor[] = [];
    for (const [key, ranges] of this.#replica.ownership?.owned ?? []) {
      const size = isExact ? sizeOf(within(ranges, rangeOfCidr(wanted))) : choosableCount(ranges, wanted);
      if (key === this.#replica.identity.key || size === 0) continue;
      donors.push({ key, free: Math.max(0, size - (used.get(key) ?? 0)), present: present.has(key) });
    }
    return donors;
  }

  /**
   * Asks peers for space in `ranges`, and returns true while that search runs. Returns false if no peer gives any, so
   * that the caller uses other addresses: a peer must not be able to stop allocations by refusing.
   */
  #awaitsSpaceIn(ranges: readonly Range[], moment: Moment): boolean {
    if (moment.now < this.#preferAgainAt) return false;
    const block = this.#emptiestBlock(ranges, moment.present);
    if (block !== undefined && this.#search(moment, block).kind === "searching") return true;
    this.#preferAgainAt = moment.now + preferencePauseMs;
    return false;
  }

  /** Returns the block of `ranges` in which reachable peers have the most free addresses. Undefined if none is free. */
  #emptiestBlock(ranges: readonly Range[], present: ReadonlySet<PeerKey>): Cidr | undefined {
    const freeIn = (block: Cidr) =>
      this.#donors(block, present).reduce((sum, donor) => sum + (donor.present ? donor.free : 0), 0);
    const blocks = largestBlocks(ranges).map((block) => ({ block, free: freeIn(block) }));
    return blocks.toSorted((a, b) => b.free - a.free).find(({ free }) => free > 0)?.block;
  }

  /** Asks the current owner for an address that a local container has, but that this host no longer owns. */
  reclaim(moment: Moment, address: Ipv4): SearchOutcome {
    return this.#search(moment, { address, prefixLength: 32 });
  }

  #outsideNetworks(wanted: Cidr): AddressRefusal | undefined {
    return outsideNetworks(this.#terms, this.#replica.separateNetworks, wanted);
  }

  /** Returns the parts of `ranges` that this host may use now. */
  #usable(ranges: readonly Range[]): readonly Range[] {
    const { identity, settling } = this.#replica;
    return this.#replica.usableParts(identity.key, ranges).flatMap((range) => without(range, settling));
  }

  get #terms(): HostTerms {
    return this.#replica.authority.termsOf(this.#replica.identity.key);
  }

  #ownedWithin(window: Range): readonly Range[] {
    return this.#usable(within(this.#replica.owned(), window));
  }
}

/** Returns `subnet` minus the smaller subnets in `avoid`, or undefined if none of them lies in `subnet`. */
function preferredIn(subnet: Cidr, avoid: readonly Cidr[]): readonly Range[] | undefined {
  const whole = rangeOfCidr(subnet);
  const holes = avoid.filter(
    (avoided) => avoided.prefixLength > subnet.prefixLength && contains(whole, avoided.address),
  );
  return holes.length === 0 ? undefined : without(whole, mergeRanges(holes.map(rangeOfCidr)));
}

/** Returns the largest CIDR blocks in `ranges`, of at least four addresses. A space request can name only one block. */
function largestBlocks(ranges: readonly Range[]): readonly Cidr[] {
  const blocks = ranges.flatMap(alignedBlocks).filter(({ prefixLength }) => prefixLength <= 30);
  return blocks.toSorted((a, b) => a.prefixLength - b.prefixLength).slice(0, blocksComparedMax);
}

/** How many addresses each peer has given to its containers in `window`, according to the records. */
export function usedByOwner(
  replica: Replica,
  window: Range,
  isCounted?: (address: Ipv4) => boolean,
): Map<PeerKey, number> {
  const counts = new Map<PeerKey, number>();
  for (const [peer, { blocks }] of replica.ring?.usages() ?? []) {
    const used = blocks
      .flatMap(usedIn)
      .filter((address) => contains(window, address) && isCounted?.(address) !== false);
    if (used.length > 0) counts.set(peer, used.length);
  }
  return counts;
}

const hasLeft: AddressRefusal = addressRefusal(
  "IPAM_LEFT",
  "this host has left the mesh and handed over its addresses",
);
