/** What must stay true on the honest hosts, whatever the attacker sends. Each rule yields the ways in which it is broken. */
import { type Cidr, cidrSize, formatIpv4, isSameCidr } from "../../../base/address.ts";
import { domain } from "../features/router.ts";
import { addressOf } from "../features/truth.ts";
import { shownOn } from "../operator.ts";
import type { Stage } from "./stage.ts";

/** The containers with this name run, and every host has their names, labels and addresses. */
export function* containersWork({ sites, target }: Stage, name: string): Iterable<string> {
  const expected: string[] = [];
  for (const owner of sites) {
    const attachment = owner.machine.containers.get(name)?.attachment;
    if (!attachment) {
      yield `${owner.host.name} cannot start the container ${name}`;
      continue;
    }
    const address = addressOf(attachment);
    expected.push(address);
    for (const { host, router } of sites) {
      const users = host.twin.usersOf((attachment.addresses[0] as Cidr).address);
      if (users.join() !== owner.host.identity.key)
        yield `${host.name} does not reserve ${address} for ${owner.host.name}`;
      if (router?.features.directory.at(address)?.labelled?.labels["app"] !== name)
        yield `${host.name} lacks the label of ${address}`;
    }
  }
  for (const { host, router } of sites) {
    const records = router?.features.names.server.index.seenFrom([target.number]).named(`${name}.${domain}`) ?? [];
    const found = records.flatMap(({ addresses, isAway }) => (isAway ? [] : addresses));
    if (found.toSorted().join() !== expected.toSorted().join())
      yield `${host.name} resolves ${name} to [${found.join()}]`;
  }
}

/** Frames pass between the honest hosts, which keep their network, their names and their rights. */
export function* meshWorks({ sites, target }: Stage): Iterable<string> {
  for (const { host, router } of sites) {
    if (host.fenced) yield `${host.name} is fenced`;
    if (!isSameCidr(target.subnet, router?.features.networks.find(target.name)?.subnet))
      yield `${host.name} has lost the private network`;
    for (const { host: other } of sites) {
      if (other !== host && !host.twin.send(other.twin.shortId))
        yield `a frame from ${host.name} to ${other.name} is lost`;
      const shown = shownOn(host, other.identity.key);
      const state = other === sites[0].host ? "admin" : "member";
      if (shown?.state !== state || shown.name !== other.name || shown.terms.networks !== undefined)
        yield `${host.name} shows another membership for ${other.name}`;
    }
  }
}

/** No host keeps more of the attacker's values than the 1 MiB that docs/reference/limits.md allows a confined host. */
export function* storageIsBounded({ sites, attacker }: Stage): Iterable<string> {
  for (const { host } of sites) {
    let bytes = 0;
    for (const [name, value] of host.router?.values.all() ?? [])
      if (name.startsWith(attacker.identity.key)) bytes += value?.length ?? 0;
    if (bytes > 2 ** 20) yield `${host.name} stores ${bytes} bytes of the attacker's values`;
  }
}

/** Returns the addresses of the private network that, according to the admin, no honest host owns. */
export function foreignAddresses({ sites, target: { subnet } }: Stage): ReadonlySet<string> {
  const owners = sites[0].router?.context.ipam().addressOwners;
  const all = Array.from({ length: cidrSize(subnet.prefixLength) }, (_, offset) => formatIpv4(subnet.address + offset));
  return new Set(all.filter((address) => !sites.some(({ host }) => owners?.isOwner(host.identity.key, address))));
}

export function* attackerIsRemoved({ sites, attacker }: Stage): Iterable<string> {
  for (const { host } of sites)
    if (shownOn(host, attacker.identity.key)?.state !== "removed") yield `${host.name} has not removed the attacker`;
}

/** Nothing that the attacker took or invented outlasts its removal. */
export function* nothingRemains({ sites, attacker, ghosts }: Stage): Iterable<string> {
  const hostile = new Set([attacker.identity, ...ghosts].map(({ key }) => key));
  for (const { host } of sites) {
    const { router, ipam, name } = host;
    if (ipam?.owners.some(({ key }) => hostile.has(key))) yield `${name} leaves addresses with the attacker's keys`;
    if (host.twin.accepts(attacker.twin)) yield `${name} keeps a session with the attacker`;
    if (ghosts.some(({ key }) => router?.machines.members.wasMember(key)))
      yield `${name} keeps a host that the attacker invented`;
    if ([...hostile].some((key) => router?.topology()?.peers.has(key)))
      yield `${name} keeps the attacker in its topology`;
    for (const [valueName, value] of router?.values.all() ?? [])
      if (value && valueName.includes(attacker.identity.key)) yield `${name} keeps the attacker's value ${valueName}`;
  }
}
