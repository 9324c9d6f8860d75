/**
 * Address management as one state machine: it assigns addresses from the part of the mesh's range that this host owns,
 * and gets more from other hosts.
 *
 * `step` takes one input: a request, a message of another host, a change of reachable peers, or the time. Then
 * `#advance` lets each part continue: the store check, an admin's work, waiting requests. Outputs leave in
 * one order: writes to disk first, then answers and messages (outbox.ts). Nothing is signed or given before the store
 * is confirmed (store-check.ts). The caller is `router/core.ts`. Cost: O(tokens) after a change of tokens, else O(1).
 */
import { type Cidr, formatCidr } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Machine } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import type { AddressUsers } from "./address-users.ts";
import { Allocator, type Moment } from "./allocator.ts";
import { AssignedAddresses } from "./assigned-addresses.ts";
import { type Genesis, newGenesis } from "./genesis.ts";
import { GracefulLeave } from "./graceful-leave.ts";
import type { IpamInput, IpamOptions, IpamOutput, IpamState, IpamStatus, Ownership } from "./ipam-types.ts";
import { Messages } from "./messages.ts";
import { Outbox } from "./outbox.ts";
import { holdersOf, type Ownership as RingOwnership } from "./ownership.ts";
import { Reconciler } from "./reconcile.ts";
import { Replica, type ReplicaDeps } from "./replica.ts";
import { RingAdmin } from "./ring-admin.ts";
import { ringChannel } from "./ring-channel.ts";
import { SpaceRequests } from "./space-request.ts";
import { statusOf } from "./status.ts";
import { StoreCheck } from "./store-check.ts";

export interface IpamDeps extends ReplicaDeps {
  readonly random: Random;
  /** Called for each part of the ring, so it must be cheap. */
  readonly idOf: (peer: PeerKey) => HostId;
  /** A host as errors name it. */
  readonly labelOf: (peer: PeerKey) => string;
  /** The time for an answer from any host; absent: negligible. */
  readonly roundTripMs?: () => Millis;
  /** Whether this host is a prepared admin that must not assign addresses yet. The input `caught-up` follows the change. */
  readonly isCatchingUp?: () => boolean;
}

/** The interval for reclaiming addresses that we hold but do not own. */
const reclaimEveryMs: Millis = 5_000;
const reclaimsMax = 32;

export class Ipam implements Machine<IpamInput, IpamOutput, IpamStatus> {
  readonly channelState: ChannelState = ringChannel(() => this.#replica.ring);
  readonly #options: IpamOptions;
  readonly #deps: IpamDeps;
  readonly #self: PeerKey;
  readonly #outbox = new Outbox();
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  readonly #ringAdmin: RingAdmin;
  readonly #storeCheck: StoreCheck;
  readonly #spaceRequests: SpaceRequests;
  readonly #allocator: Allocator;
  readonly #reconciler: Reconciler;
  readonly #gracefulLeave: GracefulLeave;
  readonly #messages: Messages;
  #started = false;
  /** The time of the last step. */
  #now: Millis = 0;
  #announced = false;
  #present: ReadonlySet<PeerKey>;
  #reclaimAt: Millis = 0;
  /** Ejected hosts whose addresses are due to us, while the takeover has not begun. */
  #dueOwners: readonly PeerKey[] = [];
  /** The ring came from other hosts in this launch, and not every member was asked for its records. */
  #hasAdoptedRing = false;
  #ownership: (Ownership & { readonly ring: RingOwnership }) | undefined;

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
    this.#ringAdmin = new RingAdmin(this.#replica, this.#outbox, (...args) => this.#reconciler.takeOver(...args));
    this.#spaceRequests = new SpaceRequests(this.#outbox);
    this.#allocator = new Allocator(this.#replica, this.#assigned, this.#spaceRequests, this.#outbox, {
      range,
      defaultSubnet: options.defaultSubnet,
      nameOf: deps.labelOf,
      random: deps.random,
    });
    this.#reconciler = new Reconciler(this.#replica, this.#assigned);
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
    this.#outbox.roundTripMs = this.#storeCheck.roundTripMs = this.#deps.roundTripMs?.() ?? 0;
    if (!this.#started) this.#start(now);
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
        break;
      case "members-changed":
        this.#replica.reviewAuthors();
        this.#ringAdmin.membersChanged();
        this.#storeCheck.membersChanged();
        // An ejection may have been undone. The input `take-over` follows for those that still hold.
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
        // The twin may have given addresses to containers and to hosts.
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
      this.#storeCheck.wakeAt(),
      this.#spaceRequests.wakeAt(),
      this.#gracefulLeave.wakeAt(),
      this.#mayGive && this.#reconciler.foreignAllocations().length > 0 ? this.#reclaimAt : never,
    );
  }

  status(): IpamStatus {
    return statusOf({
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

  hasRing(): boolean {
    return this.#replica.ring !== undefined;
  }

  /** Whether the ring has a usage record of the host. */
  hasUsageOf(host: PeerKey): boolean {
    return this.#replica.ring?.usageOf(host) !== undefined;
  }

  /** Whether the host has sent us all its records since the launch. */
  hasAnswered(host: PeerKey): boolean {
    return this.#storeCheck.hasAnswered(host);
  }

  /** Whether a request waits that needs a ring. */
  needsRing(): boolean {
    return [...this.#allocator.pending.values()].some(({ kind }) => ["allocate", "claim", "prime"].includes(kind));
  }

  /** Peers that own or dispute addresses. */
  readonly owners = (): ReadonlySet<PeerKey> => new Set(this.#replica.ownership?.claims.flatMap((one) => one.owners));

  /** Undefined without a ring; the same object while no owner or floating address changes. */
  addressUsers(): AddressUsers | undefined {
    return this.#replica.ring?.addressUsers;
  }

  /** Undefined unless there is a ring of a routed mesh. Returns the same object while owners and present peers are unchanged. */
  ownership(): Ownership | undefined {
    const { genesis, ownership: ring } = this.#replica.ring ?? {};
    if (genesis?.mode !== "routed" || !ring) return undefined;
    const present = this.#present;
    if (this.#ownership?.ring !== ring || this.#ownership.present !== present) {
      const { idOf } = this.#deps;
      const owned = holdersOf(ring, this.#self);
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

  /** False when it is not for us: only the options of this host decide that it routes, and which range. */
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
    // Also after we left: the record then shows that our containers have no addresses.
    if (this.#storeCheck.mayGive) this.#reconciler.writeUsage();
  }

  #advanceWithRing(now: Millis): void {
    this.#announce();
    this.#noticeOldStore(now);
    // Before `advance`, which waits for the peers that were asked; and after it, when further members may be asked.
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
   * A takeover voids every gift of the ejected host that our ring lacks. The member that received such a gift has its record,
   * so the takeover waits until every member has answered (decision 0146).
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

  /** Other hosts know of addresses that we gave and our store does not know: it is an old copy. */
  #noticeOldStore(now: Millis): void {
    const newer = this.#replica.takeNewerUsage();
    if (!newer) return;
    this.#assigned.forgot();
    const withheld = this.#reconciler.withholdForgotten(now, newer, this.#storeCheck.mayHaveGiven);
    if (this.#storeCheck.quarantine(now)) this.#outbox.event("warn", "store-outdated", { withheld });
  }

  /** Containers of ours hold addresses that a decision moved to another: ask for them one by one. */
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
