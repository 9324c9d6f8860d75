/** The router's interface for the runtimes' plugins: CNI, netavark and Docker. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { ReadyView } from "../../api/readiness.ts";
import type { Cidr } from "../../base/address.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { carriesIpv6 } from "../../host/sysctl.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import type { Containers } from "./containers.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { EndpointTable } from "./endpoint-table.ts";
import type { Entrances } from "./entrances.ts";
import type { Exposure } from "./exposure.ts";

/** An address in both families; `ipv6` has its prefix length and is undefined where there is none. */
export interface DualAddress {
  readonly ipv4: Cidr;
  readonly ipv6: string | undefined;
}

export interface Overlay {
  readonly containers: Omit<Containers, keyof Feature | "attach" | "allocate" | "detach" | "list">;
  readonly endpoints: EndpointsView<EndpointRow>;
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
  /** An address of the host itself. `masquerade`: containers' traffic beyond the mesh gets the host's address. */
  gateway(requested: AddressRequest, masquerade: boolean, network?: string): Promise<DualAddress>;
  /** Addresses without an interface. Repeats give the same. `lessee`: as in `Joining`. */
  allocate(owner: AddressOwner, requested: AddressRequest, signal: AbortSignal, lessee?: string): Promise<DualAddress>;
  release(owner: AddressOwner): Promise<void>;
  held(): readonly { readonly owner: AddressOwner; readonly addresses: readonly Cidr[] }[];
  /** Opens other programs' firewalls for containers' frames now, instead of within seconds. */
  assureForwarding(): Promise<void>;
  ready(): Promise<ReadyView>;
}

interface OverlayParts extends FeatureContext {
  readonly containers: Containers;
  readonly exposure: Exposure;
  readonly networks: Networks;
  readonly table: EndpointTable;
  readonly entrances: Entrances;
  ready(): Promise<ReadyView>;
}

export function overlayOfRouter(parts: OverlayParts): Overlay {
  const { containers, exposure, request, mtu } = parts;
  return {
    containers,
    endpoints: parts.table,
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
    gateway: (requested, masquerade, network) => exposure.gateway(requested, masquerade, network),
    async allocate(...given) {
      const [first] = await containers.allocate(...given);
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
    assureForwarding: parts.assureForwarding,
    ready: () => parts.ready(),
  };
}
