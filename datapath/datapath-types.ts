/**
 * Inputs and outputs of the datapath's control machine. It turns the topology into the process's tables, keeps sessions
 * (handshake, rekey, retirement) with the peers that have traffic, and reports which peers' datapaths answer.
 */

import type { Endpoint } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { DurableState, EventOutput, PersistOutput, Wake } from "../base/machine.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type {
  Carrier,
  FastPathInput,
  FastPathKernel,
  FastPathOptions,
  FastPathPeer,
  KernelPathInput,
} from "./fast-path-types.ts";
import type { AddressOwnership } from "./ownership-table.ts";
import type { DatagramBatch, FromProcess, MtuState, PeerCounters, ToProcess } from "./process-messages.ts";
import type { Session } from "./session.ts";
import type { noCommonSuite } from "./session-refusal.ts";
import type { DataSuite } from "./suite.ts";

/** A peer as the datapath needs it. The router derives it from the mesh's topology. */
export interface OverlayPeer extends FastPathPeer {
  /** Whether this host has a control connection to the peer. */
  readonly linked: boolean;
  /** Whether this host dialled the control connection. Undefined if there is no control connection. */
  readonly outbound?: boolean | undefined;
  /** Whether the control connection runs inside the UDP session with the peer, instead of over TCP. */
  readonly byDatagrams?: boolean;
  /** Whether the peer has a low connection limit, and so chooses by itself which paths it keeps open. */
  readonly isSelective?: boolean | undefined;
}

export interface Overlay {
  readonly self: OverlayPeer;
  readonly peers: readonly OverlayPeer[];
  /** For each host that sends broadcast frames, the peers to which this host forwards those frames. */
  readonly floods: ReadonlyMap<PeerKey, readonly PeerKey[]>;
}

export type DatapathInput =
  | Wake
  | ({ readonly kind: "overlay" } & Overlay)
  | Extract<FastPathInput, { readonly kind: "ejected" }>
  | ({ readonly kind: "ownership" } & AddressOwnership)
  /** The wall clock's time, from which handshakes derive their sequence numbers. */
  | { readonly kind: "unix-time"; readonly unixMs: number }
  | { readonly kind: "process-up" }
  | { readonly kind: "process-down" }
  | { readonly kind: "process"; readonly message: FromProcess }
  /** The mesh was founded with this 16-byte id. From now on the id is part of every handshake's transcript. */
  | { readonly kind: "mesh-id"; readonly meshId: Uint8Array }
  /** Peers may send packets of up to `mtu` bytes to this host. If it is undefined, the overlay's MTU is the limit. */
  | { readonly kind: "accept-mtu"; readonly mtu: number | undefined }
  /** This host's addresses on the underlay, with the names of their interfaces. */
  | {
      readonly kind: "interfaces";
      readonly addresses: readonly { readonly address: string; readonly device: string }[];
    }
  /** Checks whether the peer answers. If there is no session, one is set up, and its heartbeats show the result. */
  | { readonly kind: "probe"; readonly peer: PeerKey }
  /** A user is looking at the paths, so idle paths are probed as often as those with traffic. */
  | { readonly kind: "watch" }
  /** The control connection to the peer has ended, so check at once whether its datapath process still answers. */
  | { readonly kind: "neighbour-down"; readonly peer: PeerKey }
  | KernelPathInput
  /** Datagrams for this host that arrived over the control connection with the peer (the TCP fallback). */
  | { readonly kind: "tcp-fallback"; readonly peer: PeerKey; readonly datagrams: DatagramBatch }
  /** A segment of a control connection that runs over UDP, to be sent in the peer's session. It may be lost. */
  | { readonly kind: "segment"; readonly to: PeerKey; readonly bytes: Uint8Array }
  /** A handshake message that arrived on gossip's unicast channel `session`. */
  | { readonly kind: "unicast"; readonly source: PeerKey; readonly payload: Uint8Array };

export type DatapathOutput =
  | { readonly kind: "process"; readonly message: ToProcess }
  | { readonly kind: "unicast"; readonly to: PeerKey; readonly payload: Uint8Array }
  /**
   * Datagrams to send over the control connection, because UDP does not reach the peer. If there is no control
   * connection, they are dropped.
   */
  | { readonly kind: "tcp-fallback"; readonly to: PeerKey; readonly datagrams: DatagramBatch }
  /** The wanted state of the fast path in the kernel. */
  | { readonly kind: "fast-path"; readonly kernel: FastPathKernel }
  /** The peer's datapath process has begun or ceased to answer on the direct path, or answers at a new endpoint. */
  | {
      readonly kind: "alive";
      readonly peer: PeerKey;
      readonly alive: boolean;
      readonly endpoint?: Endpoint | undefined;
    }
  /** A segment of a control connection that arrived in the peer's session. `endpoint` is the peer's UDP address. */
  | {
      readonly kind: "segment";
      readonly peer: PeerKey;
      readonly endpoint: Endpoint | undefined;
      readonly bytes: Uint8Array;
    }
  | PersistOutput
  | EventOutput;

export interface DatapathDeps {
  readonly crypto: Crypto;
  readonly random: Random;
  readonly durable: DurableState;
  /** Whether the host is a member of the mesh. It is false after an ejection, and then no session with it remains. */
  readonly isMember: (peer: PeerKey) => boolean;
  /** Whether an absent member may still return. False if it has left the mesh, or is ephemeral and has timed out. */
  readonly mayReturn: (peer: PeerKey, absentMs: Millis) => boolean;
  /** Whether this host is fenced: it has stopped giving out addresses, because another host has its identity key. */
  readonly isFenced: () => boolean;
  /** Returns the numbers of the networks to which an admin has confined the member, or undefined if it may use all. */
  readonly networksOf: (peer: PeerKey) => readonly number[] | undefined;
}

export interface DatapathOptions {
  readonly identity: Identity;
  /** Whether data frames are encrypted and authenticated. Heartbeats always are. */
  readonly encrypted: boolean;
  /** The allowed cipher suites, best first. An unencrypted mesh has only `none`; an encrypted mesh never has it. */
  readonly suites: readonly DataSuite[];
  /** The containers' MTU, announced to peers so that they refuse frames that are too long. Undefined omits it. */
  readonly overlayMtu: number | undefined;
  /** The rate limit for relayed unicast, in kbit/s. 0 disables relaying, and undefined means no limit. */
  readonly relayKbits?: number | undefined;
  /** The mesh's id: 16 bytes, or empty before the mesh is founded. */
  readonly meshId: Uint8Array;
  /** The fast path's options. If they are absent, this router has no fast path and offers none to peers. */
  readonly fastPath?: FastPathOptions;
}

/** The control machine's status. All ages in it are relative to `asOf`, the time of the machine's last step. */
export interface DatapathStatus {
  readonly asOf: number;
  /** Undefined until a datapath process is connected and has reported its state. */
  readonly process: DatapathProcessStatus | undefined;
  /** Whether data frames are encrypted. If so, unencrypted frames are dropped. */
  readonly encrypted: boolean;
  /** The configured suites that the datapath process supports, best first. */
  readonly suites: readonly DataSuite[];
  /** The rate limit for relayed unicast, in kbit/s. 0 disables relaying, and undefined means no limit. */
  readonly relayKbits: number | undefined;
  readonly peers: readonly DatapathPeerStatus[];
  /** The process's totals since its start, by name. */
  readonly totals: Readonly<Record<string, number>>;
  /** The number of entries in the datapath process's MAC table. */
  readonly macs: number;
  readonly flapping: readonly FlappingMac[];
}

/**
 * A MAC that two hosts claim in turn (RFC 7432 section 15.1). The packet thread limits its moves (native/tables/mac_table.h).
 */
export interface FlappingMac {
  readonly mac: string;
  /** The two hosts that claim the MAC. Undefined stands for this host, or for a host that has left the mesh. */
  readonly between: readonly [PeerKey | undefined, PeerKey | undefined];
}

export interface DatapathProcessStatus
  extends Pick<Extract<FromProcess, { kind: "state" }>, "pid" | "port" | "underlayMtu" | "cryptoLibrary"> {
  /**
   * Time since the packet thread last reported its counters, which it does every second. Undefined before the first.
   */
  readonly answeredMs: number | undefined;
}

/** The traffic counters of one peer, as the datapath process reports them. */
export type PeerTraffic = Pick<
  PeerCounters,
  | `${"frames" | "bytes"}${"In" | "Out"}`
  | `relayed${"" | "Bytes" | "For"}`
  | "probes"
  | "probesLost"
  | "forgedAddress"
  | "drops"
>;

export interface DatapathPeerStatus extends PeerTraffic {
  readonly key: PeerKey;
  readonly id: HostId;
  readonly underlay: Endpoint | undefined;
  readonly path: DatapathPath;
  /** A sentence for users that says why this path is used. */
  readonly why: string;
  /** The round trip of the direct path. */
  readonly rttMicros: number | undefined;
  /** The MTU of the first hop in use; undefined before any traffic. */
  readonly mtu: PathMtu | undefined;
  /** Time since an authenticated datagram came directly from the peer. */
  readonly heardMs: number | undefined;
  /** Time since the peer answered a heartbeat of ours directly, which proves both directions. */
  readonly echoMs: number | undefined;
  /**
   * The fast path, the direct path, the peer's other addresses and the relays, each with its state and the reason for
   * it.
   */
  readonly candidates: readonly PathCandidate[];
  /** The session that is used for sending. Undefined if there is none. */
  readonly session: Pick<Session, "suite" | "confirmed"> | undefined;
  /** Why no session can be agreed with the peer. Undefined if no obstacle is known. */
  readonly refusal: { readonly code: typeof noCommonSuite; readonly why: string } | undefined;
  /** Whether this host has started a handshake and is waiting for the peer's reply. */
  readonly handshaking: boolean;
  /** The results of the fast path's probes. Undefined unless both hosts agreed on it and the process probes it. */
  readonly fast: FastPathProbes | undefined;
}

export interface FastPathProbes {
  /** The peer's underlay address. The kernel's counters for the fast path are keyed by it. */
  readonly address: string;
  readonly rttMicros: number | undefined;
  readonly probes: number;
  readonly probesLost: number;
}

/** The result of path MTU discovery. Each host measures only the direction in which it sends. */
export interface PathMtu {
  /** Bytes of the largest IP packet that is sent. */
  readonly bytes: number;
  readonly state: MtuState;
}

export type DatapathPath =
  /** The kernel forwards the packets. `carrier` is set only in a routed mesh. */
  | { readonly kind: "fast"; readonly carrier?: Carrier }
  | { readonly kind: "direct" }
  | { readonly kind: "relay"; readonly via: PeerKey }
  | { readonly kind: "none" };

export type CandidateState =
  /** Frames take this path now. */
  | "in-use"
  /** The path works, but another path is preferred. */
  | "ready"
  /** The direct path answers, but a relay is clearly better. */
  | "avoided"
  /** The path is not probed, because nothing was sent lately or because it could not beat the path in use. */
  | "idle"
  /** The path was probed, and the peer does not answer on it. */
  | "down"
  /** The path is not possible between these two hosts. */
  | "unavailable";

/** The direction in which UDP is blocked: to the peer (`out`), from the peer (`in`), or both. */
export type BlockedUdp = "out" | "in" | "both";

/** A path that frames to a peer could take. */
export interface PathCandidate {
  readonly kind: "fast" | "sleeve" | "relay";
  /** The first relay on the path. Undefined for a path without a relay. */
  readonly via: PeerKey | undefined;
  readonly state: CandidateState;
  /** The reason for `state`, as one sentence for users without a full stop. */
  readonly why: string;
  /** In a routed mesh: how the fast path in use carries packets. */
  readonly carrier?: Carrier;
  /** The direction in which UDP is blocked. It is set only for the direct path. */
  readonly blocked?: BlockedUdp | undefined;
  /** `endpoint` is the datagrams' destination (the relay's address, if relayed), and `device` the egress interface. */
  readonly endpoint?: Endpoint | undefined;
  readonly device?: string | undefined;
  /** The round-trip time to the peer on this path. Undefined if it was not measured. */
  readonly rttMicros?: number | undefined;
  /** The share of the last minute's probes that did not reach the peer, 0 to 1. Undefined if it was not measured. */
  readonly loss?: number | undefined;
  /** Set if the peer does not answer through this relay. The relay stays in use while no other path works. */
  readonly isSilent?: boolean;
}
