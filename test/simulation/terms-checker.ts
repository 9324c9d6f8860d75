/**
 * Rules for the terms of membership: confinements and clusters. At any time: no host grants more than a token did, and a host that
 * knows of a confinement gives the confined host no addresses outside it. When the mesh has settled: all hosts show the terms that
 * the operator wanted, and enforce them. `ring-checker.ts` checks the datapaths' tables of addresses.
 */
import { cidrContains, formatIpv4, type Ipv4, parseIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import { namesOf, usedBy } from "./confinements.ts";
import type { Host } from "./host.ts";
import { isIdle } from "./members-checker.ts";
import { shownOn } from "./operator.ts";
import type { World } from "./world.ts";

const lookEveryMs: Millis = 1_000;
const answeredWithinMs: Millis = 3_000;

export class TermsChecker {
  readonly #world: World;
  /** What each host showed when it was last seen idle. All its later outputs were decided with that knowledge. */
  readonly #known = new Map<Host, { readonly launches: number; readonly members: readonly HostStatus[] }>();

  constructor(world: World) {
    this.#world = world;
    world.eventListeners.push((host, event) => this.#checkDonation(host, event));
    const look = () => {
      if (world.faultCounts.has("confine") || world.faultCounts.has("cluster")) this.#look();
      world.time.after(lookEveryMs, look);
    };
    world.time.after(lookEveryMs, look);
  }

  checkSettled(): void {
    const world = this.#world;
    const { confinements } = world.operator;
    for (const subject of world.runningHosts.filter((host) => confinements.isInForce(host))) {
      const granted = confinements.of(subject);
      for (const host of world.runningHosts) {
        const shown = namesOf(shownOn(host, subject.identity.key)?.terms.networks);
        if (shown !== granted?.name)
          world.violate(`${host.name} grants ${subject.name} ${shown ?? "all networks"}, against the operator's will`);
        if (host !== subject && String(host.twin.networksOf(subject.twin.shortId)) !== String(granted?.number))
          world.violate(`the datapath of ${host.name} does not have the networks of ${subject.name}`);
      }
      if (usedBy(subject) !== granted?.name)
        world.violate(`${subject.name} uses ${usedBy(subject) ?? "all networks"}, against the operator's will`);
      if (granted) this.#checkRefusals(subject);
    }
  }

  #look(): void {
    const world = this.#world;
    const { confinements, clusters } = world.operator;
    for (const host of world.hosts.filter(isIdle)) {
      this.#known.set(host, { launches: host.launches, members: host.members });
      for (const subject of world.hosts.filter(({ launch }) => !launch.spare)) {
        const shown = shownOn(host, subject.identity.key);
        if (shown?.state !== "member") continue;
        if (confinements.isConfinedFromStart(shown.peer) && shown.terms.networks === undefined)
          world.violate(`${host.name} grants ${subject.name} more networks than its token did`);
        if (shown.terms.cluster !== clusters.of(subject))
          world.violate(`${host.name} shows ${subject.name} as a node of ${shown.terms.cluster ?? "no cluster"}`);
      }
    }
  }

  #checkDonation(host: Host, { name, facts }: EventOutput): void {
    const known = this.#known.get(host);
    if (name !== "space-donated" || known?.launches !== host.launches) return;
    const first = parseIpv4(String(facts["first"])) as Ipv4;
    const forbids = (members: readonly HostStatus[]) => {
      const networks = members.find(({ peer }) => peer === facts["to"])?.terms.networks;
      const ends = [first, first + Number(facts["size"]) - 1];
      return networks?.every(({ subnet }) => !ends.every((address) => cidrContains(subnet, address))) ?? false;
    };
    if (forbids(known.members) && forbids(host.members))
      this.#world.violate(`${host.name} gives ${formatIpv4(first)} to a host that is confined to other addresses`);
  }

  /** A confined host assigns no address outside its network, and no host keeps a value of it that belongs to no network. */
  #checkRefusals(subject: Host): void {
    const world = this.#world;
    const name = `${subject.identity.key}/tunnel-ends`;
    subject.request({ kind: "share", name, value: utf8Encode("outside") }, () => undefined);
    if (world.operator.confinements.subnetOf(subject))
      subject.request(
        { kind: "allocate", owner: { container: "outside", interface: "eth0" }, subnet: undefined },
        (reply) => {
          if (reply.ok) world.violate(`${subject.name} assigns an address outside the network that it is confined to`);
        },
      );
    world.run(answeredWithinMs);
    for (const host of world.runningHosts)
      if (host.router?.values.get(name) !== undefined)
        world.violate(`${host.name} keeps a value of ${subject.name} that is outside its confinement`);
  }
}
