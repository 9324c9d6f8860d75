/**
 * Address management as one state machine: it assigns addresses from the part of the mesh's range that this host owns,
 * and gets more from other hosts.
 *
 * `step` takes one input: a request, a message of another host, a change of reachable peers, or the time. Then
 * `#settle` lets each part continue: first boot, the store check, membership votes, waiting requests. Outputs leave in
 * one order: writes to disk first, then answers and messages (outbox.ts). Nothing is signed or given before the store
 * is confirmed (store-check.ts). The caller is `router/core.ts`. Cost: O(tokens) after a change of tokens, else O(1).
 */
import { type Cidr, formatCidr, subnetOf } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { DurableState, Machine } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import { type Millis, never } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { ChannelState } from "../gossip/gossip-types.ts";
import type { AddressUsers } from "./address-users.ts";
import { Allocator, type Moment } from "./allocator.ts";
import { AssignedAddresses } from "./assigned-addresses.ts";
import { FirstBoot } from "./first-boot.ts";
import { ForeignMeshes } from "./foreign-meshes.ts";
import type { Genesis } from "./genesis.ts";
import { GracefulLeave } from "./graceful-leave.ts";
import type {
  Authority,
  IpamInput,
  IpamOptions,
  IpamOutput,
  IpamRequest,
  IpamState,
  IpamStatus,
  Ownership,
} from "./ipam-types.ts";
import { MembershipVote } from "./membership-vote.ts";
import { Messages } from "./messages.ts";
import { Outbox } from "./outbox.ts";
import { holdersOf, type Ownership as RingOwnership } from "./ownership.ts";
import { Acceptors, Paxos } from "./paxos.ts";
import { Reconciler } from "./reconcile.ts";
import { Replica } from "./replica.ts";
import { RingAdmin } from "./ring-admin.ts";
import { ringChannel } from "./ring-channel.ts";
import { SpaceRequests } from "./space-request.ts";
import { statusOf } from "./status.ts";
import { StoreCheck } from "./store-check.ts";

export interface IpamDeps {
  readonly random: Random;
  readonly crypto: Crypto;
  readonly durable: DurableState;
  /** Absent: the mesh is not closed. */
  readonly authority?: Authority;
  /** Called for each part of the ring, so it must be cheap. */
  readonly idOf: (peer: PeerKey) => HostId;
  /** A host as errors name it. */
  readonly labelOf: (peer: PeerKey) => string;
  /** The time for an answer from any host; absent: negligible. */
  readonly roundTripMs?: () => Millis;
}

/** The interval for reclaiming addresses that we hold but do not own. */
const reclaimEveryMs: Millis = 5_000;
const reclaimsMax = 32;

export class Ipam implements Machine<IpamInput, IpamOutput, IpamStatus> {
  readonly channelState: ChannelState = ringChannel(() => this.#replica.ring);
  readonly #options: IpamOptions;
  readonly #durable: DurableState;
  readonly #roundTripMs: IpamDeps["roundTripMs"];
  readonly #self: PeerKey;
  readonly #idOf: IpamDeps["idOf"];
  readonly #outbox: Outbox;
  readonly #replica: Replica;
  readonly #assigned: AssignedAddresses;
  readonly #paxos: Paxos;
  readonly #firstBoot: FirstBoot;
  readonly #membershipVote: MembershipVote;
  readonly #ringAdmin: RingAdmin;
  readonly #storeCheck: StoreCheck;
  readonly #spaceRequests: SpaceRequests;
  readonly #allocator: Allocator;
  readonly #reconciler: Reconciler;
  readonly #gracefulLeave: GracefulLeave;
  readonly #messages: Messages;
  readonly #foreignMeshes = new ForeignMeshes();
  #started = false;
  /** The time of the last step. */
  #now: Millis = 0;
  #announced = false;
  #present: ReadonlySet<PeerKey>;
  #reclaimAt: Millis = 0;
  #ownership: (Ownership & { readonly ring: RingOwnership }) | undefined;

  constructor(deps: IpamDeps, options: IpamOptions) {
    const { random, durable } = deps;
    this.#options = options;
    this.#idOf = deps.idOf;
    this.#durable = durable;
    this.#roundTripMs = deps.roundTripMs;
    const { identity, range, rangeExplicit } = options;
    this.#self = identity.key;
    this.#present = new Set([identity.key]);
    this.#outbox = new Outbox();
    this.#storeCheck = new StoreCheck(random);
    this.#replica = new Replica(deps, identity, this.#outbox);
    this.#assigned = new AssignedAddresses(this.#outbox);
    this.#paxos = new Paxos(new Acceptors(this.#outbox, durable), this.#outbox, {
      self: identity.key,
      meshId: () => this.#replica.meshId,
      expected: () => this.#firstBoot.expected(),
      range: rangeExplicit ? subnetOf(range) : undefined,
    });
    this.#firstBoot = new FirstBoot(this.#replica, random, options, this.#paxos);
    const takeOver = (now: Millis, removed: PeerKey, number: number) => this.#reconciler.takeOver(now, removed, number);
    this.#membershipVote = new MembershipVote(this.#replica, this.#paxos, this.#outbox, random, takeOver);
    this.#ringAdmin = new RingAdmin(this.#replica, this.#outbox, takeOver);
    this.#spaceRequests = new SpaceRequests(this.#outbox);
    this.#allocator = new Allocator(this.#replica, this.#assigned, this.#spaceRequests, this.#outbox, {
      range,
      defaultSubnet: options.defaultSubnet,
      nameOf: deps.labelOf,
    });
    this.#reconciler = new Reconciler(this.#replica, this.#assigned, options);
    this.#gracefulLeave = new GracefulLeave(this.#replica, this.#assigned, this.#outbox);
    this.#messages = new Messages({
      replica: this.#replica,
      assigned: this.#assigned,
      outbox: this.#outbox,
      paxos: this.#paxos,
      firstBoot: this.#firstBoot,
      membershipVote: this.#membershipVote,
      storeCheck: this.#storeCheck,
      spaceRequests: this.#spaceRequests,
      gracefulLeave: this.#gracefulLeave,
      foreignMeshes: this.#foreignMeshes,
      channel: this.channelState,
      adopt: (genesis) => this.#adopt(genesis),
    });
  }

  step(now: Millis, input: IpamInput): readonly IpamOutput[] {
    this.#now = now;
    this.#outbox.roundTripMs = this.#storeCheck.roundTripMs = this.#roundTripMs?.() ?? 0;
    if (!this.#started) this.#start(now);
    switch (input.kind) {
      case "wake":
        break;
      case "peers":
        this.#setPresent(now, input.present);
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
        break;
      case "found":
        this.#found(input.range);
        break;
      case "take-over":
        this.#ringAdmin.take(input.peers);
        break;
      case "fenced":
        this.#storeCheck.fence();
        this.#paxos.stop();
        break;
      case "fence-lifted":
        this.#storeCheck.liftFence();
        // The twin may have given addresses to containers and to hosts.
        if (this.#reconciler.knowsOthers()) this.#storeCheck.begin(now);
        break;
      case "request":
        this.#request(now, input.request, input.body);
        break;
      case "cancel":
        this.#allocator.cancel(now, input.request);
        this.#membershipVote.cancel(input.request);
        this.#gracefulLeave.cancel(input.request);
        break;
    }
    this.#settle(now);
    return this.#outbox.flush(this.#replica.ring);
  }

  wakeAt(): Millis {
    if (!this.#started) return 0;
    const { ring } = this.#replica;
    return Math.min(
      this.#paxos.wakeAt(),
      this.#mayBoot ? this.#firstBoot.wakeAt() : never,
      ring ? this.#membershipVote.wakeAt() : never,
      this.#mayGive ? this.#ringAdmin.wakeAt() : never,
      this.#storeCheck.wakeAt(),
      this.#spaceRequests.wakeAt(),
      this.#gracefulLeave.wakeAt(),
      this.#mayReclaim() ? this.#reclaimAt : never,
    );
  }

  status(): IpamStatus {
    return statusOf({
      now: this.#now,
      state: this.#state(),
      self: this.#self,
      replica: this.#replica,
      assigned: this.#assigned,
      boot: this.#replica.ring ? undefined : this.#firstBoot.boot(),
      present: this.#present,
      idOf: this.#idOf,
      defaultSubnet: this.#options.defaultSubnet,
      foreignMeshes: this.#foreignMeshes,
      pending: [
        ...[...this.#allocator.pending].map(([request, { kind }]) => ({ request, kind })),
        ...this.#membershipVote.pending().map((request) => ({ request, kind: "remove-peer" as const })),
        ...this.#gracefulLeave.pending().map((request) => ({ request, kind: "leave" as const })),
      ],
    });
  }

  hasRing(): boolean {
    return this.#replica.ring !== undefined;
  }

  /** Whether a request waits that needs a ring. */
  needsRing(): boolean {
    return this.#isNeeded();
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
      const idOf = this.#idOf;
      const owned = holdersOf(ring, this.#self);
      this.#ownership = { ring, self: this.#self, range: genesis.cidr, owned, present, idOf };
    }
    return this.#ownership;
  }

  #state(): IpamState {
    if (this.#gracefulLeave.left) return "left";
    if (!this.#replica.ring) {
      const waits = this.#allocator.pending.size > 0 || this.#paxos.running !== undefined;
      return waits || this.#options.initialPeerCount > 1 ? "awaiting-consensus" : "idle";
    }
    const { state } = this.#storeCheck;
    return state === "confirmed" ? "ready" : state;
  }

  #start(now: Millis): void {
    this.#started = true;
    this.#assigned.open(this.#durable, now);
    const { range, rangeExplicit } = this.#options;
    const ring = this.#replica.ring;
    const seeded = ring ? undefined : this.#firstBoot.immediate();
    if (seeded) this.#becomePrimed(seeded);
    const otherSeeds = (seeded?.members.length ?? 0) > 1;
    const mayBeKnown = this.#options.init.kind === "seed" && this.#options.initialPeerCount > 1;
    // Without a store we may be a new machine with the name of an old one: other hosts know which addresses that one
    // gave away.
    if (otherSeeds || mayBeKnown) this.#storeCheck.begin(now);
    if (!ring) return;
    if (rangeExplicit && formatCidr(range) !== formatCidr(ring.genesis.cidr)) {
      const facts = { configured: formatCidr(range), ring: formatCidr(ring.genesis.cidr) };
      this.#outbox.event("warn", "range-ignored", facts);
    }
    if (this.#options.initialPeerCount > 1 || this.#reconciler.knowsOthers()) this.#storeCheck.begin(now);
  }

  #setPresent(now: Millis, present: ReadonlySet<PeerKey>): void {
    this.#present = present.has(this.#self) ? present : new Set([...present, this.#self]);
    this.#firstBoot.setPresent(now, this.#present);
    this.#membershipVote.setPresent(this.#present);
    this.#ringAdmin.setPresent(this.#present);
    this.#foreignMeshes.keepPresent(this.#present);
    this.#messages.setPresent(this.#present);
  }

  /** False when it is not for us: only the options of this host decide that it routes, and which range. */
  #adopt(genesis: Genesis): boolean {
    const { mode, range } = this.#options;
    const isAsked = mode === "routed" && formatCidr(range) === formatCidr(genesis.cidr);
    if (genesis.mode === "routed" && !isAsked) return false;
    this.#becomePrimed(genesis);
    return true;
  }

  #found(range: Cidr): void {
    if (!this.#mayBoot || !this.#replica.authority.isAdmin(this.#self)) return;
    this.#becomePrimed(this.#firstBoot.alone(range));
    this.#outbox.announceRing();
  }

  #becomePrimed(genesis: Genesis): void {
    this.#replica.adopt(genesis);
    if (this.#paxos.running?.instance === 0) this.#paxos.stop();
    this.#outbox.event("info", "ring-known", { range: formatCidr(genesis.cidr), members: genesis.members.length });
  }

  #request(now: Millis, request: number, body: IpamRequest): void {
    switch (body.kind) {
      case "remove-peer":
        this.#membershipVote.remove(now, request, body.peer, body.force);
        return;
      case "leave":
        this.#gracefulLeave.request(request);
        return;
      case "allocate":
      case "claim":
      case "borrow":
      case "lookup":
      case "release":
      case "prime":
        this.#allocator.add(request, body);
    }
  }

  #settle(now: Millis): void {
    this.#elect(now);
    if (this.#mayBoot) {
      this.#firstBoot.advance(now, this.#isNeeded());
      this.#elect(now);
    }
    if (this.#replica.ring) this.#settlePrimed(now);
    this.#gracefulLeave.advance(now, this.#storeCheck.mayGive, this.#foreignMeshes.without(this.#present));
    this.#allocator.serve(this.#moment(now));
    this.#spaceRequests.forgetIdle(now);
    if (this.#replica.ring && this.#mayGive) this.#reconciler.writeUsage();
  }

  #settlePrimed(now: Millis): void {
    this.#announce();
    this.#noticeOldStore(now);
    this.#messages.askForRecords(now, this.#self);
    if (this.#storeCheck.advance(now)) {
      const { state } = this.#storeCheck;
      this.#outbox.event(state === "unconfirmed" ? "warn" : "info", `store-${state}`);
      if (this.#storeCheck.mayGive) this.#allocator.caughtUp(this.#moment(now));
    }
    const mayGive = this.#mayGive;
    if (mayGive) {
      this.#ringAdmin.advance(now);
      this.#reconciler.claimSeed();
      this.#reconciler.yieldDisputed();
    }
    this.#membershipVote.advance(now, mayGive);
    this.#elect(now);
    if (mayGive) this.#reclaim(now);
  }

  /** There is no ring yet, and we may propose one. */
  get #mayBoot(): boolean {
    return !this.#replica.ring && !this.#storeCheck.isFenced;
  }

  #elect(now: Millis): void {
    const outcome = this.#paxos.advance(now);
    if (!outcome) return;
    if (outcome.proposal.instance > 0) {
      if (this.#replica.ring) this.#membershipVote.ended(now, outcome);
      return;
    }
    const genesis = outcome.kind === "chosen" ? this.#firstBoot.decode(outcome.value) : undefined;
    if (this.#replica.ring) return;
    if (genesis && this.#adopt(genesis)) this.#outbox.announceRing();
    else this.#firstBoot.failed(now, outcome.proposal);
  }

  #announce(): void {
    const genesis = this.#replica.ring?.genesis;
    if (!genesis || this.#announced) return;
    this.#announced = true;
    const { meshId, cidr, ipv6Prefix, mode } = genesis;
    this.#outbox.output({ kind: "mesh", meshId, range: cidr, ipv6Prefix, mode });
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

  #mayReclaim(): boolean {
    return this.#mayGive && this.#reconciler.foreignAllocations().length > 0;
  }

  get #mayGive(): boolean {
    return this.#storeCheck.mayGive && !this.#gracefulLeave.left;
  }

  #isNeeded(): boolean {
    return [...this.#allocator.pending.values()].some(({ kind }) => ["allocate", "claim", "prime"].includes(kind));
  }

  #moment(now: Millis): Moment {
    return { now, mayGive: this.#storeCheck.mayGive, left: this.#gracefulLeave.left, present: this.#present };
  }
}
