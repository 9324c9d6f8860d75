/** Routes to networks behind hosts in the API: `weave route`. */
import * as v from "valibot";
import { about, ChangeView, changed, ipv4, type Json, subnet, withChanged, word } from "./schema.ts";

const network = about(word, "An IPv4 network such as `192.168.5.0/24`, or `default`.");

/** The defaults of kubeadm and of k3s. An offer of other addresses needs an approval. */
export const usualServiceRanges: readonly string[] = ["10.96.0.0/12", "10.43.0.0/16"];
export const serviceRangesMax = 8;
/** A cluster needs no approval for its domain, so the domain must not be a public one. */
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
  twoWay: v.optional(about(v.boolean(), "Do not masquerade, and let the network connect to containers."), false),
});
const ApprovalRequest = v.object({
  network,
  host: about(word, "Its name, id or key."),
  use: v.optional(
    about(v.boolean(), "The approval lets a confined host use the routes to the network, and not be their gateway."),
    false,
  ),
});

export const routeNamesMax = 256;
export type RouteName = Json<typeof RouteName>;
const RouteName = v.object({
  name: about(word, "`printer`. A request may add the mesh's domain, and an answer never does."),
  address: about(word, "An IPv4 address of the route's network."),
});
const ApproveRequest = v.object({
  ...ApprovalRequest.entries,
  names: v.optional(
    about(
      v.pipe(v.array(RouteName), v.maxLength(routeNamesMax, `a list of at most ${routeNamesMax} names`)),
      "DNS names of machines in the network. They replace the approval's names. Absent: the names stay. Not with `use`.",
    ),
  ),
});
const names = about(v.array(RouteName), "The DNS names in the approval, sorted.");
const host = v.object({ id: v.string(), name: v.string() });

export type RouteView = Json<typeof RouteView>;
/** One host's announcement of one network. */
export const RouteView = v.object({
  network,
  host,
  state: about(
    v.picklist(["active", "standby", "down", "unapproved", "closed", "refused"]),
    "`active`: the host is the gateway. `standby`: it can take over. `down`: it does not answer. `unapproved`: an admin must approve the route. `closed`: this host is confined, and no admin has approved that it uses the route. `refused`: see `services.refusal`.",
  ),
  twoWay: v.boolean(),
  names,
  conflict: about(
    v.nullable(v.string()),
    "A network of this host that overlaps. Only containers with `--route` use the route then, unless it leads to Services.",
  ),
  unaccepted: about(
    v.nullable(v.picklist(["public", "name-server", "limit"])),
    "Why this host's programs use the route only after `PUT /v1/routes/accepted`. `public`: it has public addresses. `name-server`: it has a name server of this host. `limit`: this host joined for some networks only.",
  ),
  services: about(
    v.nullable(v.object({ cluster: v.string(), domain: v.string(), refusal: v.nullable(v.string()) })),
    "The route leads to the Services of a cluster. `refusal`: why hosts do not use the range, or else the domain.",
  ),
});

export type RoutesView = Json<typeof RoutesView>;
export const RoutesView = v.object({
  mode: about(v.nullable(v.picklist(["bridged", "routed"])), "Null: the mesh has no ring yet."),
  routes: v.array(RouteView),
  approvals: about(
    v.array(v.object({ network, host, names })),
    "The hosts that may be gateways, also for networks that they do not announce.",
  ),
  uses: about(v.array(v.object({ network, host })), "The addresses behind routes that confined hosts may use."),
  accepted: about(v.array(v.string()), "The networks within which this host's root has accepted routes."),
  exported: about(
    v.array(v.string()),
    "The mesh's addresses that two-way networks reach through this host, for BGP: the range, or in a routed mesh the host's blocks.",
  ),
});

/** Part of the table in `routes.ts`. */
export const announcedRoutes = {
  "GET /v1/routes": {
    summary: "List the routes that hosts announce to networks outside the mesh",
    answer: RoutesView,
  },
  "PUT /v1/routes": {
    summary: "Announce a route through this host. Repeating the request is safe",
    request: AnnounceRequest,
    answer: withChanged(RouteView),
    errors: ["ROUTE_INVALID", "ROUTE_REFUSED"],
  },
  "DELETE /v1/routes": {
    summary: "Withdraw a route of this host",
    request: RouteRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID", "ROUTE_UNKNOWN"],
  },
  "PUT /v1/routes/services": {
    summary: "Offer the Services of this node's cluster. A request without an offer withdraws it",
    request: OfferRequest,
    answer: v.object({ client: about(v.nullable(v.string()), "The address with which pods see other hosts.") }),
    errors: ["ROUTE_INVALID", "ROUTE_REFUSED"],
  },
  "PUT /v1/routes/accepted": {
    summary: "Let this host's own programs use the routes within a network",
    request: RouteRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID"],
  },
  "DELETE /v1/routes/accepted": {
    summary: "Take back the acceptance of a network's routes",
    request: RouteRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID", "ROUTE_UNKNOWN", "EXPOSE_REFUSED"],
  },
  "PUT /v1/routes/approvals": {
    summary: "Allow a host to be the gateway to a network, or to use its route",
    request: ApproveRequest,
    answer: v.object({
      changed,
      names,
      removedNames: about(v.array(v.string()), "The names that the approval had before, and has no longer."),
      warnings: v.array(v.string()),
    }),
    errors: ["ROUTE_INVALID", "NAME_INVALID", "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "DELETE /v1/routes/approvals": {
    summary: "Withdraw the approval of a route, with its names",
    request: ApprovalRequest,
    answer: ChangeView,
    errors: ["ROUTE_INVALID", "ROUTE_UNKNOWN", "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
} as const;
