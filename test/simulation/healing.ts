/** Ends the excuses (`excuses.ts`) as soon as the faults have stopped and all hosts have the same ring. */
import type { Millis } from "../../base/time.ts";
import { isWithinAny, mergeRanges, type Range } from "../../ipam-crdt/range.ts";
import { singles } from "./excuses.ts";
import type { World } from "./world.ts";

/** Longer than a message travels after the faults. */
const lookEveryMs: Millis = 1_000;

/** Call it when the faults stop. It goes on, because an admin may take addresses over later. */
export function keepEndingExcuses(world: World): void {
  let before: string | undefined;
  const look = () => {
    const ring = world.excuses.isEmpty ? undefined : agreedRing(world);
    if (ring !== undefined && ring === before) world.excuses.narrow([...beyondRepair(world), ...inRepair(world)]);
    before = ring;
    world.time.after(lookEveryMs, look);
  };
  world.time.after(lookEveryMs, look);
}

/** The owners as text; undefined while hosts disagree, check their stores, or are about to take addresses over. */
function agreedRing({ runningHosts, takenOver }: World): string | undefined {
  const rings = new Set<string>();
  for (const { ipam, fenced } of runningHosts) {
    if (fenced || ipam?.state !== "ready") return undefined;
    const claimants = [...ipam.owners.map(({ key }) => key), ...ipam.disputed.flatMap((one) => one.claimants)];
    if (claimants.some((key) => takenOver.has(key))) return undefined;
    rings.add(
      JSON.stringify([ipam.epoch, ipam.parts().map(({ start, owner, isDisputed }) => [start, owner, isDisputed])]),
    );
  }
  return rings.size === 1 ? [...rings][0] : undefined;
}

/** Addresses that are disputed, or that a router uses and does not own. The routers repair that within seconds. */
function inRepair({ runningHosts }: World): readonly Range[] {
  return runningHosts.flatMap(({ ipam }) => {
    if (!ipam) return [];
    const used = ipam.allocations.flatMap(({ addresses }) => addresses.map(({ address }) => address));
    const disputed = ipam.disputed.map(({ first, last }) => ({ start: first, end: last + 1 }));
    return [...disputed, ...singles(used.filter((address) => !isWithinAny(ipam.owned, address)))];
  });
}

/**
 * Addresses that no router can put right: two containers have one, a container has one that all stores forgot, a quarantine was
 * forgotten, or a host outside the mesh claims them.
 */
export function beyondRepair({ hosts, runningHosts, ledger, time }: World): readonly Range[] {
  const ipam = runningHosts[0]?.ipam;
  if (!ipam) return [];
  const inMesh = new Set(runningHosts.map(({ identity }) => identity.key));
  const forgotten = [...ledger.heldAddresses()].filter(
    ([address, { host, orphan }]) => orphan !== undefined && !isWithinAny(hosts[host]?.ipam?.owned ?? [], address),
  );
  const known = new Set(ipam.usedAddresses());
  const unknown = [...ledger.heldAddresses()].filter(
    ([address, { orphan }]) => orphan !== undefined && !known.has(address),
  );
  return mergeRanges([
    ...singles([...forgotten, ...unknown].map(([address]) => address)),
    ...singles([...ledger.duplicates().keys(), ...ledger.quarantined(time.now)]),
    ...singles(ipam.duplicates().map(({ address }) => address)),
    ...ipam.parts().filter(({ owner }) => !inMesh.has(owner)),
    ...ipam.disputed.flatMap(({ first, last, claimants }) =>
      claimants.every((key) => inMesh.has(key)) ? [] : { start: first, end: last + 1 },
    ),
    ...hosts.flatMap((host) => (host.ejected && !host.leaving ? (host.ipam?.owned ?? []) : [])),
  ]);
}
