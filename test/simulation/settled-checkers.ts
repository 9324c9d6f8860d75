/**
 * Rules that hold when faults have stopped and a bounded time has passed (the liveness phase): all hosts know each
 * other and have the connections that they should have, routes are correct, rings agree, containers reach each other,
 * broadcasts arrive exactly once, every host can assign addresses, and nothing of the faults is left over.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { inheritedTablesMs } from "../../datapath/tables.ts";
import { ownerOf } from "./address-ledger.ts";
import { broadcastCounts, checkDeliveries } from "./broadcast-checker.ts";
import type { Broadcast, DatapathTwin } from "./datapath-twin.ts";
import type { Host } from "./host.ts";
import { checkLeftovers } from "./leak-checker.ts";
import { awaitRest, checkDatagramLinks, checkLinks } from "./link-checker.ts";
import { checkRings } from "./ring-checker.ts";
import { checkRoutes, checkTopologies, componentsOf } from "./topology-checker.ts";
import type { World } from "./world.ts";

/** Sessions of a pair are made in a round trip; the first frames may find none. */
const sendWithinMs: Millis = 10_000;
const sendEveryMs: Millis = 500;
const broadcastRounds = 3;
/** The slowest link several times, and as often as long as a router keeps deltas together (gossip/sender.ts). */
const deliveredWithinMs: Millis = 2_000;
const deliveryWaitsMax = 10;
const deliveryRoundsMax = 5;
/** A new host has its links by then, and the hosts that name it as a target have dialled it. */
const linkedWithinMs: Millis = 20_000;

/** Runs on for a little while: containers send. */
export function checkSettled(world: World): void {
  awaitNewcomers(world);
  checkReach(world);
  checkRings(world);
  checkRequests(world);
  checkAllocationsArrive(world);
  checkLeftovers(world);
}

/** Beyond its limit a host retries its targets now and then, which changes the trees. Then the count begins again. */
function checkAllocationsArrive(world: World): void {
  for (let round = 0; round < deliveryRoundsMax; round++) {
    awaitRest(world);
    const before = broadcastCounts(world);
    const { linksChangedAt } = world;
    checkAllocation(world, `last${round}`);
    awaitDeliveries(world);
    if (world.isLimited && world.linksChangedAt !== linksChangedAt) continue;
    checkDeliveries(world, before);
    return;
  }
  world.violate("links do not rest for long enough to count broadcasts");
}

/** Routers also publish by themselves, so a recent broadcast may still be in flight. */
function awaitDeliveries(world: World): void {
  const published = () =>
    [...broadcastCounts(world).values()]
      .flatMap((channels) => [...channels.values()])
      .reduce((sum, one) => sum + one.published, 0);
  for (let [before, tries] = [-1, 0]; before !== published() && tries < deliveryWaitsMax; tries++) {
    before = published();
    world.time.runUntil(world.time.now + deliveredWithinMs);
  }
}

/** Checks that also hold for the parts of a mesh that has been cut for a while. */
export function checkReach(world: World): void {
  awaitRest(world);
  checkLinks(world);
  checkTopologies(world);
  checkRoutes(world);
  checkAllReachEachOther(world);
  checkDatagramLinks(world);
  checkBroadcasts(world);
}

/** A host that replaces a lost one can start long after the faults have stopped. */
function awaitNewcomers(world: World): void {
  const linkedAt = Math.max(...world.runningHosts.map(({ launchedAt }) => launchedAt + linkedWithinMs));
  if (linkedAt > world.time.now) world.time.runUntil(linkedAt);
}

function checkRequests(world: World): void {
  for (const host of world.runningHosts) {
    if (host.pendingRequests > 0) world.violate(`${host.name} owes ${host.pendingRequests} answers`);
  }
}

/** Containers of all hosts send to all hosts until each packet arrived; sessions are agreed on the way. */
function checkAllReachEachOther(world: World): void {
  const missing = new Set(
    [...componentsOf(world)].flatMap(([from, component]) =>
      component.flatMap((to) => (to === from ? [] : [[from, to] as const])),
    ),
  );
  const end = world.time.now + sendWithinMs;
  while (missing.size > 0 && world.time.now < end) {
    for (const pair of missing) if (pair[0].twin.send(pair[1].twin.shortId)) missing.delete(pair);
    world.time.runUntil(world.time.now + sendEveryMs);
  }
  for (const [from, to] of missing) world.violate(`frames of ${from.name} do not reach ${to.name}`);
}

/** On a settled topology every host gets every broadcast, and no copy is sent in vain. */
function checkBroadcasts(world: World): void {
  const components = componentsOf(world);
  // Without a public host, homes connect over the direct paths that `checkAllReachEachOther` has just opened.
  const areOnlyHomes = world.runningHosts.every(({ launch }) => launch.nat);
  for (let round = 0; round < broadcastRounds; round++) {
    awaitRest(world, world.isLimited || areOnlyHomes);
    for (const [host, component] of components) {
      const broadcast = host.twin.flood(round);
      const missed = component.filter((other) => other !== host && !broadcast.received.has(other.twin));
      const names = missed.map((other) => other.name).join(", ");
      if (missed.length > 0) world.violate(`a broadcast of ${host.name} does not reach ${names}`);
      checkCopies(world, host, broadcast);
    }
    world.time.runUntil(world.time.now + sendEveryMs);
  }
}

/**
 * The copies form a tree. A restarted router keeps its predecessor's entries in the datapath for a while, and may send
 * extra copies, which the receivers drop.
 */
function checkCopies(world: World, source: Host, broadcast: Broadcast): void {
  const parents = new Map<DatapathTwin, Host>();
  for (const { from, to } of broadcast.copies) {
    const sender = world.host(from.host);
    if (sender.launches > 1 && world.time.now - sender.launchedAt <= inheritedTablesMs) continue;
    const before = to === source.twin ? source : parents.get(to);
    if (before) {
      const twice = `from ${before.name} and from ${sender.name}`;
      world.violate(`a broadcast of ${source.name} comes to ${world.host(to.host).name} ${twice}`);
    }
    parents.set(to, sender);
  }
}

/** Every host can still assign addresses, or reports that there are none. */
export function checkAllocation(world: World, container: string): void {
  const waiting = new Set(world.runningHosts);
  for (const host of world.runningHosts) {
    const owner = ownerOf(container);
    const subnet = world.operator.confinements.subnetOf(host);
    host.request({ kind: "allocate", owner, subnet }, (reply) => {
      if (reply.ok && "addresses" in reply) {
        waiting.delete(host);
        for (const { address } of reply.addresses) world.give({ host: host.index, container }, address, false);
      } else if (!reply.ok && isRightlyRefused(world, host, reply.code)) waiting.delete(host);
      else if (!reply.ok) world.log(`${host.name} cannot allocate: ${reply.code} ${reply.message}`);
    });
  }
  const end = world.time.now + sendWithinMs;
  while (waiting.size > 0 && world.time.now < end) world.time.runUntil(world.time.now + 100);
  for (const host of waiting) world.violate(`${host.name} cannot allocate any more`);
}

/**
 * Few addresses are left for so many hosts, and some of them are quarantined although no container has them; or an ejected host
 * owns them for another day, or an abandoned one.
 */
function isRightlyRefused(world: World, host: Host, code: string): boolean {
  const { ledger, hosts, time, operator } = world;
  const { launch, router } = host;
  const reached = componentsOf(world).get(host) ?? [];
  const subnet = operator.confinements.subnetOf(host) ?? launch.range;
  if (code === "IPAM_NO_SPACE") return ledger.freeIn(time.now, subnet) <= 2 * hosts.length;
  const isQuarantined = ({ key }: { readonly key: PeerKey }) =>
    !world.takenOver.has(key) && !reached.some(({ identity }) => identity.key === key);
  return code === "IPAM_UNREACHABLE_OWNERS" && (router?.ipamStatus().owners.some(isQuarantined) ?? false);
}
