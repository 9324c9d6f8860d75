/**
 * Outages of hours and days. An hour of an idle mesh costs as much as ten whole seeds, so the clocks of all hosts jump instead, a few
 * times, with seconds of ordinary time in between. Each jump makes every timer due once: sessions and tokens expire, grace periods
 * end, and back-offs become patient (test/simulation/README.md#long-outages).
 */
import type { Millis } from "../../base/time.ts";
import { heard, linked, reachedFrom } from "./link-checker.ts";
import type { World } from "./world.ts";

/** The virtual time that an outage takes, whatever its hours. */
export const outageMs: Millis = 15_000;
const jumpsAtMs: readonly Millis[] = [3_000, 9_000, 13_000];
const hourMs: Millis = 3_600_000;

/** A router dials a host that it has missed for long at least this often (mesh/connections/destination.ts). */
const dialledWithinMs: Millis = 90_000;
/** The same, while other connections lead to that host. */
const dialledIfReachedWithinMs: Millis = 1_350_000;

/** The hours pass during the next `outageMs`, unless the healing comes first. */
export function passHours(world: World, hours: number): void {
  for (const at of jumpsAtMs) world.afterUnlessHealed(at, () => skip(world, (hours * hourMs) / jumpsAtMs.length));
}

function skip(world: World, ms: Millis): void {
  world.log(`SKIP ${ms / 1_000} s`);
  world.skippedMs += ms;
  world.disturbed();
  world.ledger.endAllQuarantines();
  world.operator.skip(ms);
  for (const host of world.hosts) host.skip(ms);
}

/**
 * Call it `settleMs` after the healing. The hosts must be one mesh again within the longest pause between two dials. Connections
 * that the mesh can do without may take much longer, so that time is skipped if one is missing.
 */
export function awaitEndOfOutage(world: World, settleMs: Millis): void {
  if (world.skippedMs === 0 || !lacksLink(world)) return;
  if (!world.runUntil(() => isOneMesh(world), dialledWithinMs - settleMs))
    world.violate("the hosts are not one mesh again 90 s after an outage");
  if (lacksLink(world)) skip(world, dialledIfReachedWithinMs);
  world.run(settleMs);
}

function isOneMesh(world: World): boolean {
  const links = linked(world);
  return world.runningHosts.every(
    ({ identity, fenced }) => fenced || reachedFrom(links, identity.key).size >= links.size,
  );
}

function lacksLink(world: World): boolean {
  const [truth, links] = [heard(world), linked(world, "tcp")];
  return world.runningHosts.some(({ identity: { key }, launch }) =>
    world.runningHosts.some((other) => {
      const mayDial = !(launch.nat && other.launch.nat) && truth.get(key)?.has(other.identity.key);
      return mayDial && !links.get(key)?.has(other.identity.key);
    }),
  );
}
