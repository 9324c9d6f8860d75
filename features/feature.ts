/** The interface between the router and its features. README.md shows how to add a feature. */

import type { Handlers } from "../api/routes.ts";
import type { Cidr } from "../base/address.ts";
import type { Barrier } from "../base/barrier.ts";
import type { Controllers } from "../base/controller.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Input } from "../base/input.ts";
import type { DurableState, DurableWrite, EventOutput } from "../base/machine.ts";
import type { Metric } from "../base/metric.ts";
import type { Random } from "../base/random.ts";
import type { Clock, Millis } from "../base/time.ts";
import type { WarningKind } from "../base/warning-kinds.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { DatapathStatus } from "../datapath/datapath-types.ts";
import type { FromProcess, ToProcess } from "../datapath/process-messages.ts";
import type { FeatureInput, FeatureOutput } from "../gossip/survey/survey-types.ts";
import type { Attachment } from "../host/containers/attachment.ts";
import type { Kernel } from "../host/kernel/state.ts";
import type { AntiSpoofing } from "../host/spoofing/spoof.ts";
import type { Task } from "../host/system/periodic.ts";
import type { AddressUsers } from "../ipam-crdt/address-users.ts";
import type { IpamRequest, IpamStatus, ReplyOf, RoutedOwnership } from "../ipam-crdt/ipam-types.ts";
import type { MembersStatus } from "../mesh/members/members-types.ts";
import type { GrantedNetwork } from "../mesh/members/terms.ts";
import type { MeshPeerView } from "../mesh/mesh-types.ts";
import type { SharingDeps } from "./shared-value.ts";

/** A part of the router. The router calls each method on all features, in the order of `router/features.ts`. */
export interface Feature extends Partial<AttachHooks> {
  /** The feature's name in the log, and the label of its line in `weave status`. */
  readonly name: string;
  /** Called before the router connects to other hosts, and before any feature begins. */
  beforeConnect?(): void;
  /** Starts the feature. An exception aborts the router's launch. */
  begin?(): void | Promise<void>;
  /**
   * Stops timers and closes sockets. The kernel's state stays, so that a restart loses no packet.
   * @param isFinal true if no other router will take over
   */
  close?(isFinal: boolean): void;
  /** Periodic tasks. They start after all features have begun. */
  readonly tasks?: readonly Task[];

  /** Handlers for operations in `api/routes.ts`. */
  readonly handlers?: Partial<Handlers>;
  /** Returns the feature's line for `weave status`, or undefined to show none. */
  statusLine?(): string | undefined | Promise<string | undefined>;
  /** Problems for `weave status`, a sentence each. */
  warnings?(): readonly string[];
  /** The kind under which the metrics count the feature's warnings. The default is `other`. */
  readonly warningKind?: WarningKind;
  /** Returns the feature's Prometheus metrics. It is called for each scrape. */
  metrics?(): Promise<readonly Metric<void>[]>;

  /** Called for each message from the datapath process. */
  processMessage?(message: FromProcess): void;
  /** Called when the connection to the datapath process has ended. The next process begins with the message `state`. */
  processDown?(): void;
  /**
   * Returns lists of subnets that allocations in a wider subnet should avoid. A later list is the fallback if an
   * earlier list leaves no free address.
   */
  avoidedSubnets?(): readonly (readonly Cidr[])[];
}

/** Hooks that run when a container's interface is about to be created or changed. An exception refuses the change. */
export interface AttachHooks {
  /** Called before the endpoint table has the row. It may wait, and reserve what the container needs. */
  admit(container: Attachment, signal: AbortSignal | undefined): Promise<void>;
  /**
   * Called when the endpoint table has the row. Must resolve only when the feature's rules for the container are in
   * force.
   */
  prepare(container: Attachment): Promise<void>;
}

/**
 * The endpoint table (`containers/endpoint-table.ts`): this host's containers, with a row for each interface. Keep no
 * copy of it.
 */
export interface EndpointsView<Row extends Attachment = Attachment> {
  /** Returns all rows. The array keeps its identity until the table changes. */
  all(): readonly Row[];
  /** Returns the row of a port, that is, of the host's end of a veth pair (`Attachment.hostInterface`). */
  get(port: string): Row | undefined;
  /** `changed` is called after each change, and must not throw. */
  watch(changed: (change: EndpointChange<Row>) => void): void;
}

/** Returns the rows of the endpoint table as an input for a controller. */
export function rowsOf<Row extends Attachment>(table: EndpointsView<Row>): Input<readonly Row[]> {
  return { get: () => table.all(), watch: (changed) => table.watch(changed) };
}

export interface EndpointChange<Row> {
  /** New and changed rows. */
  readonly put: readonly Row[];
  readonly removed: readonly Row[];
}

/**
 * The dependencies through which a feature reaches the router, the mesh and the machine. A simulator can implement all
 * of them. It is a plain object of functions, so a feature can spread it, or `Pick` a part.
 */
export interface FeatureContext extends MeshContext {
  readonly identity: Identity;
  /** The MAC of the bridges, which is also this host's id. */
  readonly mac: HostId;
  /** The MTU of containers' interfaces, in bytes. */
  readonly mtu: number;
  /** The TCP port on which the router accepts control connections. */
  readonly port: number;
  /**
   * The reconciler, which keeps nftables tables and other declared state in the kernel. Use the feature's name as the
   * owner.
   */
  readonly kernel: Kernel;
  /** The rules that tie containers to their addresses, and that check the sources of packets from the mesh. */
  readonly spoofing: AntiSpoofing;
  /** Creates the loops that keep something in step with its inputs. Start each in the feature's `begin`. */
  readonly controllers: Pick<Controllers, "add">;
  /** Controllers are tracked automatically. Track any other work that continues in the background. */
  readonly barrier: Barrier;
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
  /** Updates the rules that let the mesh's traffic through other programs' firewalls, such as Docker's. */
  readonly allowForwarding: () => Promise<void>;
  /**
   * Like `allowForwarding`, but acts only if those rules may be outdated. It is cheap enough to call for each
   * container.
   */
  readonly assureForwarding: () => Promise<void>;
}

/** Inputs that advance when a part of the mesh's state changes. `MeshContext` has the functions that read it. */
export interface MeshRevisions {
  /** Hosts have joined or left, or their rights have changed, such as the node role. */
  readonly members: Input<number>;
  /** Hosts have become reachable or unreachable (`MeshContext.present`), or stale or no longer stale. */
  readonly present: Input<number>;
  /** Addresses of the mesh have changed their owning host (`IpamStatus.addressOwners`). */
  readonly owners: Input<number>;
  /** The addresses that the user told the router to dial, the hosts that answered there, or the hosts in `peers`. */
  readonly contacts: Input<number>;
  /**
   * This host's allocations or leases have changed, or any record of the ring. That happens whenever a container starts
   * on any host, so follow it through `derived`.
   */
  readonly ipam: Input<number>;
}

/** A feature's view of the mesh's protocols: addresses, topology and membership. */
export interface MeshContext extends SharingDeps {
  /** This host's key. */
  readonly self: PeerKey;
  readonly revisions: MeshRevisions;
  readonly survey: SurveyContext;

  readonly ipam: () => IpamStatus;
  /**
   * Returns the mesh's address settings. Until this host has received the ring (the record of which host owns which
   * addresses), they come from the options of `weave launch`.
   */
  readonly settings: () => { readonly range: Cidr; readonly defaultSubnet: Cidr; readonly isRouted: boolean };
  readonly request: RequestIpam;
  /** Whether another running host has this host's identity. Requests for addresses fail until that host is gone. */
  readonly isFenced: () => boolean;
  /**
   * Resolves when the mesh has an address ring. In a new mesh with a password, that happens only when all hosts have
   * met.
   */
  readonly awaitRing: (signal: AbortSignal | undefined) => Promise<unknown>;
  /** The address blocks of each host; undefined unless the mesh is routed. */
  readonly ownership: () => RoutedOwnership | undefined;
  /** Which hosts may use which addresses; undefined without a ring. */
  readonly addressUsers: () => AddressUsers | undefined;

  /** Returns the hosts in the topology, including this host. */
  readonly peers: () => ReadonlyMap<PeerKey, MeshPeerView> | undefined;
  /** Returns the reachable hosts. The set keeps its identity until the topology changes. */
  readonly present: () => ReadonlySet<PeerKey>;
  /**
   * Asks for a quick liveness check of these hosts. Call it when the caller's next step depends on whether they are up.
   * A dead host then leaves `present` within 10 s; otherwise that may take 90 s. Each call may send packets. Only the
   * first 16 hosts that are not neighbours are checked.
   */
  readonly check: (hosts: readonly PeerKey[]) => void;
  /** Looks a host up by its key. Returns undefined if the host is neither a member nor in the topology. */
  readonly host: (key: PeerKey) => { readonly id: string; readonly name: string; readonly isAway: boolean } | undefined;
  /** Finds the host that a user names. @throws PEER_UNKNOWN, PEER_AMBIGUOUS */
  readonly peerKeyOf: (text: string) => PeerKey;
  /** The underlay addresses or names at which this host reaches others. O(hosts). */
  readonly underlayPeers: () => readonly string[];

  /** Returns the mesh's members and invitations. O(hosts). */
  readonly members: () => MembersStatus;
  readonly isAdmin: (host: PeerKey) => boolean;
  /** Whether the host is a member that may use the network with this number. */
  readonly mayUseNetwork: (host: PeerKey, network: number) => boolean;
  /**
   * Returns the Kubernetes cluster of which the host is a node, as an admin signed it. Undefined if the host is not a
   * member, or not a node. O(1).
   */
  readonly clusterOf: (host: PeerKey) => string | undefined;
  /**
   * Whether the host is a Kubernetes node that keeps its own router, containers and names. Other nodes are dedicated to
   * their cluster, which runs their router. O(1).
   */
  readonly hasNodeRole: (host: PeerKey) => boolean;
  /**
   * Returns the networks to which this host is confined: those that an admin has granted and that the host's root has
   * also accepted. Undefined if the host may use all networks.
   */
  readonly confinement: () => readonly GrantedNetwork[] | undefined;
}

/** A feature's access to the survey protocol, in which hosts query each other (gossip/survey). */
export interface SurveyContext {
  /** Sends a request or a response to another host. */
  send(input: FeatureInput): void;
  /** Calls `received` with each request and response from another host. */
  watch(received: (output: FeatureOutput) => void): void;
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

/** A feature's view of the datapath: the process that forwards packets, and the kernel's own path to other hosts. */
export interface DatapathContext {
  /** Returns the state of the paths to all hosts. O(hosts). */
  status(): DatapathStatus;
  /**
   * Resolves when `status` has counters that are at most a second old, or the datapath process has failed to send them.
   * On an idle host they are otherwise up to 5 s old. Changes of paths are reported at once in any case.
   */
  refreshCounters(): Promise<void>;
  /** Sends a message to the datapath process. The message is dropped if no process runs. */
  send(message: ToProcess): void;
  /**
   * Lets other hosts send packets of up to `mtu` bytes to this host. If `mtu` is undefined, the containers' MTU is the
   * limit.
   */
  acceptMtu(mtu: number | undefined): void;
  /** Whether the host's devices are those of a routed mesh. */
  isRouted(): boolean;
  /** Resolves when the host's devices are not in the middle of a switch to routed mode. */
  changedOver(): Promise<void>;
  /** The bridges and TAP devices of separate networks, by number. */
  readonly devices: {
    ensure(network: number): Promise<void>;
    remove(network: number): Promise<void>;
    present(): readonly number[];
  };
}
