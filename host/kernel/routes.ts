/** Compares declared routes with the kernel's. */
import type { Route } from "../netlink/route.ts";
import type { Difference } from "./state.ts";

/** The fields by which the kernel identifies a route: a new route replaces the first route with the same key. */
const keyOf = ({ table, destination, metric = 0 }: Route) => `${table} ${destination} ${metric}`;

function textOf(route: Route): string {
  const { type = "unicast", device, gateway, isOnLink = false, source, lockedMtu } = route;
  return [keyOf(route), type, device, gateway, isOnLink, source, lockedMtu].join();
}

/**
 * Returns the routes to add and to delete. Only routes in `ownTables` are deleted. A changed route is replaced in place
 * and not deleted first, so that no packet finds it missing.
 */
export function routeChanges<Present extends Route>(
  present: readonly Present[],
  declared: readonly Route[],
  ownTables: readonly number[],
): Difference<Route, Present> {
  // Keep only the first declared route for each key. Two routes with the same key would replace each other forever.
  const wanted = [...Map.groupBy(declared, keyOf).values()].flatMap((same) => same.slice(0, 1));
  const presentTexts = new Set(present.map(textOf));
  const wantedTexts = new Set(wanted.map(textOf));
  const missing = wanted.filter((route) => !presentTexts.has(textOf(route)));
  const replaced = new Set(missing.map(keyOf));
  const stale: Present[] = [];
  for (const route of present) {
    // Adding a missing route replaces the first present route with the same key, so that route needs no deletion.
    if (replaced.delete(keyOf(route))) continue;
    if (!wantedTexts.has(textOf(route)) && ownTables.includes(route.table)) stale.push(route);
  }
  return { missing, stale };
}
