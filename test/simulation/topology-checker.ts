/**
 * Rules for topology and routes, checked from outside. The truth is which hosts run, can communicate, and hold which
 * connections. When it has not changed for a while, each router's view equals the truth in its component, whether the
 * mesh is whole or cut, and following next hops arrives without a loop. `link-checker.ts` decides which connections
 * must exist. Cost O(hosts^3).
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import { gossipDefaults } from "../../gossip/gossip-types.ts";
import type { TopologyView } from "../../mesh/mesh-types.ts";
import type { Host } from "./host.ts";
import { type Graph, heard, linked, reachedFrom } from "./link-checker.ts";
import type { World } from "./world.ts";

const lookEveryMs: Millis = 100;

/** Which hosts can communicate, and which connections exist. */
interface Truth {
  readonly heard: Graph;
  readonly linked: Graph;
}

/**
 * The trees that distribute news are the same on all hosts only while no connection changes. A host that misses a
 * message learns it by anti-entropy, from one of the neighbours that it asks in each interval.
 */
export const repairedMs: Millis = 1.5 * gossipDefaults.intervalMs;

/** Every host sees exactly the hosts of its component, and exactly their connections. */
export function checkTopologies(world: World): void {
  const end = world.linksChangedAt + repairedMs;
  while (world.time.now < end && wrongViews(world).length > 0) world.time.runUntil(world.time.now + lookEveryMs);
  for (const rule of wrongViews(world)) world.violate(rule);
}

function wrongViews(world: World): readonly string[] {
  const truth = { heard: heard(world), linked: linked(world) };
  return world.runningHosts.flatMap((host) => {
    const view = host.router?.status().topology;
    return view ? wrongIn(world, host, view, truth) : [`${host.name} has no view of the topology`];
  });
}

function wrongIn(world: World, host: Host, view: TopologyView, truth: Truth): readonly string[] {
  const wrong: string[] = [];
  const component = reachedFrom(truth.heard, host.identity.key);
  for (const key of component) {
    const peer = view.peers.get(key);
    const name = nameOf(world, key);
    if (!peer?.reachable) wrong.push(`${host.name} does not reach ${name}`);
    if (peer?.stale) wrong.push(`${host.name} holds ${name} for stale`);
    const established = new Set((peer?.connections ?? []).map(({ peer: to }) => to));
    for (const other of component) {
      const isLinked = truth.linked.get(key)?.has(other) ?? false;
      if (other === key || established.has(other) === isLinked) continue;
      const sees = isLinked ? "no link" : "a link that is not there";
      wrong.push(`${host.name} sees ${sees} from ${name} to ${nameOf(world, other)}`);
    }
  }
  for (const peer of view.peers.values()) {
    if (peer.reachable && !component.has(peer.key)) wrong.push(`${host.name} reaches ${peer.name}, who is gone`);
  }
  return wrong;
}

/** Following next hops arrives without a loop between all hosts of a component. */
export function checkRoutes(world: World): void {
  const views = viewsOf(world);
  const truth = heard(world);
  for (const from of views.keys()) {
    for (const to of reachedFrom(truth, from)) {
      let at: PeerKey | undefined = from;
      for (let hops = 0; at !== undefined && at !== to && hops < views.size; hops++)
        at = views.get(at)?.routes.nextHop(to);
      if (at !== to) world.violate(`the route from ${nameOf(world, from)} to ${nameOf(world, to)} does not arrive`);
    }
  }
}

/** The hosts that each running host reaches, itself included, over any path. */
export function componentsOf(world: World): ReadonlyMap<Host, readonly Host[]> {
  const truth = heard(world);
  return new Map(
    world.runningHosts.map((host) => {
      const component = reachedFrom(truth, host.identity.key);
      return [host, world.runningHosts.filter(({ identity }) => component.has(identity.key))];
    }),
  );
}

function viewsOf(world: World): ReadonlyMap<PeerKey, TopologyView> {
  return new Map(
    world.runningHosts.flatMap(({ identity, router }) => {
      const view = router?.status().topology;
      return view ? [[identity.key, view] as const] : [];
    }),
  );
}

function nameOf(world: World, key: PeerKey): string {
  return world.hosts.find((host) => host.identity.key === key)?.name ?? key;
}
