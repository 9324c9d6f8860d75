/**
 * No host is special: when a mesh with NATs has settled, every public host is switched off for good. The homes go on by their
 * direct paths, and find each other again after one has rebooted, and after all have. Homes whose NATs or firewalls
 * permit no direct path (`addressing.ts`) reach each other only through a third home.
 */
import { utf8Encode } from "../../base/bytes.ts";
import type { Millis } from "../../base/time.ts";
import { pick } from "./draw.ts";
import { underlayKinds } from "./faults.ts";
import type { Host } from "./host.ts";
import { checkAllocation, checkReach } from "./settled-checkers.ts";
import { componentsOf } from "./topology-checker.ts";
import type { World } from "./world.ts";

/** From a loss or a launch until the homes are one mesh. */
const meetWithinMs: Millis = 30_000;
const sharedWithinMs: Millis = 3_000;
/** Shorter than any timeout, and longer than a NAT remembers. */
const downtimesMs: readonly Millis[] = [1_000, 10_000, 45_000];

/** `checkMore` adds the rules of the features. */
export function checkHomes(world: World, checkMore: () => void): void {
  const homes = world.runningHosts.filter(({ launch }) => launch.nat);
  if (homes.length < 2) return;
  if (!canLearnPorts(world, homes)) {
    world.excuses.count("homes: no public host has UDP");
    return;
  }
  const random = world.random("homes");
  const run = (forMs: Millis) => world.time.runUntil(world.time.now + forMs);
  const reboot = (hosts: readonly Host[], downMs: Millis = pick(random, downtimesMs)) => {
    for (const host of hosts) host.powerCut(false);
    run(downMs);
    for (const host of hosts) host.start();
  };
  const hasChanged = underlayKinds.some((kind) => world.faultCounts.has(kind));
  const acts: Readonly<Record<string, () => void>> = {
    "public-hosts-lost": () => {
      for (const host of world.hosts) if (!host.launch.nat) host.powerCut(false);
    },
    "home-rebooted": () => reboot([pick(random, homes)]),
    // An open mapping would hide that a host has stored an endpoint from before the change.
    "homes-rebooted": () => reboot(homes, hasChanged ? downtimesMs.at(-1) : undefined),
  };
  for (const [name, act] of Object.entries(acts)) {
    if (world.violations.length > 0) return;
    world.log(`FAULT ${name}`);
    world.count(name);
    act();
    run(meetWithinMs);
    checkReach(world);
    checkAllocation(world, name);
    checkNews(world, homes, name);
    // The features' rules assume one mesh, because all hosts have ports on one LAN.
    if ([...componentsOf(world).values()].every(({ length }) => length === homes.length)) checkMore();
  }
}

/** If a NAT changes weave's port, only a host that gets the home's datagrams can see the public one (docs/reference/network.md). */
function canLearnPorts({ runningHosts, network: { addressing } }: World, homes: readonly Host[]): boolean {
  if (runningHosts.some(({ index, launch }) => !launch.nat && !addressing.blocksUdp(index))) return true;
  return homes.every(({ index }) => addressing.natOf(index)?.keepsPorts);
}

/** A value that a home shares reaches all homes that it can reach. A confined host may share no such value. */
function checkNews(world: World, homes: readonly Host[], text: string): void {
  const nameOf = ({ identity }: Host) => `${identity.key}/${text}`;
  for (const home of homes)
    home.request({ kind: "share", name: nameOf(home), value: utf8Encode(text) }, () => undefined);
  world.time.runUntil(world.time.now + sharedWithinMs);
  for (const [home, component] of componentsOf(world))
    for (const other of component)
      if (!world.operator.confinements.of(other) && home.router?.values.get(nameOf(other)) === undefined)
        world.violate(`without the public hosts, a value of ${other.name} does not reach ${home.name}`);
}
