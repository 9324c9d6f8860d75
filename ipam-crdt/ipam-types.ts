/** Inputs and outputs of address management. */
import type { Cidr, Ipv4 } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { EventOutput, PersistOutput, Wake } from "../base/machine.ts";
import type { Millis } from "../base/time.ts";
import type { Identity } from "../crypto/identity.ts";
import type { AddressOwners } from "./address-owners.ts";
import type { SeparateNetworks } from "./address-rights.ts";
import type { MeshMode } from "./genesis.ts";
import type { Range } from "./range.ts";

/**
 * The mesh's membership, which decides whose records count. Only admins may write tokens (which assign a prefix to any
 * host) and decisions (which announce the takeover of a removed host's addresses). Other members can only give away
 * their own addresses. `wasMember` becomes false again for a host that only a dismissed admin admitted, and for a
 * departed ephemeral host that the ring no longer needs (`Ipam.neededHosts`).
 */
export interface Authority {
  isAdmin(peer: PeerKey): boolean;
  admins(): readonly PeerKey[];
  /** Returns the current members, including the admins and excluding ejected hosts. */
  members(): readonly { readonly peer: PeerKey }[];
  /** The dismissed admins, each with the id of the record that dismisses it. */
  dismissals(): ReadonlyMap<PeerKey, string>;
  wasMember(peer: PeerKey): boolean;
  /** Whether the mesh forgot the peer while this host was cut off, and still took it for a member. */
  missedDepartureOf?(peer: PeerKey): boolean;
  termsOf(peer: PeerKey): HostTerms;
}

/** The restrictions that an admin has set on the addresses that a host gets. */
export interface HostTerms {
  /** The host gets addresses only in the subnets of these networks. Undefined if the host is not confined. */
  readonly networks: readonly { readonly name: string; readonly subnet: Cidr }[] | undefined;
  /** Set only for an ephemeral host, which may vanish without handing its addresses over. */
  readonly ephemeralSeconds: number | undefined;
}

/** The options of address management. Their defaults are in the router's `config.ts`. */
export interface IpamOptions {
  readonly identity: Identity;
  /** The address range to use if this host founds the mesh. An existing ring keeps its own range. */
  readonly range: Cidr;
  /** The mode that the user set, by default bridged. This host adopts the ring of a routed mesh only with `routed`. */
  readonly mode?: MeshMode | undefined;
  /** The subnet for requests that name no subnet. If absent, they use the whole range. */
  readonly defaultSubnet?: Cidr;
  /**
   * Whether this host, an admin, creates the ring at its start if it has none. If false, the host waits for another
   * host's ring, or for the input `found`.
   */
  readonly founds: boolean;
  /**
   * Whether the router was launched with hosts to dial. If so, it asks other hosts whether its store is current, even
   * if its ring names no peer.
   */
  readonly hasTargets: boolean;
}

export type IpamInput =
  /**
   * This host, an admin from `weave prepare`, has finished waiting for the other hosts' records, and may assign
   * addresses.
   */
  | { readonly kind: "caught-up" }
  | Wake
  /** A delivery on the channel `ring` (broadcast or exchange). */
  | { readonly kind: "ring"; readonly source: PeerKey | undefined; readonly payload: Uint8Array }
  /** A delivery on the unicast channel `ipam` (space requests, donations, hand-overs). */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  /**
   * The present peers, including this host. A peer is present if it is reachable, or stale: its control connection has
   * ended, but its datapath still answers.
   */
  | { readonly kind: "peers"; readonly present: ReadonlySet<PeerKey> }
  /** The membership has changed, so the dependency `authority` may answer differently. */
  | { readonly kind: "members-changed" }
  /** The separate networks have changed. Their addresses are closed to hosts that are confined to other networks. */
  | { readonly kind: "networks"; readonly separate: SeparateNetworks }
  /** Makes this host, an admin, create the mesh's first ring. Ignored if the host has a ring. */
  | { readonly kind: "found"; readonly range: Cidr }
  /**
   * Makes this host, an admin, take over the addresses of these ejected hosts. Repeat the input from time to time, and
   * after `members-changed`.
   */
  | { readonly kind: "take-over"; readonly peers: readonly PeerKey[] }
  /** Another running host has this host's identity. Until `fence-lifted`, nothing is assigned, donated or written. */
  | { readonly kind: "fenced" | "fence-lifted" }
  /** Milliseconds since 1970, by this host's clock. */
  | { readonly kind: "unix-time"; readonly unixMs: number }
  | { readonly kind: "request"; readonly request: number; readonly body: IpamRequest }
  /** The caller no longer waits for this request, because its client is gone or its deadline has passed. */
  | { readonly kind: "cancel"; readonly request: number };

/**
 * The holder of an address: a container id and an interface. A repeated request for the same owner gets the same
 * answer. In `lookup` and `release` an empty `interface` matches all interfaces of the container.
 */
export interface AddressOwner {
  readonly container: string;
  readonly interface: string;
}

/**
 * The pseudo-container that holds this host's floating addresses. Every host that borrows such an address may use it.
 */
export const floatingOwner: AddressOwner = { container: "weave:floating", interface: "floating" };

export type IpamRequest =
  | {
      readonly kind: "allocate";
      readonly owner: AddressOwner;
      readonly subnet: Cidr | undefined;
      /** A block within `subnet`. A new address comes only from there, and still has the prefix length of `subnet`. */
      readonly ipRange?: Cidr | undefined;
      /**
       * Lists of subnets within `subnet` whose addresses are assigned only if no other address is free.
       * The first list is used first, and the last list only as the last resort.
       */
      readonly avoid?: readonly (readonly Cidr[])[];
      /** An address that is leased to this key is preferred. Only a request of the kind `lease` creates a lease. */
      readonly leaseKey?: string | undefined;
    }
  | {
      readonly kind: "claim";
      readonly owner: AddressOwner;
      readonly address: Cidr;
      /** If another host holds the address for the same owner, the claim succeeds, and the reply has no address. */
      readonly isShared?: boolean;
    }
  /**
   * Obtains space in `subnet`, outside `avoid`, before a container needs it, and assigns no address. Does nothing on an
   * ephemeral host. Also does nothing in a small subnet, because space reserved by a host that is down would be missing
   * for the other hosts.
   */
  | { readonly kind: "reserve"; readonly subnet: Cidr; readonly avoid: readonly Cidr[] }
  /** The floating addresses that this host's containers may use. Replaces the earlier list. */
  | { readonly kind: "borrow"; readonly addresses: readonly Ipv4[] }
  /**
   * Replaces the leases of `leaseKey`. After their release, leased addresses go to containers with another key only by
   * `claim`, or if no other address is free.
   */
  | { readonly kind: "lease"; readonly leaseKey: string; readonly addresses: readonly Ipv4[] }
  | { readonly kind: "lookup"; readonly owner: AddressOwner }
  /** Releases `address`, or all addresses of `owner` if `address` is undefined. */
  | { readonly kind: "release"; readonly owner: AddressOwner; readonly address: Ipv4 | undefined }
  /** Blocks until the ring exists. */
  | { readonly kind: "prime" }
  /** Hands all of this host's address space to another host. Afterwards nothing is allocated. */
  | { readonly kind: "leave" };

export type IpamReply =
  | { readonly ok: true; readonly addresses: readonly Cidr[] }
  | { readonly ok: true; readonly done: true }
  | { readonly ok: false; readonly code: string; readonly message: string };

type Granted = Extract<IpamReply, { readonly ok: true }>;

/** The reply to a request that succeeded; its shape follows from the request's kind. */
export type ReplyOf<R extends { readonly kind: string }> = R extends { readonly kind: "allocate" | "claim" | "lookup" }
  ? Extract<Granted, { readonly addresses: unknown }>
  : Granted;

export type IpamOutput =
  | { readonly kind: "reply"; readonly request: number; readonly reply: IpamReply }
  | { readonly kind: "publish"; readonly payload: Uint8Array }
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  /** The values that the founder fixed for the mesh. Output once per launch, as soon as a ring exists. */
  | { readonly kind: "mesh"; readonly meshId: Uint8Array; readonly mode: MeshMode }
  /** `IpamStatus.addressOwners` has changed. */
  | { readonly kind: "owners-changed" }
  /** The stored state has changed: this host's allocations or leases, or a record of the ring. */
  | { readonly kind: "ipam-changed" }
  | PersistOutput
  | EventOutput;

/** In a routed mesh: the owners of all addresses, according to the current ring. */
export interface RoutedOwnership {
  readonly self: PeerKey;
  readonly range: Cidr;
  /** Each host's ranges, sorted, with exclusive ends. A disputed range is listed for one claimant (`routedRangesByHost`). */
  readonly owned: ReadonlyMap<PeerKey, readonly Range[]>;
  /** The peers that are reachable, or whose datapath still answers, including this host. */
  readonly present: ReadonlySet<PeerKey>;
  readonly idOf: (key: PeerKey) => HostId;
}

/** A peer of another mesh. */
export interface ForeignPeer {
  readonly key: PeerKey;
  readonly meshId: Uint8Array;
}

export type IpamState =
  /** There is no ring, no request waits for one, and this host has no other hosts to dial. */
  | "idle"
  | "awaiting-ring"
  /**
   * Before the first allocation of this launch, the router asks other hosts for the records that it has signed, to
   * check that its store is current.
   */
  | "confirming"
  | "ready"
  /** Our store is older than the records that other hosts hold of us. Nothing is allocated until it is reconciled. */
  | "quarantined"
  /** No peer confirmed in time that the store is current, and the router assigns addresses anyway. */
  | "unconfirmed"
  | "left";

/** A contiguous part of the mesh's range, with its owner. */
export interface RingPart extends Range {
  /** The host that owns the part. For a disputed part, one of the claimants. */
  readonly owner: PeerKey;
  readonly isDisputed: boolean;
}

/** An address that containers of several present hosts have, according to their records. */
export interface DuplicateAddress {
  readonly address: Ipv4;
  readonly hosts: readonly PeerKey[];
}

/** A snapshot for the API and `weave status ipam`. */
export interface IpamStatus {
  readonly state: IpamState;
  /**
   * Whether some member has not sent its records since the launch. The store may then be outdated, so this host donates
   * only small, randomly placed blocks.
   */
  readonly isCautious: boolean;
  /**
   * The members that must send their records before this admin takes over the addresses of ejected hosts. Empty if no
   * takeover is waiting.
   */
  readonly takeoverAwaits: readonly PeerKey[];
  readonly range: Cidr | undefined;
  /** Whether the mesh is bridged or routed. Undefined while there is no ring. */
  readonly mode: MeshMode | undefined;
  /** The subnet for requests that name no subnet. Undefined while there is no ring. */
  readonly defaultSubnet: Cidr | undefined;
  readonly meshId: Uint8Array | undefined;
  readonly ipv6Prefix: Uint8Array | undefined;
  readonly owners: readonly {
    readonly key: PeerKey;
    readonly id: HostId;
    readonly addresses: number;
    /** How many of the host's addresses are in use, according to its usage record. */
    readonly used: number;
    /** The host's share of the mesh's range, from 0 to 100. */
    readonly percent: number;
    readonly reachable: boolean;
  }[];
  /** The undisputed ranges from which this host assigns addresses, ascending, with exclusive ends. */
  readonly owned: readonly { readonly start: Ipv4; readonly end: Ipv4 }[];
  /** Looks up the owner of an address. Undefined without a ring. The object stays the same until an owner changes. */
  readonly addressOwners: AddressOwners | undefined;
  /** Returns the host that may assign the address. Undefined without a ring, and for a disputed address. */
  readonly ownerOf: (address: Ipv4) => PeerKey | undefined;
  /** Returns the parts of the whole range with their owners, ascending. Empty without a ring. */
  readonly parts: () => readonly RingPart[];
  /**
   * Returns the addresses that hosts have assigned, according to their usage records. A confined host's record counts
   * only for addresses that it owns or disputes. Cost: O(addresses).
   */
  readonly usedAddresses: (by?: "all" | "unconfined") => readonly Ipv4[];
  /** The separate networks by which confinements are judged. The list may be empty while no member is confined. */
  readonly separateNetworks: SeparateNetworks;
  readonly explainAddress: (address: Ipv4) => AddressExplanation;
  readonly explainPeer: (key: PeerKey) => PeerExplanation;
  readonly allocations: readonly { readonly owner: AddressOwner; readonly addresses: readonly Cidr[] }[];
  /** The lease key of each leased address, in use or not. */
  readonly leases: ReadonlyMap<Ipv4, string>;
  /**
   * Addresses that this host assigned according to other hosts, but for which its store knows no container.
   * They are kept until they are claimed or released.
   */
  readonly withheld: readonly Ipv4[];
  /** The present peers that belong to another mesh. Both meshes continue separately. */
  readonly foreignPeers: readonly ForeignPeer[];
  readonly pending: readonly { readonly request: number; readonly kind: IpamRequest["kind"] }[];
  readonly quarantined: {
    readonly count: number;
    readonly latest: readonly { readonly source: PeerKey | undefined; readonly reason: string }[];
  };
  /** The number of records since launch that did not fit within the ring's limits. */
  readonly refused: number;
  /** The ranges that several hosts claim, so that no host allocates there. `first` and `last` are inclusive. */
  readonly disputed: readonly { readonly first: Ipv4; readonly last: Ipv4; readonly claimants: readonly PeerKey[] }[];
  /** Returns the addresses that several hosts use, ascending. Cost: O(hosts and their blocks of addresses). */
  readonly duplicates: () => readonly DuplicateAddress[];
  readonly tokens: number;
  readonly records: number;
  /** Records merged since launch. */
  readonly merges: number;
  /** The sequence number of the latest takeover of removed hosts' addresses by an admin. 0 before the first. */
  readonly epoch: number;
}

/** How `peer` became the owner of a range of addresses. */
export type OwnershipOrigin =
  | { readonly kind: "founder"; readonly peer: PeerKey }
  /** The admin `from` gave the addresses: as a donation, as a hand-over, or to end a dispute. */
  | { readonly kind: "transfer"; readonly from: PeerKey; readonly peer: PeerKey }
  /** The member `from` gave the addresses. Until an admin confirms this transfer, `from` can take them back. */
  | { readonly kind: "unconfirmed"; readonly from: PeerKey; readonly peer: PeerKey }
  /** Another host gave the addresses, and the admin `from` confirmed that transfer. */
  | { readonly kind: "confirmed"; readonly from: PeerKey; readonly peer: PeerKey }
  /** An admin took over the addresses from a removed host. `number` is the sequence number of that takeover. */
  | { readonly kind: "decision"; readonly number: number; readonly peer: PeerKey };

export interface ClaimExplanation {
  readonly owner: PeerKey;
  readonly range: Range;
  readonly origin: OwnershipOrigin;
}

export type AddressState =
  /** A container of this host has the address. */
  | { readonly kind: "here"; readonly owner: AddressOwner }
  /** This host assigned the address, but its store was restored from a backup and does not know to which container. */
  | { readonly kind: "withheld" }
  /** This host released the address a moment ago, and does not assign it for another `leftMs`. */
  | { readonly kind: "quarantined"; readonly leftMs: Millis }
  /** A container on each of these peers has the address, according to their usage records. */
  | { readonly kind: "elsewhere"; readonly peers: readonly PeerKey[] }
  | { readonly kind: "free" };

export interface AddressExplanation {
  readonly address: Ipv4;
  /** Whether the address is in the mesh's range. False while there is no ring. */
  readonly inRange: boolean;
  /** The owners of the address. If there are several, the address is disputed, and no host assigns it. */
  readonly claims: readonly ClaimExplanation[];
  readonly state: AddressState;
}

export interface PeerExplanation {
  readonly key: PeerKey;
  /** The peer's undisputed ranges, ascending. */
  readonly ranges: readonly Range[];
  readonly addresses: number;
  /** How many of the peer's addresses are assigned, according to its usage record. */
  readonly used: number;
  readonly disputed: readonly { readonly range: Range; readonly claims: readonly ClaimExplanation[] }[];
  /** The number of records in the ring that the peer has signed. */
  readonly records: number;
  /** The latest invalid records that the peer sent, counted by the reason for their refusal. */
  readonly quarantined: readonly { readonly reason: string; readonly count: number }[];
}
