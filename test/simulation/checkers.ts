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
