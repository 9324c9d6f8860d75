/**
 * Compares declared routes with a container's main routing table. The runtime and the container's programs add routes
 * there too, and a runtime adds weave's routes with its own protocol and metric. So a route is identified only by its
 * destination and next hop. The feature that declares routes here (the owner) manages only some of the table's routes.
 */
import { ipOf, lengthOf, type Prefix, prefixContains } from "../../base/ip.ts";
import type { Route } from "../netlink/route.ts";
import type { Difference, RouteClaim, SharedRoutes } from "./state.ts";

type Present = Route & { readonly protocol: number };

export function sharedRouteChanges<Listed extends Present>(
  present: readonly Listed[],
  { claims, routes, yields = false }: SharedRoutes,
): Difference<Route, Listed> {
  const isClaimed = (route: Present) => claims.some((claim) => covers(claim, route));
  const isOverruled = ({ destination }: Route) =>
    yields && present.some((candidate) => candidate.destination === destination && !isClaimed(candidate));
  return {
    missing: routes.filter((route) => !present.some((candidate) => isSame(route, candidate)) && !isOverruled(route)),
    stale: present.filter((route) => isClaimed(route) && !routes.some((candidate) => isSame(route, candidate))),
  };
}

function isSame(a: Route, b: Route): boolean {
  return a.destination === b.destination && a.device === b.device && a.gateway === b.gateway;
}

function covers({ device, gateway, protocol, metric, within, only, except = [] }: RouteClaim, route: Present): boolean {
  const destination = route.destination as Prefix;
  const contains = (network: Prefix) =>
    prefixContains(network, ipOf(destination)) && lengthOf(network) <= lengthOf(destination);
  return (
    route.device === device &&
    route.gateway === gateway &&
    route.protocol === (protocol ?? route.protocol) &&
    route.metric === (metric ?? route.metric) &&
    (within?.some(contains) ?? true) &&
    (only?.includes(destination) ?? true) &&
    !except.includes(destination)
  );
}
