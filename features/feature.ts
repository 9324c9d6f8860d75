/** The interface between the router and its features. README.md shows how to add a feature. */

import type { Handlers } from "../api/routes.ts";
import type { WarningKind } from "../api/warning-kinds.ts";
import type { Cidr } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { DurableState, DurableWrite, EventOutput } from "../base/machine.ts";
import type { Metric } from "../base/metric.ts";
import type { Random } from "../base/random.ts";
import type { Clock, Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { DatapathStatus } from "../datapath/datapath-types.ts";
import type { FromProcess, ToProcess } from "../datapath/process-messages.ts";
import type { Attachment } from "../host/attachment.ts";
import type { Kernel } from "../host/kernel/state.ts";
import type { Task } from "../host/periodic.ts";
import type { AddressUsers } from "../ipam-crdt/address-users.ts";
import type { IpamRequest, IpamStatus, Ownership, ReplyOf } from "../ipam-crdt/ipam-types.ts";
import type { MembersStatus } from "../mesh/members/members-types.ts";
import type { GrantedNetwork } from "../mesh/members/terms.ts";
import type { PeerView } from "../mesh/mesh-types.ts";
import type { SharingDeps } from "./shared-value.ts";

/** A part of the router. The router calls each member for all features, in the order of `router/features.ts`. */
export interface Feature extends Partial<AttachHooks> {
  /** For the log, and the label of the status line. */
  readonly name: string;
  /** Called before the router connects to other hosts, and before any feature begins. */
  beforeConnect?(): void;
  /** An exception ends the launch. */
  begin?(): void | Promise<void>;
  /** Stops timers and closes sockets. The kernel's state stays, so that a restart loses no packet. `isFinal`: no router will follow. */
  close?(isFinal: boolean): void;
  /** Repeated after all features have begun. */
  readonly tasks?: readonly Task[];

  /** Handlers for operations in `api/routes.ts`. */
  readonly handlers?: Partial<Handlers>;
  /** One line for `weave status`; undefined: none. */
  statusLine?(): string | undefined | Promise<string | undefined>;
  /** Problems for `weave status`, a sentence each. */
  warnings?(): readonly string[];
  /** The kind under which the metrics count the feature's warnings. Absent: `other`. */
  readonly warningKind?: WarningKind;
  /** Called for each scrape. */
  metrics?(): Promise<readonly Metric<void>[]>;

  /** Hosts changed or withdrew the shared values with these names. */
  update?(names: ReadonlySet<string>): void;
  /** Addresses of the mesh have other owners (`IpamStatus.addressOwners`). */
  ownersChanged?(): void;
  /** Hosts became reachable or unreachable (`MeshContext.present`). */
  presentChanged?(): void;
  /** Hosts joined, left, or got other rights. */
  membersChanged?(): void;
  /** The datapath process sent a message. */
  processMessage?(message: FromProcess): void;
  /** The connection to the datapath process ended. The next process begins with the message `state`. */
  processDown?(): void;
  /** Lists of subnets that allocations in a wider subnet avoid. A later list is the fallback if an earlier one leaves no address. */
  avoidedSubnets?(): readonly (readonly Cidr[])[];
}

/** Called when a container's interface is about to be made or changed. An exception refuses that. */
export interface AttachHooks {
  /** Called before the endpoint table has the row. It may wait, and reserve what the container needs. */
  admit(container: Attachment, signal: AbortSignal | undefined): Promise<void>;
  /** Called when the table has the row. Returns when the feature's rules for it are in force. */
  prepare(container: Attachment): Promise<void>;
}

/** The endpoint table (`containers/endpoint-table.ts`): this host's containers, with a row for each interface. Keep no copy of it. */
export interface EndpointsView<Row extends Attachment = Attachment> {
  /** The same array until the table changes. */
  all(): readonly Row[];
  /** By `Attachment.hostInterface`. */
  get(port: string): Row | undefined;
  /** `changed` is called after each change, and must not throw. */
  watch(changed: (change: EndpointChange<Row>) => void): void;
}

export interface EndpointChange<Row> {
  /** New and changed rows. */
  readonly put: readonly Row[];
  readonly removed: readonly Row[];
}

/**
 * The dependencies through which a feature reaches the router, the mesh and the machine. A simulator can implement all of them. It is a
 * plain object of functions, so a feature can spread it, or `Pick` a part.
 */
export interface FeatureContext extends MeshContext {
  readonly identity: Identity;
  /** The MAC of the bridges, which is also this host's id. */
  readonly mac: HostId;
  /** The MTU of containers' interfaces, in bytes. */
  readonly mtu: number;
  /** The control port. */
  readonly port: number;
  /** Keeps tables and other state in the kernel. Use the name of the feature as the owner. */
  readonly kernel: Kernel;
  readonly endpoints: EndpointsView;
  readonly clock: Clock;
  readonly random: Random;
  readonly crypto: Crypto;
  /** This host's private state. A write is durable when it returns. */
  readonly store: DurableState & { write(writes: readonly DurableWrite[]): void };
  /** Writes to the log. No code may act on these events. */
  readonly event: (event: EventOutput) => void;
  readonly datapath: DatapathContext;
  /** Calls the hooks of all features. */
  readonly hooks: AttachHooks;
  /** Updates the exceptions in other programs' firewalls now. */
  readonly allowForwarding: () => Promise<void>;
  /** The same, but only if they may be outdated. It is cheap enough for each container. */
  readonly assureForwarding: () => Promise<void>;
}

/** The state of the protocols. */
export interface MeshContext extends SharingDeps {
  /** This host's key. */
  readonly self: PeerKey;

  readonly ipam: () => IpamStatus;
  /** The mesh's settings. Until there is a ring, they are those of `weave launch`. */
  readonly settings: () => { readonly range: Cidr; readonly defaultSubnet: Cidr; readonly isRouted: boolean };
  readonly request: RequestIpam;
  /** Resolves when the mesh has a ring. In a new mesh with a password that takes until all hosts have met. */
  readonly awaitRing: (signal: AbortSignal | undefined) => Promise<unknown>;
  /** The address blocks of each host; undefined unless the mesh is routed. */
  readonly ownership: () => Ownership | undefined;
  /** Which hosts may use which addresses; undefined without a ring. */
  readonly addressUsers: () => AddressUsers | undefined;

  /** The hosts of the topology, with this one. */
  readonly peers: () => ReadonlyMap<PeerKey, PeerView> | undefined;
  /** The hosts that are reachable. The same object until the topology changes. */
  readonly present: () => ReadonlySet<PeerKey>;
  /**
   * Reports that a decision depends on these hosts now. A dead one then leaves `present` within 10 s; otherwise that may take 90 s.
   * Each call may send packets. Only the first 16 hosts that are not neighbours are checked.
   */
  readonly check: (hosts: readonly PeerKey[]) => void;
  /** Undefined: the host is neither a member nor in the topology. */
  readonly host: (key: PeerKey) => { readonly id: string; readonly name: string; readonly isAway: boolean } | undefined;
  /** Finds the host that a user names. @throws PEER_UNKNOWN, PEER_AMBIGUOUS */
  readonly peerKeyOf: (text: string) => PeerKey;
  /** The underlay addresses or names at which this host reaches others. O(hosts). */
  readonly underlayPeers: () => readonly string[];

  /** O(hosts). */
  readonly members: () => MembersStatus;
  readonly isAdmin: (host: PeerKey) => boolean;
  /** Whether the host is a member that may use the network with this number. */
  readonly mayUseNetwork: (host: PeerKey, network: number) => boolean;
  /** The Kubernetes cluster of which the host is a node, as an admin signed it; undefined: it is not a member, or not a node. O(1). */
  readonly clusterOf: (host: PeerKey) => string | undefined;
  /** The only networks that this host may use: those that an admin signed, within its own limit. Undefined: it may use all. */
  readonly confinement: () => readonly GrantedNetwork[] | undefined;
}

/**
 * Sends a request to this host's address management and waits for the reply.
 * @throws the reply's code, IPAM_TIMEOUT, API_TOO_MANY_REQUESTS, API_ROUTER_ENDING
 */
export type RequestIpam = <R extends IpamRequest>(
  request: R,
  timeoutMs?: Millis,
  signal?: AbortSignal,
) => Promise<ReplyOf<R>>;

/** The packet process and the kernel's own path to other hosts. */
export interface DatapathContext {
  /** O(hosts). */
  status(): DatapathStatus;
  /** The message is dropped while no process runs. */
  send(message: ToProcess): void;
  /** Lets other hosts send packets of this size to this one; undefined: only of the containers' size. */
  acceptMtu(mtu: number | undefined): void;
  /** Whether the host's devices are those of a routed mesh. */
  isRouted(): boolean;
  /** Resolves when no change of the devices to a routed mesh is under way. */
  changedOver(): Promise<void>;
  /** The bridges and TAP devices of separate networks, by number. */
  readonly devices: {
    ensure(network: number): Promise<void>;
    remove(network: number): Promise<void>;
    present(): readonly number[];
  };
}
