/** The router's interface for the runtimes' plugins: CNI, netavark and Docker. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { ReadyView } from "../../api/status.ts";
import type { Cidr } from "../../base/address.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { carriesIpv6 } from "../../host/devices/sysctl.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { podRoutesOf } from "./container-routes.ts";
import type { Containers } from "./containers.ts";
import type { Gateways } from "./dual-address.ts";
import type { EndpointRow } from "./endpoint-row.ts";

export type ContainerOverlay = Readonly<ReturnType<typeof overlayOfRouter>>;

interface OverlayParts extends FeatureContext {
  readonly containers: Containers;
  readonly exposure: { gateway(requested: AddressRequest, masquerade: boolean, network?: string): Promise<Gateways> };
  readonly networks: Networks;
  readonly table: EndpointsView<EndpointRow>;
  readonly ingress: { applied(): Promise<unknown> };
  readonly policy: { routeOf(pod: string, signal: AbortSignal): Promise<string | undefined> };
  ready(): Promise<ReadyView>;
}

export function overlayOfRouter(parts: OverlayParts) {
  const { containers, networks, exposure, ingress, request, mtu } = parts;
  return {
    containers,
    endpoints: parts.table,
    networks,
    clock: parts.clock,
    /** The default MTU of containers' interfaces. */
    mtu,
    /** The MAC of this host's bridges. */
    mac: parts.mac,
    /** The default subnet for addresses. */
    subnet: (): Cidr => parts.settings().defaultSubnet,
    /** The range of all addresses of the mesh. */
    range: (): Cidr => parts.settings().range,
    /** Returns the mesh's IPv6 prefix, or undefined until the mesh has one. */
    ipv6Prefix: () => parts.ipam().ipv6Prefix,
    /**
     * Creates a separate network unless it exists, and returns its subnet. If `name` is undefined or names the default
     * network, nothing is created, and `subnet` selects the part of the mesh's range to use.
     * @throws NETWORK_INVALID, NETWORK_REFUSED
     */
    async ensureNetwork(name = defaultNetworkName, subnet: Cidr | undefined, signal: AbortSignal): Promise<Cidr> {
      if (name === defaultNetworkName) return subnet ?? networks.get(name).subnet;
      return (await networks.create(name, subnet, signal)).subnet;
    },
    hasNodeRole: () => parts.hasNodeRole(parts.self),
    /** Whether the mesh is routed, so that containers on different hosts share no Ethernet segment. */
    isRouted: () => parts.ipam().mode === "routed",
    /**
     * Returns the networks in a pod's annotation `weave.route`, for `Attachment.podRoutes`.
     * @throws POLICY_POD_UNKNOWN, and as `podRoutesOf`
     */
    podRoutes: async (pod: string, signal: AbortSignal) =>
      podRoutesOf(await parts.policy.routeOf(pod, signal), parts.ipam().mode === "routed"),
    /** Gives the host a gateway address for containers, and returns it; see `Exposure.gateway`. */
    gateway: exposure.gateway.bind(exposure),
    /**
     * Allocates an address without creating an interface. A repeated request gets the same address. For `leaseKey`, see
     * `Joining`.
     */
    async allocate(owner: AddressOwner, requested: AddressRequest, signal: AbortSignal, leaseKey?: string) {
      const [first] = await containers.allocate(owner, requested, signal, leaseKey);
      await ingress.applied();
      const ipv4 = first as Cidr;
      const prefix = parts.ipam().ipv6Prefix;
      return { ipv4, ipv6: prefix === undefined || !carriesIpv6(mtu) ? undefined : ipv6Of(prefix, ipv4) };
    },
    async release(owner: AddressOwner): Promise<void> {
      await request({ kind: "release", owner, address: undefined });
      await ingress.applied();
    },
    held: () => parts.ipam().allocations,
    /**
     * Makes other programs' firewalls on this host let containers' frames through. It acts at once, whereas the
     * periodic check may be seconds away.
     */
    assureForwarding: parts.assureForwarding,
    ready: () => parts.ready(),
  };
}
