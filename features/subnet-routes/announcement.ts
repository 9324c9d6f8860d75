/** The shared value in which a host announces the networks for which it is a gateway. */
import * as v from "valibot";
import { clusterDomain } from "../../api/announced-routes.ts";
import { ipv4, type Parsed, subnet } from "../../api/schema.ts";
import { formatCidr, formatIpv4 } from "../../base/address.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import { flag, SharedValue, validItems } from "../shared-value.ts";
import { whyNotRoutable } from "./destinations.ts";

export const routesPerHostMax = 64;
export const termMax = 2 ** 48;

export type AnnouncedRoute = Parsed<typeof AnnouncedRoute>;
const AnnouncedRoute = v.object({
  network: v.pipe(
    subnet,
    v.check((network) => whyNotRoutable(network) === undefined),
  ),
  /** If true, the gateway does not masquerade, and machines of the network may connect to containers. */
  twoWay: flag,
  /**
   * A counter that ranks the gateways of a network: the highest term is preferred. A gateway raises its term when it
   * takes over (election.ts).
   */
  term: wholeNumber(0, termMax),
  /**
   * Present if the network is a Service range that the host's Kubernetes cluster offers (offers.ts). It holds the
   * cluster's DNS domain and DNS server.
   */
  services: v.optional(v.object({ domain: clusterDomain, resolver: ipv4 })),
});

export type Announcement = Parsed<typeof Announcement>;
const Announcement = v.object({
  /** The host's address on the mesh: the next hop for other hosts. Undefined in a routed mesh. */
  address: v.fallback(v.optional(ipv4), undefined),
  routes: validItems(AnnouncedRoute, routesPerHostMax, ({ network }) => formatCidr(network)),
});

export const announcements = new SharedValue({
  name: "KEY/routes",
  schema: Announcement,
  toJson({ address, routes }) {
    if (routes.length === 0) return undefined;
    return {
      address: address === undefined ? undefined : formatIpv4(address),
      routes: routes.map(({ network, twoWay, term, services }) => ({
        network: formatCidr(network),
        twoWay,
        term,
        services: services && { domain: services.domain, resolver: formatIpv4(services.resolver) },
      })),
    };
  },
  isWithin: (_value, networks) => grantsDefaultNetwork(networks),
});
