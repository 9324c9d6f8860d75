/**
 * Rules for the ring, checked from outside, for a mesh that has settled: all hosts show one mesh and the same owners,
 * nothing is disputed, and everything is owned. Then the disks are read as by a restarted router: each has the same
 * ring, its owners' ranges cover the range without overlap, and every container's address is in its host's space.
 */

import { cidrContains, formatIpv4, type Ipv4 } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { IpamOutbox } from "../../ipam-crdt/outbox.ts";
import { contains, type Range, sizeOf } from "../../ipam-crdt/range.ts";
import { Replica } from "../../ipam-crdt/replica.ts";
import { allAdmins } from "../../ipam-crdt/testing/roles.ts";
import { beyondRepair } from "./healing.ts";
import type { Host } from "./host.ts";
import { shownOn } from "./operator.ts";
import type { World } from "./world.ts";

export function checkRings(world: World): void {
  world.excuses.narrow(beyondRepair(world));
  checkShown(world);
  checkDuplicatesShown(world);
  checkDatapaths(world);
  const onDisks = checkDisks(world);
  checkHeldAddresses(world, onDisks);
  checkTakeOvers(world);
}

/** Every host that is permanently gone was replaced, unless the operator abandoned it. */
function checkTakeOvers(world: World): void {
  for (const host of world.hosts) {
    if (host.removed && !world.abandoned.has(host))
      world.violate(`${host.name} is gone for good, and no host could take its space over`);
  }
}

/** Each datapath process accepts an address from the host that owns it in its router's ring, unless its confinement forbids it. */
function checkDatapaths(world: World): void {
  for (const host of world.runningHosts)
    for (const { start, end, owner, isDisputed } of host.router?.ipamStatus().parts() ?? []) {
      const isRight = (address: number) => {
        const users = host.twin.usersOf(address);
        if (!mayUse(world, host, owner, address)) return !users.includes(owner);
        return users.includes(owner) && (isDisputed || users.length === 1);
      };
      if (!isRight(start) || !isRight(end - 1))
        world.violate(`the datapath of ${host.name} has other owners than its ring`);
    }
}

/** By the operator's will. No command changes the terms of an ejected host, so for it those count that `host` shows. */
function mayUse(world: World, host: Host, owner: PeerKey, address: Ipv4): boolean {
  const shown = shownOn(host, owner);
  if (shown?.state !== "removed") return world.operator.confinements.permits(owner, address);
  return shown.terms.networks?.some(({ subnet }) => cidrContains(subnet, address)) ?? true;
}

/** Checks the status that operators see at each host. */
function checkShown(world: World): void {
  const shown = world.runningHosts.flatMap((host) => {
    const ipam = host.router?.status().ipam;
    return ipam ? [{ host, ipam, owners: ownersOf(ipam) }] : [];
  });
  const [first] = shown;
  if (!first) return;
  for (const { host, ipam, owners } of shown) {
    const { name } = host;
    const { ipam: model, host: other } = first;
    if (ipam.state !== "ready") world.violate(`${name}: address management is ${ipam.state}, not ready`);
    for (const { first, last, claimants } of ipam.disputed) {
      const hosts = world.hosts.filter((one) => claimants.includes(one.identity.key));
      const address = world.excuses.firstUncovered("dispute", hosts, [{ start: first, end: last + 1 }]);
      if (address !== undefined) world.violate(`${name}: ${formatIpv4(address)} is disputed`);
    }
    if (ipam.isCautious && isEveryMemberRunning(world, host)) world.violate(`${name} stays cautious`);
    if (ipam.pending.length > 0) world.violate(`${name}: ${ipam.pending.length} requests wait for ever`);
    if (ipam.quarantined.count > 0 && !world.faultCounts.has("hostile"))
      world.violate(`${name}: a record is quarantined, but none was forged`);
    if (ipam.epoch !== model.epoch) world.violate(`${name} is in epoch ${ipam.epoch}, ${other.name} in ${model.epoch}`);
    if (meshOf(ipam) !== meshOf(model)) world.violate(`${name} and ${other.name} are of different meshes`);
    if (owners !== first.owners) world.violate(`${name} shows other owners than ${other.name}`);
    const strangers = ipam.owners.filter(
      ({ key }) => !world.hosts.some(({ identity, ejected }) => identity.key === key && !ejected),
    );
    for (const { key } of strangers) {
      const rule = `${name} shows an owner who is gone: ${key}`;
      if (world.takenOver.has(key)) world.violate(rule);
      else world.log(rule);
    }
  }
}

function isEveryMemberRunning({ runningHosts }: World, { members }: Host): boolean {
  const running = new Set(runningHosts.map(({ identity }) => identity.key));
  return members.every(({ peer, state }) => running.has(peer) || (state !== "member" && state !== "admin"));
}

/** An excuse lets two containers have one address. It does not let the status be silent about it. */
function checkDuplicatesShown(world: World): void {
  for (const [address, holders] of world.ledger.duplicates()) {
    const hosts = world.runningHosts.filter(({ index }) => holders.some((one) => one.host === index && !one.orphan));
    for (const { ipam, name } of hosts.length > 1 ? world.runningHosts : [])
      if (!ipam?.duplicates().some((one) => one.address === address))
        world.violate(`${name} does not show that two containers have ${formatIpv4(address)}`);
  }
}

function meshOf({ meshId }: IpamStatus): string {
  return meshId ? toHex(meshId) : "none";
}

function ownersOf({ owners }: IpamStatus): string {
  return owners
    .map(({ key, addresses }) => `${key} ${addresses}`)
    .toSorted()
    .join("\n");
}

type Owned = ReadonlyMap<PeerKey, readonly Range[]>;

/** Checks that the rings on the disks are equal and whole. Returns the ownership according to each. */
function checkDisks(world: World): ReadonlyMap<Host, Owned> {
  const owned = new Map<Host, Owned>();
  let model: { readonly digest: string; readonly name: string } | undefined;
  for (const host of world.runningHosts) {
    const { name } = host;
    const { ring } = new Replica(
      { crypto: world.crypto, durable: host.disk, authority: allAdmins },
      host.identity,
      new IpamOutbox(),
    );
    if (!ring) {
      world.violate(`${name} has no ring on its disk`);
      continue;
    }
    const digest = toHex(ring.records.channelState.digest());
    model ??= { digest, name };
    if (digest !== model.digest) world.violate(`the ring on the disk of ${name} differs from that of ${model.name}`);
    checkCover(world, name, ring.genesis.range, [...ring.ownership.owned.values(), ring.ownership.disputes].flat());
    owned.set(host, ring.ownership.owned);
  }
  return owned;
}

/** Owned and disputed ranges follow one another from the first address of the range to the last. */
function checkCover(world: World, name: string, range: Range, parts: readonly Range[]): void {
  const ranges = parts.toSorted((a, b) => a.start - b.start);
  let end: number = range.start;
  for (const next of ranges) {
    if (next.start !== end) {
      const wrong = next.start < end ? "is owned twice" : "has no owner";
      world.violate(`${name}: from ${formatIpv4(Math.min(next.start, end))} on the range ${wrong}`);
      return;
    }
    ({ end } = next);
  }
  if (end !== range.end) world.violate(`${name}: ${range.end - end} addresses at the range's end have no owner`);
  if (sizeOf(ranges) !== range.end - range.start) world.violate(`${name}: the owners' parts are not the whole`);
}

function ownsOrDisputes({ ipam }: Host, { identity }: Host, address: Ipv4): boolean {
  return ipam?.explainAddress(address).claims.some(({ owner }) => owner === identity.key) ?? false;
}

/** No container has an address that another host may assign. */
function checkHeldAddresses(world: World, owned: ReadonlyMap<Host, Owned>): void {
  for (const [address, holder] of world.ledger.heldAddresses()) {
    const host = world.host(holder.host);
    const ranges = owned.get(host)?.get(host.identity.key);
    if (!ranges || ranges.some((range) => contains(range, address))) continue;
    const concerned = world.hosts.filter((one) => one === host || ownsOrDisputes(host, one, address));
    if (world.excuses.covers("address of another host", concerned, address)) continue;
    world.violate(`${host.name} does not own ${formatIpv4(address)}, which its container ${holder.container} has`);
  }
}
