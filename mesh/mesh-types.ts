/**
 * Inputs, outputs, options and status of the mesh. Control connections are numbers here; `tcp.ts` or the simulator
 * holds the sockets.
 */
import type { Endpoint } from "../base/address.ts";
import type { DialTarget } from "../base/dial-target.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { DurableState, EventOutput, PersistOutput, Wake } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { RefusalCode } from "../crypto/refusal.ts";
import type { DecodeCache } from "../gossip/decode-cache.ts";
import type { GossipRoutes } from "../gossip/gossip-types.ts";
import type { RejectedRecord } from "./rejected-records.ts";

/**
 * The number of a connection, unique in the life of a router. The socket layer (tcp.ts) assigns even numbers to the
 * connections that it accepts, and the mesh assigns odd numbers to all others.
 */
export type ConnectionId = number;

import type { Millis } from "../base/time.ts";

/** A dial failed at an HTTP proxy or at a front (a reverse proxy). Only the user can fix `tunnel-refused`. */
export type TunnelCode = "tunnel-failed" | "tunnel-refused";

/** Why the socket layer aborted a TLS handshake: the ClientHello's proof was wrong, or the dialer broke a rule. */
export type HandshakeRefusal = Extract<RefusalCode, "wrong-password" | "malformed">;

/**
 * What the mesh knows about the peer of a TCP connection. `member-address`: a member was connected at the peer's
 * address, so the handshake does not wait behind those of strangers. `authenticated`: the peer is a member, so the
 * limits of handshakes end.
 */
export type Trust = "stranger" | "member-address" | "authenticated";

/** The result of a connection's TLS handshake. */
export interface SecureChannel {
  /** The peer's Ed25519 key, 32 bytes. */
  readonly publicKey: Uint8Array;
  /** 32 secret bytes that only the two ends of this connection have (RFC 8446, section 7.5). */
  readonly exporter: Uint8Array;
}

/** Events of the socket layer. `accepted` and `dialed` mean that TCP is open; `bytes` follow only after `secured`. */
export type TransportInput =
  | {
      readonly kind: "accepted";
      readonly connection: ConnectionId;
      readonly remote: Endpoint;
      readonly local: Endpoint;
    }
  | { readonly kind: "dialed"; readonly connection: ConnectionId; readonly remote: Endpoint; readonly local: Endpoint }
  | {
      readonly kind: "dial-failed";
      readonly connection: ConnectionId;
      readonly reason: string;
      readonly code?: TunnelCode;
    }
  /** A front (a reverse proxy) sent a PROXY protocol line before TLS. `client` is the address in that line, if any. */
  | { readonly kind: "forwarded"; readonly connection: ConnectionId; readonly client: string | undefined }
  | { readonly kind: "secured"; readonly connection: ConnectionId; readonly channel: SecureChannel }
  | { readonly kind: "bytes"; readonly connection: ConnectionId; readonly bytes: Uint8Array }
  | {
      readonly kind: "closed";
      readonly connection: ConnectionId;
      readonly reason: string;
      readonly refusal?: HandshakeRefusal;
    }
  /** Reports how many written bytes still wait for room in the kernel's send buffer. */
  | { readonly kind: "backlog"; readonly connection: ConnectionId; readonly bytes: number }
  | { readonly kind: "resolved"; readonly target: string; readonly endpoints: readonly DialTarget[] };

export type MeshInput =
  | Wake
  | TransportInput
  /**
   * Adds targets. With `replace`, all targets that are not listed are removed.
   * `isOfLaunch` is set if the input only repeats the targets that were given at the launch.
   */
  | {
      readonly kind: "connect";
      readonly targets: readonly string[];
      readonly replace: boolean;
      readonly isOfLaunch?: true;
    }
  | { readonly kind: "forget"; readonly targets: readonly string[] }
  /**
   * Replaces all spare addresses, which are dialled only as a fallback. `mapped` holds the external endpoints of hosts
   * that have a port mapping.
   */
  | {
      readonly kind: "spare-addresses";
      readonly addresses: readonly SpareAddress[];
      readonly mapped: ReadonlyMap<PeerKey, Endpoint>;
    }
  /** Gossip's outputs of the same names. */
  | { readonly kind: "charge"; readonly peer: PeerKey; readonly cost: number }
  | { readonly kind: "over-budget"; readonly peer: PeerKey }
  /** Sends a gossip payload to a neighbour. Unless it `isRepairable`, the mesh checks that the neighbour is alive. */
  | { readonly kind: "send"; readonly to: PeerKey; readonly bytes: Uint8Array; readonly isRepairable?: boolean }
  /**
   * Datagrams from our datapath, to send over TCP to a neighbour that UDP does not reach. They are dropped when the
   * connection is busy.
   */
  | { readonly kind: "tcp-fallback"; readonly to: PeerKey; readonly datagrams: Uint8Array }
  /** A payload that gossip received on the channel `topology`. `source` is set only if it is authenticated. */
  | { readonly kind: "topology"; readonly source: PeerKey | undefined; readonly payload: Uint8Array }
  /** The mesh was founded, which fixed its id (16 bytes) and mode. Both are sent in every handshake from now on. */
  | { readonly kind: "mesh-id"; readonly meshId: Uint8Array; readonly mode?: string }
  /** The membership has changed, so `MeshDeps.members` may give different answers from now on. */
  | { readonly kind: "members-changed" }
  /** The addresses of this host's interfaces. Sent to all neighbours. */
  | { readonly kind: "own-addresses"; readonly addresses: readonly string[] }
  /** This host's wall clock. Sent to neighbours, for display only. */
  | { readonly kind: "unix-time"; readonly unixMs: number }
  /**
   * Reports whether a peer's datapath answers ours, and at which endpoint. While it answers, a peer to which no control
   * connections lead keeps its routes: it is stale rather than gone.
   */
  | {
      readonly kind: "datapath";
      readonly peer: PeerKey;
      readonly alive: boolean;
      readonly endpoint?: Endpoint | undefined;
    }
  /** A segment of a connection by datagrams, from the datapath's session with the peer at `endpoint`. */
  | {
      readonly kind: "segment";
      readonly peer: PeerKey;
      readonly endpoint: Endpoint | undefined;
      readonly bytes: Uint8Array;
    }
  /** Checks a neighbour that this host depends on. The neighbour is dropped within seconds unless it answers. */
  | { readonly kind: "check"; readonly peer: PeerKey }
  /** This host has changed to another uplink, so each destination that is in back-off is dialled now. */
  | { readonly kind: "redial" }
  /** Closes all connections because the router stops. With `leave`, our topology record is also withdrawn. */
  | { readonly kind: "stop"; readonly leave: boolean };

export type MeshOutput =
  /**
   * Opens a TCP connection. `isLearned` marks an address that came from another host or is one of several in a token.
   */
  | {
      readonly kind: "dial";
      readonly connection: ConnectionId;
      readonly endpoint: DialTarget;
      readonly isLearned?: true;
    }
  | { readonly kind: "resolve"; readonly target: string }
  | { readonly kind: "write"; readonly connection: ConnectionId; readonly bytes: Uint8Array }
  | { readonly kind: "trust"; readonly connection: ConnectionId; readonly trust: Trust }
  /** Pauses or resumes reading from the socket, so that TCP slows down a peer that is over its budget. */
  | { readonly kind: "reading"; readonly connection: ConnectionId; readonly isPaused: boolean }
  /** Closes the socket after all written bytes are flushed, or after 1 s at the latest. */
  | { readonly kind: "close"; readonly connection: ConnectionId }
  /** A peer has become a neighbour. `endpoint` is the remote end of its control connection. */
  | { readonly kind: "neighbour-up"; readonly peer: PeerKey; readonly endpoint: Endpoint }
  | { readonly kind: "neighbour-down"; readonly peer: PeerKey }
  /** The neighbour is late with its answer to a liveness check. */
  | { readonly kind: "neighbour-overdue"; readonly peer: PeerKey }
  | { readonly kind: "neighbour-backlog"; readonly peer: PeerKey; readonly bytes: number }
  /** Peers or routes changed. */
  | { readonly kind: "topology-changed"; readonly view: TopologyView }
  /** A payload from a neighbour, for our gossip. */
  | { readonly kind: "received"; readonly from: PeerKey; readonly bytes: Uint8Array }
  /** Datagrams that a neighbour's datapath sent over TCP. They must be passed to our datapath. */
  | { readonly kind: "tcp-fallback"; readonly peer: PeerKey; readonly datagrams: Uint8Array }
  /** A segment of a connection by datagrams, for our datapath to send. */
  | { readonly kind: "segment"; readonly to: PeerKey; readonly bytes: Uint8Array }
  /** Another running host has our identity, so no address may be allocated until `fence-lifted` (see fence.ts). */
  | { readonly kind: "fenced"; readonly addresses: readonly string[]; readonly reason: string }
  | { readonly kind: "fence-lifted" }
  /** The credentials of a peer that is not a member yet, or the records with which a peer refuses us. */
  | {
      readonly kind: "credentials";
      readonly peer: PeerKey;
      readonly name: string;
      readonly credentials: Uint8Array;
    }
  /**
   * This host lacks records, for example because a patch arrived for a version that it does not have. Gossip must ask
   * the neighbours for them.
   */
  | { readonly kind: "lacking" }
  /** A payload that gossip must broadcast on the channel `topology`. */
  | { readonly kind: "publish"; readonly payload: Uint8Array }
  | PersistOutput
  | EventOutput;

/** An immutable snapshot of the topology and its routes. `peers` includes this host. */
export interface TopologyView {
  readonly self: PeerKey;
  readonly peers: ReadonlyMap<PeerKey, MeshPeerView>;
  readonly routes: GossipRoutes & {
    /** Next hops to `destination`: the shortest path first, then other neighbours that lead there without us. */
    nextHops(destination: PeerKey): readonly PeerKey[];
  };
}

export interface MeshPeerView {
  readonly key: PeerKey;
  readonly id: HostId;
  readonly name: string;
  /** A 32-bit id of the peer, which is never 0 and is derived from its key. */
  readonly shortId: number;
  /** Whether a path of established links leads from this host to the peer. */
  readonly reachable: boolean;
  /**
   * Whether the peer's control connections were lost, but its router may only be restarting: its datapath answers, or
   * did so within `restartWindowMs`.
   */
  readonly stale: boolean;
  /** Whether the peer is a stub, which relays no packets for other hosts. */
  readonly isStub?: boolean;
  /** Whether the peer chooses its own neighbours, because it has a low connection limit (see `isSelective`). */
  readonly isSelective?: boolean;
  /**
   * The endpoint of the peer's UDP port: as this host sees it if it has or had a control connection to the peer,
   * and otherwise as the peer's neighbours report it.
   */
  readonly underlay: Endpoint | undefined;
  readonly connections: readonly {
    readonly peer: PeerKey;
    readonly outbound: boolean;
    readonly remote: string;
  }[];
}

/** Decides which peers may take part (`mesh/members/members.ts`). */
export interface MeshMembers {
  /** Whether the peer is a member, and no other member has a better claim to its short id. */
  mayConnect(peer: PeerKey): boolean;
  /** Returns this host's encoded credentials, which it sends in each hello. */
  credentials(): Uint8Array;
  /** Why an authenticated peer that showed `credentials` may not connect. */
  whyRefuse(peer: PeerKey, credentials: Uint8Array): RefusalCode | undefined;
  /** The text for the refusal `invitation-expired`. */
  expiryText(credentials: Uint8Array): string | undefined;
  /** Returns the signed records that prove why the peer is refused, encoded as credentials. They may be empty. */
  refusalProof(peer: PeerKey, credentials?: Uint8Array): Uint8Array;
}

export interface MeshDeps {
  /** Whether an admin has confined the peer to some networks. If absent, no peer is confined. */
  readonly isConfined?: (peer: PeerKey) => boolean;
  /** The total time for which the router has waited for a CPU (starvation.ts). If absent, it never waits. */
  readonly cpuWaitMs?: (() => Millis) | undefined;
  readonly crypto: Crypto;
  readonly random: Random;
  readonly durable: DurableState;
  readonly decodeCache?: DecodeCache | undefined;
  /** Returns the mesh's one or two secrets. A handshake succeeds if the peer proves one of them. */
  readonly secrets: () => readonly Uint8Array[];
  /** Returns the signed name of any host, including this host, or an empty string if the name is unknown. */
  readonly nameOf: (peer: PeerKey) => string;
  readonly members: MeshMembers;
}

/** The settings of the mesh. Their defaults are in the router's configuration. */
export interface MeshOptions {
  readonly identity: Identity;
  /** 8 random bytes that are drawn at each launch. They tell two runs of the same identity apart. */
  readonly bootNonce: Uint8Array;
  /** Our TCP and UDP port, and the port of targets without one. */
  readonly port: number;
  /** The targets from the command line. The stored targets of earlier `connect` inputs are added to them. */
  readonly targets: readonly string[];
  /** The subset of `targets` that only the token names, and not the user. */
  readonly tokenTargets?: readonly string[];
  readonly discovery: boolean;
  /** Whether an HTTP proxy is set. If so, every target goes to `resolve`, because tcp.ts decides which may use it. */
  readonly hasProxy?: boolean;
  /** The maximum number of control connections, or 0 for no limit. */
  readonly connectionLimit: number;
  readonly restartWindowMs: number;
  /** If false, this host is a stub: other hosts should prefer paths that do not lead through it. */
  readonly relays?: boolean;
  /**
   * The address range as text. It must match a peer's range if the users of both hosts chose a range explicitly, and
   * neither host has a mesh id yet.
   */
  readonly rangeText: string;
  readonly rangeExplicit: boolean;
  /** `bridged` or `routed`, as the user chose. If it is absent, the host adopts the mode of the mesh. */
  readonly mode?: string | undefined;
}

export interface MeshStatus {
  readonly id: HostId;
  readonly key: PeerKey;
  readonly name: string;
  readonly port: number;
  /** The maximum number of control connections, or 0 for no limit. */
  readonly connectionLimit: number;
  /** Whether more hosts are known than the connection limit allows, so that this host connects to only some of them. */
  readonly sparse: boolean;
  /** An estimate of the time for an answer from any host (see `Mesh.roundTripMs`). */
  readonly roundTripMs: Millis;
  /** The mesh's id in hex. Undefined until the mesh is founded. */
  readonly meshId: string | undefined;
  /**
   * Set while another running host has our identity. This host then allocates no addresses and publishes no records.
   * `addresses` says where the two hosts are, if that is known.
   */
  readonly fenced: { readonly addresses: readonly string[]; readonly reason: string } | undefined;
  /** Why a host of a mesh last refused this host. It is only that host's claim, and proves nothing. */
  readonly refusedAs?: { readonly code: string; readonly message: string } | undefined;
  readonly targets: readonly string[];
  /** The targets of ejected hosts. They are not dialled, and have no row in `connections`. */
  readonly ejectedTargets?: ReadonlySet<string>;
  readonly connections: readonly ConnectionStatus[];
  /** The other meshes whose hosts were recently refused in handshakes. */
  readonly otherMeshes: readonly OtherMesh[];
  /** The hosts whose messages were delayed within the last minute, because they had exceeded a budget. */
  readonly overBudget: readonly PeerKey[];
  /** The latest rejected records of the topology, by sender and reason. */
  readonly refusedRecords: readonly RejectedRecord[];
  readonly peers: TopologyView["peers"];
  /** Counts of events by name, e.g. `refused wrong-password`, `admission rate-limited`, `record-refused`. */
  readonly counters: Readonly<Record<string, number>>;
}

/** A neighbour's control connection by TCP. */
export interface TcpNeighbour {
  readonly peer: PeerKey;
  readonly outbound: boolean;
  /** The other end of the socket: the neighbour, a front (a reverse proxy) before it, or our HTTP proxy. */
  readonly remote: Endpoint;
  /** The target that this host dialled, if the connection leads through a proxy or a front. */
  readonly tunnel: DialTarget | undefined;
  /** The user's target for which the connection was dialled, if any. */
  readonly target: string | undefined;
  /** When the last frame from the neighbour arrived. */
  readonly heardAt: Millis;
}

/** A mesh that was created independently of ours. */
export interface OtherMesh {
  readonly meshId: Uint8Array;
  /** The id of the other mesh's host that took part in the latest handshake. */
  readonly id: HostId;
  readonly name: string;
  readonly address: string;
}

export interface ConnectionStatus {
  /** The connection's number. For a host that we dial, it is undefined until the host has proved its identity. */
  readonly connection: ConnectionId | undefined;
  readonly outbound: boolean;
  /** Outbound: `host:port`, or the target's text before it is resolved. Inbound: the remote address. */
  readonly address: string;
  /** The user's target for which the connection was dialled, if any. */
  readonly target: string | undefined;
  /**
   * - `connecting`: the first dial or handshake is under way.
   * - `pending`: the peer is authenticated, but not both ends have accepted the connection yet.
   * - `established`: the connection is active.
   * - `retrying`: the last attempt failed.
   * - `failed`: the last attempt failed, and only the user can fix the cause.
   * - `stale`: the connection was lost, but the peer's datapath answers (see `MeshPeerView`).
   * - `not-needed`: the target is at its connection limit, and is reachable through other peers.
   */
  readonly state: "connecting" | "pending" | "established" | "retrying" | "failed" | "stale" | "not-needed";
  readonly peer: PeerKey | undefined;
  readonly id: HostId | undefined;
  readonly name: string | undefined;
  /**
   * Why the connection is not established. `code` is one of `crypto/refusal.ts`, or `lost`, `unreachable` or `slow`.
   */
  readonly reason: { readonly code: string; readonly message: string; readonly byRemote: boolean } | undefined;
  /** When the failure that `reason` describes happened. */
  readonly failedAt?: Millis;
  /** True if the connection runs inside the UDP session of the two datapaths instead of over TCP. */
  readonly byDatagrams?: boolean;
  /** True if the end that accepted the connection cannot dial the other end back. */
  readonly oneWay?: boolean;
  /** The dialling end is behind a NAT: its address as the other end sees it is not one of its own. */
  readonly translated?: boolean;
  /** The address of the proxy or front at which the socket ends. */
  readonly through?: string;
  /** True if a front (a reverse proxy) sent a PROXY protocol line on this connection. */
  readonly isForwarded?: boolean;
  /** How far the peer's wall clock is ahead of ours; undefined when either is unknown. */
  readonly clockAheadMs?: number | undefined;
  readonly retryInMs: number | undefined;
  readonly rttMs: number | undefined;
  readonly bytesOut: number;
}

/** An address that the user did not give, and that is dialled only as a fallback (`connections/spare-addresses.ts`). */
export interface SpareAddress {
  readonly target: string;
  /** The peer that is expected there. Undefined for a former address of this host, which any peer may have now. */
  readonly peer: PeerKey | undefined;
}
