/**
 * Address management as one state machine: it assigns addresses from the part of the mesh's range that this host owns,
 * and gets more from other hosts.
 *
 * `step` takes one input: a request, a message of another host, a change of reachable peers, or the time. Then
 * `#advance` lets each part continue: the store check, an admin's work, waiting requests. Outputs leave in
 * one order: writes to disk first, then answers and messages (outbox.ts). No record is signed and no address is
 * assigned until the check that the store is current has ended (store-check.ts). The caller is `router/core.ts`. Cost:
 * O(ownership records) after one of them has changed, else O(1).
 */
import { type Cidr, formatCidr } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Machine } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import type { RecordSetView } from "../gossip/record-set.ts";
import type { AddressUsers } from "./address-users.ts";
import { Allocator, type Moment } from "./allocator.ts";
import { AssignedAddresses } from "./assigned-addresses.ts";
import { type Genesis, newGenesis } from "./genesis.ts";
import { GracefulLeave } from "./graceful-leave.ts";
import { HoardedSpace } from "./hoarded-space.ts";
import type { IpamInput, IpamOptions, IpamOutput, IpamState, IpamStatus, RoutedOwnership } from "./ipam-types.ts";
import { Messages } from "./messages.ts";
import { IpamOutbox } from "./outbox.ts";
import { type RingOwnership, routedRangesByHost } from "./ownership.ts";
import { RingReconciler } from "./reconcile.ts";
import { Replica, type ReplicaDeps } from "./replica.ts";
import { RingAdmin } from "./ring-admin.ts";
import { ringChannel } from "./ring-channel.ts";
import { SpaceRequests } from "./space-request.ts";
import { ipamStatusOf } from "./status.ts";
import { StoreCheck } from "./store-check.ts";

export interface IpamDeps extends ReplicaDeps {
  readonly random: Random;
  /** Returns a host's id. It is called for each part of the ring, so it must be cheap. */
  readonly idOf: (peer: PeerKey) => HostId;
  /** Returns a host's name for error messages. */
  readonly labelOf: (peer: PeerKey) => string;
  /** Returns how long an answer from any host may take. If absent, the round-trip time counts as 0. */
  readonly roundTripMs?: () => Millis;
  /**
   * Whether this host is an admin from `weave prepare` that still waits for the other hosts' records, and so must not
   * assign addresses yet. The input `caught-up` ends the wait.
   */
  readonly isCatchingUp?: () => boolean;
}

/** How often this host asks for the addresses that its containers have, but that another host owns. */
const reclaimEveryMs: Millis = 5_000;
const reclaimsMax = 32;

export class Ipam implements Machine<IpamInput, IpamOutput, IpamStatus> {
  readonly channelState: ChannelState = ringChannel(() => this.#replica.ring);
  readonly #options: IpamOptions;
  readonly #deps: IpamDeps;
  readonly #self: PeerKey;
  readonly #outbox = new IpamOutbox();
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  readonly #ringAdmin: RingAdmin;
  readonly #hoardedSpace: HoardedSpace;
  readonly #storeCheck: StoreCheck;
  readonly #spaceRequests: SpaceRequests;
  readonly #allocator: Allocator;
  readonly #reconciler: RingReconciler;
  readonly #gracefulLeave: GracefulLeave;
  readonly #messages: Messages;
  #started = false;
  /** The time of the last step. */
  #now: Millis = 0;
  #announced = false;
  #present: ReadonlySet<PeerKey>;
  #reclaimAt: Millis = 0;
  /** The ejected hosts whose addresses this admin must take over, as long as that takeover has not begun. */
  #dueOwners: readonly PeerKey[] = [];
  /** Whether the ring came from other hosts in this launch, and not every member has been asked for its records. */
  #hasAdoptedRing = false;
  #ownership: (RoutedOwnership & { readonly ring: RingOwnership }) | undefined;

  constructor(deps: IpamDeps, options: IpamOptions) {
    this.#options = options;
    this.#deps = deps;
    const { identity, range } = options;
    this.#self = identity.key;
    this.#present = new Set([identity.key]);
    this.#storeCheck = new StoreCheck(deps.random, () =>
      deps.authority.members().flatMap(({ peer }) => (peer === identity.key ? [] : [peer])),
    );
    this.#replica = new Replica(deps, identity, this.#outbox);
    this.#assigned = new AssignedAddresses(this.#outbox);
    this.#ringAdmin = new RingAdmin(this.#replica, this.#outbox, (now, removed, number) =>
      this.#reconciler.takeOver(now, removed, number),
    );
    this.#hoardedSpace = new HoardedSpace(this.#replica, this.#outbox);
    this.#spaceRequests = new SpaceRequests(this.#outbox);
    this.#allocator = new Allocator(this.#replica, this.#assigned, this.#spaceRequests, this.#outbox, {
      range,
      defaultSubnet: options.defaultSubnet,
      nameOf: deps.labelOf,
      random: deps.random,
    });
    this.#reconciler = new RingReconciler(this.#replica, this.#assigned);
    this.#gracefulLeave = new GracefulLeave(this.#replica, this.#assigned, this.#outbox);
    this.#messages = new Messages({
      replica: this.#replica,
      assigned: this.#assigned,
      outbox: this.#outbox,
      storeCheck: this.#storeCheck,
      spaceRequests: this.#spaceRequests,
      gracefulLeave: this.#gracefulLeave,
      channel: this.channelState,
      random: deps.random,
      adopt: (genesis) => this.#adopt(genesis),
    });
  }

  step(now: Millis, input: IpamInput): readonly IpamOutput[] {
    this.#now = now;
    const roundTripMs = this.#deps.roundTripMs?.() ?? 0;
    this.#outbox.roundTripMs = roundTripMs;
    this.#storeCheck.roundTripMs = roundTripMs;
    if (!this.#started) this.#start(now);
    this.#hoardedSpace.advance(now);
    switch (input.kind) {
      case "wake":
        break;
      case "peers":
        this.#setPresent(input.present);
        break;
      case "ring":
        this.#messages.ringDelta(now, input.source, input.payload);
        break;
      case "unicast":
        this.#messages.unicast(now, input.source, input.payload);
        break;
      case "unix-time":
        this.#replica.setTime(input.unixMs);
        // The clock bounds all versions. Now that it has advanced, this host can outbid any record of a hoarder.
        if (this.#mayGive) this.#hoardedSpace.review(now, this.#present, this.#storeCheck.awaited);
        break;
      case "networks":
        this.#replica.separateNetworks = input.separate;
        break;
      case "members-changed":
        this.#replica.reviewAuthors();
        this.#ringAdmin.membersChanged();
        this.#storeCheck.membersChanged();
        // An ejection may have been undone, so forget the pending takeovers. The input `take-over` follows for the
        // hosts that are still ejected.
        this.#dueOwners = [];
        break;
      case "found":
        this.#found(input.range);
        break;
      case "take-over":
        this.#dueOwners = input.peers;
        if (this.#hasAdoptedRing) this.#storeCheck.beCautious();
        this.#hasAdoptedRing = false;
        break;
      case "caught-up":
        this.#storeCheck.isCatchingUp = false;
        if (this.#storeCheck.mayGive) this.#allocator.caughtUp(this.#moment(now));
        break;
      case "fenced":
        this.#storeCheck.fence();
        break;
      case "fence-lifted":
        this.#storeCheck.liftFence();
        // The host that had the same identity may have assigned or donated addresses, so check the store again.
        if (this.#reconciler.knowsOthers()) this.#storeCheck.begin(now);
        this.#storeCheck.beCautious();
        break;
      case "request":
        if (input.body.kind === "leave") this.#gracefulLeave.request(input.request);
        else this.#allocator.add(input.request, input.body);
        break;
      case "cancel":
        this.#allocator.cancel(now, input.request);
        this.#gracefulLeave.cancel(input.request);
        break;
    }
    this.#advance(now);
    return this.#outbox.flush(this.#replica.ring);
  }

  wakeAt(): Millis {
    if (!this.#started) return 0;
    return Math.min(
      this.#mayGive ? this.#ringAdmin.wakeAt() : never,
      this.#hoardedSpace.wakeAt(),
      this.#storeCheck.wakeAt(),
      this.#spaceRequests.wakeAt(),
      this.#gracefulLeave.wakeAt(),
      this.#mayGive && this.#reconciler.foreignAllocations().length > 0 ? this.#reclaimAt : never,
    );
  }

  status(): IpamStatus {
    return ipamStatusOf({
      now: this.#now,
      state: this.#state(),
      isCautious: this.#storeCheck.isCautious,
      takeoverAwaits: this.#dueOwners.length > 0 ? this.#storeCheck.awaited : [],
      replica: this.#replica,
      assigned: this.#assigned,
      present: this.#present,
      idOf: this.#deps.idOf,
      defaultSubnet: this.#options.defaultSubnet,
      foreignPeers: this.#messages.foreignPeers,
      pending: [
        ...[...this.#allocator.pending].map(([request, { kind }]) => ({ request, kind })),
        ...this.#gracefulLeave.pending().map((request) => ({ request, kind: "leave" as const })),
      ],
    });
  }

  /** The records of the ring. Undefined until this host has a ring. */
  get records(): RecordSetView<unknown> | undefined {
    return this.#replica.ring?.records;
  }

  hasRing(): boolean {
    return this.#replica.ring !== undefined;
  }

  /** Whether the ring has the host's usage record, which lists the addresses that the host has assigned. */
  hasUsageOf(host: PeerKey): boolean {
    return this.#replica.ring?.usageOf(host) !== undefined;
  }

  /** Whether the host has sent us all its records since the launch. */
  hasAnswered(host: PeerKey): boolean {
    return this.#storeCheck.hasAnswered(host);
  }

  /** Whether any pending request cannot be answered without a ring. */
  needsRing(): boolean {
    return [...this.#allocator.pending.values()].some(({ kind }) => ["allocate", "claim", "prime"].includes(kind));
  }

  /**
   * Returns the hosts that the mesh must not forget: the owners, and both parties of each unconfirmed transfer, which a new
   * host would otherwise refuse. Undefined while this host's ring may be outdated.
   */
  neededHosts(): ReadonlySet<PeerKey> | undefined {
    const { ring } = this.#replica;
    if (!ring || !this.#mayGive || this.#storeCheck.state !== "confirmed") return undefined;
    const parties = [...ring.records.records()].flatMap(({ author, value }) =>
      value.kind === "transfer" ? [author, value.owner] : [],
    );
    return new Set([...this.owners(), ...parties]);
  }

  /** Peers that own or dispute addresses. */
  readonly owners = (): ReadonlySet<PeerKey> =>
    new Set(this.#replica.ownership?.claims.flatMap((claim) => claim.owners));

  /**
   * Returns which hosts may use each address, or undefined without a ring.
   * The same object is returned until an owner or a floating address changes.
   */
  addressUsers(): AddressUsers | undefined {
    return this.#replica.ring?.addressUsers;
  }

  /**
   * Returns the owners of all addresses, for the routes of a routed mesh. Undefined in a bridged mesh or without a
   * ring. The same object is returned until the owners or the present peers change.
   */
  ownership(): RoutedOwnership | undefined {
    const { genesis, ownership: ring } = this.#replica.ring ?? {};
    if (genesis?.mode !== "routed" || !ring) return undefined;
    const present = this.#present;
    if (this.#ownership?.ring !== ring || this.#ownership.present !== present) {
      const { idOf } = this.#deps;
      const owned = routedRangesByHost(ring, this.#self);
      this.#ownership = { ring, self: this.#self, range: genesis.cidr, owned, present, idOf };
    }
    return this.#ownership;
  }

  #state(): IpamState {
    if (this.#gracefulLeave.left) return "left";
    if (!this.#replica.ring) return this.needsRing() || this.#options.hasTargets ? "awaiting-ring" : "idle";
    const { state, isCatchingUp } = this.#storeCheck;
    if (isCatchingUp) return "confirming";
    return state === "confirmed" ? "ready" : state;
  }

  #start(now: Millis): void {
    this.#started = true;
    this.#storeCheck.isCatchingUp = this.#deps.isCatchingUp?.() ?? false;
    this.#assigned.open(this.#deps.durable, now);
    const { range, founds, hasTargets } = this.#options;
    const { ring } = this.#replica;
    if (founds) this.#found(range);
    if (!ring) return;
    if (hasTargets || this.#reconciler.knowsOthers()) this.#storeCheck.begin(now);
    this.#storeCheck.beCautious();
  }

  #setPresent(present: ReadonlySet<PeerKey>): void {
    this.#present = present.has(this.#self) ? present : new Set([...present, this.#self]);
    this.#ringAdmin.setPresent(this.#present);
    this.#messages.setPresent(this.#present);
  }

  /**
   * Adopts another host's ring. Returns false for a routed mesh unless this host's options name that mode and the same
   * range, because only the local options may decide that this host routes a range.
   */
  #adopt(genesis: Genesis): boolean {
    const { mode, range } = this.#options;
    const isAsked = mode === "routed" && formatCidr(range) === formatCidr(genesis.cidr);
    if (genesis.mode === "routed" && !isAsked) return false;
    this.#becomePrimed(genesis);
    this.#hasAdoptedRing = true;
    return true;
  }

  #found(range: Cidr): void {
    const { ring, crypto, authority } = this.#replica;
    if (ring || this.#storeCheck.isFenced || !authority.isAdmin(this.#self)) return;
    this.#becomePrimed(newGenesis(crypto, range, this.#self, this.#options.mode));
  }

  #becomePrimed(genesis: Genesis): void {
    this.#replica.adopt(genesis);
    this.#outbox.event("info", "ring-known", { range: formatCidr(genesis.cidr) });
  }

  #advance(now: Millis): void {
    if (this.#replica.ring) this.#advanceWithRing(now);
    const mayInherit = (peer: PeerKey) => !this.#messages.foreignPeers.has(peer);
    if (this.#gracefulLeave.pending().length > 0)
      this.#gracefulLeave.advance(now, this.#storeCheck.mayGive, new Set([...this.#present].filter(mayInherit)));
    this.#allocator.serve(this.#moment(now));
    this.#spaceRequests.forgetIdle(now);
    // The usage record is also written after this host has left. It then shows that no container has an address.
    if (this.#storeCheck.mayGive) this.#reconciler.writeUsage();
  }

  #advanceWithRing(now: Millis): void {
    this.#announce();
    this.#noticeOldStore(now);
    // Ask for records before `storeCheck.advance`, which waits only for peers that were asked already. Ask again if the
    // check's state changes, because the new state may have further members to ask.
    this.#messages.askForRecords(now, this.#self);
    if (this.#storeCheck.advance(now)) {
      this.#messages.askForRecords(now, this.#self);
      const { state } = this.#storeCheck;
      this.#outbox.event(state === "unconfirmed" ? "warn" : "info", `store-${state}`);
      if (this.#storeCheck.mayGive) this.#allocator.caughtUp(this.#moment(now));
    }
    this.#beginOrPostponeTakeover();
    if (!this.#mayGive) return;
    this.#reconciler.repeatVoided();
    this.#ringAdmin.advance(now);
    this.#reconciler.yieldDisputed();
    this.#reclaim(now);
  }

  /**
   * Begins to take over the addresses of ejected hosts, once every member has sent its records. An ejected host may
   * have given addresses to a member by a record that our ring lacks, and the takeover would take those too. The
   * receiving member has that record (ipam-crdt/README.md#takeovers).
   */
  #beginOrPostponeTakeover(): void {
    if (this.#storeCheck.isCautious || !this.#mayGive) {
      this.#ringAdmin.cancelTakeover();
      return;
    }
    this.#ringAdmin.take(this.#dueOwners);
    this.#dueOwners = [];
  }

  #announce(): void {
    const genesis = this.#replica.ring?.genesis;
    if (!genesis || this.#announced) return;
    this.#announced = true;
    this.#outbox.output({ kind: "mesh", meshId: genesis.meshId, mode: genesis.mode });
  }

  /**
   * Detects that the store was restored from a backup: other hosts have a newer usage record of this host than the
   * store has.
   */
  #noticeOldStore(now: Millis): void {
    const newer = this.#replica.takeNewerUsage();
    if (!newer) return;
    this.#assigned.forgot();
    const withheld = this.#reconciler.withholdForgotten(now, newer, this.#storeCheck.mayHaveGiven);
    if (this.#storeCheck.quarantine(now)) this.#outbox.event("warn", "store-outdated", { withheld });
  }

  /** Requests, one by one, the addresses that local containers have but that a takeover has moved to another host. */
  #reclaim(now: Millis): void {
    if (now < this.#reclaimAt) return;
    const foreign = this.#reconciler.foreignAllocations();
    if (foreign.length === 0) return;
    this.#reclaimAt = now + reclaimEveryMs;
    for (const address of foreign.slice(0, reclaimsMax)) this.#allocator.reclaim(this.#moment(now), address);
  }

  get #mayGive(): boolean {
    return this.#storeCheck.mayGive && !this.#gracefulLeave.left;
  }

  #moment(now: Millis): Moment {
    const { mayGive, isCautious } = this.#storeCheck;
    return { now, mayGive, isCautious, left: this.#gracefulLeave.left, present: this.#present };
  }
}
