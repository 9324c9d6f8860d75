/**
 * Rules that hold at any moment, checked from outside, whatever the routers believe. After each event the ownership
 * checker checks the changes, and the ledger every answer. This file checks everything from time to time: nothing grows
 * without bound, and no host reports a twin without one.
 */
import { checkBounds } from "./leak-checker.ts";
import type { World } from "./world.ts";

export function checkAlways(world: World): void {
  const statuses = new Map(world.hosts.flatMap((host) => (host.router ? [[host, host.router.status()]] : [])));
  checkBounds(world, statuses);
  for (const [host, status] of statuses) {
    const { fenced } = status.mesh;
    if (!fenced || world.wasCloned(host)) continue;
    world.violate(`${host.name} takes itself for a twin: ${fenced.reason}`);
  }
}
