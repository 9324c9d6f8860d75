/** Compares declared routes with the kernel's. */
import type { Route } from "../netlink/route.ts";
import type { Difference } from "./state.ts";

/** A new route replaces the first one with this key. */
const keyOf = ({ table, destination, metric = 0 }: Route) => `${table} ${destination} ${metric}`;

function textOf(route: Route): string {
  const { type = "unicast", device, gateway, isOnLink = false, source, lockedMtu } = route;
  return [keyOf(route), type, device, gateway, isOnLink, source, lockedMtu].join();
}

/** Pure. Only routes in `ownTables` can be stale. A route that changes is replaced, never deleted, so that no packet misses it. */
export function routeChanges<Present extends Route>(
  present: readonly Present[],
  declared: readonly Route[],
  ownTables: readonly number[],
): Difference<Route, Present> {
  // Two routes with one key would replace each other for ever. The first one counts.
  const wanted = [...Map.groupBy(declared, keyOf).values()].flatMap((same) => same.slice(0, 1));
  const presentTexts = new Set(present.map(textOf));
  const wantedTexts = new Set(wanted.map(textOf));
  const missing = wanted.filter((route) => !presentTexts.has(textOf(route)));
  const replaced = new Set(missing.map(keyOf));
  const stale = present.filter(
    (route) => !replaced.delete(keyOf(route)) && !wantedTexts.has(textOf(route)) && ownTables.includes(route.table),
  );
  return { missing, stale };
}
