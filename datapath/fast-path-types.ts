/** Inputs, outputs and options of the fast path's state machine. */

import type { Endpoint, Ipv4 } from "../base/address.ts";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Prefix } from "../base/ip.ts";
import type { EventOutput, Wake } from "../base/machine.ts";
import type { FastPathDevicesEntry, FromProcess, PeerCounters, ToProcess } from "./process-messages.ts";

/** The peers with which this host accepts a fast path. */
export type FastPathPolicy =
  /** `why`: one sentence, without a full stop. */
  | { readonly kind: "never"; readonly why: string }
  | { readonly kind: "all" }
  | { readonly kind: "trusted"; readonly networks: readonly Prefix[] };

export interface FastPathOptions {
  readonly policy: FastPathPolicy;
  readonly encrypted: boolean;
  /** The UDP port must be the same at both ends. */
  readonly port: number;
}

/** The part of `OverlayPeer` (datapath-types.ts) that the fast path needs. */
export interface FastPathPeer {
  readonly key: PeerKey;
  /** Its bridge's MAC. */
  readonly id: HostId;
  readonly shortId: number;
  readonly underlay: Endpoint | undefined;
  /** In order of preference. A peer whose endpoint is known comes first itself, whether or not it is linked; then relays. */
  readonly hops: readonly PeerKey[];
  /** The numbers of the networks that an admin confined it to; absent: all. */
  readonly networks?: readonly number[] | undefined;
}

/** How the kernel carries packets to a peer in a mesh that routes: by a plain route, or by a tunnel. */
export type Carrier = "route" | "ipip" | "vxlan";

/** A host's own addresses in the range, one for each tunnel that it has. Probes of the tunnel go there. */
export type TunnelAddresses = { readonly [Tunnel in "ipip" | "vxlan"]?: Ipv4 | undefined };

/** A host's offer of a fast path, in the settings of a session. */
export interface FastPathOffer {
  /** The sender agrees to use the fast path with the receiver. */
  readonly consents: boolean;
  readonly port: number;
  /** The sender's own address in a mesh that routes: probes of the direct route go there. */
  readonly hostAddress?: Ipv4 | undefined;
  /** Sent only with `hostAddress`. */
  readonly tunnelAddresses?: TunnelAddresses | undefined;
}

/** The state of the direct route to a peer, in a mesh that routes. */
export interface RouteState {
  readonly state: "in-use" | "down" | "unavailable";
  /** Set while the route is in use. */
  readonly carrier?: Carrier;
  /** One sentence without a full stop. */
  readonly why: string;
}

/** The fast path's entries that the kernel should have. */
export interface FastPathKernel {
  readonly peers: readonly {
    readonly key: PeerKey;
    readonly shortId: number;
    /** On the underlay. */
    readonly address: string;
    readonly mac: string;
    /** The peer's own address in the range, in a mesh that routes. */
    readonly hostAddress: Ipv4 | undefined;
    readonly tunnelAddresses?: TunnelAddresses | undefined;
  }[];
  /** Remote containers' MACs, and the short ids of the peers that they are behind. */
  readonly macs: ReadonlyMap<string, number>;
  /**
   * While a router restarts: entries of the earlier router stay unless they contradict this. Undefined: remove all
   * entries that are not listed.
   */
  readonly inherited: FastPathInherited | undefined;
}

export interface FastPathInherited {
  /** Underlay addresses of peers that must not have a fast path. */
  readonly refused: ReadonlySet<string>;
  /** Names of hosts that are not members any more. */
  readonly ejected: ReadonlySet<string>;
  /** For each known MAC the underlay address of its host; "" for this host. */
  readonly endpoints: ReadonlyMap<string, string>;
}

/** The reports of the kernel's path (datapath/kernel/). */
export type KernelPathInput =
  /** The kernel's devices; with `unusable` their index is 0. Sent before `process-up`, and after each change. */
  | {
      readonly kind: "fast-path-kernel";
      readonly devices: FastPathDevicesEntry;
      readonly unusable: string | undefined;
      /** The mesh routes. Peers that agree are reached by plain routes, and datapath/kernel/ probes and selects these. */
      readonly isRouted?: boolean;
      /** In a mesh that routes: this host's own address in the range, once it has one. Peers probe their routes with it. */
      readonly hostAddress?: Ipv4 | undefined;
      readonly tunnelAddresses?: TunnelAddresses;
    }
  /** In a mesh that routes: the state of the route to each peer that agrees. */
  | { readonly kind: "fast-path-routes"; readonly routes: ReadonlyMap<HostId, RouteState> }
  /** Peers, by short id, to which the kernel sent frames lately. */
  | { readonly kind: "fast-path-used"; readonly peers: readonly number[] };

export type FastPathInput =
  | Wake
  | KernelPathInput
  | Extract<FromProcess, { readonly kind: "macs" | "fast-path" }>
  | { readonly kind: "counters"; readonly peers: readonly PeerCounters[] }
  | { readonly kind: "peers"; readonly peers: readonly FastPathPeer[] }
  /** All hosts that are not members any more. Process and kernel know hosts by name, also those of an earlier router. */
  | { readonly kind: "ejected"; readonly names: ReadonlySet<string> }
  /** A peer's offer in the handshake of a session; undefined: it has no fast path. */
  | { readonly kind: "offered"; readonly peer: PeerKey; readonly offer: FastPathOffer | undefined }
  /** A new datapath process is connected and has no entries yet. */
  | { readonly kind: "process-known" };

export type FastPathOutput =
  | { readonly kind: "process"; readonly message: Extract<ToProcess, { readonly kind: "fast-paths" }> }
  | { readonly kind: "fast-path"; readonly kernel: FastPathKernel }
  | EventOutput;
