/** Applies faults to a world, and schedules their ends. The healing ends all faults that are still active. */
import type { Millis } from "../../base/time.ts";
import type { Fault, LinkFaultKind, Links } from "./faults.ts";
import { attack, mayAttack } from "./hostile-member.ts";
import { outageMs, passHours } from "./outage.ts";
import { strikeUnderlay } from "./strike-underlay.ts";
import type { World } from "./world.ts";

type FaultOf<Kind extends Fault["kind"]> = Extract<Fault, { readonly kind: Kind }>;
type Direction = readonly [from: number, to: number];

/** A share of a sync's duration on a slow disk. After it, the first sync that began is still under way. */
export const syncedShare = 0.9;
/** A crash waits so long for a write that it can strike. */
const writesWithinMs: Millis = 2_000;
const writesEveryMs: Millis = 10;
/** Longer than a router waits for its heir's word; then the operator turns the host off all the same. */
const leftWithinMs: Millis = 6_000;

/** Applies the fault now, if its target exists: a host that is down cannot be killed. */
export function strike(world: World, fault: Fault): void {
  if (!finds(world, fault)) return;
  if (!strikesLater(fault)) world.struck(fault.kind);
  switch (fault.kind) {
    case "delay":
    case "jitter":
    case "loss":
    case "reorder":
    case "duplicate":
    case "bandwidth":
      afflict(world, fault);
      return;
    case "cut":
      cutFor(world, bothWays(fault.from, fault.to), fault.forMs);
      return;
    case "one-way":
      cutFor(world, fault.to === undefined ? outOf(world, fault.from) : [[fault.from, fault.to]], fault.forMs);
      return;
    case "partition":
      cutFor(world, between(fault.groups), fault.forMs);
      return;
    case "clog":
      clog(world, fault);
      return;
    case "kill":
      endFor(world, fault.host, fault.forMs, () => world.host(fault.host).kill());
      return;
    case "torn-write":
    case "lost-sync":
      crash(world, fault);
      return;
    case "kill-datapath":
      world.host(fault.host).restartDatapath();
      return;
    case "clock-skew":
      world.host(fault.host).setClockRate(fault.rate);
      world.afterUnlessHealed(fault.forMs, () => world.host(fault.host).setClockRate(1));
      return;
    case "clock-step":
      world.host(fault.host).jumpClock(fault.aheadMs);
      world.ledger.endQuarantines(fault.host);
      return;
    case "suspend":
      suspend(world, fault);
      return;
    case "slow-peer":
      world.host(fault.host).starve(fault.stepMs);
      world.afterUnlessHealed(fault.forMs, () => world.host(fault.host).starve(0));
      return;
    case "clone":
      clone(world, fault);
      return;
    case "snapshot":
      snapshot(world, fault);
      return;
    case "remove":
      remove(world, fault);
      return;
    case "symmetric-nat":
    case "new-ports":
    case "new-address":
    case "shared-home":
    case "udp-blocked":
      strikeUnderlay(world, fault);
      return;
    case "outage":
      outage(world, fault);
      return;
    case "confine":
      confine(world, fault);
      return;
    case "cluster":
      world.operator.clusters.addNode(world.host(fault.host), fault.cluster);
      return;
    case "hostile":
      attack(world, fault);
      return;
  }
}

/** These are counted only when they strike, which may never happen. */
function strikesLater({ kind }: Fault): boolean {
  return kind === "torn-write" || kind === "lost-sync" || kind === "snapshot";
}

function finds(world: World, fault: Fault): boolean {
  switch (fault.kind) {
    case "kill":
    case "torn-write":
    case "lost-sync":
    case "snapshot":
    case "clock-skew":
    case "clock-step":
    case "slow-peer":
      return world.host(fault.host).running;
    case "remove":
      // The mesh can be recovered only on a host that has joined it.
      return world.host(fault.host).running && world.host(fault.by).ipam?.state === "ready";
    case "suspend":
      return world.host(fault.host).running && !world.host(fault.host).stopped;
    case "clone":
      return world.host(fault.host).running && !world.host(fault.onto).running;
    case "kill-datapath":
      return world.host(fault.host).twin.running;
    case "symmetric-nat":
    case "new-ports":
      return world.host(fault.host).launch.nat !== undefined;
    case "shared-home":
      return [fault.host, fault.housemate].every((index) => world.host(index).launch.nat !== undefined);
    case "cluster":
      return world.host(fault.host).launch.membership === undefined;
    case "hostile":
      return mayAttack(world, fault);
    case "new-address":
    case "udp-blocked":
    case "outage":
    case "confine":
    case "delay":
    case "jitter":
    case "loss":
    case "reorder":
    case "duplicate":
    case "bandwidth":
    case "cut":
    case "one-way":
    case "partition":
    case "clog":
      return true;
  }
}

/** A host that ended comes back, unless it was given up, or came back already. */
function endFor(world: World, index: number, forMs: Millis, end: () => void): void {
  const host = world.host(index);
  end();
  const { launches } = host;
  world.time.after(forMs, () => {
    if (host.launches === launches && !host.removed) world.launch(host);
  });
}

function directionsOf(world: World, links: Links): readonly Direction[] {
  if ("around" in links) {
    return world.hosts.flatMap(({ index }) => (index === links.around ? [] : bothWays(links.around, index)));
  }
  return links.oneWay ? [[links.from, links.to]] : bothWays(links.from, links.to);
}

function bothWays(a: number, b: number): readonly Direction[] {
  return [
    [a, b],
    [b, a],
  ];
}

function outOf(world: World, from: number): readonly Direction[] {
  return world.hosts.flatMap(({ index }) => (index === from ? [] : [[from, index] as const]));
}

function between(groups: readonly (readonly number[])[]): readonly Direction[] {
  return groups.flatMap((group, at) =>
    groups.slice(at + 1).flatMap((other) => group.flatMap((a) => other.flatMap((b) => bothWays(a, b)))),
  );
}

function afflict(world: World, { links, affliction, forMs }: FaultOf<LinkFaultKind>): void {
  const struck = directionsOf(world, links).map(([from, to]) => world.network.link(from, to));
  for (const link of struck) link.afflict(affliction);
  world.time.after(forMs, () => {
    for (const link of struck) link.relieve(affliction);
  });
}

function cutFor(world: World, directions: readonly Direction[], forMs: Millis): void {
  for (const [from, to] of directions) world.cut(from, to);
  world.afterUnlessHealed(forMs, () => {
    for (const [from, to] of directions) world.repair(from, to);
  });
}

function clog(world: World, { links, forMs }: FaultOf<"clog">): void {
  const directions = directionsOf(world, links);
  for (const [from, to] of directions) world.network.setClogged(from, to, true);
  world.disturbed();
  world.time.after(forMs, () => {
    for (const [from, to] of directions) world.network.setClogged(from, to, false);
  });
}

function crash(world: World, { kind, host: index, slowMs, forMs }: FaultOf<"torn-write" | "lost-sync">): void {
  const host = world.host(index);
  const { launches } = host;
  const giveUpAt = world.time.now + slowMs + writesWithinMs;
  const cut = () => {
    if (world.healed) return;
    const lives = host.running && host.launches === launches;
    if (lives && host.disk.pendingBatches === 0 && world.time.now < giveUpAt) {
      world.time.after(writesEveryMs, cut);
      return;
    }
    host.slowDisk(0);
    if (!lives) return;
    if (host.disk.pendingBatches > 0) world.struck(kind);
    endFor(world, index, forMs, () => host.powerCut(kind === "lost-sync"));
  };
  host.slowDisk(slowMs);
  world.time.after(slowMs * syncedShare, cut);
}

function suspend(world: World, { host: index, whole, clockStands, forMs }: FaultOf<"suspend">): void {
  const host = world.host(index);
  const { launches } = host;
  host.stop(whole, clockStands);
  world.disturbed();
  world.time.after(forMs, () => {
    if (host.launches === launches) host.resume();
  });
}

function outage(world: World, { hosts, isOff, hours }: FaultOf<"outage">): void {
  const others = world.hosts.flatMap(({ index }) => (hosts.includes(index) ? [] : index));
  if (!isOff) cutFor(world, between([hosts, others]), outageMs);
  for (const host of isOff ? hosts.map((index) => world.host(index)) : [])
    if (host.running) endFor(world, host.index, outageMs, () => host.powerCut(false));
  passHours(world, hours);
}

function confine(world: World, { host, network, forMs }: FaultOf<"confine">): void {
  const { confinements } = world.operator;
  confinements.set(world.host(host), network);
  if (forMs !== undefined) world.time.after(forMs, () => confinements.set(world.host(host), undefined));
}

/** The copy runs for a while. */
function clone(world: World, { host: index, onto, forMs }: FaultOf<"clone">): void {
  world.clone(index, onto);
  world.afterUnlessHealed(forMs, () => world.endClone(onto));
}

function snapshot(world: World, { host: index, containers, afterMs, forMs }: FaultOf<"snapshot">): void {
  const host = world.host(index);
  const copy = host.disk.copy();
  const { identity } = host;
  const takenAt = world.time.now;
  world.afterUnlessHealed(afterMs, () => {
    if (!host.running || host.identity !== identity) return;
    world.struck("snapshot");
    endFor(world, index, forMs, () => {
      if (containers === "gone") host.powerCut(true);
      else host.kill();
      host.disk.restore(copy);
      world.restored(index, takenAt, containers);
    });
  });
}

function remove(world: World, { host: index, by, afterMs, leaves, isAbandoned }: FaultOf<"remove">): void {
  const host = world.host(index);
  const { key } = host.identity;
  const end = () => {
    if (host.removed || host.identity.key !== key) return;
    host.powerCut(false);
    host.removed = true;
    if (isAbandoned) world.abandoned.add(host);
    else world.time.after(afterMs, () => world.takeOver(index, key, by));
  };
  if (!leaves) {
    end();
    return;
  }
  host.leaving = true;
  world.ledger.forgetHost(index);
  world.ledger.endQuarantines(index);
  host.request({ kind: "leave" }, end);
  world.time.after(leftWithinMs, end);
}
