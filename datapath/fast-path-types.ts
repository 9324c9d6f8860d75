/** Inputs, outputs and options of the fast path's state machine. */

import type { Endpoint, Ipv4 } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Prefix } from "../base/ip.ts";
import type { EventOutput, Wake } from "../base/machine.ts";
import type { FastPathDevicesEntry, FromProcess, PeerCounters, ToProcess } from "./process-messages.ts";

/** The peers with which this host accepts a fast path. */
export type FastPathPolicy =
  /** No peer gets a fast path. `why` gives the reason, as one sentence for users without a full stop. */
  | { readonly kind: "never"; readonly why: string }
  | { readonly kind: "all" }
  | { readonly kind: "trusted"; readonly networks: readonly Prefix[] };

export interface FastPathOptions {
  readonly policy: FastPathPolicy;
  readonly encrypted: boolean;
  /** The UDP port of VXLAN. It must be the same on both hosts. */
  readonly port: number;
}

/** The part of `OverlayPeer` (datapath-types.ts) that the fast path needs. */
export interface FastPathPeer {
  readonly key: PeerKey;
  /** The peer's host id, which is also the MAC of its bridge. */
  readonly id: HostId;
  readonly shortId: number;
  readonly underlay: Endpoint | undefined;
  /**
   * The next hops towards the peer, in order of preference. If the peer's endpoint is known, the peer itself comes
   * first (the direct path), with or without a control connection. Relays follow.
   */
  readonly hops: readonly PeerKey[];
  /** The numbers of the networks to which an admin has confined the peer. Absent if the peer may use all networks. */
  readonly networks?: readonly number[] | undefined;
}

/** How the kernel carries packets to a peer in a routed mesh: by a plain route, or by a tunnel. */
export type Carrier = "route" | "ipip" | "vxlan";

/** A host's own addresses in the mesh's range, one for each of its tunnel devices. Peers send their probes to them. */
export type TunnelAddresses = { readonly [Tunnel in "ipip" | "vxlan"]?: Ipv4 | undefined };

/** A host's offer of a fast path, in the settings of a session. */
export interface FastPathOffer {
  /** The sender agrees to use the fast path with the receiver. */
  readonly consents: boolean;
  readonly port: number;
  /** In a routed mesh, the sender's own address in the mesh's range. Probes of the plain route are sent to it. */
  readonly hostAddress?: Ipv4 | undefined;
  /** The addresses at which the sender's tunnels are probed. They are sent only together with `hostAddress`. */
  readonly tunnelAddresses?: TunnelAddresses | undefined;
}

/** The state of the direct route to a peer, in a routed mesh. */
export interface RouteState {
  readonly state: "in-use" | "down" | "unavailable";
  /** How the route carries packets. It is set only while the route is in use. */
  readonly carrier?: Carrier;
  /** The reason for `state`, as one sentence for users without a full stop. */
  readonly why: string;
}

/** The fast path's entries that the kernel should have. */
export interface FastPathKernel {
  readonly peers: readonly {
    readonly key: PeerKey;
    readonly shortId: number;
    /** The peer's underlay address. */
    readonly address: string;
    readonly mac: string;
    /** In a routed mesh, the peer's own address in the mesh's range. */
    readonly hostAddress: Ipv4 | undefined;
    readonly tunnelAddresses?: TunnelAddresses | undefined;
  }[];
  /** Remote containers' MACs, and the short ids of the peers that they are behind. */
  readonly macs: ReadonlyMap<string, number>;
  /**
   * Set during the grace period after a restart: the earlier router's entries stay in the kernel unless they contradict
   * this information. If it is undefined, all entries that are not listed are removed.
   */
  readonly inherited: FastPathInherited | undefined;
}

export interface FastPathInherited {
  /** Underlay addresses of peers that must not have a fast path. */
  readonly refused: ReadonlySet<string>;
  /** The ids of hosts that are no longer members. */
  readonly ejected: ReadonlySet<string>;
  /** For each known MAC, the underlay address of its host, or "" if the MAC is on this host. */
  readonly endpoints: ReadonlyMap<string, string>;
}

/** The inputs that the code in datapath/kernel/ reports to the fast path's state machine. */
export type KernelPathInput =
  /**
   * Reports the fast path's devices. If `unusable` is set, their interface indexes are 0. This input is sent before the
   * input `process-up`, and again whenever the devices change.
   */
  | {
      readonly kind: "fast-path-kernel";
      readonly devices: FastPathDevicesEntry;
      readonly unusable: string | undefined;
      /** Set in a routed mesh. Agreeing peers are then reached by routes, which datapath/kernel/ probes and selects. */
      readonly isRouted?: boolean;
      /** In a routed mesh, this host's own address in the range, once it has one. Peers send their probes to it. */
      readonly hostAddress?: Ipv4 | undefined;
      readonly tunnelAddresses?: TunnelAddresses;
    }
  /** In a routed mesh, the state of the route to each peer that has agreed on the fast path. */
  | { readonly kind: "fast-path-routes"; readonly routes: ReadonlyMap<HostId, RouteState> }
  /** Peers, by short id, to which the kernel sent frames lately. */
  | { readonly kind: "fast-path-used"; readonly peers: readonly number[] };

export type FastPathInput =
  | Wake
  | KernelPathInput
  | Extract<FromProcess, { readonly kind: "macs" | "fast-path" }>
  | { readonly kind: "counters"; readonly peers: readonly PeerCounters[] }
  | { readonly kind: "peers"; readonly peers: readonly FastPathPeer[] }
  /** The ids of all former members. The datapath process and the kernel may still have entries for these hosts. */
  | { readonly kind: "ejected"; readonly names: ReadonlySet<string> }
  /** The fast path offer in a peer's session handshake. `offer` is undefined if the peer has no fast path. */
  | { readonly kind: "offered"; readonly peer: PeerKey; readonly offer: FastPathOffer | undefined }
  /** A new datapath process is connected and has no entries yet. */
  | { readonly kind: "process-known" };

export type FastPathOutput =
  | { readonly kind: "process"; readonly message: Extract<ToProcess, { readonly kind: "fast-paths" }> }
  | { readonly kind: "fast-path"; readonly kernel: FastPathKernel }
  | EventOutput;
