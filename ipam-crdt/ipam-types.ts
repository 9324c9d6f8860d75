/** Inputs and outputs of address management. */
import type { Cidr, Ipv4 } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { EventOutput, PersistOutput, Wake } from "../base/machine.ts";
import type { Millis } from "../base/time.ts";
import type { Identity } from "../crypto/identity.ts";
import type { AddressOwners } from "./address-owners.ts";
import type { MeshMode } from "./genesis.ts";
import type { Range } from "./range.ts";

/**
 * Decides which authors' records count. Only admins decide, and the other members can give only their
 * own addresses. `wasMember` changes from false to true only.
 */
export interface Authority {
  isAdmin(peer: PeerKey): boolean;
  admins(): readonly PeerKey[];
  /** With the admins, and without ejected hosts. */
  members(): readonly { readonly peer: PeerKey }[];
  /** The dismissed admins, each with the id of the record that dismisses it. */
  dismissals(): ReadonlyMap<PeerKey, string>;
  wasMember(peer: PeerKey): boolean;
  termsOf(peer: PeerKey): HostTerms;
}

/** An admin's terms for the addresses that a host gets. */
export interface HostTerms {
  /** It gets addresses only in the subnets of these networks. Undefined: everywhere. */
  readonly networks: readonly { readonly name: string; readonly subnet: Cidr }[] | undefined;
  /** Defined: the host may vanish without handing its addresses over. */
  readonly ephemeralSeconds: number | undefined;
}

/** Defaults live in the router's `config.ts`. */
export interface IpamOptions {
  readonly identity: Identity;
  /** The range of a mesh that this host founds; a ring that exists keeps its own. */
  readonly range: Cidr;
  /** The mode, as the user set it; absent: bridged. A ring of a mesh that routes is followed with `routed` only. */
  readonly mode?: MeshMode | undefined;
  /** For requests that name no subnet; absent: the whole range. */
  readonly defaultSubnet?: Cidr;
  /** Without a ring this host, an admin, makes one at its start. Other hosts wait for a ring, or for the input `found`. */
  readonly founds: boolean;
  /** It was launched with hosts to dial, so it checks its store even if its ring names no other host. */
  readonly hasTargets: boolean;
}

export type IpamInput =
  /** The wait of a prepared admin is over. */
  | { readonly kind: "caught-up" }
  | Wake
  /** A delivery on the channel `ring` (broadcast or exchange). */
  | { readonly kind: "ring"; readonly source: PeerKey; readonly payload: Uint8Array }
  /** A delivery on the unicast channel `ipam` (space requests, donations, hand-overs). */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array }
  /** Peers that are reachable or stale now, ourselves included. */
  | { readonly kind: "peers"; readonly present: ReadonlySet<PeerKey> }
  /** The dependency `authority` answers differently now. */
  | { readonly kind: "members-changed" }
  /** This host, an admin, makes the first ring. Ignored if it has one. */
  | { readonly kind: "found"; readonly range: Cidr }
  /** This host, an admin, takes the addresses of these ejected hosts. Repeat it from time to time, and after `members-changed`. */
  | { readonly kind: "take-over"; readonly peers: readonly PeerKey[] }
  /** A twin of this identity lives: nothing is given, donated or written any more. */
  | { readonly kind: "fenced" | "fence-lifted" }
  /** Milliseconds since 1970, by this host's clock. */
  | { readonly kind: "unix-time"; readonly unixMs: number }
  | { readonly kind: "request"; readonly request: number; readonly body: IpamRequest }
  /** The shell gave up waiting (client gone, deadline). */
  | { readonly kind: "cancel"; readonly request: number };

/**
 * The holder of an address: a container id and an interface. Repeats give the same answer. In `lookup` and `release` an
 * empty `interface` matches all interfaces of the container.
 */
export interface AddressOwner {
  readonly container: string;
  readonly interface: string;
}

/** Holds the floating addresses that this host has reserved. Every host that borrows one may use it. */
export const floatingOwner: AddressOwner = { container: "weave:floating", interface: "floating" };

export type IpamRequest =
  | {
      readonly kind: "allocate";
      readonly owner: AddressOwner;
      readonly subnet: Cidr | undefined;
      /** A block within `subnet`. A new address comes only from there, and still has the prefix length of `subnet`. */
      readonly ipRange?: Cidr | undefined;
      /** Parts of `subnet` whose addresses are given only if there are no others; those of the last list last. */
      readonly avoid?: readonly (readonly Cidr[])[];
      /** An address that is leased to it comes first. The lease stays as it is. */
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
   * Gets space in `subnet`, outside `avoid`, before a container needs it. Assigns nothing. It does nothing on an ephemeral host, and in a
   * small subnet, where the share of a host that is off would be missed.
   */
  | { readonly kind: "reserve"; readonly subnet: Cidr; readonly avoid: readonly Cidr[] }
  /** The floating addresses that this host's containers may use. Replaces the earlier list. */
  | { readonly kind: "borrow"; readonly addresses: readonly Ipv4[] }
  /** Replaces the leases of this lease key. After their release the addresses go to others only by `claim`, or if there are no others. */
  | { readonly kind: "lease"; readonly leaseKey: string; readonly addresses: readonly Ipv4[] }
  | { readonly kind: "lookup"; readonly owner: AddressOwner }
  /** One address, or all of the owner's. */
  | { readonly kind: "release"; readonly owner: AddressOwner; readonly address: Ipv4 | undefined }
  /** Blocks until the ring exists. */
  | { readonly kind: "prime" }
  /** Hand all our space to the others; after it nothing is allocated. */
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
  | PersistOutput
  | EventOutput;

/** In a routed mesh: the owners of all addresses, according to the current ring. */
export interface Ownership {
  readonly self: PeerKey;
  readonly range: Cidr;
  /** Sorted ranges, their ends excluded; disputed ones are with one of the claimants (`holdersOf`). */
  readonly owned: ReadonlyMap<PeerKey, readonly Range[]>;
  /** Reachable or stale, ourselves included. */
  readonly present: ReadonlySet<PeerKey>;
  readonly idOf: (key: PeerKey) => HostId;
}

/** A peer of another mesh. */
export interface ForeignPeer {
  readonly key: PeerKey;
  readonly meshId: Uint8Array;
}

export type IpamState =
  /** There is no ring, no request waits for one, and this host has no targets. */
  | "idle"
  | "awaiting-ring"
  /** Asking others for our own record before the first allocation of this launch. */
  | "confirming"
  | "ready"
  /** Our store is older than the records that other hosts hold of us. Nothing is allocated until it is reconciled. */
  | "quarantined"
  /** Went on although no peer could confirm our store. */
  | "unconfirmed"
  | "left";

/** A stretch of the range. */
export interface RingPart extends Range {
  /** One of the claimants if the part is disputed. */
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
  /** Not every member has answered since the launch, so this host gives only small, randomly placed blocks. */
  readonly isCautious: boolean;
  /** The members that must answer before this admin takes the addresses of ejected hosts. Empty: no takeover waits. */
  readonly takeoverAwaits: readonly PeerKey[];
  readonly range: Cidr | undefined;
  /** Undefined while there is no ring. */
  readonly mode: MeshMode | undefined;
  /** For requests that name no subnet; undefined while there is no ring. */
  readonly defaultSubnet: Cidr | undefined;
  readonly meshId: Uint8Array | undefined;
  readonly ipv6Prefix: Uint8Array | undefined;
  readonly owners: readonly {
    readonly key: PeerKey;
    readonly id: HostId;
    readonly addresses: number;
    /** How many of them are in use, according to its records. */
    readonly used: number;
    /** Its share of the range, 0 to 100. */
    readonly percent: number;
    readonly reachable: boolean;
  }[];
  /** Our undisputed ranges, ascending, their ends excluded: we give addresses from them. */
  readonly owned: readonly { readonly start: Ipv4; readonly end: Ipv4 }[];
  /** Undefined without a ring; the same object until an address has another owner. */
  readonly addressOwners: AddressOwners | undefined;
  /** The host that may give out the address; undefined without a ring, and in a dispute. */
  readonly ownerOf: (address: Ipv4) => PeerKey | undefined;
  /** The whole range in order; empty without a ring. */
  readonly parts: () => readonly RingPart[];
  /** Given out by all hosts, according to their records. O(addresses). */
  readonly usedAddresses: () => readonly Ipv4[];
  readonly explainAddress: (address: Ipv4) => AddressExplanation;
  readonly explainPeer: (key: PeerKey) => PeerExplanation;
  readonly allocations: readonly { readonly owner: AddressOwner; readonly addresses: readonly Cidr[] }[];
  /** The lease key of each leased address, in use or not. */
  readonly leases: ReadonlyMap<Ipv4, string>;
  /** Addresses that others know as given by us and our store does not know; kept until claimed or released. */
  readonly withheld: readonly Ipv4[];
  /** Peers that are present and belong to another mesh; they and we go on, each in its own. */
  readonly foreignPeers: readonly ForeignPeer[];
  readonly pending: readonly { readonly request: number; readonly kind: IpamRequest["kind"] }[];
  readonly quarantined: {
    readonly count: number;
    readonly latest: readonly { readonly source: PeerKey; readonly reason: string }[];
  };
  /** Records that found no room since launch. */
  readonly refused: number;
  /** Inclusive ranges that several owners claim, so that none allocates there. */
  readonly disputed: readonly { readonly first: Ipv4; readonly last: Ipv4; readonly claimants: readonly PeerKey[] }[];
  /** Ascending. O(hosts and their blocks of addresses). */
  readonly duplicates: () => readonly DuplicateAddress[];
  readonly tokens: number;
  readonly records: number;
  /** Records merged since launch. */
  readonly merges: number;
  /** The number of the newest decision. */
  readonly epoch: number;
}

/** How addresses came to `peer`. */
export type Origin =
  | { readonly kind: "founder"; readonly peer: PeerKey }
  /** The admin `from` gave them: a donation, a hand-over, or the end of a dispute. */
  | { readonly kind: "gift"; readonly from: PeerKey; readonly peer: PeerKey }
  /** The same by a member, until an admin confirms it: `from` can take them back. */
  | { readonly kind: "unconfirmed"; readonly from: PeerKey; readonly peer: PeerKey }
  /** The admin `from` confirmed a gift of another host. */
  | { readonly kind: "confirmed"; readonly from: PeerKey; readonly peer: PeerKey }
  /** The decision of this number took them from a peer that was removed. */
  | { readonly kind: "decision"; readonly number: number; readonly peer: PeerKey };

export interface ClaimExplanation {
  readonly owner: PeerKey;
  readonly range: Range;
  readonly origin: Origin;
}

export type AddressState =
  /** A container of this host has it. */
  | { readonly kind: "here"; readonly owner: AddressOwner }
  /** Ours, but given out after our store's copy was made. */
  | { readonly kind: "withheld" }
  /** Ours, released a moment ago, and not given out for `leftMs`. */
  | { readonly kind: "quarantined"; readonly leftMs: Millis }
  /** By the records of these peers, one of their containers has it. */
  | { readonly kind: "elsewhere"; readonly peers: readonly PeerKey[] }
  | { readonly kind: "free" };

export interface AddressExplanation {
  readonly address: Ipv4;
  /** False also while there is no ring. */
  readonly inRange: boolean;
  /** More than one: the owners dispute it, and none gives it out. */
  readonly claims: readonly ClaimExplanation[];
  readonly state: AddressState;
}

export interface PeerExplanation {
  readonly key: PeerKey;
  /** Undisputed, ascending. */
  readonly ranges: readonly Range[];
  readonly addresses: number;
  /** How many of them are given out, according to its records. */
  readonly used: number;
  readonly disputed: readonly { readonly range: Range; readonly claims: readonly ClaimExplanation[] }[];
  /** The number of its valid records. */
  readonly records: number;
  /** Counts of the latest invalid records that it sent. */
  readonly quarantined: readonly { readonly reason: string; readonly count: number }[];
}
