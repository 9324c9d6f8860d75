/**
 * Rules for control connections, checked from outside, for a mesh that has settled. Without a limit every host is
 * connected to all hosts that it can reach directly. Beyond `--conn-limit` (docs/decisions/0010) the expected
 * connections follow the random cycles through all hosts that a host reaches: both neighbours in each cycle are
 * connected, an unreachable neighbour is replaced by the next one, connections that no host needs are within the limit,
 * and the result is one graph where connections allow it. The unconfined hosts have one more cycle, and no host needs a
 * peer whose lower limit the mesh exceeds.
 *
 * The needed peers are computed here from the running hosts, not taken from a router. Cost O(hosts^2).
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { cyclesFor, headroomFor, isLowerLimit, isSelective } from "../../mesh/connections/connection-choice.ts";
import { windowsOf } from "../../mesh/connections/random-cycles.ts";
import type { Host } from "./host.ts";
import type { World } from "./world.ts";

const restMs: Millis = 3_000;
/** A connection by datagrams outlasts its need by 20 s. */
const needlessForMs: Millis = 25_000;
const restWithinMs: Millis = 20_000;

/** By peer: those that it is linked to, or hears, or reaches. */
export type Graph = ReadonlyMap<PeerKey, ReadonlySet<PeerKey>>;

/** The running hosts, and the pairs that can reach each other in both directions. */
export function heard(world: World): Graph {
  const { addressing } = world.network;
  // Without UDP, two hosts of one home can connect by TCP, but only if they have learned each other's private address before.
  const areLinkedAtHome = (a: Host, b: Host) =>
    addressing.housemates(a.index).includes(b.index) && linked(world).get(a.identity.key)?.has(b.identity.key) === true;
  const hears = (a: Host, b: Host) => {
    const { blocked, clogged } = world.network.link(a.index, b.index);
    return !blocked && !clogged && (addressing.mayConnect(a.index, b.index) || areLinkedAtHome(a, b));
  };
  return new Map(
    world.runningHosts.map((host) => {
      const others = world.runningHosts.filter((other) => other !== host && hears(host, other) && hears(other, host));
      return [host.identity.key, new Set(others.map(({ identity }) => identity.key))];
    }),
  );
}

/** The connections that each host itself holds. */
export function linked(world: World, kind: "all" | "tcp" = "all"): Graph {
  return new Map(
    world.runningHosts.map(({ identity, router }) => {
      const connections = router?.status().mesh.connections.filter((one) => kind === "all" || !one.byDatagrams) ?? [];
      const peers = connections.flatMap(({ state, peer }) => (state === "established" && peer ? [peer] : []));
      return [identity.key, new Set(peers)];
    }),
  );
}

/** `start` and the hosts that it reaches. */
export function reachedFrom(graph: Graph, start: PeerKey): ReadonlySet<PeerKey> {
  const reached = new Set([start]);
  for (const key of reached) for (const next of graph.get(key) ?? []) reached.add(next);
  return reached;
}

/**
 * Lets time pass until links have rested for a while: in a mesh that is not full a host that has no room for a target
 * is tried again now and then, and a full mesh has no such excuse. `mayChange` is for a caller that knows another reason.
 */
export function awaitRest(world: World, mayChange = world.isLimited): void {
  const end = world.time.now + restWithinMs;
  while (mayChange && !areLinksAtRest(world)) {
    if (world.time.now >= end) {
      world.violate("links do not come to rest");
      return;
    }
    world.time.runUntil(world.time.now + 100);
  }
}

/** Whether all hosts have had time to learn of the last change. */
function areLinksAtRest(world: World): boolean {
  return world.time.now - world.linksChangedAt >= restMs;
}

/** Each host has the connections that it needs, and no more than its limit allows. */
export function checkLinks(world: World): void {
  const [truth, links, tcp] = [heard(world), linked(world), linked(world, "tcp")];
  const needs: Graph = new Map(world.runningHosts.map((host) => [host.identity.key, neededBy(world, host, truth)]));
  for (const host of world.runningHosts) {
    const { key } = host.identity;
    const held = links.get(key) ?? new Set();
    for (const other of world.runningHosts) {
      const to = other.identity.key;
      const isHeld = held.has(to);
      if (isHeld && !truth.get(key)?.has(to)) world.violate(`${host.name} holds a link to ${other.name} that is cut`);
      if (isHeld && !links.get(to)?.has(key)) world.violate(`${host.name} holds a link that ${other.name} does not`);
      // Two homes cannot dial each other. Below, some chain of links must join them.
      if (host.launch.nat && other.launch.nat) continue;
      if (tcp.get(key)?.has(to) || !needs.get(key)?.has(to) || !needs.get(to)?.has(key)) continue;
      world.violate(`${host.name} has no TCP link to ${other.name}, and both need it`);
    }
    checkNumber(world, host, links, needs.get(key) ?? new Set());
    const reached = reachedFrom(links, key);
    const apart = [...reachedFrom(truth, key)].filter((to) => !reached.has(to));
    if (apart.length > 0) world.violate(`over links ${host.name} does not reach ${apart.length} that it could`);
  }
}

/**
 * Two hosts are connected by datagrams if and only if their datapaths answer each other and no chain of TCP connections joins them.
 * Beyond a limit of connections they need not be. Lets time pass until needless ones have ended.
 */
export function checkDatagramLinks(world: World): void {
  const end = world.time.now + needlessForMs;
  if (needlessLinks(world).length > 0) {
    while (world.time.now < end && needlessLinks(world).length > 0) world.time.runUntil(world.time.now + 500);
    world.time.runUntil(world.time.now + restMs);
  }
  for (const pair of needlessLinks(world)) world.violate(`${pair} are connected by datagrams, though TCP joins them`);
  if (world.isLimited) return;
  const [links, tcp] = [linked(world), linked(world, "tcp")];
  for (const { name, twin, identity } of world.runningHosts) {
    const joined = new Set([...reachedFrom(tcp, identity.key), ...(links.get(identity.key) ?? [])]);
    for (const other of world.runningHosts)
      if (!joined.has(other.identity.key) && twin.isAnsweredSince(other.twin.shortId, world.time.now - restMs))
        world.violate(`${name} has a direct path to ${other.name}, but neither a connection nor a chain of TCP`);
  }
}

function needlessLinks(world: World): readonly string[] {
  const [links, tcp] = [linked(world), linked(world, "tcp")];
  return world.runningHosts.flatMap(({ name, identity: { key } }) => {
    const chained = reachedFrom(tcp, key);
    const isNeedless = (to: PeerKey) => links.get(key)?.has(to) && !tcp.get(key)?.has(to) && chained.has(to);
    return world.runningHosts.flatMap((other) => (isNeedless(other.identity.key) ? `${name} and ${other.name}` : []));
  });
}

/**
 * At rest a host has connections above the limit only if it needs them, if its user named them, or, up to the headroom,
 * if they are the only way to a host.
 */
function checkNumber(world: World, host: Host, links: Graph, needed: ReadonlySet<PeerKey>): void {
  const { key } = host.identity;
  const limit = host.launch.connectionLimit;
  const held = links.get(key) ?? new Set();
  if (limit === 0 || held.size <= limit) return;
  const targets = host.router?.status().mesh.targets ?? [];
  const named = world.hosts.filter(({ name }) => targets.includes(name)).map(({ identity }) => identity.key);
  const wanted = new Set([...needed, ...named]);
  const extra = [...held].filter((peer) => !wanted.has(peer));
  const isOnlyWay = (peer: PeerKey) => !reachedFrom(without(links, key, peer), key).has(peer);
  if (extra.every(isOnlyWay) && (extra.length === 0 || held.size <= limit + headroomFor(limit))) return;
  world.violate(
    `${host.name} holds ${held.size} links beyond its limit of ${limit}, of them ${extra.length} that it does not need`,
  );
}

function without(links: Graph, a: PeerKey, b: PeerKey): Graph {
  const others = (key: PeerKey, other: PeerKey) =>
    new Set([...(links.get(key) ?? [])].filter((peer) => peer !== other));
  return new Map([...links, [a, others(a, b)], [b, others(b, a)]]);
}

/** The hosts to which it should be connected, given the running hosts. */
function neededBy(world: World, host: Host, truth: Graph): ReadonlySet<PeerKey> {
  const { key } = host.identity;
  const hears = truth.get(key) ?? new Set();
  const limit = host.launch.connectionLimit;
  const reached = reachedFrom(truth, key);
  const peers = new Map(world.runningHosts.map((peer) => [peer.identity.key, peer.launch]));
  const limitOf = (peer: PeerKey) => peers.get(peer)?.connectionLimit ?? 0;
  const others = [...reached].filter((peer) => peer !== key && !isSelective(limitOf(peer), limit, reached.size - 1));
  if (limit === 0 || !(reached.size - 1 > limit || host.router?.status().mesh.sparse))
    return new Set(others.filter((peer) => hears.has(peer)));
  const isUnconfined = (peer: PeerKey) => host.router?.machines.members.isConfinedByAdmin(peer) === false;
  const windows = [
    ...windowsOf(key, isUnconfined(key) ? others.filter(isUnconfined) : [], 1),
    ...windowsOf(key, others, cyclesFor(limit)),
  ];
  // A peer with a higher limit does not dial this host, so it is of no use behind a NAT.
  const isAvailable = (peer: PeerKey) =>
    hears.has(peer) && !(peers.get(peer)?.nat && isLowerLimit(limit, limitOf(peer)));
  return new Set(windows.flatMap((window) => window.find(isAvailable) ?? []));
}
