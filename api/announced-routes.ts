/** Routes to networks behind hosts in the API: `weave route`. */
import * as v from "valibot";
import { listOf } from "../base/json/schema.ts";
import { about, ChangeView, changed, ipv4, type Json, subnet, withChanged, word } from "./schema.ts";

const network = about(word, "An IPv4 subnet such as `192.168.5.0/24`, or `default`.");

/**
 * The default Service ranges of kubeadm and k3s. A Kubernetes cluster can offer its Services to the mesh's other hosts.
 * If its Service range lies outside these ranges, an admin must approve the offer.
 */
export const usualServiceRanges: readonly string[] = ["10.96.0.0/12", "10.43.0.0/16"];
export const serviceRangesMax = 8;
/**
 * The DNS domains that a Kubernetes cluster may offer to the mesh, such as `cluster.local`. No admin has to approve the
 * domain, so it must end in `.local`: otherwise a cluster could take over a public domain.
 */
export const clusterDomainPattern = /^[a-z0-9-]{1,63}\.local$/;
export const clusterDomain = v.pipe(v.string(), v.regex(clusterDomainPattern));

const OfferRequest = v.object({
  offer: v.optional(
    v.object({
      ranges: v.pipe(v.array(subnet), v.maxLength(serviceRangesMax)),
      domain: about(clusterDomain, "Such as `cluster.local`."),
      resolver: about(ipv4, "The address of the cluster's DNS server, in one of the ranges."),
    }),
  ),
});
const RouteRequest = v.object({ network });
const AnnounceRequest = v.object({
  network,
  twoWay: v.optional(
    about(v.boolean(), "Do not masquerade, and let the subnet's machines connect to containers."),
    false,
  ),
});
const ApprovalRequest = v.object({
  network,
  host: about(word, "The name, ID or key of the host to approve."),
  use: v.optional(
    about(v.boolean(), "The approval lets a confined host use the routes to the subnet, but not act as their gateway."),
    false,
  ),
});

export const routeNamesMax = 256;
export type AnnouncedRouteName = Json<typeof AnnouncedRouteName>;
const AnnouncedRouteName = v.object({
  name: about(word, "A name such as `printer`. A request may append the mesh's domain; a response never includes it."),
  address: about(word, "An IPv4 address in the route's subnet."),
});
const ApproveRequest = v.object({
  ...ApprovalRequest.entries,
  names: v.optional(
    about(
      listOf(AnnouncedRouteName, routeNamesMax),
      "DNS names of machines in the subnet. They replace the approval's current names, which are kept if the field is absent. Cannot be combined with `use`.",
    ),
  ),
});
const names = about(v.array(AnnouncedRouteName), "The DNS names in the approval, sorted.");
const host = v.object({ id: v.string(), name: v.string() });

export type RouteView = Json<typeof RouteView>;
/** One host's announcement of one network. */
export const RouteView = v.object({
  network,
  host,
  state: about(
    v.picklist(["active", "standby", "down", "unapproved", "closed", "refused"]),
    "`active`: the host is the gateway. `standby`: it can take over. `down`: it is not responding. `unapproved`: an admin must approve the route. `closed`: this host is confined, and no admin has approved its use of the route. `refused`: see `services.refusal`.",
  ),
  twoWay: v.boolean(),
  names,
  conflict: about(
    v.nullable(v.string()),
    "A subnet on this host that overlaps the route. If there is one, only containers with `--route` use the route, unless the route leads to Services.",
  ),
  unaccepted: about(
    v.nullable(v.picklist(["public", "name-server", "limit"])),
    "Why this host's programs cannot use the route without `PUT /v1/routes/accepted`. `public`: the route contains public addresses. `name-server`: it contains one of this host's DNS servers. `limit`: this host joined for specific networks only.",
  ),
  services: about(
    v.nullable(v.object({ cluster: v.string(), domain: v.string(), refusal: v.nullable(v.string()) })),
    "Not null if the route leads to the Services of a Kubernetes cluster. `refusal` says why hosts do not use the Service range or, if they use the range, why they do not use the domain.",
  ),
});

export type RoutesView = Json<typeof RoutesView>;
export const RoutesView = v.object({
  mode: about(v.nullable(v.picklist(["bridged", "routed"])), "Null if the mesh has no address ring yet."),
  routes: v.array(RouteView),
  approvals: about(
    v.array(v.object({ network, host, names })),
    "The hosts that may act as gateways, including for subnets that they do not announce.",
  ),
  uses: about(v.array(v.object({ network, host })), "The subnets whose routes confined hosts are approved to use."),
  accepted: about(
    v.array(v.string()),
    "The subnets whose routes this host's programs may use, as set by `PUT /v1/routes/accepted`.",
  ),
  exported: about(
    v.array(v.string()),
    "The mesh addresses that subnets with two-way routes reach through this host, for use with BGP. This is the mesh's range or, in a routed mesh, the host's blocks.",
  ),
});

/** The API's operations for announced routes. `routes.ts` includes them in its table. */
export const announcedRouteOperations = {
  "GET /v1/routes": {
    summary: "List the routes that hosts announce to subnets outside the mesh",
    answer: RoutesView,
  },
  "PUT /v1/routes": {
    summary: "Announce a route through this host. This request is idempotent",
    request: AnnounceRequest,
    answer: withChanged(RouteView),
    errors: ["ROUTE_INVALID", "ROUTE_REFUSED"],
  },
  "DELETE /v1/routes": {
    summary: "Stop announcing a route through this host",
    request: RouteRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID", "ROUTE_UNKNOWN"],
  },
  "PUT /v1/routes/services": {
    summary: "Offer the Services of this node's cluster. A request without an offer removes the current one",
    request: OfferRequest,
    answer: v.object({
      client: about(v.nullable(v.string()), "The source address that pods see on connections from other hosts."),
    }),
    errors: ["ROUTE_INVALID", "ROUTE_REFUSED"],
  },
  "PUT /v1/routes/accepted": {
    summary: "Let this host's own programs use the routes within a subnet",
    request: RouteRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID"],
  },
  "DELETE /v1/routes/accepted": {
    summary: "Decline previously accepted routes to a subnet",
    request: RouteRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID", "ROUTE_UNKNOWN", "EXPOSE_REFUSED"],
  },
  "PUT /v1/routes/approvals": {
    summary: "Allow a host to act as the gateway to a subnet, or to use its route",
    request: ApproveRequest,
    answer: v.object({
      changed,
      names,
      removedNames: about(v.array(v.string()), "The names that were removed from the approval."),
      warnings: v.array(v.string()),
    }),
    errors: ["ROUTE_INVALID", "NAME_INVALID", "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "DELETE /v1/routes/approvals": {
    summary: "Revoke a route's approval, including its names",
    request: ApprovalRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID", "ROUTE_UNKNOWN", "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
} as const;

/** Why a host's root must accept a route, for each value of `RouteView.unaccepted`. */
export const unacceptedReasons = {
  public: "it contains public addresses",
  "name-server": "it contains one of this host's DNS servers",
  limit: "this host joined for specific networks only",
} as const;
