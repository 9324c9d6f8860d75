/** The router's interface for the runtimes' plugins: CNI, netavark and Docker. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { ReadyView } from "../../api/readiness.ts";
import type { Cidr } from "../../base/address.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { type Attachment, listAttached } from "../../host/attachment.ts";
import { carriesIpv6 } from "../../host/sysctl.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { HostNames } from "../dns/host-names.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { granted } from "./address-requests.ts";
import type { Containers, Joining } from "./attach.ts";
import type { Entrances } from "./entrances.ts";
import type { Exposure } from "./exposure.ts";

/** An address in both families; `ipv6` has its prefix length and is undefined where there is none. */
export interface DualAddress {
  readonly ipv4: Cidr;
  readonly ipv6: string | undefined;
}

export interface Overlay extends Pick<Containers, "describe" | "holdRoutes"> {
  readonly networks: Networks;
  /** The default MTU of containers' interfaces. */
  readonly mtu: number;
  /** The bridge's. */
  readonly mac: string;
  /** The default subnet for addresses. */
  subnet(): Cidr;
  /** The range of all addresses of the mesh. */
  range(): Cidr;
  /**
   * Creates a separate network unless it exists, and returns its subnet. For the default network, which is also `undefined`, `subnet`
   * is the part of the range to use.
   * @throws NETWORK_INVALID, NETWORK_REFUSED
   */
  ensureNetwork(name: string | undefined, subnet: Cidr | undefined, signal: AbortSignal): Promise<Cidr>;
  /** Containers on different hosts share no segment. */
  isRouted(): boolean;
  join(joining: Joining, signal: AbortSignal): Promise<Attachment>;
  /** Returns when the DNS server knows which networks each container is on. `join` includes it. */
  recordsChanged(): Promise<void>;
  /** The runtime gave the interface another MAC. One that another container of this host has is refused. */
  takeMac(owner: AddressOwner, mac: string): Promise<void>;
  /** Removes one interface and its addresses. A missing interface is not an error. */
  leave(owner: AddressOwner): Promise<void>;
  /** The interface only. */
  unplug(owner: AddressOwner): Promise<void>;
  /** Releases the addresses of a container that has no interface any more. */
  releaseIfGone(owner: AddressOwner): Promise<void>;
  /** All interfaces that are attached to a bridge. */
  attachments(): Promise<readonly Attachment[]>;
  /** An address of the host itself. `masquerade`: containers' traffic beyond the mesh gets the host's address. */
  gateway(requested: AddressRequest, masquerade: boolean, network?: string): Promise<DualAddress>;
  /** Addresses without an interface. Repeats give the same. */
  allocate(owner: AddressOwner, requested: AddressRequest, signal: AbortSignal): Promise<DualAddress>;
  release(owner: AddressOwner): Promise<void>;
  held(): readonly { readonly owner: AddressOwner; readonly addresses: readonly Cidr[] }[];
  /** Opens other programs' firewalls for containers' frames now, instead of within seconds. */
  assurePassage(): Promise<void>;
  ready(): Promise<ReadyView>;
}

interface OverlayParts extends FeatureContext {
  readonly containers: Containers;
  readonly exposure: Exposure;
  readonly networks: Networks;
  readonly names: HostNames;
  readonly entrances: Entrances;
  ready(): Promise<ReadyView>;
}

export function overlayOfRouter(parts: OverlayParts): Overlay {
  const { containers, exposure, request, mtu } = parts;
  return {
    mtu,
    mac: parts.mac,
    networks: parts.networks,
    subnet: () => parts.settings().defaultSubnet,
    range: () => parts.settings().range,
    async ensureNetwork(name = defaultNetworkName, subnet, signal) {
      if (name === defaultNetworkName) return subnet ?? parts.networks.get(name).subnet;
      return (await parts.networks.create(name, subnet, signal)).subnet;
    },
    isRouted: () => parts.ipam().mode === "routed",
    async join(joining, signal) {
      const attachment = await containers.join(joining, signal);
      await parts.names.readClients();
      return attachment;
    },
    describe: (...given) => containers.describe(...given),
    holdRoutes: (attachment) => containers.holdRoutes(attachment),
    recordsChanged: () => parts.names.readClients(),
    takeMac: (owner, mac) => containers.takeMac(owner, mac),
    leave: (owner) => containers.leave(owner),
    unplug: (owner) => containers.unplug(owner),
    releaseIfGone: (owner) => containers.releaseIfGone(owner),
    attachments: () => listAttached(),
    gateway: (requested, masquerade, network) => exposure.gateway(requested, masquerade, network),
    async allocate(owner, requested, signal) {
      const [first] = await granted(request, owner, requested, signal);
      await parts.entrances.apply();
      const ipv4 = first as Cidr;
      const prefix = parts.ipam().ipv6Prefix;
      return { ipv4, ipv6: prefix === undefined || !carriesIpv6(mtu) ? undefined : ipv6Of(prefix, ipv4) };
    },
    async release(owner) {
      await request({ kind: "release", owner, address: undefined });
      await parts.entrances.apply();
    },
    held: () => parts.ipam().allocations,
    assurePassage: () => parts.allowForwarding(),
    ready: () => parts.ready(),
  };
}
