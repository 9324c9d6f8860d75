/** A connection, and the first packet's way through the hosts. All addresses are in their canonical text form. */
import type { DecisionProtocol, Translator } from "../../api/decision.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { MeshHost, MeshInterface } from "./mesh.ts";

export type PacketSender =
  /** A program in a container. `endpoint` is any of the container's interfaces; its routes choose among them. */
  | { readonly kind: "container"; readonly endpoint: MeshInterface }
  /** A program on a host. */
  | { readonly kind: "host"; readonly host: PeerKey }
  /** A machine outside the mesh whose packets arrive at `host`: a visitor, a neighbour, or a machine behind a route. */
  | { readonly kind: "outside"; readonly host: PeerKey; readonly address: string; readonly interface?: string };

export interface DialledConnection {
  readonly from: PacketSender;
  /** The address that the client connects to. */
  readonly to: string;
  readonly protocol: DecisionProtocol;
  /** Undefined for a protocol without ports. */
  readonly port: number | undefined;
  /** The source address, if the sender chooses it and not its routes. It may be forged. */
  readonly source?: string | undefined;
  /**
   * For a recorded flow: the first host has already translated the destination, so `to` and `port` are the server's own.
   * Set it for the visitors of a published port.
   */
  readonly wasTranslated?: boolean | undefined;
  /** For a recorded flow: the host that counted the packet. The checks of the hosts before it have evidently passed. */
  readonly seenAt?: PeerKey | undefined;
  /** For a recorded flow: the fully qualified DNS names that the client had resolved to `to`. */
  readonly names?: readonly string[] | undefined;
}

/** The header fields of a connection's first packet. */
export interface FirstPacket {
  readonly source: string;
  readonly destination: string;
  readonly protocol: DecisionProtocol;
  /** The destination port. */
  readonly port: number | undefined;
}

/** Where a packet enters or leaves a host. */
export type Side =
  /** A container's port on the bridge of `endpoint.network`. */
  | { readonly kind: "container"; readonly endpoint: MeshInterface }
  /** A container's interface on `docker_gwbridge`. */
  | { readonly kind: "egress"; readonly endpoint: MeshInterface }
  /** The path from or to another host, in the network with this number. */
  | { readonly kind: "mesh"; readonly host: MeshHost; readonly network: number }
  /** A program on the host. */
  | { readonly kind: "host" }
  /** Any other interface, including the bridges of the runtimes' own networks. Its name is undefined if it is not known. */
  | {
      readonly kind: "outside";
      readonly interface: string | undefined;
      /** For a LAN port, on this or another host: the number of the network to which it is bridged. */
      readonly lanNetwork?: number;
    };

/** A packet that has entered a host, before destination NAT. */
export interface Arrival {
  readonly connection: DialledConnection;
  readonly host: MeshHost;
  readonly entry: Side;
  readonly packet: FirstPacket;
  /** True if the frame only crosses a bridge, and false if the host's IP stack routes, receives or sends the packet. */
  readonly isSwitched: boolean;
  /** The hops before this one. */
  readonly earlier: readonly Hop[];
}

/** A packet after destination NAT, so `packet` has the new destination. */
export interface Translated extends Arrival {
  /** The packet as it entered the host (`ct original`). */
  readonly original: FirstPacket;
  /** The feature that has rewritten the destination on this host, if any (`ct status dnat`). */
  readonly translatedBy: Translator | undefined;
}

/** A packet's passage through one host, as the filter stages see it: after routing, and before source NAT. */
export interface Hop extends Translated {
  readonly exit: Side;
}

/** Whether the packet comes from a local container, through `docker_gwbridge` or a network of its runtime. */
export function isFromRuntimeBridge({ entry }: Pick<Arrival, "entry">): boolean {
  return entry.kind === "egress" || (entry.kind === "outside" && /^(docker|br-|podman)/.test(entry.interface ?? ""));
}

/** Returns the number of the network whose bridge the side belongs to, or undefined if it is not on a weave bridge. */
export function networkAtSide(side: Side): number | undefined {
  if (side.kind === "container") return side.endpoint.network;
  if (side.kind === "outside") return side.lanNetwork;
  return side.kind === "mesh" ? side.network : undefined;
}
