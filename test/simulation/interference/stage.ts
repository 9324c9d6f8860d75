/** The mesh that is attacked: three honest hosts with containers on a private network, and one confined host. */
import type { Cidr } from "../../../base/address.ts";
import { assert } from "../../../base/assert.ts";
import { keyBytes, type PeerKey } from "../../../base/host-id.ts";
import type { Random } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import { deriveIdentity, type Identity } from "../../../crypto/identity.ts";
import { defaultNetworkName, numberOf } from "../../../features/networks/network.ts";
import { storedRecoveryKey } from "../../../mesh/members/member-records.ts";
import type { GrantedNetwork } from "../../../mesh/members/terms.ts";
import { confinedNetwork, confinedSubnet } from "../confinements.ts";
import { Lan } from "../features/lan.ts";
import { domain } from "../features/router.ts";
import { Site } from "../features/site.ts";
import type { Host } from "../host.ts";
import { unixStartMs } from "../host-options.ts";
import { shownOn } from "../operator.ts";
import type { World } from "../world.ts";
import type { Knowledge } from "./knowledge.ts";

export interface Interference {
  /** The attacker founded the mesh, and was dismissed before it was confined. */
  readonly isFormerAdmin: boolean;
  /** The attacker is confined to the default network, and not to a separate one. */
  readonly usesDefaultNetwork: boolean;
}

export const attackBeginsAt: Millis = 30_000;

export class Stage {
  readonly world: World;
  readonly attacker: Host;
  /** The honest hosts. The first is the admin. */
  readonly sites: readonly [Site, Site, Site];
  readonly target: GrantedNetwork;
  readonly ghosts: readonly Identity[];

  /** Runs the world until `attackBeginsAt`. */
  constructor(world: World, { isFormerAdmin, usesDefaultNetwork }: Interference) {
    const lan = new Lan(world);
    const siteOf = (index: number) => new Site(world, lan, world.host(index));
    this.world = world;
    this.attacker = world.host(isFormerAdmin ? 0 : 1);
    this.sites = [siteOf(isFormerAdmin ? 1 : 0), siteOf(2), siteOf(3)];
    const subnet = { address: this.attacker.launch.range.address + 0x4000, prefixLength: 24 };
    this.target = { name: "back", number: numberOf("back"), subnet };
    this.ghosts = [1, 2].map((ghost) => deriveIdentity(world.crypto, world.random(`ghost ${ghost}`).bytes(32)));
    world.operator.confinements.set(this.attacker, usesDefaultNetwork ? defaultNetworkName : confinedNetwork);
    this.#setUp(isFormerAdmin);
  }

  #setUp(isFormerAdmin: boolean): void {
    const { world, attacker, sites, target } = this;
    const [admin] = sites;
    for (const host of world.hosts) world.launch(host);
    world.run(4_000);
    void admin.router?.features.networks.create(target.name, target.subnet);
    void admin.router?.features.networks.create(confinedNetwork, confinedSubnet(attacker.launch.range));
    world.run(2_000);
    this.startContainers("db");
    world.run(4_000);
    if (isFormerAdmin) world.operator.start({ kind: "recover", host: admin.host.index, dismisses: true });
    // The first frame between two hosts without a connection only asks for a session.
    for (const from of sites) for (const to of sites) if (from !== to) from.host.twin.send(to.host.twin.shortId);
    world.time.runUntil(attackBeginsAt);
    for (const { host, machine } of sites) {
      assert(shownOn(host, attacker.identity.key)?.terms.networks, "all hosts know that the attacker is confined");
      assert(machine.containers.size === 1, "each honest host has its container");
    }
  }

  /** Starts a container with this DNS name on the private network of each honest host. */
  startContainers(name: string): void {
    const work = { kind: "start-container", container: name, name, app: name, network: this.target.name } as const;
    for (const site of this.sites) site.use({ ...work, host: site.host.index });
  }

  knowledge(random: Random): Knowledge {
    const { world, attacker, sites, target, ghosts } = this;
    const { disk, launch, ipam } = attacker;
    const containers = sites.flatMap(({ machine }) => [...machine.containers.values()]);
    const largest = ipam?.owned.toSorted((a, b) => b.end - b.start - (a.end - a.start))[0];
    return {
      crypto: world.crypto,
      random,
      self: attacker.identity,
      victims: sites.map(({ host }) => host.identity),
      ghosts,
      recoveryKey: keyBytes(storedRecoveryKey(disk) as PeerKey),
      meshId: ipam?.meshId as Uint8Array,
      range: launch.range,
      granted: world.operator.confinements.of(attacker) as GrantedNetwork,
      target,
      addresses: containers.map(({ attachment }) => (attachment.addresses[0] as Cidr).address),
      names: containers.map(({ name }) => `${name}.${domain}`),
      underlay: world.hosts.map(({ index }) => world.network.addressing.publicAddress(index)),
      ownAddress: largest?.start ?? launch.range.address,
      unixMs: Math.floor(unixStartMs + world.time.now),
      stored: (kind) => disk.keys(`${kind}/`).flatMap((key) => disk.get(key) ?? []),
    };
  }
}
