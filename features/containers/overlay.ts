/** The router's interface for the runtimes' plugins: CNI, netavark and Docker. */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { ReadyView } from "../../api/status.ts";
import type { Cidr } from "../../base/address.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { carriesIpv6 } from "../../host/sysctl.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { podRoutesOf } from "./container-routes.ts";
import type { Containers } from "./containers.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { Exposure } from "./exposure.ts";
import type { Ingress } from "./ingress.ts";

export type Overlay = Readonly<ReturnType<typeof overlayOfRouter>>;

interface OverlayParts extends FeatureContext {
  readonly containers: Containers;
  readonly exposure: Exposure;
  readonly networks: Networks;
  readonly table: EndpointsView<EndpointRow>;
  readonly ingress: Ingress;
  readonly policy: { routeOf(pod: string, signal: AbortSignal): Promise<string | undefined> };
  ready(): Promise<ReadyView>;
}

export function overlayOfRouter(parts: OverlayParts) {
  const { containers, networks, exposure, ingress, request, mtu } = parts;
  return {
    containers,
    endpoints: parts.table,
    networks,
    /** The default MTU of containers' interfaces. */
    mtu,
    /** The bridge's. */
    mac: parts.mac,
    /** The default subnet for addresses. */
    subnet: (): Cidr => parts.settings().defaultSubnet,
    /** The range of all addresses of the mesh. */
    range: (): Cidr => parts.settings().range,
    /** Undefined until the mesh has one. */
    ipv6Prefix: () => parts.ipam().ipv6Prefix,
    /**
     * Creates a separate network unless it exists, and returns its subnet. For the default network, which is also `undefined`, `subnet`
     * is the part of the range to use.
     * @throws NETWORK_INVALID, NETWORK_REFUSED
     */
    async ensureNetwork(name = defaultNetworkName, subnet: Cidr | undefined, signal: AbortSignal): Promise<Cidr> {
      if (name === defaultNetworkName) return subnet ?? networks.get(name).subnet;
      return (await networks.create(name, subnet, signal)).subnet;
    },
    /** Containers on different hosts share no segment. */
    isRouted: () => parts.ipam().mode === "routed",
    /** The networks of a pod's annotation, as `Attachment.podRoutes`. @throws POLICY_POD_UNKNOWN, and as `podRoutesOf` */
    podRoutes: async (pod: string, signal: AbortSignal) =>
      podRoutesOf(await parts.policy.routeOf(pod, signal), parts.ipam().mode === "routed"),
    /** An address of the host itself. `masquerade`: containers' traffic beyond the mesh gets the host's address. */
    gateway: exposure.gateway.bind(exposure),
    /** Addresses without an interface. Repeats give the same. `leaseKey`: as in `Joining`. */
    async allocate(owner: AddressOwner, requested: AddressRequest, signal: AbortSignal, leaseKey?: string) {
      const [first] = await containers.allocate(owner, requested, signal, leaseKey);
      await ingress.apply();
      const ipv4 = first as Cidr;
      const prefix = parts.ipam().ipv6Prefix;
      return { ipv4, ipv6: prefix === undefined || !carriesIpv6(mtu) ? undefined : ipv6Of(prefix, ipv4) };
    },
    async release(owner: AddressOwner): Promise<void> {
      await request({ kind: "release", owner, address: undefined });
      await ingress.apply();
    },
    held: () => parts.ipam().allocations,
    /** Opens other programs' firewalls for containers' frames now, instead of within seconds. */
    assureForwarding: parts.assureForwarding,
    ready: () => parts.ready(),
  };
}
